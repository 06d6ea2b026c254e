//! `forecast`: the next values of each series, or with `backtest` its last ones.

use datafusion::common::ScalarValue;
use datafusion::logical_expr::LogicalPlan;
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{RelationCall, RelationFunction, Run};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::series::{Series, explain_ignored_periods};
use super::settings::{declare_periods, read_count, read_periods, read_prediction_interval, reject_setting};
use super::{Analysis, Output, SeriesProcessor, collect_floats};
use crate::method::forecast::{HISTORY_MAX, Prediction, forecast};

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

impl Analysis for Forecaster {
    fn analyze(&self, series: &Series, run: &Run) -> Result<Output> {
        let fail = |note: String| Ok(Output::explain_failure(3 + usize::from(self.is_backtest), note));
        let known = series.points.len().saturating_sub(if self.is_backtest { self.count } else { 0 });
        let (history, held_out) = series.points.split_at(known);
        let grid = match series.fill_grid(history, run)? {
            Ok(grid) => grid,
            Err(note) => return fail(note),
        };
        // The time of each row, and how many steps it lies ahead.
        let targets: Vec<(Option<i64>, usize)> = if self.is_backtest {
            let times = series.known_rows[known..].iter().map(|row| Some(series.times[*row]));
            times.zip(held_out.iter().map(|(position, _)| (position - (grid.len() - 1)).max(1))).collect()
        } else {
            let [first, last] = [0, known - 1].map(|n| series.times[series.known_rows[n]]);
            (1..=self.count)
                .map(|steps| (series.step.and_then(|step| step.advance(first, last, steps)), steps))
                .collect()
        };
        let horizon = match targets.last() {
            Some((Some(_), horizon)) if *horizon <= HORIZON_MAX => *horizon,
            Some((Some(_), _)) => return fail(format!("the backtest spans more than {HORIZON_MAX} steps")),
            _ => return fail("the horizon is out of the range of the time type".to_string()),
        };

        let periods = series.choose_periods(self.periods.as_deref());
        let predictions = forecast(&grid, &periods, horizon, self.level, &|| run.check())?;
        if !predictions.iter().all(|prediction| prediction.lower.is_finite() && prediction.upper.is_finite()) {
            return fail("the forecast is out of the range of double precision".to_string());
        }
        let collect = |get: fn(&Prediction) -> f64| {
            collect_floats(targets.iter().map(|(_, steps)| Some(get(&predictions[steps - 1]))))
        };
        let mut columns = vec![collect(|p| p.value), collect(|p| p.lower), collect(|p| p.upper)];
        if self.is_backtest {
            columns.push(collect_floats(held_out.iter().map(|(_, value)| Some(*value))));
        }
        let note = explain_ignored_periods(self.periods.as_deref(), grid.len().min(HISTORY_MAX));
        Ok(Output { times: targets.iter().map(|(time, _)| *time).collect(), columns, note })
    }
}
