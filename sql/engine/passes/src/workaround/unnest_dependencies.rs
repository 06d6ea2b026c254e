//! Stops DataFusion 55 from treating columns as unique after an UNNEST has repeated their rows.
//!
//! - Bug: GROUP BY keys and `row_number()` are known to be unique, and DataFusion keeps that functional dependency
//!   above an UNNEST, where one row has become several. It then drops the keys that follow from ORDER BY and GROUP BY.
//! - Example: `SELECT * FROM (SELECT g, unnest(array_agg(id)) AS n FROM t GROUP BY g) s ORDER BY g, n` ignores `n`.
//! - Remedy: above the UNNEST, wrap each such column in an identity function, about which DataFusion assumes nothing.
//! - Removal test: `tests/slt/select/sets_apart.slt`, the first four queries (from `ORDER BY r, t DESC` on).
//! - Upstream: <https://github.com/apache/datafusion/pull/24787> has the same cause, but shows it with a join. It
//!   only weakens the dependency, so it may not fix the dropped keys.

use std::cell::Cell;
use std::collections::HashSet;
use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::logical_expr::{Expr, LogicalPlan, Projection, Unnest};

use crate::inline_udf::{Body, Kernel};
use crate::walk::{Walk, WalkNested};

/// The name of the identity function.
const REPEATED: &str = "repeated";

fn is_repeated(expr: &Expr) -> bool {
    match expr {
        Expr::Alias(alias) => is_repeated(&alias.expr),
        Expr::ScalarFunction(call) => call.func.name() == REPEATED,
        _ => false,
    }
}

/// The output columns of an UNNEST that DataFusion takes to be unique, or will.
fn list_assumed_keys(unnest: &Unnest) -> HashSet<usize> {
    let known = unnest.schema.functional_dependencies().iter().flat_map(|d| d.source_indices.iter().copied());
    // The dependencies of window functions appear only during optimization.
    let below = unnest.dependency_indices.iter().enumerate().filter(|(_, n)| depends_on_window(&unnest.input, **n));
    known.chain(below.map(|(n, _)| n)).collect()
}

/// Whether a column is computed from the result of a window function.
fn depends_on_window(plan: &LogicalPlan, n: usize) -> bool {
    match plan {
        LogicalPlan::Projection(projection) => projection.expr.get(n).is_some_and(|expr| {
            let schema = projection.input.schema();
            let mut places = expr.column_refs().into_iter().filter_map(|column| schema.maybe_index_of_column(column));
            places.any(|place| depends_on_window(&projection.input, place))
        }),
        LogicalPlan::Window(window) => n >= window.input.schema().fields().len() || depends_on_window(&window.input, n),
        _ => false,
    }
}

/// Hides the false dependencies above each UNNEST. Does nothing to a plan that it has rewritten before.
pub fn clear_unnest_dependencies(plan: LogicalPlan) -> Result<LogicalPlan> {
    let mut found = false;
    plan.apply_nested(|node| {
        found |= matches!(node, LogicalPlan::Unnest(unnest) if !list_assumed_keys(unnest).is_empty());
        Ok(if found { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    })?;
    if !found {
        return Ok(plan);
    }
    // The schemas above a rewritten node have inherited its dependencies, so they must be recomputed.
    let stale = Cell::new(false);
    plan.transform_up_nested(|node| {
        let done = matches!(&node, LogicalPlan::Projection(projection) if projection.expr.iter().any(is_repeated));
        let changed = node.map_children(|child| match child {
            LogicalPlan::Unnest(unnest) if !done && !list_assumed_keys(&unnest).is_empty() => {
                let sources = list_assumed_keys(&unnest);
                hide_dependencies(LogicalPlan::Unnest(unnest), &sources).map(Transformed::yes)
            }
            other => Ok(Transformed::no(other)),
        })?;
        stale.set(stale.get() || changed.transformed);
        if stale.get() { changed.data.recompute_schema().map(Transformed::yes) } else { Ok(changed) }
    })
    .map(|t| t.data)
}

/// Wraps the columns at these positions in an identity function.
pub(super) fn hide_dependencies(plan: LogicalPlan, sources: &HashSet<usize>) -> Result<LogicalPlan> {
    let schema = plan.schema().clone();
    let exprs = schema.columns().into_iter().enumerate().map(|(n, column)| {
        if !sources.contains(&n) {
            return Expr::Column(column);
        }
        let (relation, name) = (column.relation.clone(), column.name.clone());
        let same: Body = Arc::new(|arrays| Ok(arrays[0].clone()));
        let field = Arc::clone(&schema.fields()[n]);
        Kernel::call(REPEATED, field, vec![Expr::Column(column)], same).alias_qualified(relation, name)
    });
    let exprs = exprs.collect();
    Projection::try_new(exprs, Arc::new(plan)).map(LogicalPlan::Projection)
}
