//! Exponential smoothing with a trend and one season (Holt-Winters) that outliers do not disturb.

use super::{ROUNDING, Scale, compute_median, compute_quantile};

/// An error of so many mean errors is an outlier.
const OUTLIER: f64 = 5.0;
/// So many outliers in a row on one side are a new level.
const SHIFT_ROWS: i32 = 3;
/// About how many recent errors make up the mean error.
const ERROR_ROWS: f64 = 50.0;
/// About how many recent cycles make up the season.
const CYCLES_MAX: f64 = 8.0;

#[derive(Clone, Copy, Debug)]
pub(super) struct Observation {
    pub position: usize,
    pub slot: usize,
    pub value: f64,
}

#[derive(Clone, Copy, Debug, Default)]
struct Phase {
    effect: f64,
    /// How many values the effect is the mean of.
    weight: f64,
    /// The side on which its last value was an outlier, or 0.
    side: i32,
}

#[derive(Clone, Debug)]
pub(super) struct Tracker {
    scale: Scale,
    /// The share of an error that the level takes on.
    pub gain: f64,
    position: usize,
    level: f64,
    slope: f64,
    phases: Vec<Phase>,
    mean_error: f64,
    /// The outliers in a row, negative if they are low.
    run: i32,
    /// How far the level has been shifted, and for how many more rows a return from there is expected.
    shift: (f64, usize),
}

impl Tracker {
    /// Estimates the state before the first of `rows`, which hold at least two periods. A period of 1 means no season.
    pub(super) fn start(rows: &[Observation], scale: Scale, period: usize) -> Tracker {
        let origin = rows[0].position;
        let points = Vec::from_iter(rows.iter().map(|row| ((row.position - origin) as f64, scale.apply(row.value))));
        let pairs = points.iter().zip(&points[rows.len() / 2 / period * period..]);
        let slope = compute_median(&mut Vec::from_iter(pairs.map(|(a, b)| (b.1 - a.1) / (b.0 - a.0).max(1.0))));
        let mut rest = Vec::from_iter(points.iter().map(|(x, y)| y - slope * x));
        let level = compute_median(&mut rest.clone());
        let mut groups = vec![Vec::new(); period];
        rows.iter().zip(&rest).for_each(|(row, value)| groups[row.slot % period].push(value - level));
        let summarize = |mut group: Vec<f64>| match group.len() {
            0 => Phase::default(),
            count => Phase { effect: compute_median(&mut group), weight: count as f64, side: 0 },
        };
        let phases = Vec::from_iter(groups.into_iter().map(summarize));
        for (row, value) in rows.iter().zip(&mut rest) {
            *value = (*value - level - phases[row.slot % period].effect).abs();
        }
        let mean_error = compute_quantile(&mut rest, 0.9) / 2.0;
        Tracker { scale, gain: 0.0, position: origin, level, slope, phases, mean_error, run: 0, shift: (0.0, 0) }
    }

    pub(super) fn period(&self) -> usize {
        self.phases.len()
    }

    /// Takes in a row, and returns the value that was expected. A row that `start` has seen does not change the season again.
    pub(super) fn observe(&mut self, row: &Observation, is_new: bool) -> f64 {
        self.level += self.slope * (row.position - self.position) as f64;
        self.position = row.position;
        let period = self.period();
        let phase = &mut self.phases[row.slot % period];
        let value = self.scale.apply(row.value);
        let limit = (OUTLIER * self.mean_error).max(ROUNDING * value.abs());
        let mut error = value - self.level - phase.effect;
        // The end of an incident is no surprise.
        let (shift, rows_left) = self.shift;
        self.shift = if rows_left > 0 { (shift, rows_left - 1) } else { (0.0, 0) };
        if error.abs() > limit && (error + shift).abs() <= limit {
            (self.level, error, self.shift) = (self.level - shift, error + shift, (0.0, 0));
        }
        let expected = self.scale.invert(self.level + phase.effect);

        let side = i32::from(error > limit) - i32::from(error < -limit);
        self.run = if side == self.run.signum() { self.run + side } else { side };
        self.mean_error += (error.abs().min(limit.max(error.abs() / ERROR_ROWS)) - self.mean_error) / ERROR_ROWS;
        if side == 0 {
            self.level += self.gain * error;
            self.slope += self.gain * self.gain.min(0.2) / 10.0 * error;
            if is_new && period > 1 {
                phase.weight = CYCLES_MAX.min(phase.weight + 1.0);
                phase.effect += (1.0 - self.gain / 2.0) * error / phase.weight;
            }
        } else if period > 1 && side == phase.side {
            phase.effect += error / 2.0;
        } else if self.run.abs() >= SHIFT_ROWS {
            (self.level, self.run) = (self.level + error, 0);
            self.shift = (self.shift.0 + error, (2 * period).max(ERROR_ROWS as usize));
        }
        phase.side = side;
        expected
    }
}
