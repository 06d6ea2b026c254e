//! Transaction IDs, and places in the log, for which the index that a statement sees stands. There is no standby, so nothing is
//! ever replayed.

use sightline_context::catalog::rows::Value;
use sightline_context::exported_snapshot::export_snapshot;
use sightline_context::query::QueryContext;
use sightline_context::transaction_id::{TransactionStatus, assign_id, find_status, list_running};
use sightline_types::error::{Error, Result, SqlState};

use super::{Arg, Function, null, returns};

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("txid_current", &[], returns::int8, current),
    Function::new("txid_current_if_assigned", &[], returns::int8, find_assigned),
    Function::new("pg_current_xact_id", &[], returns::int8, current),
    Function::new("pg_current_xact_id_if_assigned", &[], returns::int8, find_assigned),
    Function::new("txid_current_snapshot", &[], returns::text, snapshot),
    Function::new("pg_current_snapshot", &[], returns::text, snapshot),
    Function::new("pg_export_snapshot", &[], returns::text, |ctx, _| Ok(export_snapshot(ctx).into())).volatile(),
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

fn current(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok(assign_id(ctx)?.cast_signed().into())
}

fn find_assigned(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let has_id = ctx.limits.0.transaction.lock().has_id();
    if has_id { current(ctx, args) } else { Ok(Value::Null) }
}

/// The first transaction that may still run, the first that has not begun, and those between that run.
fn snapshot(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    let (running, next) = list_running(ctx)?;
    let listed = Vec::from_iter(running.iter().map(u64::to_string)).join(",");
    Ok(format!("{}:{next}:{listed}", running.first().unwrap_or(&next)).into())
}

fn status(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let Some(id) = args[0].int().and_then(|id| u64::try_from(id).ok()) else { return Ok(Value::Null) };
    if id >= list_running(ctx)?.1 {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("transaction ID {id} is in the future")));
    }
    Ok(match find_status(ctx, id) {
        TransactionStatus::InProgress => "in progress".into(),
        TransactionStatus::Committed => "committed".into(),
        TransactionStatus::Aborted => "aborted".into(),
        TransactionStatus::Unknown => Value::Null,
    })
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
