//! Transaction IDs, which are assigned when a statement first asks for one.
//!
//! An ID is never greater than an index that the log has made durable, and each tenure begins at the index of an entry of its own.
//! So no ID comes twice after a restart or a failover, although none is stored. Every commit frees another ID; if none is free, an
//! empty command does.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use parking_lot::Mutex;
use sightline_storage::cluster::no_majority;
use sightline_storage::command::{Command, Outcome};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;

use crate::query::QueryContext;

/// How many transactions that did not commit are remembered for each tenant.
const FAILURES_MAX: usize = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionStatus {
    InProgress,
    Committed,
    Aborted,
    Unknown,
}

/// The IDs that this node has assigned.
#[derive(Debug, Default)]
pub struct TransactionIds(Mutex<HashMap<TenantId, SharedLedger>>);

type SharedLedger = Arc<Mutex<Ledger>>;

/// The IDs of one tenant in one tenure.
#[derive(Debug, Default)]
struct Ledger {
    term: u64,
    /// The outcomes of earlier IDs are not known.
    oldest: u64,
    next: u64,
    running: BTreeSet<u64>,
    failures: BTreeMap<u64, TransactionStatus>,
}

impl TransactionIds {
    pub(crate) fn forget_tenants(&self, tenants: &[TenantId]) {
        self.0.lock().retain(|tenant, _| !tenants.contains(tenant));
    }
}

#[derive(Debug)]
struct AssignedId {
    id: u64,
    ledger: SharedLedger,
}

impl AssignedId {
    /// Only the first call has an effect.
    fn record_outcome(&self, status: TransactionStatus) {
        let mut ledger = self.ledger.lock();
        if ledger.running.remove(&self.id) && status != TransactionStatus::Committed {
            ledger.failures.insert(self.id, status);
        }
        if ledger.failures.len() > FAILURES_MAX
            && let Some((forgotten, _)) = ledger.failures.pop_first()
        {
            ledger.oldest = ledger.oldest.max(forgotten + 1);
        }
    }
}

impl Drop for AssignedId {
    fn drop(&mut self) {
        self.record_outcome(TransactionStatus::Unknown);
    }
}

/// A session's latest transaction. It is kept beyond its end, because a query outside a block computes its rows after the commit.
#[derive(Debug, Default)]
pub struct CurrentTransaction {
    assigned: Option<AssignedId>,
    outcome: Option<TransactionStatus>,
    has_written: bool,
}

impl CurrentTransaction {
    /// Notes a statement, which belongs to a new transaction if the last one has ended.
    pub fn note_statement(&mut self, has_written: bool) {
        if self.outcome.is_some() {
            *self = CurrentTransaction::default();
        }
        self.has_written |= has_written;
    }

    pub fn record_outcome(&mut self, status: TransactionStatus) {
        let status = *self.outcome.get_or_insert(status);
        if let Some(assigned) = &self.assigned {
            assigned.record_outcome(status);
        }
    }

    /// Whether PostgreSQL would have assigned an ID by now.
    pub fn has_id(&self) -> bool {
        self.has_written || self.assigned.is_some()
    }
}

/// The ID of the statement's transaction.
///
/// # Errors
/// 25006 on a replica; those of the log.
pub fn assign_id(ctx: &QueryContext) -> Result<u64> {
    ctx.limits.require_home("pg_current_xact_id()")?;
    loop {
        let durable = read_index(ctx)?;
        // The index must not be one of the next leader's.
        ctx.limits.tenure().check()?;
        if let Some(id) = take_free_id(ctx, durable) {
            return Ok(id);
        }
        let (index, term) = (advance_log(ctx)?, ctx.limits.tenure().term);
        let mut ledgers = ctx.database.transaction_ids.0.lock();
        if ledgers.get(&ctx.identity.tenant).is_none_or(|ledger| ledger.lock().term < term) {
            let ledger = Ledger { term, oldest: index, next: index, ..Ledger::default() };
            ledgers.insert(ctx.identity.tenant, Arc::new(Mutex::new(ledger)));
        }
    }
}

fn take_free_id(ctx: &QueryContext, durable: u64) -> Option<u64> {
    let mut current = ctx.limits.0.transaction.lock();
    if current.assigned.is_none() {
        let shared = find_ledger(ctx)?;
        let mut ledger = shared.lock();
        let id = Some(ledger.next).filter(|id| *id <= durable)?;
        ledger.next += 1;
        ledger.running.insert(id);
        drop(ledger);
        current.assigned = Some(AssignedId { id, ledger: shared });
        if let Some(status) = current.outcome {
            current.record_outcome(status);
        }
    }
    current.assigned.as_ref().map(|assigned| assigned.id)
}

fn find_ledger(ctx: &QueryContext) -> Option<SharedLedger> {
    let ledger = ctx.database.transaction_ids.0.lock().get(&ctx.identity.tenant).cloned();
    ledger.filter(|ledger| ledger.lock().term == ctx.limits.tenure().term)
}

fn read_index(ctx: &QueryContext) -> Result<u64> {
    Ok(ctx.database.engine.snapshot(ctx.identity.tenant)?.index.0)
}

/// Appends an empty command, and returns its index.
fn advance_log(ctx: &QueryContext) -> Result<u64> {
    let (engine, tenant, tenure) = (&ctx.database.engine, ctx.identity.tenant, ctx.limits.tenure());
    let command = Command::new(Some(tenant), engine.clock().now_us(), engine.snapshot(tenant)?.index, Vec::new());
    match ctx.wait_for(engine.propose(command.within(Some(tenure)))) {
        Ok(Outcome::Applied(applied)) => Ok(applied.index.0),
        Ok(other) => Err(Error::internal(format!("an empty command had the outcome {other:?}"))),
        // The client's own transaction has certainly not committed.
        Err(e) if e.code() == SqlState::TRANSACTION_RESOLUTION_UNKNOWN => {
            Err(tenure.check().err().unwrap_or_else(no_majority))
        }
        Err(e) => Err(e),
    }
}

/// The IDs in progress, ascending, and a lower bound of all future ones.
///
/// # Errors
/// 3D000 if the tenant is gone.
pub fn list_running(ctx: &QueryContext) -> Result<(Vec<u64>, u64)> {
    let durable = read_index(ctx)?;
    let Some(ledger) = find_ledger(ctx) else { return Ok((Vec::new(), durable + 1)) };
    let ledger = ledger.lock();
    Ok((ledger.running.iter().copied().collect(), ledger.next))
}

/// The status of an ID that has been assigned.
pub fn find_status(ctx: &QueryContext, id: u64) -> TransactionStatus {
    let Some(ledger) = find_ledger(ctx) else { return TransactionStatus::Unknown };
    let ledger = ledger.lock();
    match ledger.failures.get(&id) {
        Some(status) => *status,
        None if ledger.running.contains(&id) => TransactionStatus::InProgress,
        None if id < ledger.oldest => TransactionStatus::Unknown,
        None => TransactionStatus::Committed,
    }
}
