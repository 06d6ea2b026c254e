//! The consent log of an entity.
//!
//! An entry's `seq` is the length of the log when it was written, so the order does not depend on any node's clock. For
//! that reason ERASE sets the key of an entry to NULL instead of deleting it.
//!
//! Writers do not conflict, so concurrent entries can have the same `seq`. [`IS_GRANTED`] breaks the tie with the
//! lowest bit of its maximum, which is set for a withdrawal.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::protect::is_protected;
use sightline_context::query::QueryContext;
use sightline_lifecycle::erasure::links;
use sightline_segments::entity::CONSENT_LOG;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::literal;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::privileges::denied;
use sightline_types::sql_type::SqlType;

use crate::campaign::{Campaign, Entity};
use crate::query::{Table, commit_entries, provide_keys, read_rows};

/// An aggregate over entries: whether the newest grants consent. Of concurrent entries, a withdrawal wins.
pub(crate) const IS_GRANTED: &str = "max(seq * 2 + CASE WHEN granted THEN 0 ELSE 1 END) % 2 = 0";

#[derive(Debug)]
pub(crate) struct ConsentEntry {
    pub(crate) key: String,
    pub(crate) purpose: String,
    pub(crate) is_granted: bool,
}

/// Checks that the session's role may read an entity's log, or change it.
pub(crate) fn authorize_consent(ctx: &QueryContext, entity: &Entity, changes: bool) -> Result<Allowed> {
    let table = &entity.table;
    let key = Vec::from_iter(table.column(&entity.key).map(|column| column.id));
    if is_protected(ctx, table) {
        return Err(denied("the consent log of entity", &entity.object.def.name)
            .detail("Row policies and masks of its table do not apply to the log."));
    }
    authorize(
        &ctx.identity,
        if changes { Action::UpdateColumns(table, &key) } else { Action::ReadColumns(table, &key) },
    )
}

/// A key in the form that a cast of the entity's key to text has.
pub(crate) fn normalize_key(entity: &Entity, text: &str) -> Result<String> {
    let normalized = match entity.key_type {
        SqlType::Text => Some(text.to_string()),
        SqlType::Uuid => uuid::Uuid::try_parse(text.trim()).ok().map(|key| key.to_string()),
        _ => text.trim().parse::<i64>().ok().map(|key| key.to_string()),
    };
    normalized.ok_or_else(|| {
        let message = format!("invalid input syntax for type {}: \"{text}\"", entity.key_type);
        Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
    })
}

/// The consent of those keys that have an entry for a purpose.
pub(crate) async fn read_consents(
    ctx: &Arc<QueryContext>,
    entity: &ObjectDef,
    purpose: &str,
    keys: &HashSet<String>,
) -> Result<HashMap<String, bool>> {
    let Some(log) = CONSENT_LOG.find(&ctx.snapshot.catalog, entity).cloned().map(Table) else {
        return Ok(HashMap::new());
    };
    let (ctx, is_wanted) = provide_keys(ctx, keys)?;
    let (log, purpose) = (log.name(), literal(purpose));
    let sql =
        format!("SELECT entity_key, {IS_GRANTED} FROM {log} WHERE purpose = {purpose} AND {is_wanted} GROUP BY 1");
    let rows = Box::pin(read_rows(&ctx, &sql)).await?;
    Ok(rows.iter().filter_map(|row| Some((row[0].text()?.to_string(), row[1].bool()?))).collect())
}

/// Those of the keys that a campaign may send to.
pub(crate) async fn list_permitted(
    ctx: &Arc<QueryContext>,
    campaign: &Campaign,
    mut keys: HashSet<String>,
) -> Result<HashSet<String>> {
    let consents = read_consents(ctx, &campaign.entity.object.def, campaign.purpose(), &keys).await?;
    let is_opt_out = campaign.object.says("consent", "opt_out");
    keys.retain(|key| consents.get(key).copied().unwrap_or(is_opt_out));
    // ERASE removes a withdrawal with all other entries, so it counts as one until there is a new entry.
    let unasked = Vec::from_iter(keys.iter().filter(|key| !consents.contains_key(*key)).cloned());
    let Entity { table, key, .. } = &campaign.entity;
    if let Some(column) = table.column(key).filter(|_| !unasked.is_empty()) {
        let erased = (links::get().erased_keys)(ctx, table, column.id, &unasked).await?;
        for (key, _) in unasked.iter().zip(erased).filter(|(_, is_erased)| *is_erased) {
            keys.remove(key);
        }
    }
    Ok(keys)
}

/// Appends entries in a transaction of their own. `author` is none for the entity itself.
pub(crate) async fn append_consents(
    session: &mut Session,
    entity: &ObjectDef,
    entries: &[ConsentEntry],
    author: Option<&String>,
) -> Result<()> {
    commit_entries(session, &|session| push_entries(session, entity, entries, author)).await
}

fn push_entries(
    session: &mut Session,
    entity: &ObjectDef,
    entries: &[ConsentEntry],
    author: Option<&String>,
) -> Result<()> {
    let ctx = session.context()?;
    if ctx.snapshot.catalog.object(entity.id).is_none() {
        return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("entity \"{}\" does not exist", entity.name))
            .hint("Consent is stored in a transaction of its own. Commit CREATE ENTITY first."));
    }
    session.transaction().push(Vec::from_iter(CONSENT_LOG.create(&ctx, entity)?), 0, None)?;
    // A new context, which has the log if it was just created.
    let ctx = session.context()?;
    let (first, source) =
        (CONSENT_LOG.count_rows(&ctx.snapshot, entity).cast_signed(), author.map_or("unsubscribe", |_| "sql"));
    let rows = entries.iter().zip(first..).map(|(entry, seq)| {
        let (key, purpose) = ((&entry.key).into(), (&entry.purpose).into());
        vec![key, purpose, entry.is_granted.into(), seq.into(), ctx.now_us.into(), author.into(), source.into()]
    });
    let append = Table::find(&ctx, &CONSENT_LOG, entity)?.append(rows.collect())?;
    session.transaction().push(Vec::from_iter(append), 0, None)
}
