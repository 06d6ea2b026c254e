//! The storage that counts against a tenant: its own tables, without deleted rows.

use sightline_context::meter::estimate_batch_bytes;
use sightline_storage::command::Op;
use sightline_storage::snapshot::{TableSnapshot, TenantSnapshot};
use sightline_types::ids::{HIDDEN_SCHEMA, TableId};

pub(crate) fn measure_storage(snapshot: &TenantSnapshot) -> u64 {
    snapshot.tables.values().map(|table| measure_table(table)).sum()
}

/// A tenant cannot make histories smaller, nor hasten the compaction that frees deleted rows.
fn measure_table(table: &TableSnapshot) -> u64 {
    if table.def.schema == HIDDEN_SCHEMA {
        return 0;
    }
    let scale =
        |bytes: u64, live: u64, all: u64| (u128::from(bytes) * u128::from(live) / u128::from(all.max(1))) as u64;
    table.parts.totals().live_bytes
        + scale(table.hot_bytes(), table.hot_rows(), table.hot_rows() + table.hot_deleted_rows())
}

/// The bytes that operations add, and those of the tables that they empty or drop.
pub(crate) fn measure_change(snapshot: &TenantSnapshot, ops: &[Op]) -> (u64, u64) {
    // A table that the snapshot lacks is created by these operations.
    let creates_own = ops.iter().any(|op| matches!(op, Op::CreateTable(def) if def.schema != HIDDEN_SCHEMA));
    let is_counted =
        |id: &TableId| snapshot.tables.get(id).map_or(creates_own, |table| table.def.schema != HIDDEN_SCHEMA);
    let (mut added, mut emptied) = (0, Vec::new());
    for op in ops {
        match op {
            Op::Append { table, rows, .. } if is_counted(table) => added += estimate_batch_bytes(rows).max(1),
            Op::AddParts { table, parts, .. } if is_counted(table) => {
                added += parts.iter().map(|part| part.size).sum::<u64>()
            }
            Op::Truncate(table) | Op::DropTable(table) if !emptied.contains(table) => emptied.push(*table),
            _ => {}
        }
    }
    (added, emptied.iter().filter_map(|id| snapshot.tables.get(id)).map(|table| measure_table(table)).sum())
}
