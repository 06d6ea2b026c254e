//! Loads that others overtook. A command that brings very many keys does not name them: it holds only as long as no other row has
//! come to the table. If some have, the load need not be made again: it is held against those, and says so.

use std::sync::Arc;

use sightline_context::query::QueryContext;
use sightline_storage::command::Op;
use sightline_storage::snapshot::{TableSnapshot, TenantSnapshot};
use sightline_types::error::Result;
use sightline_types::ids::{Index, TableId};

use super::{refuse, there};

/// Makes the operations of a transaction hold in the state of now, if they do but for rows that came meanwhile; false if they
/// do not, or if something else stands against them.
///
/// # Errors
/// 23505 if one of those rows has a key that the load brings; those of the query for it.
pub(crate) async fn renewed(ctx: &Arc<QueryContext>, ops: &mut [Op]) -> Result<bool> {
    let now = ctx.database.engine.snapshot(ctx.identity.tenant)?;
    for at in 0..ops.len() {
        let Some((table, since, next_row)) = counted(ops, at) else { continue };
        // What the transaction has brought before is no news to it.
        let own = ops[..at].iter().map(|op| brought(op, table)).sum::<u64>();
        // The transaction may have created it. If it was dropped instead, apply refuses the rows.
        let Some(current) = now.tables.get(&table) else { continue };
        let is_emptied = ops[..at].iter().any(|op| matches!(op, Op::Truncate(id) if *id == table));
        if !is_emptied && !hold(ctx, &now, current, &ops[at + 1..], (since, next_row.saturating_sub(own))).await? {
            return Ok(false);
        }
        ops[at - 1] = Op::NewKeys { table, since: now.logged(), keys: None };
        ops[at] = Op::NoNewRows { table, next_row: current.next_row() + own };
    }
    Ok(true)
}

/// What a statement said of the table that it loads, if its guard ends at this place: the last entry and the number of the next
/// row in the state that it was held against.
fn counted(ops: &[Op], at: usize) -> Option<(TableId, Index, u64)> {
    match (ops.get(at.checked_sub(1)?)?, &ops[at]) {
        (Op::NewKeys { table, since, keys: None }, Op::NoNewRows { table: same, next_row }) if table == same => {
            Some((*table, *since, *next_row))
        }
        _ => None,
    }
}

/// How many rows an operation brings to a table.
fn brought(op: &Op, id: TableId) -> u64 {
    match op {
        Op::Append { table, rows, .. } if *table == id => rows.num_rows() as u64,
        Op::AddParts { table, parts, .. } if *table == id => parts.iter().map(|p| p.rows).sum(),
        _ => 0,
    }
}

/// Whether what a statement writes holds beside the rows that came since: `ops` are its operations, and those behind them.
async fn hold(
    ctx: &Arc<QueryContext>,
    now: &Arc<TenantSnapshot>,
    current: &Arc<TableSnapshot>,
    ops: &[Op],
    (since, first): (Index, u64),
) -> Result<bool> {
    let (id, def) = (current.def.id, current.def.clone());
    let own = ops.iter().take_while(|op| !matches!(op, Op::NewKeys { table, .. } if *table == id));
    let written = own.filter(|op| brought(op, id) > 0).cloned().collect::<Vec<_>>();
    let is_same = |op: &Op| match op {
        Op::Append { version, .. } | Op::AddParts { version, .. } => *version == def.version,
        _ => true,
    };
    if !written.iter().all(is_same) {
        return Ok(false);
    }
    let arrived = ctx.database.engine.arrived(current, since, first).await?;
    if arrived.rows() == 0 {
        return Ok(true);
    }
    let mut others = TenantSnapshot::clone(now);
    others.tables.insert(id, Arc::new(arrived));
    let def = crate::exec::write::route::add_local_keys(ctx, &def, &written)?;
    let written = Arc::new(TableSnapshot::of_written(def.clone(), &written)?);
    let looking = Arc::new(ctx.with_snapshot(Arc::new(others), Some(written)));
    for index in def.unique_indexes() {
        refuse(&looking, &def, index, &there(&def, index)).await?;
    }
    Ok(true)
}
