//! Anomalies as values outside the range of the earlier ones.

use std::collections::VecDeque;

use super::ROUNDING;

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
