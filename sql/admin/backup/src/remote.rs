//! Runs a task at the tenant's home. Calls between nodes are short, so the caller starts the task and polls it. A task that
//! nobody polls is cancelled.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::stored::{decode_value, encode_value};
use sightline_macros::boxed;
use sightline_storage::catalog::TenantDef;
use sightline_storage::cluster::{NodeId, no_majority};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{META_GROUP, TenantId};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::backup::{Report, Task, run_task};
use crate::progress::{Progress, Step};
use crate::status::{Status, list_local};

/// The name under which the server registers [`serve_call`].
pub const SERVICE: &str = "backup";

/// How long one poll waits for the end of the task.
const POLL_WAIT: Duration = Duration::from_millis(500);
const ABANDONED_AFTER: Duration = Duration::from_secs(15);
/// How long a task waits for a home, as a login does.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Sent as JSON between nodes of different versions: variants and fields are never renamed.
#[derive(Serialize, Deserialize)]
enum Request {
    Start { id: String, task: Task },
    Poll { id: String },
    Cancel { id: String },
    Status { tenant: Option<u32> },
}

#[derive(Serialize, Deserialize)]
enum State {
    Running(Step),
    Done(Report),
}

struct ServedTask {
    progress: Progress,
    result: watch::Sender<Option<Result<Report>>>,
    polled: Mutex<Instant>,
    cancel: CancellationToken,
}

/// The tasks that this node runs for others.
#[derive(Default)]
pub(crate) struct ServedTasks(Mutex<HashMap<String, Arc<ServedTask>>>);

/// Runs a task on the node that leads the tenant. Dropping the future cancels it.
pub(crate) async fn run_at_home(
    database: &Arc<Database>,
    tenant: &TenantDef,
    task: Task,
    progress: &Progress,
) -> Result<Report> {
    progress.set_object(&tenant.name);
    if !database.engine.is_clustered() {
        return Box::pin(run_task(database.clone(), task, progress.clone())).await;
    }
    let transient = [SqlState::CANNOT_CONNECT_NOW, SqlState::ADMIN_SHUTDOWN, SqlState::CONNECTION_FAILURE];
    let deadline = Instant::now() + SEARCH_TIMEOUT;
    loop {
        let group = database.engine.group(tenant.id).unwrap_or(tenant.group);
        let result = match database.engine.homes().get(group).leader {
            Some(home) => run_on_node(database, home, task.clone(), progress).await,
            None => Err(no_majority()),
        };
        match result {
            Err(error) if transient.contains(&error.code()) && Instant::now() < deadline => sleep(RETRY_PAUSE).await,
            result => return result,
        }
    }
}

async fn run_on_node(database: &Arc<Database>, node: NodeId, task: Task, progress: &Progress) -> Result<Report> {
    let (id, ended) = (uuid::Uuid::new_v4().to_string(), CancellationToken::new());
    let _end = ended.clone().drop_guard();
    let (owned, cancel) = (database.clone(), Request::Cancel { id: id.clone() });
    drop(tokio::spawn(async move {
        ended.cancelled().await;
        // If this is lost, the task ends when it is no longer polled.
        drop(call::<()>(&owned, node, &cancel).await);
    }));
    call::<()>(database, node, &Request::Start { id: id.clone(), task }).await?;
    loop {
        match call(database, node, &Request::Poll { id: id.clone() }).await? {
            State::Running(step) => progress.set(Step { object: progress.get().object, ..step }),
            State::Done(report) => return Ok(report),
        }
    }
}

/// The destinations of the tenants that a node leads.
pub(crate) async fn fetch_status(database: &Database, node: NodeId, tenant: Option<TenantId>) -> Result<Vec<Status>> {
    call(database, node, &Request::Status { tenant: tenant.map(|tenant| tenant.0) }).await
}

async fn call<T: DeserializeOwned>(database: &Database, node: NodeId, request: &Request) -> Result<T> {
    let agreement = database.engine.agreement().ok_or_else(no_majority)?;
    decode_value(&agreement.call(node, SERVICE, encode_value(request)).await?)
}

/// Handles a request of a node, which has checked the caller's privileges.
///
/// # Errors
/// Those of the task.
#[boxed]
pub async fn serve_call(database: Arc<Database>, request: Bytes) -> Result<Bytes> {
    let find_task = |id: &str| database.extension::<ServedTasks>().0.lock().get(id).cloned();
    match decode_value(&request)? {
        Request::Start { id, task } => {
            database.engine.barrier(&[META_GROUP]).await?;
            start_task(&database, id, task);
            Ok(encode_value(&()))
        }
        Request::Poll { id } => {
            let lost = || Error::new(SqlState::CONNECTION_FAILURE, "the backup ended on the tenant's leader");
            let task = find_task(&id).ok_or_else(lost)?;
            *task.polled.lock() = Instant::now();
            let mut result = task.result.subscribe();
            let _timed_out = timeout(POLL_WAIT, result.wait_for(Option::is_some)).await.is_err();
            let state = match &*result.borrow() {
                Some(Ok(report)) => State::Done(report.clone()),
                Some(Err(error)) => return Err(error.again()),
                None => State::Running(task.progress.get()),
            };
            Ok(encode_value(&state))
        }
        Request::Cancel { id } => {
            find_task(&id).inspect(|task| task.cancel.cancel());
            Ok(encode_value(&()))
        }
        Request::Status { tenant } => Ok(encode_value(&list_local(&database, tenant.map(TenantId)))),
    }
}

fn start_task(database: &Arc<Database>, id: String, task: Task) {
    let served = Arc::new(ServedTask {
        progress: Progress::default(),
        result: watch::Sender::new(None),
        polled: Mutex::new(Instant::now()),
        cancel: CancellationToken::new(),
    });
    database.extension::<ServedTasks>().0.lock().insert(id.clone(), served.clone());
    let database = database.clone();
    drop(tokio::spawn(async move {
        let work = async {
            // A task of its own, so that a panic becomes the result.
            let mut running = tokio::task::JoinSet::new();
            running.spawn(Box::pin(run_task(database.clone(), task, served.progress.clone())));
            let result = running.join_next().await.and_then(Result::ok);
            served.result.send_replace(Some(result.unwrap_or_else(|| Err(Error::internal("a backup task failed")))));
            std::future::pending::<()>().await;
        };
        let abandoned = async {
            while served.polled.lock().elapsed() < ABANDONED_AFTER {
                sleep(POLL_WAIT).await;
            }
        };
        tokio::select! {
            () = work => {}
            () = abandoned => {}
            () = served.cancel.cancelled() => {}
        }
        database.extension::<ServedTasks>().0.lock().remove(&id);
    }));
}
