//! Reads and indexes the build side of a join, once for all threads.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, new_empty_array};
use arrow::compute::concat;
use datafusion::common::{Result, resources_err};
use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::physical_expr::expressions::DynamicFilterPhysicalExpr;
use datafusion::physical_plan::metrics::Time;
use futures::TryStreamExt;
use parking_lot::Mutex;
use sightline_functions::aggregate::size::{ARRAY_BYTES, copied_bytes};

use super::Join;
use super::index::JoinIndex;
use super::membership::publish;
use super::ranges::RangeIndex;
use crate::{count_partitions, evaluate};

/// Row numbers have 32 bits, and the hash index needs twice as many slots.
const ROWS_MAX: usize = 1 << 30;

pub(super) struct BuildSide {
    /// None for the columns that only the keys need.
    pub(super) columns: Vec<Option<ArrayRef>>,
    pub(super) rows: usize,
    pub(super) index: Arc<JoinIndex>,
    pub(super) ranges: Option<RangeIndex>,
    /// For a join that emits build rows at the end: which have matched, and how many threads still probe.
    pub(super) matches: Mutex<(Vec<bool>, usize)>,
    _reservation: MemoryReservation,
}

pub(super) async fn build(join: Arc<Join>, context: Arc<TaskContext>, time: Time) -> Result<Arc<BuildSide>> {
    let reservation = MemoryConsumer::new("HashJoinInput").register(context.memory_pool());
    let (schema, batch_rows) = (join.build.schema(), context.session_config().batch_size());
    let mut pieces = vec![Vec::new(); schema.fields().len()];
    let (mut key_pieces, mut rows) = (vec![Vec::new(); join.on.len()], 0);
    let mut batches = join.build.execute(0, context)?;
    while let Some(batch) = batches.try_next().await? {
        let _timer = time.timer();
        rows += batch.num_rows();
        if rows > ROWS_MAX {
            return resources_err!("a join cannot hold more than {ROWS_MAX} rows of one side");
        }
        let (batch, bytes) = compact_strings(batch)?;
        reservation.try_grow(bytes)?;
        for position in &join.build_columns {
            pieces[*position].push(batch.column(*position).clone());
        }
        for (pieces, (key, _)) in key_pieces.iter_mut().zip(&join.on) {
            pieces.push(evaluate(key, &batch)?);
        }
    }
    drop(batches);
    let _timer = time.timer();
    let merge = |pieces: Vec<ArrayRef>, data_type| -> Result<ArrayRef> {
        match pieces.is_empty() {
            true => Ok(new_empty_array(&data_type)),
            false => Ok(concat(&pieces.iter().map(AsRef::as_ref).collect::<Vec<&dyn Array>>())?),
        }
    };
    let mut columns = vec![None; pieces.len()];
    for position in &join.build_columns {
        columns[*position] =
            Some(merge(std::mem::take(&mut pieces[*position]), schema.field(*position).data_type().clone())?);
    }
    let keys = key_pieces.into_iter().zip(&join.on).map(|(pieces, (key, _))| merge(pieces, key.data_type(&schema)?));
    let keys = keys.collect::<Result<Vec<_>>>()?;
    let (index, sets) = JoinIndex::build(&join, &keys, &reservation).await?;
    let index = Arc::new(index);
    let threads = count_partitions(&join.probe);
    if join.emits_build_rows_last() {
        // The flags of each thread. A refusal must come before the filter, which would keep the index alive.
        reservation.try_grow(threads * rows)?;
    }
    if let Some(filter) = join.dynamic_filter.as_ref().and_then(|f| f.downcast_ref::<DynamicFilterPhysicalExpr>()) {
        // The filter would drop probe rows whose key is NULL or has no match, and these joins need them.
        if !join.nulls_match && !join.emits_unmatched_probe_rows() {
            publish(filter, &join.probe.schema(), &keys, &index, &sets)?;
        }
        filter.mark_complete();
    }
    let ranges = RangeIndex::build(&join, &index, (&columns, rows), batch_rows, &reservation);
    let matches = Mutex::new((Vec::new(), threads));
    Ok(Arc::new(BuildSide { columns, rows, index, ranges, matches, _reservation: reservation }))
}

/// Copies strings if their buffers mostly hold the text of other rows, as after a filter. Also returns the bytes that
/// the batch then holds.
pub(super) fn compact_strings(batch: RecordBatch) -> Result<(RecordBatch, usize)> {
    let (schema, mut columns, rows) = batch.into_parts();
    let mut bytes = 0;
    for column in &mut columns {
        bytes += ARRAY_BYTES + copied_bytes(column);
        let (used, buffers) = match (column.as_string_view_opt(), column.as_binary_view_opt()) {
            (Some(strings), _) => (strings.total_buffer_bytes_used(), strings.data_buffers()),
            (_, Some(strings)) => (strings.total_buffer_bytes_used(), strings.data_buffers()),
            _ => continue,
        };
        let held: usize = buffers.iter().map(|buffer| buffer.capacity()).sum();
        if held <= 2 * used {
            bytes += held;
            continue;
        }
        bytes += used;
        *column = match column.as_string_view_opt() {
            Some(strings) => Arc::new(strings.gc()),
            None => Arc::new(column.as_binary_view().gc()),
        };
    }
    Ok((crate::build_batch(&schema, columns, rows)?, bytes))
}
