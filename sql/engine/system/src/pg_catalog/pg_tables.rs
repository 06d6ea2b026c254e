//! `pg_tables`.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::catalog::{objects, system_index};
use sightline_context::protect::policy::RowSecurity;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        ["schemaname", "tablename", "tableowner", "hasindexes", "hasrules", "hastriggers", "rowsecurity"],
    );
    for object in objects::relations(ctx) {
        if matches!(object, objects::Object::View(_) | objects::Object::Sequence(_))
            || is_system_view(&object)
            || object.is_materialized()
            || object.is_foreign()
        {
            continue;
        }
        let has_indexes = match &object {
            objects::Object::Table(t) => !t.indexes.is_empty(),
            other => system_index::has_any(other.oid()),
        };
        rows.push([
            objects::schema_name(ctx, object.schema().0).map(str::to_string).into(),
            object.name().to_string().into(),
            objects::role_name(ctx, object.owner().0).into_owned().into(),
            has_indexes.into(),
            false.into(),
            false.into(),
            RowSecurity::of(&ctx.snapshot.catalog, object.oid()).enabled.into(),
        ]);
    }
    rows.finish()
}

fn is_system_view(object: &objects::Object<'_>) -> bool {
    matches!(object, objects::Object::System(r) if r.kind == "v")
}
