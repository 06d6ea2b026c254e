//! `pg_class`: tables, views, indexes, sequences, composite types and the relations of the system.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::catalog::system_index::{self, SystemIndex};
use sightline_context::catalog::{access, by_oid};
use sightline_context::partition::{self, PartitionKey};
use sightline_context::protect::policy::{RowSecurity, ViewSecurity};
use sightline_context::protect::privacy::hides_row_count;
use sightline_context::query::QueryContext;
use sightline_context::resolve::is_temporary;
use sightline_context::sequence::SEQUENCE_COLUMNS;
use sightline_storage::catalog::{TableDef, TypeDef};
use sightline_types::error::Result;
use sightline_types::ids::{SUPERUSER, TableId};

use super::pg_am;

/// The page size that clients multiply `relpages` by.
const PAGE_BYTES: u64 = 8192;

/// The catalogs that PostgreSQL has once for all databases.
const SHARED: [u32; 11] = [1213, 1214, 1260, 1261, 1262, 2396, 2964, 3592, 6000, 6100, 6243];

const COLUMNS: [&str; 27] = [
    "oid",
    "relisshared",
    "reltablespace",
    "reltype",
    "relname",
    "relnamespace",
    "relowner",
    "relam",
    "relpages",
    "reltuples",
    "relpersistence",
    "relkind",
    "relnatts",
    "relchecks",
    "relhasrules",
    "relispopulated",
    "relreplident",
    "relallvisible",
    "reloptions",
    "relhasindex",
    "relhastriggers",
    "relacl",
    "relrowsecurity",
    "relforcerowsecurity",
    "relispartition",
    "relhassubclass",
    "relpartbound",
];

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, COLUMNS);
    for object in objects::relations(ctx) {
        rows.push(values(ctx, &object));
    }
    for (table, index) in objects::indexes(ctx) {
        rows.push(values(ctx, &Object::Index(table, index)));
    }
    for (def, fields) in objects::composites(ctx) {
        rows.push(composite(def, fields.len()));
    }
    for index in system_index::all() {
        rows.push(of_system(index));
    }
    rows.finish()
}

fn tablespace(table: u32) -> Value {
    (if SHARED.contains(&table) { super::pg_tablespace::GLOBAL } else { 0 }).into()
}

fn of_system(index: &SystemIndex) -> [Value; COLUMNS.len()] {
    [
        index.oid.into(),
        SHARED.contains(&index.table.oid).into(),
        tablespace(index.table.oid),
        0.into(),
        index.name.into(),
        index.table.schema_oid().into(),
        SUPERUSER.0.into(),
        pg_am::of_method("btree").into(),
        0.into(),
        Value::Float(0.0),
        "p".into(),
        "i".into(),
        i64::try_from(index.keys.len()).unwrap_or_default().into(),
        0.into(),
        false.into(),
        true.into(),
        "n".into(),
        0.into(),
        Value::Null,
        false.into(),
        false.into(),
        Value::Null,
        false.into(),
        false.into(),
        false.into(),
        false.into(),
        Value::Null,
    ]
}

/// The fields of a composite type, which PostgreSQL has a relation for.
fn composite(def: &TypeDef, fields: usize) -> [Value; COLUMNS.len()] {
    [
        objects::composite_relation(def).into(),
        false.into(),
        0.into(),
        def.id.0.into(),
        (&def.name).into(),
        def.schema.0.into(),
        def.owner.0.into(),
        0.into(),
        0.into(),
        Value::Float(-1.0),
        "p".into(),
        "c".into(),
        i64::try_from(fields).unwrap_or_default().into(),
        0.into(),
        false.into(),
        true.into(),
        "n".into(),
        0.into(),
        Value::Null,
        false.into(),
        false.into(),
        Value::Null,
        false.into(),
        false.into(),
        false.into(),
        false.into(),
        Value::Null,
    ]
}

fn values(ctx: &QueryContext, object: &Object<'_>) -> [Value; COLUMNS.len()] {
    let is_partitioned = |table: &TableDef| partition::is_partitioned(&ctx.snapshot.catalog, table.id);
    let (kind, columns, checks) = match object {
        Object::Table(t) if is_partitioned(t) => ("p", count_attributes(t), t.checks.len()),
        Object::Index(t, i) if is_partitioned(t) => ("I", i.columns.len() + i.include.len(), 0),
        Object::Table(t) if object.is_foreign() => ("f", count_attributes(t), 0),
        Object::Table(t) => (if object.is_materialized() { "m" } else { "r" }, count_attributes(t), t.checks.len()),
        Object::View(v) => ("v", v.columns.len(), 0),
        Object::Index(_, i) => ("i", i.columns.len() + i.include.len(), 0),
        Object::Sequence(_) => ("S", SEQUENCE_COLUMNS.len(), 0),
        Object::System(r) => (r.kind, r.columns.len(), 0),
    };
    let (rows, bytes) = size(ctx, object);
    let security = RowSecurity::of(&ctx.snapshot.catalog, object.oid());
    let (table, view) = (matches!(kind, "r" | "m"), matches!(kind, "v" | "m"));
    [
        object.oid().into(),
        SHARED.contains(&object.oid()).into(),
        tablespace(object.oid()),
        object.row_type().0.into(),
        object.name().to_string().into(),
        object.schema().0.into(),
        object.owner().0.into(),
        (match object {
            Object::Index(_, i) => pg_am::of_method(&i.method),
            _ if table => pg_am::HEAP,
            _ => 0,
        })
        .into(),
        i64::try_from(bytes.div_ceil(PAGE_BYTES)).unwrap_or(i64::from(i32::MAX)).into(),
        Value::Float(rows),
        persistence(ctx, object).into(),
        kind.into(),
        i64::try_from(columns).unwrap_or_default().into(),
        i64::try_from(checks).unwrap_or_default().into(),
        view.into(),
        (!matches!(object, Object::Table(t) if !sightline_context::catalog::provider::is_populated(ctx, t))).into(),
        // By its key; nothing of the system is replicated.
        (if matches!(object, Object::Table(_)) && !object.is_foreign() { "d" } else { "n" }).into(),
        0.into(),
        options(ctx, object).into(),
        match object {
            Object::Table(t) => !t.indexes.is_empty(),
            Object::System(r) => system_index::has_any(r.oid),
            Object::View(_) | Object::Index(..) | Object::Sequence(_) => false,
        }
        .into(),
        matches!(object, Object::Table(t) if has_triggers(ctx, t)).into(),
        access::of_relation(ctx, object),
        security.enabled.into(),
        security.forced.into(),
        match object {
            Object::Index(table, index) => partition::find_parent_index(&ctx.snapshot, table, index).is_some(),
            _ => partition::is_partition(&ctx.snapshot.catalog, TableId(object.oid())),
        }
        .into(),
        match object {
            Object::Table(t) | Object::Index(t, _) => {
                partition::list_partitions(&ctx.snapshot, t.id).is_ok_and(|partitions| !partitions.is_empty())
            }
            _ => false,
        }
        .into(),
        crate::partition::describe_bound(ctx, TableId(object.oid())).ok().flatten().into(),
    ]
}

/// In PostgreSQL triggers hold foreign keys, at both ends; clients ask for foreign keys only where there are some.
fn has_triggers(ctx: &QueryContext, table: &TableDef) -> bool {
    !table.foreign_keys.is_empty() || by_oid::is_referred(ctx, table.id)
}

/// `t` for temporary relations, `p` for all others.
fn persistence(ctx: &QueryContext, object: &Object<'_>) -> &'static str {
    match objects::schema_name(ctx, object.schema().0) {
        Some(schema) if is_temporary(schema) => "t",
        _ => "p",
    }
}

/// Rows and bytes: exact for tables, unknown (-1) for what is computed.
fn size(ctx: &QueryContext, object: &Object<'_>) -> (f64, u64) {
    let table = match object {
        Object::Table(table) if table.kind.is_external() || hides_row_count(ctx, table.id) => return (-1.0, 0),
        Object::Table(table) => table,
        Object::Index(table, _) => return (size(ctx, &Object::Table(table)).0, 0),
        // A page with one row.
        Object::Sequence(_) => return (1.0, PAGE_BYTES),
        Object::View(_) | Object::System(_) => return (-1.0, 0),
    };
    match ctx.snapshot.tables.get(&TableId(table.id.0)) {
        Some(snapshot) => (snapshot.rows() as f64, crate::sys::table_bytes(snapshot)),
        None => (0.0, 0),
    }
}

/// `WITH (…)` of a table, as `name=value`.
fn options(ctx: &QueryContext, object: &Object<'_>) -> Option<Vec<String>> {
    let options = match object {
        // Those of its table are none that CREATE would take.
        _ if object.is_materialized() || object.is_foreign() => return None,
        // Its root decides how its rows are stored.
        Object::Table(table) if partition::is_partition(&ctx.snapshot.catalog, table.id) => return None,
        Object::Table(table) => {
            let key = PartitionKey::of(&ctx.snapshot.catalog, table.id).ok()?;
            let mut options = crate::sys::table_options(table);
            options.retain(|(name, _)| *name != "partition_by" || key.as_ref().is_none_or(|key| !key.derives_layout));
            options
        }
        Object::Index(_, index) => index.options.iter().map(|(n, v)| (n.as_str(), v.clone())).collect(),
        Object::View(view) => {
            let options = ViewSecurity::of(&ctx.snapshot.catalog, view.id.0).ok()?.list_options();
            return Some(options).filter(|options| !options.is_empty());
        }
        Object::Sequence(_) | Object::System(_) => return None,
    };
    if options.is_empty() {
        return None;
    }
    Some(options.into_iter().map(|(name, value)| format!("{name}={value}")).collect())
}

/// Dropped columns count too.
fn count_attributes(table: &TableDef) -> usize {
    table.columns.len().max(usize::from(table.next_column).saturating_sub(1))
}
