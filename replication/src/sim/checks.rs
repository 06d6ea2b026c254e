//! What must hold in every run. The checker sees all nodes at once.

use std::collections::{BTreeMap, BTreeSet};

use sightline_storage::cluster::{NodeId, NodeState};
use sightline_storage::ids::GroupId;

use super::disk::State;
use super::workload::{Command, Outcome, Part};
use super::{Action, FAULTS_END, RECOVERY_END, World};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Check {
    OneLeaderPerTerm,
    /// Replicas that have applied the same index have applied the same entries.
    EqualPrefixes,
    AcknowledgedIsApplied,
    AppliedOnce,
    RefusedIsNotApplied,
    /// A command with a tenure is committed in that term or not at all.
    CommitInTenure,
    /// A barrier passes only when everything that any node had applied at its start is applied here.
    FreshBarrier,
    /// The sweep deletes no part that is listed, or will be.
    ListedPartIsNotSwept,
    /// Each listed part is on some disk.
    ListedPartExists,
    /// After a node has dropped a group, three copies remain, and every voter has one.
    ThreeCopies,
    /// Tasks are valid for the disk that gets them, and no node concludes that it has lost entries.
    WriterContract,
    /// After the faults every group commits, passes barriers on every member, and is on the wanted nodes and no others.
    Recovery,
}

#[derive(Debug, PartialEq)]
pub(super) struct Violation {
    pub(super) check: Check,
    pub(super) time: u64,
    pub(super) detail: String,
}

/// The one true history of a group.
pub(super) struct History {
    /// The state of the replica that is furthest ahead.
    pub(super) latest: State,
    /// The state's hash at each index.
    hashes: Vec<u64>,
    leaders: BTreeMap<u64, NodeId>,
    /// The index of the last change of members.
    pub(super) last_change: u64,
    swept: BTreeSet<Part>,
}

pub(super) struct Checker {
    pub(super) now: u64,
    pub(super) histories: Vec<History>,
    only: Option<Check>,
    pub(super) violation: Option<Violation>,
    pub(super) counts: BTreeMap<&'static str, u64>,
    pub(super) trace: u64,
}

impl Checker {
    pub(super) fn new(groups: usize, first: &State, only: Option<Check>) -> Checker {
        let history = |_| History {
            latest: first.clone(),
            hashes: vec![0, first.hash],
            leaders: BTreeMap::new(),
            last_change: 0,
            swept: BTreeSet::new(),
        };
        let histories = (0..groups).map(history).collect();
        Checker { now: 0, histories, only, violation: None, counts: BTreeMap::new(), trace: 0 }
    }

    pub(super) fn require(&mut self, check: Check, holds: bool, detail: impl FnOnce() -> String) {
        if !holds && self.violation.is_none() && self.only.is_none_or(|only| only == check) {
            self.violation = Some(Violation { check, time: self.now, detail: detail() });
        }
    }

    pub(super) fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }

    pub(super) fn latest(&self, group: GroupId) -> &State {
        &self.histories[group.0 as usize].latest
    }

    pub(super) fn observe_leader(&mut self, group: GroupId, term: u64, leader: NodeId) {
        let first = *self.histories[group.0 as usize].leaders.entry(term).or_insert(leader);
        self.require(Check::OneLeaderPerTerm, first == leader, || {
            format!("nodes {first} and {leader} lead group {group} in term {term}")
        });
    }

    /// Takes a replica's state after an entry or a snapshot. Returns whether no replica has been that far before.
    pub(super) fn observe_state(&mut self, group: GroupId, node: NodeId, state: &State) -> bool {
        let history = &mut self.histories[group.0 as usize];
        if let Some(hash) = history.hashes.get(state.applied as usize).copied() {
            self.require(Check::EqualPrefixes, hash == state.hash, || {
                format!("node {node} differs in group {group} at entry {}", state.applied)
            });
            return false;
        }
        history.hashes.push(state.hash);
        let changes_members = history.latest.members != state.members;
        history.latest.clone_from(state);
        let swept = state.parts.intersection(&history.swept).next().copied();
        if changes_members {
            history.last_change = state.applied;
            self.count(if state.members.outgoing.is_empty() { "changes of members" } else { "joint changes" });
        }
        self.require(Check::ListedPartIsNotSwept, swept.is_none(), || {
            format!("{swept:?} is listed after its deletion")
        });
        true
    }

    /// Takes a command that has just taken effect in the group's history.
    pub(super) fn observe_commit(&mut self, id: usize, command: &Command) {
        let latest = self.latest(command.group);
        let (times, term) = (latest.effects[&id], latest.term);
        self.require(Check::AppliedOnce, times == 1, || format!("{command:?} is applied twice"));
        self.require(Check::RefusedIsNotApplied, command.outcome != Outcome::Refused, || {
            format!("{command:?} is applied")
        });
        self.require(Check::CommitInTenure, command.tenure.is_none_or(|tenure| tenure == term), || {
            format!("{command:?} is committed in term {term}")
        });
    }

    pub(super) fn observe_refusal(&mut self, id: usize, command: &Command) {
        let is_applied = self.latest(command.group).effects.contains_key(&id);
        self.require(Check::RefusedIsNotApplied, !is_applied, || format!("{command:?} was applied"));
        self.count("refusals");
    }

    pub(super) fn observe_sweep(&mut self, node: NodeId, part: Part) {
        let history = &mut self.histories[part.group.0 as usize];
        history.swept.insert(part);
        let is_listed = history.latest.parts.contains(&part);
        self.require(Check::ListedPartIsNotSwept, !is_listed, || format!("node {node} deletes {part:?}"));
        self.count("swept parts");
    }
}

impl World {
    pub(super) fn check_parts_exist(&mut self) {
        let mut listed = self.checker.histories.iter().flat_map(|history| &history.latest.parts);
        let lost = listed.find(|part| !self.nodes.iter().any(|node| node.files.contains(part))).copied();
        self.checker.require(Check::ListedPartExists, lost.is_none(), || format!("{lost:?} is on no disk"));
    }

    /// Ends the faults, then looks twice a second whether the cluster has recovered.
    pub(super) fn check_recovery(&mut self) {
        if self.now == FAULTS_END {
            self.end_faults();
        }
        self.restart_needed_diverged_node();
        self.retire_removed_nodes();
        self.check_parts_exist();
        let problem = self.groups.clone().into_iter().filter_map(|group| self.find_problem(group)).last();
        match problem {
            Some(_) if self.now < RECOVERY_END => return self.schedule(500, Action::CheckRecovery),
            Some(problem) => {
                let views = self.describe_views();
                self.checker.require(Check::Recovery, false, || format!("{problem}\n{views}"));
            }
            None => self.check_acknowledged(),
        }
        self.recovered = true;
    }

    /// Returns why the group has not recovered yet, and probes it with a command and barriers.
    fn find_problem(&mut self, group: GroupId) -> Option<String> {
        let problem = |what: &str| Some(format!("group {group} {what}"));
        let Some(home) = self.find_home(group) else { return problem("has no leader") };
        let is_probe = |command: &Command| command.group == group && command.since > FAULTS_END;
        if !self.commands.iter().any(|command| is_probe(command) && command.outcome == Outcome::Acknowledged) {
            self.begin_write(home, group);
            self.list_nodes(|node| node.state.is_member()).into_iter().for_each(|node| self.begin_barrier(node, group));
            return problem("does not commit");
        }
        let states: Vec<NodeState> = self.nodes.iter().map(|node| node.state).collect();
        let (present, holders) = (self.list_nodes(|_| true), self.find_target(group, &states, &[]).holders);
        let (wanted, others): (Vec<NodeId>, Vec<NodeId>) =
            present.iter().partition(|node| holders.as_ref().is_none_or(|holders| holders.contains(node)));
        let latest = self.checker.latest(group);
        let members = &latest.members;
        // Two nodes both vote if the group has had three voters.
        let of_two = if self.nodes.len() > 2 { members.voters.len() } else { 1 };
        let voters = [0, 1, of_two, 3, 3, 5][wanted.len().min(5)];
        let has_members =
            members.all().iter().eq(&wanted) && members.voters.len() == voters && members.outgoing.is_empty();
        if !has_members || present.iter().any(|node| !self.node(*node).state.is_member()) {
            return problem("lacks the wanted members");
        }
        if self.node(home).state != NodeState::Active {
            return problem("is led by a drained node");
        }
        let has_remains = |id: &&NodeId| {
            let node = self.node(**id);
            node.holds(group) || node.files.iter().any(|part| part.group == group)
        };
        if let Some(node) = others.iter().find(has_remains) {
            return problem(&format!("remains on node {node}"));
        }
        let lags = |id: &&NodeId| {
            let node = self.node(**id);
            node.disks[group.0 as usize].state != *latest
                || !latest.parts.is_subset(&node.files)
                || node.awaits_barrier(group)
        };
        wanted.iter().find(lags).and_then(|node| problem(&format!("lags on node {node}")))
    }

    /// All replicas equal the latest state by now.
    fn check_acknowledged(&mut self) {
        for (id, command) in self.commands.iter().enumerate().filter(|(_, c)| c.outcome == Outcome::Acknowledged) {
            let is_applied = self.checker.latest(command.group).effects.contains_key(&id);
            self.checker.require(Check::AcknowledgedIsApplied, is_applied, || format!("{command:?} is lost"));
        }
    }

    fn describe_views(&self) -> String {
        let describe = |node: &super::Node| {
            let views =
                node.process.iter().flat_map(|process| self.groups.iter().map(|group| process.core.view(*group)));
            let views: Vec<String> = views.map(|view| format!("\n    {view:?}")).collect();
            format!("node {} is {}{}\n", node.id, node.state.name(), views.concat())
        };
        self.nodes.iter().map(describe).collect()
    }
}
