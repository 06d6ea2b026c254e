//! The part files of one node of a cluster. `storage` decides when they are copied and deleted.
//!
//! | Module | Job |
//! |---|---|
//! | [`name`] | The group and the term in a part's path |
//! | [`ledger`] | Who holds each file, and whether it may be deleted |
//! | [`lease`] | Parts that other nodes write for the home |
//! | [`files`] | The copies on this node's disk, as peers send and read them |
//! | [`fetching`] | Reads of a part that is not here |

pub mod fetching;
pub mod files;
pub mod lease;
pub mod ledger;
pub mod name;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod tests;

use async_trait::async_trait;
use sightline_catalog::cluster::NodeId;
use sightline_types::error::{Error, Result};

use self::name::PartId;

/// The other nodes, as far as parts on local disks need them. `replication` implements it.
#[async_trait]
pub trait PartPeers: Send + Sync {
    /// Returns when the node has verified and synced a copy of each part.
    ///
    /// # Errors
    /// 08006 if the node does not respond; 53100 if its disk is full.
    async fn copy(&self, node: NodeId, parts: &[PartId]) -> Result<()>;

    /// Fetches a part from any node that has it.
    ///
    /// # Errors
    /// 58030 if no node can provide it; 53100 if the disk is full.
    async fn fetch(&self, part: &PartId) -> Result<()>;

    /// Replaces this node's damaged copy, which stays in place until an intact one is here.
    ///
    /// # Errors
    /// As for [`fetch`](PartPeers::fetch).
    async fn replace(&self, _part: &PartId) -> Result<()> {
        Err(Error::unsupported("replacing a part"))
    }

    /// Calls `ClusterParts::select_obsolete` on another node.
    ///
    /// # Errors
    /// 08006 if the node does not respond.
    async fn select_obsolete(&self, node: NodeId, paths: Vec<String>) -> Result<Vec<String>>;
}
