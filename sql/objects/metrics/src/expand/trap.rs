//! Errors that are raised only if a plan runs, and reads the value or row in question.

use std::sync::Arc;

use arrow::array::ArrayRef;
use arrow::datatypes::FieldRef;
use datafusion::common::Result;
use datafusion::logical_expr::{Expr, Filter, LogicalPlan, lit};
use sightline_functions::error::to_datafusion;
use sightline_passes::inline_udf::Kernel;
use sightline_types::error::Error;
use sightline_types::sql_type::SqlType;

/// An expression over `rows` that fails. The optimizer removes a column that nothing reads.
pub(super) fn refuse_value(rows: &LogicalPlan, field: FieldRef, error: Error) -> Expr {
    // A call of constants would be evaluated while it is planned.
    let argument = rows.schema().columns().into_iter().next().map_or_else(|| lit(true), Expr::Column);
    let name = format!("refused {}", field.name());
    let refuse = move |_: &[ArrayRef]| -> Result<ArrayRef> { Err(to_datafusion(error.again())) };
    Kernel::call(&name, field, vec![argument], Arc::new(refuse))
}

pub(super) fn refuse_rows(rows: Arc<LogicalPlan>, error: Error) -> Result<LogicalPlan> {
    Filter::try_new(refuse_value(&rows, SqlType::Boolean.field_ref("rows"), error), rows).map(LogicalPlan::Filter)
}
