//! `detect_anomalies`: scores each row against the rows before it.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::LogicalPlan;
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{RelationCall, RelationFunction, Run};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::series::{Series, explain_shortage};
use super::settings::{declare_periods, read_choice, read_periods, read_prediction_interval, reject_setting};
use super::{Analysis, Output, SeriesProcessor, collect_floats};
use crate::method::anomaly::{RangeScorer, Verdict, WARM_UP, judge_by_forecast};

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
    match read_choice(&settings[0], "method", ["range", "forecast"])? {
        true => Ok(Box::new(Detector::Forecast { level: level.unwrap_or(0.99), periods })),
        false if level.is_none() && periods.is_none() => Ok(Box::new(Detector::Range)),
        false => Err(reject_setting("prediction_interval and periods need method => 'forecast'")),
    }
}

enum Detector {
    Range,
    Forecast { level: f64, periods: Option<Vec<usize>> },
}

impl Detector {
    /// A verdict for each point, or a note that says why there are none.
    fn judge(&self, series: &Series, run: &Run) -> Result<Result<Vec<Option<Verdict>>, String>> {
        if series.points.len() <= WARM_UP {
            return Ok(Err(explain_shortage(series.points.len(), WARM_UP + 1)));
        }
        // Gaps are not interpolated for the range: values on the way to a spike would hide it.
        let Detector::Forecast { level, periods } = self else {
            let mut scorer = RangeScorer::default();
            let verdicts = series.points.iter().map(|(_, value)| run.check().map(|()| scorer.judge_next(*value)));
            return verdicts.collect::<Result<Vec<_>>>().map(Ok);
        };
        let periods = series.choose_periods(periods.as_deref());
        match series.fill_grid(&series.points, run)? {
            Ok(grid) => judge_by_forecast(&grid, &series.points, &periods, *level, &|| run.check()).map(Ok),
            Err(note) => Ok(Err(note)),
        }
    }
}

impl Analysis for Detector {
    fn analyze(&self, series: &Series, run: &Run) -> Result<Output> {
        let (verdicts, note) = match self.judge(series, run)? {
            Ok(verdicts) => (verdicts, None),
            Err(note) => (Vec::new(), Some(note)),
        };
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
