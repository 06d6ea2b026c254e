//! `pg_views`. Those of the system have no definition: they are made, not queried.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::{self, Relation};
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::catalog::{objects, qualified};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ViewDef;
use sightline_types::error::Result;
use sightline_types::ids::SUPERUSER;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["schemaname", "viewname", "viewowner", "definition"]);
    for view in objects::views(ctx) {
        rows.push([
            objects::schema_name(ctx, view.schema.0).map(str::to_string).into(),
            (&view.name).into(),
            objects::role_name(ctx, view.owner.0).into_owned().into(),
            view_definition(ctx, view, false).into(),
        ]);
    }
    // BI tools take whatever is listed outside PostgreSQL's two system schemas for the user's data.
    for view in relation::all().iter().filter(|r| r.kind == "v" && !r.is_ours()) {
        let owner = objects::role_name(ctx, SUPERUSER.0).into_owned();
        rows.push([view.schema.into(), view.name.into(), owner.into(), Value::Null]);
    }
    rows.finish()
}

/// The query as PostgreSQL prints it, or if that cannot be told as it was written: one blank before, a semicolon behind.
pub(crate) fn view_definition(ctx: &QueryContext, view: &ViewDef, pretty: bool) -> String {
    let written = || {
        format!(
            " {};",
            sightline_syntax::parser::marks::shown(qualified::query(ctx, view).trim().trim_end_matches(';'))
        )
    };
    sightline_analysis::view(ctx, view, pretty).map_or_else(written, |text| qualified::types(ctx, &[], &text))
}

/// `pg_matviews`, with segments.
pub(super) fn build_materialized(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    relation.of(objects::tables(ctx).filter(|table| objects::Object::Table(table).is_materialized()).map(|table| {
        Ok(vec![
            objects::schema_name(ctx, table.schema.0).map(str::to_string).into(),
            (&table.name).into(),
            objects::role_name(ctx, table.owner.0).into_owned().into(),
            Value::Null,
            (!table.indexes.is_empty()).into(),
            sightline_context::catalog::provider::is_populated(ctx, table).into(),
            materialized_definition(ctx, table.id.0, false)?,
        ])
    }))
}

/// The query of a segment or materialized view, printed as that of a view is.
pub(crate) fn materialized_definition(ctx: &QueryContext, oid: u32, pretty: bool) -> Result<Value> {
    let object = sightline_context::object::Object::by_oid(&ctx.snapshot.catalog, oid)?;
    let (def, query) = (&object.def, object.query(&ctx.snapshot.catalog)?.unwrap_or_default());
    // A segment has its columns in another order than its query.
    let table = ctx.snapshot.tables.get(&def.table()).filter(|_| object.key().is_empty());
    let view = ViewDef {
        id: sightline_types::ids::ViewId(oid),
        schema: def.schema,
        name: def.name.clone(),
        owner: def.owner,
        query: sightline_syntax::parser::query(&query)?.to_string(),
        search_path: def.search_path.clone(),
        columns: table.iter().flat_map(|table| &table.def.columns).map(|c| (c.name.clone(), c.ty.clone())).collect(),
        depends_on: def.reads.clone(),
        comment: None,
        column_comments: Vec::new(),
    };
    Ok(view_definition(ctx, &view, pretty).into())
}
