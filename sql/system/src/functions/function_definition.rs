//! What `pg_proc` says of a function, as SQL text.

use sightline_context::catalog::pg_proc;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, Result, SqlState};

use super::{Arg, Function, null, returns};

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_get_function_arguments", &[Arg::Oid], returns::text, arguments),
    Function::new("pg_get_function_identity_arguments", &[Arg::Oid], returns::text, identity),
    Function::new("pg_get_function_result", &[Arg::Oid], returns::text, result),
    Function::new("pg_get_functiondef", &[Arg::Oid], returns::text, definition),
    Function::new("pg_get_function_sqlbody", &[Arg::Oid], returns::text, null),
    Function::new("pg_get_function_arg_default", &[Arg::Oid, Arg::Int], returns::text, default),
];

fn function(args: &[Value]) -> Option<&'static pg_proc::Function> {
    args[0].oid().and_then(pg_proc::by_oid)
}

fn arguments(_: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(function(args).map(pg_proc::Function::arguments).into())
}

fn result(_: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(function(args).map(pg_proc::Function::result).into())
}

fn identity(_: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(function(args).map(pg_proc::Function::identity).into())
}

fn definition(_: &QueryContext, args: &[Value]) -> Result<Value> {
    match function(args) {
        Some(f) if f.kind == "a" => {
            let text = format!("\"{}\" is an aggregate function", f.name);
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text))
        }
        found => Ok(found.map(pg_proc::Function::definition).into()),
    }
}

fn default(_: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(function(args).and_then(|f| f.default(args[1].int()?)).into())
}
