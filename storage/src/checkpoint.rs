//! Makes the hot store durable and cuts the log. In a cluster the cut spares entries that a peer still lacks, up to a limit;
//! a peer that is further behind gets a snapshot.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;

use crate::cluster::{Event, GroupStatus};
use crate::error::{Error, Result};
use crate::failpoint;
use crate::ids::{GroupId, Index};
use crate::local::LocalLog;
use crate::published::Published;
use crate::writer::Writer;

/// Bytes of log that are retained for peers.
const RETAINED_BYTES: u64 = 1 << 30;
/// A follower's flush has no other reason to wake before its next tick.
const OVERDUE_BYTES: u64 = 64 << 20;
/// Bounds the list on a node that writes little.
const CHECKPOINTS_MAX: usize = 4096;

/// An index for each group, in the order of their ids.
type Positions = Vec<(GroupId, Index)>;

/// Recent checkpoints, oldest first, each with the bytes that had been logged by then.
#[derive(Debug, Default)]
pub(crate) struct Checkpoints(VecDeque<(u64, Positions)>);

impl Checkpoints {
    /// Whether much was logged since the last checkpoint.
    pub(crate) fn is_overdue(&self, published: &Published) -> bool {
        let last = self.0.back().map_or(0, |(bytes, _)| *bytes);
        published.counters.log_bytes.load(Ordering::Relaxed) - last >= OVERDUE_BYTES
    }

    /// Records a checkpoint, and returns how far each group may be cut.
    fn choose_cut(&mut self, logged_bytes: u64, durable: Positions, groups: &[GroupStatus]) -> Positions {
        self.0.push_back((logged_bytes, durable.clone()));
        let mut expired = Positions::new();
        while self.0.len() > CHECKPOINTS_MAX || self.0.front().is_some_and(|(at, _)| logged_bytes - at > RETAINED_BYTES)
        {
            expired = self.0.pop_front().map(|(_, positions)| positions).unwrap_or_default();
        }
        let cut = |(group, durable): (GroupId, Index)| {
            let at = group.0 as usize;
            let slowest = groups.get(at).and_then(|status| status.replicas.iter().map(|r| r.applied).min());
            let floor = expired.get(at).map(|(_, index)| *index);
            (group, slowest.max(floor).unwrap_or_default().min(durable))
        };
        durable.into_iter().map(cut).collect()
    }
}

/// Makes the hot store durable as it is now, and cuts the log up to there.
pub(crate) async fn cut_log(log: &LocalLog) -> Result<()> {
    let now = log.call_async(|w| w.store.written().map(|at| (at, w.store.hot.clone()))).await?;
    let Some((applied, hot)) = now else { return Ok(()) };
    let flushed = tokio::task::spawn_blocking(move || hot.flush()).await;
    flushed.map_err(|e| Error::internal("flush of the hot store failed").source(e))??;
    failpoint::pass("hot::flushed");
    let shrink = log.call_async(move |w| w.truncate(applied).map(|()| w.store.raft.shrink())).await??;
    let shrunk = tokio::task::spawn_blocking(shrink).await;
    shrunk.map_err(|e| Error::internal("compaction of the log failed").source(e))
}

impl Writer {
    fn truncate(&mut self, durable: Positions) -> Result<()> {
        if self.published.identity.is_none() {
            return self.store.raft.truncate(&durable);
        }
        let groups = self.published.agreement.get().map(|agreement| agreement.status().groups).unwrap_or_default();
        let logged_bytes = self.published.counters.log_bytes.load(Ordering::Relaxed);
        let retaining = self.checkpoints.choose_cut(logged_bytes, durable.clone(), &groups);
        let mut cut = if self.disk_is_full() { durable } else { retaining };
        cut.retain(|(group, index)| self.store.raft.extent(*group).truncated < *index);
        self.store.raft.ready()?;
        self.store.raft.truncate(&cut).inspect_err(|e| self.pause(e.again()))?;
        cut.into_iter().for_each(|(group, index)| self.report(Event::Truncated { group, index }));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::ReplicaStatus;

    #[test]
    fn entries_are_retained_for_a_slow_peer_up_to_the_limit() {
        let replicas = [900, 7].map(|applied| ReplicaStatus { applied: Index(applied), ..ReplicaStatus::default() });
        let groups = [GroupStatus { replicas: replicas.to_vec(), ..GroupStatus::default() }];
        let mut checkpoints = Checkpoints::default();
        let mut cut = |bytes, durable| checkpoints.choose_cut(bytes, vec![(GroupId(0), Index(durable))], &groups)[0].1;
        assert_eq!(cut(1, 5), Index(5));
        assert_eq!(cut(2, 100), Index(7));
        assert_eq!(cut(RETAINED_BYTES, 200), Index(7));
        assert_eq!(cut(RETAINED_BYTES + 3, 300), Index(100));
    }
}
