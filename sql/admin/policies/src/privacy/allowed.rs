//! The expressions that may run on private rows. Any other could reveal a row by an error, a side effect or its running time.
//!
//! Unlike the rule of a barrier, this one sees expressions before their types are resolved and their constants are folded.

use arrow::datatypes::{DataType, Field};
use datafusion::common::DFSchema;
use datafusion::logical_expr::{Expr, ExprSchemable, Operator};
use sightline_context::routine::BoundCall;
use sightline_functions::comparable::is_plain;
use sightline_passes::coerce::unknown_literals::BESIDE;
use sightline_passes::inline_udf::Kernel;
use sightline_passes::walk::Walk;
use sightline_types::sql_type::SqlType;

/// Whether it has one value for the whole query.
pub(super) fn is_constant(expr: &Expr) -> bool {
    let varies = |part: &Expr| {
        Ok(match part {
            // A user's function may have state, whatever it declares.
            Expr::ScalarFunction(call) => call.func.as_async().is_some() || BoundCall::decode(call.name()).is_some(),
            Expr::Literal(..)
            | Expr::Placeholder(_)
            | Expr::Alias(_)
            | Expr::BinaryExpr(_)
            | Expr::Cast(_)
            | Expr::Negative(_)
            | Expr::Case(_)
            | Expr::Not(_)
            | Expr::IsNull(_)
            | Expr::IsNotNull(_) => false,
            _ => true,
        })
    };
    !expr.is_volatile() && !expr.exists(varies).unwrap_or(true)
}

/// Whether it is a constant, or a column under conversions that do not fail.
pub(super) fn is_operand(mut expr: &Expr, schema: &DFSchema) -> bool {
    loop {
        expr = match expr {
            Expr::Column(_) => return true,
            Expr::Alias(alias) => &alias.expr,
            Expr::Cast(cast) if cast.expr.get_type(schema).is_ok_and(|from| is_safe_cast(&from, &cast.field)) => {
                &cast.expr
            }
            Expr::ScalarFunction(call) => match (call.name(), &call.args[..]) {
                ("date_trunc", [unit, time, zone @ ..]) if is_constant(unit) && zone.iter().all(is_constant) => time,
                // The planner adds these around literals, casts and numerics.
                (BESIDE | "explicit", [value, constant]) if is_constant(constant) => value,
                ("numeric_key" | "numeric_key_of_number" | "float8", [number]) if call.func.inner().is::<Kernel>() => {
                    number
                }
                _ => return is_constant(expr),
            },
            _ => return is_constant(expr),
        };
    }
}

fn is_safe_cast(from: &DataType, to: &Field) -> bool {
    let digits = match from {
        DataType::Int16 => 5,
        DataType::Int32 => 10,
        DataType::Int64 => 19,
        _ => i32::MAX,
    };
    match (SqlType::of_field(to), to.data_type()) {
        (SqlType::Integer, _) => digits <= 10,
        (SqlType::BigInt | SqlType::Real, _) => digits <= 19,
        (SqlType::Numeric(_), DataType::Decimal128(precision, scale)) => {
            digits <= i32::from(*precision) - i32::from(*scale)
        }
        (SqlType::Double, _) => from.is_numeric(),
        (SqlType::Date | SqlType::Timestamp | SqlType::TimestampTz, _) => {
            matches!(from, DataType::Date32 | DataType::Timestamp(..))
        }
        (SqlType::Text | SqlType::Varchar(None), _) => matches!(from, DataType::Utf8 | DataType::Utf8View),
        _ => false,
    }
}

/// Whether it only compares operands.
pub(super) fn is_condition(condition: &Expr, schema: &DFSchema) -> bool {
    use Operator::{And, Eq, Gt, GtEq, IsDistinctFrom, IsNotDistinctFrom, Lt, LtEq, NotEq, Or};
    let (mut pending, mut operands) = (vec![condition], Vec::<&Expr>::new());
    while let Some(condition) = pending.pop() {
        match condition {
            Expr::BinaryExpr(binary) => match binary.op {
                And | Or => pending.extend([&*binary.left, &*binary.right]),
                Eq | NotEq | Lt | LtEq | Gt | GtEq | IsDistinctFrom | IsNotDistinctFrom => {
                    operands.extend([&*binary.left, &*binary.right])
                }
                _ => operands.push(condition),
            },
            Expr::Not(inner)
            | Expr::IsTrue(inner)
            | Expr::IsNotTrue(inner)
            | Expr::IsFalse(inner)
            | Expr::IsNotFalse(inner)
            | Expr::IsNull(inner)
            | Expr::IsNotNull(inner) => pending.push(inner),
            Expr::InList(list) if list.list.iter().all(is_constant) => operands.push(&list.expr),
            Expr::ScalarFunction(call)
                if let ("any_eq" | "all_ne", [item, array]) = (call.name(), &call.args[..])
                    && is_constant(array) =>
            {
                operands.push(item)
            }
            other => operands.push(other),
        }
    }
    operands.into_iter().all(|operand| is_operand(operand, schema))
}

/// Whether equal values have the same bytes. Otherwise a group's key, such as 1.0 or 1.00, would be one person's spelling.
pub(super) fn is_key_type(field: &Field) -> bool {
    !field.data_type().is_nested() && (is_plain(field) || matches!(SqlType::of_field(field), SqlType::Char(_)))
}
