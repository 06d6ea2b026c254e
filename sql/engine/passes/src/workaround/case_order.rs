//! Keeps the conditions of a CASE in their order, if a later one may fail.
//!
//! - Bug: DataFusion 55 simplifies a boolean `CASE WHEN x THEN a WHEN y THEN b END` to `x AND a OR y AND NOT x AND b`, where
//!   `y` precedes its guard. It makes such a CASE of one with constant results that is compared with a constant.
//! - Example: `SELECT CASE WHEN c = 2 THEN 12 / n END, c` where `c` is `CASE WHEN n = 0 THEN 1 WHEN 12 / n > 1 THEN 2 END`.
//! - Remedy: each further condition moves into the ELSE of the one before, which is simplified in order.
//! - Removal test: `tests/slt/select/guards.slt`, the MERGE and the records under "CASE tests its conditions in order".
//! - Upstream: no issue is known.

use arrow::datatypes::DataType;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::{BinaryExpr, Case, Expr, ExprSchemable, LogicalPlan, Operator};

use crate::fallible::may_fail;
use crate::traverse::over_expressions;
use crate::walk::Walk;

/// Bounds the depth of the result.
const BRANCHES_MAX: usize = 16;

pub(super) fn nest_branches(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let has_branches = |part: &Expr| Ok(matches!(part, Expr::Case(case) if case.when_then_expr.len() > 1));
    let visit = |expr: &Expr| {
        Ok(if expr.exists(has_branches)? { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    };
    // The filters of a scan have no input to take types from, and are only copies.
    if matches!(node, LogicalPlan::TableScan(_)) || node.apply_expressions(visit)? != TreeNodeRecursion::Stop {
        return Ok(Transformed::no(node));
    }
    over_expressions(node, |expr, schema| match expr {
        // It cannot have the alias that would keep its name.
        Expr::GroupingSet(_) => Ok(Transformed::no(expr)),
        _ => expr.transform_up(|part| Ok(nest_if_needed(part, schema))),
    })
}

fn nest_if_needed(mut expr: Expr, schema: &DFSchema) -> Transformed<Expr> {
    let is_boolean = |case: &Case| case.when_then_expr[0].1.get_type(schema).is_ok_and(|ty| ty == DataType::Boolean);
    let simplified = match &mut expr {
        Expr::Case(case) => Some(case).filter(|case| is_boolean(case)),
        Expr::BinaryExpr(BinaryExpr { left, op: Operator::Eq | Operator::NotEq, right }) => match left.as_mut() {
            Expr::Case(case) if !right.any_column_refs() => Some(case),
            _ => None,
        },
        _ => None,
    };
    let is_affected = |case: &&mut Case| {
        let later = &case.when_then_expr[1..];
        case.expr.is_none() && later.len() < BRANCHES_MAX && later.iter().any(|(when, _)| may_fail(when, schema))
    };
    let Some(case) = simplified.filter(is_affected) else { return Transformed::no(expr) };
    for branch in case.when_then_expr.split_off(1).into_iter().rev() {
        case.else_expr = Some(Box::new(Expr::Case(Case::new(None, vec![branch], case.else_expr.take()))));
    }
    Transformed::yes(expr)
}
