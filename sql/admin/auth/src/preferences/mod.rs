//! What one person stores for themselves, such as the console's favourites: `CALL sys.set_preference` and `sys.preferences`.
//!
//! Each is a record named `preference:role:user:name`, where the user is empty unless the role is shared. A name that
//! ends in `@oid:N` is about that object, and follows it through a dump. Once the object is dropped, it is hidden, and the person's
//! next change removes it.

mod dump;

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::RecordBatch;
use serde::{Deserialize, Serialize};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::relation::Relation;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, Registry, SystemRelation};
use sightline_context::stored::{decode_value, encode_value};
use sightline_context::user::find_user_id;
use sightline_session::answer::Answer;
use sightline_session::hooks::FeatureStatements;
use sightline_session::session::Session;
use sightline_session::statement::done;
use sightline_storage::catalog::TenantCatalog;
use sightline_storage::catalog::level::DELIVERIES_LEVEL;
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind, Records};
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::preference::SetPreference;
use sightline_types::codec::json;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, RoleId, TableId, ViewId};

use crate::realm::Realm;

const PREFIX: &str = "preference:";
const OBJECT_MARK: &str = "@oid:";
const NAME_CHARS_MAX: usize = 200;
const VALUE_BYTES_MAX: usize = 64 << 10;
/// The most entries and bytes. Records are held in memory.
const PERSON_MAX: (usize, usize) = (1000, 1 << 20);
const TENANT_MAX: (usize, usize) = (100_000, 64 << 20);

const SHAPE: &str = "15925\tsys\tpreferences\tv
    name:text               The name that `sys.set_preference` was given.
    value:jsonb             Its value.
    updated_at:timestamptz  When it was last set.";

/// The new values of records by their names. None removes one.
type Changes = BTreeMap<String, Option<Vec<u8>>>;

#[derive(Serialize, Deserialize)]
struct Preference {
    /// The text of a `jsonb`, which keeps long numbers exact.
    value: String,
    updated_us: i64,
}

pub(crate) fn register(registry: &mut Registry) {
    let description = "The caller's own [preferences](console.md#what-is-stored-for-you).";
    registry.add(SystemRelation::declare(Exposure::Nothing, SHAPE, build_rows, description));
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<SetPreference>().is_some(),
        run: |session, statement| Box::pin(async move { set_preference(session, statement) }),
        columns: |_| None,
    });
    dump::register(registry);
}

fn make_key(name: String) -> RecordKey {
    RecordKey { kind: RecordKind::State, object: ObjectId(0), name }
}

/// The role that logged in counts, so that neither SET ROLE nor a function of another owner shows somebody else's.
fn make_own_prefix(ctx: &QueryContext) -> String {
    let user = find_user_id(&ctx.snapshot.catalog, ctx.login()).unwrap_or_default();
    make_prefix(ctx.limits.0.info.role, &user)
}

fn make_prefix(role: RoleId, user: &str) -> String {
    format!("{PREFIX}{}:{user}:", role.0)
}

fn build_rows(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let prefix = make_own_prefix(ctx);
    let own = ctx.snapshot.records.list_prefixed(make_key(prefix.clone()));
    relation.of(own.filter(|(key, _)| find_missing_object(&ctx.snapshot.catalog, &key.name).is_none()).map(
        |(key, record)| {
            let Preference { value, updated_us } = decode_value(&record.value)?;
            Ok(vec![key.name[prefix.len()..].to_string().into(), value.into(), updated_us.into()])
        },
    ))
}

fn refuse(message: String) -> Error {
    Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
}

/// Splits a name that ends in the OID of an object into its start and that OID.
fn split_object(name: &str) -> Option<(&str, u32)> {
    let (start, oid) = name.rsplit_once(OBJECT_MARK)?;
    Some((start, oid.parse().ok()?))
}

fn exists(catalog: &TenantCatalog, oid: u32) -> bool {
    catalog.object(ObjectId(oid)).is_some()
        || catalog.table(TableId(oid)).is_some()
        || catalog.view(ViewId(oid)).is_some()
}

/// The OID in a name, if nothing has it.
fn find_missing_object(catalog: &TenantCatalog, name: &str) -> Option<u32> {
    split_object(name).map(|(_, oid)| oid).filter(|oid| !exists(catalog, *oid))
}

/// # Errors
/// 22023, 54000.
fn check_name(name: &str) -> Result<()> {
    if name.is_empty() {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "a preference needs a name"));
    }
    if name.chars().count() > NAME_CHARS_MAX {
        return Err(refuse(format!("the name of a preference can have at most {NAME_CHARS_MAX} characters")));
    }
    Ok(())
}

/// Checks that the records with a prefix stay within the limits after the changes.
fn check_room(records: &Records, prefix: &str, changes: &Changes, owner: &str, max: (usize, usize)) -> Result<()> {
    let kept = records.list_prefixed(make_key(prefix.to_string())).filter(|(key, _)| !changes.contains_key(&key.name));
    let changed = changes.range(prefix.to_string()..).take_while(|(name, _)| name.starts_with(prefix));
    let sizes =
        kept.map(|(_, record)| record.value.len()).chain(changed.filter_map(|(_, new)| Some(new.as_ref()?.len())));
    let (count, bytes) = sizes.fold((0, 0), |(count, bytes), size| (count + 1, bytes + size));
    if count > max.0 || bytes > max.1 {
        let message = format!("a {owner} can have at most {} preferences, of {} MiB in all", max.0, max.1 >> 20);
        return Err(refuse(message).hint("Remove some by setting them to NULL."));
    }
    Ok(())
}

/// Applies changes to the preferences of the people with these prefixes.
fn store(session: &mut Session, ctx: &QueryContext, people: &BTreeSet<String>, changes: Changes) -> Result<()> {
    ctx.meta.require_level(DELIVERIES_LEVEL)?;
    let records = &ctx.snapshot.records;
    if changes.values().any(Option::is_some) {
        people.iter().try_for_each(|prefix| check_room(records, prefix, &changes, "person", PERSON_MAX))?;
        check_room(records, PREFIX, &changes, "database", TENANT_MAX)?;
    }
    let ops = changes.into_iter().map(|(name, new)| Op::PutRecord(records.change(make_key(name), new.map(Into::into))));
    session.apply(authorize(&ctx.identity, Action::OwnSession)?, ops.collect())
}

fn encode_preference(value: &str, updated_us: i64) -> Result<Vec<u8>> {
    Ok(encode_value(&Preference { value: json::normalize(value)?, updated_us }).into())
}

fn set_preference(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let call = statement.downcast::<SetPreference>().ok_or_else(|| Error::internal("not a call of set_preference"))?;
    session.writable()?;
    // With the records that the transaction has written so far.
    let ctx = session.context()?;
    let (name, prefix) = (call.name().unwrap_or_default(), make_own_prefix(&ctx));
    check_name(name)?;
    if call.value().is_some_and(|value| value.len() > VALUE_BYTES_MAX) {
        return Err(refuse(format!("a preference can have at most {} KiB", VALUE_BYTES_MAX >> 10)));
    }
    if let Some(oid) = call.value().and(find_missing_object(&ctx.snapshot.catalog, name)) {
        let message = format!("no table, view or object of sys.objects has the OID {oid}");
        return Err(Error::new(SqlState::UNDEFINED_OBJECT, message));
    }
    let own = ctx.snapshot.records.list_prefixed(make_key(prefix.clone())).map(|(key, _)| &key.name);
    let stale = own.filter(|name| find_missing_object(&ctx.snapshot.catalog, name).is_some());
    let mut changes: Changes = stale.map(|name| (name.clone(), None)).collect();
    let value = call.value().map(|value| encode_preference(value, ctx.now_us)).transpose()?;
    changes.insert(format!("{prefix}{name}"), value);
    store(session, &ctx, &BTreeSet::from([prefix]), changes)?;
    Ok(done("CALL"))
}

/// The operations that remove the preferences of dropped roles.
pub(crate) fn remove_orphans(realm: &Realm) -> Vec<Op> {
    let records = &realm.snapshot.records;
    let find_first = |from: String| {
        let (key, _) = records.find_next(&make_key(from))?;
        key.name.strip_prefix(PREFIX)?.split_once(':')?.0.parse::<u32>().ok()
    };
    // A semicolon sorts just after a colon, so each step skips all records of a role.
    let roles = std::iter::successors(find_first(PREFIX.to_string()), |role| find_first(format!("{PREFIX}{role};")));
    let dropped = roles.filter(|role| realm.find_role_by_id(RoleId(*role)).is_none());
    let orphans = dropped.flat_map(|role| records.list_prefixed(make_key(format!("{PREFIX}{role}:"))));
    orphans.map(|(key, _)| Op::PutRecord(records.change(key.clone(), None))).collect()
}
