//! The Theta method, in its form as simple exponential smoothing with a drift of half the linear trend.

use super::line::LineFit;

#[derive(Clone, Copy, Debug)]
pub(super) struct Theta {
    alpha: f64,
    level: f64,
    drift: f64,
    /// How many steps of drift the level lags behind the next value.
    lag: f64,
    /// Of the errors one step ahead, without the drift.
    pub variance: f64,
}

impl Theta {
    /// Fits at least three values.
    pub(super) fn fit(values: &[f64]) -> Theta {
        let drift = LineFit::fit_values(values).slope() / 2.0;
        let candidates = (10..100).map(|percent| Theta::smooth(values, f64::from(percent) / 100.0, drift));
        candidates.min_by(|a, b| a.variance.total_cmp(&b.variance)).expect("there are candidates")
    }

    /// Each error is linear in the initial level, so the best initial level has a closed form.
    fn smooth(values: &[f64], alpha: f64, drift: f64) -> Theta {
        let (mut level, mut weight) = (values[0], 1.0_f64);
        let (mut squares, mut products, mut weights) = (0.0, 0.0, 0.0);
        for value in values {
            let error = value - level;
            squares += error * error;
            products += error * weight;
            weights += weight * weight;
            level += alpha * error;
            // Subnormal numbers are slow.
            weight = if weight < 1e-100 { 0.0 } else { weight * (1.0 - alpha) };
        }
        let correction = products / weights;
        Theta {
            alpha,
            level: level + weight * correction,
            drift,
            lag: (1.0 - weight) / alpha,
            variance: f64::max(squares - products * correction, 0.0) / (values.len() - 2) as f64,
        }
    }

    /// The value so many steps ahead, from 1.
    pub(super) fn predict(&self, steps: usize) -> f64 {
        self.level + self.drift * (self.lag + (steps - 1) as f64)
    }

    /// How many times the error so many steps ahead is larger than that of one step.
    pub(super) fn error_growth(&self, steps: usize) -> f64 {
        (1.0 + self.alpha * self.alpha * (steps - 1) as f64).sqrt()
    }
}
