//! What a node knows of itself and its peers, and the status that follows from it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use sightline_storage::cluster::{ClusterDef, GroupStatus, NodeDef, NodeId, NodeStatus, ReplicaStatus, all_groups};
use sightline_storage::ids::{GroupId, Index};

use super::clocks::Clocks;
use super::messages::{Checked, GroupReport, Report};
use crate::core::GroupView;
use crate::placement::Sighting;

/// Shared by a node's tasks, behind one lock.
#[derive(Default)]
pub(super) struct State {
    /// Copied from the core each tick; empty until it has loaded.
    pub(super) views: Vec<GroupView>,
    /// The groups that this node does not hold, as their holders report them.
    pub(super) elsewhere: BTreeMap<GroupId, GroupView>,
    /// This node's setting.
    pub(super) replicates_all: bool,
    pub(super) peers: BTreeMap<NodeId, Peer>,
    pub(super) clocks: Clocks,
    /// Why replication does not run.
    pub(super) failure: Option<String>,
    /// The writer has not synced for a long time.
    pub(super) stalled: bool,
    pub(super) is_disk_full: bool,
    pub(super) stopping: bool,
    /// Whether every group has had a leader since the start.
    pub(super) has_served: bool,
    pub(super) missing_parts: u64,
    /// Groups that this node is transferring now.
    pub(super) handing_over: BTreeSet<GroupId>,
    pub(super) checked: BTreeMap<GroupId, Checked>,
    /// Groups whose state differs from the majority's, until a snapshot replaces it.
    pub(super) diverged: BTreeSet<GroupId>,
    pub(super) counts: Counts,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Counts {
    pub(super) elections: u64,
    pub(super) handovers: u64,
    pub(super) snapshots_sent: u64,
    pub(super) snapshots_installed: u64,
    pub(super) divergences: u64,
}

/// Another node.
#[derive(Default)]
pub(super) struct Peer {
    /// Its last report, and when that arrived.
    pub(super) report: Report,
    pub(super) reported_at: Option<Instant>,
    /// The groups in that report.
    pub(super) views: Vec<GroupView>,
    /// The commit indexes that this node knew when it asked for that report.
    pub(super) commits: Vec<Index>,
    /// Set while calls succeed.
    pub(super) reachable_since: Option<Instant>,
    /// Set while it is unreachable or does not replicate.
    pub(super) failing_since: Option<Instant>,
    /// Why the last call failed.
    pub(super) error: Option<String>,
    /// The node through which it is reached.
    pub(super) detour: Option<NodeId>,
}

impl Peer {
    pub(super) fn group(&self, group: GroupId) -> Option<&GroupReport> {
        self.report.groups.get(group.0 as usize)
    }
}

impl State {
    pub(super) fn view(&self, group: GroupId) -> Option<&GroupView> {
        self.views.get(group.0 as usize)
    }

    /// The group as this node or, failing that, its holders see it.
    pub(super) fn find_view(&self, group: GroupId) -> Option<&GroupView> {
        self.elsewhere.get(&group).or_else(|| self.view(group))
    }

    pub(super) fn list_commits(&self) -> Vec<Index> {
        all_groups().map_while(|group| Some(self.find_view(group)?.commit)).collect()
    }

    pub(super) fn list_sightings(&self, group: GroupId) -> Vec<Sighting<'_>> {
        let sightings = self.peers.iter().filter_map(|(node, peer)| {
            let (view, has_parts) = (peer.views.get(group.0 as usize)?, peer.group(group)?.missing_parts == 0);
            Some(Sighting { node: *node, view, reachable: peer.failing_since.is_none(), has_parts })
        });
        sightings.collect()
    }

    /// Whether data groups should be on three nodes. One node's setting is enough to keep them on all.
    pub(super) fn should_spread(&self, cluster: &ClusterDef) -> bool {
        cluster.can_spread() && !self.replicates_all && self.peers.values().all(|peer| !peer.report.replicates_all)
    }

    /// The nodes that have been failing for at least this long.
    pub(super) fn list_lost(&self, patience: Duration) -> Vec<NodeId> {
        let is_lost = |peer: &Peer| peer.failing_since.is_some_and(|since| since.elapsed() >= patience);
        self.peers.iter().filter(|(_, peer)| is_lost(peer)).map(|(node, _)| *node).collect()
    }

    /// Whether the last call to a peer succeeded.
    pub(super) fn is_reachable(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.reachable_since.is_some())
    }

    /// The members of any group, as applied here. A copy that other nodes have replaced does not count.
    pub(super) fn list_members(&self) -> BTreeSet<NodeId> {
        let held = all_groups().zip(&self.views).filter(|(group, _)| !self.elsewhere.contains_key(group));
        held.flat_map(|(_, view)| view.members.all()).collect()
    }

    /// Whether any group may still need the node's vote.
    pub(super) fn is_needed(&self, node: NodeId) -> bool {
        let mut others = self.peers.iter().filter(|(id, peer)| **id != node && peer.reachable_since.is_some());
        let may_have = |view: &GroupView| view.members.voters.is_empty() || view.members.contains(node);
        all_groups().any(|group| self.find_view(group).is_none_or(may_have))
            || others.any(|(_, peer)| peer.report.members.contains(&node.0))
    }

    /// Why this node must not lead.
    pub(super) fn find_obstacle(&self, now_us: i64) -> Option<String> {
        if self.failure.is_some() {
            self.failure.clone()
        } else if self.stopping {
            Some("the node is stopping".to_string())
        } else if self.stalled {
            Some("the disk does not complete writes to the log".to_string())
        } else if self.clocks.is_skewed(now_us) {
            let seconds = now_us.saturating_sub(self.clocks.median(now_us)) as f64 / 1e6;
            Some(format!("the clock is {seconds:+.1} s off the other nodes' clocks"))
        } else {
            self.diverged.first().map(|group| format!("group {group} differs from the other replicas"))
        }
    }

    /// A full node still leads if no other can, so that reads and DROP work.
    pub(super) fn should_lead(&self, now_us: i64) -> bool {
        !self.is_disk_full && self.find_obstacle(now_us).is_none()
    }

    /// A fault that needs an operator, although the node serves.
    pub(super) fn find_impairment(&self) -> Option<String> {
        let detour = self.peers.iter().find_map(|(node, peer)| Some((node, peer.detour?)));
        let broken =
            detour.map(|(node, via)| format!("the link to node {node} is broken; node {via} carries its traffic"));
        self.is_disk_full.then(|| "the disk is full".to_string()).or(broken)
    }

    pub(super) fn describe_nodes(&self, me: NodeId, cluster: &ClusterDef, now_us: i64) -> Vec<NodeStatus> {
        let (median, unknown) = (self.clocks.median(now_us), Peer::default());
        let describe = |def: &NodeDef| match self.peers.get(&def.id).unwrap_or(&unknown) {
            _ if def.id == me => NodeStatus {
                def: def.clone(),
                reachable: true,
                silence: Some(Duration::ZERO),
                clock_offset_us: Some(now_us - median),
                missing_parts: self.missing_parts,
                problem: self.find_obstacle(now_us).or_else(|| self.find_impairment()),
                ..NodeStatus::default()
            },
            peer => NodeStatus {
                def: def.clone(),
                reachable: peer.reachable_since.is_some(),
                silence: peer.reported_at.map(|at| at.elapsed()),
                clock_offset_us: self.clocks.estimate(def.id).map(|time| time.saturating_sub(median)),
                missing_parts: peer.report.missing_parts,
                problem: peer.error.clone().or_else(|| peer.report.problem.clone()),
                integrity: peer.report.integrity.clone().unwrap_or_default(),
            },
        };
        cluster.present().map(describe).collect()
    }

    pub(super) fn describe_groups(&self, me: NodeId) -> Vec<GroupStatus> {
        let describe = |group: GroupId| {
            let Some(view) = self.find_view(group) else { return GroupStatus { group, ..GroupStatus::default() } };
            let reports = self.peers.values().filter_map(|peer| peer.group(group));
            let commit = reports.map(|report| Index(report.commit)).fold(view.commit, Ord::max);
            let replica = |node: NodeId| {
                // An old report is compared with the log as it was then, or a busy group would always seem to lag.
                let (applied, expected) = match self.peers.get(&node) {
                    _ if node == me => (self.view(group).map_or(Index(0), |own| own.applied), commit),
                    Some(peer) => {
                        let then = peer.commits.get(group.0 as usize).filter(|_| peer.reachable_since.is_some());
                        (Index(peer.group(group).map_or(0, |report| report.applied)), then.copied().unwrap_or(commit))
                    }
                    None => (Index(0), commit),
                };
                ReplicaStatus { node, applied, lag: expected.0.saturating_sub(applied.0) }
            };
            let replicas = view.members.all().into_iter().map(replica).collect();
            GroupStatus { group, leader: view.leader, term: view.term, members: view.members.clone(), commit, replicas }
        };
        all_groups().map(describe).collect()
    }
}
