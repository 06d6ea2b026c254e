//! Describes the rows of a table at the home, and rebuilds exactly those rows on a worker.

use std::sync::Arc;

use arrow::array::RecordBatch;
use bytes::Bytes;
use roaring::RoaringBitmap;
use sightline_storage::command::Op;
use sightline_storage::parts::Part;
use sightline_storage::snapshot::{TableSnapshot, TenantSnapshot};
use sightline_storage::table::Deletion;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use crate::protocol::{PartRows, TableRows, decode_batch, encode_batch, invalid_message};
use crate::shares::Share;
use crate::slices::Slice;

/// The most hot rows of one table that are sent with a request.
pub(crate) const HOT_BYTES_MAX: u64 = 16 << 20;

pub(crate) fn describe_rows(table: &TableSnapshot, share: &Share, slice: Option<Slice>) -> Result<TableRows> {
    Ok(TableRows {
        table: table.def.id.0,
        parts: share.parts.iter().map(|part| describe_part(part)).collect::<Result<_>>()?,
        hot: share.hot.iter().cloned().map(encode_batch).collect::<Result<_>>()?,
        slice,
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

/// Rebuilds the rows from the worker's copy of the table.
///
/// # Errors
/// 55000 if the copy does not list one of the parts.
pub(crate) fn restore_table(snapshot: &TenantSnapshot, rows: &TableRows) -> Result<Arc<TableSnapshot>> {
    let own = snapshot.tables.get(&TableId(rows.table)).ok_or_else(invalid_message)?;
    let restore = |rows: &PartRows| match own.parts.find(&rows.path) {
        Some(part) => restore_part(part, &rows.hidden),
        None => Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "a part is not listed there")),
    };
    let parts = rows.parts.iter().map(restore).collect::<Result<Vec<_>>>()?;
    let schema = own.schema();
    let hot = rows.hot.iter().map(|batch| decode_batch(batch, &schema)).collect::<Result<Vec<_>>>()?;
    assemble_table(own, parts, hot)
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
    table.parts = parts.into();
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
