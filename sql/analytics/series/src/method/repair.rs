//! Replaces the few values that are far from what their neighbours and their season suggest, such as an outage.
//!
//! The expected values come from medians, which an outlier cannot move.

use std::ops::RangeInclusive;

use sightline_types::error::Result;

use super::calendar::Calendar;
use super::{Check, ROUNDING, Scale, compute_median, compute_quantile};

/// Fewer values do not tell an outlier from noise.
const LENGTH_MIN: usize = 12;
/// How many standard deviations from its expected value an outlier lies.
const DISTANCE: f64 = 5.0;
/// The same for a low last value, which is often unfinished, and for the neighbours of an outlier.
const SUSPECT_DISTANCE: f64 = 3.0;
/// In a series that wanders, the share of its size by which an outlier must differ too.
const WANDERING_SHARE: f64 = 0.25;
/// Outliers that start more often than once in so many steps belong to the series.
const SPACING_MIN: usize = 20;
/// The cycles around a value that tell its season.
const CYCLES: usize = 9;
/// The steps around a value that tell its level. A run of outliers must be shorter than half of them.
const WINDOW: RangeInclusive<usize> = 7..=15;
/// A much wider window holds about so many medians of blocks.
const SAMPLED_WINDOW: usize = 60;
/// So many last days near zero are taken for data that has not arrived yet.
const LATE_DAYS_MAX: usize = 3;

#[derive(Default)]
pub(super) struct Repair {
    /// The indexes of the replaced values, ascending.
    pub replaced: Vec<usize>,
    /// So many last values are outliers, but were kept as a new level.
    pub shifted: usize,
    /// The season clearly keeps its size when the level changes.
    pub is_additive: bool,
}

/// The expected values on one scale.
struct MedianFit {
    scale: Scale,
    expected: Vec<f64>,
    errors: Vec<f64>,
    deviation: f64,
    /// Values that are a few steps apart differ much more than neighbours do.
    is_wandering: bool,
}

impl MedianFit {
    /// A period of 1 means no season.
    fn fit(values: &[f64], scale: Scale, period: usize, window: usize) -> MedianFit {
        let values = Vec::from_iter(values.iter().map(|value| scale.apply(*value)));
        let subtract = |a: &[f64], b: &[f64]| Vec::from_iter(a.iter().zip(b).map(|(a, b)| a - b));
        let mut season = vec![0.0; values.len()];
        if period > 1 {
            let slope = compute_median(&mut subtract(&values[period..], &values)) / period as f64;
            let mut trend = Vec::from_iter((0..values.len()).map(|n| slope * n as f64));
            for _ in 0..2 {
                season = find_season(&subtract(&values, &trend), period);
                let rest = smooth(&subtract(&subtract(&values, &season), &trend), window.max(period | 1));
                trend.iter_mut().zip(rest).for_each(|(trend, rest)| *trend += rest);
            }
            season = find_season(&subtract(&values, &trend), period);
        }
        let adjusted = subtract(&values, &season);
        let errors = subtract(&adjusted, &smooth(&adjusted, window));
        // A median equals one of its values, so the errors understate the noise. Differences do so less.
        let spread = |errors: &[f64]| compute_quantile(&mut Vec::from_iter(errors.iter().map(|e| e.abs())), 0.8) / 1.28;
        let cycles = (values.len() / period) as f64;
        let [near, far] = [1, 4].map(|lag| spread(&subtract(&adjusted[lag..], &adjusted)));
        let deviation = spread(&errors).max(near / 2_f64.sqrt()) * (1.0 + 1.0 / cycles);
        MedianFit { scale, expected: subtract(&values, &errors), errors, deviation, is_wandering: far > 1.3 * near }
    }

    /// In standard deviations, with its sign.
    fn measure_distance(&self, index: usize) -> f64 {
        self.errors[index] / self.deviation.max(1e6 * ROUNDING)
    }

    /// The typical error, in the units of the values.
    fn measure_error(&self, values: &[f64]) -> f64 {
        let errors = values.iter().zip(&self.expected).map(|(value, expected)| value - self.scale.invert(*expected));
        let mut errors = Vec::from_iter(errors.map(f64::abs));
        let limit = compute_quantile(&mut errors, 0.95);
        errors.iter().map(|error| error.min(limit)).sum()
    }
}

/// For each value, the median of its phase in the nearest cycles.
fn find_season(values: &[f64], period: usize) -> Vec<f64> {
    let (mut season, mut votes) = (Vec::with_capacity(values.len()), Vec::new());
    for index in 0..values.len() {
        let (cycle, phase) = (index / period, index % period);
        // Three cycles share a median, which saves time.
        if cycle % 3 > 0 {
            season.push(season[index - period]);
            continue;
        }
        let cycles = (values.len() - phase).div_ceil(period);
        let first = (cycle + 1).saturating_sub(CYCLES / 2).min(cycles.saturating_sub(CYCLES));
        votes.clear();
        votes.extend(values[first * period + phase..].iter().step_by(period).take(CYCLES));
        season.push(if cycles == 2 { choose_of_two(values, phase, period) } else { compute_median(&mut votes) });
    }
    season
}

/// Of the two values of a phase, the one nearer to the neighbouring phases, unless it is the last and may be unfinished.
fn choose_of_two(values: &[f64], phase: usize, period: usize) -> f64 {
    let (early, late) = (values[phase], values[phase + period]);
    let near = [phase + 1, phase + period - 1, phase + period + 1, phase.wrapping_sub(1)];
    let near = compute_median(&mut Vec::from_iter(near.iter().filter_map(|n| values.get(*n).copied())));
    let is_unfinished = phase + period + 1 == values.len() && late < early;
    if is_unfinished || (early - near).abs() < (late - near).abs() { early } else { late }
}

/// The running median of an odd window, continued by a line at both ends.
fn smooth(values: &[f64], window: usize) -> Vec<f64> {
    if window > 2 * SAMPLED_WINDOW {
        let stride = window / SAMPLED_WINDOW;
        let blocks = Vec::from_iter(values.chunks(stride).map(|block| compute_median(&mut block.to_vec())));
        if blocks.len() >= LENGTH_MIN {
            let medians = smooth(&blocks, (window / stride) | 1);
            return (0..values.len()).map(|n| medians[n / stride]).collect();
        }
    }
    let window = window.min((values.len() / 2 - 1) | 1);
    let mut sorted = values[..window].to_vec();
    sorted.sort_unstable_by(f64::total_cmp);
    let mut medians = vec![sorted[window / 2]];
    for (old, new) in values.iter().zip(&values[window..]) {
        sorted.remove(sorted.partition_point(|value| value.total_cmp(old).is_lt()));
        sorted.insert(sorted.partition_point(|value| value.total_cmp(new).is_lt()), *new);
        medians.push(sorted[window / 2]);
    }
    // The slope is a median too, so that a recent step does not pass for a trend.
    let find_slope = |values: &[f64]| {
        let lag = (window / 2).max(1);
        compute_median(&mut Vec::from_iter(values.iter().zip(&values[lag..]).map(|(a, b)| (b - a) / lag as f64)))
    };
    let span = values.len().min(3 * window);
    let (first, last) = (medians[0], medians[medians.len() - 1]);
    let (early, late) = (find_slope(&values[..span]), find_slope(&values[values.len() - span..]));
    let head = (1..=window / 2).rev().map(|n| first - early * n as f64);
    head.chain(medians).chain((1..=window / 2).map(|n| last + late * n as f64)).collect()
}

/// Repairs values of a magnitude near 1.
pub(super) fn repair_outliers(values: &mut [f64], calendar: &Calendar, check: Check<'_>) -> Result<Repair> {
    let length = values.len();
    if length < LENGTH_MIN {
        return Ok(Repair::default());
    }
    let window = (5 * calendar.day / 2).max((length / 4).clamp(*WINDOW.start(), *WINDOW.end())) | 1;
    let periods = calendar.periods.list();
    let mut usable = Vec::from_iter(periods.iter().copied().filter(|period| 3 * period <= length));
    if usable.is_empty() {
        usable.push(periods.first().copied().filter(|period| 3 * period <= 2 * length).unwrap_or(1));
    }
    let mut fits = Vec::new();
    for period in usable.into_iter().rev().take(2) {
        check()?;
        fits.push((period, MedianFit::fit(values, Scale::Linear, period, window)));
    }
    let (period, linear) =
        fits.into_iter().min_by(|a, b| a.1.deviation.total_cmp(&b.1.deviation)).expect("there is a period");
    check()?;
    let relative = MedianFit::fit(values, Scale::choose_logarithmic(values), period, window);
    let is_additive = linear.measure_error(values) < 0.9 * relative.measure_error(values);
    let better = if is_additive { &linear } else { &relative };

    // Noise may or may not grow with the level, so an outlier must stand out on both scales.
    let measure = |n: usize| [&linear, &relative].map(|fit| fit.measure_distance(n));
    let find_side = |n: usize| {
        let [a, b] = measure(n);
        i8::from(a.max(b) > SUSPECT_DISTANCE) - i8::from(a.min(b) < -SUSPECT_DISTANCE)
    };
    let is_outlier = |n: usize| {
        let [a, b] = measure(n);
        let low = if n + 1 == length && period > 1 { SUSPECT_DISTANCE } else { DISTANCE };
        a.min(b) > DISTANCE || a.max(b) < -low
    };
    // A holiday is part of a longer season. It may move by a day, to keep its weekday.
    let recurs = |n: usize| {
        let others = periods.iter().filter(|longer| **longer > period).flat_map(|p| [p - 1, *p, p + 1]);
        let mut others = others.flat_map(|lag| [n.wrapping_sub(lag), n + lag]).filter(|other| *other < length);
        others.any(|other| find_side(other) == find_side(n))
    };
    let indexes = Vec::from_iter(0..length);
    let mut runs = Vec::from_iter(indexes.chunk_by(|a, b| find_side(*a) == find_side(*b)));
    runs.retain(|run| {
        run.iter().any(|n| is_outlier(*n)) && 2 * run.iter().filter(|n| recurs(**n)).count() <= run.len()
    });
    // A series that wanders keeps its jumps, so only a large one counts there.
    let is_large = |n: &usize| {
        let expected = better.scale.invert(better.expected[*n]);
        (values[*n] - expected).abs() > WANDERING_SHARE * expected.abs().max(values[*n].abs())
    };
    runs.retain(|run| !better.is_wandering || run.iter().any(is_large));
    // More than a day at either end is another level, unless the data is only missing so far.
    runs.retain(|run| run.len() <= calendar.day || run[0] > 0);
    let last_sign = better.errors[length - 1].signum();
    let tail = length - better.errors.iter().rev().take_while(|error| error.signum() == last_sign).count();
    let unusual = Vec::from_iter(runs.iter().flat_map(|run| *run).filter(|n| **n >= tail));
    let is_missing = |n: &&usize| values[**n].abs() < better.scale.invert(better.expected[**n]).abs() / 10.0;
    let is_late = unusual.len() <= LATE_DAYS_MAX * calendar.day && unusual.iter().all(is_missing);
    let mut shifted = 0;
    if unusual.len() > calendar.day && !is_late {
        shifted = length - unusual[0];
        runs.retain(|run| run[0] < tail);
    }
    // A value is not an outlier merely because the trend bends there.
    let stands_out = |n: usize, other: usize| {
        let rise = better.errors[n] - better.errors[other];
        rise / better.errors[n] > 0.6
    };
    runs.retain(|run| {
        let around = [run[0].wrapping_sub(1), run[run.len() - 1] + 1];
        run.iter().any(|n| around.iter().all(|other| *other >= length || stands_out(*n, *other)))
    });
    // In a series of mostly zeros, the other values are all that there is to forecast.
    let is_sparse = 2 * values.iter().filter(|value| **value == 0.0).count() > length;
    if is_sparse || runs.len() > 1 + length / SPACING_MIN {
        runs.clear();
    }
    let replaced = runs.concat();
    let floor = if values.iter().all(|value| *value >= 0.0) { 0.0 } else { f64::NEG_INFINITY };
    for &index in &replaced {
        values[index] = better.scale.invert(better.expected[index]).max(floor);
    }
    Ok(Repair { replaced, shifted: if is_sparse { 0 } else { shifted }, is_additive })
}
