//! The aggregates over an entity's events.

mod accumulator;
mod events;
mod funnel;
mod retention;
mod sequence;

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::utils::AggregateOrderSensitivity;
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, GroupsAccumulator, Signature, Volatility};
use sightline_context::feature_function::FeatureFunction;
use sightline_context::registry::Registry;
use sightline_functions::error::to_datafusion;
use sightline_types::error::{self, Error, SqlState};

pub(crate) use self::accumulator::build_masks;
use self::accumulator::{ManyGroups, OneGroup, Reducer, Rule};
use self::funnel::Funnel;
use self::sequence::Pattern;
use crate::clock::{Clock, read_constant};
use crate::{build_call_error, build_value_error};

/// An event has one bit for each condition.
pub(crate) const CONDITIONS_MAX: usize = 32;
/// The internal aggregate behind `funnel()`: `(window or NULL, number of steps, time, mask)`. It returns the time that each
/// reached step took.
pub(crate) const STEP_TIMES: &str = "funnel step times";

pub(crate) fn register(registry: &mut Registry) {
    let create = |kind| {
        let signature = Signature::user_defined(Volatility::Immutable);
        FeatureFunction::aggregate(AggregateUDF::new_from_impl(EventAggregate { kind, signature }))
    };
    registry.add(create(Kind::Funnel).document(
        Kind::Funnel.syntax(),
        "How many of the conditions were met in order within the window. See [Behaviour](behaviour.md).",
        "SELECT window_funnel(10, t, kind = 'view', kind = 'buy') FROM (VALUES (1, 'view'), (5, 'buy')) e (t, kind)",
    ));
    registry.add(create(Kind::Match).document(
        Kind::Match.syntax(),
        "Whether the events, ordered by time, contain the pattern.",
        "SELECT sequence_match('(?1)(?t<=5)(?2)', t, t = 1, t = 4) FROM generate_series(1, 9) t",
    ));
    registry.add(create(Kind::Count).document(
        Kind::Count.syntax(),
        "How many matches of the pattern the events contain, without overlap.",
        "SELECT sequence_count('(?1).*(?2)', t, t % 2 = 1, t % 2 = 0) FROM generate_series(1, 9) t",
    ));
    registry.add(create(Kind::StepTimes));
    retention::register(registry);
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Kind {
    Funnel,
    Match,
    Count,
    StepTimes,
}

impl Kind {
    fn syntax(self) -> &'static str {
        match self {
            Kind::Funnel => "window_funnel(window, [mode, …,] time, condition, …)",
            Kind::Match => "sequence_match(pattern, time, condition, …)",
            Kind::Count => "sequence_count(pattern, time, condition, …)",
            Kind::StepTimes => "funnel(query, entity, time, event, steps)",
        }
    }

    /// The position of the time among the arguments, and its unit. Constants come before it, and conditions after it.
    fn find_time(self, types: &[DataType]) -> error::Result<(usize, Clock)> {
        let is_text = |ty: &&DataType| ty.is_string() || ty.is_null();
        let position = match self {
            Kind::Funnel => 1 + types.iter().skip(1).take_while(is_text).count(),
            Kind::Match | Kind::Count => 1,
            Kind::StepTimes => 2,
        };
        let clock = types.get(position).and_then(Clock::of);
        clock.map(|clock| (position, clock)).ok_or_else(|| {
            build_call_error(self.syntax()).detail("The time must be a timestamp, a date or an integer.")
        })
    }
}

/// The types of the conditions of a call.
fn coerce_conditions(given: &[DataType], syntax: &str) -> error::Result<Vec<DataType>> {
    if given.is_empty() || given.iter().any(|ty| !matches!(ty, DataType::Boolean | DataType::Null)) {
        return Err(build_call_error(syntax).detail("It needs at least one condition, and each must be boolean."));
    }
    if given.len() > CONDITIONS_MAX {
        let message = format!("cannot pass more than {CONDITIONS_MAX} conditions");
        return Err(Error::new(SqlState::TOO_MANY_ARGUMENTS, message));
    }
    Ok(vec![DataType::Boolean; given.len()])
}

/// An aggregate that collects the events of each group, and examines them in order of time.
#[derive(Debug, PartialEq, Eq, Hash)]
struct EventAggregate {
    kind: Kind,
    signature: Signature,
}

impl EventAggregate {
    fn create_reducer(&self, args: &AccumulatorArgs) -> error::Result<Reducer> {
        if args.is_distinct {
            return Err(Error::unsupported(format!("DISTINCT is not supported for {}", self.name())));
        }
        let types = Vec::from_iter(args.expr_fields.iter().map(|field| field.data_type().clone()));
        let (time_position, clock) = self.kind.find_time(&types)?;
        let read_text = |position: usize, name: &str| -> error::Result<String> {
            let value = read_constant(&args.exprs[position], name)?;
            let text = value.try_as_str().flatten().map(str::to_string);
            text.ok_or_else(|| build_value_error(format!("{name} must be text, and not NULL")))
        };
        let mut conditions = types.len() - time_position - 1;
        let rule = match self.kind {
            Kind::Funnel => {
                let window = clock.read_length(&read_constant(&args.exprs[0], "window")?, "window")?;
                let mut funnel = Funnel::new(window, conditions);
                for position in 1..time_position {
                    funnel.add_mode(&read_text(position, "mode")?)?;
                }
                Rule::Level(funnel)
            }
            Kind::Match => Rule::Match(Pattern::parse(&read_text(0, "pattern")?, conditions, clock)?),
            Kind::Count => Rule::Count(Pattern::parse(&read_text(0, "pattern")?, conditions, clock)?),
            Kind::StepTimes => {
                let window = read_constant(&args.exprs[0], "within")?;
                let window = if window.is_null() { i64::MAX } else { clock.read_length(&window, "within")? };
                let steps = read_constant(&args.exprs[1], "steps")?.to_string().parse().ok();
                conditions =
                    steps.filter(|steps| (1..=CONDITIONS_MAX).contains(steps)).ok_or_else(build_steps_error)?;
                Rule::StepTimes(Funnel::new(window, conditions))
            }
        };
        Ok(Reducer { rule, time_position, mask_bits: conditions as u32 })
    }
}

pub(crate) fn build_steps_error() -> Error {
    build_value_error(format!("steps must be an array of 1 to {CONDITIONS_MAX} events, without NULL"))
}

impl AggregateUDFImpl for EventAggregate {
    fn name(&self) -> &str {
        match self.kind {
            Kind::Funnel => "window_funnel",
            Kind::Match => "sequence_match",
            Kind::Count => "sequence_count",
            Kind::StepTimes => STEP_TIMES,
        }
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        let (time, _) = self.kind.find_time(types).map_err(to_datafusion)?;
        let conditions = match self.kind {
            Kind::StepTimes => vec![DataType::Int64],
            kind => coerce_conditions(&types[time + 1..], kind.syntax()).map_err(to_datafusion)?,
        };
        Ok(types[..=time].iter().cloned().chain(conditions).collect())
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(match self.kind {
            Kind::Funnel => DataType::Int32,
            Kind::Match => DataType::Boolean,
            Kind::Count => DataType::Int64,
            Kind::StepTimes => DataType::new_list(DataType::Int64, true),
        })
    }

    /// Bytes rather than a list, so that the parallel GROUP BY operator takes the aggregate.
    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        Ok(vec![Arc::new(Field::new(format!("{}[events]", args.name), DataType::LargeBinary, true))])
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        AggregateOrderSensitivity::Insensitive
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        Ok(Box::new(OneGroup::new(self.create_reducer(&args).map_err(to_datafusion)?)))
    }

    fn groups_accumulator_supported(&self, _: AccumulatorArgs) -> bool {
        true
    }

    fn create_groups_accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn GroupsAccumulator>> {
        Ok(Box::new(ManyGroups::new(self.create_reducer(&args).map_err(to_datafusion)?)))
    }

    /// What a correlated subquery returns for no rows.
    fn default_value(&self, ty: &DataType) -> Result<ScalarValue> {
        match self.kind {
            Kind::StepTimes => ty.try_into(),
            _ => ScalarValue::new_zero(ty),
        }
    }
}
