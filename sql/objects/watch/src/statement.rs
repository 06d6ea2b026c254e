//! Statements about objects: schedules, alerts, segments and their kin. What is said here is stored; what they do is in
//! [`watch`](crate), and who runs them is `server/src/jobs`.

mod alert;
mod chart;
mod command;
mod control;
mod dashboard;
mod define;
mod graph;
mod options;
mod relation;
mod report;
pub(crate) mod restore;
mod shown;
mod stale_names;

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::{Value, batch};
use sightline_context::object::{Object, find, find_all};
use sightline_context::query::QueryContext;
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

pub(crate) use self::command::{condition_query, runs_alone};
pub(crate) use self::control::resume_restored;
pub(crate) use self::define::check_readers;
pub(crate) use self::options::{NAMES_OF_CATCH_UP, NAMES_OF_OVERLAP};
pub(crate) use self::relation::{primary_key, version_static_segments};
pub(crate) use self::shown::{definition, trigger_shown};
pub(crate) use self::stale_names::warn_of_stale_names;
use crate::campaign::{CampaignRunner, DRY_RUN_COLUMNS};
use crate::model::ModelTrainer;
use crate::refresh::Asked;
use crate::runner::ObjectRunner;

pub(crate) async fn run(session: &mut Session, statement: &ObjectStatement) -> Result<Answer> {
    let (ctx, kind, tag) = (session.context()?, statement.kind, statement.command());
    // Tools know a segment as a materialized view.
    let kind = match (&statement.verb, kind) {
        (Verb::Refresh { name, with_data: true, .. } | Verb::Comment { name, .. }, ObjectKind::MaterializedView)
            if find(&ctx, kind, name).is_err() && find(&ctx, ObjectKind::Segment, name).is_ok() =>
        {
            ObjectKind::Segment
        }
        _ => kind,
    };
    if matches!(statement.verb, Verb::Create(_) | Verb::Alter { .. } | Verb::InstallPack { .. }) {
        session.transaction().keep_catalog();
    }
    let used = |name: &Name| {
        let def = find(&ctx, kind, name)?;
        authorize(&ctx.identity, Action::UseObject(&def))?;
        Object::load(&def)
    };
    let counted = |count: usize| Ok(done(format!("{tag} {count}")));
    match &statement.verb {
        Verb::Create(create) => {
            define::create(session, create).await?;
            if kind == ObjectKind::MaterializedView && create.with_data {
                let (key, now) = (
                    sightline_context::resolve::resolve_creation(&ctx, &object_name(&create.name))?,
                    session.context()?,
                );
                let new =
                    now.snapshot.catalog.tables.get(&key).filter(|_| !ctx.snapshot.catalog.tables.contains_key(&key));
                if let Some(table) = new.and_then(|table| now.snapshot.tables.get(&table.id)) {
                    return Ok(done(format!("SELECT {}", table.rows())));
                }
            }
        }
        Verb::Alter { name, if_exists, change } => {
            let all = found(session, &ctx, kind, name, *if_exists)?;
            if all.len() > 1 && matches!(change, AlterObject::Set(_) | AlterObject::ResetClause(_)) {
                let text = format!("template \"{}\" has several locales", all[0].name);
                return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text)
                    .hint("Use CREATE OR REPLACE TEMPLATE … LOCALE."));
            }
            for old in all {
                Box::pin(alter(session, &ctx, name, &old, change)).await?;
            }
        }
        Verb::Drop { names, if_exists, cascade } => {
            let mut oids = Vec::new();
            for name in names {
                oids.extend(found(session, &ctx, kind, name, *if_exists)?.iter().map(|def| def.id.0));
            }
            table::drop_relations(session, &ctx, &oids, *cascade).map_err(|e| match (kind, e.code()) {
                (ObjectKind::Channel, SqlState::DEPENDENT_OBJECTS_STILL_EXIST) => e.hint(
                    "Remove the channel from their NOTIFY with ALTER ... SET NOTIFY or RESET NOTIFY. DROP ... CASCADE drops them too.",
                ),
                _ => e,
            })?;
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
        Verb::Execute { name, options } if kind == ObjectKind::Campaign => {
            let campaign = used(name)?;
            let allowed = authorize(&ctx.identity, Action::UseObject(&campaign.def))?;
            let run = match (CampaignRunner::find()?.execute)(session, allowed, &campaign, options)? {
                true => control::execute(session, &ctx, &campaign.def, &[])?,
                false => Value::Null,
            };
            return rows(statement, vec![vec![run]]);
        }
        Verb::DryRun { name, limit } if kind == ObjectKind::Campaign => {
            return rows(statement, (CampaignRunner::find()?.dry_run)(session, &used(name)?, *limit).await?);
        }
        Verb::Execute { name, options } => {
            let def = find(&ctx, kind, name)?;
            let id = match kind {
                ObjectKind::Channel => Box::pin(control::test(session, &ctx, &def, options)).await?,
                _ => control::execute(session, &ctx, &def, options)?,
            };
            return rows(statement, vec![vec![id]]);
        }
        Verb::DryRun { name, limit } => return rows(statement, alert::dry_run(&ctx, &used(name)?, *limit).await?),
        Verb::Refresh { name, with_data: false, .. } => relation::empty(session, &ctx, &*find(&ctx, kind, name)?)?,
        Verb::Refresh { name, full, approve, with_data: true } => {
            relation::refresh(session, used(name)?.def.id, Asked { full: *full, approve: *approve }).await?;
        }
        Verb::Acknowledge { alert, condition, length, comment } => {
            return counted(alert::acknowledge(
                session,
                &ctx,
                &used(alert)?,
                condition.as_deref(),
                Some((length, comment)),
            )?);
        }
        Verb::Unacknowledge { alert, condition } => {
            return counted(alert::acknowledge(session, &ctx, &used(alert)?, condition.as_deref(), None)?);
        }
        Verb::Silence { alert, condition, window, comment } => {
            alert::silence(
                session,
                &ctx,
                alert.as_ref().map(used).transpose()?.as_ref(),
                condition.as_deref(),
                window,
                comment.clone(),
            )?;
        }
        Verb::Unsilence { alert, condition } => {
            return counted(alert::unsilence(
                session,
                &ctx,
                alert.as_ref().map(used).transpose()?.as_ref(),
                condition.as_deref(),
            )?);
        }
        Verb::InstallPack { pack, channel } => Box::pin(alert::install_pack(session, pack, channel.as_deref())).await?,
    }
    Ok(done(tag))
}

/// The columns that a statement answers, if it answers rows.
pub(crate) fn columns(statement: &ObjectStatement) -> Option<Arc<[Column]>> {
    use sightline_types::sql_type::SqlType::{BigInt, Jsonb, Text};
    let columns = match (&statement.verb, statement.kind) {
        (Verb::Execute { .. }, ObjectKind::Channel) => vec![("notification_id", Text)],
        (Verb::Execute { .. }, _) => vec![("run_id", BigInt)],
        (Verb::DryRun { .. }, ObjectKind::Campaign) => DRY_RUN_COLUMNS.to_vec(),
        (Verb::DryRun { .. }, _) => vec![
            ("labels", Jsonb),
            ("values", Jsonb),
            ("from_state", Text),
            ("to_state", Text),
            ("severity", Text),
            ("event", Text),
        ],
        _ => return None,
    };
    Some(columns.into_iter().map(|(name, ty)| Column { name: name.to_string(), ty, table: 0, number: 0 }).collect())
}

fn rows(statement: &ObjectStatement, rows: Vec<Vec<Value>>) -> Result<Answer> {
    let columns = columns(statement).unwrap_or_default();
    let rows = Box::pin(futures::stream::iter([Ok(batch(columns.iter().map(|c| (c.name.as_str(), &c.ty)), rows)?)]));
    Ok(Answer::Rows { columns, rows, tag: RowsTag::Fixed(statement.command().to_string()) })
}

/// As [`find_all`]; none with a notice if it is missing and may be.
fn found(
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
    let mut clauses = object.clauses.clone();
    let to = match change {
        AlterObject::Name(name) => RenameTo::Name(name.clone()),
        AlterObject::Schema(name) => RenameTo::Schema(name.clone()),
        AlterObject::Owner(role) => RenameTo::Owner(role.clone()),
        AlterObject::Enable(enable) => return control::pause(session, ctx, old, !enable),
        AlterObject::Restart(at) => return control::restart(session, allowed, &object, at.as_deref()),
        AlterObject::Override { include, query } => {
            return relation::overrule(session, allowed, &object, *include, query).await;
        }
        AlterObject::Set(new) => {
            // A new rule replaces the query.
            if def.kind == ObjectKind::Segment && new.options.iter().any(|(key, _)| key == crate::rule::OPTION) {
                clauses.source = None;
            }
            return define::define(session, allowed, def, clauses.with(*new.clone()), true).await;
        }
        AlterObject::ResetClause(words) => {
            clauses.reset(words);
            return define::define(session, allowed, def, clauses, true).await;
        }
        AlterObject::ResetOptions(keys) => {
            let mut names = options::names(def.kind);
            if def.kind == ObjectKind::Model {
                names.extend((ModelTrainer::find()?.list_options)(&object)?);
            }
            if def.kind.has_progress() {
                names.extend(ObjectRunner::find(def.kind)?.options);
            }
            keys.iter().try_for_each(|key| object.check_option_name(key, &names))?;
            clauses.options.retain(|(key, _)| !keys.contains(key));
            options::reset(&mut def.options, keys);
            return define::define(session, allowed, def, clauses, true).await;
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
    // Queries keep the name of what they read as it was written.
    let catalog = &ctx.snapshot.catalog;
    let views = catalog.views.values().filter(|view| view.depends_on.contains(&def.id.0)).map(|view| &view.name);
    let objects = catalog.objects.values().filter(|other| other.reads.contains(&def.id.0)).map(|other| &other.name);
    if let Some(reader) = views.chain(objects).next().filter(|_| def.owner == old.owner) {
        let text = format!("cannot rename {} {} because {reader} depends on it", def.kind.noun(), old.name);
        return Err(Error::unsupported(text).hint("Drop that first, and create it again afterwards."));
    }
    define::store(session, allowed, def).map(drop)
}
