//! Removes the totals of ROLLUP and CUBE from a chart's rows. Drawn beside their parts, they would count everything twice.
//!
//! A NULL key does not identify a total: the data may have NULLs, and the query may relabel them. So the aggregate gets one more
//! column, `grouping(all keys)`, which is carried up to the chart.

use std::sync::Arc;

use datafusion::common::{Column, Result};
use datafusion::functions_aggregate::grouping::grouping_udaf;
use datafusion::functions_aggregate::min_max::min_udaf;
use datafusion::logical_expr::expr::WindowFunction;
use datafusion::logical_expr::utils::grouping_set_to_exprlist;
use datafusion::logical_expr::{
    Aggregate, Expr, GroupingSet, LogicalPlan, LogicalPlanBuilder, Projection, SubqueryAlias, Window,
};

/// The column that is 0 for detail rows, and greater for totals.
const LEVEL: &str = "\u{1}level";
const FINEST: &str = "\u{1}finest level";
/// `grouping` returns one bit of an integer for each key.
const KEYS_MAX: usize = 31;

/// The plan with a level column, and the number of keys. None unless its rows come straight from a ROLLUP, a CUBE, or grouping
/// sets of which one has all keys.
pub(super) fn add_level(plan: &LogicalPlan) -> Result<Option<(LogicalPlan, usize)>> {
    let input = match plan {
        LogicalPlan::Aggregate(aggregate) => return add_grouping(aggregate),
        LogicalPlan::Projection(_)
        | LogicalPlan::SubqueryAlias(_)
        | LogicalPlan::Window(_)
        | LogicalPlan::Filter(_)
        | LogicalPlan::Sort(_)
        | LogicalPlan::Limit(_) => plan.inputs()[0],
        _ => return Ok(None),
    };
    let Some((input, keys)) = add_level(input)? else { return Ok(None) };
    let plan = match plan {
        LogicalPlan::Projection(projection) => {
            let columns = projection.expr.iter().cloned().chain([find_column(&input, LEVEL)?]).collect();
            LogicalPlan::Projection(Projection::try_new(columns, Arc::new(input))?)
        }
        LogicalPlan::SubqueryAlias(alias) => {
            LogicalPlan::SubqueryAlias(SubqueryAlias::try_new(Arc::new(input), alias.alias.clone())?)
        }
        LogicalPlan::Window(window) => {
            LogicalPlan::Window(Window::try_new(window.window_expr.clone(), Arc::new(input))?)
        }
        _ => plan.with_new_exprs(plan.expressions(), vec![input])?,
    };
    Ok(Some((plan, keys)))
}

fn add_grouping(aggregate: &Aggregate) -> Result<Option<(LogicalPlan, usize)>> {
    let [Expr::GroupingSet(GroupingSet::GroupingSets(sets))] = &aggregate.group_expr[..] else { return Ok(None) };
    let keys = Vec::from_iter(grouping_set_to_exprlist(&aggregate.group_expr)?.into_iter().cloned());
    let count = keys.len();
    if !(1..=KEYS_MAX).contains(&count) || !sets.iter().any(|set| set.len() == count) {
        return Ok(None);
    }
    let calls = aggregate.aggr_expr.iter().cloned().chain([grouping_udaf().call(keys).alias(LEVEL)]).collect();
    let aggregate = Aggregate::try_new(aggregate.input.clone(), aggregate.group_expr.clone(), calls)?;
    Ok(Some((LogicalPlan::Aggregate(aggregate), count)))
}

/// Keeps the finest level that is present, so a query that selects only subtotals still draws them.
pub(super) fn keep_finest_level(plan: LogicalPlan) -> Result<LogicalPlan> {
    let level = find_column(&plan, LEVEL)?;
    let finest = Expr::from(WindowFunction::new(min_udaf(), vec![level.clone()])).alias(FINEST);
    LogicalPlanBuilder::from(plan).window([finest])?.filter(level.eq(Expr::Column(Column::from_name(FINEST))))?.build()
}

fn find_column(plan: &LogicalPlan, name: &str) -> Result<Expr> {
    Ok(Expr::Column(Column::from(plan.schema().qualified_field_with_unqualified_name(name)?)))
}
