//! When a node campaigns, and how it gives up the leadership.
//!
//! Raft's own election timer is switched off: it draws from `thread_rng`, and campaigns in states in which raft then panics.

use raft::eraftpb::{Message, MessageType};
use raft::{INVALID_ID, StateRole};
use sightline_storage::cluster::NodeId;

use super::ELECTION_TICKS;
use super::group::Group;

/// How much longer a reluctant node waits.
const RELUCTANCE_TICKS: usize = 4 * ELECTION_TICKS;

/// How willing this node is to lead.
#[derive(Clone, Copy)]
pub(super) struct Candidacy {
    pub(super) eligible: bool,
    pub(super) reluctant: bool,
}

/// The SplitMix64 generator.
pub(super) struct Random(pub(super) u64);

impl Random {
    pub(super) fn draw(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
}

/// The election timer of one group.
pub(super) struct Election {
    random: Random,
    timeout: usize,
    /// The leader's `MsgTimeoutNow`, and its remaining ticks. It waits here while a change of members is being applied.
    takeover: Option<(Message, usize)>,
}

impl Election {
    pub(super) fn new(random: Random) -> Election {
        let mut election = Election { random, timeout: 0, takeover: None };
        election.draw_timeout();
        election
    }

    pub(super) fn draw_timeout(&mut self) {
        self.timeout = ELECTION_TICKS + (self.random.draw() % ELECTION_TICKS as u64) as usize;
    }

    pub(super) fn request_takeover(&mut self, message: Message) {
        self.takeover = Some((message, ELECTION_TICKS / 2));
    }
}

impl Group {
    /// Runs after raft's tick, on a node that does not lead.
    pub(super) fn tick_election(&mut self, candidacy: Candidacy) {
        self.election.takeover = self.election.takeover.take().and_then(|(m, ticks)| Some((m, ticks.checked_sub(1)?)));
        let elapsed = self.raw.raft.election_elapsed;
        if elapsed >= self.election.timeout {
            // Learners and nodes that do not campaign also report that the leader is lost.
            self.raw.raft.leader_id = INVALID_ID;
        }
        let timeout = self.election.timeout + if candidacy.reluctant { RELUCTANCE_TICKS } else { 0 };
        if candidacy.eligible && (elapsed >= timeout || self.is_only_voter()) {
            self.campaign();
        }
    }

    pub(super) fn campaign(&mut self) {
        if self.can_campaign() {
            self.raw.raft.election_elapsed = 0;
            self.election.draw_timeout();
            self.step_raft(Message { msg_type: MessageType::MsgHup, ..Message::default() });
        }
    }

    /// Campaigns at the leader's request.
    pub(super) fn take_over(&mut self, candidacy: Candidacy) {
        if self.election.takeover.is_some()
            && candidacy.eligible
            && self.can_campaign()
            && let Some((message, _)) = self.election.takeover.take()
        {
            self.step_raft(message);
        }
    }

    pub(super) fn transfer(&mut self, to: NodeId) {
        if self.leadership.is_some() && self.members.voters.contains(&to) {
            self.raw.transfer_leader(to.0);
        }
    }

    pub(super) fn step_down(&mut self) {
        if self.raw.raft.state == StateRole::Leader {
            let term = self.raw.raft.term;
            self.raw.raft.become_follower(term, INVALID_ID);
            self.refresh_role();
            self.election.timeout += 2 * ELECTION_TICKS;
        }
    }

    /// Steps down, and asks the voter with the longest log to campaign at once.
    pub(super) fn abdicate(&mut self) {
        let raft = &mut self.raw.raft;
        let matched = |node: &&NodeId| raft.prs().get(node.0).map(|progress| progress.matched);
        if let Some(successor) = self.members.voters.iter().max_by_key(matched) {
            raft.send_timeout_now(successor.0);
        }
        self.step_down();
    }

    pub(super) fn is_only_voter(&self) -> bool {
        self.members.is_majority(|node| node == self.node())
    }

    fn can_campaign(&self) -> bool {
        let log = &self.raw.raft.raft_log;
        let awaits_change = self.changes.front().is_some_and(|(index, _)| *index <= log.committed);
        // The only voter wins at once, and raft asserts that a new leader's log is durable.
        let awaits_disk = self.is_installing() || (self.is_only_voter() && !self.is_log_durable());
        self.raw.raft.promotable() && !awaits_change && !awaits_disk && !self.wants_snapshot && !self.is_halted()
    }
}
