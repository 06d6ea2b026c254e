//! `information_schema.collations` and the character set that each is for.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::collation::{Collation, list_predefined};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    build_rows(ctx, relation, "pad_attribute", "NO PAD")
}

pub(super) fn build_character_sets(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    build_rows(ctx, relation, "character_set_name", "UTF8")
}

/// The names of all collations, and one constant column.
fn build_rows(
    ctx: &QueryContext,
    relation: &'static Relation,
    column: &'static str,
    value: &'static str,
) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["collation_catalog", "collation_schema", "collation_name", column]);
    let created = Collation::list(&ctx.snapshot.catalog)?;
    for oid in list_predefined().map(|collation| collation.id).chain(created.iter().map(|collation| collation.id)) {
        let [catalog, schema, name] = name_collation(ctx, Some(oid));
        rows.push([catalog, schema, name, value.into()]);
    }
    rows.finish()
}

/// `collation_catalog`, `collation_schema` and `collation_name`.
pub(super) fn name_collation(ctx: &QueryContext, oid: Option<u32>) -> [Value; 3] {
    let catalog = &ctx.snapshot.catalog;
    match oid.and_then(|oid| Collation::get(catalog, oid).ok()) {
        Some(found) => {
            [Value::from(&ctx.identity.tenant_name), found.schema_name(catalog).to_owned().into(), found.name.into()]
        }
        None => [Value::Null, Value::Null, Value::Null],
    }
}
