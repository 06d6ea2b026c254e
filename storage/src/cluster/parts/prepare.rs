//! Makes the parts of a command safe before it is proposed.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use sightline_parts::cluster::ledger::{Ledger, Stage};
use sightline_parts::cluster::name::{Origin, PartId};

use super::{ClusterParts, PartPeers};
use crate::cluster::{Members, NodeId, Tenure, home_moved, no_majority};
use crate::command::Op;
use crate::error::{Error, Result, SqlState};
use crate::failpoint;
use crate::table::PartMeta;

/// How long a voter is asked again after its first failure, and how often.
const RETRY_FOR: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// A copy may take this long, plus a second for each [`BYTES_PER_SECOND_MIN`]. It bounds the wait for a disk that hangs.
const COPY_TIME: Duration = Duration::from_secs(60);
const BYTES_PER_SECOND_MIN: u64 = 1 << 20;

/// The log's way to the [`ClusterParts`], which itself holds the log.
#[derive(Debug, Default)]
pub(crate) struct PartSharing(OnceLock<Weak<ClusterParts>>);

impl PartSharing {
    pub(super) fn attach(&self, parts: &Arc<ClusterParts>) {
        self.0.get_or_init(|| Arc::downgrade(parts));
    }

    /// Returns when the parts that the operations add may be proposed in this tenure.
    ///
    /// # Errors
    /// Only refusals: 57P01 if the tenure is not the one that wrote the parts, or closes; 57P03 or 53100 if no majority
    /// takes them.
    pub(crate) async fn prepare(&self, tenure: &Tenure, ops: &[Op]) -> Result<()> {
        let added = ops.iter().flat_map(added_parts).map(PartId::from).collect::<Vec<_>>();
        if added.is_empty() {
            return Ok(());
        }
        let parts = self.0.get().and_then(Weak::upgrade).ok_or_else(home_moved)?;
        // Boxed, so that commands without parts have a small future.
        Box::pin(parts.prepare(tenure, &added)).await.map_err(Error::refusal)
    }
}

fn added_parts(op: &Op) -> &[PartMeta] {
    match op {
        Op::AddParts { parts: add, .. } | Op::Publish { add, .. } | Op::Replace { add, .. } => add,
        _ => &[],
    }
}

/// Gives up parts that do not get proposed, such as those of a COMMIT that is cancelled while they are copied.
struct AbandonGuard<'a>(&'a Ledger, &'a [PartId]);

impl Drop for AbandonGuard<'_> {
    fn drop(&mut self) {
        self.0.abandon(self.1.iter().map(|part| part.path.as_str()), Stage::Finished);
    }
}

impl ClusterParts {
    async fn prepare(&self, tenure: &Tenure, parts: &[PartId]) -> Result<()> {
        let _guard = AbandonGuard(&self.ledger, parts);
        let origin = tenure.origin();
        if parts.iter().any(|part| Origin::parse(&part.path) != Some(origin)) {
            return Err(home_moved());
        }
        if self.ledger.is_local {
            let copied = tenure.closed.run_until_cancelled(self.replicate(tenure, parts)).await;
            copied.ok_or_else(home_moved)??;
            failpoint::pass("part::replicated");
        }
        tenure.check()?;
        match self.ledger.advance(parts.iter().map(|part| part.path.as_str()), Stage::Proposed) {
            true => Ok(()),
            false => Err(Error::internal("a command adds a part that was discarded")),
        }
    }

    /// Copies the parts to a majority of the voters, which may change meanwhile.
    async fn replicate(&self, tenure: &Tenure, parts: &[PartId]) -> Result<()> {
        let (group, mut holders) = (tenure.group, BTreeSet::from([self.node]));
        let mut failure: Option<(Members, Error)> = None;
        loop {
            let members = self.log.call_async(move |w| w.store.group(group).members.clone()).await?;
            if members.is_majority(|node| holders.contains(&node)) {
                return Ok(());
            }
            if let Some((_, e)) = failure.take().filter(|(asked, _)| *asked == members) {
                return Err(e);
            }
            let peers = self.ledger.peers().ok_or_else(no_majority)?;
            failure = copy_to_majority(&*peers, &members, parts, &mut holders).await.err().map(|e| (members, e));
        }
    }
}

/// Asks all voters at once, and returns as soon as `holders` is a majority or cannot become one.
pub(super) async fn copy_to_majority(
    peers: &dyn PartPeers,
    members: &Members,
    parts: &[PartId],
    holders: &mut BTreeSet<NodeId>,
) -> Result<()> {
    let mut copies = FuturesUnordered::new();
    for node in members.voters.union(&members.outgoing).copied().filter(|node| !holders.contains(node)) {
        copies.push(async move { (node, copy_to_node(peers, node, parts).await) });
    }
    let (mut failed, mut error) = (BTreeSet::new(), no_majority());
    while let Some((node, result)) = copies.next().await {
        match result {
            Ok(()) => drop(holders.insert(node)),
            Err(e) => {
                tracing::warn!(%node, error = %e, "could not copy parts to a node");
                failed.insert(node);
                if e.code() == SqlState::DISK_FULL {
                    error = e;
                } else if error.code() != SqlState::DISK_FULL {
                    error = no_majority().detail(format!("Node {node} did not store the parts: {}.", e.message()));
                }
            }
        }
        if members.is_majority(|node| holders.contains(&node)) {
            return Ok(());
        }
        if !members.is_majority(|node| !failed.contains(&node)) {
            break;
        }
    }
    Err(error)
}

async fn copy_to_node(peers: &dyn PartPeers, node: NodeId, parts: &[PartId]) -> Result<()> {
    let limit = COPY_TIME + Duration::from_secs(parts.iter().map(|part| part.size).sum::<u64>() / BYTES_PER_SECOND_MIN);
    let copy = async {
        let mut first_failure = None;
        loop {
            let Err(e) = peers.copy(node, parts).await else { return Ok(()) };
            if e.code() == SqlState::DISK_FULL || first_failure.get_or_insert_with(Instant::now).elapsed() >= RETRY_FOR
            {
                return Err(e);
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    };
    tokio::time::timeout(limit, copy).await.map_err(|_| Error::new(SqlState::IO_ERROR, "the copy timed out"))?
}
