//! Stored objects (alerts, schedules, segments, charts …): reading their clauses, finding them, and acting as their owner.

pub mod chart;
pub mod endpoint;
pub mod filter;
pub mod mailbox;
pub mod options;
pub mod report;

use std::sync::Arc;

use sightline_storage::catalog::{ObjectDef, TableDef, TenantCatalog};
use sightline_syntax::parser;
use sightline_syntax::parser::object::{Clauses, Source, stored};
use sightline_syntax::words::{ident, qualified_ident};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TableId};
use sightline_types::object_kind::ObjectKind;
use sightline_types::secret::Secret;

use self::options::OptionSpec;
use crate::authorize::{Action, authorize};
use crate::catalog::history::History;
use crate::dependencies::relations_of;
use crate::query::QueryContext;
use crate::registry::{self, ExtensionPoint};
use crate::resolve::TEMPORARY;
use crate::settings::{Settings, at_startup};

/// Why a restore has paused an object. It is stored.
pub const RESTORE_PAUSE_REASON: &str = "restored from a backup";

/// What the layers below the objects need to know of a kind. `register_kind` of `sightline-lifecycle` adds it.
pub struct KindTables {
    pub kind: ObjectKind,
    pub options: &'static [OptionSpec],
    /// The names that TYPE accepts, each with its own options.
    pub types: Vec<(&'static str, &'static [OptionSpec])>,
    pub histories: &'static [History],
}

impl ExtensionPoint for KindTables {}

impl KindTables {
    pub(crate) fn find(kind: ObjectKind) -> &'static KindTables {
        let found = registry::entries::<KindTables>().iter().find(|tables| tables.kind == kind);
        found.expect("every kind of object is registered")
    }
}

/// An object with its clauses read.
#[derive(Clone, Debug)]
pub struct Object {
    pub def: Arc<ObjectDef>,
    /// Without what the definition has fields for. Of what they name the OIDs hold, not the names.
    pub clauses: Clauses,
}

impl Object {
    /// Reads the clauses.
    ///
    /// # Errors
    /// 42601 if a later version has written them.
    pub fn load(def: &Arc<ObjectDef>) -> Result<Object> {
        let mut clauses = match def.kind {
            // In place of clauses it has its sealed value.
            ObjectKind::Secret => Clauses { source: Some(Source::Value(Secret::new(""))), ..Clauses::default() },
            kind => stored(kind, &def.clauses)?,
        };
        for ((_, reference), oid) in clauses.references().into_iter().zip(&def.named) {
            reference.oid = *oid;
        }
        Ok(Object { def: def.clone(), clauses })
    }

    /// The object with this OID.
    ///
    /// # Errors
    /// 42704.
    pub fn by_oid(catalog: &TenantCatalog, oid: u32) -> Result<Object> {
        let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("object with OID {oid} does not exist"));
        Object::load(catalog.object(ObjectId(oid)).ok_or_else(missing)?)
    }

    /// The table that ON names, itself or by an entity, and the columns that tell its rows apart, if that is known.
    pub fn entity(&self, catalog: &TenantCatalog) -> Result<Option<(Arc<TableDef>, Vec<String>)>> {
        let Some(on) = &self.clauses.on else { return Ok(None) };
        let Some(table) = catalog.table(TableId(on.oid)) else {
            return Object::by_oid(catalog, on.oid)?.entity(catalog);
        };
        let said = self.clauses.key.clone().filter(|key| key.iter().all(|column| table.column(column).is_some()));
        Ok(Some((table.clone(), said.unwrap_or_else(|| primary_key(table)))))
    }

    /// Refuses to run its query if a name in it has come to mean another relation.
    pub fn check_reads(&self, ctx: &QueryContext, query: &str) -> Result<()> {
        if relations_of(ctx, &parser::query(query)?).iter().all(|oid| self.def.reads.contains(oid)) {
            return Ok(());
        }
        let text = format!(
            "a name in the query of {} \"{}\" means another relation by now",
            self.def.kind.noun(),
            self.def.name
        );
        Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, text).hint("Use CREATE OR REPLACE, and name its schema."))
    }

    /// The columns of KEY.
    pub fn key(&self) -> &[String] {
        self.clauses.key.as_deref().unwrap_or_default()
    }

    /// The query that it is made of. That of a static segment has its columns, and no rows.
    pub fn query(&self, catalog: &TenantCatalog) -> Result<Option<String>> {
        if let (Some(table), Some(condition)) = (&self.clauses.data.table, &self.clauses.data.check) {
            let Some(table) = catalog.table(TableId(table.oid)) else { return Ok(None) };
            let schema = catalog.schema(table.schema).map_or("", |schema| &schema.name);
            return Ok(Some(format!("SELECT 1 FROM {} WHERE ({condition}\n)", qualified_ident(schema, &table.name))));
        }
        let predicate = match &self.clauses.source {
            Some(Source::Blocks(_)) => return Ok(None),
            Some(_) if self.def.kind.has_parameters() => return Ok(Some(self.unbound()?.to_string())),
            Some(Source::Query(query)) => return Ok(Some(query.clone())),
            Some(Source::Where(predicate)) => predicate,
            Some(Source::Static) => "false",
            Some(Source::Value(_) | Source::Random | Source::Rows(_)) | None => return Ok(None),
        };
        let Some((table, _)) = self.entity(catalog)? else { return Ok(None) };
        let schema = catalog.schema(table.schema).map_or("", |schema| &schema.name);
        let key = self.key().iter().map(|column| ident(column)).collect::<Vec<_>>().join(", ");
        Ok(Some(format!("SELECT {key} FROM {} WHERE ({predicate}\n)", qualified_ident(schema, &table.name))))
    }
}

/// The names of the columns of a table's primary key.
pub fn primary_key(table: &TableDef) -> Vec<String> {
    let columns = table.primary_key().and_then(|key| key.key_columns()).unwrap_or_default();
    columns.into_iter().filter_map(|id| table.column_by_id(id)).map(|column| column.name.clone()).collect()
}

/// The object with this name, looked for as relations are.
///
/// # Errors
/// 42704 if there is none, 42P01 if it would be a relation.
pub fn find(ctx: &QueryContext, kind: ObjectKind, name: &[String]) -> Result<Arc<ObjectDef>> {
    Ok(find_all(ctx, kind, name)?.remove(0))
}

/// As [`find`]; a template in all its locales. Never none.
pub fn find_all(ctx: &QueryContext, kind: ObjectKind, name: &[String]) -> Result<Vec<Arc<ObjectDef>>> {
    find_in(ctx, &ctx.search_path(), kind, name)
}

/// As [`find_all`], by another search path than the session's.
pub fn find_in(ctx: &QueryContext, path: &[String], kind: ObjectKind, name: &[String]) -> Result<Vec<Arc<ObjectDef>>> {
    let catalog = &ctx.snapshot.catalog;
    let (schemas, last) = match name {
        [name] => (path, name),
        [schema, name] => (std::slice::from_ref(schema), name),
        [tenant, schema, name] if *tenant == ctx.identity.tenant_name => (std::slice::from_ref(schema), name),
        _ => return Err(Error::new(SqlState::SYNTAX_ERROR, format!("improper qualified name: {}", name.join(".")))),
    };
    for schema in schemas.iter().filter_map(|schema| catalog.schemas.get(schema)) {
        let found = catalog.objects_named(kind, schema.id, last);
        if !found.is_empty() {
            authorize(&ctx.identity, Action::UseSchema(schema))?;
            return Ok(found.into_iter().cloned().collect());
        }
    }
    let code = if kind.is_relation() { SqlState::UNDEFINED_TABLE } else { SqlState::UNDEFINED_OBJECT };
    Err(Error::new(code, format!("{} \"{}\" does not exist", kind.noun(), name.join("."))))
}

/// The same statement in the name of an object's owner, and with the settings that the object was written for.
pub fn as_owner(ctx: &QueryContext, def: &ObjectDef) -> Result<Arc<QueryContext>> {
    // Nothing that the one who asks has SET decides what the owner's query answers.
    let mut settings = Settings::default();
    for (name, value) in ctx.database.engine.meta().tenant(ctx.identity.tenant).iter().flat_map(|def| &def.settings) {
        // As when a session opens: a value that is wrong by now keeps nobody out.
        let _taken = at_startup(&mut settings, name, value);
    }
    for name in [SCHEDULED_AT, LAST_SUCCESS_AT, RUN_ID].into_iter().filter(|_| ctx.identity.role == def.owner) {
        ctx.settings.get(name).map_or(Ok(()), |value| at_startup(&mut settings, name, value))?;
    }
    // But anybody may keep the work of their statement on one node.
    if ctx.settings.get("distributed_queries") == Some("off") {
        settings.force("distributed_queries", "off");
    }
    // Named last, the temporary tables of who asks hide none of those that the owner meant.
    let path = def.search_path.iter().cloned().chain([TEMPORARY.to_string()]).collect::<Vec<_>>();
    settings.set("search_path", Some(&path))?;
    settings.set("TimeZone", Some(std::slice::from_ref(&def.time_zone)))?;
    let (identity, settings) = (ctx.identity_of(def.owner)?, Arc::new(settings));
    Ok(Arc::new(QueryContext { identity, settings, ..ctx.with_snapshot(ctx.snapshot.clone(), None) }))
}

/// The settings in which a session knows which run it is: what `scheduled_at()` and its kin read.
pub const SCHEDULED_AT: &str = "sightline.scheduled_at";
pub const LAST_SUCCESS_AT: &str = "sightline.last_success_at";
pub const RUN_ID: &str = "sightline.run_id";
