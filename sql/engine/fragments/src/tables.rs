//! Describes the rows of a table at the home, and rebuilds exactly those rows on a worker.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::RecordBatch;
use bytes::Bytes;
use roaring::RoaringBitmap;
use sightline_storage::command::Op;
use sightline_storage::parts::Part;
use sightline_storage::snapshot::TableSnapshot;
use sightline_storage::table::Deletion;
use sightline_types::error::{Error, Result, SqlState};

use crate::protocol::{HotState, PartRows, TableRows, decode_batch, encode_batch, invalid_message};

/// The most hot rows of one table that are sent with a request.
pub(crate) const HOT_BYTES_MAX: u64 = 16 << 20;

/// Whether a worker can be given the table's hot rows, or has them itself.
pub(crate) fn can_describe(table: &TableSnapshot) -> bool {
    !table.is_uncommitted() || table.hot_bytes() <= HOT_BYTES_MAX
}

/// With `refers`, committed hot rows are not sent.
pub(crate) fn describe_table(table: &TableSnapshot, refers: bool) -> Result<TableRows> {
    if refers && !table.is_uncommitted() && table.hot_rows() > 0 {
        return Ok(TableRows { hot_state: Some(read_hot_state(table)), ..describe_rows(table, &table.parts, &[])? });
    }
    if table.hot_bytes() > HOT_BYTES_MAX {
        let message = format!("table \"{}\" has too many recent rows to send", table.def.name);
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    describe_rows(table, &table.parts, &table.hot()?)
}

pub(crate) fn describe_rows(table: &TableSnapshot, parts: &[Arc<Part>], hot: &[RecordBatch]) -> Result<TableRows> {
    Ok(TableRows {
        table: table.def.id.0,
        parts: parts.iter().map(|part| describe_part(part)).collect::<Result<_>>()?,
        hot: hot.iter().cloned().map(encode_batch).collect::<Result<_>>()?,
        hot_state: None,
    })
}

fn describe_part(part: &Part) -> Result<PartRows> {
    let mut hidden = Vec::new();
    if let Some(mut positions) = part.deletion.as_ref().map(Deletion::positions) {
        positions.optimize();
        positions.serialize_into(&mut hidden)?;
    }
    Ok(PartRows { path: part.meta.path.clone(), hidden: hidden.into() })
}

fn read_hot_state(table: &TableSnapshot) -> HotState {
    HotState { next_row: table.next_row(), changes: table.changes(), rows: table.hot_rows() }
}

/// Rebuilds the rows from the worker's copy of the table. Returns none if that has other hot rows than `rows` refers to.
///
/// # Errors
/// 55000 if the copy does not list one of the parts.
pub(crate) fn restore_table(own: &TableSnapshot, rows: &TableRows) -> Result<Option<Arc<TableSnapshot>>> {
    let listed = own.parts.iter().map(|part| (part.meta.path.as_str(), part)).collect::<HashMap<_, _>>();
    let restore = |rows: &PartRows| match listed.get(rows.path.as_str()) {
        Some(part) => restore_part(part, &rows.hidden),
        None => Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "a part is not listed there")),
    };
    let parts = rows.parts.iter().map(restore).collect::<Result<Vec<_>>>()?;
    if let Some(state) = rows.hot_state {
        let is_same = state == read_hot_state(own) && parts.len() == own.parts.len();
        return Ok(is_same.then(|| replace_parts(own.clone(), parts)));
    }
    let schema = own.schema();
    let hot = rows.hot.iter().map(|batch| decode_batch(batch, &schema)).collect::<Result<Vec<_>>>()?;
    assemble_table(own, parts, hot).map(Some)
}

/// The result shares the cached columns of `own`.
fn restore_part(own: &Arc<Part>, hidden: &Bytes) -> Result<Arc<Part>> {
    let hidden = if hidden.is_empty() { RoaringBitmap::new() } else { RoaringBitmap::deserialize_from(&hidden[..])? };
    if own.deleted_rows() == hidden.len() && own.deletion.as_ref().is_none_or(|rows| rows.positions() == hidden) {
        return Ok(own.clone());
    }
    let mut whole = Part::clone(own);
    whole.deletion = None;
    whole.without(&hidden).map(Arc::new).ok_or_else(invalid_message)
}

pub(crate) fn replace_parts(mut table: TableSnapshot, parts: Vec<Arc<Part>>) -> Arc<TableSnapshot> {
    table.parts = Arc::new(parts);
    Arc::new(table)
}

/// A table with the definition of `like` and only these rows.
pub(crate) fn assemble_table(
    like: &TableSnapshot,
    parts: Vec<Arc<Part>>,
    hot: Vec<RecordBatch>,
) -> Result<Arc<TableSnapshot>> {
    let append = |rows| Op::Append { table: like.def.id, version: like.def.version, rows };
    let appends = hot.into_iter().map(append).collect::<Vec<_>>();
    Ok(replace_parts(TableSnapshot::of_written(like.def.clone(), &appends)?, parts))
}
