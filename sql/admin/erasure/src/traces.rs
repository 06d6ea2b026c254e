//! What the ledger cannot say: which values belonged to erased rows, other than the entities' keys.
//!
//! An item names only its order, and the order is gone. So an erasure stores a keyed digest of the order's number, and a
//! load that brings the item again finds it. There can be many, so they are rows of an internal table. A restore needs
//! no copy of them, since it repeats the erasure.

use std::collections::HashSet;
use std::sync::Arc;

use serde::Serialize;
use sightline_context::catalog::internal::InternalTable;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_storage::cluster::Tenure;
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::sql_type::SqlType;

use crate::key::{Key, read_keys};
use crate::ledger::{Header, commit_records};
use crate::query::{Values, renew_context, select_present};
use crate::rules::Rules;

const DIGESTS: InternalTable =
    InternalTable { oid: 15911, name: "erased_values", columns: || vec![("digest", SqlType::Text)], retention: None };
const DIGEST_COLUMN: ColumnId = ColumnId(1);
const DIGESTS_PER_COMMAND: usize = 1 << 16;

/// What a value stands for. Its JSON is part of each digest, and must not change.
#[derive(Clone, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Subject {
    /// The table and key of an entity, and columns of a table that its erasure has reached.
    Row(u32, Vec<u16>, u32, Vec<u16>),
    /// The input of a dead letter.
    Letter,
}

impl Subject {
    pub(crate) fn of_columns(rules: &Rules, table: TableId, columns: &[ColumnId]) -> Subject {
        Subject::Row(rules.table, rules.key.clone(), table.0, columns.iter().map(|id| id.0).collect())
    }
}

/// Values to remember.
pub(crate) struct Trace {
    pub(crate) subject: Subject,
    pub(crate) values: Values,
}

fn compute_digests(header: &Header, subject: &Subject, keys: &[Option<Key>]) -> Vec<Option<Key>> {
    let digest = header.build_digester(subject);
    run_blocking(true, || keys.iter().map(|key| Some(vec![digest(key.as_ref()?)])).collect())
}

async fn select_stored(ctx: &Arc<QueryContext>, digests: &[Option<Key>]) -> Result<HashSet<Key>> {
    select_present(ctx, TableId(DIGESTS.oid), &[DIGEST_COLUMN], &digests.iter().flatten().collect()).await
}

/// Marks the values that are remembered.
pub(crate) async fn mark_traced(
    ctx: &Arc<QueryContext>,
    header: &Header,
    subject: &Subject,
    keys: &[Option<Key>],
) -> Result<Vec<bool>> {
    if !ctx.snapshot.tables.contains_key(&TableId(DIGESTS.oid)) {
        return Ok(vec![false; keys.len()]);
    }
    let digests = compute_digests(header, subject, keys);
    let stored = select_stored(ctx, &digests).await?;
    Ok(digests.iter().map(|digest| digest.as_ref().is_some_and(|digest| stored.contains(digest))).collect())
}

/// The digests of the values that are not remembered yet.
pub(crate) async fn list_new_digests(
    ctx: &Arc<QueryContext>,
    header: &Header,
    subject: &Subject,
    keys: &[Option<Key>],
) -> Result<Vec<Key>> {
    let digests = compute_digests(header, subject, keys);
    let mut known = select_stored(ctx, &digests).await?;
    Ok(digests.into_iter().flatten().filter(|digest| known.insert(digest.clone())).collect())
}

pub(crate) fn append_digests(snapshot: &TenantSnapshot, digests: &[Key], now_us: i64) -> Result<Vec<Op>> {
    let rows = Vec::from_iter(digests.iter().map(|digest| vec![(&digest[0]).into()]));
    if rows.is_empty() { Ok(Vec::new()) } else { DIGESTS.append(snapshot, rows, now_us) }
}

/// Stores the traces of an erasure that has committed. Returns whether any was new.
pub(crate) async fn store_traces(ctx: &QueryContext, tenure: &Tenure, traces: &[Trace]) -> Result<bool> {
    let (ctx, mut has_new) = (renew_context(ctx)?, false);
    let Some(header) = Header::find(&ctx.snapshot)? else { return Ok(false) };
    for Trace { subject, values } in traces {
        let types = Vec::from_iter(values.def.columns.iter().map(|column| column.ty.clone()));
        let (mut batches, mut keys) = (values.batches().iter().peekable(), Vec::new());
        while let Some(batch) = batches.next() {
            keys.extend(read_keys(&Vec::from_iter(batch.columns().iter().zip(&types)), &types)?);
            if keys.len() >= DIGESTS_PER_COMMAND || batches.peek().is_none() {
                let digests = list_new_digests(&ctx, &header, subject, &std::mem::take(&mut keys)).await?;
                let append = |now: &TenantSnapshot| append_digests(now, &digests, ctx.now_us);
                commit_records(&ctx.database, tenure, ctx.identity.tenant, append).await?;
                has_new |= !digests.is_empty();
            }
        }
    }
    Ok(has_new)
}
