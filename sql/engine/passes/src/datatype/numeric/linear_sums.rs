//! `sum(x + 1), sum(x + 2) …`: one sum of x and one count of it, for all of them.
//!
//! PostgreSQL adds to each row, and says so where a row leaves its type. So only sums that no row can leave are taken apart.

use arrow::datatypes::DataType;
use datafusion::common::DFSchema;
use datafusion::logical_expr::{BinaryExpr, Expr, ExprSchemable, Operator, lit};
use datafusion::scalar::ScalarValue;

use super::operator::unaliased;

/// What can be added to any `smallint`, or taken from it, without leaving `integer`.
const ROOM: u64 = (1 << 31) - (1 << 15);

/// A value with a constant added.
pub(super) struct Shifted {
    pub(super) value: Expr,
    by: i64,
}

impl Shifted {
    /// Of a `smallint` and an `integer`, as long as their sum is an `integer` for any value.
    pub(super) fn of(arg: &Expr, schema: &DFSchema) -> Option<Shifted> {
        let Expr::BinaryExpr(BinaryExpr { left, op, right }) = arg else { return None };
        let (value, by) = match (op, constant(left), constant(right)) {
            (Operator::Plus, None, Some(by)) => (left, by),
            (Operator::Plus, Some(by), None) => (right, by),
            (Operator::Minus, None, Some(by)) => (left, by.checked_neg()?),
            _ => return None,
        };
        let types = (value.get_type(schema).ok()?, arg.get_type(schema).ok()?);
        let fits = types == (DataType::Int16, DataType::Int32) && by.unsigned_abs() <= ROOM;
        (fits && !value.is_volatile()).then(|| Shifted { value: value.as_ref().clone(), by })
    }

    /// The sum of all, by the sum and the number of the values.
    pub(super) fn total(&self, sum: Expr, count: Expr) -> Expr {
        sum + lit(self.by) * count
    }
}

/// An `integer` that is written down.
fn constant(expr: &Expr) -> Option<i64> {
    match unaliased(expr) {
        Expr::Literal(ScalarValue::Int32(Some(n)), _) => Some(i64::from(*n)),
        Expr::Literal(ScalarValue::Int64(Some(n)), _) => Some(*n),
        _ => None,
    }
}
