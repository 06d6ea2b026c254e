//! Makes a list of floats that has one zero find both.
//!
//! - Bug: DataFusion 55 turns a chain of equalities into an IN list, which compares floats by their bits.
//! - Example: `SELECT x FROM t WHERE x = 0 OR x = 5 OR x = 6 OR x = 7` misses `-0`.
//! - Remedy: after expressions are simplified, the other zero is added to the list.
//! - Removal test: `tests/slt/types/comparisons.slt`, "Negative zero".
//! - Upstream: <https://github.com/apache/datafusion/pull/25186> describes the bug and proposes a fix.

use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::{Expr, LogicalPlan, lit};

use crate::traverse::over_expressions;
use crate::walk::Walk;

/// Completes the lists of one node.
pub(super) fn add_zeros(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let stop_at_list = |expr: &Expr| match find_missing_zero(expr) {
        Some(_) => Ok(TreeNodeRecursion::Stop),
        None => Ok(TreeNodeRecursion::Continue),
    };
    match node.apply_expressions(|expr| expr.apply(stop_at_list))? {
        TreeNodeRecursion::Stop => over_expressions(node, |expr, _| add_zeros_in(expr)),
        _ => Ok(Transformed::no(node)),
    }
}

/// Completes the lists of one expression.
pub fn add_zeros_in(expr: Expr) -> Result<Transformed<Expr>> {
    expr.transform_up(|expr| {
        Ok(match (find_missing_zero(&expr), expr) {
            (Some(zero), Expr::InList(mut test)) => {
                test.list.push(lit(zero));
                Transformed::yes(Expr::InList(test))
            }
            (_, other) => Transformed::no(other),
        })
    })
}

fn find_missing_zero(expr: &Expr) -> Option<ScalarValue> {
    let Expr::InList(test) = expr else { return None };
    let items = || test.list.iter().filter_map(Expr::as_literal);
    let other = items().find_map(|item| match item {
        ScalarValue::Float32(Some(zero)) if *zero == 0.0 => Some(ScalarValue::from(-zero)),
        ScalarValue::Float64(Some(zero)) if *zero == 0.0 => Some(ScalarValue::from(-zero)),
        _ => None,
    })?;
    items().all(|item| *item != other).then_some(other)
}
