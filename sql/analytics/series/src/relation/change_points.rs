//! `change_points`: the rows at which the level or the slope of a series changes.

use datafusion::common::ScalarValue;
use datafusion::logical_expr::LogicalPlan;
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{RelationCall, RelationFunction, Run};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::series::{POINTS_MIN, Series, explain_shortage};
use super::settings::{read_choice, reject_setting};
use super::{Analysis, Output, SeriesProcessor, collect_floats};
use crate::method::change_points::{Cost, Piece, find_pieces};

const COLUMNS: [&str; 4] = ["mean_before", "mean_after", "slope_before", "slope_after"];

pub(super) fn register(registry: &mut Registry) {
    let parameters = &["query", "time", "value", "series", "cost", "penalty"];
    RelationFunction { name: "change_points", parameters, required: 3, plan: plan_change_points }.register(
        registry,
        "The times at which the level or the slope of a series changes.",
        "SELECT * FROM change_points((SELECT n, n / 50 AS y FROM generate_series(0, 99) n), time => n, value => y)",
    );
}

fn plan_change_points(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    SeriesProcessor::new(&COLUMNS, start).plan(call, &[("cost", SqlType::Text), ("penalty", SqlType::Double)])
}

fn start(settings: &[ScalarValue]) -> Result<Box<dyn Analysis>> {
    let cost = if read_choice(&settings[0], "cost", ["linear", "mean"])? { Cost::Mean } else { Cost::Linear };
    let penalty = match &settings[1] {
        ScalarValue::Float64(Some(penalty)) if *penalty > 0.0 && penalty.is_finite() => Some(*penalty),
        ScalarValue::Float64(Some(_)) => return Err(reject_setting("penalty must be a finite number above 0")),
        _ => None,
    };
    Ok(Box::new(Segmenter { cost, penalty }))
}

struct Segmenter {
    cost: Cost,
    penalty: Option<f64>,
}

impl Analysis for Segmenter {
    fn analyze(&self, series: &Series, run: &Run) -> Result<Output> {
        let count = series.points.len();
        if count < POINTS_MIN {
            return Ok(Output::explain_failure(COLUMNS.len(), explain_shortage(count, POINTS_MIN)));
        }
        let pieces = find_pieces(&series.points, self.cost, self.penalty, &|| run.check())?;
        let (before, after) = (&pieces[..pieces.len() - 1], &pieces[1..]);
        let collect = |pieces: &[Piece], get: fn(&Piece) -> f64| collect_floats(pieces.iter().map(get).map(Some));
        Ok(Output {
            times: after.iter().map(|piece| Some(series.times[series.known_rows[piece.start]])).collect(),
            columns: vec![
                collect(before, |piece| piece.mean),
                collect(after, |piece| piece.mean),
                collect(before, |piece| piece.slope),
                collect(after, |piece| piece.slope),
            ],
            note: None,
        })
    }
}
