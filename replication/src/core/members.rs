//! Changes of members. The entry holds only the resulting [`Members`], and takes effect when the writer has applied it.

use std::collections::BTreeSet;

use raft::eraftpb::{
    ConfChangeSingle, ConfChangeTransition, ConfChangeType, ConfChangeV2, ConfState, Entry, EntryType,
};
use sightline_storage::cluster::{Members, NodeId};

use super::group::Group;

impl Group {
    pub(super) fn change_members(&mut self, voters: &BTreeSet<NodeId>, learners: &BTreeSet<NodeId>) -> bool {
        let mut next = Members { voters: voters.clone(), learners: learners.clone(), ..Members::default() };
        if !self.can_change_members() || self.is_joint() {
            return false;
        }
        if !voters.contains(&self.node()) || !is_well_formed(&next) || next == self.members {
            return false;
        }
        if *voters != self.members.voters {
            next.outgoing = self.members.voters.clone();
            (next.learners_next, next.learners) = learners.iter().partition(|node| next.outgoing.contains(node));
        }
        self.append_change(&next)
    }

    /// Proposes the end of a joint change, whichever leader began it.
    pub(super) fn leave_joint(&mut self) {
        if self.is_joint() && self.can_change_members() {
            let learners = &self.members.learners | &self.members.learners_next;
            self.append_change(&Members { voters: self.members.voters.clone(), learners, ..Members::default() });
        }
    }

    /// Makes raft use the members of an applied entry.
    pub(super) fn adopt_members(&mut self, next: Members) {
        let changes = list_changes(&self.members, &next);
        let adopted = changes.iter().all(|change| self.raw.apply_conf_change(change).is_ok());
        if !adopted || from_conf_state(&self.raw.raft.prs().conf().to_conf_state()) != next {
            return self.halt("a change of members does not follow from the previous members");
        }
        self.members = next;
        if self.leadership.is_some() && !self.raw.raft.promotable() {
            // An outgoing voter can be elected during a joint change. Raft would let it lead on, and panic at the next commit.
            self.abdicate();
        }
        self.refresh_role();
    }

    pub(super) fn is_joint(&self) -> bool {
        !self.members.outgoing.is_empty()
    }

    fn can_change_members(&self) -> bool {
        let raft = &self.raw.raft;
        self.accepts_entries() && raft.apply_to_current_term() && !raft.has_pending_conf()
    }

    fn append_change(&mut self, next: &Members) -> bool {
        let entry = Entry { entry_type: EntryType::EntryConfChangeV2, context: next.encode(), ..Entry::default() };
        let raft = &mut self.raw.raft;
        let appended = raft.append_entry(&mut [entry]);
        raft.pending_conf_index = raft.raft_log.last_index();
        appended
    }
}

/// The members that result from an entry; none if it is no valid change.
pub(super) fn decode_change(entry: &Entry) -> Option<Members> {
    if entry.entry_type != EntryType::EntryConfChangeV2 {
        return None;
    }
    Members::decode(&entry.context).ok().filter(is_well_formed)
}

/// Whether raft accepts the members.
pub(super) fn is_well_formed(members: &Members) -> bool {
    let Members { voters, learners, outgoing, learners_next } = members;
    !voters.is_empty()
        && !members.all().contains(&NodeId(0))
        && learners.is_disjoint(voters)
        && learners.is_disjoint(outgoing)
        && learners_next.is_subset(outgoing)
        && learners_next.is_disjoint(voters)
}

/// Raft's steps from `current` to `next`.
fn list_changes(current: &Members, next: &Members) -> Vec<ConfChangeV2> {
    if !current.outgoing.is_empty() {
        return vec![ConfChangeV2::default()];
    }
    let singles = (&current.all() | &next.all()).into_iter().map(|node| {
        let change_type = if next.voters.contains(&node) {
            ConfChangeType::AddNode
        } else if next.learners.contains(&node) || next.learners_next.contains(&node) {
            ConfChangeType::AddLearnerNode
        } else {
            ConfChangeType::RemoveNode
        };
        ConfChangeSingle { change_type, node_id: node.0, ..ConfChangeSingle::default() }
    });
    let change =
        |transition, singles: Vec<_>| ConfChangeV2 { transition, changes: singles.into(), ..Default::default() };
    match next.outgoing.is_empty() {
        true => singles.map(|single| change(ConfChangeTransition::Auto, vec![single])).collect(),
        false => vec![change(ConfChangeTransition::Explicit, singles.collect())],
    }
}

pub(super) fn to_conf_state(members: &Members) -> ConfState {
    let ids = |nodes: &BTreeSet<NodeId>| nodes.iter().map(|node| node.0).collect();
    ConfState {
        voters: ids(&members.voters),
        learners: ids(&members.learners),
        voters_outgoing: ids(&members.outgoing),
        learners_next: ids(&members.learners_next),
        ..ConfState::default()
    }
}

fn from_conf_state(state: &ConfState) -> Members {
    let nodes = |ids: &[u64]| ids.iter().copied().map(NodeId).collect();
    Members {
        voters: nodes(&state.voters),
        learners: nodes(&state.learners),
        outgoing: nodes(&state.voters_outgoing),
        learners_next: nodes(&state.learners_next),
    }
}
