//! What uses which table: `information_schema.view_table_usage` and `constraint_table_usage`.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableDef;
use sightline_types::error::Result;

use super::shown;

fn schema(ctx: &QueryContext, oid: u32) -> Value {
    objects::schema_name(ctx, oid).map(str::to_string).into()
}

/// The relations that each view reads itself.
pub(super) fn build_views(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["view_catalog", "view_schema", "view_name", "table_catalog", "table_schema", "table_name"];
    let mut rows = Rows::new(relation, names);
    for view in objects::views(ctx) {
        let read = view.depends_on.iter().filter_map(|oid| objects::relation(ctx, *oid));
        for table in read.filter(|t| shown(ctx, t.owner()) && super::is_listed(t)) {
            let catalog = || Value::from(&ctx.identity.tenant_name);
            rows.push([
                catalog(),
                schema(ctx, view.schema.0),
                (&view.name).into(),
                catalog(),
                schema(ctx, table.schema().0),
                table.name().to_string().into(),
            ]);
        }
    }
    rows.finish()
}

/// The tables of keys, and those that foreign keys refer to.
pub(super) fn build_constraints(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names =
        ["table_catalog", "table_schema", "table_name", "constraint_catalog", "constraint_schema", "constraint_name"];
    let mut rows = Rows::new(relation, names);
    let mut push = |table: &TableDef, of: &TableDef, name: &String| {
        let catalog = || Value::from(&ctx.identity.tenant_name);
        let (own, constraints) = (schema(ctx, table.schema.0), schema(ctx, of.schema.0));
        rows.push([catalog(), own, (&table.name).into(), catalog(), constraints, name.into()]);
    };
    for (_, table, index) in
        objects::keys(ctx).filter(|(_, t, _)| shown(ctx, t.owner) && super::is_listed(&objects::Object::Table(t)))
    {
        push(table, table, &index.name);
    }
    for (_, table, key) in objects::foreign_keys(ctx) {
        if let Some(to) = ctx.snapshot.catalog.table(key.references).filter(|t| shown(ctx, t.owner)) {
            push(to, table, &key.name);
        }
    }
    rows.finish()
}
