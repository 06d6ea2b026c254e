//! Expands the constant arguments of a function to arrays. A constant array of 100 kB would become 800 MB for one batch, so a call
//! with large constants is evaluated a few rows at a time.

use arrow::array::ArrayRef;
use arrow::compute::concat;
use datafusion_common::{Result, ScalarValue};
use datafusion_expr::ColumnarValue;

use crate::aggregate::size::{copied_bytes, shared_bytes};
use crate::check_batch;
use crate::interrupt::check_stop;

/// The most bytes of expanded constants for one call, unless a single row needs more.
const EXPANDED_BYTES_MAX: usize = 4 << 20;

/// Calls a function with arrays and their length, and returns its result for `rows` rows.
///
/// # Errors
/// Those of the function; 53200 if the result is too large for one batch.
pub fn call_with_arrays(
    args: &[ColumnarValue],
    rows: usize,
    function: &dyn Fn(Vec<ArrayRef>, usize) -> Result<ArrayRef>,
) -> Result<ArrayRef> {
    check_stop()?;
    let step = (EXPANDED_BYTES_MAX / args.iter().map(constant_bytes).sum::<usize>().max(1)).max(1);
    if rows <= step {
        return function(args.iter().map(|arg| arg.to_array(rows)).collect::<Result<_>>()?, rows);
    }
    let expand = |arg: &ColumnarValue| match arg {
        ColumnarValue::Scalar(value) => value.to_array_of_size(step),
        ColumnarValue::Array(array) => Ok(array.clone()),
    };
    let expanded = args.iter().map(expand).collect::<Result<Vec<_>>>()?;
    let (mut results, mut bytes) = (Vec::new(), 0);
    for start in (0..rows).step_by(step) {
        check_stop()?;
        let count = step.min(rows - start);
        let slice = |(arg, array): (&ColumnarValue, &ArrayRef)| match arg {
            ColumnarValue::Scalar(_) => array.slice(0, count),
            ColumnarValue::Array(_) => array.slice(start, count),
        };
        let result = function(args.iter().zip(&expanded).map(slice).collect(), count)?;
        bytes += copied_bytes(&result) + shared_bytes(&result);
        check_batch(bytes)?;
        results.push(result);
    }
    Ok(concat(&results.iter().map(AsRef::as_ref).collect::<Vec<_>>())?)
}

/// The bytes that are copied for each row. Views share their text.
fn constant_bytes(arg: &ColumnarValue) -> usize {
    match arg {
        ColumnarValue::Scalar(ScalarValue::List(list)) => copied_bytes(list.as_ref()),
        ColumnarValue::Scalar(ScalarValue::Struct(row)) => copied_bytes(row.as_ref()),
        ColumnarValue::Scalar(ScalarValue::Utf8(Some(text))) => text.len(),
        ColumnarValue::Scalar(ScalarValue::Binary(Some(bytes)) | ScalarValue::LargeBinary(Some(bytes))) => bytes.len(),
        _ => 0,
    }
}
