//! Stops DataFusion 55 from treating one key of a GROUP BY or DISTINCT as unique after a join has repeated it.
//!
//! - Bug: if a key was unique on one side of a join below, DataFusion concludes that it determines all columns of the
//!   groups. It then drops the other keys from ORDER BY, GROUP BY and DISTINCT.
//! - Example: `SELECT host, day FROM (SELECT DISTINCT host FROM t) h, days GROUP BY 1, 2 ORDER BY 1, 2` ignores `day`.
//! - Remedy: below the grouping, wrap each such key in an identity function.
//! - Removal test: `tests/slt/select/repeated_keys.slt`.
//! - Upstream: no issue is known.

use std::collections::HashSet;
use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::logical_expr::{Distinct, Expr, LogicalPlan};

use super::unnest_dependencies::hide_dependencies;
use crate::walk::{Walk, WalkNested};

/// Does nothing to a plan that it has rewritten before.
pub fn clear_group_dependencies(plan: LogicalPlan) -> Result<LogicalPlan> {
    let search = plan.apply_nested(|node| {
        Ok(if list_repeated_keys(node).is_empty() { TreeNodeRecursion::Continue } else { TreeNodeRecursion::Stop })
    })?;
    if search != TreeNodeRecursion::Stop {
        return Ok(plan);
    }
    let mut is_stale = false;
    let rewritten = plan.transform_up_nested(|mut node| {
        let keys = list_repeated_keys(&node);
        if !keys.is_empty() {
            node = node.map_children(|input| hide_dependencies(input, &keys).map(Transformed::yes))?.data;
            is_stale = true;
        }
        if is_stale { node.recompute_schema().map(Transformed::yes) } else { Ok(Transformed::no(node)) }
    });
    Ok(rewritten?.data)
}

/// The positions, in the input of a grouping, of the keys that were unique below a join.
fn list_repeated_keys(node: &LogicalPlan) -> HashSet<usize> {
    let find_all = |keys: &[Expr], input: &LogicalPlan| keys.iter().map(|key| find_column(key, input)).collect();
    let (input, keys): (&Arc<LogicalPlan>, Vec<Option<usize>>) = match node {
        LogicalPlan::Aggregate(groups) => (&groups.input, find_all(&groups.group_expr, &groups.input)),
        LogicalPlan::Distinct(Distinct::On(on)) => (&on.input, find_all(&on.on_expr, &on.input)),
        LogicalPlan::Distinct(Distinct::All(input)) => (input, (0..input.schema().fields().len()).map(Some).collect()),
        _ => return HashSet::new(),
    };
    // The conclusion is right if all keys are determined together.
    let covers_keys = |targets: &[usize]| keys.iter().all(|key| key.is_some_and(|key| targets.contains(&key)));
    let mut known = input.schema().functional_dependencies().iter();
    if keys.len() < 2 || known.any(|one| one.source_indices.len() == 1 && covers_keys(&one.target_indices)) {
        return HashSet::new();
    }
    keys.into_iter().flatten().filter(|key| is_key_below_join(input, *key)).collect()
}

/// DataFusion matches keys by name, and a cast has the name of its operand.
fn find_column(expr: &Expr, input: &LogicalPlan) -> Option<usize> {
    match expr {
        Expr::Column(column) => input.schema().maybe_index_of_column(column),
        Expr::Alias(alias) => find_column(&alias.expr, input),
        Expr::Cast(cast) => find_column(&cast.expr, input),
        _ => None,
    }
}

/// Follows a column to its source, because the dependencies of DISTINCT and `row_number()` appear only in the
/// optimizer.
fn is_key_below_join(mut plan: &LogicalPlan, mut n: usize) -> bool {
    let mut is_joined = false;
    loop {
        plan = match plan {
            LogicalPlan::Projection(node) => {
                let Some(below) = node.expr.get(n).and_then(|expr| find_column(expr, &node.input)) else {
                    return false;
                };
                n = below;
                &node.input
            }
            LogicalPlan::Join(join) => {
                is_joined |= join.schema.fields().len() > join.left.schema().fields().len();
                let right = n.checked_sub(join.left.schema().fields().len());
                n = right.unwrap_or(n);
                if right.is_some() { &join.right } else { &join.left }
            }
            LogicalPlan::Window(node) if n < node.input.schema().fields().len() => &node.input,
            LogicalPlan::SubqueryAlias(node) => &node.input,
            LogicalPlan::Filter(node) => &node.input,
            LogicalPlan::Sort(node) => &node.input,
            LogicalPlan::Limit(node) => &node.input,
            LogicalPlan::Aggregate(node) => return is_joined && n < node.group_expr.len(),
            LogicalPlan::Distinct(_) | LogicalPlan::Window(_) => return is_joined,
            other => {
                let mut known = other.schema().functional_dependencies().iter();
                return is_joined && known.any(|dependency| dependency.source_indices.contains(&n));
            }
        };
    }
}
