//! The relation functions that summarise the columns of a query.

mod correlations;
mod describe;
mod ols;

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Float64Array, RecordBatch};
use arrow::datatypes::Float64Type;
use datafusion::logical_expr::{Expr, LogicalPlan};
use sightline_context::registry::Registry;
use sightline_passes::walk::copy_expr;
use sightline_plan::relation_function::{Input, RelationCall, cast_to};
use sightline_syntax::column_names::unhide;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

/// The work of `correlations` and `ols` for each row grows with the square of this.
const COLUMNS_MAX: usize = 200;

pub(crate) fn register(registry: &mut Registry) {
    describe::register(registry);
    correlations::register(registry);
    ols::register(registry);
}

/// A column of the query, or an expression over its columns.
struct Variable {
    name: String,
    expr: Expr,
    ty: SqlType,
}

impl Variable {
    fn is_number(&self) -> bool {
        let ty = self.ty.base();
        matches!(ty, SqlType::SmallInt | SqlType::Integer | SqlType::BigInt)
            || matches!(ty, SqlType::Real | SqlType::Double | SqlType::Numeric(_))
    }

    /// Its values as doubles, if it is a number or a boolean.
    fn cast_to_double(&self) -> Option<Expr> {
        let number = match self.ty.base() {
            SqlType::Boolean => cast_to(copy_expr(&self.expr), &SqlType::Integer),
            _ if self.is_number() => copy_expr(&self.expr),
            _ => return None,
        };
        Some(cast_to(number, &SqlType::Double))
    }
}

fn list_variables(query: &LogicalPlan) -> Vec<Variable> {
    let columns = query.schema().columns().into_iter().zip(query.schema().fields());
    let variables = columns.map(|(column, field)| Variable {
        name: unhide(field.name()).to_string(),
        expr: Expr::Column(column),
        ty: SqlType::of_field(field),
    });
    variables.collect()
}

fn check_width(call: &RelationCall<'_>, columns: usize) -> Result<()> {
    match columns {
        0 => Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            format!("the query of {} has no usable column", call.name()),
        )),
        1..=COLUMNS_MAX => Ok(()),
        _ => {
            Err(Error::new(SqlState::TOO_MANY_COLUMNS, format!("{} takes at most {COLUMNS_MAX} columns", call.name())))
        }
    }
}

/// An input whose columns are called `c0`, `c1` and so on.
fn number_columns(query: LogicalPlan, columns: Vec<Expr>) -> Input {
    Input::new(query, columns.into_iter().enumerate().map(|(n, expr)| (format!("c{n}"), expr)))
}

/// The values of columns of doubles, with NaN for NULL.
fn read_columns(batch: &RecordBatch) -> Vec<Vec<f64>> {
    let read = |column: &ArrayRef| -> Vec<f64> {
        column.as_primitive::<Float64Type>().iter().map(|value| value.unwrap_or(f64::NAN)).collect()
    };
    batch.columns().iter().map(read).collect()
}

/// What is not finite is undefined, and becomes NULL.
fn collect_finite(values: impl IntoIterator<Item = f64>) -> ArrayRef {
    Arc::new(Float64Array::from_iter(values.into_iter().map(|value| value.is_finite().then_some(value))))
}
