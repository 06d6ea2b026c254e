//! Translates one of DataFusion's aggregates into one or two groupings.
//!
//! Grouping sets first group by all keys, so that each set reads groups instead of rows. `count(DISTINCT x)` first
//! groups by the keys and `x`, and then counts those groups.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, FieldRef, Schema, SchemaRef};
use datafusion::common::Result;
use datafusion::functions_aggregate::count::count_udaf;
use datafusion::physical_expr::aggregate::{AggregateExprBuilder, AggregateFunctionExpr};
use datafusion::physical_expr::expressions::{CastExpr, Column};
use datafusion::physical_plan::aggregates::{
    AggregateExec, AggregateInputMode, AggregateMode, AggregateOutputMode, PhysicalGroupBy, aggregate_expressions,
};
use datafusion::physical_plan::empty::EmptyExec;
use datafusion::physical_plan::{ExecutionPlan, ExecutionPlanProperties, InputOrderMode};

use super::grouping::{Aggregate, DistinctKey, Grouping, Source};
use crate::Expression;

/// Each row is grouped once for each DISTINCT aggregate, with a key for each, so the work is quadratic in their number.
const DISTINCT_MAX: usize = 4;

/// The groupings from `first`, which reads the input, to `last`, which may be the same operator. None if DataFusion's
/// must stay.
///
/// Two groupings are used only for large inputs: they add floats in another order, and emit groups in another.
pub(crate) fn plan_stages(
    first: &AggregateExec,
    last: &AggregateExec,
    is_large: bool,
) -> Result<Option<Vec<Grouping>>> {
    if ![first, last].into_iter().all(is_supported) {
        return Ok(None);
    }
    let aggregates = read_aggregates(first)?;
    let (group_by, schema) = (first.group_expr(), last.schema());
    let keys = &schema.fields()[..group_by.num_group_exprs()];
    let reads_rows = first.mode().input_mode() == AggregateInputMode::Raw;
    let emits_states = last.mode().output_mode() == AggregateOutputMode::Partial;
    let has_distinct = aggregates.iter().any(|aggregate| is_distinct_count(&aggregate.function));
    let stages = match (group_by.has_grouping_set(), has_distinct) {
        (false, false) if keys.is_empty() => None,
        (false, false) => {
            let group_by = read_views(group_by, &first.input().schema());
            Grouping::new(group_by, keys, aggregates).map(|only| vec![only])
        }
        _ if !is_large || !reads_rows => None,
        (true, false) => plan_sets(first, keys, aggregates)?,
        (false, true) if !emits_states => plan_distinct(first, keys, &aggregates)?,
        _ => None,
    };
    let Some(mut stages) = stages else { return Ok(None) };
    if stages.iter().flat_map(|stage| &stage.aggregates).any(|aggregate| !is_mergeable(aggregate)) {
        return Ok(None);
    }
    if let Some(stage) = stages.last_mut() {
        (stage.output_schema, stage.emits_states) = (schema.clone(), emits_states);
        // Such an aggregate may return rows for an empty input. DataFusion's operator computes those.
        if keys.is_empty() || group_by.has_grouping_set() {
            let mode = if emits_states { AggregateMode::Partial } else { AggregateMode::Single };
            let (calls, filters) = (first.aggr_expr().to_vec(), first.filter_expr().to_vec());
            let input = Arc::new(EmptyExec::new(first.input().schema()));
            let plan = AggregateExec::try_new(mode, group_by.clone(), calls, filters, input, first.input_schema())?;
            stage.if_empty = Some(Arc::new(plan));
        }
    }
    Ok(Some(stages))
}

/// Removes casts to text from keys that are views or dictionary codes. A table reads those directly, and emits the type
/// of the key's field in any case.
fn read_views(keys: &PhysicalGroupBy, input: &Schema) -> PhysicalGroupBy {
    let forms = [DataType::Utf8View, DataType::Dictionary(DataType::UInt16.into(), DataType::Utf8View.into())];
    let is_view = |value: &Expression| value.data_type(input).is_ok_and(|ty| forms.contains(&ty));
    let uncast = |(key, name): &(Expression, String)| match key.downcast_ref::<CastExpr>() {
        Some(cast) if cast.cast_type().is_string() && is_view(cast.expr()) => (cast.expr().clone(), name.clone()),
        _ => (key.clone(), name.clone()),
    };
    PhysicalGroupBy::new_single(keys.expr().iter().map(uncast).collect())
}

/// DataFusion's operator streams sorted input, and stops early under some limits.
fn is_supported(plan: &AggregateExec) -> bool {
    let is_ordered = |call: &Arc<AggregateFunctionExpr>| !call.order_bys().is_empty();
    // Input without an order counts as partially sorted if a filter has made a key constant.
    (*plan.input_order_mode() == InputOrderMode::Linear || plan.input().output_ordering().is_none())
        && plan.cache().output_ordering().is_none()
        && plan.limit_options().is_none()
        && plan.dynamic_expressions_produced().is_empty()
        && !(plan.aggr_expr().iter().any(is_ordered) && plan.input().output_ordering().is_some())
}

/// States that grow with the input have an operator of their own in `sightline-plan`.
fn is_mergeable(aggregate: &Aggregate) -> bool {
    let is_list = |field: &FieldRef| matches!(field.data_type(), DataType::List(_) | DataType::LargeList(_));
    !aggregate.function.order_sensitivity().hard_requires()
        && !aggregate.function.is_distinct()
        && !aggregate.states.iter().any(is_list)
}

fn is_distinct_count(call: &AggregateFunctionExpr) -> bool {
    call.is_distinct() && call.fun().name() == "count" && call.expressions().len() == 1
}

fn read_aggregates(plan: &AggregateExec) -> Result<Vec<Aggregate>> {
    let arguments = aggregate_expressions(plan.aggr_expr(), &AggregateMode::Partial, 0)?;
    let (mut aggregates, mut next_state) = (Vec::new(), plan.group_expr().num_group_exprs());
    for ((call, filter), arguments) in plan.aggr_expr().iter().zip(plan.filter_expr()).zip(arguments) {
        let source = match plan.mode().input_mode() {
            AggregateInputMode::Raw => Source::Rows { arguments, filter: filter.clone() },
            AggregateInputMode::Partial => Source::States(next_state),
        };
        let aggregate = Aggregate::new(call.clone(), source)?;
        next_state += aggregate.states.len();
        aggregates.push(aggregate);
    }
    Ok(aggregates)
}

fn plan_sets(plan: &AggregateExec, keys: &[FieldRef], aggregates: Vec<Aggregate>) -> Result<Option<Vec<Grouping>>> {
    let sets = plan.group_expr();
    let all = PhysicalGroupBy::new_single(sets.expr().to_vec());
    let fields = all.group_schema(&plan.input().schema())?;
    let Some(inner) = Grouping::new(all, fields.fields(), aggregates).filter(|_| !sets.is_empty()) else {
        return Ok(None);
    };
    let columns = inner.output_keys(inner.key_count());
    let sets = PhysicalGroupBy::new(columns, sets.null_expr().to_vec(), sets.groups().to_vec(), true);
    Ok(Grouping::new(sets, keys, inner.merging_aggregates()).map(|outer| vec![inner, outer]))
}

fn plan_distinct(plan: &AggregateExec, keys: &[FieldRef], aggregates: &[Aggregate]) -> Result<Option<Vec<Grouping>>> {
    let (counts, others): (Vec<_>, Vec<_>) = aggregates.iter().cloned().partition(|a| is_distinct_count(&a.function));
    if counts.len() > DISTINCT_MAX {
        return Ok(None);
    }
    let (schema, mut fields, mut distinct) = (plan.input().schema(), keys.to_vec(), Vec::new());
    for count in &counts {
        let Source::Rows { arguments, filter } = &count.source else { return Ok(None) };
        let value = arguments[0].clone();
        // The key is also NULL where the FILTER rejects a row, and where the row is grouped for another count.
        let is_nullable = counts.len() > 1 || filter.is_some() || value.nullable(&schema)?;
        fields.push(Arc::new(Field::new(count.function.name(), value.data_type(&schema)?, is_nullable)));
        distinct.push(DistinctKey { value, filter: filter.clone() });
    }
    let Some(inner) = Grouping::new(plan.group_expr().clone(), &fields, others) else { return Ok(None) };
    let (mut merges, mut positions) = (inner.merging_aggregates().into_iter(), keys.len()..);
    let mut finals = Vec::new();
    for aggregate in aggregates {
        finals.extend(match is_distinct_count(&aggregate.function) {
            true => positions.next().map(|position| count_column(&inner.state_schema, position)).transpose()?,
            false => merges.next(),
        });
    }
    let outer = Grouping::new(PhysicalGroupBy::new_single(inner.output_keys(keys.len())), keys, finals);
    Ok(outer.map(|outer| vec![Grouping { distinct, ..inner }, outer]))
}

fn count_column(schema: &SchemaRef, position: usize) -> Result<Aggregate> {
    let name = schema.field(position).name();
    let arguments: Vec<Expression> = vec![Arc::new(Column::new(name, position))];
    let call = AggregateExprBuilder::new(count_udaf(), arguments.clone()).schema(schema.clone()).alias(name).build()?;
    Aggregate::new(Arc::new(call), Source::Rows { arguments, filter: None })
}
