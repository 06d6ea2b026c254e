//! Memory of joins without keys.
//!
//! DataFusion's cross join reserves the batches of its left side but not the copy that it concatenates them into. It also emits one
//! batch for each left row: one-row batches if the right side has one row.

use std::sync::Arc;

use arrow::array::{RecordBatch, RecordBatchOptions, UInt64Array};
use arrow::compute::{concat_batches, take_arrays};
use arrow::datatypes::SchemaRef;
use datafusion::common::{DataFusionError, JoinType, Result};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::execution_plan::reset_plan_states;
use datafusion::physical_plan::joins::NestedLoopJoinExec;
use datafusion::physical_plan::work_table::WorkTableExec;
use datafusion::physical_plan::{ExecutionPlan, ExecutionPlanProperties};
use futures::future::{BoxFuture, Shared};
use futures::stream::{empty, iter, once};
use futures::{FutureExt, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use sightline_functions::aggregate::size::shared_bytes;
use sightline_passes::walk::Walk;

use super::{Plan, adapt, coalesce, copy_size};

/// The most bytes that a cross join copies for one batch, unless a single row is larger.
const BATCH_BYTES: usize = 4 << 20;

/// Whether a nested loop join returns the right rows if it spills. Each partition then tracks the matches of left rows by itself,
/// and would report a row as unmatched that another partition has matched.
pub(super) fn may_spill(join: &NestedLoopJoinExec) -> bool {
    join.right().output_partitioning().partition_count() == 1
        || matches!(join.join_type(), JoinType::Inner | JoinType::Right | JoinType::RightSemi | JoinType::RightAnti)
}

/// Runs the left side of a nested loop join again, which the join does to spill it after it was refused memory. Without a reset,
/// a scan would go on where it had stopped and lose rows.
pub(super) fn read_again(
    left: &Plan,
    may_spill: bool,
    context: &Arc<TaskContext>,
) -> Result<SendableRecordBatchStream> {
    // A work table can be read once, and a dynamic filter would keep its bounds from the first run.
    let runs_once = |node: &Plan| Ok(node.is::<WorkTableExec>() || !node.dynamic_expressions_produced().is_empty());
    if !may_spill || left.exists(runs_once)? {
        return Err(DataFusionError::ResourcesExhausted(
            "One side of a join without keys does not fit in memory.".into(),
        ));
    }
    reset_plan_states(left.clone())?.execute(0, context.clone())
}

/// The left side of a cross join, which is read once for all partitions.
pub(super) type LeftSide = Arc<Mutex<Option<Shared<BoxFuture<'static, LeftResult>>>>>;
type LeftResult = Result<Arc<LeftRows>, Arc<DataFusionError>>;

#[derive(Debug)]
pub(super) struct LeftRows {
    rows: RecordBatch,
    _reservation: MemoryReservation,
}

async fn read_left(mut input: SendableRecordBatchStream, reservation: MemoryReservation) -> Result<Arc<LeftRows>> {
    let (mut batches, mut copied) = (Vec::new(), 0);
    while let Some(batch) = input.try_next().await? {
        let copy = copy_size(&batch);
        reservation.try_grow(2 * copy + batch.columns().iter().map(|column| shared_bytes(column)).sum::<usize>())?;
        copied += copy;
        batches.push(batch);
    }
    let rows = concat_batches(&input.schema(), &batches)?;
    drop(batches);
    reservation.shrink(copied);
    Ok(Arc::new(LeftRows { rows, _reservation: reservation }))
}

/// Runs a cross join. Rows come in the order of `CrossJoinExec`, in full batches.
pub(super) fn cross(
    join: &dyn ExecutionPlan,
    left: &LeftSide,
    partition: usize,
    context: &Arc<TaskContext>,
) -> Result<SendableRecordBatchStream> {
    let inputs = join.children();
    let right = inputs[1].execute(partition, context.clone())?;
    let mut slot = left.lock();
    let left = match slot.clone() {
        Some(started) => started,
        None => {
            let input = coalesce(inputs[0].execute(0, context.clone())?);
            let reservation = MemoryConsumer::new("cross join").register(context.memory_pool());
            slot.insert(read_left(input, reservation).map(|rows| rows.map_err(Arc::new)).boxed().shared()).clone()
        }
    };
    let (schema, batch_rows) = (join.schema(), context.session_config().batch_size());
    let rows = once(left).map_err(DataFusionError::Shared).map_ok(move |left| (left, schema.clone()));
    let mut right = Some(right);
    let rows = rows.map_ok(move |(left, schema)| match right.take().filter(|_| left.rows.num_rows() > 0) {
        Some(right) => {
            let pairs = move |right| iter(pair_rows(left.clone(), right, schema.clone(), batch_rows));
            right.map_ok(pairs).try_flatten().boxed()
        }
        None => empty().boxed(),
    });
    Ok(adapt(join, rows.try_flatten()))
}

/// Pairs each left row with each row of one right batch.
fn pair_rows(
    left: Arc<LeftRows>,
    right: RecordBatch,
    schema: SchemaRef,
    batch_rows: usize,
) -> impl Iterator<Item = Result<RecordBatch>> {
    let width = |rows: &RecordBatch| copy_size(rows) / rows.num_rows().max(1);
    let (count, total) = (right.num_rows(), left.rows.num_rows() * right.num_rows());
    let fitting = (BATCH_BYTES / (width(&left.rows) + width(&right)).max(1)).clamp(1, batch_rows);
    // Whole right batches where they fit, so that a large one is passed on without a copy.
    let step = if (1..=fitting).contains(&count) { fitting / count * count } else { fitting };
    (0..total).step_by(step).map(move |start| {
        let rows = step.min(total - start);
        let (mut lefts, mut rights) = (Vec::with_capacity(rows), Vec::new());
        let is_whole = step == count;
        while lefts.len() < rows {
            let (row, first) = ((start + lefts.len()) / count, (start + lefts.len()) % count);
            let run = (count - first).min(rows - lefts.len());
            lefts.resize(lefts.len() + run, row as u64);
            if !is_whole {
                rights.extend(first as u64..(first + run) as u64);
            }
        }
        let mut columns = take_arrays(left.rows.columns(), &UInt64Array::from(lefts), None)?;
        columns.extend(match is_whole {
            true => right.columns().to_vec(),
            false => take_arrays(right.columns(), &UInt64Array::from(rights), None)?,
        });
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        Ok(RecordBatch::try_new_with_options(schema.clone(), columns, &options)?)
    })
}
