//! Anomaly scores that depend only on earlier values.

use std::collections::VecDeque;

use sightline_types::error::Result;

use super::forecast::{HISTORY_MAX, SMOOTHED_MAX};
use super::season::{Periods, Seasons};
use super::theta::Theta;
use super::{Check, ROUNDING, choose_scale, compute_normal_width};

/// The values that must precede one that gets a score.
pub(crate) const WARM_UP: usize = 50;
// The next four constants were tuned on the Numenta Anomaly Benchmark.
const RANGE_ROWS: usize = 8_640;
const MEAN_LENGTHS: [usize; 3] = [1, 12, 48];
const SCORE_MIN: f64 = 0.02;
const QUIET_ROWS: usize = 48;
/// A score that exceeds all before it in its burst so many times is an anomaly of its own.
const ESCALATION: f64 = 10.0;
/// Any change after a history that is constant but for rounding scores higher, however slight it is. It counts as 1 in its burst.
const CONSTANT_HISTORY_SCORE: f64 = 1e9;

/// The weight, in values, of a fit's own estimate of its errors.
const PRIOR_ERRORS: f64 = 10.0;
/// About how many recent errors make up the variance.
const ERRORS_MAX: f64 = 200.0;
/// A larger score counts as this one in the variance.
const OUTLIER_WEIGHT_MAX: f64 = 1.5;
const INFLATION_MAX: f64 = 10.0;

/// A score, and whether it is an anomaly.
pub(crate) type Verdict = (f64, bool);

/// The largest of the last [`RANGE_ROWS`] values: a queue of descending values with their positions.
#[derive(Default)]
struct SlidingMax(VecDeque<(usize, f64)>);

impl SlidingMax {
    /// Returns the largest value before this one.
    fn push(&mut self, position: usize, value: f64) -> Option<f64> {
        self.0.pop_front_if(|(oldest, _)| *oldest + RANGE_ROWS < position);
        let largest = self.0.front().map(|(_, largest)| *largest);
        while self.0.pop_back_if(|(_, last)| *last <= value).is_some() {}
        self.0.push_back((position, value));
        largest
    }
}

/// Scores values by how far they, or their trailing means, leave the range of their predecessors.
#[derive(Default)]
pub(crate) struct RangeScorer {
    count: usize,
    /// Newest first.
    recent: VecDeque<f64>,
    /// For each trailing mean, its maximum and that of its negation.
    extremes: [[SlidingMax; 2]; MEAN_LENGTHS.len()],
    /// The position of the last score that reached the threshold.
    last_high: Option<usize>,
    /// The highest score of the current burst.
    peak: f64,
}

impl RangeScorer {
    /// None during the warm-up, and for a value that is not finite, which is skipped.
    pub(crate) fn score_next(&mut self, value: f64) -> Option<f64> {
        if !value.is_finite() {
            return None;
        }
        self.recent.truncate(MEAN_LENGTHS[MEAN_LENGTHS.len() - 1] - 1);
        self.recent.push_front(value);
        self.count += 1;
        let mut best = None;
        for (length, [highs, lows]) in MEAN_LENGTHS.into_iter().zip(&mut self.extremes) {
            let Some(position) = self.count.checked_sub(length) else { continue };
            let terms = || self.recent.iter().take(length).map(|value| value / length as f64);
            let mean = terms().sum::<f64>();
            if let (Some(high), Some(negated_low)) = (highs.push(position, mean), lows.push(position, -mean))
                && position >= WARM_UP
            {
                let distance = f64::max(mean - high, -negated_low - mean);
                let is_inside = distance <= 0.0 || distance <= ROUNDING * terms().map(f64::abs).sum::<f64>();
                let score = if is_inside { 0.0 } else { distance / (high + negated_low) };
                best = Some(score.max(best.unwrap_or(0.0)));
            }
        }
        best
    }

    /// The first of a burst of high scores is an anomaly, and so is a far higher one, which a slight start must not hide.
    pub(crate) fn judge_next(&mut self, value: f64) -> Option<Verdict> {
        let score = self.score_next(value)?;
        if score < SCORE_MIN {
            return Some((score, false));
        }
        let previous = self.last_high.replace(self.count);
        if previous.is_none_or(|previous| self.count - previous > QUIET_ROWS) {
            self.peak = 0.0;
        }
        let is_anomaly = score > ESCALATION * self.peak;
        self.peak = self.peak.max(if score < CONSTANT_HISTORY_SCORE { score } else { 1.0 });
        Some((score, is_anomaly))
    }
}

/// Compares each point with its forecast from the points before it. A score above 1 is outside the interval.
///
/// `points` are positions in `grid` with their values. Seasons and Theta are fitted again whenever the history has grown by a
/// tenth; in between, each point updates the level and the variance of the errors.
pub(crate) fn judge_by_forecast(
    grid: &[f64],
    points: &[(usize, f64)],
    periods: &Periods,
    level: f64,
    check: Check<'_>,
) -> Result<Vec<Option<Verdict>>> {
    let mut verdicts = vec![None; points.len().min(WARM_UP)];
    let width = compute_normal_width(level);
    // A fit underestimates its errors on new points. This is the observed ratio of the variances.
    let (mut inflation, mut errors) = (1.0_f64, PRIOR_ERRORS);
    while verdicts.len() < points.len() {
        let (done, mut previous) = (verdicts.len(), points[verdicts.len() - 1].0);
        let offset = (previous + 1).saturating_sub(HISTORY_MAX);
        let scale = choose_scale(&grid[offset..=previous]);
        let history = Vec::from_iter(grid[offset..=previous].iter().map(|value| value / scale));
        let block = &points[done..points.len().min(done + done.min(HISTORY_MAX) / 10)];
        if history.len() < 3 {
            verdicts.resize(done + block.len(), None);
            continue;
        }
        let seasons = Seasons::fit(&history, periods, check)?;
        let adjusted = seasons.adjust_tail(&history, SMOOTHED_MAX);
        let mut theta = Theta::fit(&adjusted);
        let mut was_anomaly = false;
        for &(position, value) in block {
            check()?;
            let (value, steps) = (seasons.remove(value / scale, position - offset), (position - previous).max(1));
            let expected = theta.predict(steps);
            let margin = width * theta.error_growth(steps) * (inflation * theta.variance).sqrt();
            let distance = (value - expected).abs();
            // STL leaves errors somewhat above those of one rounding.
            let score = if distance <= 1e3 * ROUNDING { 0.0 } else { distance / margin };
            errors = ERRORS_MAX.min(errors + 1.0);
            inflation *= 1.0 + ((score.min(OUTLIER_WEIGHT_MAX) * width).powi(2) - 1.0) / errors;
            inflation = inflation.clamp(1.0 / INFLATION_MAX, INFLATION_MAX);
            // A single outlier must not drag the level along, but a lasting shift must.
            let is_outlier = score > 1.0 && !was_anomaly;
            theta.observe(if is_outlier { expected } else { value }, steps);
            (was_anomaly, previous) = (score > 1.0, position);
            verdicts.push(Some((score, was_anomaly)));
        }
    }
    Ok(verdicts)
}
