//! Tasks: requests that run in the background at the tenant's home.
//!
//! A task's status is a record, and its response is in a [table of chunks](crate::store). The record turns to `succeeded` in the
//! command that commits the task's writes, and a cancel changes the same record, so exactly one of the two happens. A record that
//! says `running` while the home runs no such task was interrupted by a restart or a failover.

pub mod erasure;

use std::collections::HashMap;
use std::time::Duration;

use bytes::Bytes;
use futures::stream::BoxStream;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::stored::{decode_value, encode_value};
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_storage::command::Op;
use sightline_storage::records::{Record, RecordChange, RecordKey, RecordKind};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, RoleId, TenantId};
use tokio_util::sync::CancellationToken;

use crate::identify_client;
use crate::store::{LIFETIME_US, Proposer, TASK_RESULTS};

/// The largest response of a task.
pub const RESULT_BYTES_MAX: u64 = 64 << 20;
/// The most that a tenant stores of all responses.
const TENANT_BYTES_MAX: u64 = 1 << 30;
const CHUNK_BYTES: usize = 256 << 10;
/// The most running tasks of a [`Holder`], and of a tenant.
const RUNNING_MAX: (usize, usize) = (8, 32);
/// The most tasks, running or not, of a holder and of a tenant. Their records are in memory.
const RETAINED_MAX: (usize, usize) = (1000, 5000);
/// Characters of each text of a stored error.
const ERROR_CHARS_MAX: usize = 500;
/// The version of a record that has been written once.
const RUNNING_VERSION: u64 = 1;

/// Whose tasks are limited together: a role, or one of the users who share it.
type Holder = (RoleId, Option<String>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TaskState {
    Running,
    Succeeded,
    Failed,
    Cancelled,
}

impl TaskState {
    pub const ALL: [TaskState; 4] = [TaskState::Running, TaskState::Succeeded, TaskState::Failed, TaskState::Cancelled];

    pub fn name(self) -> &'static str {
        match self {
            TaskState::Running => "running",
            TaskState::Succeeded => "succeeded",
            TaskState::Failed => "failed",
            TaskState::Cancelled => "cancelled",
        }
    }
}

/// The stored status of a task. Times are microseconds since 1970.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Task {
    pub id: String,
    pub(crate) role: u32,
    /// See [`identify_client`].
    client: String,
    /// Tells apart the users who share the role.
    #[serde(default)]
    user: Option<String>,
    /// The method and the path of the request.
    pub request: String,
    pub state: TaskState,
    pub created_us: i64,
    pub finished_us: Option<i64>,
    /// None unless it has succeeded, and after an erasure.
    pub result: Option<TaskResult>,
    /// How often erasures had removed the tenant's results when it was admitted.
    #[serde(default)]
    removals: u64,
    error: Option<TaskError>,
    #[serde(skip)]
    version: u64,
}

/// The response of a task that has succeeded, without its body.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TaskResult {
    pub content_type: String,
    pub bytes: u64,
    /// The key of its chunks. An attempt that lost a race leaves its own behind.
    key: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct TaskError {
    code: String,
    message: String,
    detail: Option<String>,
    hint: Option<String>,
}

impl Task {
    pub fn expires_us(&self) -> i64 {
        self.created_us + LIFETIME_US
    }

    /// Why it has failed, or that it was cancelled.
    pub fn error(&self) -> Option<Error> {
        let TaskError { code, message, detail, hint } = self.error.clone()?;
        let error = detail.into_iter().fold(Error::new(SqlState::new(&code), message), Error::detail);
        Some(hint.into_iter().fold(error, Error::hint))
    }

    pub(crate) fn is_of(&self, client: &str) -> bool {
        self.client == client
    }

    fn end_with(self, state: TaskState, error: &Error, finished_us: Option<i64>) -> Task {
        let shorten = |text: &str| text.chars().take(ERROR_CHARS_MAX).collect::<String>();
        let error = TaskError {
            code: error.code().as_str().to_string(),
            message: shorten(error.message()),
            detail: error.get_detail().map(shorten),
            hint: error.get_hint().map(shorten),
        };
        Task { state, error: Some(error), finished_us, ..self }
    }

    /// The operation that stores it, unless its record has changed since it was read.
    fn put(&self) -> Op {
        Op::PutRecord(RecordChange { key: build_key(&self.id), seen: self.version, value: Some(encode_value(self)) })
    }

    fn remove(&self) -> Op {
        Op::PutRecord(RecordChange { key: build_key(&self.id), seen: self.version, value: None })
    }
}

fn build_key(id: &str) -> RecordKey {
    RecordKey { kind: RecordKind::Task, object: ObjectId(0), name: id.to_string() }
}

/// The tasks that run on this node. An entry exists from before a task's record is first written until after its last change.
#[derive(Debug, Default)]
pub(crate) struct ActiveTasks(Mutex<HashMap<(TenantId, String), Running>>);

#[derive(Debug)]
struct Running {
    holder: Holder,
    /// Ends its session.
    cancel: CancellationToken,
    /// Whether it runs ERASE, whose result has no personal data.
    is_erasure: bool,
}

/// How many tasks run on this node.
pub fn count_running(database: &Database) -> usize {
    database.extension::<ActiveTasks>().0.lock().len()
}

/// The tenant's tasks, expired ones included; with an id only that one. Only the home can tell that a task was interrupted.
pub(crate) fn load_tasks(database: &Database, tenant: TenantId, id: Option<&str>, is_home: bool) -> Result<Vec<Task>> {
    // Under the lock no task ends between the two looks.
    let (active, snapshot) = {
        let active = database.extension::<ActiveTasks>().0.lock();
        let ids = active.keys().filter(|(of, _)| *of == tenant).map(|(_, id)| id.clone());
        (Vec::from_iter(ids), database.engine.snapshot(tenant)?)
    };
    let decode = |record: &Record| {
        let mut task = Task { version: record.version, ..decode_value(&record.value)? };
        task.result.take_if(|_| task.removals != erasure::count_removals(&snapshot));
        let is_interrupted = is_home && task.state == TaskState::Running && !active.contains(&task.id);
        Ok(if is_interrupted { task.end_with(TaskState::Failed, &report_interruption(), None) } else { task })
    };
    match id {
        Some(id) => snapshot.records.get(&build_key(id)).into_iter().map(decode).collect(),
        None => snapshot.records.of(RecordKind::Task, ObjectId(0)).map(|(_, record)| decode(record)).collect(),
    }
}

fn report_interruption() -> Error {
    Error::new(SqlState::ADMIN_SHUTDOWN, "the task was interrupted by a restart or a failover")
        .detail("Its transaction was not committed.")
        .hint("Send the request again.")
}

fn report_cancel() -> Error {
    Error::new(SqlState::QUERY_CANCELED, "the task was cancelled")
}

/// The unexpired tasks of the session's client.
async fn load_own(session: &mut Session, id: Option<&str>) -> Result<Vec<Task>> {
    session.pass_barrier().await?;
    let client = identify_client(session.identity().role, session.credential());
    let now_us = session.database.engine.clock().now_us();
    let mut tasks = load_tasks(&session.database, session.identity().tenant, id, true)?;
    tasks.retain(|task| task.is_of(&client) && now_us < task.expires_us());
    Ok(tasks)
}

/// The tasks of the session's client, newest first.
///
/// # Errors
/// Those of [`Session::pass_barrier`].
#[boxed]
pub async fn list_tasks(session: &mut Session) -> Result<Vec<Task>> {
    let mut tasks = load_own(session, None).await?;
    tasks.sort_by_key(|task| std::cmp::Reverse(task.created_us));
    Ok(tasks)
}

/// # Errors
/// 42704, also for a task that has expired or belongs to another client.
#[boxed]
pub async fn find_task(session: &mut Session, id: &str) -> Result<Task> {
    let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("task \"{id}\" does not exist"));
    load_own(session, Some(id)).await?.pop().ok_or_else(missing)
}

/// Cancels a task if it still runs, and returns its final status.
///
/// # Errors
/// As for [`find_task`].
#[boxed]
pub async fn cancel_task(session: &mut Session, id: &str) -> Result<Task> {
    let (task, proposer) = (find_task(session, id).await?, Proposer::new(session));
    if task.state != TaskState::Running {
        return Ok(task);
    }
    // If the record has changed, the task has ended by itself.
    proposer
        .propose(vec![task.end_with(TaskState::Cancelled, &report_cancel(), Some(proposer.now_us())).put()])
        .await?;
    if let Some(running) = proposer.database.extension::<ActiveTasks>().0.lock().get(&(proposer.tenant, id.into())) {
        running.cancel.cancel();
    }
    find_task(session, id).await
}

/// Cancels a task if it still runs, and forgets it. Returns its final status.
///
/// # Errors
/// As for [`find_task`].
#[boxed]
pub async fn delete_task(session: &mut Session, id: &str) -> Result<Task> {
    let (task, proposer) = (cancel_task(session, id).await?, Proposer::new(session));
    proposer.propose(vec![task.remove()]).await?;
    // Chunks otherwise stay until retention removes them.
    let snapshot = proposer.database.engine.snapshot(proposer.tenant)?;
    let is_last = snapshot.records.of(RecordKind::Task, ObjectId(0)).next().is_none();
    if let Some(chunks) = snapshot.tables.get(&TASK_RESULTS.id).filter(|chunks| is_last && chunks.rows() > 0) {
        let guard = Op::NoNewRows { table: TASK_RESULTS.id, next_row: chunks.next_row() };
        proposer.propose(vec![guard, Op::Truncate(TASK_RESULTS.id)]).await?;
    }
    Ok(task)
}

/// The body of a task's response. The session must outlive the stream.
///
/// # Errors
/// Those of reading a table.
#[boxed]
pub async fn read_result(session: &mut Session, result: &TaskResult) -> Result<BoxStream<'static, Result<Bytes>>> {
    TASK_RESULTS.read(&session.context()?, &result.key).await
}

/// A task that this node runs.
#[derive(Debug)]
pub struct ActiveTask {
    proposer: Proposer,
    task: Task,
    /// Ends its session.
    cancel: CancellationToken,
}

impl ActiveTask {
    /// Admits a task of the session's client. It exists once the operation of [`announce`](ActiveTask::announce) is committed.
    ///
    /// # Errors
    /// 53400 if there are too many tasks; 55000 until all nodes of a cluster are upgraded.
    #[boxed]
    pub async fn admit(session: &mut Session, request: String) -> Result<ActiveTask> {
        session.pass_barrier().await?;
        let (proposer, role) = (Proposer::new(session), session.identity().role);
        TASK_RESULTS.create(&proposer).await?;
        let (tenant, created_us) = (proposer.tenant, proposer.now_us());
        let all = load_tasks(&proposer.database, tenant, None, true)?.into_iter();
        let (retained, expired): (Vec<_>, Vec<_>) = all.partition(|task| created_us < task.expires_us());
        if !expired.is_empty() {
            proposer.propose(expired.iter().map(Task::remove).collect()).await?;
        }
        let holder = (role, session.credential().identify_user().map(|user| user.to_string()));
        check_count("tasks", retained.into_iter().map(|task| (RoleId(task.role), task.user)), &holder, RETAINED_MAX)
            .map_err(|e| e.hint("Delete tasks that have ended."))?;
        let task = Task {
            id: uuid::Uuid::new_v4().to_string(),
            role: role.0,
            client: identify_client(role, session.credential()),
            user: holder.1.clone(),
            request,
            state: TaskState::Running,
            created_us,
            finished_us: None,
            result: None,
            removals: erasure::count_removals(&*proposer.database.engine.snapshot(tenant)?),
            error: None,
            version: RUNNING_VERSION,
        };
        let cancel = session.end_token().clone();
        {
            let mut active = proposer.database.extension::<ActiveTasks>().0.lock();
            let holders = active.iter().filter(|((of, _), _)| *of == tenant).map(|(_, other)| other.holder.clone());
            check_count("running tasks", holders, &holder, RUNNING_MAX)
                .map_err(|e| e.hint("Wait for a task to end, or cancel one."))?;
            active.insert((tenant, task.id.clone()), Running { holder, cancel: cancel.clone(), is_erasure: false });
        }
        Ok(ActiveTask { proposer, task, cancel })
    }

    pub fn status(&self) -> &Task {
        &self.task
    }

    /// The operation that stores the task as running.
    pub fn announce(&self) -> Op {
        Task { version: 0, ..self.task.clone() }.put()
    }

    /// Runs the task's work, and ends its session if the task expires first.
    pub async fn limit_time<T>(&self, work: impl Future<Output = T>) -> T {
        let left = Duration::from_micros((self.task.expires_us() - self.proposer.now_us()).try_into().unwrap_or(0));
        let mut work = std::pin::pin!(work);
        if let Ok(done) = tokio::time::timeout(left, &mut work).await {
            return done;
        }
        self.cancel.cancel();
        work.await
    }

    /// Whether its record still says that it runs.
    pub fn is_running(&self) -> bool {
        let is_unchanged = |record: &Record| record.version == RUNNING_VERSION;
        let snapshot = self.proposer.database.engine.snapshot(self.proposer.tenant);
        snapshot.is_ok_and(|snapshot| snapshot.records.get(&build_key(&self.task.id)).is_some_and(is_unchanged))
    }

    fn is_erasure(&self) -> bool {
        let active = self.proposer.database.extension::<ActiveTasks>().0.lock();
        active.get(&(self.proposer.tenant, self.task.id.clone())).is_some_and(|running| running.is_erasure)
    }

    /// Begins the response of one attempt.
    pub fn create_writer(&self) -> ResultWriter<'_> {
        let key = uuid::Uuid::new_v4().simple().to_string();
        ResultWriter { active: self, key, buffer: Vec::new(), chunks: 0, bytes: 0 }
    }

    /// Stores the error, unless the task has ended otherwise.
    ///
    /// # Errors
    /// Those of a commit. The task then counts as interrupted.
    #[boxed]
    pub async fn fail(self, error: &Error) -> Result<()> {
        let failed = self.task.clone().end_with(TaskState::Failed, error, Some(self.proposer.now_us()));
        self.proposer.propose(vec![failed.put()]).await.map(drop)
    }
}

impl Drop for ActiveTask {
    fn drop(&mut self) {
        let active = self.proposer.database.extension::<ActiveTasks>();
        active.0.lock().remove(&(self.proposer.tenant, self.task.id.clone()));
    }
}

/// `roles` has one entry for each task of the tenant.
fn check_count(what: &str, holders: impl Iterator<Item = Holder>, holder: &Holder, max: (usize, usize)) -> Result<()> {
    let (own, all) = holders.fold((0, 0), |(own, all), other| (own + usize::from(other == *holder), all + 1));
    let (holder, limit) = match max {
        (limit, _) if own >= limit => (if holder.1.is_some() { "user" } else { "role" }, limit),
        (_, limit) if all >= limit => ("tenant", limit),
        _ => return Ok(()),
    };
    Err(Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, format!("a {holder} can have at most {limit} {what}")))
}

/// Stores a response chunk by chunk. Nobody can read it before the operations of [`finish`](ResultWriter::finish) are committed.
#[derive(Debug)]
pub struct ResultWriter<'a> {
    active: &'a ActiveTask,
    key: String,
    buffer: Vec<u8>,
    chunks: i64,
    bytes: u64,
}

impl ResultWriter<'_> {
    /// # Errors
    /// 54000 if the response is too large, 53400 if the tenant's responses are; those of a commit.
    #[boxed]
    pub async fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.bytes += bytes.len() as u64;
        if self.bytes > RESULT_BYTES_MAX {
            let message = format!("the result of a task cannot exceed {} MiB", RESULT_BYTES_MAX >> 20);
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
                .hint("Store the rows with CREATE TABLE AS, or read them without a task."));
        }
        for piece in bytes.chunks(CHUNK_BYTES) {
            self.buffer.extend_from_slice(piece);
            if self.buffer.len() >= CHUNK_BYTES {
                let chunk = self.take_chunk()?;
                if !self.active.proposer.propose(vec![chunk]).await? {
                    return Err(Error::internal("the table of task results is missing"));
                }
            }
        }
        Ok(())
    }

    fn take_chunk(&mut self) -> Result<Op> {
        let proposer = &self.active.proposer;
        let snapshot = proposer.database.engine.snapshot(proposer.tenant)?;
        let stored = snapshot.tables.get(&TASK_RESULTS.id).map_or(0, |table| table.hot_bytes() + table.cold_bytes());
        if stored > TENANT_BYTES_MAX {
            let message = format!("the task results of a tenant cannot exceed {} MiB", TENANT_BYTES_MAX >> 20);
            return Err(Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, message)
                .hint("Space is freed when results expire, or when all tasks are deleted."));
        }
        // Nobody will get this result, which may have rows that have been erased since the task began.
        if !self.active.is_erasure() && self.active.task.removals != erasure::count_removals(&snapshot) {
            self.buffer.clear();
        }
        self.chunks += 1;
        TASK_RESULTS.append(proposer, &self.key, self.chunks, std::mem::take(&mut self.buffer))
    }

    /// The operations that store the rest of the response and the task's success. Their command fails if the task was cancelled.
    ///
    /// # Errors
    /// As for [`write`](ResultWriter::write).
    pub fn finish(mut self, content_type: String) -> Result<Vec<Op>> {
        let rest = self.take_chunk()?;
        let (result, finished_us) =
            (Some(TaskResult { content_type, bytes: self.bytes, key: self.key }), Some(self.active.proposer.now_us()));
        let (proposer, mut task) = (&self.active.proposer, self.active.task.clone());
        if self.active.is_erasure() {
            task.removals = erasure::count_removals(&*proposer.database.engine.snapshot(proposer.tenant)?);
        }
        Ok(vec![rest, Task { state: TaskState::Succeeded, result, finished_us, ..task }.put()])
    }
}
