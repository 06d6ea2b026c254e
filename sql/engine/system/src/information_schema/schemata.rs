//! `information_schema.schemata`, and the two relations of one row that say where we are.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::{CRON_OID, Relation, SYS_OID};
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::shown;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["catalog_name", "schema_name", "schema_owner"]);
    let listed = objects::schemas(ctx).filter(|s| ![SYS_OID, CRON_OID].contains(&s.oid));
    for schema in listed.filter(|s| shown(ctx, s.owner) || objects::may_use(ctx, s)) {
        rows.push([
            Value::from(&ctx.identity.tenant_name),
            schema.name.to_string().into(),
            objects::role_name(ctx, objects::schema_owner(ctx, &schema).0).into_owned().into(),
        ]);
    }
    rows.finish()
}

pub(super) fn build_catalog_name(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["catalog_name"]);
    rows.push([Value::from(&ctx.identity.tenant_name)]);
    rows.finish()
}

pub(super) fn build_character_sets(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows =
        Rows::new(relation, ["character_set_name", "character_repertoire", "form_of_use", "default_collate_catalog"]);
    rows.push(["UTF8".into(), "UCS".into(), "UTF8".into(), Value::from(&ctx.identity.tenant_name)]);
    rows.finish()
}
