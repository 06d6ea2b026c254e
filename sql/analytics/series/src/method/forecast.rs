//! Forecasts: repairs outliers, removes the seasons, averages exponential smoothing (ETS) and Theta, and restores the seasons.

use augurs_core::Predict;
use augurs_ets::model::{ErrorComponent, Model, ModelType, SeasonalComponent, TrendComponent, Unfit};
use sightline_types::error::Result;

use super::calendar::Calendar;
use super::line::LineFit;
use super::repair::repair_outliers;
use super::season::Seasons;
use super::theta::Theta;
use super::{Check, ROUNDING, choose_scale, compute_normal_width, measure_magnitude};

/// The most recent points that seasons are fitted to.
const HISTORY_MAX: usize = 100_000;
/// The most recent points that smoothing is fitted to. One fit cannot be interrupted, and older points carry little weight.
const SMOOTHED_MAX: usize = 2_000;
/// ETS is used alone if its squared errors are below this share of Theta's. Theta halves a trend, however clear it is.
const DOMINANCE: f64 = 0.01;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Prediction {
    pub value: f64,
    pub lower: f64,
    pub upper: f64,
}

/// Predictions, and what the caller should know about them.
#[derive(Debug, Default)]
pub(crate) struct Forecast {
    pub predictions: Vec<Prediction>,
    /// The slots whose values were replaced, ascending.
    pub replaced: Vec<usize>,
    /// So many last values are unusual, but were kept as a new level.
    pub shifted: usize,
    /// The periods of the seasons. None for values on a line.
    pub periods: Option<Vec<usize>>,
    /// How many slots were used.
    pub length: usize,
    /// The history has no noise to derive the bounds from.
    pub are_bounds_guessed: bool,
    /// A prediction was raised to zero.
    pub is_floored: bool,
}

/// Predicts the `horizon` values after at least six, with intervals that cover the share `level`.
pub(crate) fn forecast(
    values: &[f64],
    calendar: &Calendar,
    horizon: usize,
    level: f64,
    check: Check<'_>,
) -> Result<Forecast> {
    let start = values.len().saturating_sub(HISTORY_MAX);
    let recent = &values[start..];
    let scale = choose_scale(recent);
    let shrink = |values: &[f64]| Vec::from_iter(values.iter().map(|value| value / scale));
    let is_never_negative = values.iter().all(|value| *value >= 0.0);
    let are_counts = is_never_negative && recent.iter().all(|value| value.fract() == 0.0);

    let mut forecast = Forecast { length: recent.len(), ..Forecast::default() };
    if let Some(line) = extend_exact_line(&shrink(recent), horizon) {
        forecast.predictions.extend(line.map(|value| Prediction { value, lower: value, upper: value }));
    } else {
        let mut history = shrink(&calendar.align(values)[start..]);
        // Older values hardly affect the last cycle of a season.
        let longest = calendar.periods.list().last().copied().unwrap_or(0);
        let kept = history.len().saturating_sub((2 * SMOOTHED_MAX).max(6 * longest));
        let repair = repair_outliers(&mut history[kept..], calendar, check)?;
        let seasons = Seasons::fit(&history, &calendar.periods, repair.is_additive, check)?;
        let adjusted = seasons.adjust_tail(&history, SMOOTHED_MAX);
        let overfit = seasons.estimate_overfit();
        for (step, (value, margin)) in predict_adjusted(&adjusted, horizon, level, check)?.into_iter().enumerate() {
            let slot = calendar.find_slot(values.len() + step).saturating_sub(start);
            let [value, lower, upper] =
                [0.0, -overfit, overfit].map(|side| seasons.restore(value + side * margin, slot));
            forecast.predictions.push(Prediction { value, lower, upper });
        }
        forecast.replaced.extend(repair.replaced.iter().map(|index| start + kept + index));
        forecast.shifted = repair.shifted;
        (forecast.periods, forecast.length) = (Some(seasons.list_periods()), history.len());
    }

    let is_constant = recent.iter().all(|value| *value == recent[0]);
    let magnitude = measure_magnitude(recent);
    // The size of a change that a history without noise has not shown yet.
    let change = if are_counts { (magnitude / 10.0).max(1.0) } else { magnitude / 10.0 };
    let unseen = compute_normal_width(level) * change / (recent.len() as f64).sqrt();
    for (step, Prediction { value, lower, upper }) in forecast.predictions.iter_mut().enumerate() {
        let is_certain = *upper - *lower <= 1e3 * ROUNDING;
        [*value, *lower, *upper] = [*value, *lower, *upper].map(|value| value * scale);
        // An exact line or season is trusted for as long as it has lasted. Equal values are often chance.
        let doubted = if is_constant { step + 1 } else { (step + 1).saturating_sub(recent.len()) };
        if is_certain && doubted > 0 {
            let margin = unseen * (doubted as f64).sqrt();
            (*lower, *upper, forecast.are_bounds_guessed) = (*value - margin, *value + margin, true);
        }
        if is_never_negative && *lower < 0.0 {
            forecast.is_floored |= *value < -magnitude / 100.0;
            // The interval keeps its width above the forecast.
            (*value, *lower, *upper) = (value.max(0.0), 0.0, *upper - value.min(0.0));
        }
    }
    Ok(forecast)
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
        let (start, is_positive) = (ets.point[0], values.iter().all(|value| *value > 0.0));
        // What cannot be negative falls by a share of what is left, not by a fixed amount.
        let slow_decline = |value: f64| {
            if is_positive && start > 0.0 && value < start { start * (value / start - 1.0).exp() } else { value }
        };
        let combine = |(step, (value, upper)): (usize, (&f64, &f64))| {
            let shift = theta_share * (theta.predict(step + 1) - value);
            let mean = slow_decline(value + shift);
            // The interval contains that of ETS, so it widens where the two methods disagree.
            (mean, upper - value + (mean - value).abs())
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
