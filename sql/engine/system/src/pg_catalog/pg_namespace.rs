//! `pg_namespace`: schemas.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::catalog::{access, objects};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["oid", "nspname", "nspowner", "nspacl"]);
    for schema in objects::schemas(ctx) {
        let owner = objects::schema_owner(ctx, &schema);
        let acl = access::of_schema(ctx, &schema);
        rows.push([schema.oid.into(), schema.name.to_string().into(), owner.0.into(), acl]);
    }
    rows.finish()
}
