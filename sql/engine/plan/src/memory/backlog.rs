//! Memory of DataFusion's `BoundedWindowAggExec`, which reserves none.
//!
//! It buffers a row until its frame is complete, so it holds the difference between its input and its output. It also appends each
//! batch to the rows that are left, and concatenated views reference the text buffers of all their sources: one retained row keeps
//! all earlier text alive. Text columns that no function reads therefore bypass the operator, and the others are counted.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, StringViewArray};
use arrow::compute::concat_batches;
use arrow::datatypes::DataType;
use datafusion::common::{Result, internal_err};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::expressions::Literal;
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_expr::window::StandardWindowExpr;
use datafusion::physical_plan::windows::{BoundedWindowAggExec, WindowUDFExpr};
use datafusion::physical_plan::{PhysicalExpr, WindowExpr};
use futures::{Stream, StreamExt};
use sightline_functions::aggregate::size::shared_bytes;

use super::window::{SCALAR_ROW_BYTES, size_with_copies};
use super::{Release, Shared};

/// What the wrappers below and above one window operator share.
#[derive(Debug)]
pub(super) struct Backlogs {
    /// The largest offset of a `lag` or `lead`: the window retains that many rows after it has emitted them.
    lag: usize,
    /// The positions of the columns that bypass the operator.
    bypassing: Vec<usize>,
    keys: Vec<Arc<dyn PhysicalExpr>>,
    by_partition: Shared<Backlog>,
}

#[derive(Debug)]
struct Backlog {
    read: usize,
    emitted: usize,
    /// For all rows that were read.
    bytes: usize,
    /// The text that the operator's buffers reference.
    text_bytes: usize,
    /// The bypassing columns of the rows that are not emitted yet.
    bypassed: VecDeque<RecordBatch>,
    reservation: MemoryReservation,
}

impl Backlogs {
    pub(super) fn new(window: &BoundedWindowAggExec) -> Arc<Backlogs> {
        let calls = window.window_expr().iter().map(|function| window_function(function.as_ref())).collect::<Vec<_>>();
        let lag = calls.iter().flatten().copied().filter_map(offset).max().unwrap_or(0);
        let mut bypassing = Vec::new();
        // An aggregate does not tell which columns its FILTER reads.
        if calls.iter().all(Option::is_some) {
            let mut exprs = calls.iter().flatten().flat_map(|call| call.args().to_vec()).collect::<Vec<_>>();
            for function in window.window_expr() {
                exprs.extend_from_slice(function.partition_by());
                exprs.extend(function.order_by().iter().map(|order| order.expr.clone()));
            }
            let read = exprs.iter().flat_map(collect_columns).map(|column| column.index()).collect::<HashSet<_>>();
            let schema = window.input().schema();
            let is_text = |n: &usize| *schema.field(*n).data_type() == DataType::Utf8View;
            bypassing.extend((0..schema.fields().len()).filter(|n| is_text(n) && !read.contains(n)));
        }
        Arc::new(Backlogs { lag, bypassing, keys: window.partition_keys(), by_partition: Shared::default() })
    }

    /// Whether the first and the last row of a batch are in different partitions.
    fn spans_partitions(&self, batch: &RecordBatch) -> Result<bool> {
        let Some(last) = batch.num_rows().checked_sub(1) else { return Ok(false) };
        for key in &self.keys {
            let value = |row| key.evaluate(&batch.slice(row, 1))?.into_array(1);
            if value(0)?.to_data() != value(last)?.to_data() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn read(&self, partition: usize, batch: RecordBatch) -> Result<RecordBatch> {
        let rows = batch.num_rows();
        let (bytes, bypassed) = (size_with_copies(&batch, 3), batch.project(&self.bypassing)?);
        let blank = || Arc::new(StringViewArray::from_iter_values(std::iter::repeat_n("", rows))) as ArrayRef;
        let batch = self.replace_bypassing(batch, std::iter::repeat_with(blank))?;
        let text_bytes = batch.columns().iter().map(|column| shared_bytes(column)).sum::<usize>();
        let starts_partition = text_bytes > 0 && self.spans_partitions(&batch)?;
        let mut backlogs = self.by_partition.lock();
        let Some(backlog) = backlogs.get_mut(&partition) else { return internal_err!("a window lost its state") };
        if starts_partition && backlog.read == backlog.emitted {
            backlog.text_bytes = 0;
        }
        // One batch in flight is not reserved, as in other operators.
        let retained = (backlog.read - backlog.emitted.saturating_sub(self.lag)).saturating_sub(rows);
        // The window has two buffers of its rows, and copies both to append a batch.
        backlog.bytes += bytes - text_bytes + rows * SCALAR_ROW_BYTES;
        backlog.read += rows;
        backlog.reservation.try_resize(retained * (backlog.bytes / backlog.read.max(1)) + backlog.text_bytes)?;
        backlog.text_bytes += text_bytes;
        if !self.bypassing.is_empty() {
            backlog.bypassed.push_back(bypassed);
        }
        Ok(batch)
    }

    fn emit(&self, partition: usize, batch: RecordBatch) -> Result<RecordBatch> {
        let mut backlogs = self.by_partition.lock();
        let Some(backlog) = backlogs.get_mut(&partition) else { return internal_err!("a window lost its state") };
        backlog.emitted += batch.num_rows();
        if self.bypassing.is_empty() || batch.num_rows() == 0 {
            return Ok(batch);
        }
        let (mut pieces, mut missing) = (Vec::new(), batch.num_rows());
        while missing > 0 {
            let Some(next) = backlog.bypassed.pop_front() else { return internal_err!("a window added rows") };
            let taken = next.num_rows().min(missing);
            if taken < next.num_rows() {
                backlog.bypassed.push_front(next.slice(taken, next.num_rows() - taken));
            }
            pieces.push(next.slice(0, taken));
            missing -= taken;
        }
        drop(backlogs);
        let (_, columns, _) = concat_batches(pieces[0].schema_ref(), &pieces)?.into_parts();
        self.replace_bypassing(batch, columns.into_iter())
    }

    fn replace_bypassing(&self, batch: RecordBatch, with: impl Iterator<Item = ArrayRef>) -> Result<RecordBatch> {
        if self.bypassing.is_empty() {
            return Ok(batch);
        }
        let (schema, mut columns, _) = batch.into_parts();
        for (position, column) in self.bypassing.iter().zip(with) {
            columns[*position] = column;
        }
        Ok(RecordBatch::try_new(schema, columns)?)
    }
}

/// The call, unless it is an aggregate.
fn window_function(function: &dyn WindowExpr) -> Option<&WindowUDFExpr> {
    function.as_any().downcast_ref::<StandardWindowExpr>()?.get_standard_func_expr().as_any().downcast_ref()
}

fn offset(call: &WindowUDFExpr) -> Option<usize> {
    let offset = call.args().get(1)?.downcast_ref::<Literal>()?.value().cast_to(&DataType::Int64).ok()?;
    usize::try_from(i64::try_from(offset).ok()?.unsigned_abs()).ok()
}

/// The window's input. Reserves memory for the rows that the window has read but not emitted.
pub(super) fn input(
    rows: SendableRecordBatchStream,
    backlogs: &Arc<Backlogs>,
    partition: usize,
    context: &TaskContext,
) -> impl Stream<Item = Result<RecordBatch>> + use<> {
    let backlogs = backlogs.clone();
    let reservation = MemoryConsumer::new("window frame").register(context.memory_pool());
    let backlog = Backlog { read: 0, emitted: 0, bytes: 0, text_bytes: 0, bypassed: VecDeque::new(), reservation };
    backlogs.by_partition.lock().insert(partition, backlog);
    rows.map(move |batch| backlogs.read(partition, batch?))
}

/// The window's output.
pub(super) fn output(
    rows: SendableRecordBatchStream,
    backlogs: &Arc<Backlogs>,
    partition: usize,
) -> impl Stream<Item = Result<RecordBatch>> + use<> {
    let (backlogs, release) = (backlogs.clone(), Release { shared: backlogs.by_partition.clone(), partition });
    rows.map(move |batch| {
        let release = &release;
        backlogs.emit(release.partition, batch?)
    })
}
