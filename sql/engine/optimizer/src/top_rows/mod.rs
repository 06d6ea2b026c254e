//! Finds queries for the first or last rows of each key, and drops the rows that cannot be among them before they are sorted
//! or aggregated.
//!
//! The original operator stays above the prefilter. It decides ties and further sort keys, so the prefilter may pass too many
//! rows without changing the result.

mod exec;
mod leaders;

use std::fmt;
use std::sync::Arc;

use arrow::compute::SortOptions;
use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, DFSchemaRef, Result, ScalarValue};
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{
    Aggregate, BinaryExpr, Expr, ExprSchemable, Extension, Filter, LogicalPlan, Operator, SortExpr,
    UserDefinedLogicalNodeCore, Window,
};
use sightline_passes::walk::WalkNested;

pub(crate) use self::exec::TopRowsExec;
use crate::conditions::{has_plain_equality, is_movable, strip_aliases};
use crate::estimate::distribution::is_discrete;

/// Each row may cost a step for each of the rows that are wanted of its key.
const COUNT_MAX: usize = 100;

/// Passes at least the rows that are among the first `count` of their key, ties included.
#[derive(Debug, PartialEq, Eq, PartialOrd, Hash)]
pub struct TopRows {
    pub keys: Vec<Expr>,
    pub order: Expr,
    pub options: SortOptions,
    pub count: usize,
    pub input: Arc<LogicalPlan>,
}

/// Whether [`add_prefilters`] may change the node.
pub(crate) fn is_candidate(node: &LogicalPlan) -> bool {
    match node {
        LogicalPlan::Aggregate(aggregate) => find_aggregate_order(aggregate).is_some(),
        LogicalPlan::Filter(filter) => matches!(filter.input.as_ref(), LogicalPlan::Window(_)),
        _ => false,
    }
}

pub(crate) fn add_prefilters(plan: LogicalPlan) -> Result<LogicalPlan> {
    let add = |mut node: LogicalPlan| {
        let rewritten = match &mut node {
            LogicalPlan::Aggregate(aggregate) => prefilter_aggregate(aggregate),
            LogicalPlan::Filter(filter) => prefilter_window(filter),
            _ => None,
        };
        Ok(Transformed::new_transformed(node, rewritten.is_some()))
    };
    Ok(plan.transform_up_nested(add)?.data)
}

fn prefilter_aggregate(aggregate: &mut Aggregate) -> Option<()> {
    let (order, options) = find_aggregate_order(aggregate)?;
    aggregate.input = create_prefilter(&aggregate.input, &aggregate.group_expr, order, options, 1)?;
    Some(())
}

/// The order in which all aggregates take the first row. DISTINCT ON is planned as `first_value` of each column.
fn find_aggregate_order(aggregate: &Aggregate) -> Option<(&Expr, SortOptions)> {
    let (mut common, mut reads_other_columns) = (None, false);
    for expr in &aggregate.aggr_expr {
        let Expr::AggregateFunction(call) = strip_aliases(expr) else { return None };
        let params = &call.params;
        if params.distinct || params.filter.is_some() || params.null_treatment.is_some() {
            return None;
        }
        let skipping_nulls = |descending| SortOptions { descending, nulls_first: false };
        let order = match (call.func.name(), &params.args[..], &params.order_by[..]) {
            ("first_value", [_], order) => find_leading_order(order, &aggregate.group_expr)?,
            ("last_value", [_], order) => find_leading_order(order, &aggregate.group_expr).map(|(e, o)| (e, !o))?,
            ("first", [_, time], []) | ("min", [time], []) => (strip_aliases(time), skipping_nulls(false)),
            ("last", [_, time], []) | ("max", [time], []) => (strip_aliases(time), skipping_nulls(true)),
            _ => return None,
        };
        reads_other_columns |= !matches!(call.func.name(), "min" | "max");
        if *common.get_or_insert(order) != order || !params.args.iter().all(is_movable) {
            return None;
        }
    }
    common.filter(|_| reads_other_columns)
}

/// The first sort key that is not constant within a group.
fn find_leading_order<'a>(order: &'a [SortExpr], keys: &[Expr]) -> Option<(&'a Expr, SortOptions)> {
    let first = order.iter().find(|sort| !keys.iter().any(|key| strip_aliases(key) == strip_aliases(&sort.expr)))?;
    Some((strip_aliases(&first.expr), SortOptions { descending: !first.asc, nulls_first: first.nulls_first }))
}

fn prefilter_window(filter: &mut Filter) -> Option<()> {
    let LogicalPlan::Window(window) = filter.input.as_ref() else { return None };
    let [expr] = &window.window_expr[..] else { return None };
    let Expr::WindowFunction(call) = strip_aliases(expr) else { return None };
    let number = window.schema.columns().pop()?;
    let count = split_conjunction(&filter.predicate).into_iter().filter_map(|c| find_upper_bound(c, &number)).min()?;
    let is_ranking = matches!((call.fun.name(), count), ("row_number" | "rank", 1..=COUNT_MAX) | ("dense_rank", 1));
    if !is_ranking || call.params.filter.is_some() || filter.predicate.is_volatile() {
        return None;
    }
    let (order, options) = find_leading_order(&call.params.order_by, &call.params.partition_by)?;
    let input = create_prefilter(&window.input, &call.params.partition_by, order, options, count)?;
    filter.input = Arc::new(LogicalPlan::Window(Window { input, ..window.clone() }));
    Some(())
}

/// The greatest value of `column` that passes a comparison with a constant.
fn find_upper_bound(condition: &Expr, column: &Column) -> Option<usize> {
    let Expr::BinaryExpr(BinaryExpr { left, op, right }) = condition else { return None };
    let operand = match left.as_ref() {
        Expr::Cast(cast) if cast.field.data_type().is_numeric() => &cast.expr,
        other => other,
    };
    let bound = match right.as_literal().filter(|_| operand.try_as_col() == Some(column))? {
        ScalarValue::UInt64(Some(bound)) => usize::try_from(*bound).ok()?,
        ScalarValue::Int64(Some(bound)) => usize::try_from(*bound).ok()?,
        ScalarValue::Int32(Some(bound)) => usize::try_from(*bound).ok()?,
        _ => return None,
    };
    match op {
        Operator::Eq | Operator::LtEq => Some(bound),
        Operator::Lt => bound.checked_sub(1),
        _ => None,
    }
}

fn create_prefilter(
    input: &Arc<LogicalPlan>,
    keys: &[Expr],
    order: &Expr,
    options: SortOptions,
    count: usize,
) -> Option<Arc<LogicalPlan>> {
    let schema = input.schema();
    let is_key = |key: &Expr| {
        !matches!(key, Expr::GroupingSet(_))
            && is_movable(key)
            && key.get_type(schema).is_ok_and(|ty| has_plain_equality(&ty))
    };
    let has_scores = order.get_type(schema).is_ok_and(|ty| is_discrete(&ty) || ty.is_floating() || ty.is_decimal());
    let is_order = order.any_column_refs() && is_movable(order) && has_scores;
    (is_order && keys.iter().all(is_key)).then(|| {
        let keys = keys.iter().map(|key| strip_aliases(key).clone()).collect();
        let node = TopRows { keys, order: order.clone(), options, count, input: input.clone() };
        Arc::new(LogicalPlan::Extension(Extension { node: Arc::new(node) }))
    })
}

impl UserDefinedLogicalNodeCore for TopRows {
    fn name(&self) -> &'static str {
        "TopRows"
    }

    fn inputs(&self) -> Vec<&LogicalPlan> {
        vec![&self.input]
    }

    fn schema(&self) -> &DFSchemaRef {
        self.input.schema()
    }

    fn expressions(&self) -> Vec<Expr> {
        std::iter::once(&self.order).chain(&self.keys).cloned().collect()
    }

    fn fmt_for_explain(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = self.keys.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        write!(f, "TopRows: count={}, keys=[{keys}], order={} {}", self.count, self.order, self.options)
    }

    fn with_exprs_and_inputs(&self, mut exprs: Vec<Expr>, mut inputs: Vec<LogicalPlan>) -> Result<Self> {
        let order = exprs.remove(0);
        Ok(TopRows { keys: exprs, order, input: Arc::new(inputs.swap_remove(0)), ..*self })
    }
}
