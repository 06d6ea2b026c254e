//! One series: its rows, and its values on a grid of equal steps.

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Float64Type, Int64Type};
use arrow::util::display::array_value_to_string;
use sightline_context::answer::Notice;
use sightline_plan::relation_function::Run;
use sightline_types::civil::DAY_US;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::zone::{Zone, is_infinite};

use super::schedule::Schedule;
use super::step::{Clock, Step};
use crate::method::calendar::{Calendar, Periods};

/// The working memory for a row or a step of the grid, in any of the methods.
pub(super) const ROW_BYTES: usize = 200;
pub(super) const POINTS_MIN: usize = 6;
const SECOND_US: i64 = 1_000_000;
const GRID_MAX: usize = 1_000_000;
/// A grid may have this many steps for each known value.
const SPARSITY_MAX: usize = 10;

/// A position on the grid, from 0, and a value.
pub(super) type Point = (usize, f64);

pub(super) struct Series {
    /// Of the rows that have a finite time, ascending.
    pub times: Vec<i64>,
    pub values: Vec<Option<f64>>,
    /// The rows that have a finite value.
    pub known_rows: Vec<usize>,
    /// One for each known row. Rows less than half a step apart share a position.
    pub points: Vec<Point>,
    pub clock: Clock,
    step: Option<Step>,
    /// If there is one, the grid has only its open steps.
    pub schedule: Option<Schedule>,
}

impl Series {
    /// Reads rows of a key, a time and a value, sorted by time.
    ///
    /// # Errors
    /// 22023 for a repeated time.
    pub(super) fn read(batch: &RecordBatch, zone: Zone) -> Result<Series> {
        let (clock, unit) = match batch.column(1).data_type() {
            DataType::Date32 => (Clock::Local, DAY_US),
            DataType::Timestamp(_, None) => (Clock::Local, 1),
            DataType::Timestamp(_, Some(_)) => (Clock::Zoned(zone), 1),
            _ => (Clock::Integers, 1),
        };
        let integers = cast(batch.column(1), &DataType::Int64)?;
        let rows = integers.as_primitive::<Int64Type>().iter().zip(batch.column(2).as_primitive::<Float64Type>());
        let (mut times, mut values) = (Vec::new(), Vec::new());
        for (row, (time, value)) in rows.enumerate() {
            let time = time.and_then(|time| time.checked_mul(unit));
            let Some(time) = time.filter(|time| matches!(clock, Clock::Integers) || !is_infinite(*time)) else {
                continue;
            };
            if times.last() == Some(&time) {
                return Err(reject_repeated_time(batch, row));
            }
            times.push(time);
            values.push(value);
        }
        Ok(Series::new(times, values, clock))
    }

    fn new(times: Vec<i64>, values: Vec<Option<f64>>, clock: Clock) -> Series {
        let mut step = Step::infer(&times, clock);
        let known = values.iter().enumerate().filter_map(|(row, value)| Some((row, value.filter(|v| v.is_finite())?)));
        let (known_rows, known_values): (Vec<usize>, Vec<f64>) = known.unzip();
        let known_times = Vec::from_iter(known_rows.iter().map(|row| times[*row]));
        let schedule =
            step.and_then(|step| Schedule::infer(&known_times, step.find_part_of_day()?, step.choose_zone(clock)));
        if schedule.is_some() {
            step = step.map(Step::limit_to_day);
        }
        let mut points = Vec::with_capacity(known_rows.len());
        let (mut position, mut anchor) = (0_usize, None);
        for (time, value) in known_times.into_iter().zip(known_values) {
            let from = *anchor.get_or_insert(time);
            let steps = match &schedule {
                Some(schedule) => schedule.find_position(time).saturating_sub(position),
                None => step.map_or(0, |step| step.count_between(from, time)),
            };
            if steps > 0 {
                (position, anchor) = (position.saturating_add(steps), Some(time));
            }
            points.push((position, value));
        }
        Series { times, values, known_rows, points, clock, step, schedule }
    }

    /// The series without its values at the steps of a week or a day that seldom have one which `counts`. None if it has no such
    /// values.
    pub(super) fn close_steps(&self, counts: fn(f64) -> bool) -> Option<Series> {
        let (step, known) = (self.step?, self.known_rows.iter().zip(&self.points));
        let times = Vec::from_iter(known.filter(|(_, point)| counts(point.1)).map(|(row, _)| self.times[*row]));
        let schedule = Schedule::infer_usual(&times, step.find_part_of_day()?, step.choose_zone(self.clock))?;
        if self.known_rows.iter().all(|row| schedule.is_open(self.times[*row])) {
            return None;
        }
        let values = self.times.iter().zip(&self.values).map(|(time, value)| value.filter(|_| schedule.is_open(*time)));
        Some(Series::new(self.times.clone(), values.collect(), self.clock)).filter(|open| open.schedule.is_some())
    }

    /// How many of the points lie up to a row.
    pub(super) fn count_points_to(&self, row: usize) -> usize {
        self.known_rows.partition_point(|known| *known <= row)
    }

    /// The time so many steps after the last point, which must exist. None if it is out of range.
    pub(super) fn advance(&self, steps: usize) -> Option<i64> {
        let last = self.points.len() - 1;
        let [first_time, last_time] = [0, last].map(|n| self.times[self.known_rows[n]]);
        match &self.schedule {
            // Advancing by nothing checks the range.
            Some(schedule) => self.step?.advance(first_time, schedule.find_time(self.points[last].0 + steps)?, 0),
            None => self.step?.advance(first_time, last_time, steps),
        }
    }

    /// The calendar of the first `known` points and of `future`, which has positions with their times.
    ///
    /// It has the given periods, or else the candidates of the step.
    pub(super) fn build_calendar(&self, given: Option<&[usize]>, known: usize, future: &[(usize, i64)]) -> Calendar {
        let convert = |period: usize| self.schedule.as_ref().map_or(period, |schedule| schedule.convert_period(period));
        let candidates = || self.step.iter().flat_map(Step::list_candidate_periods).collect();
        let mut periods = Vec::from_iter(given.map_or_else(candidates, <[usize]>::to_vec).into_iter().map(convert));
        periods.retain(|period| *period >= 2);
        periods.sort_unstable();
        periods.dedup();
        let length = self.step.and_then(|step| step.find_part_of_day()).unwrap_or(DAY_US);
        let day = convert((DAY_US / length) as usize).max(1);
        let points = &self.points[..known];
        let has_daily_season = day > 1 && 2 * known >= 3 * day && periods.iter().any(|m| m.is_multiple_of(day));
        let periods = if given.is_some() { Periods::Given(periods) } else { Periods::Candidates(periods) };
        let mut calendar = Calendar { periods, day, clock_changes: Vec::new() };

        // A schedule counts its positions by the local clock already.
        if let (Clock::Zoned(zone), None) = (self.clock, &self.schedule)
            && has_daily_season
            && length >= SECOND_US
            && zone.constant_offset().is_none()
        {
            let past = points.iter().zip(&self.known_rows).map(|(point, row)| (point.0, self.times[*row]));
            let first = zone.offset_at(self.times[self.known_rows[0]]);
            let mut current = 0;
            for (position, time) in past.chain(future.iter().copied()) {
                let lead = (i64::from(zone.offset_at(time) - first) * SECOND_US / length) as isize;
                if std::mem::replace(&mut current, lead) != lead {
                    calendar.clock_changes.push((position, lead));
                }
            }
            if calendar.ignores_clock(points) {
                calendar.clock_changes.clear();
            }
        }
        calendar
    }

    /// One value for each row, from one for each point.
    pub(super) fn spread_over_rows<T: Clone>(&self, values: impl IntoIterator<Item = Option<T>>) -> Vec<Option<T>> {
        let mut rows = vec![None; self.times.len()];
        for (row, value) in self.known_rows.iter().zip(values) {
            rows[*row] = value;
        }
        rows
    }

    /// A value for each position up to that of the last of `points`, or a note that says why there are none.
    ///
    /// # Errors
    /// 53200.
    pub(super) fn fill_grid(&self, points: &[Point], run: &Run) -> Result<Result<Vec<f64>, String>> {
        let positions = || points.chunk_by(|a, b| a.0 == b.0);
        let (known, length) = (positions().count(), points.last().map_or(0, |last| last.0.saturating_add(1)));
        if known < POINTS_MIN {
            return Ok(Err(explain_shortage(known, POINTS_MIN)));
        } else if length > GRID_MAX {
            return Ok(Err(format!("too long: the series spans more than {GRID_MAX} steps")));
        } else if length > SPARSITY_MAX * known {
            return Ok(Err(format!("too sparse: only {known} of {length} steps have a value")));
        }
        let notify = |message: &str| run.notice(Notice::new(SqlState::new("00000"), message));
        if length > known {
            notify("missing values of a series were interpolated");
        }
        if points.len() > known {
            notify("values of a series that are less than half a step apart were averaged");
        }
        run.reserve((self.times.len() + length) * ROW_BYTES)?;
        let mut grid: Vec<f64> = Vec::with_capacity(length);
        for shared in positions() {
            let value = shared.iter().map(|(_, value)| value / shared.len() as f64).sum::<f64>();
            let (previous, steps) = (grid.last().copied().unwrap_or(value), shared[0].0 + 1 - grid.len());
            let interpolate = |n: usize| previous + (value / steps as f64 - previous / steps as f64) * n as f64;
            grid.extend((1..steps).map(interpolate).chain([value]));
        }
        Ok(Ok(grid))
    }
}

pub(super) fn explain_shortage(count: usize, least: usize) -> String {
    format!("too few points: {count}, and at least {least} are needed")
}

/// A note about the given periods that are too long for a grid.
pub(super) fn explain_ignored_periods(periods: &Periods, length: usize) -> Option<String> {
    let Periods::Given(given) = periods else { return None };
    let period = given.iter().find(|period| 2 * **period > length)?;
    Some(format!("period {period} was ignored: it needs {} points", 2 * period))
}

fn reject_repeated_time(batch: &RecordBatch, row: usize) -> Error {
    let show = |column: usize| array_value_to_string(batch.column(column), row).unwrap_or_default();
    let series =
        if batch.column(0).is_valid(row) { format!("series \"{}\"", show(0)) } else { "the series".to_string() };
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("{series} has more than one row at time {}", show(1)))
        .hint("Aggregate the rows by time, or pass the column that tells the series apart as \"series\".")
}
