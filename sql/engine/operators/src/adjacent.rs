//! Reads input in which equal keys are adjacent, and evaluates many whole groups at once. Windows and sorted aggregates
//! both run on it; for a window, a group is a partition.
//!
//! Each thread reads its own partition of the input. The last group of a batch may continue in the next one, so it
//! stays *open*. All groups before it are complete, and go to the [`GroupEvaluator`] in one call as ranges of rows.
//!
//! A thread holds only the open group and one batch, within its share of a third of the memory limit. Nothing spills
//! here. If they do not fit, DataFusion's operator takes over for the rest of that thread's input.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, BooleanArray, RecordBatch};
use arrow::compute::{concat, concat_batches, filter, partition};
use datafusion::common::Result;
use datafusion::logical_expr::{ColumnarValue, EmitTo};
use datafusion::physical_expr::aggregate::AggregateFunctionExpr;
use datafusion::physical_expr::expressions::Literal;
use futures::stream::try_unfold;
use futures::{StreamExt, TryStreamExt};
use sightline_context::query::run_blocking;
use sightline_functions::aggregate::adjacent::evaluate_groups;
use sightline_functions::scalars::collect_scalars;

use crate::node::{Allotment, Batches, Execution, Operator, defer, replay};
use crate::sort::measure_rows;
use crate::{Expression, Plan, evaluate, evaluate_in_pieces, to_selection};

/// The groups of all threads may take this fraction of the memory limit.
const LIMIT_FRACTION: usize = 3;
/// Arrays have 32-bit offsets, and rows 32-bit numbers.
const BYTES_MAX: usize = u32::MAX as usize;
/// Evaluating more rows than this would keep other tasks of the thread waiting.
const LONG_ROWS: usize = 1 << 20;

/// What is computed from whole groups.
pub(crate) trait GroupEvaluator: fmt::Display + Send + Sync + 'static {
    const NAME: &'static str;

    fn keys(&self) -> &[Expression];

    fn list_expressions(&self) -> Vec<Expression>;

    /// The working memory for each row, in addition to the row and one copy of it.
    fn estimate_row_bytes(&self) -> usize;

    /// The output for some batches. `groups` are consecutive ranges that cover their rows, numbered across the batches.
    fn evaluate(self: &Arc<Self>, batches: Vec<RecordBatch>, groups: &[Range<usize>]) -> Result<Batches>;

    /// DataFusion's operator, which takes over from the first group that does not fit into memory.
    fn plan_fallback(&self, input: Plan) -> Result<Plan>;
}

/// The operator.
pub(crate) struct AdjacentGroups<E>(pub(crate) Arc<E>);

impl<E: GroupEvaluator> fmt::Display for AdjacentGroups<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<E: GroupEvaluator> Operator for AdjacentGroups<E> {
    fn name(&self) -> &'static str {
        E::NAME
    }

    fn list_expressions(&self) -> Vec<Expression> {
        self.0.list_expressions()
    }

    fn create_streams(self: Arc<Self>, execution: &Arc<Execution>) -> Vec<Batches> {
        let create_stream = |partition: usize| {
            let (evaluator, execution) = (self.0.clone(), execution.clone());
            defer(async move {
                let reader = Reader {
                    input: Some(execution.read_input(partition)?),
                    memory: execution.allot_memory("whole groups", LIMIT_FRACTION * execution.outputs),
                    open: OpenGroup::default(),
                    evaluator,
                    execution,
                    partition,
                };
                let outputs = try_unfold(reader, |mut reader| async move {
                    Result::<_>::Ok(reader.evaluate_next().await?.map(|batches| (batches, reader)))
                });
                Ok(outputs.try_flatten().boxed())
            })
        };
        (0..execution.outputs).map(create_stream).collect()
    }
}

/// The last group that was read. It may go on in the next batch.
#[derive(Default)]
struct OpenGroup {
    batches: Vec<RecordBatch>,
    rows: usize,
    bytes: usize,
    key: Vec<ArrayRef>,
}

struct Reader<E> {
    evaluator: Arc<E>,
    execution: Arc<Execution>,
    partition: usize,
    /// None after its end.
    input: Option<Batches>,
    open: OpenGroup,
    memory: Allotment,
}

impl<E: GroupEvaluator> Reader<E> {
    async fn evaluate_next(&mut self) -> Result<Option<Batches>> {
        while let Some(mut input) = self.input.take() {
            let Some(batch) = input.try_next().await? else {
                let OpenGroup { batches, rows, .. } = std::mem::take(&mut self.open);
                return (rows > 0).then(|| self.evaluate(batches, std::slice::from_ref(&(0..rows)))).transpose();
            };
            let row_bytes = self.evaluator.estimate_row_bytes();
            let measure = |batch: &RecordBatch| 2 * measure_rows(batch) + batch.num_rows() * row_bytes;
            let bytes = self.open.bytes + measure(&batch);
            if bytes > BYTES_MAX || !self.memory.resize(bytes) {
                self.memory.resize(0);
                // The open group has produced no output yet, so the fallback starts at a group boundary.
                let mut held = std::mem::take(&mut self.open).batches;
                held.push(batch);
                let rest = self.execution.resume_input(self.partition, replay(held).chain(input).boxed());
                return self.execution.run_fallback(self.evaluator.plan_fallback(rest)?, self.partition).map(Some);
            }
            self.input = Some(input);
            if batch.num_rows() == 0 {
                continue;
            }
            let (mut groups, key) = self.find_groups(&batch)?;
            // The last group stays open. `start` is its first row in this batch: 0 if it began in an earlier one.
            let start = groups.pop().map_or(0, |last| last.start.saturating_sub(self.open.rows));
            let mut complete = Vec::new();
            if !groups.is_empty() {
                complete = std::mem::take(&mut self.open).batches;
                complete.extend((start > 0).then(|| batch.slice(0, start)));
            }
            let rest = batch.slice(start, batch.num_rows() - start);
            let open = &mut self.open;
            (open.rows, open.bytes, open.key) = (open.rows + rest.num_rows(), open.bytes + measure(&rest), key);
            open.batches.push(rest);
            if !groups.is_empty() {
                return self.evaluate(complete, &groups).map(Some);
            }
        }
        Ok(None)
    }

    /// The groups of the open rows followed by a batch, and the key of the last one.
    fn find_groups(&self, batch: &RecordBatch) -> Result<(Vec<Range<usize>>, Vec<ArrayRef>)> {
        let _timer = self.execution.time.timer();
        let keys = self.evaluator.keys().iter().map(|key| evaluate(key, batch)).collect::<Result<Vec<_>>>()?;
        let (before, mut groups) = (self.open.rows, find_runs(&keys, batch.num_rows())?);
        groups.iter_mut().for_each(|group| *group = before + group.start..before + group.end);
        if before > 0 {
            // Comparing the two keys with the same kernel keeps NULLs and NaNs equal across a batch boundary too.
            let pair = |(old, new): (&ArrayRef, &ArrayRef)| Ok(concat(&[old.as_ref(), new.slice(0, 1).as_ref()])?);
            match find_runs(&self.open.key.iter().zip(&keys).map(pair).collect::<Result<Vec<_>>>()?, 2)?.len() {
                1 => groups[0].start = 0,
                _ => groups.insert(0, 0..before),
            }
        }
        Ok((groups, keys.iter().map(|key| key.slice(key.len() - 1, 1)).collect()))
    }

    fn evaluate(&self, mut batches: Vec<RecordBatch>, groups: &[Range<usize>]) -> Result<Batches> {
        let _timer = self.execution.time.timer();
        let rows = groups.last().map_or(0, |last| last.end);
        debug_assert_eq!(rows, batches.iter().map(RecordBatch::num_rows).sum::<usize>(), "the groups cover all rows");
        debug_assert!(groups.windows(2).all(|pair| pair[0].end == pair[1].start), "the groups are consecutive");
        if batches.len() > 1 && rows <= 2 * self.execution.batch_rows {
            batches = vec![concat_batches(&self.execution.input.schema(), &batches)?];
        }
        run_blocking(rows > LONG_ROWS, || self.evaluator.evaluate(batches, groups))
    }
}

/// The runs of equal keys. Without keys, all rows are one run.
pub(crate) fn find_runs(keys: &[ArrayRef], rows: usize) -> Result<Vec<Range<usize>>> {
    Ok(if keys.is_empty() { std::iter::once(0..rows).collect() } else { partition(keys)?.ranges() })
}

/// The number of its group for each row.
pub(crate) fn number_rows<T: Copy>(groups: &[Range<usize>], convert: impl Fn(usize) -> T) -> Vec<T> {
    let mut numbers = Vec::with_capacity(groups.last().map_or(0, |last| last.end));
    groups.iter().enumerate().for_each(|(n, group)| numbers.resize(group.end, convert(n)));
    numbers
}

/// An aggregate with its FILTER.
#[derive(Clone)]
pub(crate) struct AggregateCall {
    pub(crate) function: Arc<AggregateFunctionExpr>,
    pub(crate) filter: Option<Expression>,
    /// Whether the rows of each group come in the order that the function would sort them in.
    pub(crate) is_sorted: bool,
}

impl AggregateCall {
    /// The arguments, and then the sort keys.
    pub(crate) fn list_arguments(&self) -> Vec<Expression> {
        let keys = self.function.order_bys().iter().map(|key| key.expr.clone());
        self.function.expressions().into_iter().chain(keys).collect()
    }

    /// The result for each group.
    pub(crate) fn evaluate(&self, batches: &[RecordBatch], groups: &[Range<usize>]) -> Result<ArrayRef> {
        let selected = self.filter.as_ref().map(|filter| evaluate_in_pieces(filter, batches)).transpose()?;
        let selected = selected.as_ref().map(to_selection);
        let read = |argument: &Expression| {
            if let Some(literal) = argument.downcast_ref::<Literal>() {
                return Ok(ColumnarValue::Scalar(literal.value().clone()));
            }
            let values = evaluate_in_pieces(argument, batches)?;
            Ok(ColumnarValue::Array(selected.as_ref().map_or(Ok(values.clone()), |rows| filter(&values, rows))?))
        };
        let arguments = self.list_arguments().iter().map(read).collect::<Result<Vec<_>>>()?;
        let Some(selected) = selected else { return self.aggregate(&arguments, groups) };
        // The arguments have lost the rejected rows, so the ranges must shrink to match. Some may become empty.
        let mut end = 0;
        let shrink = |group: &Range<usize>| {
            let start = end;
            end += selected.values().slice(group.start, group.len()).count_set_bits();
            start..end
        };
        self.aggregate(&arguments, &groups.iter().map(shrink).collect::<Vec<_>>())
    }

    fn aggregate(&self, arguments: &[ColumnarValue], groups: &[Range<usize>]) -> Result<ArrayRef> {
        let (function, rows) = (&self.function, groups.last().map_or(0, |last| last.end));
        if !function.is_distinct()
            && let Some(results) = evaluate_groups(function.fun(), arguments, groups, self.is_sorted)?
        {
            return Ok(results);
        }
        let arrays = arguments.iter().map(|argument| argument.to_array(rows)).collect::<Result<Vec<_>>>()?;
        if function.groups_accumulator_supported() {
            // Without a filter, an accumulator may assume that each group has a row.
            let all = self.filter.as_ref().map(|_| BooleanArray::from(vec![true; rows]));
            let mut accumulator = function.create_groups_accumulator()?;
            accumulator.update_batch(&arrays, &number_rows(groups, |n| n), all.as_ref(), groups.len())?;
            return accumulator.evaluate(EmitTo::All);
        }
        let evaluate = |group: &Range<usize>| {
            let mut accumulator = function.create_accumulator()?;
            if !group.is_empty() {
                let slices: Vec<ArrayRef> = arrays.iter().map(|array| array.slice(group.start, group.len())).collect();
                accumulator.update_batch(&slices)?;
            }
            accumulator.evaluate()
        };
        collect_scalars(groups.iter().map(evaluate).collect::<Result<Vec<_>>>()?)
    }
}
