//! Partitions in the catalog: `pg_inherits`, `pg_partitioned_table`, and keys and bounds as PostgreSQL prints them.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::pg_type;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::partition::{
    Bound, KeyPart, Limit, PartitionKey, Strategy, build_constraint, find_parent, is_in_tree, is_partitioned,
    list_ancestors, list_descendants, list_partitions, match_indexes, quote_value,
};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableDef;
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;

use crate::functions::class;
use crate::indexdef;
use crate::pg_catalog::{pg_am, pg_opclass};

/// `pg_inherits`: partitions, and their indexes that are attached.
pub(crate) fn build_inherits(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["inhrelid", "inhparent", "inhseqno"]);
    for table in objects::tables(ctx) {
        let Some(parent) = find_parent(&ctx.snapshot, table.id) else { continue };
        rows.push([table.id.0.into(), parent.id.0.into(), 1.into()]);
        for (above, found) in parent.indexes.iter().zip(match_indexes(parent, table)) {
            if let Some(at) = found {
                rows.push([table.indexes[at].id.0.into(), above.id.0.into(), 1.into()]);
            }
        }
    }
    rows.finish()
}

/// `pg_partitioned_table`.
pub(crate) fn build_partitioned(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let columns =
        ["partrelid", "partstrat", "partnatts", "partdefid", "partattrs", "partclass", "partcollation", "partexprs"];
    let mut rows = Rows::new(relation, columns);
    for table in objects::tables(ctx) {
        let Some(key) = PartitionKey::of(&ctx.snapshot.catalog, table.id)? else { continue };
        let default = list_partitions(&ctx.snapshot, table.id)?.into_iter().find(|found| found.bound == Bound::Default);
        let method = pg_am::of_method(if key.strategy == Strategy::Hash { "hash" } else { "btree" });
        let types = key.parts.iter().map(|part| part.find_type(table)).collect::<Vec<_>>();
        let defaults = types.iter().map(|ty| pg_type::by_oid(ty.oid()).map_or(0, |ty| ty.collation));
        let collations = defaults.enumerate().map(|(n, default)| key.find_collation(n).unwrap_or(default));
        let (mut numbers, mut expressions) = (Vec::new(), Vec::new());
        for part in &key.parts {
            match part {
                KeyPart::Column(id) => numbers.push(*id),
                KeyPart::Expression { sql, .. } => {
                    numbers.push(0);
                    expressions.push(indexdef::expression(table, sql, false));
                }
            }
        }
        rows.push([
            table.id.0.into(),
            (&key.strategy.name()[..1]).into(),
            i64::try_from(numbers.len()).unwrap_or_default().into(),
            default.map_or(0, |default| default.table.id.0).into(),
            numbers.into(),
            Vec::from_iter(types.iter().map(|ty| pg_opclass::of(method, ty, None))).into(),
            Vec::from_iter(collations).into(),
            (!expressions.is_empty()).then(|| expressions.join(", ")).into(),
        ]);
    }
    rows.finish()
}

/// `RANGE (a, lower(b))`, if the table is partitioned.
///
/// # Errors
/// XX001 if the definition is damaged.
pub fn describe_key(ctx: &QueryContext, table: &TableDef) -> Result<Option<String>> {
    let Some(key) = PartitionKey::of(&ctx.snapshot.catalog, table.id)? else { return Ok(None) };
    Ok(Some(format!("{} ({})", key.strategy.name().to_uppercase(), describe_parts(table, &key.parts))))
}

/// `a, lower(b)`.
pub fn describe_parts(table: &TableDef, parts: &[KeyPart]) -> String {
    let describe = |part: &KeyPart| match part {
        KeyPart::Column(id) => quote_ident(table.column_by_id(ColumnId(*id)).map_or("", |c| &c.name)).into_owned(),
        KeyPart::Expression { sql, .. } if indexdef::is_call(table, sql) => indexdef::expression(table, sql, false),
        KeyPart::Expression { sql, .. } => format!("({})", indexdef::expression(table, sql, false)),
    };
    parts.iter().map(describe).collect::<Vec<_>>().join(", ")
}

/// `FOR VALUES …` or `DEFAULT`, if the table is a partition.
///
/// # Errors
/// XX001 if a definition is damaged.
pub fn describe_bound(ctx: &QueryContext, table: TableId) -> Result<Option<String>> {
    let catalog = &ctx.snapshot.catalog;
    let Some(parent) = find_parent(&ctx.snapshot, table) else { return Ok(None) };
    let Some((key, bound)) = PartitionKey::of(catalog, parent.id)?.zip(Bound::of(catalog, table)?) else {
        return Ok(None);
    };
    let types = key.parts.iter().map(|part| part.find_type(parent)).collect::<Vec<_>>();
    let describe_limits = |limits: &[Limit]| {
        let limits = limits.iter().zip(&types).map(|(limit, ty)| match limit {
            Limit::Min => "MINVALUE".to_owned(),
            Limit::Value(text) => describe_value(text, ty),
            Limit::Max => "MAXVALUE".to_owned(),
        });
        limits.collect::<Vec<_>>().join(", ")
    };
    Ok(Some(match bound {
        Bound::Default => "DEFAULT".to_owned(),
        Bound::Range { from, to } => {
            format!("FOR VALUES FROM ({}) TO ({})", describe_limits(&from), describe_limits(&to))
        }
        Bound::List(values) => {
            let describe = |value: &Option<String>| match value.as_ref().zip(types.first()) {
                Some((text, ty)) => describe_value(text, ty),
                None => "NULL".to_owned(),
            };
            format!("FOR VALUES IN ({})", values.iter().map(describe).collect::<Vec<_>>().join(", "))
        }
        Bound::Hash { modulus, remainder } => format!("FOR VALUES WITH (modulus {modulus}, remainder {remainder})"),
    }))
}

/// A constant has no quotes if it would be read as its type without them.
fn describe_value(text: &str, ty: &SqlType) -> String {
    let is_unsigned = text.starts_with(|c: char| c.is_ascii_digit());
    match ty.base() {
        SqlType::Integer if is_unsigned => text.to_owned(),
        SqlType::Numeric(_) if is_unsigned && text.contains('.') => text.to_owned(),
        SqlType::Boolean => text.starts_with('t').to_string(),
        _ => quote_value(text),
    }
}

fn find_table<'a>(ctx: &'a QueryContext, argument: &Value) -> Result<Option<&'a TableDef>> {
    let table = class(ctx, argument)?.and_then(|oid| ctx.snapshot.tables.get(&TableId(oid)));
    Ok(table.map(|table| table.def.as_ref()).filter(|table| is_in_tree(&ctx.snapshot.catalog, table.id)))
}

/// `pg_get_partkeydef`.
pub(crate) fn get_key(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    find_table(ctx, &args[0])?.map_or(Ok(Value::Null), |table| Ok(describe_key(ctx, table)?.into()))
}

/// `pg_get_partition_constraintdef`.
pub(crate) fn get_constraint(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let Some(table) = find_table(ctx, &args[0])? else { return Ok(Value::Null) };
    let sql = build_constraint(&ctx.snapshot, table.id)?;
    let is_trivial = matches!(sql.as_str(), "true" | "(true)");
    Ok((!is_trivial).then(|| indexdef::expression(table, &sql, false)).into())
}

/// A table of a tree and those above it, upwards.
fn list_path(ctx: &QueryContext, argument: &Value) -> Result<Vec<u32>> {
    let Some(table) = find_table(ctx, argument)? else { return Ok(Vec::new()) };
    Ok(std::iter::once(table.id.0).chain(list_ancestors(&ctx.snapshot, table.id).map(|above| above.id.0)).collect())
}

/// `pg_partition_ancestors`.
pub(crate) fn get_ancestors(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(list_path(ctx, &args[0])?.into())
}

/// `pg_partition_root`.
pub(crate) fn get_root(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(list_path(ctx, &args[0])?.pop().into())
}

/// `pg_partition_tree`.
pub(crate) fn list_tree(ctx: &QueryContext, args: &[Value]) -> Result<Vec<Vec<Value>>> {
    let Some(top) = find_table(ctx, &args[0])? else { return Ok(Vec::new()) };
    let (snapshot, catalog) = (&ctx.snapshot, &ctx.snapshot.catalog);
    let count_levels = |table: TableId| i64::try_from(list_ancestors(snapshot, table).count()).unwrap_or_default();
    let describe = |table: TableId| -> Vec<Value> {
        let (parent, level) = (catalog.find_parent(table).map(|id| id.0), count_levels(table) - count_levels(top.id));
        vec![table.0.into(), parent.into(), (!is_partitioned(catalog, table)).into(), level.into()]
    };
    let below = list_descendants(snapshot, top.id)?.into_iter().map(|partition| partition.table.id);
    Ok(std::iter::once(top.id).chain(below).map(describe).collect())
}
