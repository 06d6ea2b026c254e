//! GROUP BY with aggregates that need all rows of a group, such as percentiles and ordered `string_agg`.
//!
//! A state for each group would cost an allocation and a cache miss for each row. Instead the rows are sorted into
//! clusters, and all aggregates read whole groups.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{RecordBatch, UInt64Array};
use arrow::compute::take;
use arrow::datatypes::{Schema, SchemaRef};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::aggregate::{AggregateExprBuilder, AggregateFunctionExpr};
use datafusion::physical_expr::expressions::{BinaryExpr, Column, Literal};
use datafusion::physical_expr::{LexOrdering, PhysicalSortExpr};
use datafusion::physical_plan::aggregates::{AggregateExec, AggregateMode, PhysicalGroupBy};
use datafusion::physical_plan::projection::ProjectionExec;
use sightline_functions::aggregate::adjacent::{collects_rows, find_order};
use sightline_functions::comparable::is_plain;

use crate::adjacent::{AggregateCall, GroupEvaluator};
use crate::groups::chunk::detach_text;
use crate::keys::column::Form;
use crate::node::{Batches, replay};
use crate::sort::clusters::ClusterSort;
use crate::{Expression, Plan, build_batch, evaluate_in_pieces, format_list};

/// For each row: its group's number, and the keys and indices of a sort.
const ROW_BYTES: usize = 32;

pub(crate) struct SortedGroups {
    /// Columns of the input.
    keys: Vec<Expression>,
    /// The keys that are appended to the input, with their names.
    computed: Vec<(Expression, String)>,
    calls: Vec<AggregateCall>,
    /// The order within a group.
    order: Vec<PhysicalSortExpr>,
    schema: SchemaRef,
}

impl SortedGroups {
    /// For an aggregate that reads rows and returns `schema`. None unless it pays.
    pub(crate) fn new(plan: &AggregateExec, schema: SchemaRef) -> Result<Option<SortedGroups>> {
        let calls = || plan.aggr_expr().iter().zip(plan.filter_expr());
        // A filter may leave few rows to collect.
        let pays =
            calls().any(|(call, filter)| filter.is_none() && (collects_rows(call.fun()) || is_ordered_array(call)));
        if !pays || plan.group_expr().is_empty() || plan.group_expr().has_grouping_set() {
            return Ok(None);
        }
        let input = plan.input().schema();
        let mut required = calls().map(|(call, _)| find_required_order(call)).filter(|order| !order.is_empty());
        // Sorting for the benefit of a percentile would change the order in which these two list their rows.
        let shows_input_order = calls().any(|(call, _)| matches!(call.fun().name(), "string_agg" | "array_agg"));
        let helpful = calls().find_map(|(call, _)| find_helpful_order(call, &input)).filter(|_| !shows_input_order);
        let order = required.next().or(helpful).unwrap_or_default();
        if required.any(|other| other != order) {
            return Ok(None);
        }
        let mut prepared = Vec::new();
        for (call, filter) in calls() {
            let unordered = || AggregateExprBuilder::new(Arc::new(call.fun().clone()), call.expressions());
            // The rows arrive sorted, so `array_agg` can drop its ORDER BY.
            let function = match is_ordered_array(call) {
                true => Arc::new(
                    unordered()
                        .schema(input.clone())
                        .alias(call.name())
                        .with_ignore_nulls(call.ignore_nulls())
                        .build()?,
                ),
                false => call.clone(),
            };
            let is_sorted = find_helpful_order(call, &input).is_some_and(|own| own == order);
            prepared.push(AggregateCall { function, filter: filter.clone(), is_sorted });
        }
        let (mut keys, mut computed) = (Vec::new(), Vec::new());
        for (key, name) in plan.group_expr().expr() {
            if Form::of(&key.data_type(&input)?).is_none() {
                return Ok(None);
            }
            let key = unify_zeros(key, &input)?;
            if key.is::<Column>() {
                keys.push(key);
            } else {
                keys.push(Arc::new(Column::new(name, input.fields().len() + computed.len())));
                computed.push((key, name.clone()));
            }
        }
        Ok(Some(SortedGroups { keys, computed, calls: prepared, order, schema }))
    }

    /// Appends the keys that are computed to the columns of the input.
    pub(crate) fn project_keys(&self, input: Plan) -> Result<Plan> {
        if self.computed.is_empty() {
            return Ok(input);
        }
        let schema = input.schema();
        let names = schema.fields().iter().map(|field| field.name()).enumerate();
        let columns = names.map(|(n, name)| (Arc::new(Column::new(name, n)) as Expression, name.clone()));
        Ok(Arc::new(ProjectionExec::try_new(columns.chain(self.computed.clone()), input)?))
    }

    pub(crate) fn has_order(&self) -> bool {
        !self.order.is_empty()
    }

    /// The sort that has to be below this operator.
    pub(crate) fn plan_sort(&self) -> Option<ClusterSort> {
        self.plan_sort_by(self.keys.clone())
    }

    /// If `input` is a projection that widens the rows, as that of common subexpressions does, the sort for its input.
    pub(crate) fn sink_sort(&self, input: &Plan) -> Option<ClusterSort> {
        let projection = input.downcast_ref::<ProjectionExec>().filter(|_| self.order.is_empty())?;
        let find_source = |key: &Expression| {
            let source = &projection.expr().get(key.downcast_ref::<Column>()?.index())?.expr;
            source.is::<Column>().then(|| source.clone())
        };
        let keys = self.keys.iter().map(find_source).collect::<Option<_>>()?;
        // Any text counts as wide.
        let measure = |plan: &Plan| {
            plan.schema().fields().iter().map(|field| field.data_type().primitive_width().unwrap_or(64)).sum::<usize>()
        };
        let is_flat = projection.input().schema().fields().iter().all(|field| !field.data_type().is_nested());
        self.plan_sort_by(keys).filter(|_| is_flat && measure(projection.input()) < measure(input))
    }

    fn plan_sort_by(&self, keys: Vec<Expression>) -> Option<ClusterSort> {
        let order = keys.iter().cloned().map(PhysicalSortExpr::new_default).chain(self.order.iter().cloned());
        Some(ClusterSort { order: LexOrdering::new(order)?, keys })
    }
}

/// Adding zero turns -0 into 0.
fn unify_zeros(key: &Expression, input: &Schema) -> Result<Expression> {
    let ty = key.data_type(input)?;
    if !ty.is_floating() {
        return Ok(key.clone());
    }
    Ok(Arc::new(BinaryExpr::new(key.clone(), Operator::Plus, Arc::new(Literal::new(ScalarValue::new_zero(&ty)?)))))
}

fn is_ordered_array(call: &AggregateFunctionExpr) -> bool {
    call.fun().name() == "array_agg" && !call.is_distinct() && !call.order_bys().is_empty()
}

/// The order in which an aggregate has to get its rows. A reversed `array_agg` would reverse its result.
fn find_required_order(call: &AggregateFunctionExpr) -> Vec<PhysicalSortExpr> {
    let is_reversed = is_ordered_array(call) && call.is_reversed();
    call.order_bys().iter().map(|key| if is_reversed { key.reverse() } else { key.clone() }).collect()
}

/// The order that an aggregate would otherwise sort each group into.
fn find_helpful_order(call: &AggregateFunctionExpr, input: &Schema) -> Option<Vec<PhysicalSortExpr>> {
    let arguments = call.expressions();
    let options = find_order(call.fun(), arguments.first()?.downcast_ref::<Literal>()?.value().try_as_str()??)?;
    let keys = arguments[arguments.len().checked_sub(options.len())?..].iter().zip(options);
    let read_key = |(key, options): (&Expression, _)| {
        let field = key.return_field(input).ok()?;
        let key = unify_zeros(key, input).ok()?;
        (is_plain(&field) || field.data_type().is_floating()).then(|| PhysicalSortExpr::new(key, options))
    };
    keys.map(read_key).collect()
}

impl fmt::Display for SortedGroups {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let calls = self.calls.iter().map(|call| call.function.human_display().unwrap_or(call.function.name()));
        write!(f, "gby=[{}], aggr=[{}]", format_list(&self.keys), format_list(calls))
    }
}

impl GroupEvaluator for SortedGroups {
    const NAME: &'static str = "SortedAggregateExec";

    fn keys(&self) -> &[Expression] {
        &self.keys
    }

    fn list_expressions(&self) -> Vec<Expression> {
        self.calls.iter().flat_map(|call| call.list_arguments().into_iter().chain(call.filter.clone())).collect()
    }

    fn estimate_row_bytes(&self) -> usize {
        ROW_BYTES
    }

    fn evaluate(self: &Arc<Self>, batches: Vec<RecordBatch>, groups: &[Range<usize>]) -> Result<Batches> {
        let first_rows = UInt64Array::from_iter_values(groups.iter().map(|group| group.start as u64));
        let read_key = |key| Ok(detach_text(take(&evaluate_in_pieces(key, &batches)?, &first_rows, None)?));
        let results = self.calls.iter().map(|call| call.evaluate(&batches, groups).map(detach_text));
        let columns = self.keys.iter().map(read_key).chain(results).collect::<Result<_>>()?;
        Ok(replay(vec![build_batch(&self.schema, columns, groups.len())?]))
    }

    fn plan_fallback(&self, input: Plan) -> Result<Plan> {
        let keys = self.keys.iter().zip(self.schema.fields()).map(|(key, field)| (key.clone(), field.name().clone()));
        let (calls, filters) = self.calls.iter().map(|call| (call.function.clone(), call.filter.clone())).unzip();
        let (keys, schema) = (PhysicalGroupBy::new_single(keys.collect()), input.schema());
        Ok(Arc::new(AggregateExec::try_new(AggregateMode::SinglePartitioned, keys, calls, filters, input, schema)?))
    }
}
