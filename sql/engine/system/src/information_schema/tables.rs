//! `information_schema.tables`.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_context::resolve::is_temporary;
use sightline_types::error::Result;

use super::relations;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        ["table_catalog", "table_schema", "table_name", "table_type", "is_insertable_into", "is_typed"],
    );
    for object in relations(ctx) {
        if matches!(object, Object::Sequence(_)) {
            continue;
        }
        let view = match &object {
            Object::Table(_) | Object::Sequence(_) => false,
            Object::View(_) => true,
            Object::Index(..) => continue,
            Object::System(r) => r.kind == "v",
        };
        rows.push([
            Value::from(&ctx.identity.tenant_name),
            objects::schema_name(ctx, object.schema().0).map(str::to_string).into(),
            object.name().to_string().into(),
            (if objects::schema_name(ctx, object.schema().0).is_some_and(is_temporary) {
                "LOCAL TEMPORARY"
            } else if view {
                "VIEW"
            } else if object.is_foreign() {
                "FOREIGN"
            } else {
                "BASE TABLE"
            })
            .into(),
            (if matches!(object, Object::Table(t) if !t.kind.is_external()) { "YES" } else { "NO" }).into(),
            "NO".into(),
        ]);
    }
    rows.finish()
}
