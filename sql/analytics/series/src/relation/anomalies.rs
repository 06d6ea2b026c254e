//! `detect_anomalies`: scores each row against the rows before it.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::LogicalPlan;
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{RelationCall, RelationFunction, Run};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::series::{ROW_BYTES, Series, explain_ignored_periods, explain_shortage};
use super::settings::{declare_periods, read_choice, read_periods, read_prediction_interval, reject_setting};
use super::step::Clock;
use super::{Analysis, Output, SeriesProcessor, collect_floats};
use crate::method::anomaly::{RangeScorer, Verdict, WARM_UP};
use crate::method::calendar::Periods;
use crate::method::surprise::{PHASE_BYTES, judge_by_forecast};

/// Without `method`, the interval is wide enough to alert on.
const DEFAULT_LEVEL: f64 = 0.9999;
const FORECAST_LEVEL: f64 = 0.99;
/// Integer times often number days, months, hours or five minutes. A period that does not fit costs only time.
const INTEGER_PERIODS: [usize; 5] = [7, 12, 24, 168, 288];

pub(super) fn register(registry: &mut Registry) {
    let parameters = &["query", "time", "value", "series", "method", "prediction_interval", "periods"];
    RelationFunction { name: "detect_anomalies", parameters, required: 3, plan: plan_detection }.register(
        registry,
        "Scores each row of a series against the rows before it, and flags the anomalies.",
        "SELECT * FROM detect_anomalies((SELECT n, n % 5 + n / 100 * 20 AS y FROM generate_series(1, 100) n), time => n, value => y) WHERE is_anomaly",
    );
}

fn plan_detection(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let mut processor = SeriesProcessor::new(&["y", "score"], start);
    processor.columns.push(SqlType::Boolean.field("is_anomaly", true));
    processor.plan(call, &[("method", SqlType::Text), ("prediction_interval", SqlType::Double), declare_periods()])
}

fn start(settings: &[ScalarValue]) -> Result<Box<dyn Analysis>> {
    let (level, periods) = (read_prediction_interval(&settings[1])?, read_periods(&settings[2])?);
    if settings[0].is_null() {
        return Ok(Box::new(Detector::Forecast {
            level: level.unwrap_or(DEFAULT_LEVEL),
            periods,
            judges_stretches: true,
        }));
    }
    match read_choice(&settings[0], "method", ["range", "forecast"])? {
        true => Ok(Box::new(Detector::Forecast {
            level: level.unwrap_or(FORECAST_LEVEL),
            periods,
            judges_stretches: false,
        })),
        false if level.is_none() && periods.is_none() => Ok(Box::new(Detector::Range)),
        false => Err(reject_setting("prediction_interval and periods need method => 'forecast'")),
    }
}

enum Detector {
    Range,
    Forecast { level: f64, periods: Option<Vec<usize>>, judges_stretches: bool },
}

impl Detector {
    /// A verdict for each point, unless there are too few, and a note.
    fn judge(&self, series: &Series, run: &Run) -> Result<(Vec<Option<Verdict>>, Option<String>)> {
        let count = series.points.len();
        if count <= WARM_UP {
            return Ok((Vec::new(), Some(explain_shortage(count, WARM_UP + 1))));
        }
        // Gaps are not interpolated: values on the way to a spike would hide it.
        let Detector::Forecast { level, periods, judges_stretches } = self else {
            let mut scorer = RangeScorer::default();
            let verdicts = series.points.iter().map(|(_, value)| run.check().map(|()| scorer.judge_next(*value)));
            return Ok((verdicts.collect::<Result<_>>()?, None));
        };
        let mut calendar = series.build_calendar(periods.as_deref(), count, &[]);
        if let (Clock::Integers, None) = (series.clock, periods) {
            calendar.periods = Periods::Candidates(INTEGER_PERIODS.to_vec());
        }
        let phases = calendar.periods.list().iter().filter(|period| 2 * **period <= count).sum::<usize>();
        run.reserve(series.times.len() * ROW_BYTES + phases * PHASE_BYTES)?;
        let verdicts = judge_by_forecast(&series.points, &calendar, *level, *judges_stretches, &|| run.check())?;
        Ok((verdicts, explain_ignored_periods(&calendar.periods, count)))
    }
}

impl Analysis for Detector {
    fn analyze(&self, series: &Series, run: &Run) -> Result<Output> {
        let (verdicts, note) = self.judge(series, run)?;
        let rows = series.spread_over_rows(verdicts);
        let flags = BooleanArray::from_iter(rows.iter().map(|verdict| verdict.map(|(_, is_anomaly)| is_anomaly)));
        let columns = vec![
            collect_floats(series.values.iter().copied()),
            collect_floats(rows.iter().map(|verdict| verdict.map(|(score, _)| score))),
            Arc::new(flags) as ArrayRef,
        ];
        Ok(Output { times: series.times.iter().copied().map(Some).collect(), columns, note })
    }
}
