//! Computes a sort key that has an inequality as a column of its own.
//!
//! - Bug: DataFusion 55 derives the order of `a < b` from value ranges. That fails if an operand is the result of a function, and
//!   then no sort counts as sorted by the key, so the plan fails the sanity check.
//! - Example: `SELECT id, id % 3, t FROM pad ORDER BY CASE WHEN length(t) > 1 THEN 1 ELSE 2 END`, in a parallel plan.
//! - Removal test: `tests/slt/select/compared_keys.slt`.
//! - Upstream: no issue is known.

use datafusion::common::Result;
use datafusion::common::tree_node::Transformed;
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::{BinaryExpr, Expr, LogicalPlan, Operator, SortExpr, ident};
use sightline_syntax::column_names::hide;

use crate::inspect::with_calls;
use crate::walk::Walk;

/// Rewrites the keys of a sort, or those of the aggregates that have an ORDER BY.
pub(super) fn project_keys(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let (names, mut columns) = (NamePreserver::new(&node), Vec::new());
    let node = match node {
        LogicalPlan::Sort(mut sort) => {
            replace_keys(&mut sort.expr, &mut columns)?;
            LogicalPlan::Sort(sort)
        }
        LogicalPlan::Aggregate(mut aggregate) => {
            for expr in &mut aggregate.aggr_expr {
                if expr
                    .exists(|e| Ok(matches!(e, Expr::AggregateFunction(call) if !call.params.order_by.is_empty())))?
                {
                    let saved = names.save(expr);
                    *expr = saved.restore(replace_aggregate_keys(std::mem::take(expr), &mut columns)?);
                }
            }
            LogicalPlan::Aggregate(aggregate)
        }
        other => other,
    };
    let is_changed = !columns.is_empty();
    Ok(Transformed::new_transformed(with_calls(node, columns)?, is_changed))
}

fn replace_aggregate_keys(expr: Expr, columns: &mut Vec<Expr>) -> Result<Expr> {
    let replaced = expr.transform_up(|e| match e {
        // With DISTINCT the keys must remain the arguments.
        Expr::AggregateFunction(mut call) if !call.params.distinct => {
            replace_keys(&mut call.params.order_by, columns)?;
            Ok(Transformed::yes(Expr::AggregateFunction(call)))
        }
        other => Ok(Transformed::no(other)),
    });
    Ok(replaced?.data)
}

fn replace_keys(keys: &mut [SortExpr], columns: &mut Vec<Expr>) -> Result<()> {
    use Operator::{Gt, GtEq, Lt, LtEq};
    for key in keys {
        if key.expr.exists(|e| Ok(matches!(e, Expr::BinaryExpr(BinaryExpr { op: Gt | GtEq | Lt | LtEq, .. }))))? {
            let name = hide("sort key", columns.len());
            columns.push(std::mem::replace(&mut key.expr, ident(&name)).unalias().alias(name));
        }
    }
    Ok(())
}
