//! The steps of a week or a day at which a series has values, such as weekdays or opening hours.

use sightline_types::civil::DAY_US;
use sightline_types::zone::Zone;

/// Shorter steps would make a week too large a table.
const LENGTH_MIN: i64 = DAY_US / 24 / 60;
/// The share of the open steps that may lack a value, such as holidays.
const MISSING_MAX: f64 = 0.2;

pub(super) struct Schedule {
    zone: Option<Zone>,
    /// The local time of the first value.
    origin: i64,
    /// Of a step, in microseconds.
    length: i64,
    /// The steps in the week or the day.
    cycle: usize,
    /// The open steps of a cycle that starts at `origin`, ascending.
    open: Vec<usize>,
}

impl Schedule {
    /// None unless some steps are always closed. `times` ascend, and `length` divides a day.
    pub(super) fn infer(times: &[i64], length: i64, zone: Option<Zone>) -> Option<Schedule> {
        let (first, last) = (*times.first()?, *times.last()?);
        if length < LENGTH_MIN || last.checked_sub(first)? / length < times.len() as i64 {
            return None;
        }
        let origin = zone.map_or(Some(first), |zone| zone.to_local(first))?;
        let unscheduled = Schedule { zone, origin, length, cycle: 1, open: Vec::new() };
        let mut steps = Vec::from_iter(times.iter().map(|time| unscheduled.count_steps(*time)));
        steps.dedup();
        let day = (DAY_US / length) as usize;
        [7 * day, day].into_iter().find_map(|cycle| {
            let mut is_open = vec![false; cycle];
            steps.iter().for_each(|step| is_open[step % cycle] = true);
            let open = Vec::from_iter((0..cycle).filter(|step| is_open[*step]));
            let schedule = Schedule { cycle, open, ..unscheduled };
            // How often the series has passed each closed step.
            let passes = (steps.last()? + cycle - is_open.iter().rposition(|is_open| !is_open)?) / cycle;
            let missing = 1.0 - steps.len() as f64 / (schedule.find_position(last) + 1) as f64;
            let is_chance = missing > MISSING_MAX || missing.powf(passes as f64) > 0.01;
            (passes >= 2 && !is_chance && 14 * (cycle - schedule.open.len()) >= cycle).then_some(schedule)
        })
    }

    fn count_steps(&self, time: i64) -> usize {
        let local = self.zone.and_then(|zone| zone.to_local(time)).unwrap_or(time);
        usize::try_from(local.saturating_sub(self.origin).saturating_add(self.length / 2) / self.length).unwrap_or(0)
    }

    /// The number of open steps before a time.
    pub(super) fn find_position(&self, time: i64) -> usize {
        let steps = self.count_steps(time);
        steps / self.cycle * self.open.len() + self.open.partition_point(|open| *open < steps % self.cycle)
    }

    /// None if it is out of range.
    pub(super) fn find_time(&self, position: usize) -> Option<i64> {
        let steps = position / self.open.len() * self.cycle + self.open[position % self.open.len()];
        let local = self.origin.checked_add(i64::try_from(steps).ok()?.checked_mul(self.length)?)?;
        self.zone.map_or(Some(local), |zone| zone.to_utc(local))
    }

    /// The open steps in a day, in whole weeks or in a year. Any other period is taken to count open steps already.
    pub(super) fn convert_period(&self, period: usize) -> usize {
        let day = (DAY_US / self.length) as usize;
        if period.is_multiple_of(self.cycle) || period == 365 * day {
            (period * self.open.len() + self.cycle / 2) / self.cycle
        } else if period == day {
            // The most common distance from an open step to the same time of the next day.
            let next = |step: &usize| self.open.binary_search(&((step + day) % self.cycle)).ok();
            let measure =
                |(index, step): (usize, &usize)| Some((next(step)? + self.open.len() - index) % self.open.len());
            let mut distances = Vec::from_iter(self.open.iter().enumerate().filter_map(measure));
            distances.sort_unstable();
            distances.chunk_by(|a, b| a == b).max_by_key(|run| run.len()).map_or(1, |run| run[0])
        } else {
            period
        }
    }
}
