//! `pg_index` and the view `pg_indexes`. `indexprs` and `indpred` hold the SQL text.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::catalog::{objects, pg_type, system_index};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{IndexColumn, IndexDef, IndexKey, TableDef};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::{pg_am, pg_opclass};
use crate::indexdef;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "indexrelid",
            "indrelid",
            "indnatts",
            "indnkeyatts",
            "indisunique",
            "indnullsnotdistinct",
            "indisprimary",
            "indimmediate",
            "indisclustered",
            "indisvalid",
            "indisready",
            "indislive",
            "indkey",
            "indcollation",
            "indclass",
            "indoption",
            "indexprs",
            "indpred",
        ],
    );
    for (table, index) in objects::indexes(ctx) {
        let keys = index.columns.len();
        rows.push([
            index.id.0.into(),
            table.id.0.into(),
            number(keys + index.include.len()),
            number(keys),
            index.unique.into(),
            index.nulls_not_distinct.into(),
            index.is_primary().into(),
            (!index.deferrable).into(),
            index.clustered.into(),
            true.into(),
            true.into(),
            true.into(),
            columns(index).into(),
            collations(ctx, table, index).into(),
            classes(table, index).into(),
            options(index).into(),
            expressions(table, index).into(),
            index.predicate.as_ref().map(|p| indexdef::expression(table, p, false)).into(),
        ]);
    }
    for index in system_index::all() {
        rows.push([
            index.oid.into(),
            index.table.oid.into(),
            number(index.keys.len()),
            number(index.keys.len()),
            index.unique.into(),
            false.into(),
            index.primary.into(),
            true.into(),
            false.into(),
            true.into(),
            true.into(),
            true.into(),
            index.keys.clone().into(),
            index.collations.clone().into(),
            index.classes.clone().into(),
            index.options.clone().into(),
            Value::Null,
            Value::Null,
        ]);
    }
    rows.finish()
}

fn number(n: usize) -> Value {
    i64::try_from(n).unwrap_or_default().into()
}

/// `attnum` of each column; 0 for an expression.
fn columns(index: &IndexDef) -> Vec<u16> {
    let keys = index.columns.iter().map(|c| c.column().map_or(0, |id| id.0));
    keys.chain(index.include.iter().map(|id| id.0)).collect()
}

fn collations(ctx: &QueryContext, table: &TableDef, index: &IndexDef) -> Vec<u32> {
    let of = |ty: &SqlType| pg_type::by_oid(ty.oid()).map_or(0, |t| t.collation);
    let collation = |c: &IndexColumn| {
        if let Some(oid) = indexdef::find_collation(ctx, table, c) {
            return oid;
        }
        match &c.key {
            IndexKey::Column(id) => table.column_by_id(*id).map_or(0, |c| of(&c.ty)),
            IndexKey::Expression { ty, .. } => of(ty),
        }
    };
    index.columns.iter().map(collation).collect()
}

fn classes(table: &TableDef, index: &IndexDef) -> Vec<u32> {
    let method = pg_am::of_method(&index.method);
    let class = |c: &IndexColumn| {
        let ty = match &c.key {
            IndexKey::Column(id) => table.column_by_id(*id).map(|c| &c.ty),
            IndexKey::Expression { ty, .. } => Some(ty),
        };
        ty.map_or(0, |ty| pg_opclass::of(method, ty, c.opclass.as_deref()))
    };
    index.columns.iter().map(class).collect()
}

/// 1 for DESC, 2 for NULLS FIRST.
fn options(index: &IndexDef) -> Vec<u16> {
    index.columns.iter().map(|c| u16::from(c.descending) | (u16::from(c.nulls_first) << 1)).collect()
}

fn expressions(table: &TableDef, index: &IndexDef) -> Option<String> {
    let texts = index.columns.iter().filter_map(|c| match &c.key {
        IndexKey::Expression { sql, .. } => Some(indexdef::expression(table, sql, false)),
        IndexKey::Column(_) => None,
    });
    let texts = texts.collect::<Vec<_>>();
    (!texts.is_empty()).then(|| texts.join(", "))
}

/// `pg_indexes`.
pub(super) fn build_view(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["schemaname", "tablename", "indexname", "indexdef"]);
    for (table, index) in objects::indexes(ctx) {
        rows.push([
            objects::schema_name(ctx, table.schema.0).map(str::to_string).into(),
            (&table.name).into(),
            (&index.name).into(),
            indexdef::definition(ctx, table, index, false).into(),
        ]);
    }
    for index in system_index::all() {
        let table = index.table;
        rows.push([table.schema.into(), table.name.into(), index.name.into(), index.definition(false).into()]);
    }
    rows.finish()
}
