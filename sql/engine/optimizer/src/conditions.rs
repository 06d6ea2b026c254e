//! Decides whether an expression may be evaluated in another place of a plan.

use arrow::datatypes::{DECIMAL128_MAX_PRECISION, DataType};
use datafusion::common::{DFSchema, ScalarValue};
use datafusion::logical_expr::{BinaryExpr, Expr, ExprSchemable, Operator};
use sightline_passes::walk::Walk;

/// Functions that return a value for every input.
const TOTAL_FUNCTIONS: [&str; 9] =
    ["btrim", "coalesce", "lower", "ltrim", "nullif", "rtrim", "starts_with", "text (bpchar)", "upper"];

/// Whether the value depends only on the row, and the expression can be part of a join condition.
pub(crate) fn is_movable(expr: &Expr) -> bool {
    let is_bound = |expr: &Expr| {
        Ok(match expr {
            Expr::ScalarFunction(call) => call.func.as_async().is_some() || expr.is_volatile_node(),
            Expr::ScalarSubquery(_)
            | Expr::InSubquery(_)
            | Expr::Exists(_)
            | Expr::SetComparison(_)
            | Expr::OuterReferenceColumn(..) => true,
            _ => false,
        })
    };
    expr.exists(is_bound).is_ok_and(|found| !found)
}

/// Whether some row may make the expression raise an error. Such an expression must not see more rows than it did.
pub(crate) fn may_fail(expr: &Expr, schema: &DFSchema) -> bool {
    let is_exact = |expr: &Expr| expr.get_type(schema).is_ok_and(|ty| ty.is_integer() || ty.is_decimal());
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
        Expr::Like(like) => like.pattern.as_literal().is_some(),
        // A result with fewer than the maximum number of digits has room for every value.
        Expr::BinaryExpr(BinaryExpr { op: Operator::Plus | Operator::Minus | Operator::Multiply, .. }) => {
            matches!(expr.get_type(schema), Ok(DataType::Decimal128(digits, _)) if digits < DECIMAL128_MAX_PRECISION)
        }
        Expr::BinaryExpr(binary) => is_comparison(binary.op) || binary.op.is_logic_operator(),
        Expr::Cast(cast) => cast.expr.get_type(schema).is_ok_and(|from| is_widening(&from, cast.field.data_type())),
        Expr::ScalarFunction(call) => match (call.name(), &call.args[..]) {
            ("numeric" | "numeric *" | "numeric_key", args) => args.iter().all(is_exact),
            ("numeric /", [dividend, Expr::Literal(divisor, _)]) => is_exact(dividend) && is_nonzero(divisor),
            (name, _) => TOTAL_FUNCTIONS.contains(&name),
        },
        _ => false,
    };
    expr.exists(|expr| Ok(!is_total(expr))).unwrap_or(true)
}

fn is_nonzero(value: &ScalarValue) -> bool {
    match value {
        ScalarValue::Int32(Some(value)) => *value != 0,
        ScalarValue::Int64(Some(value)) => *value != 0,
        ScalarValue::Decimal128(Some(value), ..) => *value != 0,
        _ => false,
    }
}

fn is_comparison(op: Operator) -> bool {
    use Operator::{Eq, Gt, GtEq, IsDistinctFrom, IsNotDistinctFrom, Lt, LtEq, NotEq};
    matches!(op, Eq | NotEq | Lt | LtEq | Gt | GtEq | IsDistinctFrom | IsNotDistinctFrom)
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

/// Whether two values of the type are equal exactly if their bytes are. Floats have two zeros and many NaNs.
pub(crate) fn has_plain_equality(ty: &DataType) -> bool {
    ty.is_integer()
        || ty.is_string()
        || matches!(
            ty,
            DataType::Boolean
                | DataType::Date32
                | DataType::Timestamp(..)
                | DataType::Decimal128(..)
                | DataType::FixedSizeBinary(_)
        )
}

pub(crate) fn strip_aliases(mut expr: &Expr) -> &Expr {
    while let Expr::Alias(alias) = expr {
        expr = &alias.expr;
    }
    expr
}
