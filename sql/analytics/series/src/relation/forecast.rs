//! `forecast`: the next values of each series, or with `backtest` its last ones.

use datafusion::common::ScalarValue;
use datafusion::logical_expr::LogicalPlan;
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{RelationCall, RelationFunction, Run};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::series::{POINTS_MIN, Point, Series, explain_ignored_periods};
use super::settings::{declare_periods, read_count, read_periods, read_prediction_interval, reject_setting};
use super::{Analysis, Output, SeriesProcessor, collect_floats};
use crate::method::calendar::{Calendar, Periods};
use crate::method::forecast::{Forecast, Prediction, forecast};

const HORIZON_DEFAULT: usize = 10;
/// The time to compute the intervals grows with the square of the horizon.
const HORIZON_MAX: usize = 10_000;

pub(super) fn register(registry: &mut Registry) {
    let parameters = &["query", "time", "value", "series", "horizon", "prediction_interval", "periods", "backtest"];
    RelationFunction { name: "forecast", parameters, required: 3, plan: plan_forecast }.register(
        registry,
        "The next values of each series, with prediction intervals.",
        "SELECT * FROM forecast((SELECT n, 2 * n + n % 3 AS y FROM generate_series(1, 30) n), time => n, value => y, horizon => 3)",
    );
}

fn plan_forecast(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let processor = match (call.has("backtest"), call.has("horizon")) {
        (true, true) => return Err(reject_setting("forecast takes either horizon or backtest")),
        (true, false) => {
            SeriesProcessor::new(&["forecast", "lower_bound", "upper_bound", "actual"], |s| start(s, true))
        }
        (false, _) => SeriesProcessor::new(&["forecast", "lower_bound", "upper_bound"], |s| start(s, false)),
    };
    let count = if call.has("backtest") { "backtest" } else { "horizon" };
    processor.plan(call, &[(count, SqlType::BigInt), ("prediction_interval", SqlType::Double), declare_periods()])
}

fn start(settings: &[ScalarValue], is_backtest: bool) -> Result<Box<dyn Analysis>> {
    let name = if is_backtest { "backtest" } else { "horizon" };
    Ok(Box::new(Forecaster {
        count: read_count(&settings[0], name, HORIZON_MAX)?.unwrap_or(HORIZON_DEFAULT),
        is_backtest,
        level: read_prediction_interval(&settings[1])?.unwrap_or(0.95),
        periods: read_periods(&settings[2])?,
    }))
}

struct Forecaster {
    /// The rows to return for each series.
    count: usize,
    is_backtest: bool,
    level: f64,
    periods: Option<Vec<usize>>,
}

impl Forecaster {
    /// The series without the steps that are nearly always 0, such as closed weekends, if it has enough others up to a row.
    /// As a season, those zeros would move with the trend.
    fn drop_idle_steps(&self, series: &Series, last_row: usize) -> Option<Series> {
        let open = series.close_steps(|value| value != 0.0)?;
        let schedule = open.schedule.as_ref()?;
        let fits =
            |periods: &Vec<usize>| !periods.is_empty() && periods.iter().all(|period| schedule.converts(*period));
        (self.periods.as_ref().is_none_or(fits) && open.count_points_to(last_row) >= POINTS_MIN).then_some(open)
    }
}

impl Analysis for Forecaster {
    fn analyze(&self, given: &Series, run: &Run) -> Result<Output> {
        let fail = |note: String| Ok(Output::explain_failure(3 + usize::from(self.is_backtest), note));
        let regular = given.close_steps(|_| true);
        let series = regular.as_ref().unwrap_or(given);
        let known = series.points.len().saturating_sub(if self.is_backtest { self.count } else { 0 });
        let (held_out, last_row) = (&series.points[known..], known.checked_sub(1).map_or(0, |n| series.known_rows[n]));
        let open = self.drop_idle_steps(series, last_row);
        let fitted = open.as_ref().unwrap_or(series);
        let history = &fitted.points[..fitted.count_points_to(last_row).min(known)];
        let grid = match fitted.fill_grid(history, run)? {
            Ok(grid) => grid,
            Err(note) => return fail(note),
        };
        // The time of each row, and its position.
        let targets: Option<Vec<(i64, usize)>> = if self.is_backtest {
            let times = series.known_rows[known..].iter().map(|row| series.times[*row]);
            Some(times.zip(held_out.iter().map(|(position, _)| *position)).collect())
        } else {
            (1..=self.count).map(|steps| Some((series.advance(steps)?, grid.len() - 1 + steps))).collect()
        };
        let Some(targets) = targets else {
            return fail("the horizon is out of the range of the time type".to_string());
        };
        // How many steps each lies ahead. None for an idle one.
        let count_steps = |(time, position): &(i64, usize)| {
            let position = match open.as_ref().and_then(|open| open.schedule.as_ref()) {
                Some(schedule) => schedule.is_open(*time).then(|| schedule.find_position(*time))?,
                None => *position,
            };
            Some(position.saturating_sub(grid.len() - 1).max(1))
        };
        let steps = Vec::from_iter(targets.iter().map(count_steps));
        let horizon = steps.iter().flatten().copied().max().unwrap_or(1);
        if horizon > HORIZON_MAX {
            return fail(format!("the backtest spans more than {HORIZON_MAX} steps"));
        }

        let place = |((time, _), steps): (&(i64, usize), &Option<usize>)| Some((grid.len() - 1 + (*steps)?, *time));
        let future = Vec::from_iter(targets.iter().zip(&steps).filter_map(place));
        let calendar = fitted.build_calendar(self.periods.as_deref(), history.len(), &future);
        let forecast = forecast(&grid, &calendar, horizon, self.level, &|| run.check())?;
        let predictions = &forecast.predictions;
        if !predictions.iter().all(|prediction| prediction.lower.is_finite() && prediction.upper.is_finite()) {
            return fail("the forecast is out of the range of double precision".to_string());
        }
        let collect = |get: fn(&Prediction) -> f64| {
            collect_floats(steps.iter().map(|steps| Some(steps.map_or(0.0, |steps| get(&predictions[steps - 1])))))
        };
        let mut columns = vec![collect(|p| p.value), collect(|p| p.lower), collect(|p| p.upper)];
        if self.is_backtest {
            columns.push(collect_floats(held_out.iter().map(|(_, value)| Some(*value))));
        }
        let count_nonzero = |series: &Series| series.points.iter().filter(|point| point.1 != 0.0).count();
        let note = explain_forecast(&forecast, &calendar, history, count_nonzero(given) - count_nonzero(fitted));
        Ok(Output { times: targets.iter().map(|(time, _)| Some(*time)).collect(), columns, note })
    }
}

/// Says where the method did not take its input as it was.
fn explain_forecast(forecast: &Forecast, calendar: &Calendar, history: &[Point], ignored: usize) -> Option<String> {
    let mut notes = Vec::from_iter(explain_ignored_periods(&calendar.periods, forecast.length));
    if let (Periods::Candidates(candidates), Some(used)) = (&calendar.periods, &forecast.periods) {
        // Most series of days are shorter than a year, which is not worth a note.
        let is_expected = |period: usize| period == candidates[0] || period <= forecast.length;
        let is_dropped =
            |period: &&usize| 3 * **period > forecast.length && is_expected(**period) && !used.contains(period);
        let explain =
            |period: &usize| format!("period {period} was not used: {} points do not show it", forecast.length);
        notes.extend(candidates.iter().find(is_dropped).map(explain));
    }
    match ignored {
        0 => {}
        1 => notes.push("1 value was ignored: its step is usually closed".to_string()),
        count => notes.push(format!("{count} values were ignored: their steps are usually closed")),
    }
    let is_replaced = |point: &&Point| forecast.replaced.binary_search(&calendar.find_slot(point.0)).is_ok();
    let last = history.iter().rev().take_while(is_replaced).count();
    match history.iter().filter(is_replaced).count() - last {
        0 => {}
        1 => notes.push("1 outlier was replaced".to_string()),
        count => notes.push(format!("{count} outliers were replaced")),
    }
    match last {
        0 => {}
        1 => notes.push("the last value was replaced: it is unfinished or an outlier".to_string()),
        count => notes.push(format!("the last {count} values were replaced: they are unfinished or outliers")),
    }
    if forecast.shifted > 0 {
        notes.push(format!("the last {} values are unusual, and were taken as a new level", forecast.shifted));
    }
    if forecast.are_bounds_guessed {
        notes.push("the bounds are a guess: the history has no noise".to_string());
    }
    if forecast.is_floored {
        notes.push("the forecast stops at 0: no value was negative".to_string());
    }
    (!notes.is_empty()).then(|| notes.join("; "))
}
