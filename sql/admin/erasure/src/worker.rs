//! Runs the jobs that finish the erasures of the tenants whose home this node is.
//!
//! The records are the queue: each poll derives a tenant's jobs from them, and starts those that are not running. A job
//! serves all erasures that wait for it when it starts, and is retried with a growing pause until it succeeds. It is
//! dropped wherever it stands when its tenure closes. Nothing is handed over: the next home finds the same records.
//!
//! A tenant's *turn* is a lock in this node's memory that lets one removal run at a time. It does not fence a former
//! home; the tenure in each command does.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use sightline_backup::{copy_ledger, copy_to_origins};
use sightline_context::database::Database;
use sightline_macros::boxed;
use sightline_storage::cluster::Tenure;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TenantId};
use tokio::sync::{OwnedMutexGuard, Semaphore};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::ledger::{Stage, advance_erasures, list_pending};
use crate::purge::purge_tenant;
use crate::results::list_drop_marks;
use crate::sweep::Sweep;

/// How often the records are checked for work, and the first wait after a failure.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_INTERVAL_MAX: Duration = Duration::from_secs(60);
/// Tenants whose removals are resumed at a time, which bounds their memory.
const SWEEPS_MAX: usize = 2;

/// The jobs of a tenant are independent, so that a node or a backup that is down holds up nothing else.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Job {
    Remove,
    Purge,
    CopyLedger,
    RemoveDroppedReports,
}

/// The state of erasures on one node.
#[derive(Default)]
pub(crate) struct Activity {
    /// Weak, so that a lock exists only while a task holds it or waits for it.
    turns: Mutex<HashMap<TenantId, Weak<tokio::sync::Mutex<()>>>>,
    /// What each job is doing, or why it has failed.
    details: Mutex<HashMap<(TenantId, Job), String>>,
    /// Held while the node's stores are purged.
    pub(crate) compaction: tokio::sync::Mutex<()>,
}

impl Activity {
    pub(crate) fn of(database: &Database) -> &Activity {
        database.extension()
    }

    /// Waits until no other removal runs in the tenant.
    pub(crate) async fn take_turn(&self, tenant: TenantId) -> OwnedMutexGuard<()> {
        let turn = {
            let mut turns = self.turns.lock();
            let turn = turns.get(&tenant).and_then(Weak::upgrade).unwrap_or_default();
            turns.insert(tenant, Arc::downgrade(&turn));
            turns.retain(|_, turn| turn.strong_count() > 0);
            turn
        };
        turn.lock_owned().await
    }

    /// Whether any task has the tenant's turn.
    pub(crate) fn is_turn_taken(&self, tenant: TenantId) -> bool {
        let turn = self.turns.lock().get(&tenant).and_then(Weak::upgrade);
        turn.is_some_and(|turn| turn.try_lock().is_err())
    }

    pub(crate) fn report(&self, tenant: TenantId, job: Job, detail: Option<String>) {
        match detail {
            Some(detail) => self.details.lock().insert((tenant, job), detail),
            None => self.details.lock().remove(&(tenant, job)),
        };
    }

    pub(crate) fn get_detail(&self, tenant: TenantId, job: Job) -> Option<String> {
        self.details.lock().get(&(tenant, job)).cloned()
    }
}

/// Runs the jobs until `stop` is cancelled.
///
/// # Errors
/// None: failures are in `sys.erasures` and in the log.
#[boxed]
pub async fn run_erasures(database: Arc<Database>, stop: CancellationToken) -> Result<()> {
    let (mut tasks, mut running) = (JoinSet::new(), HashMap::<(TenantId, Job), AbortHandle>::new());
    let sweeps = Arc::new(Semaphore::new(SWEEPS_MAX));
    while stop.run_until_cancelled(sleep(POLL_INTERVAL)).await.is_some() {
        while tasks.try_join_next().is_some() {}
        running.retain(|_, task| !task.is_finished());
        for tenant in database.engine.meta().tenants.values() {
            let jobs = database.engine.snapshot(tenant.id).and_then(|snapshot| list_jobs(&snapshot));
            for job in jobs.unwrap_or_default() {
                let Some(tenure) = database.engine.homes().open_stay(tenant.group, tenant.id) else { break };
                running.entry((tenant.id, job)).or_insert_with(|| {
                    let (database, sweeps, closed) = (database.clone(), sweeps.clone(), tenure.closed.clone());
                    let worker = Worker { database, tenure, tenant: tenant.id, job, sweeps };
                    tasks.spawn(closed.run_until_cancelled_owned(Box::pin(worker.run())))
                });
            }
        }
    }
    tasks.shutdown().await;
    Ok(())
}

fn list_jobs(snapshot: &TenantSnapshot) -> Result<Vec<Job>> {
    let pending = list_pending(snapshot, |_| true)?;
    let has_stage = |stage| pending.iter().any(|(_, progress)| progress.stage == stage);
    let is_closed = snapshot.records.get(&RecordKey::of_restored_erasures()).is_some();
    // Object 0 has the progress records. The records of a table list its erased rows that are still stored.
    let has_erased_rows = snapshot.records.objects(RecordKind::Purge).any(|table| table != ObjectId(0));
    let jobs = [
        (has_stage(Stage::Removing) || is_closed).then_some(Job::Remove),
        (has_stage(Stage::Purging) || has_erased_rows).then_some(Job::Purge),
        pending.iter().any(|(_, progress)| !progress.is_copied).then_some(Job::CopyLedger),
        (!list_drop_marks(snapshot).is_empty()).then_some(Job::RemoveDroppedReports),
    ];
    Ok(jobs.into_iter().flatten().collect())
}

struct Worker {
    database: Arc<Database>,
    tenure: Tenure,
    tenant: TenantId,
    job: Job,
    sweeps: Arc<Semaphore>,
}

impl Worker {
    async fn run(self) {
        let (activity, tenant, job, mut pause) = (Activity::of(&self.database), self.tenant, self.job, POLL_INTERVAL);
        while let Err(error) = Box::pin(self.attempt()).await
            && self.database.engine.meta().tenant(tenant).is_some()
        {
            // The message may quote values, so only the tenant's owner gets it.
            tracing::warn!(%tenant, ?job, code = %error.code(), "an erasure is held up; sys.erasures has the reason");
            activity.report(tenant, job, Some(error.message().to_owned()));
            sleep(pause).await;
            pause = RETRY_INTERVAL_MAX.min(pause * 2);
        }
    }

    async fn attempt(&self) -> Result<()> {
        let Worker { database, tenure, tenant, .. } = self;
        // A new home must have applied all that the previous one committed before it reads the records.
        database.engine.tenure_barrier(tenure).await?;
        match self.job {
            Job::Remove => {
                // If an ERASE is still sweeping, this waits for it and then finds nothing left of that removal.
                let _turn = Activity::of(database).take_turn(*tenant).await;
                let _permit = self.sweeps.acquire().await;
                Box::pin(Sweep { database, tenure, tenant: *tenant }.resume_removals()).await
            }
            Job::Purge => Box::pin(purge_tenant(database, tenure, *tenant)).await,
            Job::RemoveDroppedReports => {
                Box::pin(Sweep { database, tenure, tenant: *tenant }.remove_dropped_reports()).await
            }
            Job::CopyLedger => {
                // Listed before the copy, so that an entry which arrives during it is not marked as copied.
                let pending = list_pending(&*database.engine.snapshot(*tenant)?, |progress| !progress.is_copied)?;
                copy_ledger(database, *tenant).await?;
                // ERASE has reported the locations that fail, unless a crash has interrupted it.
                drop(copy_to_origins(database, *tenant, false).await?);
                advance_erasures(database, tenure, *tenant, &pending, |progress| progress.is_copied = true)
                    .await
                    .map(drop)
            }
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        Activity::of(&self.database).report(self.tenant, self.job, None);
    }
}
