//! What holds for a group after every poll, whatever its peers and its writer have sent. Builds with debug assertions check it,
//! and so does each step of the simulation, whose own checks compare the nodes with each other.

use raft::eraftpb::MessageType;
use raft::{INVALID_ID, StateRole};

use super::Output;
use super::group::Group;

/// Where a group stood after a poll.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Position {
    term: u64,
    vote: u64,
    applied: u64,
    committed: u64,
    last: u64,
    is_leader: bool,
}

impl Group {
    pub(super) fn assert_invariants(&mut self, outputs: &[Output]) {
        let raft = &self.raw.raft;
        let position = Position {
            term: raft.term,
            vote: raft.vote,
            applied: raft.raft_log.applied,
            committed: raft.raft_log.committed,
            last: raft.raft_log.last_index(),
            is_leader: raft.state == StateRole::Leader,
        };
        assert_transition(self.checked, position);
        self.checked = position;
        self.assert_log(position);
        self.assert_role(position);
        self.assert_durability(outputs);
    }

    fn assert_log(&self, position: Position) {
        assert!(position.applied <= position.committed, "only committed entries are applied: {position:?}");
        assert!(position.committed <= position.last, "committed entries are in the log: {position:?}");
        // A read barrier passes by this index.
        assert!(position.applied <= self.writer_applied, "an entry is applied once the writer says so: {position:?}");
        assert!(self.raw.raft.raft_log.unstable_entries().is_empty(), "a poll hands all new entries to the writer");
        let mut previous = position.applied;
        for (index, _) in &self.changes {
            assert!(previous < *index && *index <= position.last, "pending changes of members follow the log");
            previous = *index;
        }
    }

    fn assert_role(&self, position: Position) {
        let term = self.leadership.as_ref().map(|leadership| leadership.term);
        assert_eq!(term, position.is_leader.then_some(position.term), "the leader's state follows raft's role");
        if position.is_leader {
            assert!(!self.is_halted(), "a node that has lost entries does not lead");
            assert_eq!(position.vote, self.node().0, "a leader has voted for itself");
            for (_, progress) in self.raw.raft.prs().iter() {
                assert!(progress.matched <= position.last, "no member acknowledges more than the leader has");
            }
        }
    }

    /// After a crash, a node that had used a term without storing it could vote or lead in that term again.
    fn assert_durability(&self, outputs: &[Output]) {
        let is_stored = self.durable_term == self.raw.raft.term;
        assert!(is_stored || !self.pending.is_empty(), "a new term is on its way to the disk");
        for output in outputs {
            if let Output::Send { group, message } = output
                && *group == self.id
                && is_binding(message.msg_type)
            {
                assert!(message.term <= self.durable_term, "{:?} waits until its term is durable", message.msg_type);
            }
        }
    }
}

fn is_binding(kind: MessageType) -> bool {
    use MessageType::{MsgAppend, MsgAppendResponse, MsgHeartbeat, MsgRequestVote, MsgRequestVoteResponse};
    matches!(kind, MsgAppend | MsgAppendResponse | MsgHeartbeat | MsgRequestVote | MsgRequestVoteResponse)
}

fn assert_transition(old: Position, new: Position) {
    assert!(old.term <= new.term, "the term never falls: {old:?}, {new:?}");
    assert!(old.committed <= new.committed, "a commit is final: {old:?}, {new:?}");
    assert!(old.applied <= new.applied, "no entry is applied twice: {old:?}, {new:?}");
    if old.term == new.term {
        assert!(old.vote == INVALID_ID || old.vote == new.vote, "a node votes once in a term: {old:?}, {new:?}");
        assert!(!(old.is_leader && new.is_leader) || old.last <= new.last, "a leader only appends: {old:?}, {new:?}");
    }
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use super::{Position, assert_transition};

    #[test]
    fn each_backward_step_is_detected() {
        let old = Position { term: 2, vote: 1, applied: 3, committed: 4, last: 5, is_leader: true };
        assert_transition(old, Position { term: 3, vote: 2, last: 4, is_leader: false, ..old });
        for new in [
            Position { term: 1, ..old },
            Position { vote: 2, ..old },
            Position { applied: 2, ..old },
            Position { committed: 3, ..old },
            Position { last: 4, ..old },
        ] {
            assert!(catch_unwind(|| assert_transition(old, new)).is_err(), "{new:?}");
        }
    }
}
