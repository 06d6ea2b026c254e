//! `pg_notify` and what a session listens to (<https://www.postgresql.org/docs/15/sql-notify.html>).

use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::{Arg, Function, returns};

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_notify", &[Arg::Text, Arg::Text], returns::void, pg_notify).called_on_null().volatile(),
    Function::new("pg_listening_channels", &[], returns::texts, channels),
    Function::new("pg_notification_queue_usage", &[], returns::float8, usage),
];

/// Is sent when the transaction commits.
fn pg_notify(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let text = |n: usize| args[n].text().unwrap_or_default();
    ctx.notify(text(0), text(1))?;
    Ok("".into())
}

fn channels(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok(ctx.database.notifier.channels(ctx.identity.tenant, ctx.pid).into())
}

fn usage(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok(Value::Float(ctx.database.notifier.usage(ctx.identity.tenant)))
}
