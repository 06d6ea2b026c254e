//! The statements that apply to objects of every kind. A kind's handler sees each statement first.

pub mod control;
pub mod define;
mod graph;
mod options;
pub mod query;
pub mod references;
pub mod restore;
mod shown;

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::{Value, batch};
use sightline_context::object::{Object, find, find_all};
use sightline_context::query::QueryContext;
use sightline_macros::boxed;
use sightline_session::answer::{Answer, RowsTag};
use sightline_session::session::Session;
use sightline_session::statement::{done, names, table};
use sightline_storage::catalog::{ObjectDef, TableDef};
use sightline_storage::command::Op;
use sightline_syntax::parser::definition::{Kind, Rename, RenameTo};
use sightline_syntax::parser::object::{AlterObject, Name, ObjectStatement, Verb, object_name};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

use crate::kind::find_handler;
use crate::refresh::{Asked, refresh_now};

pub use self::options::{NAMES_OF_CATCH_UP, NAMES_OF_OVERLAP};
pub use self::shown::{show_definition, trigger_shown};

/// The options of EXECUTE.
pub type ExecuteOptions = [(String, Option<String>)];

const EXECUTE_COLUMNS: &[(&str, SqlType)] = &[("run_id", SqlType::BigInt)];

pub(crate) async fn run(session: &mut Session, statement: &ObjectStatement) -> Result<Answer> {
    if let Verb::Create(create) = &statement.verb {
        let histories = define::list_missing_histories(&*session.write_context()?, create.kind);
        session.create_shared_tables(histories).await?;
    }
    if matches!(statement.verb, Verb::Create(_) | Verb::Alter { .. } | Verb::InstallPack { .. }) {
        // Takes this statement's snapshot first, or the transaction would keep that of the previous one.
        session.context()?;
        session.transaction().keep_catalog();
    }
    find_handler(statement.kind).run_statement(session, statement).await
}

/// Runs CREATE, ALTER, DROP, COMMENT, PAUSE, RESUME, EXECUTE or REFRESH. It looks for objects of `kind`, which may
/// differ from the kind that the statement names.
///
/// # Errors
/// 42704 or 42P01 for a missing object, 42501, and the errors of each verb.
#[boxed]
pub async fn run_common(session: &mut Session, statement: &ObjectStatement, kind: ObjectKind) -> Result<Answer> {
    let ctx = session.context()?;
    match &statement.verb {
        Verb::Create(create) => define::create(session, create).await?,
        Verb::Alter { name, if_exists, change } => {
            for old in find_existing(session, &ctx, kind, name, *if_exists)? {
                Box::pin(alter(session, &ctx, name, &old, change)).await?;
            }
        }
        Verb::Drop { names, if_exists, cascade } => {
            let mut oids = Vec::new();
            for name in names {
                oids.extend(find_existing(session, &ctx, kind, name, *if_exists)?.iter().map(|def| def.id.0));
            }
            table::drop_relations(session, &ctx, &oids, *cascade)?;
        }
        Verb::Comment { name, text } => {
            for old in find_all(&ctx, kind, name)? {
                let op = match ctx.snapshot.tables.get(&old.table()) {
                    Some(table) => Op::PutTable(TableDef { comment: text.clone(), ..TableDef::clone(&table.def) }),
                    None => Op::PutObject(ObjectDef { comment: text.clone(), ..ObjectDef::clone(&old) }),
                };
                session.apply(authorize(&ctx.identity, Action::ChangeObject(&old))?, vec![op])?;
            }
        }
        Verb::Pause { pause, names } => {
            for def in control::named(&ctx, kind, names.as_deref())? {
                control::pause(session, &ctx, &def, *pause)?;
            }
        }
        Verb::Execute { name, options } => {
            let run = control::execute(session, &ctx, &*find(&ctx, kind, name)?, options)?;
            return return_rows(statement, vec![vec![run]]);
        }
        Verb::Refresh { name, full, approve, with_data: true } => {
            let id = load_usable(&ctx, kind, name)?.def.id;
            refresh_now(session, id, Asked { full: *full, approve: *approve }).await?;
        }
        _ => return Err(report_unhandled(kind)),
    }
    Ok(done(statement.command()))
}

/// The parser accepts the other verbs only for a kind whose handler runs them.
fn report_unhandled(kind: ObjectKind) -> Error {
    Error::internal(format!("the handler of {}s does not run this statement", kind.noun()))
}

/// The columns of a statement's result, if it returns rows.
pub(crate) fn list_columns(statement: &ObjectStatement) -> Option<Arc<[Column]>> {
    let common = matches!(statement.verb, Verb::Execute { .. }).then_some(EXECUTE_COLUMNS);
    let columns = find_handler(statement.kind).list_result_columns(&statement.verb).or(common)?;
    let build = |(name, ty): &(&str, SqlType)| Column {
        name: name.to_string(),
        ty: ty.clone(),
        table: 0,
        number: 0,
        collation: None,
    };
    Some(columns.iter().map(build).collect())
}

/// Builds the result of a statement that returns rows.
///
/// # Errors
/// XX000 if the rows do not match its columns.
pub fn return_rows(statement: &ObjectStatement, rows: Vec<Vec<Value>>) -> Result<Answer> {
    let columns = list_columns(statement).unwrap_or_default();
    let rows = Box::pin(futures::stream::iter([Ok(batch(columns.iter().map(|c| (c.name.as_str(), &c.ty)), rows)?)]));
    Ok(Answer::Rows { columns, rows, tag: RowsTag::Fixed(statement.command().to_string()) })
}

/// Loads an object that the session's role may use.
///
/// # Errors
/// 42704 or 42P01, 42501.
pub fn load_usable(ctx: &QueryContext, kind: ObjectKind, name: &Name) -> Result<Object> {
    let def = find(ctx, kind, name)?;
    authorize(&ctx.identity, Action::UseObject(&def))?;
    Object::load(&def)
}

/// As [`find_all`]. With `if_exists`, a missing object causes a notice instead of an error.
pub fn find_existing(
    session: &mut Session,
    ctx: &QueryContext,
    kind: ObjectKind,
    name: &Name,
    if_exists: bool,
) -> Result<Vec<Arc<ObjectDef>>> {
    match find_all(ctx, kind, name) {
        Err(e) if if_exists && matches!(e.code(), SqlState::UNDEFINED_OBJECT | SqlState::UNDEFINED_TABLE) => {
            session.notice(Notice::new(SqlState::new("00000"), format!("{}, skipping", e.message())));
            Ok(Vec::new())
        }
        found => found,
    }
}

async fn alter(
    session: &mut Session,
    ctx: &QueryContext,
    name: &Name,
    old: &Arc<ObjectDef>,
    change: &AlterObject,
) -> Result<()> {
    let allowed = authorize(&ctx.identity, Action::ChangeObject(old))?;
    let (mut def, object) = (ObjectDef::clone(old), Object::load(old)?);
    let (handler, mut clauses) = (find_handler(def.kind), object.clauses.clone());
    let to = match change {
        AlterObject::Name(name) => RenameTo::Name(name.clone()),
        AlterObject::Schema(name) => RenameTo::Schema(name.clone()),
        AlterObject::Owner(role) => RenameTo::Owner(role.clone()),
        AlterObject::Enable(enable) => return control::pause(session, ctx, old, !enable),
        AlterObject::Restart(at) => return control::restart(session, allowed, &object, at.as_deref()),
        AlterObject::RestartTables(names) => return control::restart_tables(session, allowed, &object, names),
        AlterObject::Override { .. } => return Err(report_unhandled(def.kind)),
        AlterObject::Set(given) => {
            return define::alter(session, allowed, def, handler.merge_clauses(clauses, *given.clone())).await;
        }
        AlterObject::ResetClause(words) => {
            clauses.reset(words);
            return define::alter(session, allowed, def, clauses).await;
        }
        AlterObject::ResetOptions(keys) => {
            let names = [options::names(def.kind), handler.list_extra_options(&object)?].concat();
            keys.iter().try_for_each(|key| object.check_option_name(key, &names))?;
            clauses.options.retain(|(key, _)| !keys.contains(key));
            options::reset(&mut def.options, keys);
            return define::alter(session, allowed, def, clauses).await;
        }
    };
    match to {
        _ if def.kind.is_relation() => {
            return table::rename(
                session,
                &Rename { kind: Kind::Table, if_exists: false, name: object_name(name), to },
            )
            .map(drop);
        }
        RenameTo::Name(name) | RenameTo::Column(_, name) => def.name = names::new_name(&name)?,
        RenameTo::Schema(name) => {
            let schema = names::schema(ctx, &name)?;
            authorize(&ctx.identity, Action::CreateIn(&schema))?;
            def.schema = schema.id;
        }
        RenameTo::Owner(role) => {
            def.owner = names::owner(ctx, &role)?;
            authorize(&ctx.identity, Action::GiveTo(def.owner, &role))?;
        }
    }
    if def == **old {
        return Ok(());
    }
    // Stored queries refer to the object by the name that they were written with.
    let catalog = &ctx.snapshot.catalog;
    let views = catalog.views.values().filter(|view| view.depends_on.contains(&def.id.0)).map(|view| &view.name);
    let objects = catalog.objects.values().filter(|other| other.reads.contains(&def.id.0)).map(|other| &other.name);
    if let Some(reader) = views.chain(objects).next().filter(|_| def.owner == old.owner) {
        let text = format!("cannot rename {} {} because {reader} depends on it", def.kind.noun(), old.name);
        return Err(Error::unsupported(text).hint("Drop that first, and create it again afterwards."));
    }
    define::store(session, allowed, def).map(drop)
}
