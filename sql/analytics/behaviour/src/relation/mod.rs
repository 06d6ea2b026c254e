//! The functions in FROM that read a query of events.

mod attribution;
mod cohorts;
mod funnel;
mod paths;
mod rfm;
mod sessions;

use arrow::datatypes::{DataType, Field, Schema};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlan, LogicalPlanBuilder, lit};
use sightline_context::error::from_datafusion;
use sightline_context::registry::Registry;
use sightline_passes::walk::copy_expr;
use sightline_plan::relation_function::{Input, RelationCall, cast_to};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::{ExtensionType, fold_case};
use sightline_types::sql_type::SqlType;

use crate::clock::Clock;

pub(crate) fn register(registry: &mut Registry) {
    for register in
        [attribution::register, cohorts::register, funnel::register, paths::register, rfm::register, sessions::register]
    {
        register(registry);
    }
}

/// The arguments `query`, `entity` and `time`, which all of these functions take.
struct Events {
    plan: LogicalPlan,
    entity: Expr,
    time: Expr,
    clock: Clock,
}

impl Events {
    fn read(call: &mut RelationCall<'_>) -> Result<Events> {
        let plan = call.query("query")?;
        let (entity, time) = (read_column(call, "entity", &plan)?, read_column(call, "time", &plan)?);
        let Some(clock) = Clock::of(&time.get_type(plan.schema()).map_err(from_datafusion)?) else {
            return Err(build_type_error(call, "time", "a timestamp or a date", &call.type_of(&time, &plan)?));
        };
        Ok(Events { plan, entity, time, clock })
    }

    /// As `read`, for a function that needs a calendar. Times become those of the session's zone.
    fn read_local(call: &mut RelationCall<'_>) -> Result<Events> {
        let events = Events::read(call)?;
        if events.clock == Clock::Ticks {
            return Err(build_type_error(
                call,
                "time",
                "a timestamp or a date",
                &call.type_of(&events.time, &events.plan)?,
            ));
        }
        Ok(Events { time: cast_to(events.time, &SqlType::Timestamp), ..events })
    }

    /// A boolean argument, or `default` without one.
    fn read_condition(&self, call: &mut RelationCall<'_>, name: &str, default: bool) -> Result<Expr> {
        let Some(condition) = call.column(name, &self.plan)? else { return Ok(lit(default)) };
        match call.type_of(&condition, &self.plan)? {
            SqlType::Boolean => Ok(condition.is_true()),
            ty => Err(build_type_error(call, name, "boolean", &ty)),
        }
    }

    /// The argument `event` as text, and whether its case is to be ignored.
    fn read_event(&self, call: &mut RelationCall<'_>) -> Result<(Expr, bool)> {
        let event = read_column(call, "event", &self.plan)?;
        let ignores_case = call.type_of(&event, &self.plan)?.extension() == Some(ExtensionType::Citext);
        Ok((cast_to(event, &SqlType::Text), ignores_case))
    }

    /// The argument `value`, which must be a number.
    fn read_value(&self, call: &mut RelationCall<'_>) -> Result<Option<Expr>> {
        let Some(value) = call.column("value", &self.plan)? else { return Ok(None) };
        match call.type_of(&value, &self.plan)? {
            SqlType::SmallInt
            | SqlType::Integer
            | SqlType::BigInt
            | SqlType::Real
            | SqlType::Double
            | SqlType::Numeric(_) => Ok(Some(value)),
            ty => Err(build_type_error(call, "value", "a number", &ty)),
        }
    }

    /// The columns `entity` and `time`, and then `others`, of the rows that have both.
    fn into_input(self, others: Vec<(&str, Expr)>) -> Result<Input> {
        let is_complete = copy_expr(&self.entity).is_not_null().and(copy_expr(&self.time).is_not_null());
        let plan = LogicalPlanBuilder::from(self.plan).filter(is_complete).and_then(LogicalPlanBuilder::build);
        let columns = [("entity", self.entity), ("time", self.time)].into_iter().chain(others);
        Ok(Input::new(plan.map_err(from_datafusion)?, columns))
    }
}

/// An argument that every call has.
fn read_column(call: &mut RelationCall<'_>, name: &str, plan: &LogicalPlan) -> Result<Expr> {
    call.column(name, plan)?.ok_or_else(|| Error::internal(format!("required argument {name} is missing")))
}

/// The name of an event as `lower` returns it.
fn lower_name(name: &str) -> String {
    let mut folded = Vec::new();
    fold_case(name.as_bytes(), &mut folded);
    String::from_utf8_lossy(&folded).into_owned()
}

/// An optional setting; NULL without it.
fn read_setting(call: &mut RelationCall<'_>, name: &str, ty: &SqlType) -> Result<Expr> {
    Ok(call.setting(name, ty)?.unwrap_or_else(|| lit(ScalarValue::Null)))
}

fn build_type_error(call: &RelationCall<'_>, name: &str, expected: &str, actual: &SqlType) -> Error {
    let message = format!("argument \"{name}\" of {} must be {expected}, not type {actual}", call.name());
    Error::new(SqlState::DATATYPE_MISMATCH, message)
}

/// A column of the input under another name. Its SQL type is in its metadata.
fn copy_field(input: &Schema, position: usize, name: &str) -> Field {
    let field = input.field(position).clone().with_name(name);
    if field.data_type().is_null() { field.with_data_type(DataType::Utf8View) } else { field }
}
