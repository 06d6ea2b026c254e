//! Recognises the conditions that may run on hidden rows, because they cannot fail and have no effect.
//!
//! These are comparisons of plain columns and constants, IN lists and NULL tests, and their combinations by AND, OR and NOT.

use arrow::datatypes::DataType;
use datafusion::common::DFSchema;
use datafusion::logical_expr::{Expr, ExprSchemable, Operator};
use sightline_passes::walk::Walk;

/// If the condition is leakproof, its operands that are computed from parameters. These may still fail, but not by a row.
pub(super) fn find_computed_constants<'a>(condition: &'a Expr, schema: &DFSchema) -> Option<Vec<&'a Expr>> {
    // Long chains of ORs are deep trees, so they are not walked recursively.
    let (mut pending, mut operands) = (vec![condition], Vec::<&Expr>::new());
    while let Some(condition) = pending.pop() {
        match condition {
            Expr::BinaryExpr(binary) => match binary.op {
                Operator::And | Operator::Or => pending.extend([&*binary.left, &*binary.right]),
                Operator::Eq
                | Operator::NotEq
                | Operator::Lt
                | Operator::LtEq
                | Operator::Gt
                | Operator::GtEq
                | Operator::IsDistinctFrom
                | Operator::IsNotDistinctFrom => operands.extend([&*binary.left, &*binary.right]),
                _ => return None,
            },
            Expr::Not(inner)
            | Expr::IsTrue(inner)
            | Expr::IsNotTrue(inner)
            | Expr::IsFalse(inner)
            | Expr::IsNotFalse(inner) => pending.push(inner),
            Expr::IsNull(inner) | Expr::IsNotNull(inner) => operands.push(inner),
            Expr::Between(between) => operands.extend([&*between.expr, &*between.low, &*between.high]),
            Expr::InList(list) => operands.extend(list.list.iter().chain([&*list.expr])),
            Expr::Column(_) | Expr::Literal(..) => {}
            _ => return None,
        }
    }
    operands
        .retain(|operand| !matches!(operand, Expr::Literal(..) | Expr::Placeholder(_)) && !is_plain(operand, schema));
    operands.iter().all(|operand| is_computed_from_parameters(operand)).then_some(operands)
}

/// Whether it is a column of a simple type, at most cast to a wider integer.
fn is_plain(operand: &Expr, schema: &DFSchema) -> bool {
    let find_type = |column: &Expr| column.try_as_col().and_then(|_| column.get_type(schema).ok());
    match operand {
        Expr::Cast(cast) => matches!(
            (find_type(&cast.expr), cast.field.data_type()),
            (Some(DataType::Int16), DataType::Int32 | DataType::Int64) | (Some(DataType::Int32), DataType::Int64)
        ),
        other => find_type(other).is_some_and(|ty| !ty.is_nested()),
    }
}

/// A constant without a parameter is a literal by now, unless computing it has failed.
fn is_computed_from_parameters(operand: &Expr) -> bool {
    let varies = |part: &Expr| {
        Ok(match part {
            Expr::ScalarFunction(call) => call.func.as_async().is_some(),
            Expr::Literal(..)
            | Expr::Placeholder(_)
            | Expr::BinaryExpr(_)
            | Expr::Cast(_)
            | Expr::Negative(_)
            | Expr::Case(_)
            | Expr::IsNull(_)
            | Expr::IsNotNull(_) => false,
            _ => true,
        })
    };
    !operand.is_volatile()
        && !operand.exists(varies).unwrap_or(true)
        && operand.exists(|part| Ok(matches!(part, Expr::Placeholder(_)))).unwrap_or(false)
}
