//! Casts to and from `reg*`, which the planner makes calls of, and `to_reg*`, which answer NULL for what is not there.

use sightline_context::catalog::names;
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::signatures::{self, Fixed};
use sightline_types::error::{Error, Result, SqlState};

use super::{Arg, Function, returns};
use crate::routines;

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("regclass_in", &[Arg::Named], returns::regclass, |c, a| input(&a[0], |t| names::regclass_in(c, t))),
    Function::new("regtype_in", &[Arg::Named], returns::regtype, |c, a| input(&a[0], |t| names::regtype_in(c, t))),
    Function::new("regproc_in", &[Arg::Named], returns::regproc, |c, a| {
        input(&a[0], |t| routines::parse_regproc(c, t))
    }),
    Function::new("regnamespace_in", &[Arg::Named], returns::regnamespace, |c, a| {
        input(&a[0], |t| names::regnamespace_in(c, t))
    }),
    Function::new("regrole_in", &[Arg::Named], returns::regrole, |c, a| input(&a[0], |t| names::regrole_in(c, t))),
    Function::new("regclass_out", &[Arg::Oid], returns::text, |c, a| output(&a[0], |o| names::regclass_out(c, o))),
    Function::new("regtype_out", &[Arg::Oid], returns::text, |c, a| output(&a[0], |o| names::regtype_out(c, o))),
    Function::new("vector_out", &[Arg::Oids], returns::text, |_, a| Ok(vector(&a[0]))),
    Function::new("regproc_out", &[Arg::Oid], returns::text, |c, a| output(&a[0], |o| routines::format_regproc(c, o))),
    Function::new("regnamespace_out", &[Arg::Oid], returns::text, |c, a| {
        output(&a[0], |o| names::regnamespace_out(c, o))
    }),
    Function::new("regrole_out", &[Arg::Oid], returns::text, |c, a| output(&a[0], |o| names::regrole_out(c, o))),
    Function::new("to_regclass", &[Arg::Text], returns::regclass, |c, a| probe(&a[0], |t| names::regclass_in(c, t))),
    Function::new("to_regtype", &[Arg::Text], returns::regtype, |c, a| probe(&a[0], |t| names::regtype_in(c, t))),
    Function::new("to_regproc", &[Arg::Text], returns::regproc, |c, a| probe(&a[0], |t| routines::parse_regproc(c, t))),
    Function::new("to_regnamespace", &[Arg::Text], returns::regnamespace, |c, a| {
        probe(&a[0], |t| names::regnamespace_in(c, t))
    }),
    Function::new("to_regrole", &[Arg::Text], returns::regrole, |c, a| probe(&a[0], |t| names::regrole_in(c, t))),
    Function::new("regprocedure_in", &[Arg::Named], returns::regprocedure, |c, a| {
        input(&a[0], |t| routines::parse_regprocedure(c, t))
    }),
    Function::new("regprocedure_out", &[Arg::Oid], returns::text, |c, a| {
        output(&a[0], |o| routines::format_regprocedure(c, o))
    }),
    Function::new("to_regprocedure", &[Arg::Text], returns::regprocedure, |c, a| {
        probe(&a[0], |t| routines::parse_regprocedure(c, t))
    }),
    Function::new("regoper_in", &[Arg::Named], returns::regoper, |_, a| input(&a[0], signatures::regoper_in)),
    Function::new("regoper_out", &[Arg::Oid], returns::text, |_, a| output(&a[0], signatures::regoper_out)),
    Function::new("to_regoper", &[Arg::Text], returns::regoper, |_, a| probe(&a[0], signatures::regoper_in)),
    Function::new("regoperator_in", &[Arg::Named], returns::regoperator, |c, a| {
        input(&a[0], |t| signatures::regoperator_in(c, t))
    }),
    Function::new("regoperator_out", &[Arg::Oid], returns::text, |_, a| output(&a[0], signatures::regoperator_out)),
    Function::new("to_regoperator", &[Arg::Text], returns::regoperator, |c, a| {
        probe(&a[0], |t| signatures::regoperator_in(c, t))
    }),
    Function::new("regcollation_in", &[Arg::Named], returns::regcollation, |c, a| {
        input(&a[0], |t| names::regcollation_in(c, t))
    }),
    Function::new("regcollation_out", &[Arg::Oid], returns::text, |c, a| {
        output(&a[0], |o| names::regcollation_out(c, o))
    }),
    Function::new("to_regcollation", &[Arg::Text], returns::regcollation, |c, a| {
        probe(&a[0], |t| names::regcollation_in(c, t))
    }),
    Function::new("regconfig_in", &[Arg::Named], returns::regconfig, |_, a| input(&a[0], |t| Fixed::Config.read(t))),
    Function::new("regconfig_out", &[Arg::Oid], returns::text, |_, a| output(&a[0], |o| Fixed::Config.shown(o))),
    Function::new("regdictionary_in", &[Arg::Named], returns::regdictionary, |_, a| {
        input(&a[0], |t| Fixed::Dictionary.read(t))
    }),
    Function::new("regdictionary_out", &[Arg::Oid], returns::text, |_, a| {
        output(&a[0], |o| Fixed::Dictionary.shown(o))
    }),
    Function::new("regclass[]_out", &[Arg::Oids], returns::texts, |c, a| outputs(&a[0], |o| names::regclass_out(c, o))),
    Function::new("regtype[]_out", &[Arg::Oids], returns::texts, |c, a| outputs(&a[0], |o| names::regtype_out(c, o))),
    Function::new("regproc[]_out", &[Arg::Oids], returns::texts, |c, a| {
        outputs(&a[0], |o| routines::format_regproc(c, o))
    }),
    Function::new("regnamespace[]_out", &[Arg::Oids], returns::texts, |c, a| {
        outputs(&a[0], |o| names::regnamespace_out(c, o))
    }),
    Function::new("regrole[]_out", &[Arg::Oids], returns::texts, |c, a| outputs(&a[0], |o| names::regrole_out(c, o))),
    Function::new("regprocedure[]_out", &[Arg::Oids], returns::texts, |c, a| {
        outputs(&a[0], |o| routines::format_regprocedure(c, o))
    }),
    Function::new("regoper[]_out", &[Arg::Oids], returns::texts, |_, a| outputs(&a[0], signatures::regoper_out)),
    Function::new("regoperator[]_out", &[Arg::Oids], returns::texts, |_, a| {
        outputs(&a[0], signatures::regoperator_out)
    }),
    Function::new("regcollation[]_out", &[Arg::Oids], returns::texts, |c, a| {
        outputs(&a[0], |o| names::regcollation_out(c, o))
    }),
    Function::new("regconfig[]_out", &[Arg::Oids], returns::texts, |_, a| outputs(&a[0], |o| Fixed::Config.shown(o))),
    Function::new("regdictionary[]_out", &[Arg::Oids], returns::texts, |_, a| {
        outputs(&a[0], |o| Fixed::Dictionary.shown(o))
    }),
];

/// Reads a name; an OID is what it is.
fn input(arg: &Value, read: impl Fn(&str) -> Result<u32>) -> Result<Value> {
    match arg {
        Value::Text(name) => read(name).map(Value::from),
        other => Ok(other.clone()),
    }
}

fn output(arg: &Value, print: impl Fn(u32) -> String) -> Result<Value> {
    Ok(arg.oid().map(print).into())
}

/// The names that a list of OIDs stands for.
fn outputs(arg: &Value, print: impl Fn(u32) -> String) -> Result<Value> {
    Ok(match arg {
        Value::List(oids) => oids.iter().map(|o| o.oid().map(&print)).collect::<Vec<_>>().into(),
        _ => Value::Null,
    })
}

/// Numbers with blanks between them.
fn vector(arg: &Value) -> Value {
    match arg {
        Value::List(items) => {
            let numbers = items.iter().map(|i| i.int().unwrap_or_default().to_string());
            numbers.collect::<Vec<_>>().join(" ").into()
        }
        _ => Value::Null,
    }
}

/// NULL for what does not exist; a name that can't be one is still an error, and a number is no name.
fn probe(arg: &Value, read: impl Fn(&str) -> Result<u32>) -> Result<Value> {
    let Some(name) = arg.text().filter(|t| t.parse::<u32>().is_err()) else { return Ok(Value::Null) };
    match read(name) {
        Ok(oid) => Ok(oid.into()),
        Err(e) if is_missing(&e) => Ok(Value::Null),
        Err(e) => Err(e),
    }
}

fn is_missing(e: &Error) -> bool {
    let missing = [
        SqlState::UNDEFINED_TABLE,
        SqlState::UNDEFINED_OBJECT,
        SqlState::UNDEFINED_FUNCTION,
        SqlState::AMBIGUOUS_FUNCTION,
        SqlState::INVALID_SCHEMA_NAME,
    ];
    missing.contains(&e.code())
}
