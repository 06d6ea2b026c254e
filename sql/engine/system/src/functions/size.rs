//! Bytes: parts on disk and hot rows in memory, as of the statement's snapshot.

use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::rows::Value;
use sightline_context::database::tenants::{Question, measure_tenant};
use sightline_context::protect::privacy::hides_row_count;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use super::definition::class;
use super::{Arg, Function, null, returns};
use crate::sys::table_bytes;

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_relation_size", &[Arg::Named, Arg::Text], returns::int8, relation).required(1),
    Function::new("pg_table_size", &[Arg::Named], returns::int8, relation),
    Function::new("pg_total_relation_size", &[Arg::Named], returns::int8, relation),
    Function::new("pg_indexes_size", &[Arg::Named], returns::int8, |_, _| Ok(0.into())),
    Function::new("pg_database_size", &[Arg::Named], returns::int8, database),
    Function::new("pg_tablespace_size", &[Arg::Named], returns::int8, tablespace),
    Function::new("pg_stat_get_live_tuples", &[Arg::Oid], returns::int8, live),
    // Where rows lie is nobody's business: a table has many files, or none yet.
    Function::new("pg_relation_filenode", &[Arg::Named], returns::oid, null),
    Function::new("pg_relation_filepath", &[Arg::Named], returns::text, null),
    Function::new("pg_filenode_relation", &[Arg::Oid, Arg::Oid], returns::regclass, null),
];

fn bytes(n: u64) -> Value {
    i64::try_from(n).unwrap_or(i64::MAX).into()
}

fn relation(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let Some(oid) = class(ctx, &args[0])? else { return Ok(Value::Null) };
    if let Some(table) = ctx.snapshot.tables.get(&TableId(oid)) {
        return Ok(bytes(table_bytes(table)));
    }
    Ok(match objects::relation(ctx, oid) {
        // One row, on a page of its own.
        Some(Object::Sequence(_)) => 8192.into(),
        Some(_) => 0.into(),
        None => sightline_context::catalog::system_index::by_oid(oid).map(|_| 0).into(),
    })
}

fn database(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let found = objects::tenants(ctx).find(|t| match &args[0] {
        Value::Text(name) => t.name == *name,
        other => other.oid() == Some(t.id.0),
    });
    let Some(tenant) = found else {
        return match &args[0] {
            Value::Text(name) => {
                Err(Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist")))
            }
            _ => Ok(Value::Null),
        };
    };
    if tenant.id == ctx.identity.tenant {
        return Ok(bytes(measure_tenant(&ctx.snapshot)));
    }
    Ok(bytes(ctx.ask_tenant(tenant, &Question::Bytes)?))
}

/// There is one place for all that the session may know of.
fn tablespace(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let named = match &args[0] {
        Value::Text(name) => matches!(&**name, "pg_default" | "pg_global"),
        other => matches!(other.oid(), Some(1663 | 1664)),
    };
    if !named {
        return match &args[0] {
            Value::Text(name) => {
                Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("tablespace \"{name}\" does not exist")))
            }
            _ => Ok(Value::Null),
        };
    }
    let mut total = 0;
    for tenant in objects::tenants(ctx) {
        total += ctx.ask_tenant::<u64>(tenant, &Question::Bytes)?;
    }
    Ok(bytes(total))
}

fn live(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let table = args[0].oid().and_then(|oid| ctx.snapshot.tables.get(&TableId(oid)));
    Ok(bytes(table.filter(|t| !hides_row_count(ctx, t.def.id)).map_or(0, |t| t.rows())))
}
