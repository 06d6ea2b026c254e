//! Finds seasons and separates them from the trend, by STL.

use sightline_types::error::{Error, Result};
use stlrs::{MstlParams, StlParams};

use super::calendar::{Calendar, Periods};
use super::line::LineFit;
use super::{Check, ROUNDING, choose_scale, compute_mean, measure_magnitude};

/// The one-sided 95 % point of the normal distribution, which bounds a 90 % interval.
const SIGNIFICANCE: f64 = 1.645;
/// The share of the detrended variance that proves a season by itself.
const STRENGTH_MIN: f64 = 0.65;
/// With fewer than three cycles, the share of the detrended variance that a season may leave unexplained.
const SHORT_NOISE_MAX: f64 = 0.6;
/// For a longer period, the autocorrelations below it are sampled.
const LAGS_MAX: usize = 200;

/// The periods that the values show. A candidate needs `halves_min` half cycles.
fn choose_periods(values: &[f64], periods: &Periods, halves_min: usize, check: Check<'_>) -> Result<Vec<usize>> {
    let candidates = match periods {
        Periods::Given(periods) => return Ok(periods.iter().copied().filter(|m| 2 * m <= values.len()).collect()),
        Periods::Candidates(periods) => periods,
    };
    let (mut chosen, mut rest) = (Vec::new(), values.to_vec());
    let mut removed = 0;
    for period in candidates.iter().copied().filter(|period| halves_min * period <= 2 * values.len()) {
        // A longer period must show in what the shorter ones leave.
        if let Some(&shorter) = chosen.get(removed) {
            let season = fit_stl(&rest, &[shorter])?.0.swap_remove(0);
            rest.iter_mut().zip(season).for_each(|(value, season)| *value -= season);
            removed += 1;
        }
        let is_shown = if rest.len() < 3 * period {
            is_repeated(&rest, period)
        } else {
            // A trend or a step makes a series autocorrelated at every lag, so the phases must differ too.
            let strength = measure_strength(&rest, period);
            strength >= STRENGTH_MIN
                || (is_significant(strength, rest.len(), period) && is_autocorrelated(&rest, period, check)?)
        };
        if is_shown {
            chosen.push(period);
        }
    }
    Ok(chosen)
}

/// The mean change per step from one cycle to the next.
fn measure_drift(values: &[f64], period: usize) -> f64 {
    (compute_mean(&values[period..]) - compute_mean(&values[..values.len() - period])) / period as f64
}

/// The test for fewer than three cycles: whether the values differ much less from those a cycle earlier than from a line.
fn is_repeated(values: &[f64], period: usize) -> bool {
    let pairs = values.len() - period;
    let changes = Vec::from_iter(values.iter().zip(&values[period..]).map(|(a, b)| b - a));
    let noise = LineFit::fit_values(&changes).total_squares() / (2 * (pairs - 1)) as f64;
    let total = LineFit::fit_values(values).residual_squares() / (values.len() - 2) as f64;
    // A few pairs agree by chance more easily.
    let share_max = SHORT_NOISE_MAX * (pairs as f64 / 12.0).min(1.0).powi(2);
    pairs >= 4 && total.sqrt() > 1e6 * ROUNDING * measure_magnitude(values) && noise < share_max * total
}

/// Whether the autocorrelation at a lag is significant, with Bartlett's standard error.
fn is_autocorrelated(values: &[f64], period: usize, check: Check<'_>) -> Result<bool> {
    let mean = compute_mean(values);
    let centred = Vec::from_iter(values.iter().map(|value| value - mean));
    let sum_products = |lag: usize| centred.iter().zip(&centred[lag..]).map(|(a, b)| a * b).sum::<f64>();
    let (total, count) = (sum_products(0), values.len() as f64);
    if (total / count).sqrt() <= ROUNDING * mean.abs() {
        return Ok(false);
    }
    let stride = period.div_ceil(LAGS_MAX);
    let mut squares = 0.0;
    for lag in (1..period).step_by(stride) {
        check()?;
        squares += stride as f64 * (sum_products(lag) / total).powi(2);
    }
    Ok(sum_products(period) / total > SIGNIFICANCE * ((1.0 + 2.0 * squares) / count).sqrt())
}

/// The adjusted share of the variance around a moving average that the position in the cycle explains. It finds a clean season
/// in a series too short for the autocorrelation test.
fn measure_strength(values: &[f64], period: usize) -> f64 {
    let mut phases = vec![LineFit::default(); period];
    let mut all = LineFit::default();
    let mut sum = values[..period].iter().sum::<f64>();
    for start in 0..values.len() - period {
        let centre = start + period / 2;
        let point = LineFit::fit_values(&[values[centre] - sum / period as f64]);
        phases[centre % period].merge(&point);
        all.merge(&point);
        sum += values[start + period] - values[start];
    }
    let count = values.len() - period;
    let within = phases.iter().map(LineFit::total_squares).sum::<f64>() / (count - period) as f64;
    let total = all.total_squares() / (count - 1) as f64;
    if total.sqrt() <= ROUNDING * compute_mean(values).abs() { 0.0 } else { 1.0 - within / total }
}

/// Whether the phases of a season of that strength differ: an F test, with the normal approximation.
fn is_significant(strength: f64, length: usize, period: usize) -> bool {
    strength * (length - period - 1) as f64 > (1.0 - strength) * SIGNIFICANCE * (2.0 * (period - 1) as f64).sqrt()
}

/// One season for each period, and the trend. The seasonal windows are 11, 15 and so on, with degree 0.
fn fit_stl(values: &[f64], periods: &[usize]) -> Result<(Vec<Vec<f64>>, Vec<f64>)> {
    let mut stl = StlParams::new();
    stl.seasonal_degree(0);
    let fit = MstlParams::new().stl_params(stl).fit(values, periods);
    let (seasons, trend, _) = fit.map_err(|e| Error::internal(format!("STL failed: {e}")))?.into_parts();
    Ok((seasons, trend))
}

/// The seasons of a series, to remove them from its past and to continue them into its future.
#[derive(Debug)]
pub(super) struct Seasons {
    /// The seasons were fitted to logarithms.
    is_multiplicative: bool,
    length: usize,
    components: Vec<(usize, Vec<f64>)>,
}

impl Seasons {
    /// The seasons are factors if all values are positive, unless `is_additive`.
    pub(super) fn fit(values: &[f64], periods: &Periods, is_additive: bool, check: Check<'_>) -> Result<Seasons> {
        let is_multiplicative = !is_additive && values.iter().all(|value| *value > 0.0);
        let input = Vec::from_iter(values.iter().map(|value| if is_multiplicative { value.ln() } else { *value }));
        let periods = choose_periods(values, periods, 3, check)?;
        let mut components = Vec::new();
        if let Some(&longest) = periods.last() {
            // STL needs two cycles. What the first lacks is taken from the second.
            let missing = (2 * longest).saturating_sub(input.len());
            let rise = measure_drift(&input, longest) * longest as f64;
            let earlier = input[longest - missing..longest].iter().map(|value| value - rise);
            let (seasons, _) = fit_stl(&Vec::from_iter(earlier.chain(input.iter().copied())), &periods)?;
            components.extend(periods.into_iter().zip(seasons.into_iter().map(|mut season| season.split_off(missing))));
        }
        Ok(Seasons { is_multiplicative, length: values.len(), components })
    }

    pub(super) fn list_periods(&self) -> Vec<usize> {
        self.components.iter().map(|(period, _)| *period).collect()
    }

    /// How many times the errors on new values exceed those on the values that the seasons were fitted to.
    pub(super) fn estimate_overfit(&self) -> f64 {
        let Some((period, _)) = self.components.last() else { return 1.0 };
        // STL averages about nine cycles.
        let cycles = (self.length as f64 / *period as f64).min(9.0);
        ((cycles + 1.0) / (cycles - 1.0)).sqrt()
    }

    /// Beyond the data, the last cycle repeats.
    fn sum_at(&self, position: usize) -> f64 {
        let get_value = |(period, season): &(usize, Vec<f64>)| match position.checked_sub(self.length) {
            Some(ahead) => season[self.length - period + ahead % period],
            None => season[position],
        };
        self.components.iter().map(get_value).sum()
    }

    fn remove(&self, value: f64, position: usize) -> f64 {
        if self.is_multiplicative { value / self.sum_at(position).exp() } else { value - self.sum_at(position) }
    }

    pub(super) fn restore(&self, value: f64, position: usize) -> f64 {
        if self.is_multiplicative { value * self.sum_at(position).exp() } else { value + self.sum_at(position) }
    }

    /// The last `count` values without their seasons.
    pub(super) fn adjust_tail(&self, values: &[f64], count: usize) -> Vec<f64> {
        (values.len().saturating_sub(count)..values.len()).map(|n| self.remove(values[n], n)).collect()
    }
}

/// An additive decomposition.
pub(crate) struct Decomposition {
    pub trend: Vec<f64>,
    /// The sum of all seasons; none if the series has no season.
    pub seasonal: Option<Vec<f64>>,
}

pub(crate) fn decompose(values: &[f64], calendar: &Calendar, check: Check<'_>) -> Result<Decomposition> {
    let scale = choose_scale(values);
    let values = Vec::from_iter(values.iter().map(|value| value / scale));
    let aligned = calendar.align(&values);
    let periods = choose_periods(&aligned, &calendar.periods, 4, check)?;
    let (seasonal, trend) = if periods.is_empty() {
        (None, smooth_locally(&values, check)?)
    } else {
        let (seasons, trend) = fit_stl(&aligned, &periods)?;
        let slots = || (0..values.len()).map(|position| calendar.find_slot(position));
        let sum_at = |slot: usize| scale * seasons.iter().map(|season| season[slot]).sum::<f64>();
        (Some(slots().map(sum_at).collect()), slots().map(|slot| trend[slot]).collect())
    };
    Ok(Decomposition { trend: trend.into_iter().map(|value| value * scale).collect(), seasonal })
}

/// The trend of a series without seasons: at each point, the line through the nearest tenth of the series.
fn smooth_locally(values: &[f64], check: Check<'_>) -> Result<Vec<f64>> {
    let width = ((values.len() / 10).clamp(5, 101) | 1).min(values.len());
    let smooth_at = |n: usize| {
        let start = n.saturating_sub(width / 2).min(values.len() - width);
        check().map(|()| LineFit::fit_values(&values[start..start + width]).predict((n - start) as f64))
    };
    (0..values.len()).map(smooth_at).collect()
}
