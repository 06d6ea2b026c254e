//! Refuses a sort whose spill files could not be merged within the limit.
//!
//! DataFusion's merge reserves memory for a few batches of each file. It does not count the text in arrays, and it retains the
//! batches that it has read until it has a full batch of output. Both matter only if rows are large.

use arrow::array::RecordBatch;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use futures::{Stream, StreamExt};
use sightline_functions::aggregate::size::shared_bytes;

use super::{Release, Shared, copy_size, memory_limit, used_bytes};

/// A spill file is assumed to have this fraction of a partition's share of the limit.
const FILE_FRACTION: f64 = 1.0 / 3.0;
/// How many batches of each file are in memory during a merge.
const BATCHES_PER_FILE: f64 = 3.0;
/// What the merges of all partitions may hold without a reservation, as a fraction of the limit.
const UNCOUNTED_FRACTION: f64 = 2.0 / 3.0;
/// The lowest `memory_limit`. A lower limit of a statement is no reason to refuse a sort.
const LIMIT_MIN: usize = 64 << 20;

/// What the merge of each partition would hold without a reservation, in bytes.
pub(super) type Estimates = Shared<f64>;

/// Passes on the input of one of a sort's `partitions`.
pub(super) fn check_merge(
    rows: SendableRecordBatchStream,
    estimates: &Estimates,
    (partition, partitions): (usize, usize),
    context: &TaskContext,
) -> impl Stream<Item = Result<RecordBatch>> + use<> {
    let limit = memory_limit(context).max(LIMIT_MIN) as f64;
    let file_bytes = limit * FILE_FRACTION / partitions.max(1) as f64;
    let batch_rows = context.session_config().batch_size() as f64;
    let release = Release { shared: estimates.clone(), partition };
    let (mut count, mut bytes, mut array_text) = (0_usize, 0_usize, 0_usize);
    rows.map(move |batch| {
        // Moves the whole guard into the closure.
        let release = &release;
        let batch = batch?;
        let nested = batch.columns().iter().filter(|column| column.data_type().is_nested());
        array_text += nested.map(|column| shared_bytes(column)).sum::<usize>();
        // The output has its own copy of all but the text.
        bytes += used_bytes(&batch) + copy_size(&batch);
        count += batch.num_rows();
        let one_batch = |total: usize| total as f64 * (batch_rows / count.max(1) as f64).min(1.0);
        let of_files = array_text as f64 * (BATCHES_PER_FILE * one_batch(array_text) / file_bytes).min(1.0);
        let mut estimates = release.shared.lock();
        estimates.insert(release.partition, one_batch(bytes).max(of_files));
        if estimates.values().sum::<f64>() > limit * UNCOUNTED_FRACTION {
            return Err(DataFusionError::ResourcesExhausted("The rows are too large to be sorted in memory.".into()));
        }
        Ok(batch)
    })
}
