//! What `pg_proc` says of a function, as SQL text.

use sightline_context::catalog::pg_proc;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, Result, SqlState};

use super::{Arg, Function, returns};
use crate::routines;

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_get_function_arguments", &[Arg::Oid], returns::text, arguments),
    Function::new("pg_get_function_identity_arguments", &[Arg::Oid], returns::text, identity),
    Function::new("pg_get_function_result", &[Arg::Oid], returns::text, result),
    Function::new("pg_get_functiondef", &[Arg::Oid], returns::text, definition),
    Function::new("pg_get_function_sqlbody", &[Arg::Oid], returns::text, standard_body),
    Function::new("pg_get_function_arg_default", &[Arg::Oid, Arg::Int], returns::text, default),
];

fn function(args: &[Value]) -> Option<&'static pg_proc::Function> {
    args[0].oid().and_then(pg_proc::by_oid)
}

fn arguments(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let own = routines::find(ctx, args[0].oid()).map(|routine| routines::format_arguments(ctx, &routine, true));
    Ok(own.or_else(|| function(args).map(pg_proc::Function::arguments)).into())
}

fn result(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let own = routines::find(ctx, args[0].oid()).map(|routine| routines::format_result(ctx, &routine));
    Ok(own.or_else(|| function(args).map(pg_proc::Function::result)).into())
}

fn identity(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let own = routines::find(ctx, args[0].oid()).map(|routine| routines::format_arguments(ctx, &routine, false));
    Ok(own.or_else(|| function(args).map(pg_proc::Function::identity)).into())
}

fn standard_body(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(routines::find(ctx, args[0].oid()).and_then(|routine| routines::format_standard_body(ctx, &routine)).into())
}

fn definition(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let refuse = |name: &str| Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{name}\" is an aggregate function"));
    match (routines::find(ctx, args[0].oid()), function(args)) {
        (Some(routine), _) if routine.as_aggregate().is_some() => Err(refuse(&routine.name)),
        (Some(routine), _) => Ok(routines::format_definition(ctx, &routine).into()),
        (None, Some(f)) if f.kind == "a" => Err(refuse(&f.name)),
        (None, found) => Ok(found.map(pg_proc::Function::definition).into()),
    }
}

fn default(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let own = routines::find(ctx, args[0].oid()).and_then(|routine| {
        let position = usize::try_from(args[1].int()?).ok()?.checked_sub(1)?;
        routines::format_default(ctx, routine.parameters.get(position)?)
    });
    Ok(own.or_else(|| function(args).and_then(|f| f.default(args[1].int()?))).into())
}
