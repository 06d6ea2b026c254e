//! Which runs an object is to have, and which of them begin. Pure: it reads no clock, and does nothing else.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use sightline_sql::trigger::Times;
use sightline_storage::catalog::{CatchUp, ObjectDef, Required, Span, Trigger};
use sightline_storage::ids::ObjectId;
use sightline_storage::jobs::{Cause, Decision, Job, Jobs, Run, RunStatus, run_id};

/// A run that begins so late is no run that was missed, microseconds.
const GRACE_US: i64 = 60_000_000;
/// The usual length of time within which a missed run is made up for is that to the next one, and no more than a day.
const WINDOW_US: i64 = 86_400_000_000;
/// Missed runs are made up for one by one up to so many.
const CAUGHT_UP_MAX: usize = 100;
/// They are counted up to so many.
const COUNTED_MAX: u64 = 10_000;
/// The usual jitter of a grid: a twentieth of its width, and no more than this.
const JITTER_US: i64 = 30_000_000;

/// What there is to be decided about.
pub(super) struct Seen<'a> {
    pub(super) def: &'a ObjectDef,
    pub(super) times: &'a Times,
    pub(super) job: &'a Job,
    /// The runs of all objects, by OID.
    pub(super) jobs: &'a Jobs,
    /// Of the tables that it watches, if it does.
    pub(super) fingerprint: Option<u64>,
    pub(super) now_us: i64,
    pub(super) epoch: u64,
    /// Whether a run of this epoch still goes on.
    pub(super) goes_on: &'a dyn Fn(u32) -> bool,
    /// How many runs may begin.
    pub(super) room: usize,
}

/// What is decided.
#[derive(Debug)]
pub(super) struct Decided {
    /// None if all stays as it is.
    pub(super) decision: Option<Decision>,
    /// When there is something to decide again.
    pub(super) next: Option<i64>,
    /// It has failed too often.
    pub(super) pause: bool,
    /// Since when a run waits that lacks only room.
    pub(super) waits_since: Option<i64>,
}

/// Decides.
pub(super) fn decide(seen: &Seen) -> Decided {
    let mut draft = Draft { job: seen.job.clone(), changed: BTreeMap::new() };
    take_up(seen, &mut draft);
    match &seen.def.trigger {
        Trigger::After { parents, on } if !seen.def.kind.is_refreshed() => follow(seen, &mut draft, parents, *on),
        _ => come_due(seen, &mut draft),
    }
    if change_due(seen, &draft.job).is_some_and(|at| at <= seen.now_us) {
        let number = draft.job.next_number();
        let run = Run::queued(number, seen.now_us, Cause::Change, seen.def.version, seen.now_us);
        draft.put(Run { graph: run_id(seen.def.id.0, number), ..run });
    }
    let waits_since = begin(seen, &mut draft);
    let most = seen.def.options.pause_after_failures;
    let pause = seen.def.paused.is_none() && most > 0 && draft.job.failures >= most;
    Decided { next: next(seen, &draft.job), decision: draft.decision(seen), pause, waits_since }
}

/// The runs as they will be.
struct Draft {
    job: Job,
    changed: BTreeMap<u32, Run>,
}

impl Draft {
    fn put(&mut self, run: Run) {
        self.changed.insert(run.number, run.clone());
        self.job.put(run);
    }

    fn decision(self, seen: &Seen) -> Option<Decision> {
        let Draft { job, changed } = self;
        let same = changed.is_empty() && (job.decided, job.failures) == (seen.job.decided, seen.job.failures);
        (!same).then(|| Decision {
            object: seen.def.id.0,
            seen: seen.job.version,
            epoch: seen.epoch,
            decided: job.decided,
            watched: job.watched,
            failures: job.failures,
            runs: changed.into_values().collect(),
        })
    }
}

/// Runs that nobody runs any more wait for another attempt: their server has ended.
fn take_up(seen: &Seen, draft: &mut Draft) {
    let alone =
        |run: &&Arc<Run>| run.status == RunStatus::Running && !(run.epoch == seen.epoch && (seen.goes_on)(run.number));
    for run in seen.job.runs.values().filter(alone) {
        let run = Run { losses: run.losses + 1, message: Some("the server ended".to_string()), ..Run::clone(run) };
        draft.put(Run { status: RunStatus::Queued, not_before: seen.now_us, ..run });
    }
}

/// Makes runs of the moments that have come.
fn come_due(seen: &Seen, draft: &mut Draft) {
    let Seen { def, times, now_us, .. } = *seen;
    let until = now_us.saturating_sub(jitter(def, times));
    let from = draft.job.decided.max(def.since);
    let Some(last) = times.last(from, until).filter(|_| def.paused.is_none()) else { return };
    draft.job.decided = last;
    let window =
        def.options.catch_up_window_us.unwrap_or_else(|| times.interval(last).unwrap_or(i64::MAX).min(WINDOW_US));
    let late = until.saturating_sub(last);
    let wanted = match def.options.catch_up {
        CatchUp::Latest if late <= window.max(GRACE_US) => VecDeque::from([last]),
        CatchUp::None if late <= GRACE_US => VecDeque::from([last]),
        CatchUp::Latest | CatchUp::None => VecDeque::new(),
        CatchUp::All => newest(times, from.max(until.saturating_sub(window.max(GRACE_US)).saturating_sub(1)), until),
    };
    let passed = wanted.front().map_or(last, |first| first - 1);
    if let Some(missed) = times.last(from, passed) {
        let count = times.count(from, passed, COUNTED_MAX);
        let run = Run { count, ..Run::queued(draft.job.next_number(), missed, Cause::Due, def.version, now_us) };
        draft.put(draft.job.pass_over(run, RunStatus::Missed, "missed", now_us));
    }
    let several = wanted.len() > 1;
    for at in wanted {
        let cause = if until.saturating_sub(at) > GRACE_US { Cause::CatchUp } else { Cause::Due };
        let number = draft.job.next_number();
        let run = Run { graph: run_id(def.id.0, number), ..Run::queued(number, at, cause, def.version, now_us) };
        // Those that are made up for wait for one another, whatever new ones would do.
        let admitted = if several { vec![run] } else { draft.job.admit(run, def.options.on_overlap, now_us) };
        admitted.into_iter().for_each(|run| draft.put(run));
    }
}

/// When an object that watches tables is to run: once they have changed, or when it has asked to be woken, but not beside another run
/// and not too soon after the last. Nothing is queued for each commit, so any number of them comes to one run.
fn change_due(seen: &Seen, job: &Job) -> Option<i64> {
    let fingerprint = seen.fingerprint.filter(|_| seen.def.paused.is_none() && job.live().next().is_none())?;
    let wanted = if fingerprint == job.watched { job.wake_at? } else { seen.now_us };
    let last = job.runs.values().rev().find_map(|run| run.started_at);
    Some(last.map_or(wanted, |last| wanted.max(last.saturating_add(seen.def.options.min_interval_us))))
}

/// The last moments after the first and not after the second.
fn newest(times: &Times, after: i64, until: i64) -> VecDeque<i64> {
    let mut newest = VecDeque::new();
    let mut at = after;
    while let Some(next) = times.after(at).filter(|next| *next <= until) {
        if newest.len() == CAUGHT_UP_MAX {
            newest.pop_front();
        }
        newest.push_back(next);
        at = next;
    }
    newest
}

/// Makes a run of each graph in which all that this one waits for has come to its end.
fn follow(seen: &Seen, draft: &mut Draft, parents: &[ObjectId], on: Required) {
    let Seen { def, jobs, now_us, .. } = *seen;
    let Some((first, others)) = parents.split_first() else { return };
    let runs_of = |id: &ObjectId| jobs.get(&id.0).into_iter().flat_map(|job| job.runs.values());
    let over = |run: &&Arc<Run>| run.graph != 0 && run.status.is_over();
    for run in runs_of(first).filter(over) {
        let same = |other: &&Arc<Run>| other.graph == run.graph;
        let others = others.iter().map(|id| runs_of(id).filter(over).find(same)).collect::<Option<Vec<_>>>();
        let Some(others) = others else { continue };
        let all = others.into_iter().chain([run]).collect::<Vec<_>>();
        let ended_at = all.iter().filter_map(|run| run.ended_at).max().unwrap_or_default();
        // It is younger than the graph, or has run in it already.
        let late = all.iter().any(|run| run.queued_at < def.since) || ended_at <= draft.job.forgotten;
        if late || draft.job.runs.values().any(|own| own.graph == run.graph) {
            continue;
        }
        let reached = all.iter().all(|run| match on {
            Required::Success => run.status == RunStatus::Succeeded,
            Required::Failure => run.status.is_failure(),
            Required::Completion => true,
        });
        let number = draft.job.next_number();
        let own = Run::queued(number, run.scheduled_at, Cause::After, def.version, now_us);
        let own = Run { graph: run.graph, ..own };
        let admitted = match (def.paused.is_some(), reached) {
            (true, _) => vec![draft.job.pass_over(own, RunStatus::Skipped, "paused", now_us)],
            (false, false) => vec![draft.job.pass_over(own, RunStatus::Skipped, "dependency", now_us)],
            (false, true) => draft.job.admit(own, def.options.on_overlap, now_us),
        };
        admitted.into_iter().for_each(|run| draft.put(run));
    }
}

/// Lets runs begin that wait, as far as there is room, and unless they have to wait for an earlier one. Answers since when
/// the first waits for which there is no room.
fn begin(seen: &Seen, draft: &mut Draft) -> Option<i64> {
    let waits = |run: &&Arc<Run>| run.status == RunStatus::Queued && run.not_before <= seen.now_us;
    let waiting = draft.job.live().filter(waits).cloned().collect::<Vec<_>>();
    let mut room = seen.room;
    for run in waiting {
        let blocked = !run.beside && draft.job.live().any(|other| other.number < run.number);
        if blocked {
            continue;
        }
        if room == 0 {
            return Some(run.queued_at);
        }
        room -= 1;
        if run.cause == Cause::Change {
            // It will see these changes at least.
            draft.job.watched = seen.fingerprint.unwrap_or_default();
        }
        draft.put(Run {
            status: RunStatus::Running,
            attempt: run.attempt + 1,
            epoch: seen.epoch,
            started_at: Some(seen.now_us),
            ended_at: None,
            reason: None,
            sqlstate: None,
            message: None,
            // It stands for the moment at which it looks.
            scheduled_at: if run.cause == Cause::Change && run.attempt == 0 { seen.now_us } else { run.scheduled_at },
            ..Run::clone(&run)
        });
    }
    None
}

/// When there is something to decide again, unless something changes before.
fn next(seen: &Seen, job: &Job) -> Option<i64> {
    let again = job.live().filter(|run| run.status == RunStatus::Queued).map(|run| run.not_before);
    let again = again.filter(|at| *at > seen.now_us);
    let due = seen.times.after(job.decided.max(seen.def.since)).filter(|_| seen.def.paused.is_none());
    again.chain(due.map(|due| due.saturating_add(jitter(seen.def, seen.times)))).chain(change_due(seen, job)).min()
}

/// By how much the runs of a schedule are put off: always as much, and not as much as those of others.
fn jitter(def: &ObjectDef, times: &Times) -> i64 {
    let usual = || match &def.trigger {
        Trigger::Every(every) => match every.span {
            Span::Elapsed(width) => (width / 20).min(JITTER_US),
            Span::Days(_) | Span::Months(_) => JITTER_US,
        },
        Trigger::Cron { .. } | Trigger::At(_) | Trigger::After { .. } | Trigger::Change { .. } | Trigger::Manual => 0,
    };
    let most = def.options.jitter_us.unwrap_or_else(usual);
    // Never as long as it is to the next run.
    let interval = times.after(def.since).and_then(|first| times.interval(first));
    let most = interval.map_or(most, |interval| most.min(interval / 2));
    let spread = u64::from(def.id.0).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 24;
    spread.cast_signed() % (most + 1)
}
