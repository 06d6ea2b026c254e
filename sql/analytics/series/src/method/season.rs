//! Finds seasons and separates them from the trend, by STL.

use sightline_types::error::{Error, Result};
use stlrs::{MstlParams, StlParams};

use super::line::LineFit;
use super::{Check, ROUNDING, choose_scale, compute_mean};

/// The one-sided 95 % point of the normal distribution, which bounds a 90 % interval.
const SIGNIFICANCE: f64 = 1.645;
/// The share of the detrended variance that proves a season by itself.
const STRENGTH_MIN: f64 = 0.65;
/// For a longer period, the autocorrelations below it are sampled.
const LAGS_MAX: usize = 200;

/// The periods of a series, in steps, ascending.
#[derive(Clone, Debug)]
pub(crate) enum Periods {
    /// Used if the data has three cycles and shows the season.
    Candidates(Vec<usize>),
    /// Used if the data has two cycles.
    Given(Vec<usize>),
}

impl Periods {
    fn choose(&self, values: &[f64], check: Check<'_>) -> Result<Vec<usize>> {
        let candidates = match self {
            Periods::Given(periods) => return Ok(periods.iter().copied().filter(|m| 2 * m <= values.len()).collect()),
            Periods::Candidates(periods) => periods,
        };
        let (mut chosen, mut rest) = (Vec::new(), values.to_vec());
        for period in candidates.iter().copied().filter(|period| 3 * period <= values.len()) {
            // A longer period must show in what the shorter ones leave.
            if let Some(&shorter) = chosen.last() {
                let season = fit_stl(&rest, &[shorter])?.0.swap_remove(0);
                rest.iter_mut().zip(season).for_each(|(value, season)| *value -= season);
            }
            let strength = measure_strength(&rest, period);
            // A trend or a step makes a series autocorrelated at every lag, so the phases must differ too.
            if strength >= STRENGTH_MIN
                || (is_significant(strength, rest.len(), period) && is_autocorrelated(&rest, period, check)?)
            {
                chosen.push(period);
            }
        }
        Ok(chosen)
    }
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
    pub(super) fn fit(values: &[f64], periods: &Periods, check: Check<'_>) -> Result<Seasons> {
        let periods = periods.choose(values, check)?;
        let is_multiplicative = values.iter().all(|value| *value > 0.0);
        let mut components = Vec::new();
        if !periods.is_empty() {
            let input = Vec::from_iter(values.iter().map(|value| if is_multiplicative { value.ln() } else { *value }));
            let (seasons, _) = fit_stl(&input, &periods)?;
            components.extend(periods.into_iter().zip(seasons));
        }
        Ok(Seasons { is_multiplicative, length: values.len(), components })
    }

    /// Beyond the data, the last cycle repeats.
    fn sum_at(&self, position: usize) -> f64 {
        let get_value = |(period, season): &(usize, Vec<f64>)| match position.checked_sub(self.length) {
            Some(ahead) => season[self.length - period + ahead % period],
            None => season[position],
        };
        self.components.iter().map(get_value).sum()
    }

    pub(super) fn remove(&self, value: f64, position: usize) -> f64 {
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

pub(crate) fn decompose(values: &[f64], periods: &Periods, check: Check<'_>) -> Result<Decomposition> {
    let scale = choose_scale(values);
    let values = Vec::from_iter(values.iter().map(|value| value / scale));
    let periods = periods.choose(&values, check)?;
    let (seasonal, trend) = if periods.is_empty() {
        (None, smooth_locally(&values, check)?)
    } else {
        let (seasons, trend) = fit_stl(&values, &periods)?;
        let sum_at = |n: usize| scale * seasons.iter().map(|season| season[n]).sum::<f64>();
        (Some((0..values.len()).map(sum_at).collect()), trend)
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
