//! Webhook sources. A source is a definition attached to a table, so it has the table's name, owner and privileges.
//! `sql/ingest/sources` registers the statements and `sys.sources`, and calls this module for webhooks.

pub(crate) mod statement;
pub(crate) mod system;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_context::catalog::dump::DumpStatements;
use sightline_context::query::QueryContext;
use sightline_context::registry::Registry;
use sightline_context::stored::{Stored, decode_value};
use sightline_session::hooks::BeforeDrop;
use sightline_storage::catalog::{TableDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TableId};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum SourceType {
    Webhook,
}

impl SourceType {
    fn parse(name: &str) -> Result<SourceType> {
        match name {
            "webhook" => Ok(SourceType::Webhook),
            _ => Err(Error::unsupported(format!("sources of type \"{name}\" are not supported"))
                .hint("The types are file, http, kafka and webhook.")),
        }
    }

    fn name(self) -> &'static str {
        match self {
            SourceType::Webhook => "webhook",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Setting {
    Text(String),
    /// The OID of a secret.
    Secret(u32),
}

/// Each type interprets its own options.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Source {
    #[serde(rename = "type")]
    pub(crate) source_type: SourceType,
    pub(crate) options: BTreeMap<String, Setting>,
}

impl Stored for Source {
    const KIND: &'static str = "source";
    const IS_RESTORED: bool = true;
}

impl Source {
    pub(crate) fn of_table(catalog: &TenantCatalog, table: &TableDef) -> Result<Option<Source>> {
        Source::find(&catalog.definitions, table.id.0, "")
    }

    fn list(catalog: &TenantCatalog) -> Result<Vec<(&Arc<TableDef>, Source)>> {
        let definitions = catalog.definitions.list_kind(Source::KIND);
        let attached =
            definitions.filter_map(|definition| Some((catalog.table(TableId(definition.subject))?, definition)));
        attached.map(|(table, definition)| Ok((table, decode_value(&definition.value)?))).collect()
    }
}

/// Whether a table stores the deliveries of a webhook source.
pub fn is_webhook_source(catalog: &TenantCatalog, table: &TableDef) -> bool {
    catalog.definitions.get(Source::KIND, table.id.0, "").is_some()
}

pub(crate) fn register(registry: &mut Registry) {
    registry.add(BeforeDrop(refuse_used_secrets));
    registry.add(DumpStatements(system::list_statements));
}

fn refuse_used_secrets(ctx: &Arc<QueryContext>, drops: &[Op]) -> Result<Vec<Op>> {
    let catalog = &ctx.snapshot.catalog;
    let is_dropped = |oid: u32| {
        drops.iter().any(|op| matches!(op, Op::DropObject(ObjectId(id)) | Op::DropTable(TableId(id)) if *id == oid))
    };
    for (table, source) in Source::list(catalog)?.iter().filter(|(table, _)| !is_dropped(table.id.0)) {
        for setting in source.options.values() {
            if let Setting::Secret(oid) = setting
                && let Some(secret) = catalog.object(ObjectId(*oid)).filter(|_| is_dropped(*oid))
            {
                let message = format!("cannot drop secret {} because other objects depend on it", secret.name);
                return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                    .detail(format!("source {} depends on secret {}", table.name, secret.name))
                    .hint("Drop the source, or give it another secret."));
            }
        }
    }
    Ok(Vec::new())
}
