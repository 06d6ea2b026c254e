//! To and from the other number types.

use crate::integer::small_power;
use crate::value::{Decimal, Numeric};
use crate::{NumericError, Result};

/// The whole numbers that a double holds exactly.
const EXACT_DOUBLE: u128 = 1 << 53;
/// The powers of ten that a double holds exactly.
const EXACT_POWER: i32 = 22;

impl Numeric {
    /// A double with 15 significant digits, as PostgreSQL casts it.
    pub fn of_f64(v: f64) -> Numeric {
        of_float(v, 15)
    }

    /// A real with 6 significant digits.
    pub fn of_f32(v: f32) -> Numeric {
        of_float(f64::from(v), 6)
    }

    /// The nearest double; `None` for a value beyond its range.
    pub fn to_f64(&self) -> Option<f64> {
        let d = match self {
            Numeric::NaN => return Some(f64::NAN),
            Numeric::Infinity => return Some(f64::INFINITY),
            Numeric::NegativeInfinity => return Some(f64::NEG_INFINITY),
            Numeric::Finite(d) => d,
        };
        if let Some(v) = d.small()
            && v.unsigned_abs() < EXACT_DOUBLE
            && d.scale() <= EXACT_POWER
        {
            // A conversion from 128 bits is a function call.
            return Some(v as i64 as f64 / 10_f64.powi(d.scale()));
        }
        if let Some(v) = d.small().and_then(|int| round_to_double(int, d.scale)) {
            return Some(v);
        }
        let v = self.to_string().parse::<f64>().ok()?;
        (v.is_finite() && (v != 0.0 || d.is_zero())).then_some(v)
    }

    /// The nearest real; `None` for a value beyond its range.
    pub fn to_f32(&self) -> Option<f32> {
        match self {
            Numeric::Finite(d) => {
                let v = self.to_string().parse::<f32>().ok()?;
                (v.is_finite() && (v != 0.0 || d.is_zero())).then_some(v)
            }
            other => other.to_f64().map(|v| v as f32),
        }
    }

    /// The whole number, rounded half away from zero, if it lies between the bounds; `ty` is for the message.
    ///
    /// # Errors
    /// 22003; 0A000 for NaN and the infinities.
    pub fn to_integer(&self, least: i64, most: i64, ty: &str) -> Result<i64> {
        let whole = match self {
            Numeric::NaN => return Err(NumericError::new("0A000", format!("cannot convert NaN to {ty}"))),
            Numeric::Infinity | Numeric::NegativeInfinity => {
                return Err(NumericError::new("0A000", format!("cannot convert infinity to {ty}")));
            }
            Numeric::Finite(d) => d.rescaled(0).small(),
        };
        let fits = whole.and_then(|v| i64::try_from(v).ok()).filter(|v| (least..=most).contains(v));
        fits.ok_or_else(|| NumericError::new("22003", format!("{ty} out of range")))
    }

    /// The number if it is finite.
    pub fn decimal(&self) -> Option<&Decimal> {
        if let Numeric::Finite(d) = self { Some(d) } else { None }
    }
}

/// The nearest double to `int / 10^scale`, for a scale of at most 30.
fn round_to_double(int: i128, scale: u16) -> Option<f64> {
    if int == 0 || scale > 30 {
        return None;
    }
    // 10^scale is 5^scale times a power of two. The quotient has at least 58 bits, of which the last records a remainder.
    let divisor = small_power(scale.into())?.unsigned_abs() >> scale;
    let shift = int.unsigned_abs().leading_zeros();
    let dividend = int.unsigned_abs() << shift;
    let quotient = dividend / divisor;
    let magnitude = (quotient | u128::from(quotient * divisor != dividend)) as f64;
    let power_of_two = f64::from_bits(u64::from(1023 - shift - u32::from(scale)) << 52);
    Some((magnitude * power_of_two).copysign(int.signum() as f64))
}

/// As C's `%.{digits}g` writes the number, read again.
fn of_float(v: f64, digits: usize) -> Numeric {
    if v.is_nan() {
        return Numeric::NaN;
    }
    if v.is_infinite() {
        return Numeric::infinity(if v < 0.0 { -1 } else { 1 });
    }
    round_float(v, digits as u32).unwrap_or_else(|| round_as_text(v, digits))
}

/// Rounds the exact value to so many significant digits, half to even. `None` if that needs more than 128 bits.
fn round_float(v: f64, digits: u32) -> Option<Numeric> {
    if v == 0.0 {
        return Some(Numeric::ZERO);
    }
    const FRACTION_BITS: i32 = 52;
    let bits = v.abs().to_bits();
    let exponent = (bits >> FRACTION_BITS) as i32 - 1023;
    let mantissa = i128::from(bits & ((1 << FRACTION_BITS) - 1) | 1 << FRACTION_BITS);
    // 1233 / 4096 is just below log10(2). The value has this many digits before the point, or one more.
    let whole_digits = ((exponent * 1233) >> 12) + 1;
    let mut scale = u32::try_from(digits as i32 - whole_digits).ok().filter(|scale| *scale <= EXACT_POWER as u32)?;
    let shift = FRACTION_BITS - exponent;
    let mut product = mantissa * small_power(scale)?;
    if product >> shift >= small_power(digits)? {
        scale = scale.checked_sub(1)?;
        product = mantissa * small_power(scale)?;
    }
    let mut rounded = ((product + (1 << (shift - 1)) - 1 + (product >> shift & 1)) >> shift) as i64;
    for zeros in [8, 4, 2, 1] {
        if scale >= zeros && rounded % 10_i64.pow(zeros) == 0 {
            (rounded, scale) = (rounded / 10_i64.pow(zeros), scale - zeros);
        }
    }
    Some(Numeric::new(i128::from(if v < 0.0 { -rounded } else { rounded }), scale as u16))
}

pub(crate) fn round_as_text(v: f64, digits: usize) -> Numeric {
    let text = format!("{v:.*e}", digits - 1);
    let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    let mantissa = mantissa.trim_end_matches('0').trim_end_matches('.');
    Numeric::parse(&format!("{mantissa}e{exponent}")).unwrap_or(Numeric::ZERO)
}
