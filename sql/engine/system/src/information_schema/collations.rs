//! `information_schema.collations` and the character set that each is for.

use arrow::array::RecordBatch;
use sightline_context::catalog::fixed;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

fn names() -> impl Iterator<Item = &'static str> {
    fixed::lines("pg_collation").filter_map(|mut fields| fields.nth(1))
}

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let columns = ["collation_catalog", "collation_schema", "collation_name", "pad_attribute"];
    let mut rows = Rows::new(relation, columns);
    for name in names() {
        rows.push([Value::from(&ctx.identity.tenant_name), "pg_catalog".into(), name.into(), "NO PAD".into()]);
    }
    rows.finish()
}

pub(super) fn build_character_sets(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let columns = ["collation_catalog", "collation_schema", "collation_name", "character_set_name"];
    let mut rows = Rows::new(relation, columns);
    for name in names() {
        rows.push([Value::from(&ctx.identity.tenant_name), "pg_catalog".into(), name.into(), "UTF8".into()]);
    }
    rows.finish()
}
