//! What the times of a series tell the methods: its possible seasons, and where the local clock changes.

use super::compute_mean;

/// The periods of a series, in steps, ascending.
#[derive(Clone, Debug)]
pub(crate) enum Periods {
    /// Used if the data shows the season.
    Candidates(Vec<usize>),
    /// Used if the data has two cycles.
    Given(Vec<usize>),
}

impl Periods {
    pub(crate) fn list(&self) -> &[usize] {
        let (Periods::Candidates(periods) | Periods::Given(periods)) = self;
        periods
    }
}

/// A *position* counts steps of elapsed time. A *slot* counts steps of the local clock, which seasons follow.
#[derive(Clone, Debug)]
pub(crate) struct Calendar {
    pub periods: Periods,
    /// The steps in a day, at least 1.
    pub day: usize,
    /// Ascending positions, each with the steps by which the slots are ahead from there on.
    pub clock_changes: Vec<(usize, isize)>,
}

impl Calendar {
    pub(crate) fn find_slot(&self, position: usize) -> usize {
        let passed = self.clock_changes.partition_point(|(start, _)| *start <= position);
        position.saturating_add_signed(self.clock_changes[..passed].last().map_or(0, |(_, lead)| *lead))
    }

    /// One value for each slot, from one for each position. A skipped slot repeats the value before it.
    pub(super) fn align(&self, values: &[f64]) -> Vec<f64> {
        let mut aligned: Vec<f64> = Vec::with_capacity(values.len());
        for (position, value) in values.iter().enumerate() {
            let slot = self.find_slot(position);
            match aligned.get_mut(slot) {
                Some(repeated) => *repeated = *value,
                None => {
                    aligned.resize(slot, aligned.last().copied().unwrap_or(*value));
                    aligned.push(*value);
                }
            }
        }
        aligned
    }

    /// Whether the days after the changes of the clock resemble those before them more by elapsed time, as a machine's do.
    pub(crate) fn ignores_clock(&self, points: &[(usize, f64)]) -> bool {
        let find = |position: usize| Some(points[points.binary_search_by_key(&position, |point| point.0).ok()?].1);
        let measure_mismatch = |start: usize, lag: usize| {
            let subtract = |position: usize| Some(find(position)? - find(position.checked_sub(lag)?)?);
            let differences = Vec::from_iter((start..start.saturating_add(lag.min(points.len()))).filter_map(subtract));
            let mean = compute_mean(&differences);
            // A few hours say nothing.
            (2 * differences.len() > lag.min(4 * self.day))
                .then(|| differences.iter().map(|value| (value - mean).abs()).sum::<f64>() / differences.len() as f64)
        };
        let (mut elapsed, mut local, mut previous) = (0.0, 0.0, 0);
        for &(start, lead) in &self.clock_changes {
            for lag in [self.day, 7 * self.day] {
                let by_clock = measure_mismatch(start, lag.saturating_add_signed(previous - lead));
                if let (Some(by_time), Some(by_clock)) = (measure_mismatch(start, lag), by_clock) {
                    (elapsed, local) = (elapsed + by_time, local + by_clock);
                }
            }
            previous = lead;
        }
        elapsed < 0.9 * local
    }
}
