//! The nodes of a cluster, as the meta group records them.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use sightline_types::error::{Error, Result, SqlState};

/// The feature level from which a node may hold only some groups, and the number of nodes from which it does.
const SPREAD_LEVEL: u32 = 2;
const SPREAD_NODES: usize = 5;
/// The ids of compute nodes, which no catalog lists.
const COMPUTE_IDS: Range<u64> = 100_000_000..1_000_000_000;

/// A node. The ids of members start at 1 and are never reused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u64);

impl NodeId {
    /// The node that `cluster init` creates, and a node without peers.
    pub const FIRST: NodeId = NodeId(1);

    /// The id of a compute node, from a hash of its address.
    pub fn for_compute_node(hash: u64) -> NodeId {
        NodeId(COMPUTE_IDS.start + hash % (COMPUTE_IDS.end - COMPUTE_IDS.start))
    }

    /// Whether it is a compute node rather than a member.
    pub fn is_compute(self) -> bool {
        COMPUTE_IDS.contains(&self.0)
    }

    /// The refusal that a removed node gets.
    pub fn removed_error(self) -> Error {
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("node {self} was removed from the cluster"))
            .hint("To add the machine again, join with an empty data directory.")
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// What the operator wants a node to do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NodeState {
    #[default]
    Active,
    /// It replicates and votes, but leads no group.
    Draining,
    /// It is being taken out of every group.
    Removing,
    /// It is in no group, and peers refuse it. The record stays so that the id is not reused.
    Removed,
}

impl NodeState {
    /// In the stored order.
    pub(crate) const ALL: [NodeState; 4] =
        [NodeState::Active, NodeState::Draining, NodeState::Removing, NodeState::Removed];

    /// The name in `sys.nodes`.
    pub fn name(self) -> &'static str {
        match self {
            NodeState::Active => "active",
            NodeState::Draining => "draining",
            NodeState::Removing => "removing",
            NodeState::Removed => "removed",
        }
    }

    /// Whether the node should hold replicas.
    pub fn is_member(self) -> bool {
        matches!(self, NodeState::Active | NodeState::Draining)
    }
}

/// A node of the cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeDef {
    pub id: NodeId,
    /// Identifies its data directory, so that a repeated join returns the same id.
    pub token: String,
    /// Where peers reach it, as `host:port`.
    pub address: String,
    pub state: NodeState,
    /// Unique among nodes that are not removed, from 1; the top bits of its sessions' process ids.
    pub slot: u8,
    /// The highest feature level of its binary.
    pub level: u32,
    pub version: String,
    /// Its limit for hot rows, in bytes.
    pub hot_bytes_max: u64,
}

/// The cluster. It has no nodes on a server without peers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClusterDef {
    pub nodes: BTreeMap<NodeId, NodeDef>,
    /// The feature level that every node supports.
    pub level: u32,
    /// How often `ALTER CLUSTER REBALANCE` has run.
    pub rebalances: u64,
}

impl ClusterDef {
    /// The nodes that are not removed.
    pub fn present(&self) -> impl Iterator<Item = &NodeDef> + Clone {
        self.nodes.values().filter(|node| node.state != NodeState::Removed)
    }

    /// Whether each data group may be on three nodes instead of all.
    pub fn can_spread(&self) -> bool {
        self.level >= SPREAD_LEVEL && self.nodes.values().filter(|node| node.state.is_member()).count() >= SPREAD_NODES
    }

    /// Checks that a binary with this feature level can apply the cluster's log.
    ///
    /// # Errors
    /// 55000 if it is too old.
    pub fn check_level(&self, level: u32) -> Result<()> {
        if level >= self.level {
            return Ok(());
        }
        let message =
            format!("the cluster is at feature level {}, but the server supports only level {level}", self.level);
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).hint("Use the newer server."))
    }
}

/// A change of the [`ClusterDef`].
#[derive(Clone, Debug, PartialEq)]
pub enum ClusterChange {
    /// Adds the node, or updates address, level, version and limit of the one with this token. Apply assigns id, slot and
    /// state, and raises the cluster's level once every node supports a higher one. 55000 if another node has the address or
    /// the level is too low.
    RegisterNode(NodeDef),
    /// 42704 for an unknown node; 55000 if it is being removed, or if no active node would be left.
    SetState(NodeId, NodeState),
    /// Asks leaders to move groups to their preferred nodes, even those with sessions.
    Rebalance,
}
