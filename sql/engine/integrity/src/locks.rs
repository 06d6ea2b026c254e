//! Locks on referenced keys: shared by those who add a reference, exclusive for whoever removes the key or locks its row FOR UPDATE.
//! The row itself stays free for updates of its other columns.

use std::collections::BTreeSet;

use sightline_context::advisory::rows::{Obstacle, RowRequest};
use sightline_context::conflict_queue::Turn;
use sightline_context::query::{QueryContext, acquire_lock};
use sightline_macros::boxed;
use sightline_storage::keys::KeyHasher;
use sightline_storage::snapshot::TableSnapshot;
use sightline_storage::table::Deletes;
use sightline_types::error::Result;
use sightline_types::ids::TableId;

use crate::changes::{Event, KeyChanges};
use crate::constraint::{Constraint, Constraints};
use crate::keys::Keys;
use crate::ledger::{Cause, Check};

/// A write of more keys than this locks none. COMMIT decides its conflicts.
const KEYS_MAX: usize = 8192;

/// The locks of keys in their referenced table.
pub type KeyLocks = (TableId, Vec<u64>);

fn hash_keys(ctx: &QueryContext, constraint: &Constraint, keys: &Keys) -> Option<KeyLocks> {
    let table = &constraint.reference.as_ref().filter(|_| keys.count() <= KEYS_MAX)?.table;
    let (hasher, mut hashes) = (KeyHasher::new(ctx.identity.tenant, table, &constraint.index)?, Vec::new());
    for batch in &keys.batches {
        // The hash itself is the lock of a new unique key.
        hashes.extend(hasher.hashes(&constraint.order_by_index(batch)).ok()?.into_iter().flatten().map(|hash| !hash));
    }
    (!hashes.is_empty()).then_some((table.id, hashes))
}

pub fn list_removed(ctx: &QueryContext, keys: &KeyChanges) -> Vec<KeyLocks> {
    let removals = keys.changes.iter().filter(|change| change.event != Event::Added);
    removals.filter_map(|change| hash_keys(ctx, &change.constraint, &change.keys)).collect()
}

pub(crate) fn list_referenced(ctx: &QueryContext, checks: &[Check]) -> Vec<KeyLocks> {
    let additions = checks.iter().filter(|check| check.cause == Cause::Added);
    additions.filter_map(|check| hash_keys(ctx, &check.constraint, &check.keys)).collect()
}

/// The locks of the keys by which these rows can be referenced.
///
/// # Errors
/// Those of reading parts.
#[boxed]
pub async fn read_locks(ctx: &QueryContext, table: &TableSnapshot, rows: &Deletes) -> Result<Vec<u64>> {
    let (constraints, mut indexes, mut locks) = (Constraints::load(&ctx.snapshot), BTreeSet::new(), Vec::new());
    for constraint in constraints.list_referencing(table.def.id) {
        if let Some(reference) = &constraint.reference
            && (rows.rows() <= KEYS_MAX as u64 && indexes.insert(constraint.index.id))
            && let Some(keys) = ctx.database.engine.read_rows(table, rows, &reference.columns).await?
            && let Some((_, hashes)) = hash_keys(ctx, constraint, &Keys::share(vec![keys.columns().to_vec()]))
        {
            locks.extend(hashes);
        }
    }
    Ok(locks)
}

/// Shares keys until the transaction ends, after waiting for those who remove one. A wait gives up the turn, which deadlock
/// detection cannot see.
///
/// # Errors
/// 40P01, 55P03.
#[boxed]
pub async fn share_keys(ctx: &QueryContext, locks: &[KeyLocks], savepoint: u64, turn: &mut Option<Turn>) -> Result<()> {
    let (database, attempt) = (&ctx.database, ctx.database.advisory.mark());
    for (table, keys) in locks {
        let request = RowRequest {
            pid: ctx.pid,
            tenant: ctx.identity.tenant,
            table: *table,
            shared: true,
            keys,
            holds: true,
            savepoint,
            attempt,
            can_retry: false,
            yields: false,
        };
        while let Some(Obstacle::Locked { holder, .. }) =
            database.advisory.lock_rows(&database.engine, request, None).await?
        {
            *turn = None;
            acquire_lock(database, &ctx.limits, holder, ctx.settings.lock_timeout()).await?;
            database.advisory.unlock(&holder);
        }
        tokio::task::coop::consume_budget().await;
    }
    Ok(())
}
