//! `pg_constraint`: CHECKs, keys and foreign keys. `conbin` holds the SQL text.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::catalog::{objects, system_index};
use sightline_context::partition::find_parent;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableDef;
use sightline_types::error::Result;
use sightline_types::ids::ColumnId;
use sightline_types::object_kind::ForeignKeyAction;

use crate::{indexdef, information_schema};

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "oid",
            "conname",
            "connamespace",
            "contype",
            "convalidated",
            "conrelid",
            "confupdtype",
            "confdeltype",
            "confmatchtype",
            "conislocal",
            "conbin",
            "contypid",
            "conkey",
            "conindid",
            "condeferrable",
            "condeferred",
            "confrelid",
            "confkey",
            "confdelsetcols",
            "connoinherit",
            "coninhcount",
        ],
    );
    for (oid, table, check) in objects::checks(ctx) {
        let parent = find_parent(&ctx.snapshot, table.id);
        let is_inherited = parent.is_some_and(|parent| parent.checks.iter().any(|above| above.name == check.name));
        rows.push([
            oid.into(),
            (&check.name).into(),
            table.schema.0.into(),
            "c".into(),
            check.validated.into(),
            table.id.0.into(),
            " ".into(),
            " ".into(),
            " ".into(),
            (!is_inherited).into(),
            indexdef::expression(table, &check.expr, false).into(),
            0.into(),
            columns_of(table, &check.expr).into(),
            0.into(),
            false.into(),
            false.into(),
            0.into(),
            Value::Null,
            Value::Null,
            false.into(),
            i32::from(is_inherited).into(),
        ]);
    }
    for (oid, def, check) in objects::domain_checks(ctx) {
        rows.push([
            oid.into(),
            (&check.name).into(),
            def.schema.0.into(),
            "c".into(),
            check.validated.into(),
            0.into(),
            " ".into(),
            " ".into(),
            " ".into(),
            true.into(),
            (&check.expr).into(),
            def.id.0.into(),
            Value::Null,
            0.into(),
            false.into(),
            false.into(),
            0.into(),
            Value::Null,
            Value::Null,
            false.into(),
            0.into(),
        ]);
    }
    for (oid, table, index) in objects::keys(ctx) {
        rows.push([
            oid.into(),
            (&index.name).into(),
            table.schema.0.into(),
            (if index.is_primary() { "p" } else { "u" }).into(),
            true.into(),
            table.id.0.into(),
            " ".into(),
            " ".into(),
            " ".into(),
            true.into(),
            Value::Null,
            0.into(),
            numbers(&index.key_columns().unwrap_or_default()),
            index.id.0.into(),
            index.deferrable.into(),
            index.deferred.into(),
            0.into(),
            Value::Null,
            Value::Null,
            true.into(),
            0.into(),
        ]);
    }
    for index in system_index::all().iter().filter(|i| i.constraint != 0) {
        rows.push([
            index.constraint.into(),
            index.name.into(),
            index.table.schema_oid().into(),
            (if index.primary { "p" } else { "u" }).into(),
            true.into(),
            index.table.oid.into(),
            " ".into(),
            " ".into(),
            " ".into(),
            true.into(),
            Value::Null,
            0.into(),
            index.keys.clone().into(),
            index.oid.into(),
            false.into(),
            false.into(),
            0.into(),
            Value::Null,
            Value::Null,
            true.into(),
            0.into(),
        ]);
    }
    for (oid, table, key) in objects::foreign_keys(ctx) {
        let index = ctx.snapshot.catalog.table(key.references).and_then(|t| t.referable(&key.referenced));
        rows.push([
            oid.into(),
            (&key.name).into(),
            table.schema.0.into(),
            "f".into(),
            key.validated.into(),
            table.id.0.into(),
            action(key.on_update).into(),
            action(key.on_delete).into(),
            (if key.match_full { "f" } else { "s" }).into(),
            true.into(),
            Value::Null,
            0.into(),
            numbers(&key.columns),
            index.map_or(0, |i| i.id.0).into(),
            key.deferrable.into(),
            key.deferred.into(),
            key.references.0.into(),
            numbers(&key.referenced),
            if key.set_columns.is_empty() { Value::Null } else { numbers(&key.set_columns) },
            true.into(),
            0.into(),
        ]);
    }
    rows.finish()
}

fn numbers(columns: &[ColumnId]) -> Value {
    columns.iter().map(|c| c.0).collect::<Vec<_>>().into()
}

/// `attnum` of the columns that a CHECK names.
fn columns_of(table: &TableDef, expr: &str) -> Option<Vec<u16>> {
    let columns = table.columns.iter().filter(|c| information_schema::names(expr, &c.name));
    let numbers = columns.map(|c| c.id.0).collect::<Vec<_>>();
    (!numbers.is_empty()).then_some(numbers)
}

fn action(action: ForeignKeyAction) -> &'static str {
    match action {
        ForeignKeyAction::NoAction => "a",
        ForeignKeyAction::Restrict => "r",
        ForeignKeyAction::Cascade => "c",
        ForeignKeyAction::SetNull => "n",
        ForeignKeyAction::SetDefault => "d",
    }
}
