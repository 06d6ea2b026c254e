//! Deletes the part files that a cluster no longer needs, and sweeps the store for those that no event has reported.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::TryStreamExt;
use sightline_macros::boxed;
use sightline_parts::cluster::ledger::{GroupTerms, Ledger, Verdict};
use sightline_parts::cluster::name::Origin;

use super::{ClusterParts, files, run_blocking};
use crate::cluster::all_groups;
use crate::error::Result;
use crate::ids::GroupId;
use crate::objects::place::{FOLDER, delete_objects};
use crate::objects::{Bucket, abort_uploads};
use crate::table::store::object_path;

/// Bounds of the time between two looks at the candidates, which is a quarter of the grace period.
const TICK_MIN: Duration = Duration::from_millis(100);
const TICK_MAX: Duration = Duration::from_secs(10);
/// Bounds of the time between two sweeps, which is the grace period.
const SWEEP_MIN: Duration = Duration::from_secs(1);
const SWEEP_MAX: Duration = Duration::from_secs(900);
/// Candidates judged in one call of the writer.
const BATCH_PARTS: usize = 1000;

impl ClusterParts {
    /// Sweeps and deletes until the task is aborted.
    pub(crate) async fn run(self: Arc<Self>) {
        let mut next_sweep = Instant::now();
        loop {
            tokio::time::sleep((self.grace / 4).clamp(TICK_MIN, TICK_MAX)).await;
            let has_work = self.ledger.is_local || all_groups().any(|g| self.published.homes.tenure(g).is_some());
            if has_work && Instant::now() >= next_sweep {
                if let Err(e) = self.sweep().await {
                    tracing::warn!(error = %e, "could not list part files; it will be tried again");
                }
                next_sweep = Instant::now() + self.grace.clamp(SWEEP_MIN, SWEEP_MAX);
            }
            if let Err(e) = self.collect().await {
                tracing::warn!(error = %e, "could not delete parts; it will be tried again");
            }
        }
    }

    /// Returns those of the paths that this node wrote in its current tenures, and neither lists nor will list.
    ///
    /// # Errors
    /// 57P01 after the storage is closed.
    #[boxed]
    pub async fn select_obsolete(&self, mut paths: Vec<String>) -> Result<Vec<String>> {
        self.between_entries(move |ledger, terms| {
            paths.retain(|path| ledger.is_obsolete(path, terms));
            paths
        })
        .await
    }

    /// Runs on the writer's thread, where the pins include exactly the applied entries and no snapshot is half installed.
    async fn between_entries<T: Send + 'static>(
        &self,
        f: impl FnOnce(&Ledger, &[GroupTerms]) -> T + Send + 'static,
    ) -> Result<T> {
        let (ledger, homes) = (self.ledger.clone(), self.published.homes.clone());
        self.log
            .call_async(move |w| {
                let terms = |group| {
                    let state = w.store.group(group);
                    if state.members.voters.is_empty() {
                        // No manifest here says which files are listed. All go once the holders have their own, and none before.
                        let applied = if homes.holders(group).is_released { u64::MAX } else { 0 };
                        return GroupTerms { applied, tenure: None };
                    }
                    let applied = state.applied_term;
                    GroupTerms { applied, tenure: homes.tenure(group).map(|t| t.term).filter(|term| *term == applied) }
                };
                f(&ledger, &all_groups().map(terms).collect::<Vec<_>>())
            })
            .await
    }

    /// Makes a candidate of every file that nothing holds.
    async fn sweep(&self) -> Result<()> {
        let terms = self.between_entries(|ledger, terms| {
            ledger.expire_drafts(terms);
            terms.to_vec()
        });
        let terms = terms.await?;
        if let Some(bucket) = &self.store.bucket {
            return sweep_bucket(bucket, &self.ledger, &terms).await;
        }
        let Some(root) = self.store.local_root.clone() else { return Ok(()) };
        let ledger = self.ledger.clone();
        run_blocking(move || {
            let found = files::list_parts(&root)?;
            found.iter().for_each(|path| ledger.mark_found(path));
            ledger.mark_absent(&found);
            Ok(())
        })
        .await
    }

    async fn collect(&self) -> Result<()> {
        for batch in self.ledger.list_due(Instant::now(), self.grace).chunks(BATCH_PARTS) {
            let (mut doomed, mut unsure) = (Vec::new(), BTreeMap::<GroupId, Vec<String>>::new());
            for (path, verdict) in self.judge(batch.to_vec()).await? {
                match verdict {
                    Verdict::Keep => {}
                    Verdict::Delete => doomed.push(path),
                    Verdict::AskHome(group) => unsure.entry(group).or_default().push(path),
                }
            }
            self.delete(&doomed).await?;
            for (group, paths) in unsure {
                match self.ask_home(group, paths).await {
                    Ok(obsolete) => self.delete(&obsolete).await?,
                    Err(e) => tracing::debug!(%group, error = %e, "could not ask the home about unlisted parts"),
                }
            }
        }
        Ok(())
    }

    async fn judge(&self, paths: Vec<String>) -> Result<Vec<(String, Verdict)>> {
        let grace = self.grace;
        self.between_entries(move |ledger, terms| {
            let now = Instant::now();
            let verdicts = paths.iter().map(|path| ledger.judge(path, terms, now, grace)).collect::<Vec<_>>();
            paths.into_iter().zip(verdicts).collect()
        })
        .await
    }

    /// Returns the paths that the home confirms as obsolete and that nothing here holds.
    async fn ask_home(&self, group: GroupId, paths: Vec<String>) -> Result<Vec<String>> {
        let home = self.published.homes.get(group).leader;
        let home = home.filter(|home| *home != self.node && self.published.homes.holds(group));
        let (Some(home), Some(peers), Some(agreement)) = (home, self.ledger.peers(), self.published.agreement.get())
        else {
            return Ok(Vec::new());
        };
        let obsolete = peers.select_obsolete(home, paths).await?;
        if obsolete.is_empty() {
            return Ok(obsolete);
        }
        // A node that lags may have yet to list a part that the home has already removed.
        agreement.barrier(&[group]).await?;
        let verdicts = self.judge(obsolete).await?;
        Ok(verdicts.into_iter().filter(|(_, verdict)| *verdict != Verdict::Keep).map(|(path, _)| path).collect())
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        if !paths.is_empty() {
            delete_objects(&*self.store.objects, self.store.bucket.as_deref(), paths).await?;
            self.store.remove_partition_folders(paths).await;
            self.ledger.forget(paths);
            tracing::debug!(parts = paths.len(), "parts deleted");
        }
        Ok(())
    }
}

/// Sweeps the groups that this node leads.
async fn sweep_bucket(bucket: &Bucket, ledger: &Ledger, terms: &[GroupTerms]) -> Result<()> {
    let find_terms = |path: &str| {
        let origin = Origin::parse(path)?;
        terms[origin.group.0 as usize].tenure.map(|tenure| (origin.term, tenure))
    };
    let is_outdated = |path: &str| {
        find_terms(path)
            .is_some_and(|(written, tenure)| written < tenure || (written == tenure && ledger.is_revoked(path)))
    };
    match abort_uploads(bucket, FOLDER, &is_outdated).await {
        Ok(0) => {}
        Ok(uploads) => tracing::info!(uploads, "aborted uploads of earlier terms and leases"),
        Err(e) => tracing::warn!(error = %e, "uploads of earlier terms and leases may be left in the bucket"),
    }
    let mut objects = bucket.objects.list(Some(&object_path(FOLDER)));
    while let Some(object) = objects.try_next().await? {
        if find_terms(object.location.as_ref()).is_some() {
            ledger.mark_found(object.location.as_ref());
        }
    }
    Ok(())
}
