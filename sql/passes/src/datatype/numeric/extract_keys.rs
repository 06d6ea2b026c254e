//! Groups by fields of times: `extract(year from t)` is a numeric, but groups of integers are found faster than those of
//! numerics.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::{Column, DFSchema, Result};
use datafusion::logical_expr::logical_plan::{Projection, SubqueryAlias};
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlan};
use sightline_functions::numeric::NUMERIC;
use sightline_functions::scalar;
use sightline_functions::time::date_part;

use super::call;

/// The field as an integer, if it is a whole one of a date or a timestamp.
pub(super) fn whole(expr: &Expr, schema: &DFSchema) -> Option<Expr> {
    let Expr::ScalarFunction(call) = expr.clone().unalias() else { return None };
    let ("extract", [Expr::Literal(field, _), time]) = (call.func.name(), call.args.as_slice()) else { return None };
    let known = field.try_as_str().flatten().is_some_and(date_part::is_whole);
    let moment = matches!(time.get_type(schema), Ok(DataType::Timestamp(..) | DataType::Date32));
    let whole = scalar(date_part::WHOLE).filter(|_| known && moment)?;
    Some(whole.call(call.args))
}

/// The numeric that such an integer stands for.
pub(super) fn numeric(whole: Expr) -> Expr {
    call("numeric_of_field", NUMERIC, vec![whole], Arc::new(|arrays| date_part::numerics_of_wholes(&arrays[0])))
}

/// A subquery that computes a field as one of its columns, with the integer behind them all.
///
/// # Errors
/// Those of DataFusion for a plan that is none.
pub(super) fn beside(plan: &LogicalPlan, column: &Column, name: &str) -> Result<Option<LogicalPlan>> {
    let at = plan.schema().index_of_column(column)?;
    match plan {
        LogicalPlan::SubqueryAlias(alias) => {
            let inner = Column::from(alias.input.schema().qualified_field(at));
            let Some(found) = beside(&alias.input, &inner, name)? else { return Ok(None) };
            let named = SubqueryAlias::try_new(Arc::new(found), alias.alias.clone())?;
            Ok(Some(LogicalPlan::SubqueryAlias(named)))
        }
        LogicalPlan::Projection(projection) => {
            let Some(given) = projection.expr.get(at) else { return Ok(None) };
            let (field, input) = match given.clone().unalias() {
                Expr::Column(inner) => match beside(&projection.input, &inner, name)? {
                    Some(found) => (Expr::Column(last(&found)), Arc::new(found)),
                    None => return Ok(None),
                },
                other => match whole(&other, projection.input.schema()) {
                    Some(field) => (field.alias(name), projection.input.clone()),
                    None => return Ok(None),
                },
            };
            let exprs = projection.expr.iter().cloned().chain([field]).collect();
            Ok(Some(LogicalPlan::Projection(Projection::try_new(exprs, input)?)))
        }
        _ => Ok(None),
    }
}

/// The last column of a plan that has one.
pub(super) fn last(plan: &LogicalPlan) -> Column {
    let schema = plan.schema();
    Column::from(schema.qualified_field(schema.fields().len() - 1))
}
