//! `current_setting`, `set_config` and the functions that reload the configuration.

use sightline_context::authorize::members::is_member;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::Value;
use sightline_context::database::Requested;
use sightline_context::query::QueryContext;
use sightline_context::settings::{Acting, Actor};
use sightline_types::error::{Error, Result, SqlState};

use super::{Arg, Function, returns};
use crate::links;

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("current_setting", &[Arg::Text, Arg::Bool], returns::text, current_setting).required(1),
    Function::new("pg_conf_load_time", &[], returns::timestamptz, get_load_time),
    Function::new("pg_reload_conf", &[], returns::bool, reload_configuration).volatile(),
    Function::new("pg_settings_get_flags", &[Arg::Text], returns::texts, flags),
    Function::new("set_config", &[Arg::Text, Arg::Text, Arg::Bool], returns::text, set_config)
        .called_on_null()
        .volatile(),
    Function::new("set_limit", &[Arg::Real], returns::float4, set_similarity_threshold).volatile(),
    Function::new("show_limit", &[], returns::float4, |ctx, _| Ok(Value::Float(ctx.settings.style().similarity.whole))),
];

fn set_similarity_threshold(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let Value::Float(threshold) = args[0] else { return Ok(Value::Null) };
    set_config(ctx, &["pg_trgm.similarity_threshold".into(), (threshold as f32).to_string().into(), false.into()])?;
    Ok(Value::Float(threshold))
}

fn current_setting(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let name = args[0].text().unwrap_or_default();
    if args.get(1).and_then(Value::bool) == Some(true) {
        return Ok(ctx.settings.get(name).map(str::to_string).into());
    }
    ctx.settings.show(name).map(|v| v.to_string().into())
}

fn get_load_time(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok(ctx.settings.system().loaded_us.unwrap_or(ctx.database.started_us).into())
}

fn reload_configuration(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    (links::get().reload_configuration.0)(ctx).map(Value::from)
}

/// PostgreSQL marks settings for its own tests; here none is marked.
fn flags(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let known = ctx.settings.get(args[0].text().unwrap_or_default()).is_some();
    Ok(if known { Value::List(Vec::new()) } else { Value::Null })
}

/// Answers what SHOW will print; the session makes the change before its next statement.
fn set_config(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let Some(name) = args[0].text() else {
        return Err(Error::new(SqlState::new("22004"), "SET requires parameter name"));
    };
    // NULL is the default.
    let value = args[1].text().map(str::to_string);
    if name.eq_ignore_ascii_case("role") {
        return request_role(ctx, value.as_deref().unwrap_or("none"), args[2].bool().unwrap_or_default());
    }
    let mut settings = (*ctx.settings).clone();
    settings.set_text(name, value.as_ref())?;
    let shown = settings.show(name)?.to_string();
    ctx.database.request_setting(ctx.pid, name, value, args[2].bool().unwrap_or_default());
    Ok(shown.into())
}

/// Makes the checks of SET ROLE now, because a later failure would leave the session with its old rights.
fn request_role(ctx: &QueryContext, name: &str, local: bool) -> Result<Value> {
    let (session, before) = (&ctx.limits.0, ctx.settings.acting());
    let from = before.session.as_ref().map_or(session.info.role, |actor| actor.id);
    if ctx.identity.role != before.role.as_ref().map_or(from, |actor| actor.id) {
        let message = "cannot set parameter \"role\" within security-definer function";
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
    }
    let mut acting = Acting { role: None, ..before.clone() };
    if name != "none" {
        if name != session.info.role_name {
            ctx.login().require_unnarrowed("changing the role")?;
        }
        let missing = || Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("role \"{name}\" does not exist"));
        let role = ctx.snapshot.catalog.roles.get(name).or_else(|| ctx.meta.roles.get(name)).ok_or_else(missing)?;
        let member = is_member(&ctx.meta, &ctx.snapshot.catalog, from, role.id);
        authorize(&ctx.identity_of(from)?, Action::BecomeRole(role, member))?;
        acting.role = Some(Actor { id: role.id, name: name.into(), superuser: role.superuser });
    }
    session.settings.lock().push(Requested { name: "role".to_string(), value: None, local, acting: Some(acting) });
    Ok(name.to_string().into())
}
