//! `attribution()`: divides each conversion among the channels that led to it.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, AsArray, Float64Array, RecordBatch, UInt64Array};
use arrow::compute::take;
use arrow::datatypes::{Field, Float64Type, Schema};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::{LogicalPlan, lit};
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{Feed, Input, Processor, RelationCall, RelationFunction, Run, Worker, cast_to};
use sightline_types::civil::DAY_US;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::{Events, copy_field, read_column, read_setting};
use crate::build_value_error;
use crate::clock::{Clock, read_times};

const HALF_LIFE_DAYS: i64 = 7;
/// What the first and the last touch each get under the position model.
const END_SHARE: f64 = 0.4;
const TOTALS: &str = r#"
    SELECT channel, sum(credit) AS conversions, sum(amount) AS "value" FROM input GROUP BY channel ORDER BY 2 DESC, 1"#;

pub(super) fn register(registry: &mut Registry) {
    let parameters = &["query", "entity", "time", "channel", "conversion", "value", "model", "within"];
    RelationFunction { name: "attribution", parameters, required: 5, plan }.register(
        registry,
        "The conversions and value that each channel is credited with. See [Behaviour](behaviour.md#attribution).",
        "SELECT * FROM attribution((VALUES (1, 1, 'ad'), (1, 2, 'mail'), (1, 3, NULL)), column1, column2, column3, column2 = 3, \
         model => 'linear')",
    );
}

fn plan(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let events = Events::read(call)?;
    let value = events.read_value(call)?;
    let columns = vec![
        ("conversion", events.read_condition(call, "conversion", false)?),
        ("channel", read_column(call, "channel", &events.plan)?),
        ("amount", value.map_or_else(|| lit(ScalarValue::Float64(None)), |value| cast_to(value, &SqlType::Double))),
    ];
    let model = call.setting("model", &SqlType::Text)?.unwrap_or_else(|| lit("last"));
    let settings = vec![model, read_setting(call, "within", &SqlType::Text)?];
    // Of rows with the same time, touches come before conversions. The other keys make the order reproducible.
    let (feed, attribution) = (Feed::Groups { keys: 1, order: 4, parallel: true }, Attribution { clock: events.clock });
    let credits = call.process(events.into_input(columns)?, Vec::new(), settings, feed, attribution)?;
    call.expand(Input::all(credits), TOTALS)
}

#[derive(Clone, Copy)]
enum Model {
    First,
    Last,
    Linear,
    Position,
    TimeDecay { half_life: f64 },
}

impl Model {
    fn parse(name: &ScalarValue, clock: Clock) -> Result<Model> {
        match (name.try_as_str().flatten(), clock) {
            (Some("first"), _) => Ok(Model::First),
            (Some("last"), _) => Ok(Model::Last),
            (Some("linear"), _) => Ok(Model::Linear),
            (Some("position"), _) => Ok(Model::Position),
            (Some("time_decay"), Clock::Microseconds) => {
                Ok(Model::TimeDecay { half_life: (HALF_LIFE_DAYS * DAY_US) as f64 })
            }
            (Some("time_decay"), Clock::Days) => Ok(Model::TimeDecay { half_life: HALF_LIFE_DAYS as f64 }),
            (Some("time_decay"), Clock::Ticks) => {
                Err(build_value_error("model 'time_decay' needs timestamps or dates"))
            }
            _ => Err(build_value_error("model must be 'first', 'last', 'linear', 'position' or 'time_decay'")),
        }
    }

    /// The weight of touch `n` of `count`, which lies `age` before the last touch. The weights need not add up to 1.
    fn weigh(self, n: usize, count: usize, age: i64) -> f64 {
        match self {
            Model::First => f64::from(n == 0),
            Model::Last => f64::from(n + 1 == count),
            Model::Linear => 1.0,
            Model::Position if n == 0 || n + 1 == count => END_SHARE,
            Model::Position => (1.0 - 2.0 * END_SHARE) / (count - 2) as f64,
            Model::TimeDecay { half_life } => (-(age as f64) / half_life).exp2(),
        }
    }
}

#[derive(Debug)]
struct Attribution {
    clock: Clock,
}

impl Processor for Attribution {
    fn output_fields(&self, input: &Schema) -> Result<Vec<Field>> {
        Ok(vec![
            copy_field(input, 3, "channel"),
            SqlType::Double.field("credit", true),
            SqlType::Double.field("amount", true),
        ])
    }

    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>> {
        let within = match &run.settings[1] {
            within if within.is_null() => i64::MAX,
            within => self.clock.read_length(within, "within")?,
        };
        Ok(Box::new(Creditor { model: Model::parse(&run.settings[0], self.clock)?, within }))
    }

    fn is_cacheable(&self) -> bool {
        true
    }
}

struct Creditor {
    model: Model,
    within: i64,
}

impl Worker for Creditor {
    fn push(&mut self, batch: &RecordBatch, entities: &[Range<usize>], run: &mut Run) -> Result<()> {
        let (times, conversions) = (read_times(batch.column(1))?, batch.column(2).as_boolean());
        let (no_channel, values) = (batch.column(3).logical_nulls(), batch.column(4).as_primitive::<Float64Type>());
        let (mut channels, mut credits, mut amounts, mut touches) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for rows in entities {
            touches.clear();
            for row in rows.clone() {
                if no_channel.as_ref().is_none_or(|nulls| nulls.is_valid(row)) {
                    touches.push(row);
                }
                if !conversions.value(row) {
                    continue;
                }
                let mut add_credit = |touch: Option<usize>, credit: f64| {
                    channels.push(touch.map(|touch| touch as u64));
                    credits.push(credit);
                    amounts.push(values.is_valid(row).then(|| values.value(row) * credit));
                };
                touches.retain(|touch| times.value(row).saturating_sub(times.value(*touch)) <= self.within);
                let Some(latest) = touches.last().map(|touch| times.value(*touch)) else {
                    add_credit(None, 1.0);
                    continue;
                };
                let weights = touches.iter().enumerate().map(|(n, touch)| {
                    (*touch, self.model.weigh(n, touches.len(), latest.saturating_sub(times.value(*touch))))
                });
                let total: f64 = weights.clone().map(|(_, weight)| weight).sum();
                weights
                    .filter(|(_, weight)| *weight > 0.0)
                    .for_each(|(touch, weight)| add_credit(Some(touch), weight / total));
                touches.clear();
            }
        }
        let channels = take(batch.column(3), &UInt64Array::from(channels), None)?;
        run.emit(vec![channels, Arc::new(Float64Array::from(credits)), Arc::new(Float64Array::from(amounts))])
    }
}
