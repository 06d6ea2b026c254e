//! Computes a window function once if a query has it twice.
//!
//! - Bug: DataFusion 55 takes calls that have become equal since they were planned for a common subexpression, and moves
//!   them into a projection, which cannot compute them.
//! - Example: `SELECT avg(i::numeric) OVER (), stddev(i) OVER () FROM m`, whose functions both need one sum.
//!   It also takes `OVER (PARTITION BY a ORDER BY b)` for `OVER (ORDER BY a, b)`.
//! - Remedy: before that rule runs, a repeated call becomes another name of the earlier one, and a projection parts those that
//!   only look alike.
//! - Removal test: `tests/slt/select/window_repeats.slt`.
//! - Upstream: no issue is known.

use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;

use datafusion::common::cse::{HashNode, NormalizeEq};
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Column, Result};
use datafusion::logical_expr::{Expr, LogicalPlan, Projection, Window};

use crate::walk::{Walk, WalkNested};

pub(super) fn merge_repeats(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let search = plan.apply_nested(|node| match node {
        LogicalPlan::Window(_) => Ok(TreeNodeRecursion::Stop),
        _ => Ok(TreeNodeRecursion::Continue),
    })?;
    if search != TreeNodeRecursion::Stop {
        return Ok(Transformed::no(plan));
    }
    rewrite_windows(plan, merge_calls)?.transform_data(|plan| rewrite_windows(plan, separate_lookalikes))
}

fn rewrite_windows(
    plan: LogicalPlan,
    rewrite: fn(&Window) -> Result<Option<LogicalPlan>>,
) -> Result<Transformed<LogicalPlan>> {
    plan.transform_up_nested(|node| {
        let rewritten = if let LogicalPlan::Window(window) = &node { rewrite(window)? } else { None };
        Ok(rewritten.map_or(Transformed::no(node), Transformed::yes))
    })
}

/// The calls of a node without their aliases, each with its column.
fn list_calls(window: &Window) -> impl Iterator<Item = (&Expr, Column)> {
    let columns = window.schema.columns().split_off(window.schema.fields().len() - window.window_expr.len());
    window.window_expr.iter().map(strip_aliases).zip(columns)
}

/// The calls of the windows directly below a node.
fn list_lower_calls(window: &Window) -> Vec<(&Expr, Column)> {
    let (mut calls, mut below) = (Vec::new(), window.input.as_ref());
    while let LogicalPlan::Window(lower) = below {
        calls.extend(list_calls(lower));
        below = lower.input.as_ref();
    }
    calls
}

fn strip_aliases(expr: &Expr) -> &Expr {
    if let Expr::Alias(alias) = expr { strip_aliases(&alias.expr) } else { expr }
}

/// Whether DataFusion may take two calls for one. `normalize_eq` compares functions by name, and lists of keys only as far as the
/// shorter one goes.
fn looks_alike(call: &Expr, earlier: &Expr) -> bool {
    call.normalize_eq(earlier) && hash_nodes(call) == hash_nodes(earlier) && !call.is_volatile()
}

fn is_repeat(call: &Expr, earlier: &Expr) -> bool {
    let (Expr::WindowFunction(a), Expr::WindowFunction(b)) = (call, earlier) else { return false };
    a.params.partition_by.len() == b.params.partition_by.len()
        && a.params.order_by.len() == b.params.order_by.len()
        && looks_alike(call, earlier)
}

/// Sorted, so that `a + b` has the hashes of `b + a`.
fn hash_nodes(expr: &Expr) -> Vec<u64> {
    let mut hashes = Vec::new();
    let _: Result<_> = expr.apply(|node| {
        let mut hasher = DefaultHasher::new();
        node.hash_node(&mut hasher);
        hashes.push(hasher.finish());
        Ok(TreeNodeRecursion::Continue)
    });
    hashes.sort_unstable();
    hashes
}

/// None if no call repeats one of this node, or of the windows directly below it.
fn merge_calls(window: &Window) -> Result<Option<LogicalPlan>> {
    let mut known = list_lower_calls(window);
    let (mut kept, mut results) = (Vec::new(), Vec::new());
    for (expr, (call, column)) in window.window_expr.iter().zip(list_calls(window)) {
        match known.iter().find(|(earlier, _)| is_repeat(call, earlier)) {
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

/// Puts a projection below each call that looks like an earlier one. None if there is no such call.
fn separate_lookalikes(window: &Window) -> Result<Option<LogicalPlan>> {
    let mut known = list_lower_calls(window);
    let found = list_calls(window).position(|(call, column)| {
        let is_alike = known.iter().any(|(earlier, _)| looks_alike(call, earlier));
        known.push((call, column));
        is_alike
    });
    let Some((lower, upper)) = found.map(|position| window.window_expr.split_at(position)) else { return Ok(None) };
    let mut input = window.input.clone();
    if !lower.is_empty() {
        input = Arc::new(LogicalPlan::Window(Window::try_new(lower.to_vec(), input)?));
    }
    let columns = input.schema().columns().into_iter().map(Expr::Column).collect();
    let upper =
        Window::try_new(upper.to_vec(), Arc::new(LogicalPlan::Projection(Projection::try_new(columns, input)?)))?;
    Ok(Some(separate_lookalikes(&upper)?.unwrap_or(LogicalPlan::Window(upper))))
}
