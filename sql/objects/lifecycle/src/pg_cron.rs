//! Translates pg_cron's functions into schedule statements (<https://github.com/citusdata/pg_cron>). Its jobs run in
//! UTC and have no schema, so a job's name is one identifier.

use std::sync::Arc;

use sightline_context::query::QueryContext;
use sightline_context::resolve::check_schema;
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::{literal, written};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

/// The name prefix of a job that was scheduled without a name.
const UNNAMED: &str = "unnamed cron job ";

pub(crate) fn generate_name() -> String {
    format!("{UNNAMED}{}", uuid::Uuid::new_v4().simple())
}

/// The name that `cron.job` shows.
pub fn job_name(def: &ObjectDef) -> Option<&String> {
    Some(&def.name).filter(|name| !name.starts_with(UNNAMED))
}

/// The fields of an expression, if pg_cron requires both day fields to match: one of them begins with `*`.
fn split_if_both_days(expression: &str) -> Option<Vec<&str>> {
    let fields = expression.split_whitespace().collect::<Vec<_>>();
    let [_, _, day, _, weekday] = fields[..] else { return None };
    let days = [day, weekday.trim_start_matches('+')];
    (days.iter().any(|field| field.starts_with('*')) && !days.contains(&"*")).then_some(fields)
}

/// An expression as it was given to `cron.schedule`.
pub fn show_expression(expression: &str) -> String {
    split_if_both_days(expression).map_or_else(|| expression.to_string(), |_| expression.replace('+', ""))
}

fn write_trigger(schedule: &str) -> String {
    let lower = schedule.trim().to_ascii_lowercase();
    if let Some(seconds) = lower.strip_suffix("seconds").or_else(|| lower.strip_suffix("second")) {
        return format!("EVERY {} TIME ZONE 'UTC'", literal(&format!("{} seconds", seconds.trim())));
    }
    // A plus sign before the day of the week joins the day fields by AND.
    let joined =
        split_if_both_days(schedule).map(|f| format!("{} +{}", f[..4].join(" "), f[4].trim_start_matches('+')));
    format!("CRON {} TIME ZONE 'UTC'", literal(joined.as_deref().unwrap_or(schedule)))
}

/// `cron.schedule`, which replaces a job of the same name.
pub(crate) fn write_schedule(job: &str, schedule: &str, command: &str) -> String {
    format!(
        "CREATE OR REPLACE SCHEDULE {} {} DO {}",
        written(&[job.to_string()]),
        write_trigger(schedule),
        literal(command)
    )
}

/// The `jobid` of the first schedule of this name in the search path. It may be newer than the statement's snapshot.
pub(crate) fn find_job_id(ctx: &QueryContext, name: &str) -> Option<i64> {
    let snapshot = ctx.database.engine.snapshot(ctx.identity.tenant).ok()?;
    let (catalog, path) = (&snapshot.catalog, ctx.search_path());
    path.iter()
        .filter(|schema| check_schema(ctx, schema).is_ok())
        .filter_map(|schema| catalog.schemas.get(schema))
        .find_map(|schema| catalog.objects_named(ObjectKind::Schedule, schema.id, name).pop())
        .map(|def| def.id.0.into())
}

/// The schedule with this `jobid`, and its qualified name.
pub(crate) fn find_job(ctx: &QueryContext, id: &str) -> Result<(Arc<ObjectDef>, String)> {
    let snapshot = ctx.database.engine.snapshot(ctx.identity.tenant)?;
    let def = id
        .parse()
        .ok()
        .and_then(|id| snapshot.catalog.object(ObjectId(id)))
        .filter(|def| def.kind == ObjectKind::Schedule);
    let def =
        def.ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, format!("could not find valid entry for job {id}")))?;
    let schema = snapshot.catalog.schema(def.schema).map(|schema| schema.name.clone()).unwrap_or_default();
    Ok((def.clone(), written(&[schema, def.name.clone()])))
}

/// `cron.alter_job(job_id, schedule, command, database, username, active)`; NULL leaves a property unchanged.
pub(crate) fn write_alter_job(ctx: &QueryContext, arguments: &[Option<&str>]) -> Result<String> {
    let argument = |n: usize| arguments.get(n).copied().flatten();
    let invalid = |text: &str| Error::new(SqlState::INVALID_PARAMETER_VALUE, text);
    let (_, name) = find_job(ctx, argument(0).ok_or_else(|| invalid("job_id cannot be NULL"))?)?;
    if argument(3).is_some_and(|database| database != ctx.identity.tenant_name) {
        return Err(Error::unsupported("a job cannot be moved to another database"));
    }
    let active = argument(5).map(|active| match active.to_ascii_lowercase().as_str() {
        "true" | "t" => Ok("ENABLE".to_string()),
        "false" | "f" => Ok("DISABLE".to_string()),
        _ => Err(invalid("active must be true or false")),
    });
    let changes = [
        argument(1).map(|schedule| format!("SET {}", write_trigger(schedule))),
        argument(2).map(|command| format!("SET DO {}", literal(command))),
        active.transpose()?,
        argument(4).map(|role| format!("OWNER TO {}", written(&[role.to_string()]))),
    ];
    let statements =
        changes.into_iter().flatten().map(|change| format!("ALTER SCHEDULE {name} {change};")).collect::<String>();
    if statements.is_empty() {
        return Err(
            invalid("no updates specified").hint("Give at least one of schedule, command, username and active.")
        );
    }
    Ok(statements)
}
