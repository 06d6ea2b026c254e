//! Work for nobody who waits at a wire: what a schedule, an alert or a refresh does, in the name of its owner.
//!
//! All of a run is one transaction, and the end of the run is part of it: [`RunEnd`]. So what a run writes is there if and
//! only if the run has ended, wherever the server dies, and nobody who has lost the run meanwhile can still write.
//! A few statements cannot be part of a transaction (`runs_alone`). They do their work first, and the caller notes the end: such a
//! run may happen twice.

use crate::alert::schedule::report_run;
use crate::outbox::try_ops;
use sightline_context::meter::Weight;
use sightline_macros::boxed;
use sightline_storage::records::RecordKind;
use sightline_types::alert::Event;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tracing::{info, warn};

use futures::TryStreamExt;
use sightline_context::database::Database;
use sightline_context::object::{LAST_SUCCESS_AT, Object, RUN_ID, SCHEDULED_AT};
use sightline_context::settings::Settings;
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::{Tenure, home_moved};
use sightline_storage::command::Op;
use sightline_storage::failpoint;
use sightline_storage::jobs::{RunEnd, RunStatus, run_id};
use sightline_syntax::parser::Statement;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::object_kind::ObjectKind;

use crate::alert;
use crate::alert::observe::Observed;
use crate::campaign::CampaignRunner;
use crate::refresh::{Asked, refresh};
use crate::statement::{condition_query, runs_alone};
use crate::trigger::Times;

/// How often a run begins anew that lost a race against others who wrote the same rows.
const TRIES_MAX: usize = 50;
/// Unless it has a timeout, an alert's query may take as long as it is to the next evaluation, and no longer than this; microseconds.
const EVALUATION_US_MAX: i64 = 60_000_000;

/// One attempt of a run.
#[derive(Clone, Debug)]
pub struct Work {
    pub tenant: TenantId,
    pub def: Arc<ObjectDef>,
    /// The moment that the run stands for, and that of the last one that succeeded. Microseconds since 1970.
    pub scheduled_at: i64,
    pub last_success_at: Option<i64>,
    pub lease: Lease,
}

/// Which attempt it is: the right to say how it ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Lease {
    /// The OID of what runs.
    pub object: u32,
    pub number: u32,
    pub attempt: u32,
    pub epoch: u64,
}

/// What an attempt has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Worked {
    /// Its work, and that it has ended is durable with it.
    Ended,
    /// Its work, on so many rows; that it has ended is still to be noted.
    Done { rows: u64 },
    /// Nothing: its condition is not true.
    Skipped,
}

impl Lease {
    /// The end of the attempt.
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

    /// The tenure that started the attempt.
    fn find_tenure(&self, database: &Database) -> Result<Tenure> {
        let tenure = database.find_tenure(self.tenant)?;
        if database.engine.epoch(&tenure) == self.lease.epoch { Ok(tenure) } else { Err(home_moved()) }
    }

    /// Whether the attempt still goes on, as far as everybody else knows.
    fn goes_on(&self, database: &Database) -> bool {
        let Ok(snapshot) = database.engine.snapshot(self.tenant) else { return false };
        let run = snapshot.jobs.get(&self.lease.object).and_then(|job| job.runs.get(&self.lease.number));
        run.is_some_and(|run| {
            run.status == RunStatus::Running && (run.attempt, run.epoch) == (self.lease.attempt, self.lease.epoch)
        })
    }
}

/// Does the work of an attempt. Dropping it stops the work, and undoes it unless it is durable already.
///
/// # Errors
/// Whatever its statements find wrong; 40001 if others were always faster, or if the attempt is over for everybody else.
#[boxed]
pub async fn run_work(database: &Arc<Database>, work: &Work) -> Result<Worked> {
    let mut tries = 1;
    loop {
        match Box::pin(attempt(database, work)).await {
            Err(e) if e.code() == SqlState::SERIALIZATION_FAILURE && tries < TRIES_MAX && work.goes_on(database) => {
                tries += 1;
            }
            worked => return worked,
        }
    }
}

async fn attempt(database: &Arc<Database>, work: &Work) -> Result<Worked> {
    if work.def.kind.has_progress() {
        return Box::pin(crate::runner::run_once(database, work.find_tenure(database)?, work)).await;
    }
    let mut session = Session::open_internal(database, work.tenant, work.def.owner, work.settings())?;
    // Terms only grow, so the session is in the same tenure.
    work.find_tenure(database)?;
    session.pass_barrier().await?;
    let clauses =
        if work.def.kind == ObjectKind::Schedule { Object::load(&work.def)?.clauses } else { Default::default() };
    if let Some(condition) = &clauses.condition
        && !is_true(&mut session, condition).await?
    {
        return Ok(Worked::Skipped);
    }
    let statements = clauses.command.map(|command| session.parse(&command.text)).transpose()?.unwrap_or_default();
    if let [alone] = statements.as_slice()
        && runs_alone(&alone.body)
    {
        return Ok(Worked::Done { rows: perform(&mut session, alone).await? });
    }
    session.begin_implicit(true);
    let mut events = BTreeMap::new();
    let done = together(&mut session, &statements, work, &mut events).await;
    failpoint::pass("jobs::worked");
    session.end_implicit(done.is_err()).await?;
    failpoint::pass("jobs::ended");
    for (event, instances) in events.into_iter().filter(|(event, _)| done.is_ok() && *event != Event::Repeat) {
        info!(
            tenant = tenant_name(database, work.tenant),
            alert = work.def.name,
            event = event.name(),
            instances,
            "alert event"
        );
    }
    done.map(|()| Worked::Ended)
}

/// The name of a tenant, for the log and for messages.
pub fn tenant_name(database: &Database, tenant: TenantId) -> String {
    database.engine.meta().tenant(tenant).map_or_else(|| tenant.to_string(), |def| def.name.clone())
}

/// Records the end of an attempt that was not part of its transaction, with the notifications of a schedule's NOTIFY.
/// Does nothing if the attempt has ended otherwise.
///
/// # Errors
/// Those of the log.
#[boxed]
pub async fn record_end(database: &Arc<Database>, work: &Work, end: RunEnd) -> Result<()> {
    let tenure = work.find_tenure(database)?;
    let reports =
        work.def.kind == ObjectKind::Schedule && (end.status.is_failure() || end.status == RunStatus::Succeeded);
    for tries in 1..=TRIES_MAX {
        let report = || {
            let ctx = Session::open_internal(database, work.tenant, work.def.owner, Vec::new())?.context()?;
            report_run(&ctx, &Object::by_oid(&ctx.snapshot.catalog, work.def.id.0)?, end.message.as_deref())
        };
        let mut ops = if reports && tries < TRIES_MAX && work.goes_on(database) { report() } else { Ok(Vec::new()) }.unwrap_or_else(|error| {
            warn!(%error, tenant = tenant_name(database, work.tenant), schedule = work.def.name, "a run could not be reported");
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

/// Does the work, and lets the end of the run be the last operation of its transaction.
async fn together(
    session: &mut Session,
    statements: &[Arc<Statement>],
    work: &Work,
    events: &mut BTreeMap<Event, usize>,
) -> Result<()> {
    let mut end = work.lease.ends(RunStatus::Succeeded, 0);
    if work.def.kind == ObjectKind::Alert {
        Box::pin(evaluate(session, work, &mut end, events)).await?;
    } else if work.def.kind == ObjectKind::Campaign {
        let ctx = session.context()?;
        let ops = (CampaignRunner::find()?.start_run)(&ctx, &Object::by_oid(&ctx.snapshot.catalog, work.def.id.0)?)?;
        session.transaction().push(ops, 0, None)?;
    } else if work.def.kind.is_refreshed() {
        session.admit_work(Weight::Query).await?;
        session.take_turn(work.def.table()).await?;
        // As it is defined now: its record and its rows may be of a newer definition than the run.
        let ctx = session.context()?;
        let steps =
            Box::pin(refresh(&ctx, &Object::by_oid(&ctx.snapshot.catalog, work.def.id.0)?, Asked::default())).await?;
        end.rows = Some(steps.rows);
        steps.finish(session.transaction())?;
    } else {
        end.rows = Some(perform_all(session, statements).await?);
    }
    // What is to run once drops itself. That cannot happen twice either, and leaves no run to end.
    if session.transaction().drops(work.def.id) {
        return Ok(());
    }
    if work.def.kind == ObjectKind::Schedule
        && session.database.engine.snapshot(work.tenant)?.records.of(RecordKind::State, work.def.id).next().is_some()
    {
        let ctx = session.write_context()?;
        if let Some(def) = ctx.snapshot.catalog.object(work.def.id) {
            session.transaction().push(report_run(&ctx, &Object::load(def)?, None)?, 0, None)?;
        }
    }
    let at = session.database.engine.clock().now_us();
    session.transaction().push(vec![Op::EndRun(RunEnd { at, not_before: at, ..end })], 0, None)
}

/// Evaluates an alert with `now()` at the moment that the run stands for. If its query fails, that is what is committed; if its DO
/// does, the evaluation is without it: people are told all the same.
async fn evaluate(
    session: &mut Session,
    work: &Work,
    end: &mut RunEnd,
    events: &mut BTreeMap<Event, usize>,
) -> Result<()> {
    let times = Times::of(&work.def.trigger)?;
    let usual = times.after(work.scheduled_at).and_then(|next| times.interval(next));
    let timeout_us =
        work.def.options.timeout_us.filter(|us| *us > 0).unwrap_or(usual.unwrap_or(i64::MAX).min(EVALUATION_US_MAX));
    session.transaction().started_us = work.scheduled_at;
    let ctx = session.context()?;
    // As it is defined now: its incidents may have been closed for a newer definition than the run's.
    let alert = Object::load(ctx.snapshot.catalog.object(work.def.id).unwrap_or(&work.def))?;
    let mut found = None;
    let tried = tokio::time::timeout(Duration::from_micros(timeout_us.unsigned_abs()), async {
        session.admit_work(Weight::Query).await?;
        let observed = Observed::of(&ctx, &alert).await?;
        let evaluated = alert::evaluate(&ctx, &alert, Ok(&observed))?;
        (end.rows, end.wake_at, *events) = (Some(observed.count()), evaluated.wake_at, evaluated.events);
        session.transaction().push(evaluated.ops, 0, None)?;
        if let Some(command) = alert.clauses.command.as_ref().filter(|_| !evaluated.fired.is_empty()) {
            ctx.limits.show_alert_rows(Some(observed.given(&evaluated.fired)?));
            found = Some(observed);
            perform_all(session, &session.parse(&command.text)?).await?;
        }
        Ok(())
    });
    let late = |_| Err(Error::new(SqlState::QUERY_CANCELED, "canceling the evaluation due to its timeout"));
    let error = match tried.await.unwrap_or_else(late) {
        // The next attempt evaluates the alert; a failover must not count as an error of its query.
        Err(error) if session.database.is_interruption(session.tenure(), &error) => return Err(error),
        Err(error) if error.code() != SqlState::SERIALIZATION_FAILURE => error,
        other => return other,
    };
    session.end_implicit(true).await?;
    session.begin_implicit(true);
    let evaluated = alert::evaluate(&ctx, &alert, found.as_ref().ok_or(&error))?;
    *events = evaluated.events;
    end.status = if error.code() == SqlState::QUERY_CANCELED { RunStatus::TimedOut } else { RunStatus::Failed };
    (end.sqlstate, end.message, end.wake_at) =
        (Some(error.code().to_string()), Some(error.message().to_string()), evaluated.wake_at);
    session.transaction().push(evaluated.ops, 0, None)
}

async fn perform_all(session: &mut Session, statements: &[Arc<Statement>]) -> Result<u64> {
    let mut rows = 0;
    for statement in statements {
        rows += perform(session, statement).await?;
    }
    Ok(rows)
}

async fn is_true(session: &mut Session, condition: &str) -> Result<bool> {
    let mut found = false;
    for answer in session.run_simple(&condition_query(condition)).await? {
        if let Answer::Rows { rows, .. } = answer {
            found = rows.try_fold(false, |found, batch| async move { Ok(found || batch.num_rows() > 0) }).await?;
        }
    }
    Ok(found)
}

/// Runs a statement to its end, and answers how many rows it has written.
async fn perform(session: &mut Session, statement: &Arc<Statement>) -> Result<u64> {
    let prepared = session.prepare(statement.clone(), &[]).await?;
    match session.execute(&prepared, Vec::new()).await? {
        Answer::Done { tag } => Ok(tag.rsplit_once(' ').and_then(|(_, rows)| rows.parse().ok()).unwrap_or_default()),
        // Whatever computing them does is done; nobody reads them.
        Answer::Rows { rows, .. } | Answer::Fetched { rows, .. } | Answer::CopyOut { rows, .. } => {
            rows.try_for_each(|_| async { Ok(()) }).await.map(|()| 0)
        }
        Answer::CopyIn(_) => Err(Error::unsupported("COPY FROM STDIN has nobody to read from in a schedule")),
        Answer::Empty => Ok(0),
    }
}
