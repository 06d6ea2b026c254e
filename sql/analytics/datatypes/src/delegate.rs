//! Calls a function of the standard types from an overload.

use std::sync::Arc;

use arrow::array::ArrayRef;
use arrow::datatypes::Field;
use datafusion::logical_expr::{ColumnarValue, ScalarFunctionArgs};
use datafusion::scalar::ScalarValue;
use sightline_context::error::from_datafusion;
use sightline_passes::overload::Call;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

/// An argument of a call, unchanged.
pub(crate) fn pass_argument(call: &Call, n: usize) -> Result<ColumnarValue> {
    Ok(match call.is_constant(n) {
        true => ColumnarValue::Scalar(ScalarValue::try_from_array(call.array(n), 0).map_err(from_datafusion)?),
        false => ColumnarValue::Array(call.array(n).clone()),
    })
}

/// Runs a function of `sightline_functions` that does not depend on the session.
pub(crate) fn call_builtin(name: &str, args: Vec<ColumnarValue>, rows: usize, result: &SqlType) -> Result<ArrayRef> {
    let function = sightline_functions::scalar(name).ok_or_else(|| Error::internal(format!("no function {name}")))?;
    let arg_fields = args.iter().map(|argument| Arc::new(Field::new("", argument.data_type(), true))).collect();
    let return_field = result.field_ref("");
    let call = ScalarFunctionArgs { args, arg_fields, number_rows: rows, return_field, config_options: Arc::default() };
    function.invoke_with_args(call).and_then(|values| values.into_array(rows)).map_err(from_datafusion)
}
