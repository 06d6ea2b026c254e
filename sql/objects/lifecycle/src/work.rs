//! Run attempts, which execute as the object's owner without a client connection.
//!
//! An attempt is one transaction whose last operation, [`RunEnd`], ends the run. Its writes therefore exist if and only
//! if the run has ended, no matter when the server crashes. The end identifies the attempt and the tenure that started
//! it, so an attempt that no longer owns the run cannot commit. Work that cannot share a transaction returns
//! [`Worked::Done`], and the caller records the end: such a run may execute twice.

use std::sync::Arc;

use sightline_context::database::Database;
use sightline_context::object::{LAST_SUCCESS_AT, RUN_ID, SCHEDULED_AT};
use sightline_context::settings::Settings;
use sightline_context::user::load_login;
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::{Tenure, home_moved};
use sightline_storage::command::Op;
use sightline_storage::failpoint;
use sightline_storage::jobs::{RunEnd, RunStatus, run_id};
use sightline_types::error::{Result, SqlState};
use sightline_types::ids::{ObjectId, TenantId};
use tracing::warn;

use crate::kind::find_handler;
use crate::record::try_ops;

/// The maximum number of tries when an attempt conflicts with other writers.
const TRIES_MAX: usize = 50;

/// One attempt of a run.
#[derive(Clone, Debug)]
pub struct Work {
    pub tenant: TenantId,
    pub def: Arc<ObjectDef>,
    /// The scheduled times of this run and of the last successful one, in microseconds since 1970.
    pub scheduled_at: i64,
    pub last_success_at: Option<i64>,
    pub lease: Lease,
}

/// Identifies an attempt, and entitles its holder to record the outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Lease {
    /// The OID of the running object.
    pub object: u32,
    pub number: u32,
    pub attempt: u32,
    pub epoch: u64,
}

/// The outcome of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Worked {
    /// The work and the end of the run were committed together.
    Ended,
    /// The work is done and affected `rows` rows; the caller must still record the end.
    Done { rows: u64 },
    /// No work was done, because the condition is not true.
    Skipped,
}

impl Lease {
    /// Builds the record that ends the attempt.
    pub fn ends(&self, status: RunStatus, at: i64) -> RunEnd {
        RunEnd {
            object: self.object,
            number: self.number,
            attempt: self.attempt,
            epoch: self.epoch,
            status,
            reason: None,
            at,
            wake_at: None,
            not_before: at,
            rows: None,
            sqlstate: None,
            message: None,
        }
    }
}

impl Work {
    pub(crate) fn settings(&self) -> Vec<(String, String)> {
        let mut settings = vec![
            ("search_path".to_string(), Settings::list(&self.def.search_path)),
            ("TimeZone".to_string(), self.def.time_zone.clone()),
            ("application_name".to_string(), format!("{} {}", self.def.kind.noun(), self.def.name)),
            (SCHEDULED_AT.to_string(), self.scheduled_at.to_string()),
            (RUN_ID.to_string(), run_id(self.lease.object, self.lease.number).to_string()),
        ];
        settings.extend(self.last_success_at.map(|at| (LAST_SUCCESS_AT.to_string(), at.to_string())));
        settings
    }

    /// Opens a session as the owner that sees everything committed before the attempt.
    ///
    /// # Errors
    /// 57P03 if this node has lost the tenant.
    #[boxed]
    pub async fn open_session(&self, database: &Arc<Database>) -> Result<Session> {
        let login = load_login(&*database.engine.snapshot(self.tenant)?, &self.def, database.engine.clock().now_us())?;
        let mut session = Session::open_nested(database, self.tenant, self.def.owner, self.settings(), login.into())?;
        // Terms only increase, so the session is in the same tenure.
        self.find_tenure(database)?;
        session.pass_barrier().await?;
        Ok(session)
    }

    /// The tenure that started the attempt.
    pub(crate) fn find_tenure(&self, database: &Database) -> Result<Tenure> {
        let tenure = database.find_tenure(self.tenant)?;
        if database.engine.epoch(&tenure) == self.lease.epoch { Ok(tenure) } else { Err(home_moved()) }
    }

    /// Whether the committed state still shows this attempt as running.
    fn goes_on(&self, database: &Database) -> bool {
        let Ok(snapshot) = database.engine.snapshot(self.tenant) else { return false };
        let run = snapshot.jobs.get(&self.lease.object).and_then(|job| job.runs.get(&self.lease.number));
        run.is_some_and(|run| {
            run.status == RunStatus::Running && (run.attempt, run.epoch) == (self.lease.attempt, self.lease.epoch)
        })
    }
}

/// Executes an attempt. Dropping the future cancels the work, and rolls it back unless it is already durable.
///
/// # Errors
/// Any error of its statements; 40001 if every try conflicted, or if the attempt is no longer recorded as running.
#[boxed]
pub async fn run_work(database: &Arc<Database>, work: &Work) -> Result<Worked> {
    let mut tries = 1;
    loop {
        match find_handler(work.def.kind).run(database, work).await {
            Err(e) if e.code() == SqlState::SERIALIZATION_FAILURE && tries < TRIES_MAX && work.goes_on(database) => {
                tries += 1;
            }
            worked => return worked,
        }
    }
}

/// The transaction of an attempt.
pub struct Attempt {
    pub session: Session,
    /// What the transaction will record. It starts as a success.
    pub end: RunEnd,
}

impl Attempt {
    /// Begins the transaction in a session from [`Work::open_session`].
    pub fn begin(mut session: Session, work: &Work) -> Attempt {
        session.begin_implicit(true);
        Attempt { session, end: work.lease.ends(RunStatus::Succeeded, 0) }
    }

    /// Commits the work with the end of the run, or rolls it back if `result` is an error.
    ///
    /// # Errors
    /// The error in `result`, or a commit error.
    #[boxed]
    pub async fn finish(self, result: Result<()>) -> Result<Worked> {
        let Attempt { mut session, end } = self;
        let result = result.and_then(|()| {
            // An object that has dropped itself cannot run twice either, and has no run left to end.
            if session.transaction().drops(ObjectId(end.object)) {
                return Ok(());
            }
            let at = session.database.engine.clock().now_us();
            session.transaction().push(vec![Op::EndRun(RunEnd { at, not_before: at, ..end })], 0, None)
        });
        failpoint::pass("jobs::worked");
        session.end_implicit(result.is_err()).await?;
        failpoint::pass("jobs::ended");
        result.map(|()| Worked::Ended)
    }
}

/// The name of a tenant, for the log and for messages.
pub fn tenant_name(database: &Database, tenant: TenantId) -> String {
    database.engine.meta().tenant(tenant).map_or_else(|| tenant.to_string(), |def| def.name.clone())
}

/// Records the end of an attempt outside the attempt's transaction, together with the kind's report on it. Does nothing
/// if the attempt has already ended.
///
/// # Errors
/// Errors from the log.
#[boxed]
pub async fn record_end(database: &Arc<Database>, work: &Work, end: RunEnd) -> Result<()> {
    let tenure = work.find_tenure(database)?;
    for tries in 1..=TRIES_MAX {
        // The last try records the end alone, so that a report that keeps conflicting cannot hold up the run.
        let report = match tries < TRIES_MAX && work.goes_on(database) {
            true => find_handler(work.def.kind).report_end(database, work, &end),
            false => Ok(Vec::new()),
        };
        let mut ops = report.unwrap_or_else(|error| {
            let (tenant, kind) = (tenant_name(database, work.tenant), work.def.kind.noun());
            warn!(%error, tenant, kind, name = work.def.name, "a run could not be reported");
            Vec::new()
        });
        let notifies = !ops.is_empty();
        ops.push(Op::EndRun(end.clone()));
        if try_ops(database, Some(&tenure), &*database.engine.snapshot(work.tenant)?, ops).await? || !notifies {
            break;
        }
    }
    database.outbox_changed.notify_one();
    Ok(())
}
