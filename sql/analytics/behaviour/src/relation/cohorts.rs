//! `cohorts()`: how many of the entities that were first seen in one period are active in each later one.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{AsArray, BooleanArray, Date32Array, Float64Array, Int32Array, Int64Array, RecordBatch};
use arrow::datatypes::{Date32Type, Field, Int64Type, Schema};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::{LogicalPlan, lit};
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{Feed, Input, Processor, RelationCall, RelationFunction, Run, Worker};
use sightline_types::civil::{DAY_US, civil_from_days};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;
use sightline_types::zone::is_infinite;

use super::{Events, read_setting};
use crate::build_value_error;
use crate::clock::Clock;

/// One row for each cohort and period in which any of its entities was seen.
const CELLS: &str = r#"
    SELECT cohort, bucket, count(*) AS seen, count(*) FILTER (WHERE active) AS entities, max(latest)::date AS latest
    FROM (SELECT min(bucket) OVER (PARTITION BY entity) AS cohort, bucket, active, latest
          FROM (SELECT entity, bucket, bool_or(active) AS active, max("time") AS latest
                FROM (SELECT entity, active, "time", date_trunc(coalesce("$period"::text, 'month'), "time")::date AS bucket
                      FROM input
                      WHERE isfinite("time") AND ("$as_of"::timestamp IS NULL OR "time" <= "$as_of"::timestamp)) events
                GROUP BY entity, bucket) visits) members
    GROUP BY cohort, bucket"#;
/// What one row of the result takes while it is built.
const ROW_BYTES: usize = 32;

pub(super) fn register(registry: &mut Registry) {
    let parameters = &["query", "entity", "time", "period", "active", "as_of"];
    RelationFunction { name: "cohorts", parameters, required: 3, plan }.register(
        registry,
        "Retention by the period in which entities were first seen. See [Behaviour](behaviour.md#cohorts).",
        "SELECT * FROM cohorts((VALUES (1, DATE '2026-01-05'), (1, DATE '2026-03-09')), column1, column2, period => 'month')",
    );
}

fn plan(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let events = Events::read_local(call)?;
    let period = call.setting("period", &SqlType::Text)?.unwrap_or_else(|| lit("month"));
    let settings = vec![period, read_setting(call, "as_of", &SqlType::Timestamp)?];
    let (active, cohorts) = (events.read_condition(call, "active", true)?, Cohorts { clock: events.clock });
    let cells = call.expand(events.into_input(vec![("active", active)])?, CELLS)?;
    let feed = Feed::Groups { keys: 0, order: 2, parallel: false };
    let rows = call.process(Input::all(cells), Vec::new(), settings, feed, cohorts)?;
    call.expand(
        Input::all(rows),
        r#"SELECT cohort, "period", entities, rate, complete FROM input ORDER BY cohort, "period""#,
    )
}

#[derive(Clone, Copy)]
enum Period {
    Day,
    Week,
    Months(i64),
}

impl Period {
    fn parse(name: &ScalarValue) -> Result<Period> {
        match name.try_as_str().flatten().map(str::to_lowercase).as_deref() {
            Some("day") => Ok(Period::Day),
            Some("week") => Ok(Period::Week),
            Some("month") => Ok(Period::Months(1)),
            Some("quarter") => Ok(Period::Months(3)),
            Some("year") => Ok(Period::Months(12)),
            _ => Err(build_value_error("period must be 'day', 'week', 'month', 'quarter' or 'year'")),
        }
    }

    /// Numbers periods consecutively, given a day since 1970.
    fn number(self, day: i64) -> i64 {
        match self {
            Period::Day => day,
            // Weeks start on Monday, and day 0 was a Thursday.
            Period::Week => (day + 3).div_euclid(7),
            Period::Months(months) => {
                let (year, month, _) = civil_from_days(day);
                (year * 12 + i64::from(month) - 1).div_euclid(months)
            }
        }
    }
}

#[derive(Debug)]
struct Cohorts {
    clock: Clock,
}

impl Processor for Cohorts {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        Ok(vec![
            SqlType::Date.field("cohort", true),
            SqlType::Integer.field("period", true),
            SqlType::BigInt.field("entities", true),
            SqlType::Double.field("rate", true),
            SqlType::Boolean.field("complete", true),
        ])
    }

    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>> {
        let as_of = match run.settings[1] {
            ScalarValue::TimestampMicrosecond(Some(time), _) if is_infinite(time) => {
                return Err(build_value_error("as_of must be finite"));
            }
            ScalarValue::TimestampMicrosecond(Some(time), _) => Some(time.div_euclid(DAY_US)),
            _ => None,
        };
        Ok(Box::new(Filler { period: Period::parse(&run.settings[0])?, as_of, clock: self.clock }))
    }

    fn is_cacheable(&self) -> bool {
        true
    }
}

/// Adds the periods in which nobody was seen.
struct Filler {
    period: Period,
    /// In days since 1970.
    as_of: Option<i64>,
    clock: Clock,
}

impl Worker for Filler {
    fn push(&mut self, batch: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        let [cohorts, buckets, latest] = [0, 1, 4].map(|n| batch.column(n).as_primitive::<Date32Type>().values());
        let [seen, active] = [2, 3].map(|n| batch.column(n).as_primitive::<Int64Type>().values());
        let last_day = self.as_of.unwrap_or_else(|| latest.iter().copied().max().map_or(0, i64::from));
        // The last date of the data stands for a whole day.
        let is_whole_day = self.as_of.is_none() && self.clock == Clock::Days;
        let (last, unfinished) = (self.period.number(last_day), self.period.number(last_day + i64::from(is_whole_day)));
        let mut start = 0;
        for cells in cohorts.chunk_by(|a, b| a == b) {
            run.check()?;
            let first = self.period.number(cells[0].into());
            let periods = usize::try_from(last - first + 1).unwrap_or(0);
            run.reserve(periods * ROW_BYTES)?;
            let (mut entities, size) = (vec![0; periods], seen[start] as f64);
            for row in start..start + cells.len() {
                entities[(self.period.number(buckets[row].into()) - first) as usize] = active[row];
            }
            start += cells.len();
            let rates = Float64Array::from_iter_values(entities.iter().map(|count| *count as f64 / size));
            run.emit(vec![
                Arc::new(Date32Array::from_value(cells[0], periods)),
                Arc::new(Int32Array::from_iter_values(0..periods as i32)),
                Arc::new(Int64Array::from(entities)),
                Arc::new(rates),
                Arc::new(BooleanArray::from(Vec::from_iter((first..=last).map(|period| period < unfinished)))),
            ])?;
        }
        Ok(())
    }
}
