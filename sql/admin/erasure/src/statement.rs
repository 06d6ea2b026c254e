//! The statement ERASE: the first pass, which commits with the ledger's entry, and then the sweep.
//!
//! A DRY RUN plans the same pass and drops it. Once the pass has committed, the erasure cannot be undone, so a failure
//! of the sweep is only a warning and the worker takes over.

use std::collections::BTreeSet;
use std::sync::Arc;

use datafusion::sql::sqlparser::ast::ObjectName;
use sightline_backup::copy_to_origins;
use sightline_context::answer::Notice;
use sightline_context::audit::{self, AuditEvent, Origin};
use sightline_context::catalog::rows::{Value, batch};
use sightline_context::object::{self, Object, primary_key};
use sightline_context::query::QueryContext;
use sightline_context::resolve::is_temporary;
use sightline_endpoints::task::erasure::spare_own_result;
use sightline_session::answer::{Answer, RowsTag};
use sightline_session::session::Session;
use sightline_session::statement::{names, require_level};
use sightline_storage::catalog::{ObjectKind, TableKind};
use sightline_storage::cluster::ERASURE_LEVEL;
use sightline_storage::failpoint;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::erasure::{Erase, KeyValue};
use sightline_syntax::words::name_parts;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::privileges::privilege;
use sightline_types::sql_type::SqlType::{BigInt, Text};

use crate::derived::{list_copies, list_views};
use crate::key::{Key, KeyType};
use crate::ledger::{Entry, Header, Pending, Progress};
use crate::pass::{Pass, TRIES_MAX, report_contention};
use crate::query::renew_context;
use crate::rules::{Rules, map_to_root};
use crate::scope::{Scope, qualify};
use crate::sweep::Sweep;
use crate::traces::store_traces;
use crate::worker::Activity;

const KEY_BYTES_MAX: usize = 4096;
const NOT_ERASED: &str = "not erased";

pub(crate) fn list_columns() -> Arc<[Column]> {
    let columns =
        [("table_name", Text), ("rows", BigInt), ("action", Text), ("old_versions", BigInt), ("erasure_id", BigInt)];
    columns
        .into_iter()
        .map(|(name, ty)| Column { name: name.to_owned(), ty, table: 0, number: 0, collation: None })
        .collect()
}

pub(crate) fn check_owner(ctx: &QueryContext) -> Result<()> {
    if ctx.identity.superuser || ctx.identity.owner {
        return Ok(());
    }
    Err(privilege(&format!("must be owner of database {}", ctx.identity.tenant_name)))
}

pub(crate) async fn run(session: &mut Session, statement: &Erase) -> Result<Answer> {
    let ctx = session.context()?;
    check_owner(&ctx)?;
    if !statement.is_dry_run {
        session.writable()?;
        require_level(&ctx, ERASURE_LEVEL, statement.command())?;
    }
    spare_own_result(session);
    let (mut rows, id) = Box::pin(erase_entity(session, &ctx, statement)).await?;
    let copied = copy_to_origins(&ctx.database, ctx.identity.tenant, statement.is_dry_run);
    for (location, error) in ctx.limits.race(copied).await?? {
        let message = format!("a restore from backup \"{location}\" will not repeat this erasure");
        session.notice(Notice::warning(SqlState::new("01000"), message).detail(error.message().to_owned()));
        rows.push(build_row(format!("{location} (backup)"), NOT_ERASED, None, id));
    }
    let columns = list_columns();
    let rows = batch(columns.iter().map(|column| (column.name.as_str(), &column.ty)), rows)?;
    let rows = Box::pin(futures::stream::iter([Ok(rows)]));
    Ok(Answer::Rows { columns, rows, tag: RowsTag::Fixed(statement.command().to_owned()) })
}

/// Returns the rows of the result, and the erasure's id.
async fn erase_entity(
    session: &mut Session,
    caller: &QueryContext,
    statement: &Erase,
) -> Result<(Vec<Vec<Value>>, Option<i64>)> {
    let (database, tenant, tenure) = (&caller.database, caller.identity.tenant, session.tenure().clone());
    // Held until the sweep ends. Otherwise the worker would take the new entry for an interrupted removal, or purge
    // rows that the sweep still needs.
    let _turn = if statement.is_dry_run { None } else { Some(Activity::of(database).take_turn(tenant).await) };
    for _ in 0..TRIES_MAX {
        // Each try resolves the entity again, since the conflict may have been a change of the catalog.
        let ctx = renew_context(caller)?;
        let (entity, scope) = resolve_entity(&ctx, &statement.entity, statement.command())?;
        let keys = [parse_key(&statement.key, &entity, &scope.key_types)?];
        let mut pass = Box::pin(Pass::plan(&ctx, &scope, &keys)).await?;
        Box::pin(pass.remove_results(&scope)).await?;
        let pending =
            (!statement.is_dry_run).then(|| add_entry(caller, &ctx, statement, entity, &scope, &keys[0], &mut pass));
        let pending = pending.transpose()?;
        let id = pending.as_ref().map(|(_, progress)| progress.id);
        let rows = build_rows(&ctx, &scope, &pass, id)?;
        let Some(pending) = pending else { return Ok((rows, id)) };
        let traces = std::mem::take(&mut pass.traces);
        drop(ctx);
        if !Box::pin(pass.commit(&tenure)).await? {
            continue;
        }
        failpoint::pass("erasure::committed");
        let sweep = async {
            store_traces(caller, &tenure, &traces).await?;
            drop(traces);
            Sweep { database, tenure: &tenure, tenant }.finish_removal(&scope.rules, &keys, &[pending]).await
        };
        if let Err(error) = Box::pin(sweep).await {
            let warning = Notice::warning(SqlState::new("01000"), "the rows are erased, but the erasure is held up");
            let hint = error.get_hint().unwrap_or("It is tried again in the background; see sys.erasures.").to_owned();
            session.notice(Notice { hint: Some(hint), ..warning.detail(error.message().to_owned()) });
        }
        list_subscription_notices(&scope).into_iter().for_each(|notice| session.notice(notice));
        return Ok((rows, id));
    }
    Err(report_contention())
}

fn list_subscription_notices(scope: &Scope) -> Vec<Notice> {
    let subscriptions = scope.writers.iter().filter(|(def, _)| def.kind == ObjectKind::Subscription);
    let describe = |name: &String| {
        let message =
            format!("subscription \"{name}\" leaves the erased data out from now on, but its source may still have it");
        Notice::new(SqlState::new("00000"), message)
    };
    BTreeSet::from_iter(subscriptions.map(|(def, _)| &def.name)).into_iter().map(describe).collect()
}

/// Returns the qualified name of the entity or table, and what its erasure covers.
pub(crate) fn resolve_entity(ctx: &QueryContext, entity: &ObjectName, command: &str) -> Result<(String, Scope)> {
    let catalog = &ctx.snapshot.catalog;
    let (name, table, key, mut contacts) = match object::find(ctx, ObjectKind::Entity, &name_parts(entity)?) {
        Ok(def) => {
            let entity = Object::load(&def)?;
            let (table, key) = entity.entity(catalog)?.ok_or_else(|| Error::internal("an entity has no table"))?;
            let contacts = entity.clauses.contact.into_iter().flatten().map(|(_, column)| column).collect();
            (qualify(catalog, def.schema, &def.name), table, key, contacts)
        }
        Err(missing) => {
            let is_missing = |error: &Error| error.code() == SqlState::UNDEFINED_TABLE;
            let table = names::table(ctx, entity).map_err(|e| if is_missing(&e) { missing } else { e })?;
            (qualify(catalog, table.schema, &table.name), table.clone(), primary_key(&table), Vec::new())
        }
    };
    if table.kind != TableKind::Ordinary || catalog.schema(table.schema).is_none_or(|schema| is_temporary(&schema.name))
    {
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a permanent table", table.name)));
    }
    if key.is_empty() {
        return Err(Error::new(
            SqlState::INVALID_COLUMN_REFERENCE,
            format!("table \"{}\" has no primary key", table.name),
        )
        .hint("Name its key with CREATE ENTITY, and use that entity."));
    }
    let find_ids = |names: &mut dyn Iterator<Item = &String>| {
        map_to_root(catalog, table.id, &Vec::from_iter(names.filter_map(|name| Some(table.column(name)?.id))))
    };
    contacts.sort();
    let (key, contacts) = (find_ids(&mut key.iter()), find_ids(&mut contacts.iter()).into_iter().collect());
    // `Scope::new` adds the foreign keys and the attributes of the columns.
    let rules = Rules { table: catalog.find_root(table.id).0, key, contacts, ..Rules::default() };
    let unsupported = || {
        Error::unsupported(format!("the key of \"{name}\" is not supported for {command}"))
            .hint("Use columns of integer, text or uuid types.")
    };
    let scope = Scope::new(catalog, &rules)?.ok_or_else(unsupported)?;
    Ok((name, scope))
}

/// No error shows a value, since errors are logged.
pub(crate) fn parse_key(key: &[KeyValue], entity: &str, types: &[KeyType]) -> Result<Key> {
    if key.len() != types.len() {
        let message = format!("the key of \"{entity}\" has {} columns, not {}", types.len(), key.len());
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    let parse = |(value, ty): (&KeyValue, &KeyType)| match value {
        KeyValue::Text(text) if text.reveal().len() > KEY_BYTES_MAX => Err(Error::new(
            SqlState::PROGRAM_LIMIT_EXCEEDED,
            format!("a key cannot be longer than {KEY_BYTES_MAX} bytes"),
        )),
        KeyValue::Text(text) => ty.normalize(text.reveal()).ok_or_else(|| {
            Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("the key is not {}", ty.describe()))
        }),
        KeyValue::Null | KeyValue::Parameter(_) => Err(Error::new(SqlState::new("22004"), "the key must not be null")),
    };
    key.iter().zip(types).map(parse).collect()
}

/// Adds the entry of the ledger and the audit event to the pass.
fn add_entry(
    caller: &QueryContext,
    ctx: &QueryContext,
    statement: &Erase,
    entity: String,
    scope: &Scope,
    key: &Key,
    pass: &mut Pass,
) -> Result<Pending> {
    let mut header = Header::find(&ctx.snapshot)?.map_or_else(Header::generate, Ok)?;
    let rules = header.add_rules(scope.rules.clone(), &ctx.snapshot.catalog);
    header.last_id += 1;
    let (id, name) = (header.last_id, header.build_namer(&header.rules[rules])(key));
    let rows = pass.effects.iter().map(|effect| effect.rows).sum::<u64>().cast_signed();
    let event =
        Origin::of(caller).describe("erasure", statement.command(), &statement.redact().unwrap_or_default(), None);
    let event = AuditEvent { object: entity.clone(), detail: format!("erasure {id}"), rows: Some(rows), ..event };
    let (requested_at, requested_by) = (ctx.database.engine.clock().now_us(), caller.identity.role_name.clone());
    let entry = Entry { id, rules, entity, requested_at, requested_by, rows, done_at: None };
    // The header is written by compare-and-swap, so no two erasures commit with the same id.
    pass.ops.extend([header.put(&ctx.snapshot), audit::build_op(event)]);
    pass.ops.extend(entry.start(&ctx.snapshot, &name));
    Ok((name, Progress { id, ..Progress::default() }))
}

fn build_row(name: String, action: &'static str, counts: Option<(u64, u64)>, id: Option<i64>) -> Vec<Value> {
    let (rows, versions) = counts.map(|(rows, versions)| (rows.cast_signed(), versions.cast_signed())).unzip();
    vec![name.into(), rows.into(), action.into(), versions.into(), id.into()]
}

fn build_rows(ctx: &QueryContext, scope: &Scope, pass: &Pass, id: Option<i64>) -> Result<Vec<Vec<Value>>> {
    let build = |name, action, counts| build_row(name, action, counts, id);
    let changed = pass.effects.iter().map(|e| build(e.name.clone(), e.action, Some((e.rows, e.versions))));
    let views = list_views(&ctx.snapshot, scope).into_iter();
    let views = views.map(|view| build(qualify(&ctx.snapshot.catalog, view.schema, &view.name), "refresh", None));
    let copies = list_copies(&ctx.snapshot, scope)?.into_iter().map(|name| build(name, NOT_ERASED, None));
    Ok(changed.chain(views).chain(copies).collect())
}
