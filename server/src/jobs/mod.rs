//! What runs by itself: one scheduler for all tenants.
//!
//! 1. [`Scheduler::tick`] looks at each object whose definition, runs or tables have changed, or that is due by the [`Clock`]; its
//!    tenant's `Agenda` knows which those are.
//! 2. `decide` says which runs there are to be, and which begin: a pure function of the definition, the runs and the time.
//! 3. That is proposed, and holds only if nobody has decided meanwhile. So a run is recorded before it begins, and no two nodes begin it.
//! 4. [`run`] does the work in a task of its own, in the name of the object's owner. The end of the run is part of its transaction.
//! 5. What it has left in the [`outbox`] is delivered from there.
//!
//! Nothing that matters is remembered here: runs that were going on when a server died belong to an older epoch, and are taken up again.
//! In a cluster each node schedules the tenants whose home it is, and every tenure has an epoch of its own.
//!
//! [`Clock`]: sightline_storage::clock::Clock

mod agenda;
mod campaigns;
mod decide;
mod followers;
pub mod outbox;
mod rate_limit;
mod reboot;
mod run;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use sightline_macros::boxed;
use sightline_server_core::homes::{list_tenants_at_home, read_at_home};
use sightline_sql::database::Database;
use sightline_sql::trigger::{Times, is_at_start};
use sightline_sql::work::tenant_name;
use sightline_storage::catalog::{ObjectDef, Paused};
use sightline_storage::cluster::Tenure;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::engine::TenantSnapshot;
use sightline_storage::error::Result;
use sightline_storage::failpoint;
use sightline_storage::ids::{ObjectId, TenantId};
use sightline_storage::jobs::{Cause, Decision, Run, RunStatus};
use tokio::task::{JoinHandle, JoinSet};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use self::agenda::Agenda;
use self::decide::{Decided, Seen, decide};
use crate::outbound::Outbound;

/// Whatever is said to the scheduler, it looks so often by itself; more often while something waits for changes, since a commit tells
/// nobody: it may be that of another node, or of retention.
const LOOKS_EVERY: Duration = Duration::from_secs(1);
const LOOKS_FOR_CHANGES_EVERY: Duration = Duration::from_millis(50);
/// Runs at once, of all tenants and of one: others wait for their turn.
const RUNS_MAX: usize = 32;
const RUNS_OF_TENANT_MAX: usize = 8;

/// Runs objects until it is told to stop. What goes on then is stopped, and taken up at the next start.
///
/// # Errors
/// None: what goes wrong is in the runs, and in the log.
#[boxed]
pub async fn serve(database: Arc<Database>, outbound: Outbound, stop: CancellationToken) -> Result<()> {
    if !database.engine.is_clustered() {
        sightline_sql::trigger::set_start_time(database.engine.clock().now_us());
    }
    let mut homes = database.engine.homes().subscribe();
    let mut followers = JoinSet::new();
    followers.spawn(followers::serve(Arc::clone(&database), stop.clone()));
    let mut scheduler = Scheduler::new(Arc::clone(&database), outbound);
    loop {
        let next = scheduler.tick().await;
        let now_us = database.engine.clock().now_us();
        let longest = if scheduler.tenants.values().any(|(_, agenda)| agenda.waits_for_changes()) {
            LOOKS_FOR_CHANGES_EVERY
        } else {
            LOOKS_EVERY
        };
        let wait = next.map_or(longest, |next| microseconds(next.saturating_sub(now_us))).min(longest);
        tokio::select! {
            () = stop.cancelled() => break,
            () = database.jobs_changed.notified() => {}
            Ok(()) = homes.changed() => {}
            () = tokio::time::sleep(wait) => {}
        }
    }
    scheduler.stop().await;
    followers.join_next().await;
    Ok(())
}

/// So many microseconds from now on; none if that is over.
pub(crate) fn microseconds(us: i64) -> Duration {
    Duration::from_micros(u64::try_from(us).unwrap_or_default())
}

/// Runs a task until its tenure closes. The next home resumes it from the stored state, as after a crash.
async fn run_within(tenure: &Tenure, task: impl Future<Output = ()>) {
    tokio::select! {
        biased;
        () = tenure.closed.cancelled() => {}
        () = task => {}
    }
}

/// Decides what runs, and runs it.
pub struct Scheduler {
    database: Arc<Database>,
    outbound: Outbound,
    /// The tenants that have objects, each with the tenure in which its agenda was built.
    tenants: BTreeMap<TenantId, (Tenure, Agenda)>,
    /// Runs that go on here, by tenant, object and number.
    running: BTreeMap<(TenantId, u32, u32), JoinHandle<()>>,
    /// Each tick another tenant is the first, so that all get of the room.
    ticks: usize,
}

impl Scheduler {
    /// A scheduler that has not looked at anything yet.
    pub fn new(database: Arc<Database>, outbound: Outbound) -> Scheduler {
        Scheduler { database, outbound, tenants: BTreeMap::new(), running: BTreeMap::new(), ticks: 0 }
    }

    /// Begins what is due, and answers when something is due next.
    #[boxed]
    pub async fn tick(&mut self) -> Option<i64> {
        self.let_go();
        let (engine, mut before) = (self.database.engine.clone(), std::mem::take(&mut self.tenants));
        let meta = engine.meta();
        let count = meta.tenants.len();
        self.ticks = (self.ticks + 1) % count.max(1);
        for tenant in meta.tenants.values().cycle().skip(self.ticks).take(count) {
            let at_home = read_at_home(&self.database, tenant);
            let Some((tenure, snapshot)) = at_home.filter(|(_, s)| !s.catalog.objects.is_empty()) else { continue };
            let known = before.remove(&tenant.id).filter(|(tenure, _)| !tenure.closed.is_cancelled());
            let mut agenda = known.map(|(_, agenda)| agenda).unwrap_or_default();
            self.look(&tenure, &snapshot, &mut agenda).await;
            self.tenants.insert(tenant.id, (tenure, agenda));
        }
        self.tenants.values().filter_map(|(_, agenda)| agenda.next()).min()
    }

    /// Runs whatever is due at this moment, and what hangs on it, until there is nothing more to do. For tests, which move the clock by
    /// hand.
    #[boxed]
    pub async fn settle(&mut self) -> Option<i64> {
        loop {
            let next = self.tick().await;
            let now_us = self.database.engine.clock().now_us();
            let Some((_, task)) = self.running.iter_mut().next() else {
                if next.is_none_or(|next| next > now_us) {
                    return next;
                }
                continue;
            };
            if let Err(error) = task.await {
                warn!(%error, "a run was stopped");
            }
            self.running.pop_first();
        }
    }

    /// Stops what goes on.
    #[boxed]
    pub async fn stop(&mut self) {
        let running = std::mem::take(&mut self.running);
        running.values().for_each(JoinHandle::abort);
        for task in running.into_values() {
            // It was stopped, or had just ended: both are as they should be.
            drop(task.await);
        }
    }

    /// Forgets the runs that have ended, and stops those that cannot end any more and would only keep their locks: somebody has dropped
    /// their object, or cancelled them.
    fn let_go(&mut self) {
        self.running.retain(|(tenant, object, number), task| {
            let finished = task.is_finished();
            let snapshot = self.database.engine.snapshot(*tenant).ok();
            match snapshot.and_then(|snapshot| Some(snapshot.jobs.get(object)?.runs.get(number)?.status)) {
                Some(RunStatus::Running) if !finished => return true,
                Some(RunStatus::Cancelled) | None => task.abort(),
                Some(_) => {}
            }
            // It may have ended without a word.
            if let Some((_, agenda)) = self.tenants.get_mut(tenant) {
                agenda.note(ObjectId(*object));
            }
            false
        });
    }

    async fn look(&mut self, tenure: &Tenure, snapshot: &TenantSnapshot, agenda: &mut Agenda) {
        let (now_us, mut room) = (self.database.engine.clock().now_us(), self.room(snapshot.tenant));
        let mut decisions = Vec::new();
        for def in agenda.take_due(snapshot, now_us, room) {
            let job = snapshot.jobs.get(&def.id.0).cloned().unwrap_or_default();
            if self.database.engine.is_clustered() && is_at_start(&def.trigger) && !agenda.has_times(def.id) {
                let Some(times) = reboot::find_times(&self.database, job.decided.max(def.since), now_us).await else {
                    agenda.note(def.id);
                    continue;
                };
                agenda.set_times(def.id, times);
            }
            let goes_on = |number| self.running.contains_key(&(snapshot.tenant, def.id.0, number));
            let (times, fingerprint, jobs, epoch) =
                (agenda.times(&def), snapshot.fingerprint(&def), &snapshot.jobs, self.database.engine.epoch(tenure));
            let Decided { decision, next, pause, waits_since } = decide(&Seen {
                def: &def,
                times,
                job: &job,
                jobs,
                fingerprint,
                now_us,
                epoch,
                goes_on: &goes_on,
                room,
            });
            agenda.plan(&def, next, waits_since);
            if pause && !self.pause(tenure, snapshot, &def, job.failures, now_us).await {
                agenda.note(def.id);
            }
            if let Some(decision) = decision {
                room -= decision.runs.iter().filter(|run| run.status == RunStatus::Running).count();
                decisions.push((def, decision));
            }
        }
        // Each holds or fails by itself, and all share a sync.
        let proposals = decisions
            .iter()
            .map(|(_, decision)| self.propose(tenure, snapshot, Op::DecideRuns(decision.clone()), false));
        let held = join_all(proposals).await;
        for ((def, decision), held) in decisions.into_iter().zip(held) {
            match held {
                true => self.carry_out(tenure, snapshot, &def, agenda.times(&def), decision),
                false => agenda.note(def.id),
            }
        }
    }

    /// How many runs of a tenant may begin.
    fn room(&self, tenant: TenantId) -> usize {
        let own = self.running.keys().filter(|(of, ..)| *of == tenant).count();
        RUNS_MAX.saturating_sub(self.running.len()).min(RUNS_OF_TENANT_MAX.saturating_sub(own))
    }

    /// Begins and stops what a decision says that is recorded.
    fn carry_out(
        &mut self,
        tenure: &Tenure,
        snapshot: &TenantSnapshot,
        def: &Arc<ObjectDef>,
        times: &Times,
        decision: Decision,
    ) {
        failpoint::pass("jobs::recorded");
        for run in decision.runs {
            let key = (snapshot.tenant, def.id.0, run.number);
            if run.status == RunStatus::Running {
                let task = self.begin(tenure, snapshot, def, times, run);
                self.running.insert(key, task);
            } else if let Some(task) = self.running.remove(&key) {
                task.abort();
            }
        }
    }

    fn begin(
        &self,
        tenure: &Tenure,
        snapshot: &TenantSnapshot,
        def: &Arc<ObjectDef>,
        times: &Times,
        run: Run,
    ) -> JoinHandle<()> {
        let tenant = snapshot.tenant;
        debug!(kind = def.kind.noun(), name = def.name, %tenant, number = run.number, attempt = run.attempt, "run begins");
        let attempt = run::Attempt {
            tenure: tenure.clone(),
            tenant,
            def: Arc::clone(def),
            last_success_at: snapshot
                .jobs
                .get(&def.id.0)
                .and_then(|job| job.last_success)
                .map(|(scheduled_at, _)| scheduled_at),
            // Another run is due then: this one is not tried again so late.
            until: times.after(run.scheduled_at).filter(|_| run.cause == Cause::Due && !run.beside),
            run,
        };
        let (tenure, busy) = (tenure.clone(), self.database.track_tenant_work(tenure.group, tenant));
        let work = run::run(Arc::clone(&self.database), self.outbound.clone(), attempt);
        tokio::spawn(async move {
            run_within(&tenure, work).await;
            drop(busy);
        })
    }

    /// Pauses an object that fails again and again, for everybody to see.
    async fn pause(
        &self,
        tenure: &Tenure,
        snapshot: &TenantSnapshot,
        def: &ObjectDef,
        failures: u32,
        now_us: i64,
    ) -> bool {
        let reason = format!("{failures} runs have failed one after another");
        warn!(
            kind = def.kind.noun(),
            name = def.name,
            tenant = tenant_name(&self.database, snapshot.tenant),
            reason,
            "paused"
        );
        let paused = Some(Paused { at: now_us, reason: Some(reason) });
        self.propose(tenure, snapshot, Op::PutObject(ObjectDef { paused, ..def.clone() }), true).await
    }

    /// Whether the operation was done. If not, somebody else was faster, and the next look sees what he did.
    async fn propose(&self, tenure: &Tenure, snapshot: &TenantSnapshot, op: Op, definitions: bool) -> bool {
        let engine = &self.database.engine;
        let mut command =
            Command::new(Some(snapshot.tenant), engine.clock().now_us(), snapshot.index, vec![op]).within(Some(tenure));
        command.catalog_version = definitions.then_some(snapshot.catalog.version);
        match engine.propose(command).await {
            Ok(Outcome::Applied(_)) => {
                // What hangs on it may be due now.
                self.database.jobs_changed.notify_one();
                true
            }
            Ok(Outcome::Conflict | Outcome::Moved | Outcome::Stale) => false,
            Err(_) if tenure.closed.is_cancelled() => false,
            Err(error) => {
                warn!(%error, tenant = tenant_name(&self.database, snapshot.tenant), "a run could not be recorded, and does not begin");
                false
            }
        }
    }
}
