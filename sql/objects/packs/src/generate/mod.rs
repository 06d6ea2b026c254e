//! `sys.generate`: sample data as a pure function of the seed, the time and the time zone.
//!
//! Time is divided into slots, and each slot starts at most one thing, such as a session or an order. Its random numbers depend
//! only on the seed and the slot's number, so the rows of two adjacent periods are exactly those of the whole period.

mod calendar;
mod customers;
mod dataset;
mod ecommerce;
mod names;
mod orders;
mod organisations;
mod random;
mod service;

use std::ops::Range;

use arrow::array::RecordBatch;
use arrow::datatypes::{Field, Schema};
use datafusion::logical_expr::LogicalPlan;
use datafusion::scalar::ScalarValue;
use sightline_context::catalog::rows::{Value, array};
use sightline_context::error::from_datafusion;
use sightline_context::registry::Registry;
use sightline_functions::numeric::cast_array;
use sightline_plan::relation_function::{Processor, RelationCall, RelationFunction, Run, Worker};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use self::calendar::Calendar;
use self::dataset::{Dataset, Request, Rows};
use crate::build_value_error;
use crate::locale::Locale;
use crate::pack::list_added_columns;

pub(crate) const SECOND: i64 = 1_000_000;
pub(crate) const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
pub(crate) const DAY: i64 = 24 * HOUR;
/// The years 2001 to 2199.
pub(crate) const TIMES: Range<i64> = 11_323 * DAY..84_006 * DAY;

const RATE_MIN: f64 = 0.001;
const RATE_MAX: f64 = 100_000.0;
const DEFAULT_RATE: f64 = 10.0;
/// Bounds the time and memory between two checks for cancellation.
const SLOTS_PER_BATCH: i64 = 8_192;

static DATASETS: [&Dataset; 10] = [
    &ecommerce::PRODUCTS,
    &ecommerce::USERS,
    &ecommerce::EVENTS,
    &customers::CUSTOMERS,
    &orders::ORDERS,
    &service::RECORDS,
    &organisations::ORGANISATIONS,
    &organisations::USERS,
    &organisations::LOGINS,
    &calendar::OUTAGES,
];

pub(crate) fn register(registry: &mut Registry) {
    let parameters = &["dataset", "start", "finish", "rate", "seed", "locale", "version"];
    RelationFunction { name: "generate", parameters, required: 1, plan: plan_call }.register(
        registry,
        "The sample data of a pack for a period. The same arguments and time zone always give the same rows.",
        "SELECT kind, count(*) FROM sys.generate('ecommerce.events', '2030-01-01', '2030-01-02', 1) GROUP BY kind",
    );
}

/// Returns a rate in rows per minute if it is within the limits.
pub(crate) fn check_rate(rate: f64) -> Result<f64> {
    if !(RATE_MIN..=RATE_MAX).contains(&rate) {
        return Err(build_value_error(format!("rate must be from {RATE_MIN} to {RATE_MAX} rows per minute")));
    }
    Ok(rate)
}

fn plan_call(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let name = call.text("dataset")?.unwrap_or_default();
    let dataset = DATASETS.into_iter().find(|dataset| dataset.name == name).ok_or_else(|| {
        Error::new(SqlState::UNDEFINED_OBJECT, format!("data set \"{name}\" does not exist"))
            .hint(format!("Valid data sets are {}.", DATASETS.map(|dataset| dataset.name).join(", ")))
    })?;
    let width = match call.constant("version", &SqlType::Integer)? {
        None | Some(ScalarValue::Int32(Some(1))) => dataset.columns.len() - list_added_columns(dataset.name).len(),
        Some(ScalarValue::Int32(Some(2))) => dataset.columns.len(),
        Some(_) => return Err(build_value_error("version must be 1 or 2")),
    };
    let generator = Generator { dataset, columns: &dataset.columns[..width] };
    let arguments = [
        ("start", SqlType::TimestampTz),
        ("finish", SqlType::TimestampTz),
        ("rate", SqlType::Double),
        ("seed", SqlType::BigInt),
        ("locale", SqlType::Text),
    ];
    call.process_arguments(&arguments, generator)
}

#[derive(Clone, Copy, Debug)]
struct Generator {
    dataset: &'static Dataset,
    /// The first columns of the data set: those of the requested version.
    columns: &'static [(&'static str, SqlType)],
}

impl Processor for Generator {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        Ok(self.columns.iter().map(|(name, ty)| ty.field(name, true)).collect())
    }

    fn start(&self, _: &mut Run) -> Result<Box<dyn Worker>> {
        Ok(Box::new(Cursor { generator: *self, request: None, slots: Vec::new() }))
    }
}

struct Cursor {
    generator: Generator,
    /// None until the arguments have arrived.
    request: Option<Request>,
    /// The slots that are still to be read, the earliest last.
    slots: Vec<Range<i64>>,
}

impl Worker for Cursor {
    fn push(&mut self, batch: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        let dataset = self.generator.dataset;
        let argument = |index: usize| Value::of(batch.column(index), 0);
        let period = match (argument(0).int(), argument(1).int()) {
            _ if dataset.is_static() => TIMES,
            (Some(start), Some(finish)) if TIMES.contains(&start) && TIMES.contains(&finish) => start..finish,
            (Some(_), Some(_)) => return Err(build_value_error("start and finish must be in the years 2001 to 2199")),
            _ => return Err(build_value_error(format!("data set \"{}\" needs start and finish", dataset.name))),
        };
        if period.start > period.end {
            return Err(build_value_error("start must not be later than finish"));
        }
        let rate = match argument(2) {
            Value::Float(rate) => check_rate(rate)?,
            _ => DEFAULT_RATE,
        };
        let seed = argument(3).int().unwrap_or(0);
        let locale = argument(4).text().map_or(Ok(Locale::default()), Locale::parse)?;
        let request = Request { period, rate, seed, locale, calendar: Calendar { zone: run.zone, seed } };
        self.slots = dataset.list_slots(&request);
        self.slots.reverse();
        self.request = Some(request);
        Ok(())
    }

    fn finish(&mut self, run: &mut Run) -> Result<()> {
        run.check()?;
        let Some(request) = &self.request else { return Ok(()) };
        let Generator { dataset, columns } = self.generator;
        let (mut rows, mut budget) = (Rows::new(dataset.columns.len()), SLOTS_PER_BATCH);
        while budget > 0
            && let Some(slots) = self.slots.pop()
        {
            let end = slots.end.min(slots.start + budget);
            dataset.write_slots(request, slots.start..end, &mut rows);
            budget -= end - slots.start;
            self.slots.extend((end < slots.end).then_some(end..slots.end));
        }
        let arrays = columns.iter().zip(rows.columns()).map(|((_, ty), values)| match ty {
            SqlType::Numeric(_) => cast_array(&array(&SqlType::Double, values)?, &ty.arrow()).map_err(from_datafusion),
            _ => array(ty, values),
        });
        run.emit(arrays.collect::<Result<_>>()?)
    }

    fn has_more(&self) -> bool {
        !self.slots.is_empty()
    }
}
