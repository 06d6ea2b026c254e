//! The numerical methods. They work on slices of finite numbers and know nothing of SQL.

pub(crate) mod anomaly;
pub(crate) mod calendar;
pub(crate) mod change_points;
pub(crate) mod forecast;
pub(crate) mod line;
mod repair;
pub(crate) mod season;
pub(crate) mod surprise;
mod theta;
mod tracker;

use sightline_types::error::Result;
use statrs::distribution::{ContinuousCDF, Normal};

/// Fails once the statement has been cancelled.
pub(crate) type Check<'a> = &'a dyn Fn() -> Result<()>;

/// Differences below this share of the values' magnitude are rounding errors.
const ROUNDING: f64 = 1e-12;

fn compute_mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

/// The value below which this share of at least one value lies, interpolated. It reorders the values.
fn compute_quantile(values: &mut [f64], share: f64) -> f64 {
    let rank = share * (values.len() - 1) as f64;
    let (_, &mut low, above) = values.select_nth_unstable_by(rank as usize, f64::total_cmp);
    if rank.fract() == 0.0 {
        return low;
    }
    low + rank.fract() * (above.iter().copied().reduce(f64::min).unwrap_or(low) - low)
}

fn compute_median(values: &mut [f64]) -> f64 {
    compute_quantile(values, 0.5)
}

/// Where effects add up: on the values themselves, or on their logarithms if they are proportional to the level.
#[derive(Clone, Copy, Debug)]
enum Scale {
    Linear,
    /// Linear below this size, so that it takes zeros and negative values.
    Logarithmic(f64),
}

impl Scale {
    fn choose_logarithmic(values: &[f64]) -> Scale {
        let mut sizes = Vec::from_iter(values.iter().map(|value| value.abs()).filter(|size| *size > 0.0));
        Scale::Logarithmic(if sizes.is_empty() { 1.0 } else { compute_quantile(&mut sizes, 0.25) / 10.0 })
    }

    fn apply(self, value: f64) -> f64 {
        match self {
            Scale::Linear => value,
            Scale::Logarithmic(unit) => (1.0 + value.abs() / unit).ln().copysign(value),
        }
    }

    fn invert(self, value: f64) -> f64 {
        match self {
            Scale::Linear => value,
            Scale::Logarithmic(unit) => (unit * (value.abs().exp() - 1.0)).copysign(value),
        }
    }
}

/// The largest absolute value.
fn measure_magnitude(values: &[f64]) -> f64 {
    values.iter().fold(0.0, |largest, value| value.abs().max(largest))
}

/// A power of two near the values' magnitude. Dividing by it is exact, and keeps squares from overflowing.
fn choose_scale(values: &[f64]) -> f64 {
    2_f64.powi((measure_magnitude(values).log2() as i32).clamp(-1000, 1000))
}

/// The half width of the central interval that holds this share of a standard normal distribution.
fn compute_normal_width(share: f64) -> f64 {
    -Normal::standard().inverse_cdf((1.0 - share) / 2.0)
}
