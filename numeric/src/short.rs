//! Arithmetic on numbers of at most 128 bits, which needs no allocation and inlines into a loop over a batch.
//!
//! Each operation returns `None` where it needs a [`Numeric`]: for a larger result, and for any error.

use crate::SCALE_MAX;
use crate::arithmetic::choose_scale;
use crate::integer::small_power;
use crate::value::Numeric;

/// The number `int / 10^scale`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Short {
    pub int: i128,
    pub scale: u16,
}

impl From<Short> for Numeric {
    #[inline]
    fn from(value: Short) -> Numeric {
        Numeric::new(value.int, value.scale)
    }
}

impl Short {
    #[inline]
    pub fn checked_add(self, other: Short) -> Option<Short> {
        let (coarse, fine) = if self.scale <= other.scale { (self, other) } else { (other, self) };
        let aligned = match fine.scale - coarse.scale {
            0 => coarse.int,
            digits => multiply(coarse.int, small_power(digits.into())?)?,
        };
        Short::create(aligned.checked_add(fine.int)?, fine.scale.into())
    }

    #[inline]
    pub fn checked_sub(self, other: Short) -> Option<Short> {
        self.checked_add(Short { int: other.int.checked_neg()?, ..other })
    }

    #[inline]
    pub fn checked_mul(self, other: Short) -> Option<Short> {
        Short::create(multiply(self.int, other.int)?, i32::from(self.scale) + i32::from(other.scale))
    }

    /// The quotient of two numbers in 64 bits that are not zero, with one division.
    #[inline]
    pub fn checked_div(self, other: Short) -> Option<Short> {
        let (x, y) = (i64::try_from(self.int).ok()?, i64::try_from(other.int).ok()?);
        let (dividend, divisor) = (x.unsigned_abs(), y.unsigned_abs());
        let (own, others) = (i32::from(self.scale), i32::from(other.scale));
        let scale = choose_scale(own.max(others), find_first_group(dividend, own)?, find_first_group(divisor, others)?);
        let power = small_power(u32::try_from(scale + others - own).ok()?)?;
        let dividend = u128::from(dividend).checked_mul(power.unsigned_abs())?.checked_add(u128::from(divisor / 2))?;
        let quotient = i128::try_from(dividend / u128::from(divisor)).ok()?;
        Short::create(if (x < 0) == (y < 0) { quotient } else { -quotient }, scale)
    }

    /// The integer without its last `digits` digits, cut towards zero; those digits, with its sign; and 10^digits.
    #[inline]
    pub fn split_digits(self, digits: u32) -> Option<(i128, i128, i128)> {
        let power = small_power(digits)?;
        let quotient = match (i64::try_from(self.int), i64::try_from(power)) {
            (Ok(int), Ok(power)) => (int / power).into(),
            _ => self.int / power,
        };
        Some((quotient, self.int - quotient * power, power))
    }

    #[inline]
    fn create(int: i128, scale: i32) -> Option<Short> {
        (scale <= SCALE_MAX).then_some(Short { int, scale: scale as u16 })
    }
}

/// Checking a product of 128 bits for overflow takes several times as long as one of 64 bits, which has none.
#[inline]
fn multiply(a: i128, b: i128) -> Option<i128> {
    match (i64::try_from(a), i64::try_from(b)) {
        (Ok(a), Ok(b)) => Some(i128::from(a) * i128::from(b)),
        _ => a.checked_mul(b),
    }
}

/// [`Decimal::first_group`](crate::Decimal::first_group) of a positive number in 64 bits.
#[inline]
fn find_first_group(int: u64, scale: i32) -> Option<(i32, u64)> {
    let count = int.checked_ilog10()? as i32 + 1;
    let exponent = count - 1 - scale;
    let excess = count - (exponent.rem_euclid(4) + 1);
    let power = small_power(excess.unsigned_abs())? as u64;
    Some((exponent.div_euclid(4), if excess > 0 { int / power } else { int * power }))
}
