//! One group's `RawNode`, and the inputs that reach it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::PathBuf;

use bytes::Bytes;
use raft::eraftpb::{Entry, Message, MessageType};
use raft::{INVALID_ID, INVALID_INDEX, RawNode, StateRole};
use sightline_storage::cluster::{Members, NodeId, SnapshotMeta, StoredGroup};
use sightline_storage::error::{Error, Result};
use sightline_storage::ids::{GroupId, Index};

use super::election::{Candidacy, Election, Random};
use super::invariants::Position;
use super::leader::Leadership;
use super::log::Log;
use super::members::{is_well_formed, to_conf_state};
use super::message::{MAX_POSITION, is_plausible};
use super::pacing::Pacing;
use super::reads::Reads;
use super::ready::PendingWrite;
use super::vacancy::take_floor;
use super::{Config, ELECTION_TICKS, GroupView, HEARTBEAT_TICKS, Progress};

/// An append holds one entry, or as many as fit into this.
const MAX_APPEND_BYTES: u64 = 1 << 20;

pub(super) struct Group {
    pub(super) id: GroupId,
    pub(super) raw: RawNode<Log>,
    /// Whether it had any input since the last poll.
    pub(super) touched: bool,
    /// Set when it has stopped for good; true once that is announced.
    pub(super) halted: Option<bool>,
    /// The term and the leader of the last `Output::Leader`.
    pub(super) announced: (u64, Option<NodeId>),
    pub(super) election: Election,
    /// Set while this node leads.
    pub(super) leadership: Option<Leadership>,
    /// The members that raft uses.
    pub(super) members: Members,
    /// They have been the same since this entry, or longer.
    pub(super) members_index: u64,
    /// If this node has vacated the group, only a snapshot after this entry is accepted.
    pub(super) floor: u64,
    /// The changes of members that are in the log but not applied, with their indexes.
    pub(super) changes: VecDeque<(u64, Members)>,
    pub(super) reads: Reads,
    pub(super) pacing: Pacing,
    /// The index and the term of the last entry that a leader announced as committed.
    pub(super) known_commit: (u64, u64),

    pub(super) pending: VecDeque<PendingWrite>,
    /// Messages whose writes have become durable since the last poll.
    pub(super) released: Vec<Message>,
    pub(super) durable_term: u64,
    pub(super) writer_applied: u64,
    /// The first index of each unanswered `Task::Fetch`.
    pub(super) fetches: BTreeSet<u64>,

    /// An accepted snapshot, until the next poll.
    pub(super) snapshot: Option<(SnapshotMeta, PathBuf)>,
    pub(super) wants_snapshot: bool,

    /// As of the last check of the invariants.
    pub(super) checked: Position,
}

impl Group {
    pub(super) fn new(config: Config, mut stored: StoredGroup) -> Result<Group> {
        let floor = take_floor(&mut stored);
        let (id, applied, term, members) = (stored.group, stored.applied.0, stored.hard.term, stored.members.clone());
        if config.node.0 == INVALID_ID {
            return Err(Error::internal("a node without an id cannot replicate"));
        }
        let changes = stored.tail.iter().filter(|entry| entry.kind != 0);
        let changes =
            changes.map(|entry| Ok((entry.index.0, Members::decode(&entry.context)?))).collect::<Result<_>>()?;
        let settings = raft::Config {
            id: config.node.0,
            applied,
            heartbeat_tick: HEARTBEAT_TICKS,
            election_tick: ELECTION_TICKS,
            // Never reached: `Election` has the timer.
            min_election_tick: usize::MAX - 1,
            max_election_tick: usize::MAX,
            max_size_per_msg: MAX_APPEND_BYTES,
            check_quorum: true,
            pre_vote: true,
            skip_bcast_commit: true,
            ..raft::Config::default()
        };
        let raw = RawNode::new(&settings, Log::new(stored)?, &slog::Logger::root(slog::Discard, slog::o!()))
            .map_err(|e| Error::internal(format!("could not start group {id}: {e}")))?;
        let mut random = Random(Random(config.seed).draw() ^ Random(config.node.0 << 32 | u64::from(id.0)).draw());
        let mut group = Group {
            id,
            raw,
            touched: true,
            halted: None,
            announced: (0, None),
            reads: Reads::new(random.draw()),
            election: Election::new(random),
            pacing: Pacing::default(),
            leadership: None,
            members,
            members_index: applied,
            floor,
            changes,
            known_commit: (0, 0),
            pending: VecDeque::new(),
            released: Vec::new(),
            durable_term: term,
            writer_applied: applied,
            fetches: BTreeSet::new(),
            snapshot: None,
            wants_snapshot: false,
            checked: Position::default(),
        };
        if group.is_only_voter() {
            group.campaign();
        }
        Ok(group)
    }

    pub(super) fn touch(&mut self) -> &mut Group {
        self.touched = true;
        self
    }

    pub(super) fn tick(&mut self, candidacy: Candidacy) {
        self.raw.tick();
        self.refresh_role();
        self.reads.tick();
        if self.leadership.is_some() {
            self.tick_followers();
            self.tick_read_queue();
        } else {
            self.tick_election(candidacy);
        }
    }

    pub(super) fn step(&mut self, message: Message) {
        if self.is_halted() || !is_plausible(&message, self.node().0) {
            return;
        }
        let term = self.raw.raft.term;
        let leads_sender = self.leadership.is_some() && message.term == term;
        match message.msg_type {
            MessageType::MsgPropose => self.receive_proposal(message),
            MessageType::MsgReadIndex => self.receive_read_request(&message),
            MessageType::MsgReadIndexResp => self.receive_commit(&message),
            MessageType::MsgAppendResponse if leads_sender => self.receive_append_response(message),
            MessageType::MsgHeartbeatResponse if leads_sender => self.receive_heartbeat_response(&message),
            MessageType::MsgTimeoutNow if message.term == term => self.election.request_takeover(message),
            MessageType::MsgTimeoutNow => {}
            MessageType::MsgHeartbeat if self.refers_to_dropped_entries(&message) => {
                self.receive_vacant_heartbeat(message)
            }
            MessageType::MsgHeartbeat if message.term >= term && self.has_lost_entries(&message) => {
                self.halt("entries that this node acknowledged are no longer in its log");
            }
            // A node without members has never been a voter, has vacated the group, or was wiped and has forgotten its vote.
            MessageType::MsgRequestVote | MessageType::MsgRequestPreVote if self.members.voters.is_empty() => {}
            // The request leaves only when the log is durable, so this responds to none.
            MessageType::MsgRequestVoteResponse if message.term == term && !self.is_log_durable() => {}
            _ => {
                self.step_raft(message);
                self.adopt_known_commit();
            }
        }
    }

    /// A heartbeat's commit index is at most what this node acknowledged to that leader.
    fn has_lost_entries(&self, heartbeat: &Message) -> bool {
        let log = &self.raw.raft.raft_log;
        let differs = || heartbeat.log_term > 0 && !log.match_term(heartbeat.commit, heartbeat.log_term);
        heartbeat.commit > log.committed && (heartbeat.commit > log.last_index() || differs())
    }

    pub(super) fn step_raft(&mut self, message: Message) {
        let term = self.raw.raft.term;
        // The only error is for a response from a node that is no member.
        let _ = if message.msg_type == MessageType::MsgHup { self.raw.campaign() } else { self.raw.step(message) };
        if self.raw.raft.term != term {
            self.election.draw_timeout();
            // The new leader may never reach the requested index unless this node accepts its entries.
            self.raw.raft.pending_request_snapshot = INVALID_INDEX;
        }
        self.refresh_role();
    }

    /// Makes `leadership` follow raft's role and members.
    pub(super) fn refresh_role(&mut self) {
        let raft = &self.raw.raft;
        if raft.state != StateRole::Leader {
            self.leadership = None;
            return;
        }
        self.leadership.take_if(|leadership| leadership.term != raft.term);
        let leadership = self.leadership.get_or_insert_with(|| Leadership { term: raft.term, ..Leadership::default() });
        leadership.followers.retain(|node, _| raft.prs().get(node.0).is_some());
        if leadership.followers.len() + 1 != raft.prs().iter().len() {
            for (node, _) in raft.prs().iter().filter(|(node, _)| **node != raft.id) {
                leadership.followers.entry(NodeId(*node)).or_default();
            }
        }
    }

    pub(super) fn propose(&mut self, term: Option<u64>, data: Bytes, context: Bytes) -> bool {
        let entry = Entry { data, context, ..Entry::default() };
        if self.leadership.is_some() {
            // The next poll sends all new entries together.
            let is_own_term = term.is_none_or(|term| term == self.raw.raft.term);
            return is_own_term && self.accepts_entries() && self.raw.raft.append_entry(&mut [entry]);
        }
        let Some(leader) = self.find_leader().filter(|_| term.is_none()) else { return false };
        self.send(Message { entries: vec![entry].into(), ..self.address(MessageType::MsgPropose, leader) });
        true
    }

    pub(super) fn accepts_entries(&self) -> bool {
        self.leadership.is_some() && self.raw.raft.lead_transferee.is_none()
    }

    pub(super) fn receive_snapshot(&mut self, from: NodeId, term: u64, meta: SnapshotMeta, file: PathBuf) -> bool {
        let has_position = (self.floor + 1..=MAX_POSITION).contains(&meta.index.0) && (1..=term).contains(&meta.term);
        let has_sender = from != self.node() && from.0 != INVALID_ID && term <= MAX_POSITION;
        if !has_position || !has_sender || !is_well_formed(&meta.members) || self.is_halted() || self.is_installing() {
            return false;
        }
        // Raft would install it on request, and drop the acknowledged entries that follow it.
        if meta.index.0 < self.raw.raft.pending_request_snapshot {
            return false;
        }
        let mut message = Message { from: from.0, term, ..self.address(MessageType::MsgSnapshot, self.node()) };
        let position = message.mut_snapshot().mut_metadata();
        (position.index, position.term) = (meta.index.0, meta.term);
        position.set_conf_state(to_conf_state(&meta.members));
        self.step_raft(message);
        if self.raw.snap().is_none() {
            return false;
        }
        (self.members, self.members_index) = (meta.members.clone(), meta.index.0);
        self.changes.clear();
        self.wants_snapshot = false;
        self.snapshot = Some((meta, file));
        true
    }

    pub(super) fn request_snapshot(&mut self) -> bool {
        let possible = self.leadership.is_none() && !self.is_only_voter() && !self.is_installing() && !self.is_halted();
        if possible && self.raw.raft.state != StateRole::Follower {
            let term = self.raw.raft.term;
            self.raw.raft.become_follower(term, INVALID_ID);
        }
        self.wants_snapshot |= possible;
        possible
    }

    pub(super) fn renew_snapshot_request(&mut self) {
        if self.wants_snapshot && self.raw.raft.pending_request_snapshot == INVALID_INDEX {
            // Raft refuses until the log has an entry of the present leader.
            let _ = self.raw.request_snapshot();
        }
    }

    pub(super) fn halt(&mut self, reason: &str) {
        tracing::error!(group = self.id.0, "replication has stopped: {reason}");
        let term = self.raw.raft.term;
        self.raw.raft.become_follower(term, INVALID_ID);
        self.refresh_role();
        self.halted.get_or_insert(false);
    }

    pub(super) fn is_halted(&self) -> bool {
        self.halted.is_some()
    }

    pub(super) fn view(&self) -> GroupView {
        let (raft, log) = (&self.raw.raft, &self.raw.raft.raft_log);
        let mut progress = BTreeMap::new();
        if let Some(leadership) = &self.leadership {
            progress.extend(raft.prs().iter().map(|(node, own)| {
                let active = leadership.followers.get(&NodeId(*node)).is_none_or(|follower| follower.is_active());
                (NodeId(*node), Progress { matched: Index(own.matched), active })
            }));
        }
        GroupView {
            term: raft.term,
            leader: self.find_leader(),
            members: self.members.clone(),
            members_index: Index(self.members_index),
            commit: Index(log.committed),
            applied: Index(log.applied),
            applied_term: log.term(log.applied).unwrap_or(0),
            last: Index(log.last_index()),
            progress,
            changing: self.is_joint() || !self.changes.is_empty() || raft.has_pending_conf(),
        }
    }

    pub(super) fn node(&self) -> NodeId {
        NodeId(self.raw.raft.id)
    }

    pub(super) fn find_leader(&self) -> Option<NodeId> {
        Some(self.raw.raft.leader_id).filter(|id| *id != INVALID_ID).map(NodeId)
    }

    /// An empty message from this node in its term.
    pub(super) fn address(&self, msg_type: MessageType, to: NodeId) -> Message {
        Message { msg_type, to: to.0, from: self.raw.raft.id, term: self.raw.raft.term, ..Message::default() }
    }

    /// Queues a message behind raft's.
    pub(super) fn send(&mut self, message: Message) {
        self.raw.raft.msgs.push(message);
    }
}
