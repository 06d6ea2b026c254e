//! PAUSE, RESUME and EXECUTE.

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::rows::Value;
use sightline_context::object::options::unknown;
use sightline_context::object::{Object, RESTORE_PAUSE_REASON, find};
use sightline_context::query::QueryContext;
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::done;
use sightline_storage::catalog::{ObjectDef, Paused};
use sightline_storage::command::Op;
use sightline_storage::jobs::{Cause, Decision, Job, Run, RunStatus, run_id};
use sightline_syntax::parser::object::Name;
use sightline_types::codec::datetime_input::parse_timestamptz;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use super::{ExecuteOptions, define, options};
use crate::kind::find_handler;
use crate::runner::Progress;
use crate::trigger::Times;

/// The cap on the count of runs skipped during a pause.
const COUNTED_MAX: u64 = 10_000;

/// The named objects or, without names, all objects of the kind that the session may pause.
pub(super) fn named(ctx: &QueryContext, kind: ObjectKind, names: Option<&[Name]>) -> Result<Vec<Arc<ObjectDef>>> {
    match names {
        Some(names) => names.iter().map(|name| find(ctx, kind, name)).collect(),
        None => {
            let may =
                |def: &&Arc<ObjectDef>| def.kind == kind && authorize(&ctx.identity, Action::UseObject(def)).is_ok();
            Ok(ctx.snapshot.catalog.objects.values().filter(may).cloned().collect())
        }
    }
}

/// PAUSE or RESUME. Runs that fall due during a pause are unwanted, so they are counted as skipped and not caught up.
pub(super) fn pause(session: &mut Session, ctx: &QueryContext, old: &ObjectDef, pause: bool) -> Result<()> {
    let allowed = authorize(&ctx.identity, Action::UseObject(old))?;
    if pause {
        if old.paused.is_none() || is_paused_by_restore(old) {
            let paused = Some(Paused { at: ctx.now_us, reason: None });
            session.apply(allowed, vec![Op::PutObject(ObjectDef { paused, ..old.clone() })])?;
        }
        return Ok(());
    }
    let resumed = find_handler(old.kind).resume_tables(ctx, old)?;
    let resumed = resumed.map(|progress| replace_progress(session, allowed, old, &progress)).transpose()?;
    let old = resumed.as_deref().unwrap_or(old);
    if old.paused.is_none() {
        return Ok(());
    }
    let def = ObjectDef { paused: None, since: ctx.now_us, ..old.clone() };
    let mut ops = vec![Op::PutObject(def)];
    let job = ctx.snapshot.jobs.get(&old.id.0).cloned().unwrap_or_default();
    let times = Times::of(&old.trigger)?;
    let from = job.decided.max(old.since);
    let mut runs = Vec::new();
    if let Some(last) = times.last(from, ctx.now_us) {
        let count = times.count(from, ctx.now_us, COUNTED_MAX);
        let run = Run::queued(job.next_number(), last, Cause::Due, old.version, ctx.now_us);
        runs.push(job.pass_over(Run { count, ..run }, RunStatus::Skipped, "paused", ctx.now_us));
    }
    if !runs.is_empty() || job.failures > 0 {
        ops.push(decision(ctx, old.id, &job, 0, runs));
    }
    session.apply(allowed, ops)
}

fn is_paused_by_restore(def: &ObjectDef) -> bool {
    def.paused.as_ref().is_some_and(|paused| paused.reason.as_deref() == Some(RESTORE_PAUSE_REASON))
}

/// RESUME ALL RESTORED. It resumes all or nothing, so that no job stays paused unnoticed.
pub(crate) fn resume_restored(session: &mut Session) -> Result<Answer> {
    let ctx = session.write_context()?;
    let paused = Vec::from_iter(ctx.snapshot.catalog.objects.values().filter(|def| is_paused_by_restore(def)));
    paused.iter().try_for_each(|def| pause(session, &ctx, def, false))?;
    Ok(done(format!("RESUME {}", paused.len())))
}

/// RESTART moves the position, and ends a pause that an error has caused.
pub(super) fn restart(session: &mut Session, allowed: Allowed, object: &Object, at: Option<&str>) -> Result<()> {
    let (ctx, old) = (session.context()?, &object.def);
    let at = at.map(|text| parse_timestamptz(text, &sightline_plan::style_now(&ctx))).transpose()?;
    let mut progress =
        Progress { last_error: None, last_error_at: None, lag: None, ..Progress::load(&ctx.snapshot, old.id)? };
    find_handler(old.kind).restart(&ctx, object, &mut progress, at)?;
    resume_from(session, allowed, old, &progress)
}

/// As [`restart`], for some tables of a subscription.
pub(super) fn restart_tables(session: &mut Session, allowed: Allowed, object: &Object, names: &[Name]) -> Result<()> {
    let (ctx, old) = (session.context()?, &object.def);
    let mut progress = Progress::load(&ctx.snapshot, old.id)?;
    find_handler(old.kind).restart_tables(&ctx, object, &mut progress, names)?;
    resume_from(session, allowed, old, &progress)
}

fn resume_from(session: &mut Session, allowed: Allowed, old: &ObjectDef, progress: &Progress) -> Result<()> {
    let def = replace_progress(session, allowed, old, progress)?;
    if def.paused.as_ref().is_some_and(|paused| paused.reason.is_some()) {
        let ctx = session.context()?;
        pause(session, &ctx, &def, false)?;
    }
    Ok(())
}

/// The definition gets a new version, which makes a follower start again.
fn replace_progress(
    session: &mut Session,
    allowed: Allowed,
    old: &ObjectDef,
    progress: &Progress,
) -> Result<Arc<ObjectDef>> {
    progress.store(session, allowed, old.id)?;
    define::store(session, allowed, old.clone())
}

pub(super) fn decision(ctx: &QueryContext, id: ObjectId, job: &Job, failures: u32, runs: Vec<Run>) -> Op {
    let (seen, epoch, decided) = (job.version, ctx.database.engine.epoch(ctx.limits.tenure()), job.decided);
    Op::DecideRuns(Decision { object: id.0, seen, epoch, decided, watched: job.watched, failures, runs })
}

/// EXECUTE: queues a run in the statement's transaction. The run starts once that transaction is durable.
pub fn execute(session: &mut Session, ctx: &QueryContext, def: &ObjectDef, given: &ExecuteOptions) -> Result<Value> {
    let allowed = authorize(&ctx.identity, Action::UseObject(def))?;
    let handler = find_handler(def.kind);
    handler.check_executable(def)?;
    let (mut scheduled_at, mut overlap) = (ctx.now_us, def.options.on_overlap);
    for (key, value) in given {
        let value = value.as_deref().unwrap_or_default();
        match key.as_str() {
            "scheduled_at" => scheduled_at = parse_timestamptz(value, ctx.settings.style())?,
            "on_overlap" => overlap = options::overlap(value)?,
            _ => return Err(unknown(key, &["scheduled_at", "on_overlap"])),
        }
    }
    // The timestamp of the object's state never decreases, so a run in the future would block all later ones.
    if handler.tracks_tables() && !(0..=ctx.now_us).contains(&scheduled_at) {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "scheduled_at must lie between 1970 and now"));
    }
    let job = ctx.snapshot.jobs.get(&def.id.0).cloned().unwrap_or_default();
    let number = job.next_number();
    let run = Run::queued(number, scheduled_at, Cause::Manual, def.version, ctx.now_us);
    let run = Run { graph: run_id(def.id.0, number), ..run };
    let runs = job.admit(run, overlap, ctx.now_us);
    let last = runs.last().map(|run| (run.number, run.status));
    if let Some((_, RunStatus::Skipped)) = last {
        let text = format!("{} \"{}\" is running already: the run is skipped", def.kind.noun(), def.name);
        let mut notice = Notice::new(SqlState::new("00000"), text);
        notice.hint = Some("Use WITH (on_overlap = 'queue') to let it wait.".to_string());
        session.notice(notice);
    }
    session.apply(allowed, vec![decision(ctx, def.id, &job, job.failures, runs)])?;
    Ok(run_id(def.id.0, last.map_or(number, |(number, _)| number)).cast_signed().into())
}
