//! The distance between the rows of a series: a fixed length, calendar days or calendar months.

use arrow::datatypes::IntervalMonthDayNano;
use sightline_functions::shift::shift;
use sightline_types::civil::{DAY_US, civil_from_days};
use sightline_types::zone::Zone;

const DAY: i128 = DAY_US as i128;
const HOUR: i128 = DAY / 24;
/// The mean length of a Gregorian month.
const MONTH: i128 = DAY * 146_097 / 4_800;
/// How far any run of calendar months can be from as many mean months.
const MONTH_TOLERANCE: i128 = 4 * DAY;

/// What the times of a series are.
#[derive(Clone, Copy, Debug)]
pub(super) enum Clock {
    Integers,
    /// Microseconds, of dates and of timestamps without a zone.
    Local,
    /// Microseconds of `timestamptz`, with the session's zone.
    Zoned(Zone),
}

#[derive(Clone, Copy, Debug)]
enum Unit {
    Integers,
    Microseconds,
    Days,
    Months,
    MonthEnds,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    /// For months, the mean length.
    length: i128,
    unit: Unit,
    /// Where days and months are counted.
    zone: Option<Zone>,
}

impl Step {
    /// The most common difference of ascending times. None for fewer than two.
    pub(super) fn infer(times: &[i64], clock: Clock) -> Option<Step> {
        let mut differences = Vec::from_iter(times.windows(2).map(|pair| i128::from(pair[1]) - i128::from(pair[0])));
        differences.sort_unstable();
        let runs = || differences.chunk_by(|a, b| a == b);
        let most = runs().map(<[i128]>::len).max()?;
        let modes = Vec::from_iter(runs().filter(|run| run.len() == most).map(|run| run[0]));
        let divides_all = |length: i128| differences.iter().all(|difference| difference % length == 0);
        // With jitter every difference is a mode, and the median is the best guess.
        let length = if divides_all(modes[0]) { modes[0] } else { modes[(modes.len() - 1) / 2] };

        let get_local = |zone: Option<Zone>, time: i64| zone.and_then(|zone| zone.to_local(time)).unwrap_or(time);
        let keeps_time_of_day = |zone: &Zone| {
            let get_time_of_day = |time: &i64| get_local(Some(*zone), *time).rem_euclid(DAY_US);
            times.iter().all(|time| get_time_of_day(time) == get_time_of_day(&times[0]))
        };
        let zone = match clock {
            Clock::Integers => return Some(Step { length, unit: Unit::Integers, zone: None }),
            Clock::Local => None,
            Clock::Zoned(zone) => Some(zone).filter(keeps_time_of_day),
        };
        let whole_months = divide_rounded(length, MONTH) * MONTH;
        let drift =
            differences.iter().map(|difference| difference - divide_rounded(*difference, MONTH) * MONTH).sum::<i128>();
        if whole_months > 0 && (length - whole_months).abs().max(drift.abs()) <= MONTH_TOLERANCE && !divides_all(length)
        {
            let is_month_end = |time: &i64| civil_from_days(get_local(zone, *time).div_euclid(DAY_US) + 1).2 == 1;
            let unit = if times.iter().all(is_month_end) { Unit::MonthEnds } else { Unit::Months };
            return Some(Step { length: whole_months, unit, zone });
        }
        Some(Step { length, unit: if length % DAY == 0 { Unit::Days } else { Unit::Microseconds }, zone })
    }

    /// The length of a step that divides a day. A few days count as one, since they may be some days of each week.
    pub(super) fn find_part_of_day(&self) -> Option<i64> {
        match self.unit {
            Unit::Days if self.length < 7 * DAY => Some(DAY_US),
            Unit::Microseconds if DAY % self.length == 0 => i64::try_from(self.length).ok(),
            _ => None,
        }
    }

    /// The same step, but of one day if it has several.
    pub(super) fn limit_to_day(self) -> Step {
        Step { length: self.length.min(DAY), ..self }
    }

    /// Where the times of day are read, given the session's zone.
    pub(super) fn choose_zone(&self, clock: Clock) -> Option<Zone> {
        match (self.unit, clock) {
            (Unit::Microseconds, Clock::Zoned(zone)) => Some(zone),
            _ => self.zone,
        }
    }

    /// The nearest number of steps from one time to a later one.
    pub(super) fn count_between(&self, from: i64, to: i64) -> usize {
        usize::try_from(divide_rounded(i128::from(to) - i128::from(from), self.length)).unwrap_or(usize::MAX)
    }

    /// The time so many steps after `last`. None if it is out of range.
    ///
    /// Months are counted from `first`, since February may have shortened the day of `last`.
    pub(super) fn advance(&self, first: i64, last: i64, steps: usize) -> Option<i64> {
        let distance = self.length * steps as i128;
        let add = |time: i64, months: i128, days: i128| {
            let interval = IntervalMonthDayNano::new(i32::try_from(months).ok()?, i32::try_from(days).ok()?, 0);
            shift(self.zone, time, interval, 1)
        };
        let months = divide_rounded(i128::from(last) - i128::from(first), MONTH) + distance / MONTH;
        match self.unit {
            Unit::Integers => i64::try_from(i128::from(last) + distance).ok(),
            // Adding nothing checks the range.
            Unit::Microseconds => add(i64::try_from(i128::from(last) + distance).ok()?, 0, 0),
            Unit::Days => add(last, 0, distance / DAY),
            Unit::Months => add(first, months, 0),
            Unit::MonthEnds => add(add(first, 0, 1)?, months, -1),
        }
    }

    /// The numbers of steps in the cycles of the calendar that the series may follow, ascending.
    pub(super) fn list_candidate_periods(&self) -> Vec<usize> {
        let cycles: &[i128] = match self.unit {
            Unit::Integers => &[],
            _ if self.length < HOUR / 12 => &[HOUR, DAY, 7 * DAY],
            _ if self.length < DAY => &[DAY, 7 * DAY],
            _ => &[7 * DAY, 12 * MONTH],
        };
        let count_steps = |cycle: &i128| {
            let period = divide_rounded(*cycle, self.length);
            // A year is close enough to 365 days and to 52 weeks.
            let is_whole = 100 * (period * self.length - cycle).abs() <= *cycle;
            usize::try_from(period).ok().filter(|period| is_whole && *period >= 2)
        };
        cycles.iter().filter_map(count_steps).collect()
    }
}

fn divide_rounded(dividend: i128, divisor: i128) -> i128 {
    (2 * dividend + divisor) / (2 * divisor)
}
