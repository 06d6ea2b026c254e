//! Finds the limit in `ASOF JOIN … ON a.t >= b.t AND a.t - b.t <= 3`, while a difference looks the same for all types.
//!
//! If the nearest row exceeds such a limit, all others do. So it can be tested after the match, unlike other conditions.

use datafusion::sql::sqlparser::ast::{BinaryOperator, Expr};
use sightline_syntax::inspect::{names_column, quoted_call};
use sightline_syntax::parser::clause::asof_join::MARK;

use super::calls::plain_name;
use super::select_list::{Form, bare};

/// Wraps each limit in the condition of an ASOF join in a call of [`MARK`].
pub(super) fn mark_limits(condition: &mut Expr) {
    let mut parts = Vec::new();
    collect_conjuncts(condition, &mut parts);
    if !parts.iter().any(|part| matches!(&**part, Expr::Function(call) if plain_name(call) == MARK)) {
        return;
    }
    let orders = Vec::from_iter(parts.iter().filter_map(|part| Some(order_operands(part)?.map(Form::of))));
    for part in parts {
        if let Some([distance, limit]) = order_operands(part)
            && let Expr::BinaryOp { left, op: BinaryOperator::Minus, right } = bare(distance)
            && !names_column(limit)
            && orders.iter().any(|[earlier, later]| later.may_be(&Form::of(left)) && earlier.may_be(&Form::of(right)))
        {
            *part = quoted_call(MARK, vec![part.clone()]);
        }
    }
}

fn collect_conjuncts<'a>(expr: &'a mut Expr, parts: &mut Vec<&'a mut Expr>) {
    match expr {
        Expr::Nested(inner) => collect_conjuncts(inner, parts),
        Expr::BinaryOp { left, op: BinaryOperator::And, right } => {
            collect_conjuncts(left, parts);
            collect_conjuncts(right, parts);
        }
        other => parts.push(other),
    }
}

/// The lesser and the greater side of an inequality.
fn order_operands(expr: &Expr) -> Option<[&Expr; 2]> {
    match expr {
        Expr::BinaryOp { left, op: BinaryOperator::Lt | BinaryOperator::LtEq, right } => Some([left, right]),
        Expr::BinaryOp { left, op: BinaryOperator::Gt | BinaryOperator::GtEq, right } => Some([right, left]),
        _ => None,
    }
}
