//! `pg_stat_*` and `pg_statio_*` of tables, indexes and sequences: how many rows there are, exactly. How often something is
//! read is not counted for each table, so that those columns are 0.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::protect::privacy::hides_row_count;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::ids::TableId;

/// Whether a view of this name is about the relation: `…_sys_…` about those of the system, `…_user_…` about all others.
fn covers(view: &str, object: &Object<'_>) -> bool {
    let system = matches!(object, Object::System(_));
    if view.contains("_user_") { !system } else { system || !view.contains("_sys_") }
}

/// Tables that a view of this name is about.
fn tables<'a>(ctx: &'a QueryContext, view: &'static str) -> impl Iterator<Item = Object<'a>> {
    let is_table = |o: &Object<'_>| match o {
        Object::Table(_) => true,
        Object::System(r) => r.kind == "r",
        Object::View(_) | Object::Index(..) | Object::Sequence(_) => false,
    };
    objects::relations(ctx).filter(move |o| is_table(o) && covers(view, o))
}

fn schema(ctx: &QueryContext, object: &Object<'_>) -> Value {
    objects::schema_name(ctx, object.schema().0).map(str::to_string).into()
}

/// `pg_stat_all_tables` and its parts.
pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "relid",
            "schemaname",
            "relname",
            "n_live_tup",
            "n_dead_tup",
            "vacuum_count",
            "last_vacuum",
            "analyze_count",
            "last_analyze",
        ],
    );
    for table in tables(ctx, relation.name) {
        let (live, dead) = counts(ctx, table.oid());
        let own = matches!(table, Object::Table(_)).then(|| TableId(table.oid()));
        let [vacuumed, analyzed] = ctx.database.tended.of(ctx.identity.tenant, own);
        rows.push([
            table.oid().into(),
            schema(ctx, &table),
            table.name().to_string().into(),
            i64::try_from(live).unwrap_or(i64::MAX).into(),
            i64::try_from(dead).unwrap_or(i64::MAX).into(),
            vacuumed.count.into(),
            vacuumed.last_us.into(),
            analyzed.count.into(),
            analyzed.last_us.into(),
        ]);
    }
    rows.finish_counters()
}

/// Rows that are there, and deleted ones that are still stored.
fn counts(ctx: &QueryContext, table: u32) -> (u64, u64) {
    let visible = ctx.snapshot.tables.get(&TableId(table)).filter(|_| !hides_row_count(ctx, TableId(table)));
    let Some(snapshot) = visible else { return (0, 0) };
    let cold = snapshot.parts.iter().map(|p| p.deleted_rows()).sum::<u64>();
    (snapshot.rows(), cold + snapshot.hot_deleted_rows())
}

/// Views of tables that only count what is not counted here.
pub(super) fn build_names(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["relid", "schemaname", "relname"]);
    for table in tables(ctx, relation.name) {
        rows.push([table.oid().into(), schema(ctx, &table), table.name().to_string().into()]);
    }
    rows.finish_counters()
}

/// `pg_stat_all_indexes`, `pg_statio_all_indexes` and their parts.
pub(super) fn build_indexes(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["relid", "indexrelid", "schemaname", "relname", "indexrelname"]);
    for index in sightline_context::catalog::system_index::all()
        .iter()
        .filter(|i| covers(relation.name, &Object::System(i.table)))
    {
        let table = index.table;
        rows.push([table.oid.into(), index.oid.into(), table.schema.into(), table.name.into(), index.name.into()]);
    }
    for (table, index) in objects::indexes(ctx) {
        let object = Object::Index(table, index);
        if covers(relation.name, &object) {
            let schema = schema(ctx, &object);
            rows.push([table.id.0.into(), index.id.0.into(), schema, (&table.name).into(), (&index.name).into()]);
        }
    }
    rows.finish_counters()
}

/// `pg_statio_all_sequences` and its parts.
pub(super) fn build_sequences(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["relid", "schemaname", "relname"]);
    for sequence in objects::sequences(ctx) {
        let object = Object::Sequence(sequence);
        if covers(relation.name, &object) {
            rows.push([sequence.id.0.into(), schema(ctx, &object), (&sequence.name).into()]);
        }
    }
    rows.finish_counters()
}
