//! Numbers of transactions and places in the log. The index of the log that a statement sees stands for both: it grows with
//! each transaction that wrote. There is no standby, so nothing is ever replayed.

use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, Result, SqlState};

use super::{Arg, Function, null, returns};

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("txid_current", &[], returns::int8, current),
    Function::new("txid_current_if_assigned", &[], returns::int8, current),
    Function::new("pg_current_xact_id", &[], returns::int8, current),
    Function::new("pg_current_xact_id_if_assigned", &[], returns::int8, current),
    Function::new("txid_current_snapshot", &[], returns::text, snapshot),
    Function::new("pg_current_snapshot", &[], returns::text, snapshot),
    Function::new("txid_status", &[Arg::Int], returns::text, status),
    Function::new("pg_xact_status", &[Arg::Int], returns::text, status),
    Function::new("mxid_age", &[Arg::Oid], returns::int4, |_, _| Ok(0.into())),
    Function::new("pg_current_wal_lsn", &[], returns::text, place),
    Function::new("pg_current_wal_insert_lsn", &[], returns::text, place),
    Function::new("pg_current_wal_flush_lsn", &[], returns::text, place),
    Function::new("pg_last_wal_receive_lsn", &[], returns::text, null),
    Function::new("pg_last_wal_replay_lsn", &[], returns::text, null),
    Function::new("pg_last_xact_replay_timestamp", &[], returns::timestamptz, null),
    Function::new("pg_is_wal_replay_paused", &[], returns::bool, no_recovery),
    Function::new("pg_get_wal_replay_pause_state", &[], returns::text, no_recovery),
    Function::new("pg_trigger_depth", &[], returns::int4, |_, _| Ok(0.into())),
    Function::new("current_query", &[], returns::text, current_query),
];

fn index(ctx: &QueryContext) -> i64 {
    i64::try_from(ctx.snapshot.index.0).unwrap_or(i64::MAX)
}

fn current(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok(index(ctx).into())
}

/// The first transaction that may still run, the first that has not begun, and those between that run: none.
fn snapshot(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    let next = index(ctx).saturating_add(1);
    Ok(format!("{next}:{next}:").into())
}

/// What is in the log has happened.
fn status(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    match args[0].int() {
        Some(id) if id > index(ctx) => {
            let text = format!("transaction ID {id} is in the future");
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, text))
        }
        Some(id) if id > 0 => Ok("committed".into()),
        _ => Ok(Value::Null),
    }
}

/// As `pg_lsn` is written.
fn place(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    let index = ctx.snapshot.index.0;
    Ok(format!("{:X}/{:X}", index >> 32, index & 0xffff_ffff).into())
}

fn no_recovery(_: &QueryContext, _: &[Value]) -> Result<Value> {
    Err(Error::new(SqlState::new("55000"), "recovery is not in progress")
        .hint("Recovery control functions can only be executed during recovery."))
}

fn current_query(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok(ctx.database.activity().into_iter().find(|a| a.pid == ctx.pid).map(|a| a.query).into())
}
