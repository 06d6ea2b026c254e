//! What one operator computes: its keys and aggregates, and how they are read from a batch.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, RecordBatch, new_null_array};
use arrow::buffer::BooleanBuffer;
use arrow::compute::{not, nullif};
use arrow::datatypes::{DataType, FieldRef, Schema, SchemaRef};
use datafusion::common::Result;
use datafusion::logical_expr::GroupsAccumulator;
use datafusion::physical_expr::GroupsAccumulatorAdapter;
use datafusion::physical_expr::aggregate::AggregateFunctionExpr;
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::aggregates::{PhysicalGroupBy, evaluate_group_by};

use super::buffered::BufferedAccumulator;
use crate::keys::rows::Layout;
use crate::{Expression, evaluate, evaluate_condition};

#[derive(Clone, Debug)]
pub(crate) enum Source {
    Rows {
        arguments: Vec<Expression>,
        filter: Option<Expression>,
    },
    /// The states of an earlier aggregation, from this column on.
    States(usize),
}

#[derive(Clone, Debug)]
pub(crate) struct Aggregate {
    pub(crate) function: Arc<AggregateFunctionExpr>,
    pub(crate) states: Vec<FieldRef>,
    pub(crate) source: Source,
}

/// What an aggregate reads of one batch.
#[derive(Clone)]
pub(crate) enum Input {
    Rows(Vec<ArrayRef>, Option<BooleanArray>),
    States(Vec<ArrayRef>),
}

/// The argument of a DISTINCT aggregate, which becomes a key.
#[derive(Clone, Debug)]
pub(crate) struct DistinctKey {
    pub(crate) value: Expression,
    pub(crate) filter: Option<Expression>,
}

#[derive(Debug)]
pub(crate) struct Grouping {
    pub(crate) group_by: PhysicalGroupBy,
    /// More keys. Each row is grouped once for each of them, with the others NULL.
    pub(crate) distinct: Vec<DistinctKey>,
    pub(crate) aggregates: Vec<Aggregate>,
    pub(crate) layout: Arc<Layout>,
    /// The keys, then the states.
    pub(crate) state_schema: SchemaRef,
    pub(crate) output_schema: SchemaRef,
    pub(crate) emits_states: bool,
    /// Returns the rows for an empty input, if there are any: those of empty grouping sets.
    pub(crate) if_empty: Option<Arc<dyn ExecutionPlan>>,
}

impl Aggregate {
    pub(crate) fn new(function: Arc<AggregateFunctionExpr>, source: Source) -> Result<Aggregate> {
        Ok(Aggregate { states: function.state_fields()?, function, source })
    }

    pub(crate) fn create_accumulator(&self) -> Result<Box<dyn GroupsAccumulator>> {
        if self.function.groups_accumulator_supported() {
            return self.function.create_groups_accumulator();
        }
        let function = self.function.clone();
        Ok(Box::new(BufferedAccumulator::new(GroupsAccumulatorAdapter::new(move || function.create_accumulator()))))
    }

    fn read(&self, batch: &RecordBatch) -> Result<Input> {
        match &self.source {
            Source::Rows { arguments, filter } => {
                let values = arguments.iter().map(|argument| evaluate(argument, batch)).collect::<Result<_>>()?;
                Ok(Input::Rows(values, evaluate_filter(filter.as_ref(), batch)?))
            }
            Source::States(first) => Ok(Input::States(batch.columns()[*first..][..self.states.len()].to_vec())),
        }
    }
}

impl Grouping {
    /// A grouping that emits states. None if the type of a key is not supported.
    pub(crate) fn new(group_by: PhysicalGroupBy, keys: &[FieldRef], aggregates: Vec<Aggregate>) -> Option<Grouping> {
        let layout = Arc::new(Layout::new(keys)?);
        let states = aggregates.iter().flat_map(|aggregate| &aggregate.states);
        let states = states.map(|field| Arc::new(field.as_ref().clone().with_nullable(true)));
        let state_schema = Arc::new(Schema::new(keys.iter().cloned().chain(states).collect::<Vec<_>>()));
        Some(Grouping {
            group_by,
            distinct: Vec::new(),
            aggregates,
            layout,
            output_schema: state_schema.clone(),
            state_schema,
            emits_states: true,
            if_empty: None,
        })
    }

    pub(crate) fn key_count(&self) -> usize {
        self.state_schema.fields().len() - self.aggregates.iter().map(|aggregate| aggregate.states.len()).sum::<usize>()
    }

    /// The expressions that read the first keys from the output.
    pub(crate) fn output_keys(&self, count: usize) -> Vec<(Expression, String)> {
        let fields = self.state_schema.fields().iter().take(count).enumerate();
        fields.map(|(n, field)| (Arc::new(Column::new(field.name(), n)) as _, field.name().clone())).collect()
    }

    /// The same aggregates, reading batches of `state_schema`.
    pub(crate) fn merging_aggregates(&self) -> Vec<Aggregate> {
        let mut next = self.key_count();
        let merge = |aggregate: &Aggregate| {
            let source = Source::States(next);
            next += aggregate.states.len();
            Aggregate { source, ..aggregate.clone() }
        };
        self.aggregates.iter().map(merge).collect()
    }

    /// Calls `add` with the keys and inputs of a batch, once for each way in which its rows are grouped.
    pub(crate) fn read(
        &self,
        batch: &RecordBatch,
        mut add: impl FnMut(&[ArrayRef], &[Input]) -> Result<()>,
    ) -> Result<()> {
        let mut inputs = self.aggregates.iter().map(|aggregate| aggregate.read(batch)).collect::<Result<Vec<_>>>()?;
        let sets = match self.group_by.is_true_no_grouping() {
            true => vec![Vec::new()],
            false => evaluate_group_by(&self.group_by, batch)?,
        };
        if self.distinct.is_empty() {
            return sets.iter().try_for_each(|keys| add(keys, &inputs));
        }
        let values = self.distinct.iter().map(|key| key.read(batch)).collect::<Result<Vec<_>>>()?;
        for current in 0..values.len() {
            let value_or_null = |(n, value): (usize, &ArrayRef)| match n == current {
                true => value.clone(),
                false => new_null_array(value.data_type(), value.len()),
            };
            let keys = sets.iter().flatten().cloned().chain(values.iter().enumerate().map(value_or_null));
            add(&keys.collect::<Vec<_>>(), &inputs)?;
            // The other aggregates must see each row once.
            for input in &mut inputs {
                if let Input::Rows(_, filter) = input {
                    *filter = Some(BooleanArray::new(BooleanBuffer::new_unset(batch.num_rows()), None));
                }
            }
        }
        Ok(())
    }

    /// Splits the state columns of all aggregates.
    pub(crate) fn split_states(&self, mut columns: &[ArrayRef]) -> Vec<Input> {
        let split = |aggregate: &Aggregate| {
            let (own, rest) = columns.split_at(aggregate.states.len());
            columns = rest;
            Input::States(own.to_vec())
        };
        self.aggregates.iter().map(split).collect()
    }

    /// The text columns of the input that are keys and nothing else, so that their dictionary codes will do.
    pub(crate) fn list_text_keys(&self, input: &Schema) -> Vec<usize> {
        let (mut keys, mut others) = (Vec::new(), Vec::new());
        for (position, expression) in self.expressions().into_iter().enumerate() {
            match expression.downcast_ref::<Column>().filter(|_| position < self.group_by.expr().len()) {
                Some(key) => keys.push(key.index()),
                None => others.push(expression),
            }
        }
        let is_read = |key: usize| others.iter().flat_map(collect_columns).any(|column| column.index() == key);
        keys.retain(|key| *input.field(*key).data_type() == DataType::Utf8View && !is_read(*key));
        keys
    }

    /// The keys come first.
    pub(crate) fn expressions(&self) -> Vec<Expression> {
        let mut all = self.group_by.input_exprs();
        for key in &self.distinct {
            all.push(key.value.clone());
            all.extend(key.filter.clone());
        }
        for aggregate in &self.aggregates {
            if let Source::Rows { arguments, filter } = &aggregate.source {
                all.extend(arguments.iter().chain(filter).cloned());
            }
        }
        all
    }
}

impl DistinctKey {
    fn read(&self, batch: &RecordBatch) -> Result<ArrayRef> {
        let values = evaluate(&self.value, batch)?;
        match evaluate_filter(self.filter.as_ref(), batch)? {
            Some(selected) => Ok(nullif(&values, &not(&selected)?)?),
            None => Ok(values),
        }
    }
}

fn evaluate_filter(filter: Option<&Expression>, batch: &RecordBatch) -> Result<Option<BooleanArray>> {
    filter.map(|filter| evaluate_condition(filter, batch)).transpose()
}
