//! The run of an alert: its query, its evaluation and its DO, in one transaction.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sightline_context::database::Database;
use sightline_context::meter::Weight;
use sightline_context::object::Object;
use sightline_lifecycle::trigger::Times;
use sightline_lifecycle::work::{Attempt, Work, Worked, tenant_name};
use sightline_session::session::Session;
use sightline_storage::jobs::{RunEnd, RunStatus};
use sightline_types::alert::Event;
use sightline_types::error::{Error, Result, SqlState};
use tracing::info;

use super::evaluate;
use super::observe::Observed;
use super::why::add_explanations;
use crate::command::perform_all;

/// Without a timeout, an alert's query may run for the interval to the next evaluation, up to this many microseconds.
const EVALUATION_US_MAX: i64 = 60_000_000;

pub(super) async fn run_alert(database: &Arc<Database>, work: &Work) -> Result<Worked> {
    let (mut attempt, mut events) = (Attempt::begin(work.open_session(database).await?, work), BTreeMap::new());
    let result = Box::pin(evaluate_in_time(&mut attempt.session, work, &mut attempt.end, &mut events)).await;
    let worked = attempt.finish(result).await?;
    for (event, instances) in events.into_iter().filter(|(event, _)| *event != Event::Repeat) {
        let tenant = tenant_name(database, work.tenant);
        info!(tenant, alert = work.def.name, event = event.name(), instances, "alert event");
    }
    Ok(worked)
}

/// Evaluates an alert with `now()` set to the run's scheduled time. If the query fails, the failure is committed as the
/// result. If DO fails, the evaluation commits without it, so that notifications are still sent.
async fn evaluate_in_time(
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
    // Use the current definition: incidents may have been closed for a newer definition than the run's.
    let alert = Object::load(ctx.snapshot.catalog.object(work.def.id).unwrap_or(&work.def))?;
    let mut found = None;
    let (timeout, started) = (Duration::from_micros(timeout_us.unsigned_abs()), Instant::now());
    let tried = tokio::time::timeout(timeout, async {
        session.admit_work(Weight::Query).await?;
        let mut observed = Observed::of(&ctx, &alert).await?;
        add_explanations(&ctx, &alert, &mut observed, timeout.saturating_sub(started.elapsed()) / 2).await;
        let evaluated = evaluate(&ctx, &alert, Ok(&observed))?;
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
    let evaluated = evaluate(&ctx, &alert, found.as_ref().ok_or(&error))?;
    *events = evaluated.events;
    end.status = if error.code() == SqlState::QUERY_CANCELED { RunStatus::TimedOut } else { RunStatus::Failed };
    (end.sqlstate, end.message, end.wake_at) =
        (Some(error.code().to_string()), Some(error.message().to_string()), evaluated.wake_at);
    session.transaction().push(evaluated.ops, 0, None)
}
