//! The groups that are in memory, and their accumulators.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BooleanArray, RecordBatch};
use arrow::compute::filter;
use arrow::datatypes::{Field, Schema, SchemaRef};
use datafusion::common::Result;
use datafusion::logical_expr::{EmitTo, GroupsAccumulator};
use datafusion::physical_expr::GroupsAccumulatorAdapter;
use datafusion::physical_expr::aggregate::AggregateFunctionExpr;
use datafusion::physical_plan::aggregates::group_values::{GroupValues, new_group_values};
use datafusion::physical_plan::aggregates::order::GroupOrdering;
use datafusion::physical_plan::aggregates::{
    AggregateExec, AggregateInputMode, aggregate_expressions, evaluate_group_by, evaluate_many,
};
use datafusion::physical_plan::{ExecutionPlan, PhysicalExpr};

use super::distinct::DistinctStrings;
use super::is_growing;
use super::pieces::detach;

/// The keys of the groups, followed by the states of the aggregates.
pub(super) fn state_schema(plan: &AggregateExec) -> Result<SchemaRef> {
    let mut fields = plan.group_expr().group_schema(&plan.input().schema())?.fields().to_vec();
    for aggregate in plan.aggr_expr() {
        fields.extend(aggregate.state_fields()?);
    }
    let nullable: Vec<Field> = fields.iter().map(|field| field.as_ref().clone().with_nullable(true)).collect();
    Ok(Arc::new(Schema::new(nullable)))
}

pub(super) struct Table {
    plan: Arc<AggregateExec>,
    keys: Box<dyn GroupValues>,
    /// The expressions that give each aggregate's arguments, or its states, from a batch of the operator's input.
    arguments: Vec<Vec<Arc<dyn PhysicalExpr>>>,
    aggregates: Vec<Aggregate>,
    /// The group of each row of the last batch.
    groups: Vec<usize>,
}

struct Aggregate {
    accumulator: Box<dyn GroupsAccumulator>,
    filter: Option<Arc<dyn PhysicalExpr>>,
    state_columns: usize,
    is_growing: bool,
}

impl Table {
    pub(super) fn new(plan: &Arc<AggregateExec>) -> Result<Table> {
        let key_schema = plan.group_expr().group_schema(&plan.input().schema())?;
        let mut aggregates = Vec::new();
        for (aggregate, filter) in plan.aggr_expr().iter().zip(plan.filter_expr()) {
            aggregates.push(Aggregate {
                accumulator: create_accumulator(aggregate)?,
                filter: filter.clone(),
                state_columns: aggregate.state_fields()?.len(),
                is_growing: is_growing(aggregate),
            });
        }
        Ok(Table {
            plan: plan.clone(),
            // With an ordering, groups are numbered in the order of their first rows.
            keys: new_group_values(key_schema, &GroupOrdering::try_new(plan.input_order_mode())?)?,
            arguments: aggregate_expressions(plan.aggr_expr(), plan.mode(), plan.group_expr().num_group_exprs())?,
            aggregates,
            groups: Vec::new(),
        })
    }

    pub(super) fn group_count(&self) -> usize {
        self.keys.len()
    }

    pub(super) fn size(&self) -> usize {
        let states: usize = self.aggregates.iter().map(|aggregate| aggregate.accumulator.size()).sum();
        states + self.keys.size() + self.groups.capacity() * size_of::<usize>()
    }

    /// Adds a batch of the operator's input.
    pub(super) fn add_input(&mut self, batch: &RecordBatch) -> Result<()> {
        let arguments = evaluate_many(&self.arguments, batch)?;
        let has_states = self.plan.mode().input_mode() == AggregateInputMode::Partial;
        for keys in evaluate_group_by(self.plan.group_expr(), batch)? {
            self.keys.intern(&keys, &mut self.groups)?;
            for (aggregate, values) in self.aggregates.iter_mut().zip(&arguments) {
                if !has_states {
                    aggregate.update(batch, values, &self.groups, self.keys.len())?;
                } else if aggregate.is_growing {
                    // These rows share their buffers with the rows of other partitions.
                    let states = values.iter().map(detach).collect::<Result<Vec<_>>>()?;
                    aggregate.accumulator.merge_batch(&states, &self.groups, self.keys.len())?;
                } else {
                    aggregate.accumulator.merge_batch(values, &self.groups, self.keys.len())?;
                }
            }
        }
        Ok(())
    }

    /// Adds rows that [`Table::into_states`] returned.
    pub(super) fn add_states(&mut self, batch: &RecordBatch) -> Result<()> {
        let (keys, mut rest) = batch.columns().split_at(self.plan.group_expr().num_group_exprs());
        self.keys.intern(keys, &mut self.groups)?;
        for aggregate in &mut self.aggregates {
            let (states, others) = rest.split_at(aggregate.state_columns);
            aggregate.accumulator.merge_batch(states, &self.groups, self.keys.len())?;
            rest = others;
        }
        Ok(())
    }

    /// The states of a batch in which each row is a group. Not for grouping sets.
    pub(super) fn convert_to_states(&self, batch: &RecordBatch) -> Result<RecordBatch> {
        let mut columns = evaluate_group_by(self.plan.group_expr(), batch)?.concat();
        for (aggregate, values) in self.aggregates.iter().zip(evaluate_many(&self.arguments, batch)?) {
            let selected = aggregate.select_rows(batch)?;
            columns.extend(aggregate.accumulator.convert_to_state(&values, selected.as_ref())?);
        }
        Ok(RecordBatch::try_new(self.plan.schema(), columns)?)
    }

    pub(super) fn into_states(self, schema: SchemaRef) -> Result<Option<RecordBatch>> {
        self.emit(schema, |accumulator| accumulator.state(EmitTo::All))
    }

    pub(super) fn into_results(self) -> Result<Option<RecordBatch>> {
        let schema = self.plan.schema();
        self.emit(schema, |accumulator| Ok(vec![accumulator.evaluate(EmitTo::All)?]))
    }

    /// Consumes the table, because some accumulators do not release their memory when they emit.
    fn emit(
        mut self,
        schema: SchemaRef,
        emit_columns: impl Fn(&mut dyn GroupsAccumulator) -> Result<Vec<ArrayRef>>,
    ) -> Result<Option<RecordBatch>> {
        if self.keys.is_empty() {
            return Ok(None);
        }
        let mut columns = self.keys.emit(EmitTo::All)?;
        for mut aggregate in self.aggregates {
            columns.extend(emit_columns(aggregate.accumulator.as_mut())?);
        }
        Ok(Some(RecordBatch::try_new(schema, columns)?))
    }
}

impl Aggregate {
    /// Evaluates FILTER.
    fn select_rows(&self, batch: &RecordBatch) -> Result<Option<BooleanArray>> {
        let Some(condition) = &self.filter else { return Ok(None) };
        let selected = condition.evaluate(batch)?.into_array(batch.num_rows())?;
        Ok(Some(selected.as_boolean().clone()))
    }

    fn update(&mut self, batch: &RecordBatch, values: &[ArrayRef], groups: &[usize], count: usize) -> Result<()> {
        let selected = self.select_rows(batch)?;
        let Some(selected) = selected.as_ref().filter(|_| self.is_growing) else {
            return self.accumulator.update_batch(values, groups, selected.as_ref(), count);
        };
        // Otherwise the selected rows would retain the text of the others.
        let values = values.iter().map(|column| detach(&filter(column, selected)?)).collect::<Result<Vec<_>>>()?;
        let pairs = groups.iter().zip(selected.iter());
        let groups: Vec<usize> = pairs.filter_map(|(group, flag)| (flag == Some(true)).then_some(*group)).collect();
        // Without a filter, an accumulator may assume that each group has a row.
        let all = BooleanArray::from(vec![true; groups.len()]);
        self.accumulator.update_batch(&values, &groups, Some(&all), count)
    }
}

fn create_accumulator(aggregate: &Arc<AggregateFunctionExpr>) -> Result<Box<dyn GroupsAccumulator>> {
    if let Some(strings) = DistinctStrings::for_aggregate(aggregate)? {
        return Ok(Box::new(strings));
    }
    if aggregate.groups_accumulator_supported() {
        return aggregate.create_groups_accumulator();
    }
    let aggregate = aggregate.clone();
    Ok(Box::new(GroupsAccumulatorAdapter::new(move || aggregate.create_accumulator())))
}
