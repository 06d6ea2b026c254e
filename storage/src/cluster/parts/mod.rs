//! Parts in a cluster: how they become safe before a command lists them, and when their files may be deleted.
//!
//! The name of a part carries the term in which it was written, and only a command of that term may list it. So a part of an
//! earlier term that the manifest lacks, once an entry of a later term is applied, will never be listed. About parts of the
//! current term only the home knows, which has written them or given a [lease](sightline_parts::cluster::lease) for them.

mod collect;
mod prepare;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Duration;

use sightline_parts::cluster::fetching::Fetching;
use sightline_parts::cluster::ledger::Ledger;
use sightline_parts::cluster::{files, name};

// Released paths.
pub use sightline_parts::cluster::PartPeers;
pub use sightline_parts::cluster::fetching::parse_fetch_error;
pub use sightline_parts::cluster::files::{Download, LocalCopies};
pub use sightline_parts::cluster::name::PartId;

pub(crate) use self::prepare::PartSharing;
use super::{NodeId, run_blocking};
use crate::cluster::Identity;
use crate::engine::Options;
use crate::error::Result;
use crate::local::LocalLog;
use crate::objects::owner::Ownership;
use crate::objects::place;
use crate::published::Published;
use crate::table::PartStore;

/// The parts of a node in a cluster.
pub struct ClusterParts {
    ledger: Arc<Ledger>,
    store: PartStore,
    log: LocalLog,
    published: Arc<Published>,
    node: NodeId,
    pub(crate) grace: Duration,
}

impl ClusterParts {
    /// Creates it, and makes commands wait for their parts from now on.
    pub(crate) fn new(
        ledger: Arc<Ledger>,
        store: PartStore,
        log: LocalLog,
        published: Arc<Published>,
        grace: Duration,
    ) -> Arc<ClusterParts> {
        let node = published.identity.as_ref().map_or(NodeId::FIRST, |identity| identity.node);
        let parts = Arc::new(ClusterParts { ledger, store, log, published, node, grace });
        parts.published.sharing.attach(&parts);
        parts
    }

    /// Sets the way to the other nodes. Only the first call counts.
    pub fn connect(&self, peers: Weak<dyn PartPeers>) {
        self.ledger.peers.get_or_init(|| peers);
    }

    /// The files on this node's disk; none if parts are in a bucket.
    pub fn local_copies(&self) -> Option<LocalCopies> {
        LocalCopies::new(&self.ledger, &self.store)
    }

    /// The other nodes that may have a part: its home, the other holders of its group, then those that may have held it.
    pub fn list_sources(&self, part: &PartId) -> Vec<NodeId> {
        let (homes, group) = (&self.published.homes, name::find_group(&part.path).unwrap_or_default());
        let (home, holders, meta) = (homes.get(group).leader, homes.holders(group).nodes, self.published.meta());
        let others = meta.cluster.present().map(|node| node.id).filter(|node| Some(*node) != home);
        let mut sources = home.into_iter().chain(others).filter(|node| *node != self.node).collect::<Vec<_>>();
        sources.sort_by_key(|node| Some(*node) != home && !holders.contains(node));
        sources
    }
}

/// Moves a new cluster without parts to the bucket of its settings, which `cluster init` may have lacked.
///
/// # Errors
/// 55000 if the bucket is another directory's; those of the disk and the bucket.
pub(crate) async fn adopt_bucket(options: &Options, directory: &Path) -> Result<()> {
    let Some((url, s3)) = &options.parts else { return Ok(()) };
    place::settle(directory, Some(&place::locate(directory, url, s3).await?), false).await
}

/// Opens the store of a node in a cluster. It deletes no part, because this node's manifest may lag.
///
/// # Errors
/// 55000 if the cluster's parts are elsewhere; those of the disk and the bucket.
pub(crate) async fn open_store(
    options: &Options,
    directory: &Path,
    identity: &Identity,
    ledger: &Arc<Ledger>,
    has_parts: bool,
) -> Result<PartStore> {
    let mut store = match place::settle_member(directory, options.parts.as_ref(), &identity.cluster, has_parts).await? {
        Some(bucket) => {
            let ownership = Ownership::new(directory, &bucket, identity.node.0)?;
            PartStore::cached(ownership.acquire(bucket, has_parts).await?, directory, options.part_cache_bytes)?
        }
        None => {
            let root = directory.to_path_buf();
            run_blocking(move || files::remove_leftovers(&root)).await?;
            PartStore::local(directory)?
        }
    };
    store.objects = Arc::new(Fetching { inner: store.objects.clone(), ledger: ledger.clone() });
    Ok(store.with_ledger(ledger.clone()))
}
