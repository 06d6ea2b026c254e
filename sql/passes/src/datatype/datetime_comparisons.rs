//! Comparisons between `date`, `timestamp` and `timestamptz` in the forms that the operator planner does not see.
//!
//! DataFusion would compare a date with a `timestamptz` in UTC and in nanoseconds, so `at BETWEEN date '2024-01-01' AND …`
//! would ignore the session's time zone, and overflow after the year 2262.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::{Column, DFSchema, Result};
use datafusion::logical_expr::expr::InSubquery;
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlanBuilder, cast};
use sightline_types::sql_type::SqlType;

use super::datetime_casts::compared;
use super::datetime_operators::compares;

/// Casts the operands of one comparison to the widest of their types.
pub(crate) fn unify_operands(mut expr: Expr, schema: &DFSchema) -> Result<Expr> {
    match &mut expr {
        Expr::BinaryExpr(binary) if compares(binary.op) => {
            widen_all(vec![binary.left.as_mut(), binary.right.as_mut()], schema);
        }
        Expr::Between(test) => {
            widen_all(vec![test.expr.as_mut(), test.low.as_mut(), test.high.as_mut()], schema);
        }
        Expr::Case(case) => {
            if let Some(operand) = case.expr.as_deref_mut() {
                let tests = case.when_then_expr.iter_mut().map(|(when, _)| when.as_mut());
                widen_all(std::iter::once(operand).chain(tests).collect(), schema);
            }
        }
        Expr::ScalarFunction(call) if call.name() == "nullif" && call.args.len() == 2 => {
            // The result has the type of the first argument.
            let first = call.args[0].get_type(schema);
            if let (true, Ok(first)) = (widen_all(call.args.iter_mut().collect(), schema), first) {
                return Ok(cast(expr, first));
            }
        }
        Expr::InSubquery(test) => widen_subquery(test, schema)?,
        _ => {}
    }
    Ok(expr)
}

fn is_datetime(ty: &DataType) -> bool {
    matches!(ty, DataType::Date32 | DataType::Timestamp(..))
}

/// Returns none unless the types include two different ones of the three.
fn find_widest(types: &[DataType]) -> Option<SqlType> {
    let mut datetimes = types.iter().filter(|ty| is_datetime(ty));
    let first = datetimes.next()?;
    let is_zoned = types.iter().any(|ty| matches!(ty, DataType::Timestamp(_, Some(_))));
    datetimes.any(|ty| ty != first).then_some(if is_zoned { SqlType::TimestampTz } else { SqlType::Timestamp })
}

/// Returns whether it cast anything.
fn widen_all(operands: Vec<&mut Expr>, schema: &DFSchema) -> bool {
    let find_type = |operand: &&mut Expr| operand.get_type(schema).unwrap_or(DataType::Null);
    if !operands.first().is_some_and(|first| is_datetime(&find_type(first))) {
        return false;
    }
    let types = operands.iter().map(find_type).collect::<Vec<_>>();
    let Some(widest) = find_widest(&types) else { return false };
    for (operand, ty) in operands.into_iter().zip(&types).filter(|(_, ty)| is_datetime(ty)) {
        *operand = compared(std::mem::take(operand), ty, &widest);
    }
    true
}

fn widen_subquery(test: &mut InSubquery, schema: &DFSchema) -> Result<()> {
    let inner = test.subquery.subquery.schema().clone();
    let (Ok(left), Some(right)) = (test.expr.get_type(schema), inner.fields().first()) else { return Ok(()) };
    let Some(widest) = find_widest(&[left.clone(), right.data_type().clone()]) else { return Ok(()) };
    *test.expr = compared(std::mem::take(test.expr.as_mut()), &left, &widest);
    if *right.data_type() != widest.arrow() {
        let item = compared(Expr::Column(Column::from(inner.qualified_field(0))), right.data_type(), &widest);
        let items = LogicalPlanBuilder::from(test.subquery.subquery.as_ref().clone());
        test.subquery.subquery = Arc::new(items.project(vec![item.alias(right.name())])?.build()?);
    }
    Ok(())
}
