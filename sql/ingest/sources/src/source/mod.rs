//! Sources that are read from a position. Such a source is a definition attached to a table without rows, so it has the
//! table's name, owner, columns and privileges. Webhook sources store their rows, and are in `sql/ingest/push`.

pub(crate) mod connection;
mod plugin;
mod scan;
mod statement;
mod system;
mod time_zone;

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_connectors::options::{OptionSpec, Options};
use sightline_connectors::stream::{SourceColumn, SourceSpec, SourceType};
use sightline_context::catalog::dump::DumpStatements;
use sightline_context::catalog::objects::qualify_name;
use sightline_context::external::ExternalRows;
use sightline_context::query::QueryContext;
use sightline_context::registry::Registry;
use sightline_context::stored::{Stored, decode_value};
use sightline_foreign::options::{Settings, list_secrets};
use sightline_formats::Plugin;
use sightline_routines::RoutineUsers;
use sightline_session::hooks::{BeforeDrop, FeatureStatements};
use sightline_storage::catalog::{TableDef, TableKind, TenantCatalog};
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::source::{ExecuteSource, SourceStatement};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TableId};

use self::plugin::Function;

const TYPES: [&str; 3] = ["file", "http", "kafka"];
/// The hidden columns of all types.
const HIDDEN_COLUMNS: [&str; 6] = ["_file", "_key", "_line", "_offset", "_partition", "_timestamp"];

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Source {
    #[serde(rename = "type")]
    source_type: String,
    /// The ids and paths of the columns in declared order, which formats without names depend on.
    columns: Vec<(u16, Option<String>)>,
    format: Option<String>,
    format_options: Settings,
    options: Settings,
    /// The OID of its format's function or of its reader. The name in the options may be outdated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    function: Option<u32>,
}

impl Stored for Source {
    const KIND: &'static str = "pulled source";
    const IS_RESTORED: bool = true;
}

impl Source {
    pub(crate) fn load(catalog: &TenantCatalog, table: &TableDef) -> Result<Source> {
        let missing = || Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a source", table.name));
        Source::find(&catalog.definitions, table.id.0, "")?.ok_or_else(missing)
    }

    fn list(catalog: &TenantCatalog) -> Result<Vec<(&Arc<TableDef>, Source)>> {
        let definitions = catalog.definitions.list_kind(Source::KIND);
        let attached = definitions.filter_map(|stored| Some((catalog.table(TableId(stored.subject))?, stored)));
        attached.map(|(table, stored)| Ok((table, decode_value(&stored.value)?))).collect()
    }

    /// Returns its type, which reads files with the privileges of the context's role.
    pub(crate) fn find_type(&self, ctx: &Arc<QueryContext>) -> Result<Arc<dyn SourceType>> {
        self.find_type_with(ctx, None)
    }

    /// As [`find_type`](Source::find_type). A type needs the source's function to check a definition, and to read.
    fn find_type_with(&self, ctx: &Arc<QueryContext>, function: Option<Arc<Function>>) -> Result<Arc<dyn SourceType>> {
        let plugin = function.map(|function| function as Arc<dyn Plugin>);
        match self.source_type.as_str() {
            "file" => Ok(crate::files::create_source_type(ctx, plugin)),
            "http" if let Some(plugin) = &plugin => Ok(Arc::new(sightline_rest::RestWithPlugin(plugin.clone()))),
            "http" => Ok(Arc::new(sightline_rest::Rest)),
            "kafka" => Ok(Arc::new(sightline_kafka::Kafka)),
            other => Err(Error::unsupported(format!("sources of type \"{other}\" are not supported"))),
        }
    }

    /// Whether a reader can start at a time.
    pub(crate) fn can_seek(&self) -> bool {
        self.source_type != "http"
    }

    /// Whether its chunks may have tombstones.
    pub(crate) fn has_tombstones(&self) -> bool {
        let options = sightline_foreign::options::mask_settings(&self.options);
        options.get("on_null").is_some_and(|action| action.eq_ignore_ascii_case("delete"))
    }

    /// The declared columns, followed by those that ALTER TABLE has added.
    fn list_columns(&self, table: &TableDef) -> Vec<SourceColumn> {
        let declared = table.columns.iter().filter(|column| !is_hidden(&column.name));
        let placed = declared.map(|column| (self.columns.iter().position(|(id, _)| *id == column.id.0), column));
        let mut placed = placed.collect::<Vec<_>>();
        placed.sort_by_key(|(at, _)| at.unwrap_or(usize::MAX));
        let described = placed.into_iter().map(|(at, column)| SourceColumn {
            name: column.name.clone(),
            ty: column.ty.clone(),
            path: at.and_then(|at| self.columns[at].1.clone()),
        });
        described.collect()
    }

    fn build_spec(&self, table: &TableDef, resolve: impl Fn(&Settings) -> Result<Options>) -> Result<SourceSpec> {
        Ok(SourceSpec {
            columns: self.list_columns(table),
            format: self.format.clone(),
            format_options: resolve(&self.format_options)?,
            options: resolve(&self.options)?,
        })
    }
}

pub(crate) fn register(registry: &mut Registry) {
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<SourceStatement>().is_some(),
        run: |session, statement| Box::pin(statement::run(session, statement)),
        columns: |_| None,
    });
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<ExecuteSource>().is_some(),
        run: |session, statement| Box::pin(scan::test_connection(session, statement)),
        columns: |_| Some(scan::list_test_columns()),
    });
    registry.add(ExternalRows { kind: TableKind::Source, open: scan::open_provider, is_hidden });
    registry.add(BeforeDrop(refuse_used_secrets));
    registry.add(RoutineUsers(plugin::list_users));
    registry.add(system::RELATION);
    registry.add(DumpStatements(system::list_statements));
}

fn list_options(source_type: &dyn SourceType) -> Vec<OptionSpec> {
    [source_type.list_options(), &[time_zone::OPTION, plugin::LIMIT_OPTION]].concat()
}

fn is_hidden(column: &str) -> bool {
    HIDDEN_COLUMNS.contains(&column)
}

/// Returns a table's name with its schema, as SQL.
pub(crate) fn qualify_table(ctx: &QueryContext, table: &TableDef) -> String {
    qualify_name(ctx, table.schema, &table.name)
}

fn refuse_used_secrets(ctx: &Arc<QueryContext>, drops: &[Op]) -> Result<Vec<Op>> {
    let catalog = &ctx.snapshot.catalog;
    let is_dropped = |oid: u32| {
        drops.iter().any(|op| matches!(op, Op::DropObject(ObjectId(id)) | Op::DropTable(TableId(id)) if *id == oid))
    };
    for (table, source) in Source::list(catalog)?.iter().filter(|(table, _)| !is_dropped(table.id.0)) {
        let used = list_secrets(&source.options).chain(list_secrets(&source.format_options));
        if let Some(secret) = used.filter(|oid| is_dropped(*oid)).find_map(|oid| catalog.object(ObjectId(oid))) {
            let message = format!("cannot drop secret {} because other objects depend on it", secret.name);
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                .detail(format!("source {} depends on secret {}", table.name, secret.name))
                .hint("Drop the source, or give it another secret."));
        }
    }
    Ok(Vec::new())
}
