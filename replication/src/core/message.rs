//! Checks of peers' messages. Raft trusts its input, and panics on much of what these checks reject.

use bytes::Bytes;
use raft::eraftpb::{EntryType, Message, MessageType};

use super::log::is_valid_entry;

/// No real term or index comes near this, and raft's arithmetic does not overflow below it.
pub(super) const MAX_POSITION: u64 = 1 << 62;

/// Whether a correct peer could have sent the message to `node`.
pub(super) fn is_plausible(message: &Message, node: u64) -> bool {
    let Message { to, from, term, log_term, index, commit, commit_term, reject_hint, request_snapshot, .. } = *message;
    let positions = [term, log_term, index, commit, commit_term, reject_hint, request_snapshot];
    if to != node || from == node || from == 0 || positions.iter().any(|position| *position > MAX_POSITION) {
        return false;
    }
    // Raft takes a message without a term for a local one.
    if term == 0 || message.priority != 0 {
        return false;
    }
    match message.msg_type {
        MessageType::MsgAppend => has_consecutive_entries(message),
        MessageType::MsgPropose => message.entries.iter().all(|entry| entry.entry_type == EntryType::EntryNormal),
        MessageType::MsgAppendResponse
        | MessageType::MsgHeartbeat
        | MessageType::MsgHeartbeatResponse
        | MessageType::MsgRequestPreVote
        | MessageType::MsgRequestPreVoteResponse
        | MessageType::MsgRequestVote
        | MessageType::MsgRequestVoteResponse
        | MessageType::MsgReadIndex
        | MessageType::MsgReadIndexResp
        | MessageType::MsgTimeoutNow => true,
        MessageType::MsgHup
        | MessageType::MsgBeat
        | MessageType::MsgCheckQuorum
        | MessageType::MsgSnapshot
        | MessageType::MsgSnapStatus
        | MessageType::MsgUnreachable
        | MessageType::MsgTransferLeader => false,
    }
}

fn has_consecutive_entries(append: &Message) -> bool {
    // To raft, every index past the end of the log has term 0.
    if append.index == 0 || append.log_term == 0 {
        return false;
    }
    let mut previous = (append.index, append.log_term);
    append.entries.iter().all(|entry| {
        let follows = entry.index == previous.0 + 1 && (previous.1..=append.term).contains(&entry.term);
        previous = (entry.index, entry.term);
        follows && is_valid_entry(entry)
    })
}

/// The context that carries the id of a read request, or the number of a round of heartbeats.
pub(super) fn encode_number(number: u64) -> Bytes {
    Bytes::copy_from_slice(&number.to_le_bytes())
}

pub(super) fn decode_number(context: &[u8]) -> Option<u64> {
    context.try_into().ok().map(u64::from_le_bytes)
}
