//! What a node knows of its cluster, for `sys.nodes`, `sys.groups`, metrics and `/ready`.

use std::time::Duration;

use sightline_parts::integrity::IntegrityReport;

use super::{Members, NodeDef, NodeId};
use crate::ids::{GroupId, Index};

/// The cluster as one node sees it.
#[derive(Clone, Debug, Default)]
pub struct ClusterStatus {
    /// Why this node cannot serve clients; none if it can.
    pub unready: Option<String>,
    /// The members that are not removed, this one included.
    pub nodes: Vec<NodeStatus>,
    /// The compute nodes that have announced themselves to this member. Their definitions are in no catalog.
    pub compute_nodes: Vec<NodeStatus>,
    /// In the order of their ids.
    pub groups: Vec<GroupStatus>,
    /// Counted by this node since its start. Elections are changes of leader that were no handover.
    pub elections: u64,
    pub handovers: u64,
    pub snapshots_sent: u64,
    pub snapshots_installed: u64,
    /// How often this node's state differed from the majority's.
    pub divergences: u64,
}

/// A node as its peers see it.
#[derive(Clone, Debug, Default)]
pub struct NodeStatus {
    pub def: NodeDef,
    pub reachable: bool,
    /// The time since its last report; none if there was none.
    pub silence: Option<Duration>,
    /// Its clock minus the median of all clocks, in microseconds.
    pub clock_offset_us: Option<i64>,
    /// Listed parts that it has yet to fetch.
    pub missing_parts: u64,
    /// Why it is unreachable or not ready.
    pub problem: Option<String>,
    pub integrity: IntegrityReport,
}

/// A group and its replicas.
#[derive(Clone, Debug, Default)]
pub struct GroupStatus {
    pub group: GroupId,
    pub leader: Option<NodeId>,
    pub term: u64,
    pub members: Members,
    pub commit: Index,
    pub replicas: Vec<ReplicaStatus>,
}

/// One node's copy of a group.
#[derive(Clone, Debug, Default)]
pub struct ReplicaStatus {
    pub node: NodeId,
    /// As last reported.
    pub applied: Index,
    /// Entries that it was behind at that report, or is behind now if it is unreachable.
    pub lag: u64,
}
