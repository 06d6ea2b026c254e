//! `funnel()`: how many entities reach each step, and how long they take.
//!
//! SQL reduces each entity to the times of its best attempt, with two internal functions. A processor then summarises the steps.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, Float64Array, Int32Array, Int64Array, IntervalMonthDayNanoArray, RecordBatch,
    StringViewArray, UInt64Array,
};
use arrow::compute::kernels::cmp::eq;
use arrow::compute::{cast, take};
use arrow::datatypes::{DataType, Field, Int64Type, IntervalMonthDayNano, Schema};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::{
    ColumnarValue, Expr, LogicalPlan, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use sightline_context::feature_function::FeatureFunction;
use sightline_context::registry::Registry;
use sightline_functions::error::to_datafusion;
use sightline_plan::relation_function::{Feed, Input, Processor, RelationCall, RelationFunction, Run, Worker};
use sightline_types::civil::DAY_US;
use sightline_types::error::Result;
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;

use super::{Events, copy_field, lower_name, read_setting};
use crate::aggregate::{CONDITIONS_MAX, STEP_TIMES, build_masks, build_steps_error};
use crate::build_value_error;
use crate::clock::Clock;

/// `(event, steps, whether to lower the steps)`: a bit for each step that the event is.
const STEP_MASK: &str = "funnel step mask";
const COLUMNS: [&str; 5] = ["step", "entities", "of_previous", "of_first", "median_time"];

pub(super) fn register(registry: &mut Registry) {
    let parameters = &["query", "entity", "time", "event", "steps", "within", "by"];
    RelationFunction { name: "funnel", parameters, required: 5, plan }.register(
        registry,
        "How many entities reach each step, and how long they take. See [Behaviour](behaviour.md#funnels).",
        "SELECT * FROM funnel((VALUES (1, 1, 'view'), (1, 5, 'buy'), (2, 3, 'view')), column1, column2, column3, ARRAY['view', 'buy'])",
    );
    let signature = Signature::any(3, Volatility::Immutable);
    registry.add(FeatureFunction::scalar(ScalarUDF::new_from_impl(StepMask { signature })));
}

fn plan(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let events = Events::read(call)?;
    let steps = read_setting(call, "steps", &SqlType::Array(Box::new(SqlType::Text)))?;
    // Checks that it reads no column.
    call.setting("within", &SqlType::Text)?;
    let (event, ignores_case) = events.read_event(call)?;
    let mut columns = vec![("event", event)];
    let event = if ignores_case { "lower(event)" } else { "event" };
    let by = call.column("by", &events.plan)?;
    let by_name = by.as_ref().map(|by| match by {
        Expr::Column(column) if !COLUMNS.contains(&column.name.as_str()) => column.name.clone(),
        _ => "by".to_string(),
    });
    columns.extend(by.map(|by| ("breakdown", by)));
    let (first_breakdown, breakdown) = match by_name {
        Some(_) => (r#"first(breakdown, "time") FILTER (WHERE mask % 2 = 1) AS breakdown,"#, "breakdown,"),
        None => ("", ""),
    };
    let summary = Summary { clock: events.clock, has_breakdown: by_name.is_some() };
    let attempts = call.expand(
        events.into_input(columns)?,
        &format!(
            r#"SELECT {first_breakdown} "{STEP_TIMES}"("$within", cardinality("$steps"::text[]), "time", mask) AS times
               FROM (SELECT {breakdown} entity, "time", "{STEP_MASK}"({event}, "$steps"::text[], {ignores_case}) AS mask
                     FROM input) events
               GROUP BY entity"#
        ),
    )?;
    let feed = match by_name {
        Some(_) => Feed::Groups { keys: 1, order: 0, parallel: false },
        None => Feed::Batches { parallel: false },
    };
    let rows = call.process(Input::all(attempts), Vec::new(), vec![steps], feed, summary)?;
    let shown = by_name.map(|name| format!("breakdown AS {},", quote_ident(&name))).unwrap_or_default();
    // With ORDER BY, a chart keeps the steps in their order.
    call.expand(
        Input::all(rows),
        &format!("SELECT {shown} {} FROM input ORDER BY {breakdown} step_number", COLUMNS.join(", ")),
    )
}

fn read_steps(steps: &ScalarValue) -> Result<StringViewArray> {
    let ScalarValue::List(list) = steps else { return Err(build_steps_error()) };
    let names = list.value(0);
    if list.is_null(0)
        || !names.data_type().is_string()
        || names.null_count() > 0
        || !(1..=CONDITIONS_MAX).contains(&names.len())
    {
        return Err(build_steps_error());
    }
    Ok(cast(&names, &DataType::Utf8View)?.as_string_view().clone())
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct StepMask {
    signature: Signature,
}

impl ScalarUDFImpl for StepMask {
    fn name(&self) -> &str {
        STEP_MASK
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> datafusion::common::Result<DataType> {
        Ok(DataType::Int64)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> datafusion::common::Result<ColumnarValue> {
        let [_, ColumnarValue::Scalar(steps), ColumnarValue::Scalar(ignores_case)] = &args.args[..] else {
            return Err(to_datafusion(build_value_error("steps must be a constant")));
        };
        let events = cast(&args.args[0].to_array(args.number_rows)?, &DataType::Utf8View)?;
        let mut conditions: Vec<ArrayRef> = Vec::new();
        for step in read_steps(steps).map_err(to_datafusion)?.iter().flatten() {
            let step = if *ignores_case == ScalarValue::from(true) { lower_name(step) } else { step.to_string() };
            conditions.push(Arc::new(eq(&events, &StringViewArray::new_scalar(step))?));
        }
        let masks = build_masks(&conditions, events.len()).into_iter().map(i64::from);
        Ok(ColumnarValue::Array(Arc::new(Int64Array::from_iter_values(masks))))
    }
}

#[derive(Clone, Copy, Debug)]
struct Summary {
    clock: Clock,
    has_breakdown: bool,
}

impl Processor for Summary {
    fn output_fields(&self, input: &Schema) -> Result<Vec<Field>> {
        let length = if self.clock == Clock::Ticks { SqlType::Double } else { SqlType::Interval };
        let types = [SqlType::Text, SqlType::BigInt, SqlType::Double, SqlType::Double, length];
        let mut fields = Vec::from_iter(COLUMNS.into_iter().zip(types).map(|(name, ty)| ty.field(name, true)));
        fields.push(SqlType::Integer.field("step_number", true));
        fields.extend(self.has_breakdown.then(|| copy_field(input, 0, "breakdown")));
        Ok(fields)
    }

    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>> {
        let steps = read_steps(&run.settings[0])?;
        Ok(Box::new(Summariser { summary: *self, times: vec![Vec::new(); steps.len()], steps }))
    }

    fn is_cacheable(&self) -> bool {
        true
    }
}

struct Summariser {
    summary: Summary,
    steps: StringViewArray,
    /// For each step, how long each entity that reached it took.
    times: Vec<Vec<i64>>,
}

impl Summariser {
    fn emit_steps(&mut self, breakdown: Option<ArrayRef>, run: &mut Run) -> Result<()> {
        let counts = Vec::from_iter(self.times.iter().map(|times| times.len() as i64));
        let divide = |count: i64, total: i64| (total > 0).then(|| count as f64 / total as f64);
        let of_previous = std::iter::once(None).chain(counts.windows(2).map(|pair| divide(pair[1], pair[0])));
        let medians = std::iter::once(None).chain(self.times[1..].iter_mut().map(|times| find_median(times)));
        let medians: ArrayRef = match self.summary.clock {
            Clock::Ticks => Arc::new(Float64Array::from_iter(medians)),
            clock => {
                let unit = if clock == Clock::Days { DAY_US as f64 } else { 1.0 };
                let intervals =
                    medians.map(|median| median.map(|median| build_interval((median * unit).round() as i64)));
                Arc::new(IntervalMonthDayNanoArray::from_iter(intervals))
            }
        };
        let mut columns: Vec<ArrayRef> = vec![
            Arc::new(self.steps.clone()),
            Arc::new(Int64Array::from(counts.clone())),
            Arc::new(Float64Array::from_iter(of_previous)),
            Arc::new(Float64Array::from_iter(counts.iter().map(|count| divide(*count, counts[0])))),
            medians,
            Arc::new(Int32Array::from_iter_values(1..=counts.len() as i32)),
        ];
        columns.extend(breakdown);
        self.times.iter_mut().for_each(Vec::clear);
        run.emit(columns)
    }
}

impl Worker for Summariser {
    fn push(&mut self, batch: &RecordBatch, groups: &[Range<usize>], run: &mut Run) -> Result<()> {
        let attempts = batch.column(batch.num_columns() - 1).as_list::<i32>();
        let (offsets, times) = (attempts.value_offsets(), attempts.values().as_primitive::<Int64Type>().values());
        for rows in groups {
            for row in rows.clone() {
                let attempt = &times[offsets[row] as usize..offsets[row + 1] as usize];
                self.times.iter_mut().zip(attempt).for_each(|(times, time)| times.push(*time));
            }
            run.reserve(self.times.iter().map(|times| times.capacity() * size_of::<i64>()).sum())?;
            if self.summary.has_breakdown && !self.times[0].is_empty() {
                let repeated = UInt64Array::from_value(rows.start as u64, self.steps.len());
                self.emit_steps(Some(take(batch.column(0), &repeated, None)?), run)?;
            }
        }
        Ok(())
    }

    fn finish(&mut self, run: &mut Run) -> Result<()> {
        if self.summary.has_breakdown { Ok(()) } else { self.emit_steps(None, run) }
    }
}

fn find_median(values: &mut [i64]) -> Option<f64> {
    let count = values.len();
    let (_, lower, above) = values.select_nth_unstable(count.checked_sub(1)? / 2);
    let upper = above.iter().min().filter(|_| count.is_multiple_of(2)).copied().unwrap_or(*lower);
    Some((*lower as f64 + upper as f64) / 2.0)
}

/// In days and the rest, as the difference of two timestamps is.
fn build_interval(microseconds: i64) -> IntervalMonthDayNano {
    IntervalMonthDayNano::new(0, (microseconds / DAY_US) as i32, microseconds % DAY_US * 1000)
}
