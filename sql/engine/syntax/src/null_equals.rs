//! The setting `transform_null_equals` (<https://www.postgresql.org/docs/15/runtime-config-compatible.html>).

use std::ops::ControlFlow;

use sqlparser::ast::{BinaryOperator, Expr, Query, Value};

use crate::walk;

/// Replaces `x = NULL` and `NULL = x` by `x IS NULL`.
pub fn transform_null_equals(query: &mut Query) {
    let _: ControlFlow<()> = walk::expressions_mut(query, |expr| {
        if let Expr::BinaryOp { left, op: BinaryOperator::Eq, right } = expr
            && (is_null(left) || is_null(right))
        {
            *expr = Expr::IsNull(if is_null(right) { left.clone() } else { right.clone() });
        }
        ControlFlow::Continue(())
    });
}

fn is_null(expr: &Expr) -> bool {
    match expr {
        Expr::Nested(inner) => is_null(inner),
        Expr::Value(value) => value.value == Value::Null,
        _ => false,
    }
}
