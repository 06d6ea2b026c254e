//! `sys.charts`, `sys.dashboards`, and the parameters and panels of dashboards.

use std::collections::BTreeMap;

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::{role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::object::Object;
use sightline_context::object::filter::{BoundColumn, list_named_relations};
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_lifecycle::system::objects::{listed, visible};
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::{Source, Tile};
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TableId, ViewId};
use sightline_types::object_kind::ObjectKind;

pub(crate) const RELATIONS: &[SystemRelation] = &[
    SystemRelation::declare(Exposure::Nothing, CHARTS, charts, "Named charts."),
    SystemRelation::declare(Exposure::Nothing, DASHBOARDS, dashboards, "Dashboards."),
    SystemRelation::declare(
        Exposure::Nothing,
        PARAMETERS,
        build_parameters,
        "The parameters that dashboards show as controls.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        PANELS,
        build_panels,
        "The panels of dashboards, with their ON CLICK clauses.",
    ),
];

const CHARTS: &str = "15122\tsys\tcharts\tv
    chart_id:oid           The chart's OID.
    schema_name:name       The chart's schema.
    name:name              The chart's name.
    parameters:text        The parameter list, as SQL; empty if there is none.
    path:text              The URL path of its PNG image.
    owner:name             The role that owns it.
    comment:text           Its comment, or NULL.
    read_parameters:_text  The names of the parameters that its query uses.
    relations:jsonb        The relations by which a column filter can reach it, each with `schema` and `relation`.
    folder:text            The option `folder`, or NULL.";

fn charts(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Chart), &|chart, _| {
        let parameters = Vec::from_iter(chart.parameters().iter().map(ToString::to_string)).join(", ");
        let read = Vec::from_iter(chart.list_read_parameters()?.into_iter().map(str::to_string));
        let named = list_named_relations(ctx, &chart.def, &chart.parse_query()?)?;
        let relations = Vec::from_iter(named.into_iter().filter_map(|oid| describe_relation(ctx, oid)));
        Ok(row(ctx, &chart.def, parameters.into(), ".png")
            .into_iter()
            .chain([read.into(), Value::json(&relations), chart.find_folder().into()])
            .collect())
    })
}

fn describe_relation(ctx: &QueryContext, oid: u32) -> Option<BTreeMap<&str, &str>> {
    let catalog = &ctx.snapshot.catalog;
    let table = catalog.table(TableId(oid)).map(|table| (table.schema, &table.name));
    let (schema, name) = table.or_else(|| catalog.view(ViewId(oid)).map(|view| (view.schema, &view.name)))?;
    Some(BTreeMap::from([("schema", schema_name(ctx, schema.0)?), ("relation", name)]))
}

fn describe_column<'a>(ctx: &'a QueryContext, column: &BoundColumn<'a>) -> Option<BTreeMap<&'a str, &'a str>> {
    let mut described = describe_relation(ctx, column.oid)?;
    described.insert("column", &column.name.column);
    Some(described)
}

const DASHBOARDS: &str = "15123\tsys\tdashboards\tv
    dashboard_id:oid   The dashboard's OID.
    schema_name:name   The dashboard's schema.
    name:name          The dashboard's name.
    charts:_text       The names of the charts that it refers to.
    path:text          The URL path of its page.
    owner:name         The role that owns it.
    comment:text       Its comment, or NULL.
    title:text         The option `title`, or NULL.
    refresh:text       The interval of REFRESH EVERY, `on change`, or NULL.
    options:jsonb      The options of WITH, as an object.
    time_zone:text     The time zone stored with its definition.
    search_path:_text  The schemas in which its SQL resolves names.
    folder:text        The option `folder`, or NULL.";

fn dashboards(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Dashboard), &|dashboard, _| {
        let Object { def, clauses } = dashboard;
        let charts = def
            .named
            .iter()
            .filter_map(|oid| ctx.snapshot.catalog.object(ObjectId(*oid)))
            .filter(|chart| chart.kind == ObjectKind::Chart)
            .map(|chart| chart.name.clone());
        let refresh = if clauses.is_live { Some("on change".to_string()) } else { clauses.refresh.clone() };
        let options = clauses.options.iter().map(|(name, _)| (name, dashboard.option(name)));
        let own = [
            dashboard.option("title").map(str::to_string).into(),
            refresh.into(),
            Value::json(&BTreeMap::from_iter(options)),
            (&def.time_zone).into(),
            def.search_path.clone().into(),
            dashboard.find_folder().into(),
        ];
        Ok(row(ctx, def, Vec::from_iter(charts).into(), "").into_iter().chain(own).collect())
    })
}

const PARAMETERS: &str = "15620\tsys\tdashboard_parameters\tv
    dashboard_id:oid    The dashboard's OID.
    schema_name:name    The dashboard's schema.
    name:name           The dashboard's name.
    position:int4       The place in the parameter list, from 1.
    parameter:name      The parameter's name.
    type:text           Its SQL type.
    default_value:text  Its DEFAULT expression, or NULL.
    options:text        The OPTIONS query that lists its choices, or NULL.
    label:text          The LABEL of its control, or NULL.
    binding:text        `values` or `range` for a column filter, or NULL.
    columns:jsonb       The columns of a column filter, each with `schema`, `relation` and `column`; or NULL.";

fn build_parameters(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    list_parts(ctx, relation, |dashboard| {
        let filters = dashboard.list_column_filters(ctx).unwrap_or_default();
        let parameters = dashboard.parameters().iter().cloned().zip(1_u32..);
        let rows = parameters.map(|(own, position)| {
            let filter = filters.iter().find(|filter| filter.parameter.name == own.name);
            let columns = filter
                .map(|filter| Vec::from_iter(filter.columns.iter().filter_map(|column| describe_column(ctx, column))));
            vec![
                position.into(),
                own.name.into(),
                own.ty.into(),
                own.default.into(),
                own.options.into(),
                own.label.into(),
                own.binding.map(|binding| binding.kind.name()).into(),
                columns.map_or(Value::Null, |columns| Value::json(&columns)),
            ]
        });
        rows.collect()
    })
}

const PANELS: &str = "15621\tsys\tdashboard_panels\tv
    dashboard_id:oid   The dashboard's OID.
    schema_name:name   The dashboard's schema.
    name:name          The dashboard's name.
    row_number:int4    The panel's row, from 1.
    position:int4      Its place in the row, from 1.
    chart_id:oid       The OID of the chart that it shows; NULL for a text.
    chart_schema:name  The chart's schema.
    chart:name         The chart's name.
    width:int4         Its WIDTH in twelfths of the row; NULL if it shares the remainder.
    height:int4        The row's HEIGHT in pixels; NULL for the default.
    on_click:text      Its ON CLICK clauses as SQL, or NULL.
    text:text          The Markdown of a text, or NULL.
    tab:text           The name of the row's tab, or NULL.";

fn build_panels(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    // The stored names may be outdated.
    let find_name = |oid: u32| {
        let def = ctx.snapshot.catalog.object(ObjectId(oid));
        def.map(|def| sightline_session::chart::full_name(ctx, def)).unwrap_or_default()
    };
    list_parts(ctx, relation, |mut dashboard| {
        dashboard.clauses.references().into_iter().for_each(|(_, reference)| reference.name = find_name(reference.oid));
        let (Some(Source::Rows(rows)), mut panels) = (&dashboard.clauses.source, Vec::new()) else { return Vec::new() };
        for (row, row_number) in rows.iter().zip(1_u32..) {
            for ((tile, width), position) in row.list_tiles().into_iter().zip(1_u32..) {
                let (chart, clicks, text) = match tile {
                    Tile::Chart(n) => {
                        (Some(&row.charts[n].0), Vec::from_iter(row.list_clicks(n).map(ToString::to_string)), None)
                    }
                    Tile::Text(markdown) => (None, Vec::new(), Some(markdown.to_string())),
                };
                panels.push(vec![
                    row_number.into(),
                    position.into(),
                    chart.map(|chart| chart.oid).into(),
                    chart.and_then(|chart| chart.name.first()).into(),
                    chart.and_then(|chart| chart.name.last()).into(),
                    width.map(u64::cast_signed).into(),
                    row.height.map(u64::cast_signed).into(),
                    Some(clicks.join(" ")).filter(|clicks| !clicks.is_empty()).into(),
                    text.into(),
                    row.tab.clone().into(),
                ]);
            }
        }
        panels
    })
}

/// Several rows for each visible dashboard, each beginning with its OID, schema and name.
fn list_parts(
    ctx: &QueryContext,
    relation: &Relation,
    build: impl Fn(Object) -> Vec<Vec<Value>>,
) -> Result<RecordBatch> {
    let mut rows = Vec::new();
    for (def, _) in visible(ctx, Some(ObjectKind::Dashboard)) {
        let head: [Value; 3] =
            [def.id.0.into(), schema_name(ctx, def.schema.0).map(str::to_string).into(), (&def.name).into()];
        rows.extend(build(Object::load(def)?).into_iter().map(|part| Ok(head.iter().cloned().chain(part).collect())));
    }
    relation.of(rows)
}

fn row(ctx: &QueryContext, def: &ObjectDef, own: Value, ending: &str) -> Vec<Value> {
    let schema = schema_name(ctx, def.schema.0)
        .filter(|name| *name != "public")
        .map(|name| format!("{name}."))
        .unwrap_or_default();
    let (tenant, name) = (escape_name(&ctx.identity.tenant_name), escape_name(&format!("{schema}{}", def.name)));
    let path = format!("/{}s/{tenant}/{name}{ending}", def.kind.noun());
    vec![own, path.into(), role_name(ctx, def.owner.0).into_owned().into(), def.comment.clone().into()]
}

/// Percent-encodes characters that would end or alter a URL path. Non-ASCII characters stay readable: clients encode
/// them.
fn escape_name(name: &str) -> String {
    let is_plain = |c: char| !c.is_ascii() || c.is_ascii_alphanumeric() || "-._~".contains(c);
    name.chars().map(|c| if is_plain(c) { c.to_string() } else { format!("%{:02X}", u32::from(c)) }).collect()
}
