//! Evaluates a computation over a batch so that a bad value affects only its own row.

use arrow::array::{ArrayRef, RecordBatch, new_empty_array, new_null_array};
use arrow::compute::concat;
use arrow::datatypes::DataType;
use datafusion::physical_plan::PhysicalExpr;
use sightline_context::error::from_datafusion;
use sightline_functions::numeric::cast_array;
use sightline_types::error::{Error, Result};

/// Whether a value has caused the error, as opposed to a limit or a wrong statement.
pub(crate) fn is_data_error(error: &Error) -> bool {
    let code = error.code();
    // As in PostgreSQL, a numeric NaN or infinity in a cast to an integer is an unsupported feature.
    let is_not_finite = code.as_str() == "0A000" && error.message().starts_with("cannot convert ");
    code.as_str().starts_with("22") || code.as_str().starts_with("23") || is_not_finite
}

/// Returns the values of an expression as an array of type `ty`.
pub(crate) fn evaluate_as(expr: &dyn PhysicalExpr, rows: &RecordBatch, ty: &DataType) -> Result<ArrayRef> {
    let values = expr.evaluate(rows).and_then(|value| value.into_array(rows.num_rows())).map_err(from_datafusion)?;
    match values.data_type() {
        given if given == ty => Ok(values),
        DataType::Null => Ok(new_null_array(ty, values.len())),
        _ => cast_array(&values, ty).map_err(from_datafusion),
    }
}

/// Returns the values of `compute`, with NULL for each row that has a data error. `report` gets those rows in order.
/// A batch without errors is computed once; any other is halved until the bad rows stand alone.
pub(crate) fn isolate_errors(
    rows: &RecordBatch,
    ty: &DataType,
    compute: &dyn Fn(&RecordBatch) -> Result<ArrayRef>,
    report: &mut dyn FnMut(usize, Error),
) -> Result<ArrayRef> {
    if rows.num_rows() == 0 {
        return Ok(new_empty_array(ty));
    }
    let (mut pieces, mut pending) = (Vec::new(), vec![(0, rows.num_rows())]);
    while let Some((start, count)) = pending.pop() {
        match compute(&rows.slice(start, count)) {
            Ok(values) => pieces.push(values),
            Err(error) if !is_data_error(&error) => return Err(error),
            Err(error) if count == 1 => {
                report(start, error);
                pieces.push(new_null_array(ty, 1));
            }
            Err(_) => pending.extend([(start + count / 2, count - count / 2), (start, count / 2)]),
        }
    }
    Ok(concat(&Vec::from_iter(pieces.iter().map(|piece| piece.as_ref())))?)
}
