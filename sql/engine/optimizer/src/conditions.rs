//! Decides whether an expression may be evaluated in another place of a plan.

use arrow::datatypes::DataType;
use datafusion::logical_expr::Expr;
pub(crate) use sightline_passes::fallible::may_fail;
use sightline_passes::walk::Walk;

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
