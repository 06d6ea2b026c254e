//! Logarithms of numbers in 64 bits, in binary fixed point.
//!
//! A number is `2^k * m / 10^scale` with `m` from 1 to 2. A table gives a factor `r` that brings `m` just below 1, so
//! `ln m = ln(m * r) - ln r`, and the series for `ln(m * r)` is short. Every term is accurate to about 2^-112.

use std::sync::LazyLock;

use num_bigint::BigInt;

use crate::integer::{power_of_ten, small_power};
use crate::transcendental::compute_long_logarithm;
use crate::value::Decimal;

/// Bits after the point.
const FRACTION_BITS: u32 = 112;
/// The leading bits of `m` that choose the factor, and the bits after the point of a factor.
const INDEX_BITS: u32 = 8;
const FACTOR_BITS: u32 = 16;
/// `1 - m * r` is at most 2^-7.9, so a further term is below 2^-112.
const TERMS: usize = 14;
/// The errors add up to less than 2^-104. Times 10^24, that is less than 2^-24 of the last digit.
const DIGITS_MAX: i32 = 24;
/// A result that lies within 2^-20 of half the last digit is left to big integers.
const DOUBT_BITS: u32 = 20;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Base {
    E,
    Ten,
}

struct Tables {
    ln_2: u128,
    ln_10: u128,
    log10_e: u128,
    /// `1/1`, `1/2` and so on.
    reciprocals: [u128; TERMS],
    /// Each factor `r`, and `-ln r`.
    factors: Vec<(u64, u128)>,
}

static TABLES: LazyLock<Tables> = LazyLock::new(|| {
    const DIGITS: u32 = 40;
    let to_fixed = |value: BigInt| u128::try_from(value).expect("a positive number below 2^16");
    let compute_ln = |n: u64| compute_long_logarithm(&Decimal::new(n.into(), 0), DIGITS as i32).int.big();
    let convert = |ln: BigInt| to_fixed((ln << FRACTION_BITS) / power_of_ten(DIGITS));
    let ln_one = compute_ln(1 << FACTOR_BITS);
    let build_factor = |index: u64| {
        let factor = (1 << (FACTOR_BITS + INDEX_BITS)) / ((1 << INDEX_BITS) + index + 1);
        (factor, convert(&ln_one - compute_ln(factor)))
    };
    Tables {
        ln_2: convert(compute_ln(2)),
        ln_10: convert(compute_ln(10)),
        log10_e: to_fixed((power_of_ten(DIGITS) << FRACTION_BITS) / compute_ln(10)),
        reciprocals: std::array::from_fn(|n| (1 << FRACTION_BITS) / (n as u128 + 1)),
        factors: (0..1 << INDEX_BITS).map(build_factor).collect(),
    }
});

/// The logarithm of a positive number, rounded to `scale` digits. None if it cannot be sure of all of them.
pub(crate) fn compute_short_logarithm(d: &Decimal, base: Base, scale: i32) -> Option<Decimal> {
    let int = u64::try_from(d.small()?).ok().filter(|_| d.scale() <= DIGITS_MAX && scale <= DIGITS_MAX)?;
    let (power, exponent, tables) = (small_power(u32::try_from(scale).ok()?)?, int.checked_ilog2()?, &*TABLES);
    // With 63 bits after the point.
    let mantissa = int << (63 - exponent);
    let (factor, ln_factor) = tables.factors[(mantissa << 1 >> (64 - INDEX_BITS)) as usize];
    let gap =
        (1 << FRACTION_BITS) - ((u128::from(mantissa) * u128::from(factor)) << (FRACTION_BITS - 63 - FACTOR_BITS));
    let series = tables.reciprocals.iter().rev().fold(0, |sum, reciprocal| multiply_fixed(reciprocal + sum, gap).0);
    let above = u128::from(exponent) * tables.ln_2 + ln_factor;
    let below = series + u128::from(d.scale) * tables.ln_10;
    let ln = above.abs_diff(below);
    let magnitude = if base == Base::Ten { multiply_fixed(ln, tables.log10_e).0 } else { ln };
    let (digits, fraction) = multiply_fixed(magnitude, power.unsigned_abs());
    let half = 1 << (FRACTION_BITS - 1);
    let rounded = (digits + u128::from(fraction > half)).cast_signed();
    (fraction.abs_diff(half) >> (FRACTION_BITS - DOUBT_BITS) > 0)
        .then(|| Decimal::new(if above < below { -rounded } else { rounded }, scale as u16))
}

/// The product of two numbers below 2^120, without its last [`FRACTION_BITS`] bits, and those bits.
#[inline]
fn multiply_fixed(a: u128, b: u128) -> (u128, u128) {
    const LOW: u128 = u64::MAX as u128;
    let (a_high, a_low, b_high, b_low) = (a >> 64, a & LOW, b >> 64, b & LOW);
    let low = a_low * b_low;
    let middle = a_high * b_low + a_low * b_high + (low >> 64);
    let fraction = ((middle << 64) | (low & LOW)) & ((1 << FRACTION_BITS) - 1);
    (((a_high * b_high) << (128 - FRACTION_BITS)) + (middle >> (FRACTION_BITS - 64)), fraction)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_logarithms_have_the_digits_of_long_ones() {
        let edges = (0..64).flat_map(|bit| [1 << bit, (1 << bit) + 1, u64::MAX >> bit]);
        let scattered = (1..1500_u64).map(|n| (n.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> (n % 60)) | 1);
        let ln_10 = compute_long_logarithm(&Decimal::new(10, 0), 50);
        for (n, int) in edges.chain(scattered).chain([1000, 10_u64.pow(19)]).enumerate() {
            let (value, scale) = (Decimal::new(int.into(), (n % 25) as u16), [0, 8, 16, 19, 24, 24, 16][n % 7]);
            let ln = compute_long_logarithm(&value, 50);
            for (base, long) in [(Base::E, ln.rescaled(scale)), (Base::Ten, ln.divided(&ln_10, scale))] {
                let short = compute_short_logarithm(&value, base, scale).unwrap();
                assert_eq!((short.small(), short.scale()), (long.small(), long.scale()), "{value:?}");
            }
        }
    }
}
