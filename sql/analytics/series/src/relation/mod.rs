//! The relation functions that analyse each series of a query. All take `time`, `value` and `series`, and return `series`, `ts`,
//! their own columns and `note`.

mod anomalies;
mod change_points;
mod decompose;
mod forecast;
mod schedule;
mod series;
mod settings;
mod step;

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, Float64Array, Int64Array, RecordBatch, StringViewArray, UInt64Array};
use arrow::compute::take;
use arrow::datatypes::{DataType, Field, Schema};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::{Expr, LogicalPlan};
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{Feed, Input, Processor, RelationCall, Run, Worker, cast_to};
use sightline_types::civil::DAY_US;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use self::series::{ROW_BYTES, Series};

pub(crate) fn register(registry: &mut Registry) {
    forecast::register(registry);
    decompose::register(registry);
    anomalies::register(registry);
    change_points::register(registry);
}

/// What one function computes, with the values of its settings.
trait Analysis: Send {
    fn analyze(&self, series: &Series, run: &Run) -> Result<Output>;
}

/// The rows for one series.
struct Output {
    times: Vec<Option<i64>>,
    /// The function's own columns.
    columns: Vec<ArrayRef>,
    note: Option<String>,
}

impl Output {
    /// One row of NULLs, for a series that cannot be analysed.
    fn explain_failure(columns: usize, note: String) -> Output {
        Output { times: vec![None], columns: vec![collect_floats([None]); columns], note: Some(note) }
    }
}

fn collect_floats(values: impl IntoIterator<Item = Option<f64>>) -> ArrayRef {
    Arc::new(Float64Array::from_iter(values))
}

#[derive(Debug)]
struct SeriesProcessor {
    columns: Vec<Field>,
    start: fn(&[ScalarValue]) -> Result<Box<dyn Analysis>>,
}

impl SeriesProcessor {
    /// A processor whose own columns are doubles.
    fn new(columns: &[&str], start: fn(&[ScalarValue]) -> Result<Box<dyn Analysis>>) -> SeriesProcessor {
        SeriesProcessor { columns: columns.iter().map(|name| SqlType::Double.field(name, true)).collect(), start }
    }

    /// Plans a call. An absent setting is NULL.
    fn plan(self, call: &mut RelationCall<'_>, settings: &[(&str, SqlType)]) -> Result<LogicalPlan> {
        let (query, null) = (call.query("query")?, || Expr::Literal(ScalarValue::Null, None));
        let time = call.column("time", &query)?.unwrap_or_else(null);
        let time_type = match call.type_of(&time, &query)?.base().plain() {
            SqlType::SmallInt | SqlType::Integer | SqlType::BigInt => SqlType::BigInt,
            ty @ (SqlType::Date | SqlType::Timestamp | SqlType::TimestampTz) => ty,
            other => return Err(reject_type(call, "time", "a date, a timestamp or an integer", &other)),
        };
        let value = call.column("value", &query)?.unwrap_or_else(null);
        match call.type_of(&value, &query)?.base() {
            SqlType::SmallInt | SqlType::Integer | SqlType::BigInt => {}
            SqlType::Real | SqlType::Double | SqlType::Numeric(_) => {}
            other => return Err(reject_type(call, "value", "a number", other)),
        }
        let key = call.column("series", &query)?;
        let feed = Feed::Groups { keys: 1, order: 1, parallel: key.is_some() };
        let columns = [
            ("series", key.unwrap_or_else(|| cast_to(null(), &SqlType::Text))),
            ("ts", cast_to(time, &time_type)),
            ("y", cast_to(value, &SqlType::Double)),
        ];
        let settings = settings.iter().map(|(name, ty)| Ok(call.setting(name, ty)?.unwrap_or_else(null)));
        let settings = settings.collect::<Result<Vec<_>>>()?;
        call.process(Input::new(query, columns), Vec::new(), settings, feed, self)
    }
}

fn reject_type(call: &RelationCall<'_>, argument: &str, expected: &str, given: &SqlType) -> Error {
    let message = format!("argument \"{argument}\" of {} must be {expected}, not type {given}", call.name());
    Error::new(SqlState::DATATYPE_MISMATCH, message)
}

impl Processor for SeriesProcessor {
    fn output_fields(&self, input: &Schema) -> Result<Vec<Field>> {
        let keys = [input.field(0).clone(), input.field(1).clone()];
        Ok(keys.into_iter().chain(self.columns.clone()).chain([SqlType::Text.field("note", true)]).collect())
    }

    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>> {
        Ok(Box::new(SeriesWorker((self.start)(&run.settings)?)))
    }
}

struct SeriesWorker(Box<dyn Analysis>);

impl Worker for SeriesWorker {
    fn push(&mut self, batch: &RecordBatch, groups: &[Range<usize>], run: &mut Run) -> Result<()> {
        let unit = if *batch.column(1).data_type() == DataType::Date32 { DAY_US } else { 1 };
        for group in groups {
            run.check()?;
            run.reserve(group.len() * ROW_BYTES)?;
            let series = Series::read(&batch.slice(group.start, group.len()), run.zone)?;
            let Output { times, columns, note } = self.0.analyze(&series, run)?;
            let key = take(batch.column(0), &UInt64Array::from_value(group.start as u64, times.len()), None)?;
            let notes = StringViewArray::from_iter(std::iter::repeat_n(note.as_deref(), times.len()));
            let times = Int64Array::from_iter(times.into_iter().map(|time| Some(time?.div_euclid(unit))));
            let columns = [key, Arc::new(times) as ArrayRef].into_iter().chain(columns);
            run.emit(columns.chain([Arc::new(notes) as ArrayRef]).collect())?;
        }
        run.reserve(0)
    }
}
