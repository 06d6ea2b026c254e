//! Consensus for all groups of one node, as a pure state machine: it has no I/O and no clock.
//!
//! The driver feeds it ticks, messages, proposals and the writer's [`Event`]s, then calls [`Core::poll`] and carries out the
//! [`Output`]s in order.

mod election;
mod group;
mod invariants;
mod leader;
mod log;
mod members;
mod message;
mod pacing;
mod reads;
mod ready;
#[cfg(test)]
mod tests;
mod vacancy;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use bytes::Bytes;
use raft::eraftpb::Message;
use sightline_storage::cluster::{Event, Members, NodeId, SnapshotMeta, StoredGroup, Task};
use sightline_storage::error::Result;
use sightline_storage::ids::{GroupId, Index};

use self::election::Candidacy;
use self::group::Group;
use self::ready::Batch;

/// The ticks between two heartbeats.
pub const HEARTBEAT_TICKS: usize = 2;
/// The shortest election timeout. Each one is drawn from this up to twice this.
pub const ELECTION_TICKS: usize = 10;

/// The settings of a [`Core`].
#[derive(Clone, Copy, Debug)]
pub struct Config {
    pub node: NodeId,
    /// Determines election timeouts and the ids of read requests. It must be new for every `Core`: otherwise a late response
    /// to a previous one could pass a barrier.
    pub seed: u64,
}

/// A group as this node sees it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GroupView {
    pub term: u64,
    pub leader: Option<NodeId>,
    pub members: Members,
    /// The members have been the same since this entry, or longer.
    pub members_index: Index,
    pub commit: Index,
    pub applied: Index,
    pub applied_term: u64,
    pub last: Index,
    /// Every member, this node included. Empty unless this node leads.
    pub progress: BTreeMap<NodeId, Progress>,
    /// Whether a change of members is pending or joint.
    pub changing: bool,
}

impl GroupView {
    /// Whether the node, whose view this is, is a member that has received the group's state.
    pub fn is_held_by(&self, node: NodeId) -> bool {
        self.applied.0 > 0 && self.members.contains(node)
    }
}

/// A member as its leader sees it.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Progress {
    /// Its log is durable, and equal to the leader's, up to here.
    pub matched: Index,
    /// Whether it was heard within an election timeout.
    pub active: bool,
}

/// What the driver must do.
#[derive(Clone, Debug, PartialEq)]
pub enum Output {
    /// The message may be lost, repeated or reordered.
    Send { group: GroupId, message: Message },
    /// Work for the writer, in this order.
    Task(Task),
    /// Export the state as it is applied at that moment, and send it. Then call [`Core::snapshot_sent`], also after a failure,
    /// unless the term has changed.
    SendSnapshot { group: GroupId, to: NodeId, term: u64 },
    /// The term or the leader has changed. It precedes everything that follows from the change.
    Leader { group: GroupId, term: u64, leader: Option<NodeId> },
    /// This node leads, and has applied the first entry of its term.
    Lead { group: GroupId, term: u64 },
    /// Every ticket up to this one has passed its barrier.
    Read { group: GroupId, ticket: u64 },
    /// This node has lost entries that it acknowledged, or its log is damaged. It takes no further part in the group.
    Forgot { group: GroupId },
}

/// The raft state machines of all groups. Calls that name an unknown group do nothing.
pub struct Core {
    config: Config,
    /// Tasks of [`Core::vacate`], until the next poll.
    vacated: Vec<Task>,
    groups: BTreeMap<GroupId, Group>,
    candidacy: Candidacy,
    /// Other nodes that would not campaign promptly.
    unfit: BTreeSet<NodeId>,
    /// Of the last [`Task::Persist`]; the first one is 1.
    sequence: u64,
}

impl Core {
    /// Starts from what is on disk. A group's only voter campaigns at once.
    ///
    /// # Errors
    /// XX001 if a group's stored state contradicts itself.
    pub fn new(config: Config, groups: Vec<StoredGroup>) -> Result<Core> {
        let groups = groups.into_iter().map(|stored| Ok((stored.group, Group::new(config, stored)?)));
        let candidacy = Candidacy { eligible: true, reluctant: false };
        Ok(Core {
            config,
            vacated: Vec::new(),
            groups: groups.collect::<Result<_>>()?,
            candidacy,
            unfit: BTreeSet::new(),
            sequence: 0,
        })
    }

    /// Whether the driver should call [`Core::release`] within a fraction of a tick.
    pub fn is_pacing(&self) -> bool {
        self.groups.values().any(|group| group.pacing.is_active)
    }

    /// Lets the next poll return the work that was held back for a batch.
    pub fn release(&mut self) {
        self.groups.values_mut().for_each(Group::release);
    }

    /// Advances time by one tick.
    pub fn tick(&mut self) {
        self.release();
        for group in self.groups.values_mut() {
            group.touch().tick(self.candidacy);
        }
    }

    /// Takes a peer's message. One that no correct peer sends is dropped.
    pub fn step(&mut self, group: GroupId, message: Message) {
        self.change(group, |group| group.step(message));
    }

    /// Proposes an entry. With a term, this node must lead in that term. Without one the entry is forwarded to the leader, and
    /// may be lost. Returns false if it is certainly in no log.
    pub fn propose(&mut self, group: GroupId, term: Option<u64>, data: Bytes, context: Bytes) -> bool {
        self.change(group, |group| group.propose(term, data, context))
    }

    /// Asks for a read barrier, which [`Output::Read`] reports. Tickets must ascend. Requests are batched, and retried until
    /// they pass.
    pub fn read(&mut self, group: GroupId, ticket: u64) {
        self.change(group, |group| group.reads.add_ticket(ticket));
    }

    /// Takes the writer's progress.
    pub fn report(&mut self, event: Event) {
        match event {
            Event::Persisted { sequence } => {
                self.groups.values_mut().for_each(|group| group.record_persisted(sequence))
            }
            Event::Applied { group, index } => self.change(group, |group| group.record_applied(index.0)),
            Event::Fetched { group, from, entries } => {
                self.change(group, |group| group.record_fetched(from.0, entries))
            }
            Event::Truncated { group, index } => self.change(group, |group| group.raw.mut_store().truncate(index.0)),
            Event::Hashed { .. } | Event::Loaded(_) | Event::Failed(_) => {}
        }
    }

    /// Offers a spooled snapshot from the leader of `term`. If it returns true, the next poll has a [`Task::Install`] of the
    /// file. Otherwise the caller deletes the file.
    pub fn receive_snapshot(&mut self, from: NodeId, term: u64, meta: SnapshotMeta, file: PathBuf) -> bool {
        self.change(meta.group, |group| group.receive_snapshot(from, term, meta, file))
    }

    /// Ends the transfer that an [`Output::SendSnapshot`] began.
    pub fn snapshot_sent(&mut self, group: GroupId, to: NodeId, delivered: bool) {
        self.change(group, |group| group.finish_transfer(to, delivered));
    }

    /// Reports that messages to the node were lost. Unacknowledged entries are sent again once it responds to a heartbeat.
    pub fn unreachable(&mut self, node: NodeId) {
        self.groups.values_mut().for_each(|group| group.suspend_appends(node));
    }

    /// Proposes new members. Different voters take a joint change, which the leader also ends. Returns false unless this node
    /// leads and stays a voter, the members differ, and no change or handover is under way.
    pub fn change_members(&mut self, group: GroupId, voters: &BTreeSet<NodeId>, learners: &BTreeSet<NodeId>) -> bool {
        self.change(group, |group| group.change_members(voters, learners))
    }

    /// Hands the leadership to another voter. Proposals are refused until that succeeds, or for an election timeout.
    pub fn transfer(&mut self, group: GroupId, to: NodeId) {
        self.change(group, |group| group.transfer(to));
    }

    /// Gives up the leadership, and lets the other voters campaign first.
    pub fn step_down(&mut self, group: GroupId) {
        self.change(group, Group::step_down);
    }

    /// A node that is not eligible votes and replicates, but never campaigns.
    pub fn set_eligible(&mut self, eligible: bool) {
        self.candidacy.eligible = eligible;
    }

    /// A reluctant node campaigns only after the others have had several timeouts.
    pub fn set_reluctant(&mut self, reluctant: bool) {
        self.candidacy.reluctant = reluctant;
    }

    /// Names the other nodes that are reluctant or not eligible.
    pub fn set_unfit(&mut self, nodes: BTreeSet<NodeId>) {
        self.unfit = nodes;
    }

    /// Asks the leader to replace this node's state. The request is repeated across leaders, and the node does not campaign
    /// until the snapshot has arrived. Returns false if this node leads, is the only voter or is installing a snapshot.
    pub fn request_snapshot(&mut self, group: GroupId) -> bool {
        self.change(group, Group::request_snapshot)
    }

    /// Drops this node's copy of a data group, given another node's view of it in which this node is no member. If it returns
    /// true, the next poll has a [`Task::Vacate`]. It returns false if this node's log goes beyond that view.
    pub fn vacate(&mut self, group: GroupId, release: &GroupView) -> bool {
        // The new state machine must not reuse the ids of read requests.
        let config = Config { seed: self.config.seed ^ release.applied.0, ..self.config };
        let Some(task) = self.change(group, |group| group.vacate(config, release)) else { return false };
        self.vacated.push(task);
        true
    }

    /// The group's state now.
    pub fn view(&self, group: GroupId) -> GroupView {
        self.groups.get(&group).map(Group::view).unwrap_or_default()
    }

    /// Returns everything that follows from the inputs so far, with at most one [`Task::Persist`].
    pub fn poll(&mut self) -> Vec<Output> {
        let mut batch = Batch::new(self.sequence + 1);
        batch.tasks.append(&mut self.vacated);
        for group in self.groups.values_mut() {
            group.poll(self.candidacy, &self.unfit, &mut batch);
        }
        self.sequence += u64::from(batch.has_writes());
        batch.into_outputs()
    }

    fn change<T: Default>(&mut self, group: GroupId, change: impl FnOnce(&mut Group) -> T) -> T {
        self.groups.get_mut(&group).map(|group| change(group.touch())).unwrap_or_default()
    }
}
