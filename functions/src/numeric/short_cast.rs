//! Fast paths for casts to and from decimals whose values fit 64 bits. They decline a batch that may need an error.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Decimal128Array, Int64Array};
use arrow::compute::{CastOptions, cast, cast_with_options};
use arrow::datatypes::{DataType, Float32Type, Float64Type, Int64Type};
use datafusion_common::Result;
use sightline_numeric::Numeric;

use super::map;
use super::scaled::{Rounding, drop_digits, encode_scaled, round_numerics};
use crate::error::refused;
use crate::simd::map_values;

/// A cast first rounds a double to 15 digits, and a real to 6. That changes a value by less than this fraction.
const DOUBLE_ERROR: f64 = 6e-15;
const REAL_ERROR: f64 = 6e-6;
/// Stands for a value that floating-point arithmetic cannot round.
const UNDECIDED: i64 = i64::MIN;
/// Adding this leaves the nearest integer in the low bits of a double.
const ROUNDER: f64 = 6_755_399_441_055_744.0;

pub(super) fn cast_to_short_decimals(array: &ArrayRef, to: &DataType) -> Option<ArrayRef> {
    let DataType::Decimal128(precision, scale) = *to else { return None };
    let scale = u32::try_from(scale).ok()?;
    let widen = |values: &[i64], factor: i64| values.iter().map(|v| i128::from(*v) * i128::from(factor)).collect();
    let values: Vec<i128> = match *array.data_type() {
        DataType::Float64 => {
            let values = array.as_primitive::<Float64Type>().values();
            widen(&round_floats(array, values, scale, DOUBLE_ERROR, Numeric::of_f64)?, 1)
        }
        DataType::Float32 => {
            let values = array.as_primitive::<Float32Type>().values();
            widen(&round_floats(array, values, scale, REAL_ERROR, Numeric::of_f32)?, 1)
        }
        DataType::Int16 | DataType::Int32 | DataType::Int64 => {
            let integers = cast(array, &DataType::Int64).ok()?;
            widen(integers.as_primitive::<Int64Type>().values(), 10_i64.checked_pow(scale)?)
        }
        DataType::Decimal128(_, own) => {
            let own = u32::try_from(own).ok()?;
            let rounded = drop_digits(array, own.saturating_sub(scale), Rounding::Nearest)?;
            widen(rounded.values(), 10_i64.checked_pow(scale.saturating_sub(own))?)
        }
        _ => widen(round_numerics(array, u16::try_from(scale).ok()?, Rounding::Nearest)?.values(), 1),
    };
    let limit = 10_u128.pow(precision.into());
    let fits = values.iter().fold(true, |fits, value| fits & (value.unsigned_abs() < limit));
    fits.then(|| Arc::new(Decimal128Array::new(values.into(), array.nulls().cloned()).with_data_type(to.clone())) as _)
}

/// The values times 10 to the power of `scale`, rounded. Those within `error` of a half go through `to_numeric`.
fn round_floats<T: Copy + Into<f64>>(
    array: &ArrayRef,
    values: &[T],
    scale: u32,
    error: f64,
    to_numeric: impl Fn(T) -> Numeric,
) -> Option<Vec<i64>> {
    let factor = 10_i64.checked_pow(scale)? as f64;
    let mut rounded = map_values(
        values,
        #[inline(always)]
        |value| {
            let scaled = value.into() * factor;
            let shifted = scaled + ROUNDER;
            let is_clear = (scaled - (shifted - ROUNDER)).abs() + scaled.abs() * error < 0.5;
            if is_clear { shifted.to_bits().wrapping_sub(ROUNDER.to_bits()).cast_signed() } else { UNDECIDED }
        },
    );
    for (row, slot) in rounded.iter_mut().enumerate().filter(|(_, slot)| **slot == UNDECIDED) {
        *slot = match array.is_valid(row) {
            true => to_numeric(values[row]).decimal()?.scaled(scale as i32)?.try_into().ok()?,
            false => 0,
        };
    }
    Some(rounded)
}

/// `round(doubles::numeric, places)`.
///
/// # Errors
/// None in fact: no double has too many digits.
pub fn round_doubles(array: &ArrayRef, places: u16) -> Result<ArrayRef> {
    let values = array.as_primitive::<Float64Type>().values();
    if let Some(rounded) = round_floats(array, values, places.into(), DOUBLE_ERROR, Numeric::of_f64) {
        return Ok(encode_scaled(&Int64Array::new(rounded.into(), array.nulls().cloned()), places));
    }
    let round = |row: usize| Numeric::of_f64(values[row]).round(places.into()).map(Some).map_err(refused);
    map(std::slice::from_ref(array), array.len(), round)
}

pub(super) fn cast_to_integers(array: &ArrayRef, to: &DataType) -> Option<ArrayRef> {
    let rounded = match array.data_type() {
        _ if !to.is_signed_integer() => return None,
        DataType::Decimal128(_, scale) => drop_digits(array, u32::try_from(*scale).ok()?, Rounding::Nearest)?,
        _ => round_numerics(array, 0, Rounding::Nearest)?,
    };
    cast_with_options(&rounded, to, &CastOptions { safe: false, ..CastOptions::default() }).ok()
}
