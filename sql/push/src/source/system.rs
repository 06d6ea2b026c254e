//! `sys.sources`, and sources in a dump.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::objects::{role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::query::{self, QueryContext};
use sightline_context::registry::SystemRelation;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::object::literal;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, SchemaId};
use sightline_types::keywords::quote_ident;

use super::{Setting, Source};
use crate::webhook::build_path;

pub(super) const RELATION: SystemRelation = SystemRelation::new(
    "15320\tsys\tsources\tv\tsource_id:oid schema_name:name name:name owner:name type:text path:text options:jsonb \
     retention:interval created_at:timestamptz",
    build,
    "The sources that the role may read, with the URL path that each receives at. A secret is shown by its name.",
);

fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let is_visible =
        |table: &Arc<TableDef>| authorize(&ctx.identity, Action::Read(&query::Relation::Table(table.clone()))).is_ok();
    let sources = Source::list(&ctx.snapshot.catalog)?.into_iter().filter(|(table, _)| is_visible(table));
    relation.of(sources.map(|(table, source)| Ok(build_row(ctx, table, &source))))
}

fn build_row(ctx: &QueryContext, table: &TableDef, source: &Source) -> Vec<Value> {
    let schema = schema_name(ctx, table.schema.0).unwrap_or_default();
    let options = source.options.iter().map(|(key, setting)| (key, write_setting(ctx, setting, str::to_string)));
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
    ]
}

fn qualify(ctx: &QueryContext, schema: SchemaId, name: &str) -> String {
    format!("{}.{}", quote_ident(schema_name(ctx, schema.0).unwrap_or_default()), quote_ident(name))
}

fn write_setting(ctx: &QueryContext, setting: &Setting, write_text: fn(&str) -> String) -> Option<String> {
    match setting {
        Setting::Text(text) => Some(write_text(text)),
        Setting::Secret(oid) => {
            let secret = ctx.snapshot.catalog.object(ObjectId(*oid))?;
            Some(format!("SECRET {}", qualify(ctx, secret.schema, &secret.name)))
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
    let write = |(table, source): (&Arc<TableDef>, Source)| {
        let options = source.options.iter();
        let options =
            options.filter_map(|(key, setting)| Some(format!("{key} = {}", write_setting(ctx, setting, literal)?)));
        let (name, options) = (qualify(ctx, table.schema, &table.name), options.collect::<Vec<_>>().join(", "));
        format!("CREATE OR REPLACE SOURCE {name} TYPE {} WITH ({options})", source.source_type.name()).into()
    };
    Ok(owned.map(write).collect())
}
