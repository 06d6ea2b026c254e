//! The aggregates of a pipeline, computed with DataFusion's accumulators in one step.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{Schema, SchemaRef};
use datafusion::common::cast::as_boolean_array;
use datafusion::common::{Result, not_impl_err};
use datafusion::execution::context::ExecutionProps;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{Aggregate, EmitTo, GroupsAccumulator};
use datafusion::physical_expr::GroupsAccumulatorAdapter;
use datafusion::physical_expr::aggregate::{AggregateFunctionExpr, LoweredAggregateBuilder};
use datafusion::physical_plan::aggregates::group_values::new_group_values;
use datafusion::physical_plan::aggregates::order::GroupOrdering;
use sightline_scan::direct::split_batch;

use super::run::Run;
use super::{Expression, build_batch, compile_columns, evaluate, filter, nullable_schema};

/// Keys and aggregate calls.
#[derive(Debug)]
pub(super) struct Aggregation {
    keys: Vec<Expression>,
    key_schema: SchemaRef,
    calls: Vec<Call>,
    pub(super) output: SchemaRef,
}

#[derive(Debug)]
struct Call {
    function: Arc<AggregateFunctionExpr>,
    arguments: Vec<Expression>,
    filter: Option<Expression>,
}

impl Aggregation {
    /// Fails for grouping sets, and for calls that need their input in an order.
    pub(super) fn compile(aggregate: &Aggregate, input: &Schema, props: &ExecutionProps) -> Result<Aggregation> {
        let (logical, context) = (aggregate.input.schema(), PhysicalPlanningContext::default());
        let (keys, mut fields) = compile_columns(&aggregate.group_expr, logical, input, props)?;
        let key_schema = nullable_schema(&fields);
        let mut calls = Vec::new();
        for expr in &aggregate.aggr_expr {
            let call = LoweredAggregateBuilder::new(expr, logical, input, props, &context).build()?;
            if !call.order_bys.is_empty() {
                return not_impl_err!("an ordered aggregate");
            }
            fields.push(call.aggregate.field());
            calls.push(Call { arguments: call.aggregate.expressions(), function: call.aggregate, filter: call.filter });
        }
        Ok(Aggregation { keys, key_schema, calls, output: nullable_schema(&fields) })
    }

    pub(super) async fn run(
        &self,
        batches: Vec<RecordBatch>,
        is_filtered: bool,
        run: &mut Run<'_>,
    ) -> Result<Vec<RecordBatch>> {
        if !self.keys.is_empty() {
            return self.compute_groups(batches, run).await;
        }
        // DataFusion's filter merges its output into full batches, and the last digits of a sum of floats depend on the batches.
        let has_floats = || self.output.fields().iter().any(|field| field.data_type().is_floating());
        let batches = match is_filtered && has_floats() {
            true => run.concatenate(batches)?.as_ref().map(split_batch).unwrap_or_default(),
            false => batches,
        };
        Ok(vec![self.compute_totals(&batches, run).await?])
    }

    async fn compute_totals(&self, batches: &[RecordBatch], run: &mut Run<'_>) -> Result<RecordBatch> {
        let mut columns = Vec::with_capacity(self.calls.len());
        for call in &self.calls {
            let (mut accumulator, mut reserved) = (call.function.create_accumulator()?, 0);
            for batch in batches {
                run.count_rows(batch.num_rows()).await;
                let selected = filter::apply(call.filter.as_slice(), batch.clone())?;
                accumulator.update_batch(&evaluate(&call.arguments, &selected)?)?;
                reserve_state(run, &mut reserved, accumulator.size())?;
            }
            columns.push(accumulator.evaluate()?.to_array()?);
        }
        build_batch(&self.output, columns, 1)
    }

    async fn compute_groups(&self, batches: Vec<RecordBatch>, run: &mut Run<'_>) -> Result<Vec<RecordBatch>> {
        let mut table = new_group_values(self.key_schema.clone(), &GroupOrdering::None)?;
        let mut accumulators = self.calls.iter().map(Call::create_accumulator).collect::<Result<Vec<_>>>()?;
        let (mut groups, mut reserved) = (Vec::new(), 0);
        for batch in batches {
            run.count_rows(batch.num_rows()).await;
            table.intern(&evaluate(&self.keys, &batch)?, &mut groups)?;
            for (call, accumulator) in self.calls.iter().zip(&mut accumulators) {
                let selected = evaluate(call.filter.as_slice(), &batch)?;
                let selected = selected.first().map(|selected| as_boolean_array(selected)).transpose()?;
                accumulator.update_batch(&evaluate(&call.arguments, &batch)?, &groups, selected, table.len())?;
            }
            let states = accumulators.iter().map(|accumulator| accumulator.size()).sum::<usize>();
            reserve_state(run, &mut reserved, table.size() + states)?;
        }
        let rows = table.len();
        if rows == 0 {
            return Ok(Vec::new());
        }
        let mut columns = table.emit(EmitTo::All)?;
        for accumulator in &mut accumulators {
            columns.push(accumulator.evaluate(EmitTo::All)?);
        }
        Ok(split_batch(&build_batch(&self.output, columns, rows)?))
    }
}

impl Call {
    fn create_accumulator(&self) -> Result<Box<dyn GroupsAccumulator>> {
        if self.function.groups_accumulator_supported() {
            return self.function.create_groups_accumulator();
        }
        let function = self.function.clone();
        Ok(Box::new(GroupsAccumulatorAdapter::new(move || function.create_accumulator())))
    }
}

/// Reserves what a state has grown by, twice: it is copied when it is emitted.
fn reserve_state(run: &mut Run<'_>, reserved: &mut usize, bytes: usize) -> Result<()> {
    let grown = bytes.saturating_sub(*reserved);
    *reserved += grown;
    run.reserve(2 * grown)
}
