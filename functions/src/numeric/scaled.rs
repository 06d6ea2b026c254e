//! Numerics that are 64-bit integers with one scale, computed without a `Numeric` for each row.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Int64Array, LargeBinaryArray};
use arrow::buffer::OffsetBuffer;
use arrow::datatypes::Decimal128Type;
use sightline_numeric::bytes;

use super::Numbers;

/// The numerics `value / 10^scale`.
pub(crate) fn encode_scaled(values: &Int64Array, scale: u16) -> ArrayRef {
    let (mut encoded, mut offsets) = (Vec::with_capacity(values.len() * 8), Vec::with_capacity(values.len() + 1));
    offsets.push(0);
    for value in values.values() {
        bytes::encode_small((*value).into(), scale, &mut encoded);
        offsets.push(encoded.len() as i64);
    }
    Arc::new(LargeBinaryArray::new(OffsetBuffer::new(offsets.into()), encoded.into(), values.nulls().cloned()))
}

/// Where a value between two whole numbers goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rounding {
    /// To the nearest, and from a half away from zero.
    Nearest,
    Down,
    Up,
    TowardZero,
}

impl Rounding {
    /// That of the function of this name.
    pub fn from_function_name(name: &str) -> Option<Rounding> {
        Some(match name {
            "round" => Rounding::Nearest,
            "floor" => Rounding::Down,
            "ceil" | "ceiling" => Rounding::Up,
            "trunc" => Rounding::TowardZero,
            _ => return None,
        })
    }
}

/// Decimals without their last `digits` digits, as integers. `None` unless all values fit in 63 bits.
pub fn drop_digits(decimals: &ArrayRef, digits: u32, rounding: Rounding) -> Option<Int64Array> {
    #[inline(always)]
    fn divide(values: &[i128], divisor: i64, rounding: Rounding) -> Vec<i64> {
        let values = values.iter().map(|value| *value as i64);
        match rounding {
            Rounding::Nearest => values.map(|value| (value + value.signum() * (divisor / 2)) / divisor).collect(),
            Rounding::Down => values.map(|value| value.div_euclid(divisor)).collect(),
            Rounding::Up => values.map(|value| -(-value).div_euclid(divisor)).collect(),
            Rounding::TowardZero => values.map(|value| value / divisor).collect(),
        }
    }
    let decimals = decimals.as_primitive_opt::<Decimal128Type>()?;
    let values = decimals.values();
    if values.iter().fold(0, |bits, value| bits | value.unsigned_abs()) >> 62 != 0 {
        return None;
    }
    // A division by a constant is a multiplication.
    let quotients = match digits {
        0 => divide(values, 1, rounding),
        1 => divide(values, 10, rounding),
        2 => divide(values, 100, rounding),
        _ => divide(values, 10_i64.checked_pow(digits)?, rounding),
    };
    Some(Int64Array::new(quotients.into(), decimals.nulls().cloned()))
}

/// Numerics rounded to so many places, as integers with that scale. `None` unless all fit in 64 bits.
pub(crate) fn round_numerics(numerics: &ArrayRef, places: u16, rounding: Rounding) -> Option<Int64Array> {
    let numbers = Numbers::Bytes(numerics.as_binary_opt()?.clone());
    let mut rounded = vec![0; numerics.len()];
    let nulls = numerics.nulls();
    for (row, slot) in rounded.iter_mut().enumerate().filter(|(row, _)| nulls.is_none_or(|nulls| nulls.is_valid(*row)))
    {
        let value = numbers.read_short(row)?;
        let Some(digits) = value.scale.checked_sub(places) else {
            *slot = i64::try_from(value.int).ok()?.checked_mul(10_i64.checked_pow((places - value.scale).into())?)?;
            continue;
        };
        let (kept, rest, power) = value.split_digits(digits.into())?;
        let carry = match rounding {
            Rounding::Nearest if rest.abs() >= power - rest.abs() => rest.signum(),
            Rounding::Down => rest.signum().min(0),
            Rounding::Up => rest.signum().max(0),
            Rounding::Nearest | Rounding::TowardZero => 0,
        };
        *slot = i64::try_from(kept + carry).ok()?;
    }
    Some(Int64Array::new(rounded.into(), nulls.cloned()))
}
