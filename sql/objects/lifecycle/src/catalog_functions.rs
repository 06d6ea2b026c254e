//! SQL functions that describe the current run to a schedule's statements, and that look up objects by name.

use std::sync::Arc;

use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::names;
use sightline_context::catalog::rows::Value;
use sightline_context::object::{LAST_SUCCESS_AT, RUN_ID, SCHEDULED_AT, find_all};
use sightline_context::query::QueryContext;
use sightline_context::registry::FunctionDescriptions;
use sightline_storage::catalog::ObjectDef;
use sightline_system::functions::{Arg, Function, returns};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use crate::statement::show_definition;

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("scheduled_at", &[], returns::timestamptz, |ctx, _| Ok(setting(ctx, SCHEDULED_AT))),
    Function::new("last_success_at", &[], returns::timestamptz, |ctx, _| Ok(setting(ctx, LAST_SUCCESS_AT))),
    Function::new("current_run_id", &[], returns::int8, |ctx, _| Ok(setting(ctx, RUN_ID))),
    Function::new("object_id", &[Arg::Text, Arg::Text], returns::oid, |ctx, args| Ok(named(ctx, args)?[0].id.0.into())),
    Function::new("object_definition", &[Arg::Text, Arg::Text], returns::text, |ctx, args| {
        // Only roles that see the object in `sys` see its definition.
        let shown = |def: &Arc<ObjectDef>| {
            authorize(&ctx.identity, Action::SeeObject(def)).and_then(|_| Ok(show_definition(ctx, def)?.to_string()))
        };
        Ok(named(ctx, args)?.iter().map(shown).collect::<Result<Vec<_>>>()?.join(";\n").into())
    }),
];

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[
    ("scheduled_at()", "The time that the current [run](schedules.md) was scheduled for; NULL outside a run."),
    (
        "last_success_at()",
        "In a run, the time that the last successful run was scheduled for; NULL if there was none, or outside a run.",
    ),
    ("current_run_id()", "The current run's `run_id` in `sys.job_runs`; NULL outside a run."),
    (
        "object_id(kind, name)",
        "The OID of an [object](statements.md#object-statements), as in `object_id('alert', 'errors')`. It fails if \
         there is none.",
    ),
    (
        "object_definition(kind, name)",
        "The CREATE statement of an object that the role may see; for a template, one for each locale.",
    ),
]);

/// The objects with the kind and name given in `args`.
fn named(ctx: &QueryContext, args: &[Value]) -> Result<Vec<Arc<ObjectDef>>> {
    let noun = args[0].text().unwrap_or_default();
    let kind = ObjectKind::ALL.into_iter().find(|kind| kind.noun().eq_ignore_ascii_case(noun));
    let kind = kind
        .ok_or_else(|| Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized object type \"{noun}\"")))?;
    find_all(ctx, kind, &names::split(args[1].text().unwrap_or_default())?)
}

/// A numeric session setting of the current run; NULL outside a run.
fn setting(ctx: &QueryContext, name: &str) -> Value {
    ctx.settings.get(name).and_then(|value| value.parse::<i64>().ok()).into()
}

/// Whether `name` is one of these functions, none of which is immutable.
pub fn is_object_function(name: &str) -> bool {
    FUNCTIONS.iter().any(|function| function.name == name)
}
