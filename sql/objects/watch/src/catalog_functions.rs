//! What the statements of a schedule ask for: which run they are; and objects by their names.

use std::sync::Arc;

use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::names;
use sightline_context::catalog::rows::Value;
use sightline_context::object::{LAST_SUCCESS_AT, Object, RUN_ID, SCHEDULED_AT, find_all};
use sightline_context::query::QueryContext;
use sightline_context::registry::FunctionDescriptions;
use sightline_session::chart::token;
use sightline_session::delegation::Delegate;
use sightline_storage::catalog::ObjectDef;
use sightline_system::functions::{Arg, Function, returns};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use crate::record::state;
use crate::refresh::Refreshed;
use crate::statement::definition;

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("scheduled_at", &[], returns::timestamptz, |ctx, _| Ok(setting(ctx, SCHEDULED_AT))),
    Function::new("last_success_at", &[], returns::timestamptz, |ctx, _| Ok(setting(ctx, LAST_SUCCESS_AT))),
    Function::new("current_run_id", &[], returns::int8, |ctx, _| Ok(setting(ctx, RUN_ID))),
    Function::new("object_id", &[Arg::Text, Arg::Text], returns::oid, |ctx, args| Ok(named(ctx, args)?[0].id.0.into())),
    Function::new("object_definition", &[Arg::Text, Arg::Text], returns::text, |ctx, args| {
        // What it runs is told to those only who see it in `sys`.
        let shown = |def: &Arc<ObjectDef>| {
            authorize(&ctx.identity, Action::SeeObject(def)).and_then(|_| Ok(definition(ctx, def)?.to_string()))
        };
        Ok(named(ctx, args)?.iter().map(shown).collect::<Result<Vec<_>>>()?.join(";\n").into())
    }),
    Function::new("segment_version", &[Arg::Named, Arg::Int], returns::int8, segment_version).required(1),
    Function::new("chart_url", &[Arg::Text; 4], returns::text, |ctx, args| {
        let terms = token::Terms::from_arguments(ctx, &args[1..])?;
        Ok(token::sign_address(ctx, ObjectKind::Chart, args[0].text().unwrap_or_default(), &terms)?.into())
    })
    .required(1),
    Function::new(
        "dashboard_url",
        &[Arg::Text, Arg::Text, Arg::Texts, Arg::Text, Arg::Text],
        returns::text,
        sign_dashboard,
    )
    .required(1),
    Function::new("chart_token", &[Arg::Text; 3], returns::text, |ctx, args| {
        Ok(token::issue_pass(ctx, None, &token::Terms::from_arguments(ctx, args)?)?.into())
    })
    .required(0),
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
    (
        "segment_version(segment [, version])",
        "The current version of a segment, given by name or OID. With `version`, it returns that number if the \
         version can be read, and fails otherwise.",
    ),
    (
        "chart_url(chart [, valid_for, role, claims])",
        "The signed URL, without a host, of a [chart](dashboards.md) given as `name.png?parameter=value`. It lasts 7 \
         days by default, and acts as the caller or [for a \
         customer](authentication.md#tokens-and-urls-for-customers).",
    ),
    (
        "dashboard_url(dashboard [, valid_for, free, role, claims])",
        "As `chart_url`, for a dashboard. `free` is an array of the parameters that the viewer may change.",
    ),
    (
        "chart_token([valid_for, role, claims])",
        "A bearer token for charts and dashboards that is not tied to one URL. The arguments are as for `chart_url`.",
    ),
]);

fn sign_dashboard(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let free = match args.get(2) {
        Some(Value::List(names)) => names.iter().map(|name| name.text().unwrap_or_default().to_string()).collect(),
        _ => Vec::new(),
    };
    let (wanted, lifetime) = (args[0].text().unwrap_or_default(), args.get(1).and_then(Value::text));
    let terms = token::Terms { lifetime, free, delegate: Delegate::from_arguments(ctx, args, 3)? };
    Ok(token::sign_address(ctx, ObjectKind::Dashboard, wanted, &terms)?.into())
}

/// The objects of a kind and a name.
fn named(ctx: &QueryContext, args: &[Value]) -> Result<Vec<Arc<ObjectDef>>> {
    let noun = args[0].text().unwrap_or_default();
    let kind = ObjectKind::ALL.into_iter().find(|kind| kind.noun().eq_ignore_ascii_case(noun));
    let kind = kind
        .ok_or_else(|| Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized object type \"{noun}\"")))?;
    find_all(ctx, kind, &names::split(args[1].text().unwrap_or_default())?)
}

/// The present version of a segment; or the one that is given, if it can be read.
fn segment_version(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let oid = args[0].text().map_or(Ok(args[0].oid().unwrap_or_default()), |name| names::regclass_in(ctx, name))?;
    let def = ctx.snapshot.catalog.object(ObjectId(oid)).filter(|def| def.kind == ObjectKind::Segment);
    let def = def.ok_or_else(|| {
        Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a segment", names::regclass_out(ctx, oid)))
    })?;
    let refreshed: Refreshed = state(&ctx.snapshot, def.id)?.unwrap_or_default();
    let Some(version) = args.get(1).and_then(Value::int) else { return Ok(refreshed.version.into()) };
    let (oldest, name) = (refreshed.oldest_version(&Object::load(def)?, ctx.now_us), &def.name);
    let known = format!("Segment \"{name}\" has versions {oldest} to {}.", refreshed.version);
    if !(0..=refreshed.version).contains(&version) {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            format!("segment \"{name}\" has no version {version}"),
        )
        .detail(known));
    }
    if version < oldest {
        Err(Error::new(SqlState::SNAPSHOT_TOO_OLD, "snapshot too old").detail(known))
    } else {
        Ok(version.into())
    }
}

/// A number that the session was given with its run; outside of one there is none.
fn setting(ctx: &QueryContext, name: &str) -> Value {
    ctx.settings.get(name).and_then(|value| value.parse::<i64>().ok()).into()
}

/// Whether it is one of [`FUNCTIONS`].
pub(crate) fn is_object_function(name: &str) -> bool {
    FUNCTIONS.iter().any(|function| function.name == name)
}
