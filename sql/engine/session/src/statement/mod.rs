//! Statements, one file a family. [`run`] chooses; each takes the session, asks [`authorize`](sightline_context::authorize), and
//! answers rows, or hands operations to the session's transaction.

pub(crate) mod chain;
pub mod change;
mod cluster;
pub(crate) mod collation;
mod comment;
pub mod copy;
pub(crate) mod cursor;
pub(crate) mod explain;
mod extension;
mod feature;
pub(crate) mod function;
mod grant;
pub(crate) mod index;
pub mod insert;
mod layout;
mod load;
pub(crate) mod lock;
mod made;
mod maintain;
pub(crate) mod merge;
pub mod names;
mod notify;
mod owned;
pub mod plpgsql;
mod prepare;
pub(crate) mod query;
mod reads;
pub mod restore;
mod returning;
mod role;
mod schema;
mod sequence;
pub mod server;
pub(crate) mod set;
pub(crate) mod statistics;
pub mod stored_sql;
pub mod table;
mod tenant;
mod tuning;
mod user_type;
pub mod view;

use datafusion::scalar::ScalarValue;
use futures::future::BoxFuture;
use sightline_context::authorize::{Action, authorize};
use sightline_context::derived::record_former_lineage;
use sightline_context::notify::Change;
use sightline_context::query::QueryContext;
use sightline_integrity::ledger::Due;
use sightline_syntax::parser::definition::{AlterAction, Kind};
use sightline_syntax::parser::feature::metrics::CreateMetrics;
use sightline_syntax::parser::feature::routine::RoutineStatement;
use sightline_syntax::parser::object::Verb;
use sightline_syntax::parser::{Body, utility};
use sightline_types::error::{Error, Result, SqlState};

pub use self::feature::require_level;
pub use self::owned::reassign_routine;
pub use self::role::create_default_roles;
pub use self::tenant::{BeforeTenantDrop, change_meta};
use crate::answer::Answer;
use crate::hooks::{ObjectStatements, report_catalog_change};
use crate::integrity::{ddl, timing};
use crate::session::{Prepared, Session};

/// Runs a statement that is not about the transaction itself. What is rare is boxed, here and on the way of a plain INSERT: a future is
/// as large as its largest branch, and is copied for each statement.
///
/// # Errors
/// Whatever it finds wrong.
pub(crate) async fn run(session: &mut Session, prepared: &Prepared, parameters: Vec<ScalarValue>) -> Result<Answer> {
    if session.starts_ddl(&prepared.statement.body) {
        return Box::pin(session.run_ddl(prepared, parameters, run_attempt)).await;
    }
    run_once(session, prepared, parameters).await
}

fn run_attempt<'a>(
    session: &'a mut Session,
    prepared: &'a Prepared,
    parameters: Vec<ScalarValue>,
) -> BoxFuture<'a, Result<Answer>> {
    Box::pin(run_once(session, prepared, parameters))
}

async fn run_once(session: &mut Session, prepared: &Prepared, parameters: Vec<ScalarValue>) -> Result<Answer> {
    let result = match session.classify(&prepared.statement.body) {
        Some(kind) => Box::pin(session.run_audited(kind, prepared, parameters, run_boxed)).await,
        None => run_checked(session, prepared, parameters).await,
    };
    session.finish_audit(&prepared.statement, result)
}

/// A closure in [`run`] could not be shown to be `Send`, because statements are recursive.
fn run_boxed<'a>(
    session: &'a mut Session,
    prepared: &'a Prepared,
    parameters: Vec<ScalarValue>,
) -> BoxFuture<'a, Result<Answer>> {
    Box::pin(run_checked(session, prepared, parameters))
}

async fn run_checked(session: &mut Session, prepared: &Prepared, parameters: Vec<ScalarValue>) -> Result<Answer> {
    session.check_replica(&prepared.statement.body)?;
    session.check_narrowing(&prepared.statement.body)?;
    if session.settings.restores_dump() {
        let answer = Box::pin(restore::run_intercepted(session, prepared, parameters)).await;
        session.loads_members = false;
        return answer;
    }
    dispatch(session, prepared, parameters).await
}

async fn dispatch(session: &mut Session, prepared: &Prepared, parameters: Vec<ScalarValue>) -> Result<Answer> {
    let body = &prepared.statement.body;
    let removes_names = matches!(body, Body::Drop(_) | Body::Rename(_) | Body::AlterTable(_))
        || matches!(body, Body::Object(statement) if matches!(statement.verb, Verb::Drop { .. } | Verb::Alter { .. }));
    if let Body::Drop(drop) = body
        && drop.kind == Kind::Table
    {
        Box::pin(table::partition::lock_partitions(session, &drop.names)).await?;
    }
    let before = if removes_names { Some(session.write_context()?.snapshot.catalog.clone()) } else { None };
    let replaced = may_replace_query(body).then(|| session.write_context()).transpose()?;
    let without_keys = if may_change_keys(body) { Some(session.write_context()?.snapshot.clone()) } else { None };
    let answer = match body {
        Body::Query(_) if let Some(text) = &prepared.shared => crate::exec::shared::run(session, text).await,
        Body::Query(query) => query::run(session, prepared, query, parameters).await,
        Body::Insert(insert) => insert::run(session, prepared, insert, parameters).await,
        Body::Change(change) => Box::pin(change::run(session, prepared, change, parameters)).await,
        Body::Chain(chain) => Box::pin(chain::run(session, prepared, chain, parameters)).await,
        Body::Merge(merge) => Box::pin(merge::run(session, prepared, merge, parameters)).await,
        Body::Copy(copy) => Box::pin(copy::run(session, prepared, copy)).await,
        Body::Load(load) => Box::pin(load::run(session, load)).await,
        Body::Truncate(truncate) => Box::pin(table::truncate(session, truncate)).await,
        Body::CreateTable(table) if table.partition_key.is_some() || table.partition_of.is_some() => {
            Box::pin(table::partition::create(session, table)).await
        }
        Body::CreateTable(table) if table.execute.is_some() => Box::pin(prepare::create_as(session, table)).await,
        Body::CreateTable(table) if table.query.is_some() => {
            Box::pin(table::create_as(session, table, &prepared.parameters, parameters)).await
        }
        Body::CreateTable(table) => table::create(session, table),
        Body::CreateView(view) => view::create(session, view),
        Body::AlterTable(alter) => Box::pin(table::alter(session, alter)).await,
        Body::CreateSequence(create) => sequence::create(session, &prepared.statement.text, create),
        Body::AlterSequence(alter) => sequence::alter(session, &prepared.statement.text, alter),
        Body::Rename(rename) if rename.kind == Kind::Sequence => sequence::rename(session, rename),
        Body::Rename(rename) if rename.kind == Kind::Schema => schema::rename(session, rename),
        Body::Rename(rename) if matches!(rename.kind, Kind::Type | Kind::Domain) => user_type::rename(session, rename),
        Body::Rename(rename) => table::rename(session, rename),
        Body::Drop(drop) if drop.kind == Kind::Schema => schema::drop(session, drop),
        Body::Drop(drop) if matches!(drop.kind, Kind::Type | Kind::Domain) => user_type::drop(session, drop),
        Body::Drop(drop) => table::drop(session, drop),
        Body::CreateType(create) => user_type::create(session, create),
        Body::AlterType(alter) => Box::pin(user_type::alter(session, alter)).await,
        Body::CreateDomain(create) => user_type::domain::create(session, create),
        Body::AlterDomain(alter) => Box::pin(user_type::domain::alter(session, alter)).await,
        Body::Index(statement) => Box::pin(index::run(session, statement)).await,
        Body::Maintain(maintain) => Box::pin(maintain::run(session, &prepared.statement.text, maintain)).await,
        Body::Schema(schema) => Box::pin(schema::create(session, schema)).await,
        Body::Comment(on) => Box::pin(comment::run(session, on)).await,
        Body::Object(statement) => (ObjectStatements::find(statement.kind)?.run)(session, statement).await,
        Body::Feature(statement) => feature::run(session, statement.as_ref(), &prepared.parameters, &parameters).await,
        Body::Restore(statement) => Box::pin(restore::run(session, statement)).await,
        Body::Tenant(tenant) => Box::pin(tenant::run(session, tenant)).await,
        Body::Cluster(statement) => Box::pin(cluster::run(session, statement.clone())).await,
        Body::Role(role) => Box::pin(role::run(session, role)).await,
        Body::Access(statement) => Box::pin(grant::run(session, statement)).await,
        Body::Set(set) => {
            session.restores_roles |= set.name == "default_transaction_read_only";
            set::set(session, set)
        }
        Body::Show(name) => set::show(session, name),
        Body::Reset(name) => set::reset(session, name.as_deref()),
        Body::Discard(discard) => self::discard(session, *discard),
        Body::Extension(extension) => extension::create(session, extension),
        Body::DropExtension(drop) => extension::drop(session, drop),
        Body::Lock(lock) => Box::pin(lock::table(session, lock)).await,
        Body::Notify(notify) => notify::run(session, notify),
        Body::Prepare { name, types, statement } => {
            Box::pin(prepare::prepare(session, name, types, statement, &prepared.statement.source)).await
        }
        Body::Execute { name, arguments } => Box::pin(prepare::execute(session, name, arguments)).await,
        Body::Deallocate(name) => prepare::deallocate(session, name.as_deref()),
        Body::Do { language, code } => Box::pin(plpgsql::run(session, language.as_deref(), code)).await,
        Body::Function(statement) => Box::pin(function::run(session, prepared, statement, parameters)).await,
        Body::Explain(explain) => Box::pin(explain::run(session, explain, &prepared.parameters, parameters)).await,
        Body::Declare(declare) => Box::pin(cursor::declare(session, prepared, declare, parameters)).await,
        Body::Fetch(fetch) => Box::pin(cursor::fetch(session, fetch)).await,
        Body::Close(name) => cursor::close(session, name.as_deref()),
        Body::SetConstraints(statement) => timing::set_constraints(session, statement),
        Body::Nothing(tag) => Ok(done(*tag)),
        Body::Unsupported(message, hint) => {
            let error = Error::unsupported(message.clone());
            Err(match hint {
                Some(hint) => error.hint(*hint),
                None => error,
            })
        }
        Body::Transaction(_) => Err(Error::internal("transaction control reached a statement")),
    }?;
    replaced.map_or(Ok(()), |before| keep_lineage(session, &before))?;
    let dropped = session.take_dropped_partitions();
    if !dropped.is_empty() {
        Box::pin(table::partition::delete_dropped(session, dropped)).await?;
    }
    if let Some(before) = without_keys {
        Box::pin(ddl::admit_keys(session, &before)).await?;
    }
    session.enforce_constraints(Due::Immediate).await?;
    if let Some(before) = before.filter(|catalog| !catalog.objects.is_empty()) {
        report_catalog_change(session, &before);
    }
    Ok(answer)
}

fn may_change_keys(body: &Body) -> bool {
    match body {
        Body::CreateTable(table) => !table.keys.is_empty(),
        Body::AlterTable(alter) => !alter.actions.iter().all(|action| matches!(action, AlterAction::Column(..))),
        _ => false,
    }
}

/// Whether a statement can change what a segment or materialized view is computed from, where dead letters come from, or which
/// tables the names in a job's statement lead to.
fn may_replace_query(body: &Body) -> bool {
    match body {
        Body::CreateView(view) => view.or_replace,
        Body::Rename(rename) => matches!(rename.kind, Kind::Table | Kind::View),
        Body::Drop(drop) => drop.kind == Kind::View,
        Body::Object(object) => match &object.verb {
            Verb::Create(create) => create.or_replace,
            verb => matches!(verb, Verb::Alter { .. } | Verb::Drop { .. }),
        },
        Body::Feature(statement) => {
            statement.downcast::<RoutineStatement>().is_some() || statement.downcast::<CreateMetrics>().is_some()
        }
        _ => false,
    }
}

fn keep_lineage(session: &mut Session, before: &QueryContext) -> Result<()> {
    let ops = record_former_lineage(before, &*session.write_context()?)?;
    session.apply(authorize(&before.identity, Action::OwnSession)?, ops)
}

/// The answer without rows.
pub fn done(tag: impl Into<String>) -> Answer {
    Answer::Done { tag: tag.into() }
}

fn discard(session: &mut Session, discard: utility::Discard) -> Result<Answer> {
    match discard {
        utility::Discard::All => {
            no_block(session, "DISCARD ALL")?;
            session.close_portals(true);
            session.forget_all_prepared();
            session.discard_temporary()?;
            session.drawn.discard();
            session.listen(Change::UnlistenAll)?;
            session.unlock_all();
            session.change_settings(false, |s| s.reset(None))?;
            set::act_as_oneself(session)?;
            Ok(done("DISCARD ALL"))
        }
        utility::Discard::Plans => Ok(done("DISCARD PLANS")),
        utility::Discard::Sequences => {
            session.drawn.discard();
            Ok(done("DISCARD SEQUENCES"))
        }
        utility::Discard::Temporary => {
            session.discard_temporary()?;
            Ok(done("DISCARD TEMP"))
        }
    }
}

/// Refuses to change more than the tenant's own state inside of a block, or in a read-only transaction.
///
/// # Errors
/// 25001, 25006.
pub fn changes_node(session: &Session, what: &str) -> Result<()> {
    no_block(session, what)?;
    session.writable()
}

/// Refuses what can't be undone inside of a block.
///
/// # Errors
/// 25001.
pub(crate) fn no_block(session: &Session, what: &str) -> Result<()> {
    if session.shares_transaction() {
        let text = format!("{what} cannot run inside a transaction block");
        return Err(Error::new(SqlState::ACTIVE_SQL_TRANSACTION, text));
    }
    Ok(())
}
