//! Conversions between SQL values and the numbers and strings that models work with.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, FixedSizeBinaryArray, Float64Array, StringViewArray};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Float64Type};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use uuid::Uuid;

use crate::stored::ValueKind;

/// The kind that holds the values of a type; none if models cannot use it.
pub(crate) fn classify_type(ty: &SqlType) -> Option<ValueKind> {
    match ty {
        SqlType::Boolean => Some(ValueKind::Boolean),
        SqlType::SmallInt | SqlType::Integer | SqlType::BigInt => Some(ValueKind::Integer),
        SqlType::Real | SqlType::Double | SqlType::Numeric(_) => Some(ValueKind::Number),
        SqlType::Text | SqlType::Varchar(_) | SqlType::Char(_) | SqlType::Name | SqlType::Enum(_) => {
            Some(ValueKind::Text)
        }
        SqlType::Uuid => Some(ValueKind::Uuid),
        SqlType::Domain(domain) => classify_type(&domain.base),
        _ => None,
    }
}

/// Converts numbers and booleans.
pub(crate) fn to_numbers(array: &ArrayRef) -> Result<Float64Array> {
    Ok(cast(array, &DataType::Float64)?.as_primitive::<Float64Type>().clone())
}

/// Converts classes, categories and keys.
pub(crate) fn to_strings(array: &ArrayRef) -> Result<StringViewArray> {
    match array.as_fixed_size_binary_opt() {
        Some(uuids) => Ok(uuids.iter().map(|bytes| Some(Uuid::from_slice(bytes?).ok()?.to_string())).collect()),
        None => Ok(cast(array, &DataType::Utf8View)?.as_string_view().clone()),
    }
}

/// The inverse of [`to_strings`].
pub(crate) fn from_strings(strings: &StringViewArray, kind: ValueKind) -> Result<ArrayRef> {
    if kind != ValueKind::Uuid {
        return Ok(cast(strings, &kind.sql_type().arrow())?);
    }
    let uuids = strings.iter().map(|text| Uuid::parse_str(text?).ok().map(Uuid::into_bytes));
    Ok(Arc::new(FixedSizeBinaryArray::try_from_sparse_iter_with_size(uuids, 16)?))
}

pub(crate) fn invalid_parameter(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

pub(crate) fn out_of_range(message: impl Into<String>) -> Error {
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message)
}
