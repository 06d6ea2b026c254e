//! Entities: a table with the key and the contacts of the people or things that segments consist of.

use std::sync::Arc;

use futures::future::BoxFuture;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_lifecycle::kind::{BASE_LEVEL, Change, KindSpec, ObjectHandler, RestorePause, require_clause};
use sightline_lifecycle::statement::references::{TABLE_REFERENCE, resolve_readable_table, resolve_reference};
use sightline_session::session::Session;
use sightline_storage::catalog::{CONSENTS, ObjectDef, TenantCatalog};
use sightline_syntax::parser::object::{Clauses, Name};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType::{BigInt, Boolean, Text, TimestampTz};

/// How an error names the clause.
pub(crate) const KEY_CLAUSE: &str = "KEY, or ON a table with a primary key";

/// What each person has consented to, in the order of the changes. `sightline-campaigns` writes it.
pub static CONSENT_LOG: HiddenTable = HiddenTable::of_records(
    CONSENTS,
    &[
        ("entity_key", Text),
        ("purpose", Text),
        ("granted", Boolean),
        ("seq", BigInt),
        ("changed_at", TimestampTz),
        ("changed_by", Text),
        ("source", Text),
    ],
);

/// The addresses that have bounced or unsubscribed, as digests. `sightline-campaigns` writes it.
pub static SUPPRESSIONS: HiddenTable = HiddenTable::of_records(
    "suppressions",
    &[
        ("address_sha256", Text),
        ("purpose", Text),
        ("suppressed", Boolean),
        ("seq", BigInt),
        ("consent_seq", BigInt),
        ("changed_at", TimestampTz),
        ("source", Text),
    ],
);

static HIDDEN_TABLES: [&HiddenTable; 2] = [&CONSENT_LOG, &SUPPRESSIONS];

pub(crate) struct EntityHandler;

impl ObjectHandler for EntityHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Entity,
            options: &[],
            histories: &[],
            hidden_tables: &HIDDEN_TABLES,
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, ctx: &QueryContext, object: &mut Object) -> Result<()> {
        inherit_key(&ctx.snapshot.catalog, object)?;
        let (table, _) = require_clause(object.entity(&ctx.snapshot.catalog)?, ObjectKind::Entity, "ON")?;
        let Clauses { key, contact, locale, zone, .. } = &object.clauses;
        let key = require_clause(key.as_ref(), ObjectKind::Entity, KEY_CLAUSE)?;
        let contacts = contact.iter().flatten().map(|(_, column)| column);
        let mut columns = key.iter().chain(contacts).chain(locale).chain(zone);
        let Some(missing) = columns.find(|column| table.column(column).is_none()) else { return Ok(()) };
        let message = format!("column \"{missing}\" of relation \"{}\" does not exist", table.name);
        Err(Error::new(SqlState::UNDEFINED_COLUMN, message))
    }

    fn find_feature_level(&self, _: &Object) -> u32 {
        BASE_LEVEL
    }

    fn export_state(&self, _: &QueryContext, _: &Object) -> Result<DumpedState> {
        Ok(DumpedState::default())
    }

    fn import_state(&self, _: &mut Session, _: &Restored<'_>) -> Result<()> {
        Ok(())
    }

    fn find_personal_data(&self, def: &Arc<ObjectDef>) -> Result<PersonalData> {
        Ok(PersonalData::KeyedBy(def.id))
    }

    /// Its ON names a table, even if an entity has the same name.
    fn resolve_reference(&self, ctx: &QueryContext, wanted: ObjectKind, name: &Name) -> Result<u32> {
        if wanted == TABLE_REFERENCE { resolve_readable_table(ctx, name) } else { resolve_reference(ctx, wanted, name) }
    }

    fn after_define<'a>(&self, session: &'a mut Session, change: Change<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(std::future::ready(check_consent_log(session, change)))
    }
}

/// Without KEY, an object has the key of the entity or table that its ON names.
pub(crate) fn inherit_key(catalog: &TenantCatalog, object: &mut Object) -> Result<()> {
    let inherited = object.entity(catalog)?.map(|(_, key)| key).filter(|key| !key.is_empty());
    object.clauses.key = object.clauses.key.take().or(inherited);
    Ok(())
}

/// Whether two versions of an object have the same ON and KEY. If not, a stored key would come to mean somebody else.
pub fn has_same_keys(old: &Object, new: &Object) -> bool {
    let find_on = |object: &Object| object.clauses.on.as_ref().map(|on| on.oid);
    find_on(old) == find_on(new) && old.clauses.key == new.clauses.key
}

fn check_consent_log(session: &mut Session, Change { object, old, .. }: Change<'_>) -> Result<()> {
    if old.is_none_or(|old| has_same_keys(old, object))
        || CONSENT_LOG.count_rows(&session.context()?.snapshot, &object.def) == 0
    {
        return Ok(());
    }
    let message = format!("cannot change the table or key of entity {} because it has a consent log", object.def.name);
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .hint("Create another entity, and copy the consents from sys.consents with sys.set_consent."))
}
