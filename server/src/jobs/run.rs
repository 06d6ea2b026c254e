//! One attempt of a run: does the work, and notes how it ended if that is not part of the work.

use std::sync::Arc;
use std::time::Duration;

use sightline_server_core::logging;
use sightline_sql::database::Database;
use sightline_sql::trace::{Origin, Span};
use sightline_sql::watch::Object;
use sightline_sql::watch::secret::Endpoint;
use sightline_sql::work::{Lease, Work, Worked, record_end, tenant_name};
use sightline_storage::catalog::{JobOptions, ObjectDef, ObjectKind};
use sightline_storage::cluster::Tenure;
use sightline_storage::command::Op;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::TenantId;
use sightline_storage::jobs::{Run, RunEnd, RunStatus, run_id};
use tracing::{Instrument, debug, warn};

use crate::outbound::Outbound;

/// Classes of errors that another attempt would only repeat: wrong data, constraints, logins, states, statements.
const PERMANENT: [&str; 6] = ["0A", "22", "23", "25", "28", "42"];

/// A run is resumed after this many crashes. One that outlives none of them may be their cause.
const LOSSES_MAX: u32 = 10;
/// The pause between barriers while there is no majority.
const BARRIER_PAUSE: Duration = Duration::from_millis(500);
/// How long a run that has found the disk full waits for another node to take over.
const HANDOVER_WAIT: Duration = Duration::from_secs(10);

/// What an attempt knows.
pub(super) struct Attempt {
    pub(super) tenure: Tenure,
    pub(super) tenant: TenantId,
    pub(super) def: Arc<ObjectDef>,
    pub(super) run: Run,
    pub(super) last_success_at: Option<i64>,
    /// It is not tried again from then on.
    pub(super) until: Option<i64>,
}

/// Runs the attempt in a trace of its own.
pub(super) async fn run(database: Arc<Database>, outbound: Outbound, attempt: Attempt) {
    let mut span = database.tracer.start_entry("run", None);
    if span.is_recorded() {
        span.add_text("db.namespace", &tenant_name(&database, attempt.tenant));
        span.add_text("sightline.job.kind", attempt.def.kind.noun());
        span.add_text("sightline.job.name", &attempt.def.name);
        span.add_integer("sightline.run.attempt", attempt.run.attempt.into());
    }
    let origin = Origin { request_id: None, trace: span.context() };
    let log_span = logging::run_span(origin.trace);
    origin.scope(Box::pin(run_attempt(database, outbound, attempt, span))).instrument(log_span).await;
}

async fn run_attempt(database: Arc<Database>, outbound: Outbound, attempt: Attempt, mut span: Span) {
    let Attempt { tenure, tenant, def, run, last_success_at, until: _ } = &attempt;
    let lease = Lease { object: def.id.0, number: run.number, attempt: run.attempt, epoch: run.epoch };
    let work = Work {
        tenant: *tenant,
        def: def.clone(),
        scheduled_at: run.scheduled_at,
        last_success_at: *last_success_at,
        lease,
    };
    let is_lost = run.losses > LOSSES_MAX;
    let worked = match is_lost {
        true => {
            Err(Error::new(SqlState::new("57P02"), format!("the server ended {} times during the run", run.losses)))
        }
        false => Box::pin(work_with_majority(&database, &outbound, tenure, &work)).await,
    };
    span.record_result(&worked);
    let is_disk_full = worked.as_ref().is_err_and(|error| error.code() == SqlState::DISK_FULL);
    let is_handed_over = is_disk_full && database.engine.is_clustered() && wait_for_handover(&database, tenure).await;
    let now_us = database.engine.clock().now_us();
    let end = match worked {
        Ok(Worked::Ended) => {
            debug!(kind = def.kind.noun(), name = def.name, %tenant, number = run.number, "run ended");
            return;
        }
        Ok(Worked::Done { rows }) => RunEnd { rows: Some(rows), ..lease.ends(RunStatus::Succeeded, now_us) },
        Ok(Worked::Skipped) => {
            RunEnd { reason: Some("condition".to_string()), ..lease.ends(RunStatus::Skipped, now_us) }
        }
        Err(error) if is_lost => {
            warn!(
                kind = def.kind.noun(),
                name = def.name,
                tenant = tenant_name(&database, *tenant),
                number = run.number,
                "run lost"
            );
            RunEnd { status: RunStatus::Lost, ..failed(&attempt, lease, &error, now_us) }
        }
        // Nothing is recorded. A run whose commit went through has ended with it; any other is resumed as after a crash.
        Err(error) if is_handed_over || database.is_interruption(tenure, &error) => {
            debug!(kind = def.kind.noun(), name = def.name, %tenant, number = run.number, code = %error.code(), "run interrupted");
            return;
        }
        Err(error) => {
            let tenant = tenant_name(&database, *tenant);
            // The message may quote values. It is stored with the run.
            warn!(kind = def.kind.noun(), name = def.name, tenant, number = run.number, attempt = run.attempt, code = %error.code(), "run failed");
            failed(&attempt, lease, &error, now_us)
        }
    };
    if let Err(error) = record_end(&database, &work, end).await {
        // Whoever looks next finds a run that nobody runs, and takes it up again.
        warn!(%error, kind = def.kind.noun(), name = def.name, tenant = tenant_name(&database, *tenant), "the end of a run could not be recorded");
    }
    database.jobs_changed.notify_one();
}

/// Whether a handover begins in time. It does not if no other node has space.
async fn wait_for_handover(database: &Database, tenure: &Tenure) -> bool {
    let homes = database.engine.homes();
    let mut changes = homes.subscribe();
    let begun = async { while homes.open_tenure(tenure.group).is_some() && changes.changed().await.is_ok() {} };
    tokio::time::timeout(HANDOVER_WAIT, begun).await.is_ok()
}

/// Does the work once there is a majority. Waiting for one counts neither against the timeout nor as an attempt.
async fn work_with_majority(
    database: &Arc<Database>,
    outbound: &Outbound,
    tenure: &Tenure,
    work: &Work,
) -> Result<Worked> {
    let has_majority = async || database.engine.tenure_barrier(tenure).await.is_ok();
    loop {
        while !has_majority().await {
            tenure.check()?;
            tokio::time::sleep(BARRIER_PAUSE).await;
        }
        // To a probe and to an alert it is a finding that their time is up.
        let worked = match work.def.kind {
            ObjectKind::Probe => Box::pin(probe(database, outbound, tenure, work)).await,
            ObjectKind::Alert => database.work(work).await,
            _ => in_time(database.work(work), work.def.options.timeout_us).await,
        };
        // A statement can also get this code from elsewhere, and must not be repeated for ever then.
        if !worked.as_ref().is_err_and(|error| error.code() == SqlState::CANNOT_CONNECT_NOW) || has_majority().await {
            return worked;
        }
    }
}

/// Asks the target of a probe, and notes the answer together with the end of the run.
async fn probe(database: &Database, outbound: &Outbound, tenure: &Tenure, work: &Work) -> Result<Worked> {
    let target = Endpoint::open(
        &database.options.secret_key,
        &*database.engine.snapshot(work.tenant)?,
        Object::load(&work.def)?,
    )?;
    let probed = outbound.probe(&target).await;
    database.engine.room().await?;
    let (snapshot, now_us) = (database.engine.snapshot(work.tenant)?, database.engine.clock().now_us());
    let end = Op::EndRun(work.lease.ends(RunStatus::Succeeded, now_us));
    // If it is refused, the run was cancelled meanwhile.
    let ops = probed.noted(&snapshot, &work.def, now_us)?.into_iter().chain([end]).collect();
    database.try_ops_within(tenure, &snapshot, ops).await?;
    database.jobs_changed.notify_one();
    Ok(Worked::Ended)
}

/// Waits for the work, and stops it when its time is up.
async fn in_time(work: impl Future<Output = Result<Worked>>, timeout_us: Option<i64>) -> Result<Worked> {
    let timeout = timeout_us.and_then(|us| u64::try_from(us).ok()).filter(|us| *us > 0).map(Duration::from_micros);
    match timeout {
        None => work.await,
        Some(timeout) => tokio::time::timeout(timeout, work).await.unwrap_or_else(|_| Err(timed_out())),
    }
}

fn timed_out() -> Error {
    Error::new(SqlState::QUERY_CANCELED, "canceling the run due to the schedule's timeout")
}

/// The end of an attempt that went wrong: of the run, or until the next attempt.
fn failed(attempt: &Attempt, lease: Lease, e: &Error, now_us: i64) -> RunEnd {
    let Attempt { def, run, until, .. } = attempt;
    let late = e.code() == SqlState::QUERY_CANCELED;
    let again_at = now_us.saturating_add(backoff(&def.options, run));
    let tried = run.attempt.saturating_sub(run.losses);
    let again = tried <= def.options.retries
        && !PERMANENT.contains(&&e.code().as_str()[..2])
        && until.is_none_or(|until| again_at < until);
    let status = match (again, late) {
        (true, _) => RunStatus::Queued,
        (false, true) => RunStatus::TimedOut,
        (false, false) => RunStatus::Failed,
    };
    let detail = e.get_detail().map(|detail| format!("\nDETAIL: {detail}")).unwrap_or_default();
    RunEnd {
        not_before: again_at,
        // A change that it has failed to follow is still to be followed.
        wake_at: (!matches!(def.kind, ObjectKind::Schedule | ObjectKind::Delivery))
            .then(|| now_us.saturating_add(def.options.retry_backoff_us)),
        sqlstate: Some(e.code().to_string()),
        message: Some(format!("{}{detail}", e.message())),
        ..lease.ends(status, now_us)
    }
}

/// How long it is to the next attempt: any time up to one that doubles with each, so that those who failed together do not come back
/// together.
fn backoff(options: &JobOptions, run: &Run) -> i64 {
    let doubled = options.retry_backoff_us.saturating_mul(1 << run.attempt.saturating_sub(1).min(30));
    let most = doubled.min(options.retry_max_backoff_us).max(0);
    let chance = run_id(run.number, run.attempt).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 1;
    chance.cast_signed() % (most + 1)
}
