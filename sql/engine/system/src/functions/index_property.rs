//! `pg_indexam_has_property` and its kin: what indexes of each access method can, as PostgreSQL's can
//! (<https://www.postgresql.org/docs/15/functions-info.html#FUNCTIONS-INFO-INDEX-COLUMN-PROPS>).

use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::ids::IndexId;

use super::definition::class;
use super::{Arg, Function, returns};

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_indexam_has_property", &[Arg::Oid, Arg::Text], returns::bool, of_method),
    Function::new("pg_index_has_property", &[Arg::Named, Arg::Text], returns::bool, of_index),
    Function::new("pg_index_column_has_property", &[Arg::Named, Arg::Int, Arg::Text], returns::bool, of_column),
    Function::new("pg_get_replica_identity_index", &[Arg::Named], returns::regclass, replica_identity),
];

/// `pg_am.oid` and name; `can_order`, `can_unique`, `can_multi_col`, `can_exclude`, `can_include`.
const METHODS: [(u32, &str, [bool; 5]); 6] = [
    (403, "btree", [true, true, true, true, true]),
    (405, "hash", [false, false, false, true, false]),
    (783, "gist", [false, false, true, true, true]),
    (2742, "gin", [false, false, true, false, false]),
    (4000, "spgist", [false, false, false, true, true]),
    (3580, "brin", [false, false, true, false, false]),
];
const OF_METHOD: [&str; 5] = ["can_order", "can_unique", "can_multi_col", "can_exclude", "can_include"];

fn of_method(_: &QueryContext, args: &[Value]) -> Result<Value> {
    let (Some(oid), Some(property)) = (args[0].oid(), args[1].text()) else { return Ok(Value::Null) };
    let known = METHODS.iter().find(|(method, ..)| *method == oid);
    let at = OF_METHOD.iter().position(|name| name.eq_ignore_ascii_case(property));
    Ok(known.zip(at).map(|((_, _, can), at)| can[at]).into())
}

fn of_index(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let found = class(ctx, &args[0])?.and_then(|oid| ctx.snapshot.catalog.index(IndexId(oid)));
    let Some((_, index)) = found else { return Ok(Value::Null) };
    let method = index.method.as_str();
    Ok(match args[1].text().unwrap_or_default().to_lowercase().as_str() {
        "clusterable" => matches!(method, "btree" | "gist").into(),
        "index_scan" => (!matches!(method, "gin" | "brin")).into(),
        "bitmap_scan" => true.into(),
        "backward_scan" => matches!(method, "btree" | "hash").into(),
        _ => Value::Null,
    })
}

fn of_column(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let found = class(ctx, &args[0])?.and_then(|oid| ctx.snapshot.catalog.index(IndexId(oid)));
    let Some((_, index)) = found else { return Ok(Value::Null) };
    let at = args[1].int().and_then(|n| usize::try_from(n).ok()).unwrap_or(0).wrapping_sub(1);
    let column = index.columns.get(at);
    if column.is_none() && at >= index.columns.len() + index.include.len() {
        return Ok(Value::Null);
    }
    let ordered = column.filter(|_| index.method == "btree");
    // Of a column that is only included nothing but `returnable` is asked.
    let of = |known: Option<bool>| Value::from(column.and(known.or(Some(false))));
    Ok(match args[2].text().unwrap_or_default().to_lowercase().as_str() {
        "asc" => of(ordered.map(|c| !c.descending)),
        "desc" => of(ordered.map(|c| c.descending)),
        "nulls_first" => of(ordered.map(|c| c.nulls_first)),
        "nulls_last" => of(ordered.map(|c| !c.nulls_first)),
        "orderable" => of(Some(ordered.is_some())),
        "distance_orderable" => of(Some(false)),
        "returnable" => (index.method == "btree").into(),
        "search_array" => of(Some(ordered.is_some())),
        "search_nulls" => of(Some(matches!(index.method.as_str(), "btree" | "gist" | "spgist" | "brin"))),
        _ => Value::Null,
    })
}

/// The primary key tells rows apart, as REPLICA IDENTITY DEFAULT says.
fn replica_identity(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let table = class(ctx, &args[0])?.and_then(|oid| ctx.snapshot.catalog.table(sightline_types::ids::TableId(oid)));
    Ok(table.and_then(|t| t.primary_key()).map(|key| key.id.0).into())
}
