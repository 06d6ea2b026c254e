//! The background work of the audit log: writes queued events, copies those of the meta group, expires old ones, and reports the heads
//! of the chains to the server's log.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use sightline_context::audit::{self, queue};
use sightline_context::database::Database;
use sightline_macros::boxed;
use sightline_storage::audit::Link;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{META_GROUP, TenantId};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{outbox, retention};

/// How long events gather, so that they share a command.
const BATCH_DELAY: Duration = Duration::from_millis(200);
/// How often an idle node looks for work, such as that of a group it has begun to lead.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
const RETENTION_INTERVAL: Duration = Duration::from_secs(60);
const HEAD_INTERVAL: Duration = Duration::from_secs(60);
/// A failure is logged only once it has lasted so long, which an election does not, and then at this interval.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);
/// How long a stopping node tries to write what is left.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs until `stop` is cancelled.
///
/// # Errors
/// None: failures are logged, and the work is retried.
#[boxed]
pub async fn run_writer(database: Arc<Database>, stop: CancellationToken) -> Result<()> {
    let mut heads = HeadReporter::new(&database);
    let work =
        async { tokio::join!(write_queues(&database), copy_outbox(&database), expire_events(&database), heads.run()) };
    stop.run_until_cancelled(Box::pin(work)).await;
    let flushes = database.audit.list_tenants().into_iter().map(|tenant| queue::flush(&database, tenant));
    let _finished = timeout(STOP_TIMEOUT, futures::future::join_all(flushes)).await;
    if database.audit.count_bytes() > 0 {
        warn!(bytes = database.audit.count_bytes(), "queued audit events were not written before the stop");
    }
    heads.report_changed();
    Ok(())
}

/// Tenants are written concurrently, so a group without a majority delays no other.
async fn write_queues(database: &Database) {
    let (mut writes, mut busy, mut failures) = (FuturesUnordered::new(), HashSet::new(), FailureLog::default());
    loop {
        if writes.is_empty() && database.audit.list_tenants().is_empty() {
            failures.since = None;
            database.audit.arrived.notified().await;
        }
        let mut delay = std::pin::pin!(sleep(BATCH_DELAY));
        loop {
            tokio::select! {
                () = &mut delay => break,
                Some((tenant, result)) = writes.next() => {
                    let (tenant, result): (TenantId, Result<()>) = (tenant, result);
                    busy.remove(&tenant);
                    result.unwrap_or_else(|error| failures.note("queued audit events cannot be written", &error));
                }
            }
        }
        for tenant in database.audit.list_tenants().into_iter().filter(|tenant| busy.insert(*tenant)) {
            writes.push(queue::flush_ready(database, tenant).map(move |result| (tenant, result)));
        }
    }
}

async fn copy_outbox(database: &Database) {
    let (mut changes, mut failures) = (database.engine.log().applied(META_GROUP), FailureLog::default());
    loop {
        match outbox::copy_events(database).await {
            Ok(()) => failures.since = None,
            Err(error) => failures.note("the audit events of operators cannot be copied", &error),
        }
        sleep(BATCH_DELAY).await;
        let _changed = timeout(IDLE_INTERVAL, changes.changed()).await;
    }
}

/// Also runs soon after a change of the meta catalog, which holds `audit_retention`.
async fn expire_events(database: &Arc<Database>) {
    let (mut changes, mut failures) = (database.engine.log().applied(META_GROUP), FailureLog::default());
    loop {
        let _changed = timeout(RETENTION_INTERVAL, changes.changed()).await;
        if audit::is_enabled(database) {
            match retention::expire_all(database).await {
                Ok(()) => failures.since = None,
                Err(error) => failures.note("old audit events cannot be expired", &error),
            }
        }
        sleep(IDLE_INTERVAL).await;
    }
}

#[derive(Default)]
struct FailureLog {
    since: Option<Instant>,
}

impl FailureLog {
    fn note(&mut self, what: &str, error: &Error) {
        if self.since.get_or_insert_with(Instant::now).elapsed() >= WARNING_INTERVAL {
            self.since = Some(Instant::now());
            warn!(%error, "{what}; this will be retried");
        }
    }
}

/// Whoever can write the data directory can compute a new chain, but not change a server log that has been shipped elsewhere.
struct HeadReporter<'a> {
    database: &'a Database,
    reported: HashMap<TenantId, i64>,
}

impl<'a> HeadReporter<'a> {
    /// The heads that the node starts with are not reported again.
    fn new(database: &'a Database) -> HeadReporter<'a> {
        let reported = list_heads(database).into_iter().map(|(tenant, _, head)| (tenant, head.seq)).collect();
        HeadReporter { database, reported }
    }

    async fn run(&mut self) {
        loop {
            sleep(HEAD_INTERVAL).await;
            self.report_changed();
        }
    }

    fn report_changed(&mut self) {
        let before = std::mem::take(&mut self.reported);
        for (id, tenant, Link { seq, hash }) in list_heads(self.database) {
            if seq > before.get(&id).copied().unwrap_or(0) {
                info!(tenant, seq, hash, "audit log head");
            }
            self.reported.insert(id, seq);
        }
    }
}

/// The heads of the tenants that this node holds. Each replica reports its own copy.
fn list_heads(database: &Database) -> Vec<(TenantId, String, Link)> {
    let meta = database.engine.meta();
    let heads = meta.tenants.values().filter(|tenant| database.engine.holds_group(tenant.group)).filter_map(|tenant| {
        let head = Link::find_head(&database.engine.snapshot(tenant.id).ok()?.records).ok()?;
        Some((tenant.id, tenant.name.clone(), head))
    });
    heads.collect()
}
