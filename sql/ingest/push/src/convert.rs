//! Converts numbers for a column of another numeric type, if it holds them exactly.

use arrow::array::{Array, AsArray};
use arrow::datatypes::{Decimal128Type, Float64Type, Int64Type};
use sightline_types::codec::Style;
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::batch::Column;

/// The type in which a batch has the values for a column. Storing them may still fail for their size.
pub(crate) fn find_carrier(column: &SqlType) -> SqlType {
    match column.base() {
        SqlType::Real => SqlType::Double,
        SqlType::SmallInt | SqlType::Integer => SqlType::BigInt,
        SqlType::Varchar(_) => SqlType::Text,
        other => other.clone(),
    }
}

pub(crate) fn is_number(carrier: &SqlType) -> bool {
    matches!(carrier, SqlType::Double | SqlType::BigInt | SqlType::Numeric(_))
}

/// Returns the numbers in the carrier of `to`, with NULL for those that would change.
pub(crate) fn convert_numbers(column: &Column, to: &SqlType) -> Result<Column> {
    let (values, ty, style) = (&column.values, find_carrier(to), Style::default());
    let mut builder = ColumnBuilder::with_capacity(&ty, values.len());
    for row in 0..values.len() {
        let text = values.is_valid(row).then(|| match column.ty {
            SqlType::Double => format_float(values.as_primitive::<Float64Type>().value(row), to),
            SqlType::BigInt => format_integer(values.as_primitive::<Int64Type>().value(row).into(), to),
            _ => format_integer(values.as_primitive::<Decimal128Type>().value(row), to),
        });
        // A builder of numbers is unchanged after an error.
        if text.flatten().is_none_or(|text| builder.append_text(&text, &style).is_err()) {
            builder.append_null();
        }
    }
    Ok(Column { name: column.name.clone(), ty, values: builder.finish()? })
}

fn format_integer(number: i128, to: &SqlType) -> Option<String> {
    let is_exact = match to.base() {
        SqlType::Real => number as f32 as i128 == number,
        SqlType::Double => number as f64 as i128 == number,
        _ => true,
    };
    is_exact.then(|| number.to_string())
}

fn format_float(number: f64, to: &SqlType) -> Option<String> {
    let text = number.to_string();
    let decimals = text.split_once('.').map_or(0, |(_, fraction)| fraction.len() as i64);
    // A larger float may have lost digits when it was parsed.
    let has_all_digits = number.abs() < (1_u64 << f64::MANTISSA_DIGITS) as f64;
    let is_exact = match to.base() {
        SqlType::Numeric(None) => true,
        SqlType::Numeric(Some((_, scale))) => has_all_digits && decimals <= i64::from(*scale),
        _ => has_all_digits,
    };
    is_exact.then_some(text)
}
