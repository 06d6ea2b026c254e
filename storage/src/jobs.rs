//! What became of the runs of objects that run by themselves.
//!
//! It lies beside the catalog, as the places of sequences do: a run changes no definition. Two operations change it, and each
//! says what it was worked out for, so that of two who decide about the same run only one can:
//!
//! 1. [`Decision`]: which runs there are to be, and which begin. It holds for one version of the [`Job`].
//! 2. [`RunEnd`]: what became of one run. It holds as long as that run goes on under the same lease, and can stand beside the
//!    rows that the run has written: then the run has ended if and only if its rows are there.
//!
//! A lease is the `epoch` of who runs it: how often the data directory was opened. No clock is read to tell whether it holds.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;

use crate::catalog::Overlap;

/// How many ended runs of an object are remembered; the sums of all of them stay.
pub const RUNS_KEPT: usize = 100;
/// The same for alerts and probes, of which there are thousands, and whose histories are tables.
pub const CHECKS_KEPT: usize = 10;

/// The runs of all objects of a tenant, by OID.
pub type Jobs = OrdMap<u32, Arc<Job>>;

/// The runs of one object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Job {
    /// Raised by each change.
    pub version: u64,
    /// The newest lease under which it was changed.
    pub epoch: u64,
    /// About every moment up to this one it is decided whether it brings a run. Microseconds since 1970.
    pub decided: i64,
    /// [`TenantSnapshot::fingerprint`](crate::snapshot::TenantSnapshot::fingerprint) when a change last brought a run.
    pub watched: u64,
    /// When it is due even if nothing changes, as its last run has said.
    pub wake_at: Option<i64>,
    /// The number of the next run.
    pub next_run: u32,
    /// How many runs have failed since the last that succeeded.
    pub failures: u32,
    /// When the youngest run was queued that is not remembered any more.
    pub forgotten: i64,
    /// What the last run was scheduled for that succeeded, and when it ended.
    pub last_success: Option<(i64, i64)>,
    pub totals: Totals,
    /// Those that go on or wait, and the last of those that ended, by their numbers.
    pub runs: BTreeMap<u32, Arc<Run>>,
}

/// Sums over all runs of an object.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    pub succeeded: u64,
    /// Failed, timed out, cancelled or lost.
    pub failed: u64,
    pub skipped: u64,
    pub missed: u64,
    /// How long the first two took together, microseconds.
    pub busy_us: u64,
}

/// One run, or several alike that never began. Times are microseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Run {
    /// From 1, within its object. It is never used again, so it is the same in each attempt.
    pub number: u32,
    /// The first run of the graph that it belongs to ([`run_id`]); 0 for none.
    pub graph: u64,
    /// The moment that it stands for.
    pub scheduled_at: i64,
    pub cause: Cause,
    pub status: RunStatus,
    pub reason: Option<String>,
    /// How many it stands for.
    pub count: u64,
    /// It does not wait for others to end.
    pub beside: bool,
    /// From 1; 0 before the first.
    pub attempt: u32,
    /// How many attempts ended because the server did.
    pub losses: u32,
    /// Who runs it.
    pub epoch: u64,
    pub queued_at: i64,
    /// It does not begin earlier.
    pub not_before: i64,
    /// Of the last attempt.
    pub started_at: Option<i64>,
    pub ended_at: Option<i64>,
    pub rows: Option<u64>,
    pub sqlstate: Option<String>,
    pub message: Option<String>,
    /// The version of the definition that it ran by.
    pub definition: u32,
}

impl Run {
    /// A new run, which waits.
    pub fn queued(number: u32, scheduled_at: i64, cause: Cause, definition: u32, now_us: i64) -> Run {
        Run {
            number,
            graph: 0,
            scheduled_at,
            cause,
            status: RunStatus::Queued,
            reason: None,
            count: 1,
            beside: false,
            attempt: 0,
            losses: 0,
            epoch: 0,
            queued_at: now_us,
            not_before: now_us,
            started_at: None,
            ended_at: None,
            rows: None,
            sqlstate: None,
            message: None,
            definition,
        }
    }
}

/// Why there is a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Cause {
    /// Its moment had come.
    #[default]
    Due,
    /// Its moment had passed while nobody was there.
    CatchUp,
    /// Another one had ended.
    After,
    /// Somebody asked for it.
    Manual,
    /// What it watches has changed, or it had asked to be woken.
    Change,
}

/// What a run does, or became.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RunStatus {
    #[default]
    Queued,
    Running,
    Succeeded,
    Failed,
    TimedOut,
    Cancelled,
    /// The server ended meanwhile, too often to try it again.
    Lost,
    /// It was not to run.
    Skipped,
    /// It should have run, and nobody was there.
    Missed,
}

impl RunStatus {
    /// All, each with the name that it is shown by.
    pub const NAMES: [(RunStatus, &str); 9] = [
        (RunStatus::Queued, "queued"),
        (RunStatus::Running, "running"),
        (RunStatus::Succeeded, "succeeded"),
        (RunStatus::Failed, "failed"),
        (RunStatus::TimedOut, "timed_out"),
        (RunStatus::Cancelled, "cancelled"),
        (RunStatus::Lost, "lost"),
        (RunStatus::Skipped, "skipped"),
        (RunStatus::Missed, "missed"),
    ];

    /// As it is shown.
    pub fn name(self) -> &'static str {
        RunStatus::NAMES.iter().find(|(status, _)| *status == self).map_or("", |(_, name)| name)
    }

    /// Whether nothing more will come of it.
    pub fn is_over(self) -> bool {
        !matches!(self, RunStatus::Queued | RunStatus::Running)
    }

    /// Whether it ended without having done what it was to do.
    pub fn is_failure(self) -> bool {
        matches!(self, RunStatus::Failed | RunStatus::TimedOut | RunStatus::Cancelled | RunStatus::Lost)
    }
}

/// The number of a run that is its own in the whole tenant, as `sys.job_runs` shows it.
pub fn run_id(object: u32, number: u32) -> u64 {
    (u64::from(object) << 32) | u64::from(number)
}

/// Which runs of an object there are to be. It is refused as stale if the job has changed since, or if somebody with a newer lease
/// has decided.
#[derive(Clone, Debug, PartialEq)]
pub struct Decision {
    /// The object's OID.
    pub object: u32,
    /// The version of the [`Job`] that it was made for; 0 if there was none.
    pub seen: u64,
    pub epoch: u64,
    pub decided: i64,
    pub watched: u64,
    pub failures: u32,
    /// New ones, and others as they are from now on.
    pub runs: Vec<Run>,
}

/// What became of an attempt. It is refused as stale unless just this attempt goes on.
#[derive(Clone, Debug, PartialEq)]
pub struct RunEnd {
    /// The object's OID.
    pub object: u32,
    pub number: u32,
    pub attempt: u32,
    pub epoch: u64,
    /// `Queued` if it is to be tried again.
    pub status: RunStatus,
    pub reason: Option<String>,
    pub at: i64,
    /// See [`Job::wake_at`].
    pub wake_at: Option<i64>,
    /// When it may be tried again.
    pub not_before: i64,
    pub rows: Option<u64>,
    pub sqlstate: Option<String>,
    pub message: Option<String>,
}

impl Job {
    /// The number of the next run.
    pub fn next_number(&self) -> u32 {
        self.next_run.max(1)
    }

    /// The runs that go on or wait.
    pub fn live(&self) -> impl Iterator<Item = &Arc<Run>> {
        self.runs.values().filter(|run| !run.status.is_over())
    }

    /// What becomes of a new run beside those that go on or wait: it, and those that it takes the place of.
    pub fn admit(&self, run: Run, overlap: Overlap, now_us: i64) -> Vec<Run> {
        let busy = self.live().next().is_some();
        let full = self.live().any(|r| r.status == RunStatus::Queued && r.attempt == 0);
        match overlap {
            Overlap::Allow => vec![Run { beside: true, ..run }],
            Overlap::Cancel => {
                let cancelled = |r: &Arc<Run>| Run {
                    status: RunStatus::Cancelled,
                    reason: Some("overlap".to_string()),
                    ended_at: Some(now_us),
                    ..Run::clone(r)
                };
                self.live().map(cancelled).chain([run]).collect()
            }
            Overlap::Skip if !busy => vec![run],
            Overlap::Queue if !full => vec![run],
            Overlap::Skip | Overlap::Queue => vec![self.pass_over(run, RunStatus::Skipped, "overlap", now_us)],
        }
    }

    /// A run that is not to be. If the last one is alike, it is counted with it.
    pub fn pass_over(&self, run: Run, status: RunStatus, reason: &str, now_us: i64) -> Run {
        // Of a graph each run is remembered by itself: others wait for it.
        let graph = if run.cause == Cause::After { run.graph } else { 0 };
        let alike = |last: &&Arc<Run>| {
            (last.status, last.graph, last.definition) == (status, 0, run.definition)
                && last.reason.as_deref() == Some(reason)
        };
        match self.runs.values().next_back().filter(alike).filter(|_| graph == 0) {
            Some(last) => Run {
                count: last.count + run.count,
                scheduled_at: run.scheduled_at.max(last.scheduled_at),
                ended_at: Some(now_us),
                ..Run::clone(last)
            },
            None => Run { status, graph, reason: Some(reason.to_string()), ended_at: Some(now_us), ..run },
        }
    }

    /// Puts a run into its place.
    pub fn put(&mut self, run: Run) {
        self.next_run = self.next_run.max(run.number.saturating_add(1));
        let before = self.runs.get(&run.number).filter(|old| old.status == run.status).map_or(0, |old| old.count);
        self.count(&run, run.count.saturating_sub(before));
        self.runs.insert(run.number, Arc::new(run));
    }

    /// Adds runs to the sums, once nothing more will come of them.
    fn count(&mut self, run: &Run, count: u64) {
        if count == 0 {
            return;
        }
        let totals = &mut self.totals;
        match run.status {
            RunStatus::Queued | RunStatus::Running => return,
            RunStatus::Succeeded => totals.succeeded += count,
            RunStatus::Skipped => totals.skipped += count,
            RunStatus::Missed => totals.missed += count,
            RunStatus::Failed | RunStatus::TimedOut | RunStatus::Cancelled | RunStatus::Lost => totals.failed += count,
        }
        if let (Some(started), Some(ended)) = (run.started_at, run.ended_at)
            && (run.status == RunStatus::Succeeded || run.status.is_failure())
        {
            totals.busy_us += u64::try_from(ended.saturating_sub(started)).unwrap_or_default();
        }
    }

    /// Forgets ended runs but for the last so many, and answers their numbers.
    pub(crate) fn forget(&mut self, kept: usize) -> Vec<u32> {
        let over = self.runs.values().filter(|r| r.status.is_over()).map(|r| (r.number, r.queued_at));
        let over = over.collect::<Vec<_>>();
        let gone = &over[..over.len().saturating_sub(kept)];
        for (number, queued_at) in gone {
            self.runs.remove(number);
            self.forgotten = self.forgotten.max(*queued_at);
        }
        gone.iter().map(|(number, _)| *number).collect()
    }
}
