//! `information_schema.views`. No view can be written to, and those of the system have no definition.

use arrow::array::RecordBatch;
use sightline_context::catalog::access::may_know;
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::relation::{self, Relation};
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::protect::policy::ViewSecurity;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::shown;
use crate::pg_catalog::pg_views::view_definition;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "table_catalog",
            "table_schema",
            "table_name",
            "view_definition",
            "check_option",
            "is_updatable",
            "is_insertable_into",
            "is_trigger_updatable",
            "is_trigger_deletable",
            "is_trigger_insertable_into",
        ],
    );
    for view in objects::views(ctx).filter(|v| may_know(ctx, &Object::View(v))) {
        rows.push([
            Value::from(&ctx.identity.tenant_name),
            objects::schema_name(ctx, view.schema.0).map(str::to_string).into(),
            (&view.name).into(),
            shown(ctx, view.owner).then(|| view_definition(ctx, view, false)).into(),
            ViewSecurity::of(&ctx.snapshot.catalog, view.id.0)?
                .name_check_option()
                .unwrap_or("none")
                .to_uppercase()
                .into(),
            "NO".into(),
            "NO".into(),
            "NO".into(),
            "NO".into(),
            "NO".into(),
        ]);
    }
    for view in relation::all().iter().filter(|r| r.kind == "v" && !r.is_ours()) {
        let no = || "NO".into();
        rows.push([
            Value::from(&ctx.identity.tenant_name),
            view.schema.into(),
            view.name.into(),
            Value::Null,
            "NONE".into(),
            no(),
            no(),
            no(),
            no(),
            no(),
        ]);
    }
    rows.finish()
}
