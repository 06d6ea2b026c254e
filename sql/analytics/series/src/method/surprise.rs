//! Anomalies as values that are far from their forecast, compared with the earlier errors of that forecast.
//!
//! Several trackers run side by side, and the one with the least recent errors makes the forecast. A verdict depends only on
//! earlier values.

use std::collections::VecDeque;

use sightline_types::error::Result;

use super::anomaly::{Verdict, WARM_UP};
use super::calendar::Calendar;
use super::tracker::{Observation, Tracker};
use super::{Check, ROUNDING, Scale, compute_normal_width, compute_quantile};

/// The memory of all trackers of a period, for each of its steps.
pub(crate) const PHASE_BYTES: usize = 300;
const GAINS: [f64; 4] = [0.03, 0.12, 0.4, 0.9];
/// The recent rows whose errors count.
const WINDOW: usize = 4_000;
/// The most rows between two choices of the tracker and its margins.
const BLOCK_MAX: usize = 200;
/// A margin is extrapolated from an error that at least so many others exceed, so that a few incidents do not widen it.
const TAIL_ROWS: f64 = 8.0;
/// Only so many rows of an incident count as errors.
const INCIDENT_ROWS: i32 = 2;
/// A longer incident is the new normal, and counts again.
const INCIDENT_ROWS_MAX: i32 = 48;
/// A value below this share of its forecast is an outage.
const OUTAGE_SHARE: f64 = 0.1;

/// The lengths of the stretches whose errors are summed.
const STRETCHES: [usize; 2] = [4, 12];
/// So many earlier stretches are needed to judge one.
const STRETCHES_MIN: usize = 20;

/// A tracker with its errors on the recent rows, newest first.
struct Candidate {
    tracker: Tracker,
    errors: VecDeque<f64>,
}

/// A recent row.
struct Past {
    value: f64,
    /// The most that its error counts as. None for a later row of an incident.
    cap: Option<f64>,
}

impl Candidate {
    /// The expected value and the capped error of each row that counts.
    fn list_errors<'a>(&'a self, past: &'a VecDeque<Past>) -> impl Iterator<Item = (f64, f64)> + 'a {
        let cap = |(error, row): (&f64, &Past)| row.cap.map(|cap| (row.value - error, error.min(cap).max(-cap)));
        self.errors.iter().zip(past).filter_map(cap)
    }
}

/// How far a value may lie from its forecast.
struct Margins {
    /// The errors grow with this power of the expected value, in halves: 0, 1 as for counts, or 2.
    halves: u8,
    /// Added to the expected value, so that the margins do not vanish near zero.
    offset: f64,
    below: f64,
    above: f64,
    /// Values stay well above [`OUTAGE_SHARE`] of their forecast, however far they may exceed it.
    are_drops_rare: bool,
}

impl Margins {
    fn fit(errors: &[(f64, f64)], level: f64) -> Margins {
        let count = errors.len() as f64;
        let size = errors.iter().map(|(expected, _)| expected.abs() / count).sum::<f64>();
        // A stray event at a time that is usually idle must not widen the margins of busy times.
        let idle = errors.iter().filter(|(expected, error)| (expected + error).abs() <= size / 100.0).count();
        let offset = size / if 50 * idle > errors.len() { 1.5 } else { 20.0 } + f64::MIN_POSITIVE;
        let options = [0, 1, 2].map(|halves| Margins { halves, offset, below: 0.0, above: 0.0, are_drops_rare: false });
        let log_size = errors.iter().map(|(expected, _)| (expected.abs() + offset).ln() / count).sum::<f64>();
        // The negative log-likelihood of Laplace errors.
        let costs = options.map(|option| {
            let total =
                errors.iter().map(|(expected, error)| error.abs() / option.measure_unit(*expected)).sum::<f64>();
            (total.ln() + log_size * f64::from(option.halves) / 2.0, option)
        });
        let (_, best) = costs.into_iter().min_by(|a, b| a.0.total_cmp(&b.0)).expect("there are options");

        let find_share = |(expected, error): &(f64, f64)| if *expected > 0.0 { 1.0 + error / expected } else { 0.0 };
        let mut shares = Vec::from_iter(errors.iter().map(find_share));
        let mut errors = Vec::from_iter(errors.iter().map(|(expected, error)| error / best.measure_unit(*expected)));
        let tail = (TAIL_ROWS / count).min(0.1).max((1.0 - level) / 2.0).min(0.25);
        // Few errors give an uncertain estimate, as in Student's distribution.
        let width = compute_normal_width(level);
        let stretch = width / compute_normal_width(1.0 - 2.0 * tail) * (1.0 + width * width / (2.0 * count));
        let [low, high] = [tail, 1.0 - tail].map(|share| compute_quantile(&mut errors, share));
        // Each side has its own margin, since errors may be skewed, but one side alone is a noisy estimate.
        let least = (high - low) * if tail > 0.02 { 0.5 } else { 0.4 };
        // Tails that are heavier than normal ones show in the ratio of the outer to the inner quantiles.
        let inner = compute_quantile(&mut errors, 0.8) - compute_quantile(&mut errors, 0.2);
        let excess = (high - low) / inner * compute_normal_width(0.6) / compute_normal_width(1.0 - 2.0 * tail);
        let heaviness = if excess > 1.15 { f64::min(excess / 1.15, 3.0) } else { 1.0 };
        let are_drops_rare = compute_quantile(&mut shares, tail).max(0.0).powf(stretch) > 1.5 * OUTAGE_SHARE;
        let stretch = stretch * heaviness.powf((stretch - 1.0).clamp(0.0, 1.0));
        Margins { below: stretch * least.max(-low), above: stretch * least.max(high), are_drops_rare, ..best }
    }

    /// The margin on the side of an error.
    fn measure(&self, expected: f64, error: f64) -> f64 {
        self.measure_unit(expected) * if error > 0.0 { self.above } else { self.below }
    }

    fn measure_unit(&self, expected: f64) -> f64 {
        match self.halves {
            0 => 1.0,
            1 => (expected.abs() + self.offset).sqrt(),
            _ => expected.abs() + self.offset,
        }
    }
}

fn sum_errors(errors: impl Iterator<Item = (f64, f64)>) -> (f64, f64) {
    errors.fold((0.0, 0.0), |sums, (expected, error)| (sums.0 + expected, sums.1 + error))
}

/// The margins for the sum of so many errors in a row.
fn fit_stretch(errors: &[(f64, f64)], length: usize, level: f64) -> Option<(usize, Margins)> {
    let sums = Vec::from_iter(errors.chunks_exact(length).map(|stretch| sum_errors(stretch.iter().copied())));
    (sums.len() >= STRETCHES_MIN).then(|| (length, Margins::fit(&sums, level)))
}

/// Starts the trackers of one period on all rows so far.
fn start_candidates(rows: &[Observation], period: usize) -> Vec<Candidate> {
    let values = Vec::from_iter(rows.iter().map(|row| row.value));
    // The season was fitted to these rows, so their errors are smaller than later ones.
    let cycles = (rows.len() / period) as f64;
    let inflation = ((cycles + 1.0) / (cycles - 1.0)).sqrt();
    let mut candidates = Vec::new();
    for scale in [Scale::Linear, Scale::choose_logarithmic(&values)] {
        let start = Tracker::start(rows, scale, period);
        for gain in GAINS {
            let (mut tracker, mut errors) = (start.clone(), VecDeque::new());
            tracker.gain = gain;
            for row in rows {
                errors.truncate(WINDOW - 1);
                errors.push_front(inflation * (row.value - tracker.observe(row, false)));
            }
            candidates.push(Candidate { tracker, errors });
        }
    }
    candidates
}

/// Judges points, each a position and a value, against intervals that cover the share `level`. A score above 1 is outside.
///
/// With `judges_stretches`, so is a row that ends a stretch of smaller errors in one direction.
pub(crate) fn judge_by_forecast(
    points: &[(usize, f64)],
    calendar: &Calendar,
    level: f64,
    judges_stretches: bool,
    check: Check<'_>,
) -> Result<Vec<Option<Verdict>>> {
    let observe =
        |&(position, value): &(usize, f64)| Observation { position, slot: calendar.find_slot(position), value };
    let rows = Vec::from_iter(points.iter().map(observe));
    let first = &rows[..rows.len().min(WARM_UP)];
    let mut verdicts = vec![None; first.len()];
    let mut past = VecDeque::from_iter(first.iter().rev().map(|row| Past { value: row.value, cap: Some(f64::MAX) }));
    let mut periods = [1].iter().chain(calendar.periods.list()).copied().peekable();
    let mut candidates: Vec<Candidate> = Vec::new();
    let (mut run, mut calm_rows) = (0_i32, 0);
    let width = compute_normal_width(level);
    while verdicts.len() < rows.len() {
        let done = verdicts.len();
        while let Some(period) = periods.next_if(|period| 2 * period <= done) {
            check()?;
            candidates.extend(start_candidates(&rows[..done], period));
        }
        check()?;
        let losses = candidates.iter().map(|candidate| {
            let loss = candidate.list_errors(&past).map(|(_, error)| error.abs()).sum::<f64>();
            // A season must earn its place. `min` also replaces NaN.
            f64::min(loss * if candidate.tracker.period() > 1 { 1.02 } else { 1.0 }, f64::INFINITY)
        });
        let (leader, _) = losses.enumerate().min_by(|a, b| a.1.total_cmp(&b.1)).expect("one tracker has no season");
        let margins = Margins::fit(&Vec::from_iter(candidates[leader].list_errors(&past)), level);
        // A faster tracker would follow an incident, and hide it.
        let slowest = leader - leader % GAINS.len();
        let slow_errors = Vec::from_iter(candidates[slowest].list_errors(&past));
        let stretches = STRETCHES.map(|length| fit_stretch(&slow_errors, length, level).filter(|_| judges_stretches));
        let are_counts = past.iter().all(|row| row.value >= 0.0 && row.value.fract() == 0.0);
        let mut has_varied = past.iter().any(|row| row.value != past[0].value);

        for row in rows[done..].iter().take((done / 16).min(BLOCK_MAX)) {
            for Candidate { tracker, errors } in &mut candidates {
                errors.truncate(WINDOW - 1);
                errors.push_front(row.value - tracker.observe(row, true));
            }
            let error = candidates[leader].errors[0];
            let expected = row.value - error;
            let mut margin = margins.measure(expected, error);
            // Where events are rare, one more is no surprise.
            if are_counts && has_varied && error > 0.0 && expected < 1.0 {
                margin = margin.max(width / 2.0);
            }
            // A small count is zero by chance too often.
            if margins.are_drops_rare && error < 0.0 && expected > if are_counts { 2.0 * width } else { 0.0 } {
                margin = margin.min((1.0 - OUTAGE_SHARE) * expected);
            }
            let is_exact = error.abs() <= 1e3 * ROUNDING * row.value.abs().max(margins.offset);
            let mut score = if is_exact || error.is_nan() { 0.0 } else { error.abs() / margin.abs() };
            let side = if score > 1.0 { error.signum() as i32 } else { 0 };
            run = if side == run.signum() { run.saturating_add(side) } else { side };
            // Incidents widen the margins only gradually, and only if they keep coming.
            let cap = if score > 1.0 { (1.2 * margin).max(error.abs() / 8.0) } else { f64::MAX };
            has_varied |= row.value != past[0].value;
            past.truncate(WINDOW - 1);
            let is_counted = run.abs() <= INCIDENT_ROWS || run.abs() > INCIDENT_ROWS_MAX;
            past.push_front(Past { value: row.value, cap: is_counted.then_some(cap) });
            for (length, margins) in stretches.iter().flatten().filter(|(length, _)| calm_rows >= *length) {
                let (expected, error) = sum_errors(candidates[slowest].list_errors(&past).take(*length));
                let margin = margins.measure(expected, error);
                if margin > 1e3 * ROUNDING * expected.abs() && !(are_counts && expected < width) {
                    score = score.max(error.abs() / margin);
                }
            }
            calm_rows = if score > 1.0 { 0 } else { calm_rows + 1 };
            verdicts.push(Some((score, score > 1.0)));
        }
    }
    Ok(verdicts)
}
