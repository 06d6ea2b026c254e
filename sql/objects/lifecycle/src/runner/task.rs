//! One run, or one connection of a follower, and the commits of its batches.
//!
//! Each batch writes the progress record by compare-and-swap, and each change of the definition increments that
//! record's version. A task that has been paused, replaced or superseded therefore cannot commit. Neither can one whose
//! node has lost the tenant.

use std::sync::Arc;

use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_context::settings::Settings;
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_storage::catalog::{ObjectDef, Paused};
use sightline_storage::cluster::{Tenure, home_moved};
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::failpoint;
use sightline_storage::jobs::{RunEnd, RunStatus};
use sightline_storage::records::{RecordChange, RecordKey};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TenantId};
use tracing::warn;

use super::{Lags, Progress, history};
use crate::kind::find_handler;
use crate::record::try_ops;
use crate::work::{Work, Worked, tenant_name};

/// The maximum number of tries to commit a pause that conflicts with other catalog changes.
const PAUSE_TRIES: usize = 10;

/// The context of [`run_task`](crate::kind::ObjectHandler::run_task).
pub struct Task {
    pub database: Arc<Database>,
    pub tenant: TenantId,
    pub object: Object,
    /// As last committed.
    pub progress: Progress,
    /// The scheduled time of the run, or the start time of the follower.
    pub scheduled_at: i64,
    tenure: Tenure,
    /// The version of the progress record.
    version: u64,
    /// None for a follower.
    work: Option<Work>,
    initial_rows: u64,
    has_committed: bool,
    has_ended: bool,
}

/// Why a follower has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Followed {
    /// It was paused, replaced or dropped, or lost a race. It can restart immediately if it is still needed.
    Interrupted,
    /// A possibly transient error. `has_committed` is true if a batch was committed before it.
    Failed { has_committed: bool },
}

impl Task {
    async fn start(
        database: &Arc<Database>,
        tenure: Tenure,
        tenant: TenantId,
        id: ObjectId,
        work: Option<Work>,
    ) -> Result<Task> {
        database.engine.tenure_barrier(&tenure).await?;
        let snapshot = database.engine.snapshot(tenant)?;
        let progress = Progress::load(&snapshot, id)?;
        Ok(Task {
            database: database.clone(),
            tenant,
            object: Object::by_oid(&snapshot.catalog, id.0)?,
            initial_rows: progress.rows,
            progress,
            scheduled_at: work.as_ref().map_or_else(|| database.engine.clock().now_us(), |work| work.scheduled_at),
            tenure,
            version: read_version(&snapshot, id),
            work,
            has_committed: false,
            has_ended: false,
        })
    }

    pub fn is_follower(&self) -> bool {
        self.work.is_none()
    }

    /// Opens a session as the owner, with the object's settings, in an implicit transaction.
    ///
    /// # Errors
    /// 57P03 if this node has lost the tenant.
    #[boxed]
    pub async fn open_session(&self) -> Result<Session> {
        let def = &self.object.def;
        let mut settings = self.work.as_ref().map(Work::settings).unwrap_or_default();
        settings.extend([
            ("search_path".to_string(), Settings::list(&def.search_path)),
            ("TimeZone".to_string(), def.time_zone.clone()),
            ("application_name".to_string(), format!("{} {}", def.kind.noun(), def.name)),
        ]);
        let mut session = Session::open_internal(&self.database, self.tenant, def.owner, settings)?;
        let engine = &self.database.engine;
        if engine.epoch(session.tenure()) != engine.epoch(&self.tenure) {
            return Err(home_moved());
        }
        session.pass_barrier().await?;
        session.begin_implicit(true);
        Ok(session)
    }

    /// Commits the session's writes and the progress in one command, and begins another transaction.
    ///
    /// # Errors
    /// 40001 on a write conflict, which can be retried; 55006 if the task is outdated; any commit error.
    #[boxed]
    pub async fn commit(&mut self, session: &mut Session, progress: Progress) -> Result<()> {
        self.commit_batch(session, progress, None).await
    }

    /// As [`commit`](Task::commit), and ends the run in the same command.
    ///
    /// # Errors
    /// As for `commit`.
    #[boxed]
    pub async fn finish(&mut self, session: &mut Session, progress: Progress) -> Result<()> {
        let (at, rows) = (self.read_clock(), Some(progress.rows.saturating_sub(self.initial_rows)));
        let end = self.work.as_ref().map(|work| RunEnd { rows, ..work.lease.ends(RunStatus::Succeeded, at) });
        self.commit_batch(session, progress, end).await?;
        self.has_ended = true;
        Ok(())
    }

    async fn commit_batch(&mut self, session: &mut Session, progress: Progress, end: Option<RunEnd>) -> Result<()> {
        let (batches, committed_at) = (self.progress.batches + 1, Some(self.read_clock()));
        let mut progress = Progress { batches, committed_at, last_error: None, last_error_at: None, ..progress };
        let snapshot = self.database.engine.snapshot(self.tenant)?;
        let minute = history::record_batch(&snapshot, &self.object.def, &self.progress, &mut progress)?;
        drop(snapshot);
        let ops = [Some(self.build_put(&progress)), minute, end.map(Op::EndRun)].into_iter().flatten().collect();
        failpoint::pass("runner::batch");
        let is_committed = session.commit_with(ops).await?;
        failpoint::pass("runner::committed");
        session.begin_implicit(true);
        if !is_committed {
            return Err(self.report_refusal());
        }
        (self.progress, self.version, self.has_committed) = (progress, self.version + 1, true);
        self.publish_lag(None);
        Ok(())
    }

    /// As [`commit`](Task::commit), and replaces the definition in the same command. The task is outdated afterwards.
    ///
    /// # Errors
    /// As for `commit`.
    #[boxed]
    pub async fn redefine(&mut self, session: &mut Session, progress: Progress, def: ObjectDef) -> Result<()> {
        let is_committed = session.commit_with(vec![self.build_put(&progress), Op::PutObject(def)]).await?;
        if is_committed { Ok(()) } else { Err(self.report_refusal()) }
    }

    /// Stores the progress without a batch. An `error` is added to `sys.load_history`, though the task goes on.
    ///
    /// # Errors
    /// 55006 if the task is outdated; errors from the log.
    #[boxed]
    pub async fn note_progress(&mut self, progress: Progress, error: Option<&str>) -> Result<()> {
        let at = self.read_clock();
        self.write_progress(progress, error.map(|error| (at, error))).await
    }

    /// Publishes the lag without a commit, and clears a stored error.
    ///
    /// # Errors
    /// 55006 if the task is outdated; errors from the log.
    #[boxed]
    pub async fn report_healthy(&mut self, lag: Option<u64>) -> Result<()> {
        self.publish_lag(lag);
        if self.progress.last_error.is_none() {
            return Ok(());
        }
        self.store_progress(Progress { last_error: None, last_error_at: None, ..self.progress.clone() }).await
    }

    fn publish_lag(&self, lag: Option<u64>) {
        let (mut lags, key) = (self.database.extension::<Lags>().0.lock(), (self.tenant, self.object.def.id));
        match lag {
            Some(lag) => lags.insert(key, lag),
            None => lags.remove(&key),
        };
    }

    fn read_clock(&self) -> i64 {
        self.database.engine.clock().now_us()
    }

    fn build_put(&self, progress: &Progress) -> Op {
        let value = serde_json::to_vec(progress).expect("keys of maps are strings");
        let key = RecordKey::of_progress(self.object.def.id);
        Op::PutRecord(RecordChange { key, seen: self.version, value: Some(value.into()) })
    }

    async fn store_progress(&mut self, progress: Progress) -> Result<()> {
        let (at, error) = (progress.last_error_at, progress.last_error.clone());
        self.write_progress(progress, at.zip(error.as_deref())).await
    }

    async fn write_progress(&mut self, progress: Progress, error: Option<(i64, &str)>) -> Result<()> {
        let snapshot = self.database.engine.snapshot(self.tenant)?;
        let mut ops = vec![self.build_put(&progress)];
        if let Some((at, error)) = error {
            ops.extend(history::record_error(&snapshot, &self.object.def, at, error)?);
        }
        if !try_ops(&self.database, Some(&self.tenure), &snapshot, ops).await? {
            return Err(self.report_refusal());
        }
        (self.progress, self.version) = (progress, self.version + 1);
        Ok(())
    }

    /// Whether another writer has changed the definition or the progress.
    fn is_outdated(&self) -> bool {
        let id = self.object.def.id;
        let snapshot = self.database.engine.snapshot(self.tenant);
        !snapshot.is_ok_and(|now| now.catalog.object(id).is_some() && read_version(&now, id) == self.version)
    }

    fn report_refusal(&self) -> Error {
        let def = &self.object.def;
        match self.is_outdated() {
            true => Error::new(SqlState::new("55006"), format!("{} \"{}\" has changed", def.kind.noun(), def.name)),
            false => {
                Error::new(SqlState::SERIALIZATION_FAILURE, "could not commit the batch due to a concurrent update")
            }
        }
    }

    /// Whether an error is unrelated to the source and the definition.
    fn is_interruption(&self, error: &Error) -> bool {
        error.code() == SqlState::SERIALIZATION_FAILURE || self.database.is_interruption(&self.tenure, error)
    }

    /// Stores an error, and pauses the object if the error requires it. If that fails, it is retried when the error
    /// recurs.
    async fn record_error(&mut self, error: &Error) {
        let (text, def) = (describe_error(error), self.object.def.clone());
        let should_pause = find_handler(def.kind).should_pause(error);
        let is_new = self.progress.last_error.as_ref() != Some(&text);
        let (kind, tenant) = (def.kind.noun(), tenant_name(&self.database, self.tenant));
        let recorded = if should_pause && def.paused.is_none() {
            // The message may quote values, so it is stored and not logged.
            warn!(kind, name = def.name, tenant, code = %error.code(), "paused");
            self.pause(text).await
        } else if is_new {
            if self.is_follower() {
                warn!(kind, name = def.name, tenant, code = %error.code(), "loading failed, and will be retried");
            }
            let last_error_at = Some(self.read_clock());
            self.store_progress(Progress { last_error: Some(text), last_error_at, ..self.progress.clone() }).await
        } else {
            Ok(())
        };
        if let Err(error) = recorded {
            warn!(kind, name = def.name, tenant, code = %error.code(), "an error could not be recorded");
        }
    }

    async fn pause(&self, reason: String) -> Result<()> {
        let (engine, at) = (&self.database.engine, self.read_clock());
        let progress = Progress { last_error: None, last_error_at: None, ..self.progress.clone() };
        let def = ObjectDef {
            paused: Some(Paused { at, reason: Some(reason.clone()) }),
            ..ObjectDef::clone(&self.object.def)
        };
        for _ in 0..PAUSE_TRIES {
            let snapshot = engine.snapshot(self.tenant)?;
            let mut ops = vec![self.build_put(&progress), Op::PutObject(def.clone())];
            ops.extend(history::record_error(&snapshot, &def, at, &reason)?);
            let mut command = Command::new(Some(self.tenant), at, snapshot.index, ops).within(Some(&self.tenure));
            command.catalog_version = Some(snapshot.catalog.version);
            if matches!(engine.propose(command).await?, Outcome::Applied(_)) {
                return Ok(());
            }
        }
        Err(self.report_refusal())
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.publish_lag(None);
    }
}

/// Returns an error as the system views show it: its SQLSTATE and message, then its detail and hint on lines of their own.
pub fn describe_error(error: &Error) -> String {
    let parts = [Some(error.message()), error.get_detail(), error.get_hint()].into_iter().flatten();
    format!("{}: {}", error.code(), parts.collect::<Vec<_>>().join("\n"))
}

fn read_version(snapshot: &TenantSnapshot, id: ObjectId) -> u64 {
    snapshot.records.get(&RecordKey::of_progress(id)).map_or(0, |record| record.version)
}

/// Performs an attempt of a run as a [`Task`].
///
/// # Errors
/// Errors of the task, which are also stored with its progress.
#[boxed]
pub async fn run_once(database: &Arc<Database>, work: &Work) -> Result<Worked> {
    let tenure = work.find_tenure(database)?;
    let mut task = Task::start(database, tenure, work.tenant, work.def.id, Some(work.clone())).await?;
    let result = find_handler(task.object.def.kind).run_task(&mut task).await;
    match result {
        Ok(()) if task.has_ended => return Ok(Worked::Ended),
        Ok(()) => task.report_healthy(None).await?,
        // The committed batches are kept, and the next run continues from there.
        Err(error) if task.is_outdated() && error.code().as_str() == "55006" && task.has_committed => {}
        Err(error) if task.is_outdated() || task.is_interruption(&error) => return Err(error),
        Err(error) => {
            task.record_error(&error).await;
            return Err(error);
        }
    }
    Ok(Worked::Done { rows: task.progress.rows.saturating_sub(task.initial_rows) })
}

/// Runs a follower until it stops. Dropping the future stops it too.
#[boxed]
pub async fn follow_source(database: &Arc<Database>, tenure: &Tenure, tenant: TenantId, def: &ObjectDef) -> Followed {
    let started = Task::start(database, tenure.clone(), tenant, def.id, None).await;
    let Ok(mut task) = started else { return Followed::Failed { has_committed: false } };
    if task.object.def.paused.is_some() || !task.object.def.is_follower() {
        return Followed::Interrupted;
    }
    let result = find_handler(task.object.def.kind).run_task(&mut task).await;
    match result {
        Err(error) if !task.is_outdated() && !task.is_interruption(&error) => {
            task.record_error(&error).await;
            Followed::Failed { has_committed: task.has_committed }
        }
        _ => Followed::Interrupted,
    }
}
