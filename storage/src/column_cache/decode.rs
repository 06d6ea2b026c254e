//! Decodes one column of a part, a row group at a time, on threads that may block.

use arrow::array::{Array, ArrayRef, BooleanArray};
use arrow::compute::filter;
use arrow::datatypes::DataType;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ParquetRecordBatchReader};
use sightline_parts::stats::{chunk_bounds, has_order};
use sightline_types::codec::float::normalize_nans;

use super::chunks::{CHUNK_ROWS, Zones, chunks};
use super::intern::intern;
use super::values::Values;
use crate::catalog::ColumnDef;
use crate::error::{Error, Result};
use crate::kv::damaged;
use crate::table::memory::{detached, held_by};
use crate::table::read::{column_reader, wrong};
use crate::table::stored::{converted, missing_value, repeated};
use crate::table::{PartMeta, PartStore};

/// The chunks of a column, and what is known of each.
pub(super) struct Decoded {
    pub(super) chunks: Vec<Values>,
    pub(super) nulls: Vec<u64>,
    pub(super) zones: Option<Zones>,
}

/// One chunk.
struct Piece {
    values: Values,
    nulls: u64,
    bounds: Option<ArrayRef>,
}

/// Decodes a column in its present type. `take` is asked for the memory of each row group; when it refuses, there is no result.
///
/// # Errors
/// 58030 from the store; XX001 if the part is damaged.
pub(super) async fn decode(
    store: &PartStore,
    part: &PartMeta,
    footer: &ArrowReaderMetadata,
    column: &ColumnDef,
    mut take: impl FnMut(u64) -> bool,
) -> Result<Option<Decoded>> {
    let (wanted, ordered) = (chunks(&part.row_groups), has_order(&column.ty));
    let mut pieces = Vec::with_capacity(wanted.len());
    if part.columns.iter().any(|stats| stats.column == column.id) {
        let mut reader = column_reader(store, part, footer, &column.stored_name, CHUNK_ROWS)?;
        while let Some(row_group) = reader.next_row_group().await.map_err(|e| wrong(&part.path, e))? {
            let ty = column.ty.arrow();
            let decoded = tokio::task::spawn_blocking(move || decode_row_group(row_group, &ty, ordered)).await;
            let decoded = decoded.map_err(|e| Error::internal("decoding of a part failed").source(e))??;
            if !take(held_by(&decoded.iter().flat_map(|piece| piece.values.arrays()).collect::<Vec<_>>())) {
                return Ok(None);
            }
            pieces.extend(decoded);
        }
    } else {
        // The part is older than the column: all chunks are slices of one.
        let value = missing_value(column)?;
        let all = repeated(&value, CHUNK_ROWS)?;
        if !take(held_by(std::slice::from_ref(&all))) {
            return Ok(None);
        }
        let bounds = if ordered { chunk_bounds(&value)? } else { None };
        pieces.extend(wanted.iter().map(|chunk| {
            let values = all.slice(0, chunk.rows);
            Piece { nulls: values.null_count() as u64, values: Values::Plain(values), bounds: bounds.clone() }
        }));
    }
    if !pieces.iter().map(|piece| piece.values.len()).eq(wanted.iter().map(|chunk| chunk.rows)) {
        return Err(damaged(&format!("part {}", part.path)));
    }
    let zones = Zones::new(&pieces.iter().map(|piece| piece.bounds.as_ref()).collect::<Vec<_>>())?;
    let (chunks, nulls) = pieces.into_iter().map(|piece| (piece.values, piece.nulls)).unzip();
    Ok(Some(Decoded { chunks, nulls, zones }))
}

fn decode_row_group(row_group: ParquetRecordBatchReader, ty: &DataType, ordered: bool) -> Result<Vec<Piece>> {
    let (mut pieces, mut texts) = (Vec::new(), Vec::new());
    for batch in row_group {
        let array = normalize_nans(converted(batch?.column(0), ty)?);
        if *ty == DataType::Utf8View {
            texts.push(array);
            continue;
        }
        let nulls = array.null_count() as u64;
        let values = match Values::narrow(array) {
            Values::Plain(array) => Values::Plain(detached(vec![array]).remove(0)),
            narrow => narrow,
        };
        let bounds = if ordered { find_bounds(&values)? } else { None };
        pieces.push(Piece { values, nulls, bounds });
    }
    for (values, text) in intern(&texts)?.into_iter().zip(&texts) {
        let bounds = if ordered { find_bounds(&values)? } else { None };
        pieces.push(Piece { values, nulls: text.null_count() as u64, bounds });
    }
    Ok(pieces)
}

/// The least and the greatest value, computed on the compact form.
fn find_bounds(values: &Values) -> Result<Option<ArrayRef>> {
    match values {
        Values::Plain(array) => chunk_bounds(array),
        Values::Narrow { numbers, ty } => {
            let bounds = chunk_bounds(numbers)?.map(|numbers| Values::Narrow { numbers, ty: ty.clone() });
            Ok(bounds.map(|bounds| bounds.to_array()).transpose()?)
        }
        Values::Coded { codes, dictionary } => {
            let mut used = vec![false; dictionary.len()];
            codes.values().iter().for_each(|code| used[usize::from(*code)] = true);
            chunk_bounds(&filter(dictionary, &BooleanArray::from(used))?)
        }
    }
}
