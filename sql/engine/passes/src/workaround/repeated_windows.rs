//! Computes a window function once if a query has it twice.
//!
//! - Bug: DataFusion 55 takes calls that have become equal since they were planned for a common subexpression, and moves
//!   them into a projection, which cannot compute them.
//! - Example: `SELECT avg(i::numeric) OVER (), stddev(i) OVER () FROM m`, whose functions both need one sum.
//! - Remedy: the later call becomes another name of the earlier one before that rule runs.
//! - Removal test: `tests/slt/select/window_repeats.slt`.
//! - Upstream: no issue is known.

use std::sync::Arc;

use datafusion::common::cse::NormalizeEq;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Column, Result};
use datafusion::logical_expr::{Expr, LogicalPlan, Projection, Window};

use crate::walk::WalkNested;

pub(super) fn merge_repeats(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let search = plan.apply_nested(|node| match node {
        LogicalPlan::Window(_) => Ok(TreeNodeRecursion::Stop),
        _ => Ok(TreeNodeRecursion::Continue),
    })?;
    if search != TreeNodeRecursion::Stop {
        return Ok(Transformed::no(plan));
    }
    plan.transform_up_nested(|node| {
        let merged = if let LogicalPlan::Window(window) = &node { merge_calls(window)? } else { None };
        Ok(merged.map_or(Transformed::no(node), Transformed::yes))
    })
}

/// The calls of a node without their aliases, each with its column.
fn list_calls(window: &Window) -> impl Iterator<Item = (&Expr, Column)> {
    let columns = window.schema.columns().split_off(window.schema.fields().len() - window.window_expr.len());
    window.window_expr.iter().map(strip_aliases).zip(columns)
}

fn strip_aliases(expr: &Expr) -> &Expr {
    if let Expr::Alias(alias) = expr { strip_aliases(&alias.expr) } else { expr }
}

/// None if no call repeats one of this node, or of the windows directly below it.
fn merge_calls(window: &Window) -> Result<Option<LogicalPlan>> {
    let (mut known, mut below) = (Vec::new(), window.input.as_ref());
    while let LogicalPlan::Window(lower) = below {
        known.extend(list_calls(lower));
        below = lower.input.as_ref();
    }
    let (mut kept, mut results) = (Vec::new(), Vec::new());
    for (expr, (call, column)) in window.window_expr.iter().zip(list_calls(window)) {
        match known.iter().find(|(earlier, _)| call.normalize_eq(earlier) && !call.is_volatile()) {
            Some((_, first)) => results.push(Expr::Column(first.clone()).alias_qualified(column.relation, column.name)),
            None => {
                kept.push(expr);
                results.push(Expr::Column(column.clone()));
                known.push((call, column));
            }
        }
    }
    if kept.len() == window.window_expr.len() {
        return Ok(None);
    }
    let mut input = window.input.clone();
    let shown = input.schema().columns().into_iter().map(Expr::Column).chain(results).collect();
    if !kept.is_empty() {
        input = Arc::new(LogicalPlan::Window(Window::try_new(kept.into_iter().cloned().collect(), input)?));
    }
    Ok(Some(LogicalPlan::Projection(Projection::try_new(shown, input)?)))
}
