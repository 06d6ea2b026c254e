//! The audit events that wait on this node to be written in batches.
//!
//! The queue is bounded. A statement that finds it half full writes it first, so the events of statements are never dropped. Those of
//! logins and refusals cannot wait: beyond the limit they are counted, and one `overflow` event reports their number.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use parking_lot::Mutex;
use sightline_macros::boxed;
use sightline_storage::audit::{AuditBatch, AuditEvent};
use sightline_storage::cluster::no_majority;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::engine::Engine;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{Index, TenantId};
use tokio::sync::Notify;

/// The name under which the server registers [`receive_events`].
pub const SERVICE: &str = "audit";

const TENANT_BYTES_MAX: usize = 2 << 20;
const NODE_BYTES_MAX: usize = 32 << 20;

/// The number of rows of a statement, once they have been sent.
pub type RowCount = Arc<OnceLock<i64>>;

/// The waiting events of all tenants.
#[derive(Debug, Default)]
pub struct AuditQueue {
    tenants: Mutex<HashMap<TenantId, Arc<TenantQueue>>>,
    bytes: AtomicUsize,
    dropped: AtomicU64,
    /// Signalled for each event.
    pub arrived: Notify,
}

#[derive(Debug, Default)]
struct TenantQueue {
    waiting: Mutex<Waiting>,
    /// Locked while writing. A command stays here until it is known to be applied, and its id makes a retry harmless.
    unconfirmed: tokio::sync::Mutex<Option<(Command, usize)>>,
}

#[derive(Debug, Default)]
struct Waiting {
    events: Vec<(AuditEvent, Option<RowCount>)>,
    /// With those of the unconfirmed command.
    bytes: usize,
    dropped: i64,
}

impl AuditQueue {
    /// The memory of the waiting events.
    pub fn count_bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// How many events did not fit since the node started.
    pub fn count_dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    /// The tenants that have events to write. The others are forgotten.
    pub fn list_tenants(&self) -> Vec<TenantId> {
        let mut tenants = self.tenants.lock();
        tenants.retain(|_, queue| {
            let waiting = queue.waiting.lock();
            Arc::strong_count(queue) > 1 || waiting.bytes > 0 || waiting.dropped > 0
        });
        tenants.keys().copied().collect()
    }

    pub fn is_crowded(&self, tenant: TenantId) -> bool {
        self.count_bytes() > NODE_BYTES_MAX / 2 || self.find(tenant).waiting.lock().bytes > TENANT_BYTES_MAX / 2
    }

    pub fn push(&self, tenant: TenantId, event: AuditEvent, rows: Option<RowCount>) {
        let (queue, bytes) = (self.find(tenant), event.count_bytes());
        let mut waiting = queue.waiting.lock();
        waiting.bytes += bytes;
        waiting.events.push((event, rows));
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        self.arrived.notify_one();
    }

    pub fn offer(&self, tenant: TenantId, event: AuditEvent) {
        let queue = self.find(tenant);
        let mut waiting = queue.waiting.lock();
        if waiting.bytes < TENANT_BYTES_MAX && self.count_bytes() < NODE_BYTES_MAX {
            drop(waiting);
            self.push(tenant, event, None);
        } else {
            waiting.dropped += 1;
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn find(&self, tenant: TenantId) -> Arc<TenantQueue> {
        self.tenants.lock().entry(tenant).or_default().clone()
    }
}

/// An event that happens now. Only the SQLSTATE of an error is stored, because its message may quote values.
pub fn new_event(engine: &Engine, event_type: &str, error: Option<&Error>) -> AuditEvent {
    let result = match error.map(Error::code) {
        None => "success",
        Some(code) if code == SqlState::INSUFFICIENT_PRIVILEGE => "denied",
        Some(_) => "failure",
    };
    AuditEvent {
        at: engine.clock().now_us(),
        event_type: event_type.to_owned(),
        result: result.to_owned(),
        sqlstate: error.map(|error| error.code().to_string()).unwrap_or_default(),
        ..AuditEvent::default()
    }
}

/// Makes a tenant's events durable, except for reads from `overdue_us` on whose rows are still being sent.
///
/// # Errors
/// Those of the log. The events stay queued.
#[boxed]
pub async fn write_queued(engine: &Engine, all: &AuditQueue, tenant: TenantId, overdue_us: i64) -> Result<()> {
    let queue = all.find(tenant);
    let mut unconfirmed = queue.unconfirmed.lock().await;
    confirm_batch(engine, all, &queue, &mut unconfirmed).await?;
    *unconfirmed = take_batch(engine, tenant, &queue, overdue_us);
    confirm_batch(engine, all, &queue, &mut unconfirmed).await
}

fn take_batch(engine: &Engine, tenant: TenantId, queue: &TenantQueue, overdue_us: i64) -> Option<(Command, usize)> {
    let mut waiting = queue.waiting.lock();
    let is_ready = |(event, rows): &mut (AuditEvent, Option<RowCount>)| {
        event.at < overdue_us || rows.as_ref().is_none_or(|rows| rows.get().is_some())
    };
    let add_rows = |(event, rows): (AuditEvent, Option<RowCount>)| AuditEvent {
        rows: rows.and_then(|rows| rows.get().copied()).or(event.rows),
        ..event
    };
    let mut events = waiting.events.extract_if(.., is_ready).map(add_rows).collect::<Vec<_>>();
    let bytes = events.iter().map(AuditEvent::count_bytes).sum();
    if waiting.dropped > 0 {
        let rows = Some(std::mem::take(&mut waiting.dropped));
        events.push(AuditEvent { rows, result: "failure".to_owned(), ..new_event(engine, "overflow", None) });
    }
    (!events.is_empty()).then(|| (build_command(engine, tenant, AuditBatch { events }), bytes))
}

fn build_command(engine: &Engine, tenant: TenantId, batch: AuditBatch) -> Command {
    Command::new(Some(tenant), engine.clock().now_us(), Index(0), vec![Op::Audit(batch)])
}

async fn confirm_batch(
    engine: &Engine,
    all: &AuditQueue,
    queue: &TenantQueue,
    batch: &mut Option<(Command, usize)>,
) -> Result<()> {
    let Some((command, bytes)) = batch else { return Ok(()) };
    command.at = engine.clock().now_us();
    let result = Box::pin(send_command(engine, command.clone())).await;
    let is_dropped = || command.tenant.is_none_or(|tenant| engine.meta().tenant(tenant).is_none());
    if let Err(error) = result
        && !is_dropped()
    {
        if error.code() == SqlState::INVALID_CATALOG_NAME || sightline_storage::moves::is_in_transit(&error) {
            // The tenant is not initialized yet or is moving, and the log would repeat this result for the same id.
            *command = Command::new(command.tenant, command.at, command.base, std::mem::take(&mut command.ops));
        }
        return Err(error.detail("The audit log could not be written."));
    }
    queue.waiting.lock().bytes -= *bytes;
    all.bytes.fetch_sub(*bytes, Ordering::Relaxed);
    *batch = None;
    Ok(())
}

/// Proposes the command or, if this node does not hold the tenant, sends it to the tenant's home.
async fn send_command(engine: &Engine, command: Command) -> Result<()> {
    let (Some(tenant), [Op::Audit(batch)]) = (command.tenant, command.ops.as_slice()) else {
        return Err(Error::internal("a command of the audit queue has other operations"));
    };
    let group = engine.group(tenant)?;
    if engine.holds_group(group) {
        return propose_command(engine, command).await;
    }
    let (agreement, home) = engine.agreement().zip(engine.homes().get(group).leader).ok_or_else(no_majority)?;
    let request = [&tenant.0.to_be_bytes()[..], &command.id.to_be_bytes()[..], &batch.to_bytes()[..]].concat();
    agreement.call(home, SERVICE, request.into()).await.map(drop)
}

async fn propose_command(engine: &Engine, command: Command) -> Result<()> {
    match engine.propose(command).await? {
        Outcome::Applied(_) => Ok(()),
        Outcome::Conflict | Outcome::Moved | Outcome::Stale => Err(Error::internal("audit events were rejected")),
    }
}

/// Writes the events of a node that does not hold their tenant.
///
/// # Errors
/// 08P01 for a malformed request; those of the log.
pub async fn receive_events(
    engine: &Engine,
    request: &[u8],
    check_home: impl FnOnce(TenantId) -> Result<()>,
) -> Result<Bytes> {
    let malformed = || Error::new(SqlState::PROTOCOL_VIOLATION, "invalid message from another node");
    let (tenant, rest) = request.split_first_chunk::<4>().ok_or_else(malformed)?;
    let (id, batch) = rest.split_first_chunk::<16>().ok_or_else(malformed)?;
    let tenant = TenantId(u32::from_be_bytes(*tenant));
    check_home(tenant)?;
    let command = build_command(engine, tenant, AuditBatch::from_bytes(batch)?);
    propose_command(engine, Command { id: u128::from_be_bytes(*id), ..command }).await?;
    Ok(Bytes::new())
}
