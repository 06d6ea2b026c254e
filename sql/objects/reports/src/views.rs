//! `sys.reports` and `sys.report_runs`.

use arrow::array::RecordBatch;
use serde_json::json;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::internal::StoredRows;
use sightline_context::catalog::objects::{role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, Registry, SystemRelation};
use sightline_session::chart::build_address_name;
use sightline_syntax::parser::object::Block;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::address::build_path;
use crate::render::{find_title, list_table_titles};
use crate::runs;

const REPORTS: &str = "15720\tsys\treports\tv
    report_id:oid         The report's OID.
    schema_name:name      The report's schema.
    name:name             The report's name.
    title:text            The option `title`, or else the name.
    parameters:text       The parameter list, as SQL; empty if there is none.
    parameter_list:jsonb  An array of objects with `name`, `type`, `default` and `label`.
    tables:_text          The titles of the TABLE blocks that have one.
    formats:_text         The available formats. `csv` needs a TABLE block.
    path:text             The URL path, without the format's extension.
    owner:name            The role that owns it.
    comment:text          Its comment, or NULL.
    folder:text           The option `folder`, or NULL.";

pub(crate) fn register(registry: &mut Registry) {
    registry.add(SystemRelation::declare(Exposure::Nothing, REPORTS, build_reports, "Reports."));
    registry.add(SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Report], &["warnings"]),
        runs::SHAPE,
        |_, relation| relation.of([]),
        "The report files that were mailed in the last 30 days. A role sees its own, and those of the reports that it owns.",
    ));
    registry.add(StoredRows { relation: runs::RELATION, plan: runs::plan_visible_runs });
}

fn build_reports(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let all = ctx.snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Report);
    relation.of(all.filter(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_ok()).map(|def| {
        let report = Object::load(def)?;
        let described = report
            .parameters()
            .iter()
            .map(|p| json!({"name": p.name, "type": p.ty, "default": p.default, "label": p.label}));
        let has_table = report.clauses.blocks().iter().any(|block| matches!(block, Block::Table(_)));
        let formats = ["pdf", "xlsx", "csv", "html", "json"].into_iter().filter(|format| has_table || *format != "csv");
        Ok(vec![
            def.id.0.into(),
            schema_name(ctx, def.schema.0).map(str::to_string).into(),
            (&def.name).into(),
            find_title(&report).to_string().into(),
            Vec::from_iter(report.parameters().iter().map(ToString::to_string)).join(", ").into(),
            Value::json(&Vec::from_iter(described)),
            list_table_titles(&report).into(),
            Vec::from_iter(formats).into(),
            build_path(ctx, &build_address_name(ctx, def)).into(),
            role_name(ctx, def.owner.0).into_owned().into(),
            def.comment.clone().into(),
            report.find_folder().into(),
        ])
    }))
}
