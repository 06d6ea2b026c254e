//! Webhook sources in `sys.sources` and in a dump.

use std::collections::BTreeMap;
use std::sync::Arc;

use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::objects::{qualify_name, role_name, schema_name};
use sightline_context::catalog::rows::Value;
use sightline_context::query::{self, QueryContext};
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::object::literal;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use super::{Setting, Source};
use crate::webhook::build_path;

/// Returns the rows of `sys.sources` for the webhook sources that the role may read.
///
/// # Errors
/// XX001 if a definition is damaged.
pub fn list_source_rows(ctx: &QueryContext) -> Result<Vec<Vec<Value>>> {
    let is_visible =
        |table: &Arc<TableDef>| authorize(&ctx.identity, Action::Read(&query::Relation::Table(table.clone()))).is_ok();
    let sources = Source::list(&ctx.snapshot.catalog)?.into_iter().filter(|(table, _)| is_visible(table));
    Ok(sources.map(|(table, source)| build_row(ctx, table, &source)).collect())
}

fn build_row(ctx: &QueryContext, table: &TableDef, source: &Source) -> Vec<Value> {
    let schema = schema_name(ctx, table.schema.0).unwrap_or_default();
    let options = source.options.iter().map(|(key, setting)| (key, write_setting(ctx, setting, str::to_string)));
    let columns = table.columns.iter().map(|c| BTreeMap::from([("name", c.name.clone()), ("type", c.ty.to_string())]));
    let readers = ctx.snapshot.catalog.needing(table.id.0);
    let pipelines = readers.filter(|def| def.kind == ObjectKind::Pipeline && def.reads.contains(&table.id.0));
    vec![
        table.id.0.into(),
        schema.to_string().into(),
        Value::from(&table.name),
        role_name(ctx, table.owner.0).into_owned().into(),
        source.source_type.name().into(),
        build_path(&ctx.identity.tenant_name, schema, &table.name).into(),
        Value::json(&options.collect::<BTreeMap<_, _>>()),
        table.retention_us.into(),
        table.created_at.into(),
        "json".into(),
        Value::json(&columns.collect::<Vec<_>>()),
        Value::Int(pipelines.count() as i64),
        write_definition(ctx, table, source).into(),
    ]
}

fn write_setting(ctx: &QueryContext, setting: &Setting, write_text: fn(&str) -> String) -> Option<String> {
    match setting {
        Setting::Text(text) => Some(write_text(text)),
        Setting::Secret(oid) => {
            let secret = ctx.snapshot.catalog.object(ObjectId(*oid))?;
            Some(format!("SECRET {}", qualify_name(ctx, secret.schema, &secret.name)))
        }
    }
}

/// The statements run last, when the tables and the secrets exist.
pub(super) fn list_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    if table.is_some() {
        return Ok(Vec::new());
    }
    let sources = Source::list(&ctx.snapshot.catalog)?.into_iter();
    let owned = sources.filter(|(table, _)| authorize(&ctx.identity, Action::ChangeTable(table)).is_ok());
    Ok(owned.map(|(table, source)| write_definition(ctx, table, &source).into()).collect())
}

fn write_definition(ctx: &QueryContext, table: &TableDef, source: &Source) -> String {
    let options = source.options.iter();
    let options =
        options.filter_map(|(key, setting)| Some(format!("{key} = {}", write_setting(ctx, setting, literal)?)));
    let (name, options) = (qualify_name(ctx, table.schema, &table.name), options.collect::<Vec<_>>().join(", "));
    format!("CREATE OR REPLACE SOURCE {name} TYPE {} WITH ({options})", source.source_type.name())
}
