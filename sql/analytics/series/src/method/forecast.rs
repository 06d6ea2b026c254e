//! Forecasts: removes the seasons, averages exponential smoothing (ETS) and Theta, and restores the seasons.

use augurs_core::Predict;
use augurs_ets::model::{ErrorComponent, Model, ModelType, SeasonalComponent, TrendComponent, Unfit};
use sightline_types::error::Result;

use super::line::LineFit;
use super::season::{Periods, Seasons};
use super::theta::Theta;
use super::{Check, ROUNDING, choose_scale, compute_normal_width, measure_magnitude};

/// The most recent points that seasons are fitted to.
pub(crate) const HISTORY_MAX: usize = 100_000;
/// The most recent points that smoothing is fitted to. One fit cannot be interrupted, and older points carry little weight.
pub(super) const SMOOTHED_MAX: usize = 2_000;
/// ETS is used alone if its squared errors are below this share of Theta's. Theta halves a trend, however clear it is.
const DOMINANCE: f64 = 0.01;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Prediction {
    pub value: f64,
    pub lower: f64,
    pub upper: f64,
}

/// Predicts the `horizon` values after at least six, with intervals that cover the share `level`.
pub(crate) fn forecast(
    values: &[f64],
    periods: &Periods,
    horizon: usize,
    level: f64,
    check: Check<'_>,
) -> Result<Vec<Prediction>> {
    let values = &values[values.len().saturating_sub(HISTORY_MAX)..];
    let scale = choose_scale(values);
    let values = Vec::from_iter(values.iter().map(|value| value / scale));
    if let Some(line) = extend_exact_line(&values, horizon) {
        return Ok(line
            .map(|value| value * scale)
            .map(|value| Prediction { value, lower: value, upper: value })
            .collect());
    }
    let seasons = Seasons::fit(&values, periods, check)?;
    let adjusted = predict_adjusted(&seasons.adjust_tail(&values, SMOOTHED_MAX), horizon, level, check)?;
    let restore = |(step, (value, margin)): (usize, (f64, f64))| {
        let [value, lower, upper] =
            [value, value - margin, value + margin].map(|value| scale * seasons.restore(value, values.len() + step));
        Prediction { value, lower, upper }
    };
    Ok(adjusted.into_iter().enumerate().map(restore).collect())
}

/// The continuation of values that lie on a line, constants included. A likelihood cannot be fitted to errors of zero.
fn extend_exact_line(values: &[f64], horizon: usize) -> Option<impl Iterator<Item = f64> + use<>> {
    let (first, last) = (values[0], values[values.len() - 1]);
    let (slope, tolerance) = ((last - first) / (values.len() - 1) as f64, ROUNDING * measure_magnitude(values));
    let is_exact = values.iter().enumerate().all(|(n, value)| (first + slope * n as f64 - value).abs() <= tolerance);
    is_exact.then(|| (1..=horizon).map(move |step| last + slope * step as f64))
}

/// The value and the half width of the interval for each step.
fn predict_adjusted(values: &[f64], horizon: usize, level: f64, check: Check<'_>) -> Result<Vec<(f64, f64)>> {
    if let Some(line) = extend_exact_line(values, horizon) {
        return Ok(line.map(|value| (value, 0.0)).collect());
    }
    let theta = Theta::fit(values);
    if let Some(model) = fit_ets(values, check)?
        && let Ok(ets) = model.predict(horizon, level)
        && let Some(intervals) = ets.intervals
        && ets.point.iter().chain(&intervals.upper).all(|value| value.is_finite())
    {
        let theta_share = if measure_error(&model, values) < DOMINANCE * theta.variance { 0.0 } else { 0.5 };
        let combine = |(step, (value, upper)): (usize, (&f64, &f64))| {
            let shift = theta_share * (theta.predict(step + 1) - value);
            // The interval contains that of ETS, so it widens where the two methods disagree.
            (value + shift, upper - value + shift.abs())
        };
        return Ok(ets.point.iter().zip(&intervals.upper).enumerate().map(combine).collect());
    }
    let (margin, line) = (compute_normal_width(level) * theta.variance.sqrt(), LineFit::fit_values(values));
    let predict = |step: usize| {
        let trend_shortfall = line.slope() / 2.0 * step as f64;
        (theta.predict(step), (margin * theta.error_growth(step)).hypot(trend_shortfall))
    };
    Ok((1..=horizon).map(predict).collect())
}

/// The non-seasonal model with the least AICc. Models are fitted one by one, so that a cancel is noticed between them.
fn fit_ets(values: &[f64], check: Check<'_>) -> Result<Option<Model>> {
    let is_positive = values.iter().all(|value| *value > 0.0);
    let errors = [ErrorComponent::Additive, ErrorComponent::Multiplicative];
    let trends =
        [(TrendComponent::None, false, 2), (TrendComponent::Additive, false, 4), (TrendComponent::Additive, true, 5)];
    let mut best: Option<Model> = None;
    for error in errors.into_iter().take(1 + usize::from(is_positive)) {
        // AICc is undefined for fewer points.
        for (trend, is_damped, _) in trends.into_iter().filter(|(.., parameters)| values.len() > parameters + 2) {
            check()?;
            let model = Unfit::new(ModelType { error, trend, season: SeasonalComponent::None }).damped(is_damped);
            if let Ok(model) = model.fit(values)
                && model.aicc() < best.as_ref().map_or(f64::INFINITY, Model::aicc)
            {
                best = Some(model);
            }
        }
    }
    Ok(best)
}

/// The mean squared error one step ahead.
fn measure_error(model: &Model, values: &[f64]) -> f64 {
    let Ok(fitted) = model.predict_in_sample(None) else { return f64::INFINITY };
    fitted.point.iter().zip(values).map(|(fitted, value)| (fitted - value).powi(2)).sum::<f64>() / values.len() as f64
}
