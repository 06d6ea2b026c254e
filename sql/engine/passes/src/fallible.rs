//! Decides whether an expression can raise an error.

use arrow::datatypes::{DECIMAL128_MAX_PRECISION, DataType};
use datafusion::common::{DFSchema, ScalarValue};
use datafusion::logical_expr::{BinaryExpr, Expr, ExprSchemable, Operator};

use crate::datatype::datetime_operators::compares;
use crate::walk::Walk;

/// Functions that return a value for every input.
const TOTAL_FUNCTIONS: [&str; 9] =
    ["btrim", "coalesce", "lower", "ltrim", "nullif", "rtrim", "starts_with", "text (bpchar)", "upper"];

/// Whether some row may make the expression raise an error. Such an expression must not see more rows than it did.
pub fn may_fail(expr: &Expr, schema: &DFSchema) -> bool {
    let is_exact = |expr: &Expr| expr.get_type(schema).is_ok_and(|ty| ty.is_integer() || ty.is_decimal());
    // A result with fewer than the maximum number of digits has room for every value.
    let has_room = |expr: &Expr| matches!(expr.get_type(schema), Ok(DataType::Decimal128(digits, _)) if digits < DECIMAL128_MAX_PRECISION);
    let is_total = |expr: &Expr| match expr {
        Expr::Column(_)
        | Expr::Literal(..)
        | Expr::Alias(_)
        | Expr::Not(_)
        | Expr::IsNull(_)
        | Expr::IsNotNull(_)
        | Expr::IsTrue(_)
        | Expr::IsNotTrue(_)
        | Expr::IsFalse(_)
        | Expr::IsNotFalse(_)
        | Expr::Between(_)
        | Expr::InList(_)
        | Expr::Case(_) => true,
        Expr::Like(like) => match like.pattern.as_ref() {
            Expr::ScalarFunction(call) if call.name() == "lower" => call.args[0].as_literal().is_some(),
            pattern => pattern.as_literal().is_some(),
        },
        Expr::BinaryExpr(BinaryExpr { op: Operator::Plus | Operator::Minus | Operator::Multiply, .. }) => {
            has_room(expr)
        }
        Expr::BinaryExpr(binary) => compares(binary.op) || binary.op.is_logic_operator(),
        Expr::Cast(cast) => cast.expr.get_type(schema).is_ok_and(|from| is_widening(&from, cast.field.data_type())),
        Expr::ScalarFunction(call) => match (call.name(), &call.args[..]) {
            ("numeric" | "numeric *" | "numeric_key", args) => args.iter().all(is_exact),
            ("numeric +" | "numeric -", _) => has_room(expr),
            ("numeric /", [dividend, Expr::Literal(divisor, _)]) => is_exact(dividend) && is_nonzero(divisor),
            (name, _) => TOTAL_FUNCTIONS.contains(&name),
        },
        _ => false,
    };
    expr.exists(|expr| Ok(!is_total(expr))).unwrap_or(true)
}

/// Whether the operation itself fails for ordinary values: it divides by a variable, or converts text.
pub fn is_partial(expr: &Expr) -> bool {
    let is_variable = |divisor: &Expr| divisor.any_column_refs() || divisor.contains_outer();
    match expr {
        Expr::BinaryExpr(binary) => {
            matches!(binary.op, Operator::Divide | Operator::Modulo) && is_variable(&binary.right)
        }
        Expr::ScalarFunction(call) if call.name().ends_with("_in") => call.args.iter().any(is_variable),
        Expr::ScalarFunction(call) if call.name().ends_with('/') || matches!(call.name(), "div" | "mod") => {
            call.args.last().is_some_and(is_variable)
        }
        _ => false,
    }
}

fn is_nonzero(value: &ScalarValue) -> bool {
    match value {
        ScalarValue::Int32(Some(value)) => *value != 0,
        ScalarValue::Int64(Some(value)) => *value != 0,
        ScalarValue::Decimal128(Some(value), ..) => *value != 0,
        _ => false,
    }
}

fn is_widening(from: &DataType, to: &DataType) -> bool {
    match (from, to) {
        (DataType::Decimal128(p, s), DataType::Decimal128(q, t)) => {
            s <= t && i16::from(*p) - i16::from(*s) <= i16::from(*q) - i16::from(*t)
        }
        (_, DataType::Decimal128(digits, scale)) if from.is_signed_integer() => {
            let needed = if *from == DataType::Int64 { 19 } else { 10 };
            i16::from(*digits) - i16::from(*scale) >= needed
        }
        _ if from.is_signed_integer() && to.is_signed_integer() => from.primitive_width() <= to.primitive_width(),
        _ => (from.is_numeric() && *to == DataType::Float64) || (from.is_string() && to.is_string()),
    }
}
