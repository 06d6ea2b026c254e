//! Preferences in a dump: one `CALL sys.restore_preferences`, which names roles and objects, because a restore gives them new OIDs.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sightline_context::answer::Notice;
use sightline_context::catalog::dump::{DumpStatements, DumpedStatement};
use sightline_context::catalog::objects;
use sightline_context::query::QueryContext;
use sightline_context::registry::Registry;
use sightline_context::stored::decode_value;
use sightline_session::answer::Answer;
use sightline_session::hooks::FeatureStatements;
use sightline_session::session::Session;
use sightline_session::statement::done;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::preference::RestorePreferences;
use sightline_syntax::parser::object::literal;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;

use super::{
    Changes, OBJECT_MARK, PREFIX, Preference, check_name, encode_preference, make_key, make_own_prefix, make_prefix,
    split_object, store,
};

/// Dumps outlive releases: a field may be added if it has a default, and is never renamed.
#[derive(Serialize, Deserialize)]
struct Entry {
    role: String,
    user: String,
    /// Without the OID of `object`.
    name: String,
    object: Option<String>,
    value: String,
    updated_us: i64,
}

pub(super) fn register(registry: &mut Registry) {
    registry.add(DumpStatements(list_statements));
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<RestorePreferences>().is_some(),
        run: |session, statement| Box::pin(async move { restore_preferences(session, statement) }),
        columns: |_| None,
    });
}

/// The OID of everything that a preference can be about, with its kind and qualified name.
fn list_objects(ctx: &QueryContext) -> impl Iterator<Item = (u32, String)> {
    let catalog = &ctx.snapshot.catalog;
    let tables = catalog.tables.values().map(|def| (def.id.0, "relation", def.schema, &def.name));
    let views = catalog.views.values().map(|def| (def.id.0, "relation", def.schema, &def.name));
    let others = catalog.objects.values().filter(|def| !def.kind.is_relation());
    let all = tables.chain(views).chain(others.map(|def| (def.id.0, def.kind.noun(), def.schema, &def.name)));
    all.map(move |(oid, kind, schema, name)| (oid, format!("{kind} {}", objects::qualify_name(ctx, schema, name))))
}

/// Whether the session may dump and restore the preferences of all who have a role. Operators are beyond a tenant's owner.
fn may_manage(ctx: &QueryContext, role: RoleId) -> bool {
    ctx.identity.superuser || (ctx.identity.owner && !role.is_operator())
}

fn list_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    if table.is_some() {
        return Ok(Vec::new());
    }
    let (titles, own) = (list_objects(ctx).collect::<BTreeMap<_, _>>(), make_own_prefix(ctx));
    let roles: BTreeMap<_, _> = objects::roles(ctx).map(|role| (role.id.0, role)).collect();
    let make_entry = |key: &str, Preference { value, updated_us }| {
        let (role, rest) = key.strip_prefix(PREFIX)?.split_once(':')?;
        let (user, name) = rest.split_once(':')?;
        let role =
            roles.get(&role.parse::<u32>().ok()?).filter(|role| may_manage(ctx, role.id) || key.starts_with(&own))?;
        let (name, object) = match split_object(name) {
            Some((start, oid)) => (start, Some(titles.get(&oid)?.clone())),
            None => (name, None),
        };
        Some(Entry {
            role: role.name.clone(),
            user: user.to_string(),
            name: name.to_string(),
            object,
            value,
            updated_us,
        })
    };
    let mut entries = Vec::new();
    for (key, record) in ctx.snapshot.records.list_prefixed(make_key(PREFIX.to_string())) {
        entries.extend(make_entry(&key.name, decode_value(&record.value)?));
    }
    if entries.is_empty() {
        return Ok(Vec::new());
    }
    let json = serde_json::to_string(&entries).expect("it has no maps");
    Ok(vec![format!("CALL sys.restore_preferences({})", literal(&json)).into()])
}

fn restore_preferences(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let call = statement.downcast::<RestorePreferences>();
    let call = call.ok_or_else(|| Error::internal("not a call of restore_preferences"))?;
    let invalid = || Error::new(SqlState::INVALID_PARAMETER_VALUE, "these are not the preferences of a dump");
    let entries: Vec<Entry> = serde_json::from_str(&call.entries).map_err(|_| invalid())?;
    session.writable()?;
    let ctx = session.context()?;
    let oids: BTreeMap<_, _> = list_objects(&ctx).map(|(oid, title)| (title, oid)).collect();
    let roles: BTreeMap<_, _> = objects::roles(&ctx).map(|role| (&role.name, role.id)).collect();
    let (own, mut people, mut changes, mut skipped) =
        (make_own_prefix(&ctx), BTreeSet::new(), Changes::new(), BTreeSet::new());
    for entry in entries {
        if entry.user.contains(':') {
            return Err(invalid());
        }
        let person = roles.get(&entry.role).map(|role| (*role, make_prefix(*role, &entry.user)));
        let Some((_, prefix)) = person.filter(|(role, prefix)| may_manage(&ctx, *role) || *prefix == own) else {
            skipped.insert(entry.role);
            continue;
        };
        let name = match entry.object.as_ref().map(|title| oids.get(title)) {
            Some(Some(oid)) => format!("{}{OBJECT_MARK}{oid}", entry.name),
            // The dump has left the object out.
            Some(None) => continue,
            None => entry.name,
        };
        check_name(&name)?;
        changes.insert(format!("{prefix}{name}"), Some(encode_preference(&entry.value, entry.updated_us)?));
        people.insert(prefix);
    }
    for role in skipped {
        let text = format!("the preferences of role \"{role}\" are not restored");
        let hint = Some("Restore the dump as a superuser, on a server that has this role.".to_string());
        session.notice(Notice { hint, ..Notice::warning(SqlState::new("01000"), text) });
    }
    if !changes.is_empty() {
        store(session, &ctx, &people, changes)?;
    }
    Ok(done("CALL"))
}
