//! Compares a running subscription with the tables that its source has now: it follows renames, releases the tables that have left,
//! and gives each new one a local table, which is then due to be copied.

use sightline_connectors::database::{CaptureSpec, RemoteName, RemoteTable, Surveyed};
use sightline_connectors::failure::SCHEMA_CHANGED;
use sightline_context::derived::record_dropped_senders;
use sightline_foreign::server::Server;
use sightline_lifecycle::runner::{Progress, Task, describe_error};
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::command::Op;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result};
use sightline_types::keywords::quote_ident;

use crate::batch::Batch;
use crate::follow::needs_person;
use crate::options::Options;
use crate::protection::check_twin;
use crate::stopped::State;
use crate::subscription::{Extra, show_remote_name};
use crate::tables::{Subscribed, claim_table, find_local_table, note_dependencies, release_table};

/// Returns whether the definition has changed, which ends the task.
pub(crate) async fn apply_survey(
    task: &mut Task,
    server: &Server,
    spec: &CaptureSpec,
    surveyed: &[Surveyed],
) -> Result<bool> {
    let options = Options::read(&task.object)?;
    let (excluded, tables): (Vec<_>, Vec<_>) = surveyed.iter().partition(|table| options.excludes(&table.name));
    let survey = Survey { known: list_known(task)?, tables, excluded, spec };
    for old in &survey.known {
        Box::pin(survey.update_table(task, old, &options)).await?;
    }
    let known = list_known(task)?;
    let is_known = |name: &RemoteName| known.iter().any(|old| old.remote.name == *name);
    for new in survey.tables.iter().filter(|table| !is_known(&table.name)) {
        match Box::pin(add_table(task, &known, new)).await {
            Err(error) if needs_person(&error) => stop_table(task, &new.name, State::Blocked, &error).await?,
            outcome => outcome?,
        }
    }
    let mut extra = Extra::read(&task.progress);
    let is_covered = |name: RemoteName| is_known(&name) || survey.tables.iter().any(|table| table.name == name);
    if extra.stopped.extract_if(.., |stopped| !is_covered(stopped.to_remote_name())).count() > 0 {
        task.note_progress(extra.write(task.progress.clone()), None).await?;
    }
    let mut batch = Batch::begin(task, None).await?;
    let progress = task.progress.clone();
    update_definition(task, &mut batch.session, server, progress, false).await
}

/// Commits the session with a definition that names the tables which the subscription has now. Unless `has_changes`, it does nothing
/// if those are the same. Returns whether it has committed.
pub(crate) async fn update_definition(
    task: &mut Task,
    session: &mut Session,
    server: &Server,
    progress: Progress,
    has_changes: bool,
) -> Result<bool> {
    let ctx = session.context()?;
    let (old, new) = (task.object.def.clone(), note_dependencies(&ctx.snapshot.catalog, &task.object, server)?);
    let has_more = |one: &ObjectDef, other: &ObjectDef| one.named.iter().any(|oid| !other.named.contains(oid));
    if has_more(&old, &new) {
        // The dead letters of a released table keep its protection, as if the subscription had been dropped.
        session.transaction().push(record_dropped_senders(&ctx, &[Op::DropObject(new.id)]), 0, None)?;
    } else if !has_more(&new, &old) && !has_changes {
        return Ok(false);
    }
    drop(ctx);
    task.redefine(session, progress, new).await.map(|()| true)
}

pub(crate) fn list_known(task: &Task) -> Result<Vec<Subscribed>> {
    Subscribed::list(&task.database.engine.snapshot(task.tenant)?.catalog, task.object.def.id)
}

/// Stores that a table is stopped, and adds a new reason to `sys.load_history`.
pub(crate) async fn stop_table(task: &mut Task, name: &RemoteName, state: State, error: &Error) -> Result<()> {
    let (mut extra, reason) = (Extra::read(&task.progress), describe_error(error));
    let old = extra.find_stopped(name).map(|old| (old.state, old.reason.as_ref() == Some(&reason)));
    if old == Some((state, true)) {
        return Ok(());
    }
    extra.stop_table(name, state, Some(reason.clone()), task.database.engine.clock().now_us());
    let is_new = old.is_none_or(|(_, has_same_reason)| !has_same_reason);
    task.note_progress(extra.write(task.progress.clone()), is_new.then_some(&reason)).await
}

/// Ends the hint of an error with the statement that copies a table again.
pub(crate) fn advise_restart(task: &Task, name: &RemoteName, error: Error) -> Error {
    let table = Vec::from_iter(name.schema.iter().chain([&name.name]).map(|part| quote_ident(part))).join(".");
    let statement = format!("ALTER SUBSCRIPTION {} RESTART TABLE {table}", quote_ident(&task.object.def.name));
    let earlier = error.get_hint().map(|hint| format!("{hint} ")).unwrap_or_default();
    error.hint(format!("{earlier}To replace the rows with those of the source, run {statement}."))
}

struct Survey<'a> {
    known: Vec<Subscribed>,
    tables: Vec<&'a Surveyed>,
    excluded: Vec<&'a Surveyed>,
    spec: &'a CaptureSpec,
}

impl Survey<'_> {
    async fn update_table(&self, task: &mut Task, old: &Subscribed, options: &Options) -> Result<()> {
        let name = &old.remote.name;
        let (mut extra, snapshot) = (Extra::read(&task.progress), task.database.engine.snapshot(task.tenant)?);
        let is_stopped = extra.find_stopped(name).is_some();
        let has_same_id = |now: &&&Surveyed| old.ids.table.is_some() && now.ids.table == old.ids.table;
        let has_copy = |now: &Surveyed| {
            self.known.iter().any(|other| other.remote.name == now.name)
                || extra.released.iter().any(|released| released.can_take(&snapshot, &now.name))
        };
        // The name comes first: a table that a migration puts in the place of another has that one's readers.
        match (self.tables.iter().find(|now| now.name == *name), self.tables.iter().find(has_same_id)) {
            (Some(_), _) if is_stopped => Ok(()),
            (Some(now), _) if old.ids.table.is_none() || has_same_id(&now) => {
                complete_description(task, old, now).await
            }
            (Some(_), _) => {
                let message = format!("remote table \"{}\" was replaced by another table", show_remote_name(name));
                let error = Error::new(SCHEMA_CHANGED, message);
                match options.recopies {
                    true => stop_table(task, name, State::Due, &error).await,
                    false => stop_table(task, name, State::Held, &advise_restart(task, name, error)).await,
                }
            }
            (None, Some(now)) if !has_copy(now) => rename_table(task, old, &now.name).await,
            // The capture detaches it after its last changes.
            (None, None) if !is_stopped && self.is_wanted(old) => Ok(()),
            (None, _) => {
                let mut batch = Batch::begin(task, None).await?;
                release_table(&mut batch.session, &task.object, old, &mut extra)?;
                let mut progress = extra.write(task.progress.clone());
                progress.tables_copied_at.remove(&old.id.0);
                batch.commit(task, progress).await
            }
        }
    }

    fn is_wanted(&self, old: &Subscribed) -> bool {
        let name = &old.remote.name;
        let is_same = |now: &&Surveyed| now.name == *name || old.ids.table.is_some() && now.ids.table == old.ids.table;
        let is_listed = |listed: &RemoteName| {
            listed.name.eq_ignore_ascii_case(&name.name)
                && listed.schema.as_ref().zip(name.schema.as_ref()).is_none_or(|(a, b)| a.eq_ignore_ascii_case(b))
        };
        !self.excluded.iter().any(is_same) && (self.spec.tables.is_empty() || self.spec.tables.iter().any(is_listed))
    }
}

/// Records the numbers of columns that are new or that an earlier release did not store, and that the copy keeps removed rows.
async fn complete_description(task: &mut Task, old: &Subscribed, now: &Surveyed) -> Result<()> {
    let has_same_columns = |table: &RemoteTable| {
        table.columns.iter().map(|c| (&c.name, &c.ty)).eq(old.remote.columns.iter().map(|c| (&c.name, &c.ty)))
    };
    let mut ids = old.ids.clone();
    ids.table = now.ids.table;
    if now.table.as_ref().is_ok_and(has_same_columns) && now.ids.columns.starts_with(&ids.columns) {
        ids.columns.clone_from(&now.ids.columns);
    }
    let new = Subscribed { ids, keeps_rows: old.keeps_rows || now.keeps_removed_rows, ..old.clone() };
    if new == *old {
        return Ok(());
    }
    let mut batch = Batch::begin(task, None).await?;
    new.store(&mut batch.session, task.object.def.id)?;
    batch.commit(task, task.progress.clone()).await
}

/// The copy gets the new name too, unless its owner has given it another, or the name is taken.
async fn rename_table(task: &mut Task, old: &Subscribed, name: &RemoteName) -> Result<()> {
    let (mut batch, mut extra) = (Batch::begin(task, None).await?, Extra::read(&task.progress));
    let local_name = old.find_table(&batch.session.context()?.snapshot.catalog)?.name.clone();
    if local_name == old.remote.name.name && local_name != name.name {
        match old.alter(&mut batch.session, &format!("RENAME TO {}", ident(&name.name))).await {
            Err(error) if needs_person(&error) => batch = Batch::begin(task, None).await?,
            outcome => outcome?,
        }
    }
    extra.stopped.retain(|stopped| !stopped.is_of(name));
    for stopped in extra.stopped.iter_mut().filter(|stopped| stopped.is_of(&old.remote.name)) {
        (stopped.schema, stopped.name) = (name.schema.clone(), name.name.clone());
    }
    let new = Subscribed { remote: RemoteTable { name: name.clone(), ..old.remote.clone() }, ..old.clone() };
    new.store(&mut batch.session, task.object.def.id)?;
    batch.commit(task, extra.write(task.progress.clone())).await
}

async fn add_table(task: &mut Task, known: &[Subscribed], new: &Surveyed) -> Result<()> {
    let remote = new.table.as_ref().map_err(Error::again)?;
    let (mut batch, mut extra) = (Batch::begin(task, None).await?, Extra::read(&task.progress));
    let ctx = batch.session.context()?;
    let has_copy = extra.released.iter().any(|released| released.can_take(&ctx.snapshot, &new.name));
    if !has_copy && find_local_table(&ctx, &task.object, &new.name)?.is_none() {
        known.iter().try_for_each(|old| check_twin(&ctx.snapshot.catalog, old, remote, new.ids.table))?;
    }
    claim_table(&mut batch.session, &task.object, remote, &new.ids, &mut extra).await?;
    let is_requested = extra.find_stopped(&new.name).is_some_and(|stopped| stopped.state == State::Requested);
    extra.stop_table(&new.name, if is_requested { State::Requested } else { State::Due }, None, ctx.now_us);
    drop(ctx);
    batch.commit(task, extra.write(task.progress.clone())).await
}
