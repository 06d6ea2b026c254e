//! `sys.sources`, and sources in a dump.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::RecordBatch;
use serde_json::json;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::objects::{role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::query::{self, QueryContext};
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_foreign::options::{Settings, write_setting};
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::object::literal;
use sightline_types::error::Result;
use sightline_types::keywords::quote_ident;
use sightline_types::object_kind::ObjectKind;

use super::{Source, qualify_table};

pub(super) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15320\tsys\tsources\tv
    source_id:oid           The source's OID.
    schema_name:name        The source's schema.
    name:name               The source's name.
    owner:name              The role that owns it.
    type:text               Its TYPE, such as `webhook` or `kafka`.
    path:text               The URL path of a webhook; NULL for other types.
    options:jsonb           The options of WITH, as an object.
    retention:interval      How long a webhook's rows are retained; NULL for other types.
    created_at:timestamptz  When the source was created.
    format:text             Its FORMAT, if it has one; `json` for a webhook.
    columns:jsonb           An array of objects with `name`, `type` and, except for webhooks, `path`.
    pipelines:int8          The number of pipelines that read it.
    definition:text         The CREATE statement.",
    build,
    "The sources that the role may read. `path` is the URL path of a webhook. A secret is shown by its name.",
);

fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = sightline_push::list_source_rows(ctx)?;
    for (table, source) in list_sources(ctx)? {
        if authorize(&ctx.identity, Action::Read(&query::Relation::Table(table.clone()))).is_ok() {
            rows.push(build_row(ctx, table, &source));
        }
    }
    relation.of(rows.into_iter().map(Ok))
}

fn list_sources(ctx: &QueryContext) -> Result<Vec<(&Arc<TableDef>, Source)>> {
    let mut sources = Source::list(&ctx.snapshot.catalog)?;
    sources.iter_mut().try_for_each(|(_, source)| source.update_function_name(&ctx.snapshot.catalog))?;
    Ok(sources)
}

fn build_row(ctx: &QueryContext, table: &TableDef, source: &Source) -> Vec<Value> {
    let options = source.options.iter().map(|(key, setting)| (key, write_setting(ctx, setting, str::to_string)));
    let columns = source.list_columns(table).into_iter();
    let columns =
        columns.map(|column| json!({"name": column.name, "type": column.ty.to_string(), "path": column.path}));
    let readers = ctx.snapshot.catalog.needing(table.id.0);
    let pipelines = readers.filter(|def| def.kind == ObjectKind::Pipeline && def.reads.contains(&table.id.0));
    vec![
        table.id.0.into(),
        schema_name(ctx, table.schema.0).map(str::to_string).into(),
        Value::from(&table.name),
        role_name(ctx, table.owner.0).into_owned().into(),
        Value::from(&source.source_type),
        Value::Null,
        Value::json(&options.collect::<BTreeMap<_, _>>()),
        Value::Null,
        table.created_at.into(),
        source.format.clone().into(),
        Value::json(&columns.collect::<Vec<_>>()),
        Value::Int(pipelines.count() as i64),
        write_definition(ctx, table, source).into(),
    ]
}

/// The statements run last, when the tables and the secrets exist.
pub(super) fn list_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    if table.is_some() {
        return Ok(Vec::new());
    }
    let sources = list_sources(ctx)?.into_iter();
    let owned = sources.filter(|(table, _)| authorize(&ctx.identity, Action::ChangeTable(table)).is_ok());
    Ok(owned.map(|(table, source)| write_definition(ctx, table, &source).into()).collect())
}

fn write_definition(ctx: &QueryContext, table: &TableDef, source: &Source) -> String {
    let columns = source.list_columns(table).into_iter().map(|column| {
        let path = column.path.map(|path| format!(" FROM {}", literal(&path))).unwrap_or_default();
        format!("{} {}{path}", quote_ident(&column.name), column.ty)
    });
    let (name, columns) = (qualify_table(ctx, table), columns.collect::<Vec<_>>().join(", "));
    let mut text = format!("CREATE OR REPLACE SOURCE {name} ({columns}) TYPE {}", source.source_type);
    if let Some(format) = &source.format {
        text += &format!(" FORMAT {format}{}", write_options(ctx, " ", &source.format_options));
    }
    text + &write_options(ctx, " WITH ", &source.options)
}

fn write_options(ctx: &QueryContext, prefix: &str, settings: &Settings) -> String {
    let options =
        settings.iter().filter_map(|(key, value)| Some(format!("{key} = {}", write_setting(ctx, value, literal)?)));
    if settings.is_empty() { String::new() } else { format!("{prefix}({})", options.collect::<Vec<_>>().join(", ")) }
}
