//! Tells which subqueries must wait for a condition, since they may fail where it does not hold.

use datafusion::common::Result;
use datafusion::logical_expr::{Expr, FetchType, LogicalPlan};
use sightline_passes::inspect::aggregates;
use sightline_passes::walk::Walk;

/// Whether an expression evaluates some of its operands only for some rows.
pub(super) fn is_conditional(expr: &Expr) -> bool {
    match expr {
        Expr::AggregateFunction(call) => call.params.filter.is_some(),
        Expr::WindowFunction(call) => call.params.filter.is_some(),
        other => other.short_circuits(),
    }
}

/// The results of a CASE, and the arguments of `coalesce` after the first.
pub(super) fn list_branches(expr: &mut Expr) -> Vec<&mut Expr> {
    match expr {
        Expr::Case(case) => {
            let results = case.when_then_expr.iter_mut().map(|(_, then)| then).chain(&mut case.else_expr);
            results.map(AsMut::as_mut).collect()
        }
        Expr::ScalarFunction(call) if call.name() == "coalesce" => call.args.iter_mut().skip(1).collect(),
        _ => Vec::new(),
    }
}

/// Whether a scalar subquery may return several rows, or divides or converts text. Overflow is too rare to give up
/// the plan cache for, which keeps no plan with a subquery that runs by itself.
pub(super) fn may_fail(plan: &LogicalPlan) -> Result<bool> {
    let is_partial = |expr: &Expr| expr.exists(|part| Ok(sightline_passes::fallible::is_partial(part))).unwrap_or(true);
    Ok(!has_one_row(plan)? || plan.exists(|node| Ok(node.expressions().iter().any(is_partial)))?)
}

fn has_one_row(plan: &LogicalPlan) -> Result<bool> {
    match plan {
        LogicalPlan::Projection(list) => has_one_row(&list.input),
        LogicalPlan::Limit(limit) => Ok(matches!(limit.get_fetch_type()?, FetchType::Literal(Some(..=1)))),
        other => Ok(aggregates(other) || matches!(other, LogicalPlan::EmptyRelation(_))),
    }
}
