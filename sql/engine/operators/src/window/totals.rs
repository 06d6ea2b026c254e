//! Aggregates over whole partitions, such as `sum(x) OVER (PARTITION BY k)`, without a sort.
//!
//! 1. Each thread aggregates its input in a private table. It keeps the batches, with each row's group number.
//! 2. The tables are merged into one, which also maps each thread's group numbers to the common ones.
//! 3. The batches are emitted with the totals of their rows appended.
//!
//! All rows stay in memory, within half of the memory limit. Nothing spills: if one thread exceeds its share, the
//! totals are discarded, and the rows of all threads go to a sort and the ordinary window operator.

use std::fmt;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, UInt32Array};
use arrow::compute::take_arrays;
use arrow::datatypes::{Field, SchemaRef};
use datafusion::common::Result;
use datafusion::logical_expr::{EmitTo, GroupsAccumulator};
use futures::future::try_join_all;
use futures::stream::iter;
use futures::{StreamExt, TryStreamExt};
use sightline_context::query::run_blocking;
use sightline_functions::error::to_datafusion;
use sightline_storage::table::memory::{compacted, held_bytes};

use super::Window;
use super::call::Call;
use crate::adjacent::{AggregateCall, GroupEvaluator};
use crate::fallback::Template;
use crate::keys::KeyTable;
use crate::keys::column::Column;
use crate::keys::rows::Layout;
use crate::node::{Allotment, Batches, Execution, Operator, defer_all, hold_memory, replay, spawn};
use crate::{Expression, build_batch, count_partitions, evaluate};

/// The rows and totals may take this fraction of the memory limit.
const LIMIT_FRACTION: usize = 2;
/// Merging more totals than this would keep other tasks of the thread waiting.
const LONG_GROUPS: usize = 1 << 17;

pub(crate) struct Totals {
    window: Arc<Window>,
    calls: Vec<AggregateCall>,
    layout: Arc<Layout>,
    /// The window above a sort, for rows that do not fit into memory.
    fallback: Template,
}

impl Totals {
    /// None unless all functions are aggregates of the whole partition whose states are small.
    pub(crate) fn new(window: &Arc<Window>, fallback: Template) -> Option<Totals> {
        let read_call = |call: &Call| match call {
            Call::Total(call) if call.function.groups_accumulator_supported() && !call.function.is_distinct() => {
                Some(call.clone())
            }
            _ => None,
        };
        let calls = window.calls.iter().map(read_call).collect::<Option<_>>().filter(|_| window.order.is_empty())?;
        let input = window.original.children()[0].schema();
        let fields = window.keys.iter().map(|key| Some(Arc::new(Field::new("", key.data_type(&input).ok()?, true))));
        let layout = Arc::new(Layout::new(&fields.collect::<Option<Vec<_>>>()?)?);
        Some(Totals { window: window.clone(), calls, layout, fallback })
    }

    fn create_table(&self) -> Result<Table> {
        let accumulators = self.calls.iter().map(|call| call.function.create_groups_accumulator());
        Ok(Table { keys: KeyTable::new(self.layout.clone(), 0), accumulators: accumulators.collect::<Result<_>>()? })
    }

    async fn collect(self: Arc<Self>, execution: Arc<Execution>, partition: usize) -> Result<Collected> {
        let memory = execution.allot_memory("window totals", LIMIT_FRACTION * count_partitions(&execution.input));
        let (mut input, mut table) = (execution.read_input(partition)?, self.create_table()?);
        let (mut batches, mut bytes, mut groups) = (Vec::new(), 0, Vec::new());
        while let Some(batch) = input.try_next().await? {
            let _timer = execution.time.timer();
            let keys = self.window.keys.iter().map(|key| evaluate(key, &batch)).collect::<Result<Vec<_>>>()?;
            table.keys.intern(&Column::from_arrays(&keys)?, batch.num_rows(), usize::MAX, &mut groups)?;
            for (accumulator, call) in table.accumulators.iter_mut().zip(&self.calls) {
                let values =
                    call.list_arguments().iter().map(|value| evaluate(value, &batch)).collect::<Result<Vec<_>>>()?;
                accumulator.update_batch(&values, &groups, None, table.keys.len())?;
            }
            let batch = compacted(batch).map_err(to_datafusion)?;
            bytes += held_bytes(&batch) as usize + groups.len() * size_of::<u32>();
            batches.push((batch, UInt32Array::from_iter_values(groups.iter().map(|group| *group as u32))));
            // Merging copies the table, and then its results.
            if !memory.resize(bytes + 3 * table.size()) {
                return Ok(Collected { batches, table, memory, rest: Some(input) });
            }
        }
        Ok(Collected { batches, table, memory, rest: None })
    }

    /// A stream for each partition of the output.
    async fn compute(self: Arc<Self>, execution: Arc<Execution>) -> Result<Vec<Batches>> {
        let collect = |partition| spawn(self.clone().collect(execution.clone(), partition));
        let inputs = try_join_all((0..count_partitions(&execution.input)).map(collect)).await?;
        if inputs.iter().any(|input| input.rest.is_some()) {
            let resume = |input: Collected| {
                let batches = input.batches.into_iter().map(|(batch, _)| batch).collect();
                replay(batches).chain(iter(input.rest).flatten()).boxed()
            };
            return execution.run_template(&self.fallback, inputs.into_iter().map(resume).collect());
        }
        let _timer = execution.time.timer();
        let is_long = inputs.iter().map(|input| input.table.keys.len()).sum::<usize>() > LONG_GROUPS;
        let mut outputs: Vec<Vec<Batches>> = std::iter::repeat_with(Vec::new).take(execution.outputs).collect();
        for (n, batches) in run_blocking(is_long, || self.merge(inputs))?.into_iter().enumerate() {
            outputs[n % execution.outputs].push(batches);
        }
        Ok(outputs.into_iter().map(|streams| iter(streams).flatten().boxed()).collect())
    }

    /// The rows of each input with their totals.
    fn merge(&self, inputs: Vec<Collected>) -> Result<Vec<Batches>> {
        let (mut all, mut merged) = (self.create_table()?, Vec::new());
        for Collected { batches, table, memory, .. } in inputs.into_iter().filter(|input| input.table.keys.len() > 0) {
            let (keys, mut groups) = (table.keys.into_rows(), Vec::new());
            all.keys.intern_rows(&keys, 0..keys.len(), &mut groups);
            for (total, mut own) in all.accumulators.iter_mut().zip(table.accumulators) {
                total.merge_batch(&own.state(EmitTo::All)?, &groups, all.keys.len())?;
            }
            merged.push((batches, UInt32Array::from_iter_values(groups.iter().map(|group| *group as u32)), memory));
        }
        if merged.is_empty() {
            return Ok(Vec::new());
        }
        let totals =
            all.accumulators.iter_mut().map(|total| total.evaluate(EmitTo::All)).collect::<Result<Vec<_>>>()?;
        let emit = |(batches, groups, memory): (Vec<_>, UInt32Array, Allotment)| {
            // The rows have their thread's group numbers, so the totals are rearranged to match those.
            let (totals, schema) = (take_arrays(&totals, &groups, None)?, self.window.original.schema());
            let batches = iter(batches).map(move |(batch, groups)| attach_totals(&batch, &groups, &totals, &schema));
            Ok(hold_memory(batches.boxed(), memory))
        };
        merged.into_iter().map(emit).collect()
    }
}

fn attach_totals(
    batch: &RecordBatch,
    groups: &UInt32Array,
    totals: &[ArrayRef],
    schema: &SchemaRef,
) -> Result<RecordBatch> {
    build_batch(schema, [batch.columns(), &take_arrays(totals, groups, None)?].concat(), batch.num_rows())
}

struct Table {
    keys: KeyTable,
    accumulators: Vec<Box<dyn GroupsAccumulator>>,
}

impl Table {
    fn size(&self) -> usize {
        self.keys.size() + self.accumulators.iter().map(|accumulator| accumulator.size()).sum::<usize>()
    }
}

/// What one thread has read.
struct Collected {
    /// With the group of each row in `table`.
    batches: Vec<(RecordBatch, UInt32Array)>,
    table: Table,
    memory: Allotment,
    /// The rows that did not fit.
    rest: Option<Batches>,
}

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "mode=Totals, {}", self.window)
    }
}

impl Operator for Totals {
    fn name(&self) -> &'static str {
        Window::NAME
    }

    fn list_expressions(&self) -> Vec<Expression> {
        self.window.list_expressions()
    }

    fn create_streams(self: Arc<Self>, execution: &Arc<Execution>) -> Vec<Batches> {
        defer_all(execution.outputs, self.compute(execution.clone()))
    }
}
