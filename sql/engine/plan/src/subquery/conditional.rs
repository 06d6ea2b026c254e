//! Tells which subqueries must wait for a condition, since they may fail where it does not hold.

use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::{Expr, ExprSchemable, FetchType, LogicalPlan};
use sightline_passes::fallible::is_partial;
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

/// Whether a scalar subquery may return several rows, or divides, converts text or makes a set. Overflow is too rare
/// to give up the plan cache for, which keeps no plan with a subquery that runs by itself.
pub(super) fn may_fail(plan: &LogicalPlan) -> Result<bool> {
    Ok(!has_one_row(plan)? || has_partial_operation(plan)?)
}

pub(super) fn has_partial_operation(plan: &LogicalPlan) -> Result<bool> {
    has_operation(plan, |part| is_partial(part) || is_partial_set(part))
}

/// Whether it makes a series whose step could be zero, or takes apart JSON that could have another shape.
fn is_partial_set(expr: &Expr) -> bool {
    let Expr::ScalarFunction(call) = expr else { return false };
    (call.name() == "generate_series" && call.args.len() == 3)
        || call.name().split(' ').next().and_then(sightline_functions::set_function).is_some()
}

/// Whether a subquery divides by a value of the outer row, or converts its text. A join would do so for every row.
pub(super) fn may_fail_for_row(plan: &LogicalPlan) -> Result<bool> {
    has_operation(plan, |part| match part {
        Expr::Cast(cast) => !cast.field.data_type().is_string() && is_outer_text(&cast.expr),
        Expr::BinaryExpr(binary) => is_partial(part) && binary.right.contains_outer(),
        Expr::ScalarFunction(call) => is_partial(part) && call.args.last().is_some_and(Expr::contains_outer),
        _ => false,
    })
}

fn is_outer_text(expr: &Expr) -> bool {
    expr.contains_outer() && expr.get_type(&DFSchema::empty()).is_ok_and(|ty| ty.is_string())
}

fn has_operation(plan: &LogicalPlan, test: fn(&Expr) -> bool) -> Result<bool> {
    let has_one = |expr: &Expr| expr.exists(|part| Ok(test(part))).unwrap_or(true);
    plan.exists(|node| Ok(node.expressions().iter().any(has_one)))
}

fn has_one_row(plan: &LogicalPlan) -> Result<bool> {
    match plan {
        LogicalPlan::Projection(list) => has_one_row(&list.input),
        LogicalPlan::Limit(limit) => Ok(matches!(limit.get_fetch_type()?, FetchType::Literal(Some(..=1)))),
        other => Ok(aggregates(other) || matches!(other, LogicalPlan::EmptyRelation(_))),
    }
}
