//! The steps of a week or a day at which a series has values, such as weekdays or opening hours.

use sightline_types::civil::DAY_US;
use sightline_types::zone::Zone;

/// Shorter steps would make a week too large a table.
const LENGTH_MIN: i64 = DAY_US / 24 / 60;
/// The share of the open steps that may lack a value, such as holidays.
const MISSING_MAX: f64 = 0.2;
/// A step is open only by exception if another has so many times as many values.
const EXCEPTION_RATIO: usize = 8;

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

    /// As [`infer`](Self::infer), but steps that are open only by exception, such as one Saturday in a year, are closed.
    pub(super) fn infer_usual(times: &[i64], length: i64, zone: Option<Zone>) -> Option<Schedule> {
        let origin = *times.first().filter(|_| length >= LENGTH_MIN)?;
        let origin = zone.map_or(Some(origin), |zone| zone.to_local(origin))?;
        let day = (DAY_US / length) as usize;
        let without_exceptions = [7 * day, day].into_iter().find_map(|cycle| {
            let (grid, mut counts) = (Schedule { zone, origin, length, cycle, open: Vec::new() }, vec![0; cycle]);
            times.iter().for_each(|time| counts[grid.find_phase(*time)] += 1);
            let most = counts.iter().copied().max()?;
            // A step that was open in both of the last two cycles may stay so.
            let (last, mut recent) = (grid.count_steps(*times.last()?), vec![0; cycle]);
            let latest = times.iter().rev().take_while(|time| grid.count_steps(**time) + 2 * cycle > last);
            latest.for_each(|time| recent[grid.find_phase(*time)] += 1);
            let is_usual = |time: &i64| {
                let phase = grid.find_phase(*time);
                EXCEPTION_RATIO * counts[phase] > most || recent[phase] >= 2
            };
            let usual = Vec::from_iter(times.iter().copied().filter(is_usual));
            (usual.len() < times.len()).then(|| Schedule::infer(&usual, length, zone))?
        });
        without_exceptions.or_else(|| Schedule::infer(times, length, zone))
    }

    /// Negative before the origin.
    fn measure_steps(&self, time: i64) -> i64 {
        let local = self.zone.and_then(|zone| zone.to_local(time)).unwrap_or(time);
        local.saturating_sub(self.origin).saturating_add(self.length / 2).div_euclid(self.length)
    }

    fn count_steps(&self, time: i64) -> usize {
        usize::try_from(self.measure_steps(time)).unwrap_or(0)
    }

    fn find_phase(&self, time: i64) -> usize {
        self.measure_steps(time).rem_euclid(self.cycle as i64) as usize
    }

    pub(super) fn is_open(&self, time: i64) -> bool {
        self.open.binary_search(&self.find_phase(time)).is_ok()
    }

    /// Whether a period is a day, whole cycles or a year, so that it means the same with and without the schedule.
    pub(super) fn converts(&self, period: usize) -> bool {
        let day = (DAY_US / self.length) as usize;
        period.is_multiple_of(self.cycle) || [day, 365 * day].contains(&period)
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
