//! The numerical methods. They work on slices of finite numbers and know nothing of SQL.

pub(crate) mod anomaly;
pub(crate) mod change_points;
pub(crate) mod forecast;
pub(crate) mod line;
pub(crate) mod season;
mod theta;

use sightline_types::error::Result;
use statrs::distribution::{ContinuousCDF, Normal};

/// Fails once the statement has been cancelled.
pub(crate) type Check<'a> = &'a dyn Fn() -> Result<()>;

/// Differences below this share of the values' magnitude are rounding errors.
const ROUNDING: f64 = 1e-12;

fn compute_mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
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
