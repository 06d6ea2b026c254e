//! Keeps a volatile condition at the place where the query has it.
//!
//! - Bug: DataFusion 55 pushes a condition without columns below joins, groups, windows and `unnest`, even if it is
//!   volatile.
//! - Example: `SELECT * FROM a, b WHERE random() < 0.2` samples rows of `a` instead of pairs.
//! - Remedy: such conditions get a filter of their own, which the rule skips. Those of ON are taken out while it runs.
//! - Removal test: `tests/slt/select/volatile.slt`, "A volatile condition".
//! - Upstream: no issue is known.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::Transformed;
use datafusion::logical_expr::utils::{conjunction, split_conjunction, split_conjunction_owned};
use datafusion::logical_expr::{Expr, Filter, Join, LogicalPlan};

use crate::inspect::has_subquery;
use crate::walk::Walk;

/// Applies `push_down` to the conditions of a node that may move.
pub(super) fn push_stable_conditions(
    mut plan: LogicalPlan,
    push_down: impl FnOnce(LogicalPlan) -> Result<Transformed<LogicalPlan>>,
) -> Result<Transformed<LogicalPlan>> {
    // The rule merges adjacent filters.
    let (mut filters, mut below) = (Vec::new(), &plan);
    while let LogicalPlan::Filter(filter) = below {
        filters.push(&filter.predicate);
        below = &filter.input;
    }
    if !matches!(below, LogicalPlan::TableScan(_)) && filters.iter().any(|condition| condition.is_volatile()) {
        if split_conjunction(filters[0]).into_iter().all(Expr::is_volatile) {
            return Ok(Transformed::no(plan));
        }
        let conditions = filters.into_iter().rev().flat_map(split_conjunction).cloned();
        let (volatile, stable) = conditions.partition(Expr::is_volatile);
        return add_filter(add_filter(below.clone(), stable)?, volatile).map(Transformed::yes);
    }
    if !matches!(below, LogicalPlan::Join(join) if join.filter.as_ref().is_some_and(Expr::is_volatile)) {
        return push_down(plan);
    }
    let mut held = Vec::new();
    if let Some(join) = find_join(&mut plan) {
        let mut conditions = join.filter.take().map_or_else(Vec::new, split_conjunction_owned);
        held.extend(conditions.extract_if(.., |condition| condition.is_volatile() && can_run_in_join(condition)));
        join.filter = conjunction(conditions);
    }
    let mut pushed = push_down(plan)?;
    if let Some(join) = find_join(&mut pushed.data) {
        join.filter = conjunction(join.filter.take().into_iter().chain(held));
    }
    Ok(pushed)
}

fn can_run_in_join(condition: &Expr) -> bool {
    let is_async = |expr: &Expr| Ok(matches!(expr, Expr::ScalarFunction(call) if call.func.as_async().is_some()));
    matches!((condition.exists(is_async), has_subquery(condition)), (Ok(false), Ok(false)))
}

fn add_filter(input: LogicalPlan, conditions: Vec<Expr>) -> Result<LogicalPlan> {
    match conjunction(conditions) {
        Some(condition) => Filter::try_new(condition, Arc::new(input)).map(LogicalPlan::Filter),
        None => Ok(input),
    }
}

fn find_join(plan: &mut LogicalPlan) -> Option<&mut Join> {
    match plan {
        LogicalPlan::Filter(filter) => find_join(Arc::make_mut(&mut filter.input)),
        LogicalPlan::Join(join) => Some(join),
        _ => None,
    }
}
