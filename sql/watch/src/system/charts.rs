//! `sys.charts` and `sys.dashboards`.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::{role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ObjectDef;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use super::objects::listed;

pub(super) const CHARTS: &str =
    "15122\tsys\tcharts\tv\tchart_id:oid schema_name:name name:name parameters:text path:text owner:name comment:text";

pub(super) fn charts(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Chart), &|chart, _| {
        let parameters = Vec::from_iter(chart.parameters().iter().map(ToString::to_string)).join(", ");
        Ok(row(ctx, &chart.def, parameters.into(), ".png"))
    })
}

pub(super) const DASHBOARDS: &str = "15123\tsys\tdashboards\tv\tdashboard_id:oid schema_name:name name:name charts:_text path:text owner:name comment:text";

pub(super) fn dashboards(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Dashboard), &|Object { def, .. }, _| {
        let charts = def
            .named
            .iter()
            .filter_map(|oid| ctx.snapshot.catalog.object(ObjectId(*oid)))
            .map(|chart| chart.name.clone());
        Ok(row(ctx, def, Vec::from_iter(charts).into(), ""))
    })
}

fn row(ctx: &QueryContext, def: &ObjectDef, own: Value, ending: &str) -> Vec<Value> {
    let schema = schema_name(ctx, def.schema.0)
        .filter(|name| *name != "public")
        .map(|name| format!("{name}."))
        .unwrap_or_default();
    let path = format!("/{}s/{}/{schema}{}{ending}", def.kind.noun(), ctx.identity.tenant_name, def.name);
    vec![own, path.into(), role_name(ctx, def.owner.0).into_owned().into(), def.comment.clone().into()]
}
