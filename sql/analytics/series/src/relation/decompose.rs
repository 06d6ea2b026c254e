//! `decompose`: each value as the sum of a trend, a season and a remainder.

use datafusion::common::ScalarValue;
use datafusion::logical_expr::LogicalPlan;
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{RelationCall, RelationFunction, Run};
use sightline_types::error::Result;

use super::series::{Series, explain_ignored_periods};
use super::settings::{declare_periods, read_periods};
use super::{Analysis, Output, SeriesProcessor, collect_floats};
use crate::method::season::{Decomposition, decompose};

pub(super) fn register(registry: &mut Registry) {
    let parameters = &["query", "time", "value", "series", "periods"];
    RelationFunction { name: "decompose", parameters, required: 3, plan: plan_decompose }.register(
        registry,
        "Splits each value of a series into trend, season and remainder.",
        "SELECT * FROM decompose((SELECT n, n + n % 4 AS y FROM generate_series(1, 16) n), time => n, value => y, periods => ARRAY[4])",
    );
}

fn plan_decompose(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    SeriesProcessor::new(&["y", "trend", "seasonal", "remainder"], start).plan(call, &[declare_periods()])
}

fn start(settings: &[ScalarValue]) -> Result<Box<dyn Analysis>> {
    Ok(Box::new(Decomposer { periods: read_periods(&settings[0])? }))
}

struct Decomposer {
    periods: Option<Vec<usize>>,
}

impl Analysis for Decomposer {
    fn analyze(&self, series: &Series, run: &Run) -> Result<Output> {
        let (rows, note) = match series.fill_grid(&series.points, run)? {
            Ok(grid) => {
                let calendar = series.build_calendar(self.periods.as_deref(), series.points.len(), &[]);
                let Decomposition { trend, seasonal } = decompose(&grid, &calendar, &|| run.check())?;
                let split = |(position, value): &(usize, f64)| {
                    let season = seasonal.as_ref().map_or(0.0, |seasonal| seasonal[*position]);
                    Some([trend[*position], season, value - trend[*position] - season])
                };
                let note = explain_ignored_periods(&calendar.periods, grid.len())
                    .or_else(|| (seasonal.is_none() && self.periods.is_none()).then(|| "no season found".to_string()));
                (series.spread_over_rows(series.points.iter().map(split)), note)
            }
            Err(note) => (vec![None; series.times.len()], Some(note)),
        };
        let mut columns = vec![collect_floats(series.values.iter().copied())];
        columns.extend((0..3).map(|n| collect_floats(rows.iter().map(|parts| parts.map(|parts: [f64; 3]| parts[n])))));
        Ok(Output { times: series.times.iter().copied().map(Some).collect(), columns, note })
    }
}
