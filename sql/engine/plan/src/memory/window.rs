//! Runs DataFusion's `WindowAggExec` within the memory pool.
//!
//! That operator buffers its whole input and reserves nothing. The input is sorted by partition, so each run of complete partitions
//! is evaluated here as soon as it ends.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, UInt64Array};
use arrow::compute::{concat, concat_batches, partition, take_arrays};
use arrow::datatypes::SchemaRef;
use datafusion::common::{Result, ScalarValue, internal_err};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::window::{PlainAggregateWindowExpr, StandardWindowExpr};
use datafusion::physical_plan::windows::WindowAggExec;
use datafusion::physical_plan::{ExecutionPlan, WindowExpr};
use futures::TryStreamExt;
use futures::stream::try_unfold;
use sightline_functions::aggregate::size::{copied_bytes, shared_bytes};

use super::{adapt, coalesce, copy_size};

/// For each row of a function that DataFusion evaluates row by row: a `ScalarValue` in a vector that doubles as it grows.
pub(super) const SCALAR_ROW_BYTES: usize = 2 * size_of::<ScalarValue>();
/// For each row of any other function: its arguments, the ranges of peers and the result.
const VECTOR_ROW_BYTES: usize = 32;

/// The bytes of a batch's rows and of so many copies.
pub(super) fn size_with_copies(batch: &RecordBatch, copies: usize) -> usize {
    (1 + copies) * copy_size(batch) + batch.columns().iter().map(|column| shared_bytes(column)).sum::<usize>()
}

/// Runs a `WindowAggExec`.
pub(super) fn by_partition(
    plan: &dyn ExecutionPlan,
    partition: usize,
    context: &Arc<TaskContext>,
) -> Result<SendableRecordBatchStream> {
    let Some(window) = plan.downcast_ref::<WindowAggExec>() else { return internal_err!("not a window operator") };
    let functions = window.window_expr().to_vec();
    let row_bytes = functions.iter().map(|f| working_bytes(f.as_ref())).collect::<Result<Vec<_>>>()?;
    let state = Partitions {
        input: Some(coalesce(window.input().execute(partition, context.clone())?)),
        schema: plan.schema(),
        functions,
        row_bytes: row_bytes.into_iter().max().unwrap_or(0),
        pending: Vec::new(),
        last_key: Vec::new(),
        ready: VecDeque::new(),
        results: Vec::new(),
        emitted: 0,
        pending_memory: MemoryConsumer::new("window partition").register(context.memory_pool()),
        ready_memory: MemoryConsumer::new("window results").register(context.memory_pool()),
    };
    let rows = try_unfold(state, |mut state| async move { Ok(state.next_batch().await?.map(|batch| (batch, state))) });
    Ok(adapt(plan, rows))
}

/// The memory that evaluating a function needs for each row of a partition.
fn working_bytes(function: &dyn WindowExpr) -> Result<usize> {
    if let Some(standard) = function.as_any().downcast_ref::<StandardWindowExpr>() {
        let is_by_row = standard.get_standard_func_expr().create_evaluator()?.uses_window_frame();
        return Ok(if is_by_row { SCALAR_ROW_BYTES } else { VECTOR_ROW_BYTES });
    }
    let frame = function.get_window_frame();
    let is_constant = function.as_any().is::<PlainAggregateWindowExpr>()
        && frame.start_bound.is_unbounded()
        && frame.end_bound.is_unbounded();
    Ok(if is_constant { VECTOR_ROW_BYTES / 2 } else { SCALAR_ROW_BYTES })
}

struct Partitions {
    /// None after its end.
    input: Option<SendableRecordBatchStream>,
    schema: SchemaRef,
    functions: Vec<Arc<dyn WindowExpr>>,
    row_bytes: usize,
    /// The rows of the partition that has not ended yet.
    pending: Vec<RecordBatch>,
    /// The partition key of the last pending row.
    last_key: Vec<ArrayRef>,
    /// Input rows whose results are computed.
    ready: VecDeque<RecordBatch>,
    /// One array for each function. The first `emitted` rows are no longer in `ready`.
    results: Vec<ArrayRef>,
    emitted: usize,
    pending_memory: MemoryReservation,
    ready_memory: MemoryReservation,
}

impl Partitions {
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        loop {
            if let Some(rows) = self.ready.pop_front() {
                return self.attach_results(&rows).map(Some);
            }
            self.results.clear();
            self.ready_memory.free();
            let Some(input) = &mut self.input else { return Ok(None) };
            let Some(batch) = input.try_next().await? else {
                self.input = None;
                self.evaluate()?;
                continue;
            };
            match self.last_boundary(&batch)? {
                Some(start) => {
                    self.buffer(batch.slice(0, start))?;
                    self.evaluate()?;
                    self.buffer(batch.slice(start, batch.num_rows() - start))?;
                }
                None => self.buffer(batch)?,
            }
        }
    }

    fn buffer(&mut self, rows: RecordBatch) -> Result<()> {
        if rows.num_rows() > 0 {
            self.pending_memory.try_grow(size_with_copies(&rows, 1) + rows.num_rows() * self.row_bytes)?;
            self.pending.push(rows);
        }
        Ok(())
    }

    fn keys(&self, rows: &RecordBatch) -> Result<Vec<ArrayRef>> {
        self.functions[0].partition_by().iter().map(|key| key.evaluate(rows)?.into_array(rows.num_rows())).collect()
    }

    /// The last row of a batch that starts a new partition, if there is one.
    fn last_boundary(&mut self, batch: &RecordBatch) -> Result<Option<usize>> {
        let keys = self.keys(batch)?;
        let last_key = keys.iter().map(|key| key.slice(key.len() - 1, 1)).collect();
        let previous = std::mem::replace(&mut self.last_key, last_key);
        let start = ranges(&keys, batch.num_rows())?.last().map_or(0, |range| range.start);
        if start > 0 {
            return Ok(Some(start));
        }
        let pairs = previous.iter().zip(&self.last_key).map(|(a, b)| Ok(concat(&[a.as_ref(), b.as_ref()])?));
        Ok((ranges(&pairs.collect::<Result<Vec<_>>>()?, 2)?.len() > 1).then_some(0))
    }

    /// Computes the results of the pending rows, which are whole partitions.
    fn evaluate(&mut self) -> Result<()> {
        let Some(first) = self.pending.first() else { return Ok(()) };
        let rows = concat_batches(first.schema_ref(), &self.pending)?;
        let ranges = ranges(&self.keys(&rows)?, rows.num_rows())?;
        let partitions = ranges.into_iter().map(|range| rows.slice(range.start, range.len())).collect::<Vec<_>>();
        for function in &self.functions {
            let (mut pieces, mut bytes) = (Vec::with_capacity(partitions.len()), 0);
            for rows in &partitions {
                let piece = function.evaluate(rows)?;
                bytes += copied_bytes(&piece);
                // Reserved in steps, because there may be a partition for each row.
                if bytes >= 1 << 20 {
                    let copies = if partitions.len() > 1 { 2 } else { 1 };
                    self.ready_memory.try_grow(copies * std::mem::take(&mut bytes))?;
                }
                pieces.push(piece);
            }
            self.results.push(concat(&pieces.iter().map(AsRef::as_ref).collect::<Vec<_>>())?);
        }
        self.pending_memory.free();
        self.ready_memory.grow(self.pending.iter().map(|rows| size_with_copies(rows, 0)).sum());
        (self.ready, self.emitted) = (std::mem::take(&mut self.pending).into(), 0);
        Ok(())
    }

    fn attach_results(&mut self, rows: &RecordBatch) -> Result<RecordBatch> {
        let range = self.emitted as u64..(self.emitted + rows.num_rows()) as u64;
        self.emitted += rows.num_rows();
        let mut columns = rows.columns().to_vec();
        if range.start == 0 && self.ready.is_empty() {
            columns.append(&mut self.results);
        } else {
            // The next operator would count the whole array for each slice of it.
            columns.extend(take_arrays(&self.results, &UInt64Array::from_iter_values(range), None)?);
        }
        Ok(RecordBatch::try_new(self.schema.clone(), columns)?)
    }
}

/// The runs of equal keys among so many rows.
fn ranges(keys: &[ArrayRef], rows: usize) -> Result<Vec<Range<usize>>> {
    Ok(if keys.is_empty() { std::iter::once(0..rows).collect() } else { partition(keys)?.ranges() })
}
