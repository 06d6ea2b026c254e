//! What objects do: alerts are evaluated ([`alert`]), segments and materialized views refreshed (`refresh`), notifications queued and
//! worded ([`outbox`], [`template`]). Each answers operations for one transaction, so that state, history and outbox change together.
//!
//! How objects are defined is in `statement/object`; when they run, and all that touches a socket, is in `server/src/jobs`.

pub mod alert;
pub mod options;
pub mod outbox;
pub(crate) mod refresh;
pub mod samples;
pub mod secret;
pub mod template;

use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;
use sightline_storage::catalog::{ObjectDef, ObjectKind, TableDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_storage::engine::TenantSnapshot;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::{ObjectId, TableId};
use sightline_storage::records::{Record, RecordKey, RecordKind};
use sightline_storage::secret::Secret;

use crate::authorize::{Action, authorize};
use crate::parser::object::{Clauses, Source, stored};
use crate::plan::{QueryContext, TEMPORARY};
use crate::settings::Settings;
use crate::statement::query::relations_of;
use crate::statement::set::at_startup;
pub(crate) use crate::words::{ident, name_of};
use crate::work::{LAST_SUCCESS_AT, RUN_ID, SCHEDULED_AT};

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
    pub(crate) fn by_oid(catalog: &TenantCatalog, oid: u32) -> Result<Object> {
        let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("object with OID {oid} does not exist"));
        Object::load(catalog.object(ObjectId(oid)).ok_or_else(missing)?)
    }

    /// The table that ON names, itself or by an entity, and the columns that tell its rows apart, if that is known.
    pub(crate) fn entity(&self, catalog: &TenantCatalog) -> Result<Option<(Arc<TableDef>, Vec<String>)>> {
        let Some(on) = &self.clauses.on else { return Ok(None) };
        let Some(table) = catalog.table(TableId(on.oid)) else {
            return Object::by_oid(catalog, on.oid)?.entity(catalog);
        };
        let said = self.clauses.key.clone().filter(|key| key.iter().all(|column| table.column(column).is_some()));
        Ok(Some((table.clone(), said.unwrap_or_else(|| primary_key(table)))))
    }

    /// Refuses to run its query if a name in it has come to mean another relation.
    pub(crate) fn check_reads(&self, ctx: &QueryContext, query: &str) -> Result<()> {
        if relations_of(ctx, &crate::parser::query(query)?).iter().all(|oid| self.def.reads.contains(oid)) {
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
    pub(crate) fn key(&self) -> &[String] {
        self.clauses.key.as_deref().unwrap_or_default()
    }

    /// The query that it is made of. That of a static segment has its columns, and no rows.
    pub(crate) fn query(&self, catalog: &TenantCatalog) -> Result<Option<String>> {
        let predicate = match &self.clauses.source {
            Some(_) if self.def.kind == ObjectKind::Chart => return Ok(Some(self.unbound()?.to_string())),
            Some(Source::Query(query)) => return Ok(Some(query.clone())),
            Some(Source::Where(predicate)) => predicate,
            Some(Source::Static) => "false",
            Some(Source::Value(_) | Source::Rows(_)) | None => return Ok(None),
        };
        let Some((table, _)) = self.entity(catalog)? else { return Ok(None) };
        let schema = catalog.schema(table.schema).map_or("", |schema| &schema.name);
        let key = self.key().iter().map(|column| ident(column)).collect::<Vec<_>>().join(", ");
        Ok(Some(format!("SELECT {key} FROM {}.{} WHERE ({predicate}\n)", ident(schema), ident(&table.name))))
    }
}

/// The names of the columns of a table's primary key.
pub(crate) fn primary_key(table: &TableDef) -> Vec<String> {
    let columns = table.primary_key().and_then(|key| key.key_columns()).unwrap_or_default();
    columns.into_iter().filter_map(|id| table.column_by_id(id)).map(|column| column.name.clone()).collect()
}

/// The object with this name, looked for as relations are.
///
/// # Errors
/// 42704 if there is none, 42P01 if it would be a relation.
pub(crate) fn find(ctx: &QueryContext, kind: ObjectKind, name: &[String]) -> Result<Arc<ObjectDef>> {
    Ok(find_all(ctx, kind, name)?.remove(0))
}

/// As [`find`]; a template in all its locales. Never none.
pub(crate) fn find_all(ctx: &QueryContext, kind: ObjectKind, name: &[String]) -> Result<Vec<Arc<ObjectDef>>> {
    find_in(ctx, &ctx.search_path(), kind, name)
}

/// As [`find_all`], by another search path than the session's.
pub(crate) fn find_in(
    ctx: &QueryContext,
    path: &[String],
    kind: ObjectKind,
    name: &[String],
) -> Result<Vec<Arc<ObjectDef>>> {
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
pub(crate) fn as_owner(ctx: &QueryContext, def: &ObjectDef) -> Result<Arc<QueryContext>> {
    // Nothing that the one who asks has SET decides what the owner's query answers.
    let mut settings = Settings::default();
    for (name, value) in ctx.database.engine.meta().tenant(ctx.identity.tenant).iter().flat_map(|def| &def.settings) {
        // As when a session opens: a value that is wrong by now keeps nobody out.
        let _taken = at_startup(&mut settings, name, value);
    }
    for name in [SCHEDULED_AT, LAST_SUCCESS_AT, RUN_ID].into_iter().filter(|_| ctx.identity.role == def.owner) {
        ctx.settings.get(name).map_or(Ok(()), |value| at_startup(&mut settings, name, value))?;
    }
    // Named last, the temporary tables of who asks hide none of those that the owner meant.
    let path = def.search_path.iter().cloned().chain([TEMPORARY.to_string()]).collect::<Vec<_>>();
    settings.set("search_path", Some(&path))?;
    settings.set("TimeZone", Some(std::slice::from_ref(&def.time_zone)))?;
    let (identity, settings) = (ctx.identity_of(def.owner)?, Arc::new(settings));
    Ok(Arc::new(QueryContext { identity, settings, ..ctx.looking_at(ctx.snapshot.clone(), None) }))
}

/// Where an object stands; none before its first run.
pub(crate) fn state<T: DeserializeOwned>(snapshot: &TenantSnapshot, object: ObjectId) -> Result<Option<T>> {
    snapshot.records.get(&RecordKey::first(RecordKind::State, object)).map(decoded).transpose()
}

/// The operation that notes where an object stands, unless somebody else has since the snapshot.
pub(crate) fn put_state(snapshot: &TenantSnapshot, object: ObjectId, state: &impl Serialize) -> Op {
    put(snapshot, RecordKey::first(RecordKind::State, object), state)
}

/// Records are JSON: fields may be added if they have a default, and are never renamed.
pub(crate) fn decoded<T: DeserializeOwned>(record: &Record) -> Result<T> {
    serde_json::from_slice(&record.value)
        .map_err(|e| Error::new(SqlState::DATA_CORRUPTED, "a record of an object cannot be read").source(e))
}

pub(crate) fn put(snapshot: &TenantSnapshot, key: RecordKey, value: &impl Serialize) -> Op {
    let value = serde_json::to_vec(value).expect("keys of maps are strings");
    Op::PutRecord(snapshot.records.change(key, Some(value.into())))
}

pub(crate) fn remove(snapshot: &TenantSnapshot, key: &RecordKey) -> Op {
    Op::PutRecord(snapshot.records.change(key.clone(), None))
}

/// An id that is the same wherever and whenever it is made of the same: 128 bits in hex.
pub(crate) fn identity(of: &impl Serialize) -> String {
    digest(&serde_json::to_vec(of).expect("keys of maps are strings"))
}

/// The same of bytes.
pub(crate) fn digest(bytes: &[u8]) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, bytes);
    digest.as_ref()[..16].iter().map(|byte| format!("{byte:02x}")).collect()
}
