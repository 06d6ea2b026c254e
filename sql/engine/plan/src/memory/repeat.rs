//! Memory of operators that repeat a row in their output: joins and `unnest`.
//!
//! Each output row has its own copy of an array or a binary string, so one batch can take gigabytes. A join whose output has such
//! a column runs with smaller batches, and both kinds of operator reserve memory for one output batch.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::{DataType, Schema};
use datafusion::common::Result;
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use futures::stream::iter;
use futures::{Stream, StreamExt, TryStreamExt};
use sightline_functions::aggregate::size::copied_bytes;

use super::copy_size;

/// The batch size of a join with such columns.
pub(super) const JOIN_BATCH_ROWS: usize = 128;
/// A smaller output batch is not reserved.
const RESERVED_BYTES_MIN: usize = 4 << 20;

/// Whether a column may have large values that are copied with their row.
pub(super) fn has_large_values(schema: &Schema) -> bool {
    let is_large = |ty: &DataType| matches!(ty, DataType::List(_) | DataType::Struct(_) | DataType::Binary);
    schema.fields().iter().any(|field| is_large(field.data_type()))
}

/// The statement's context, carried by the context of an operator for the operator's inputs.
struct Original(Arc<TaskContext>);

pub(super) fn with_batch_rows(context: &Arc<TaskContext>, rows_max: usize) -> Arc<TaskContext> {
    let config = context.session_config();
    let config = config.clone().with_batch_size(config.batch_size().min(rows_max));
    let config = config.with_extension(Arc::new(Original(context.clone())));
    let (scalar, higher, aggregate, window) = Default::default();
    let (session, runtime) = (context.session_id(), context.runtime_env());
    Arc::new(TaskContext::new(None, session, config, scalar, higher, aggregate, window, runtime))
}

/// Undoes [`with_batch_rows`].
pub(super) fn original_context(context: Arc<TaskContext>) -> Arc<TaskContext> {
    context.session_config().get_extension::<Original>().map_or(context, |original| original.0.clone())
}

/// The average size of a row of a join's left side.
pub(super) type RowBytes = Arc<AtomicUsize>;

pub(super) fn measure_rows(
    rows: SendableRecordBatchStream,
    row_bytes: &RowBytes,
) -> impl Stream<Item = Result<RecordBatch>> + use<> {
    let (row_bytes, mut bytes, mut count) = (row_bytes.clone(), 0, 0);
    rows.inspect_ok(move |batch| {
        (bytes, count) = (bytes + copy_size(batch), count + batch.num_rows());
        row_bytes.store(bytes / count.max(1), Ordering::Relaxed);
    })
}

/// Passes on a join's right side, and reserves memory for an output batch in which each of its rows has a match.
pub(super) fn reserve_join_output(
    rows: SendableRecordBatchStream,
    left_bytes: &RowBytes,
    context: &TaskContext,
) -> impl Stream<Item = Result<RecordBatch>> + use<> {
    let (left_bytes, mut count) = (left_bytes.clone(), 0);
    let sliced_bytes = left_bytes.clone();
    let rows = reserve_output(rows, "join output", context, move |batch| {
        count = (count + batch.num_rows()).min(JOIN_BATCH_ROWS);
        // The join copies its output once more to merge batches.
        2 * count * left_bytes.load(Ordering::Relaxed)
    });
    // A nested loop join pairs a left row with a whole right batch, whatever its batch size is.
    let split = move |batch: RecordBatch| {
        let total = batch.num_rows();
        let step = (RESERVED_BYTES_MIN / sliced_bytes.load(Ordering::Relaxed).max(1)).max(JOIN_BATCH_ROWS);
        iter((0..total).step_by(step).map(move |start| Ok(batch.slice(start, step.min(total - start)))))
    };
    rows.map_ok(split).try_flatten()
}

/// Passes on the input of an `unnest` of the columns `lists`, and reserves memory for the copies of the other columns.
pub(super) fn reserve_unnest_output(
    rows: SendableRecordBatchStream,
    lists: Arc<[usize]>,
    context: &TaskContext,
) -> impl Stream<Item = Result<RecordBatch>> + use<> {
    let batch_rows = context.session_config().batch_size();
    reserve_output(rows, "unnest", context, move |batch| {
        let others = batch.columns().iter().enumerate().filter(|(n, _)| !lists.contains(n));
        let row_bytes = others.map(|(_, column)| copied_bytes(column)).sum::<usize>() / batch.num_rows().max(1);
        let arrays = lists.iter().filter_map(|n| batch.column(*n).as_list_opt::<i32>());
        let lengths = arrays.flat_map(|array| array.offsets().lengths());
        let (longest, total) = lengths.fold((0, 0), |(longest, total), n| (n.max(longest), total + n));
        // The items of one row are never split between batches.
        row_bytes * longest.max(batch_rows.min(total))
    })
}

fn reserve_output<F: FnMut(&RecordBatch) -> usize>(
    rows: SendableRecordBatchStream,
    name: &'static str,
    context: &TaskContext,
    mut output_bytes: F,
) -> impl Stream<Item = Result<RecordBatch>> + use<F> {
    let reservation = MemoryConsumer::new(name).register(context.memory_pool());
    rows.map(move |batch| {
        let batch = batch?;
        let bytes = output_bytes(&batch);
        reservation.try_resize(if bytes < RESERVED_BYTES_MIN { 0 } else { bytes })?;
        Ok(batch)
    })
}
