//! What nodes send each other, apart from parts and relayed connections.

use bytes::{Buf, BufMut, Bytes};
use protobuf::Message as _;
use raft::eraftpb::Message;
use sightline_storage::cluster::{Members, NodeId};
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::{DATA_GROUPS, GroupId, Index};
use sightline_storage::integrity::IntegrityReport;

use crate::core::GroupView;

/// A node's description of itself.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Report {
    /// Microseconds since 1970.
    #[prost(sint64, tag = "1")]
    pub(super) clock_us: i64,
    #[prost(bool, tag = "2")]
    pub(super) can_lead: bool,
    #[prost(uint64, tag = "3")]
    pub(super) missing_parts: u64,
    #[prost(string, optional, tag = "4")]
    pub(super) problem: Option<String>,
    /// In the order of their ids.
    #[prost(message, repeated, tag = "5")]
    pub(super) groups: Vec<GroupReport>,
    /// Every node that it counts as a member of any group.
    #[prost(uint64, repeated, tag = "6")]
    pub(super) members: Vec<u64>,
    /// Its replication has stopped.
    #[prost(bool, tag = "7")]
    pub(super) has_failed: bool,
    /// It is set to replicate every group to all nodes.
    #[prost(bool, tag = "8")]
    pub(super) replicates_all: bool,
    #[prost(message, optional, tag = "9")]
    pub(super) integrity: Option<IntegrityReport>,
}

/// Nodes of feature level 1 send only the first three fields.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct GroupReport {
    #[prost(uint64, tag = "1")]
    pub(super) applied: u64,
    #[prost(uint64, tag = "2")]
    pub(super) commit: u64,
    #[prost(message, optional, tag = "3")]
    pub(super) checked: Option<Checked>,
    #[prost(uint64, tag = "4")]
    pub(super) term: u64,
    #[prost(uint64, optional, tag = "5")]
    pub(super) leader: Option<u64>,
    /// An encoded [`Members`].
    #[prost(bytes = "bytes", tag = "6")]
    pub(super) members: Bytes,
    #[prost(uint64, tag = "7")]
    pub(super) members_index: u64,
    #[prost(uint64, tag = "8")]
    pub(super) applied_term: u64,
    #[prost(uint64, tag = "9")]
    pub(super) missing_parts: u64,
}

impl GroupReport {
    pub(super) fn new(view: &GroupView, checked: Option<Checked>, missing_parts: u64) -> GroupReport {
        GroupReport {
            applied: view.applied.0,
            commit: view.commit.0,
            checked,
            term: view.term,
            leader: view.leader.map(|node| node.0),
            members: view.members.encode(),
            members_index: view.members_index.0,
            applied_term: view.applied_term,
            missing_parts,
        }
    }

    pub(super) fn to_view(&self) -> GroupView {
        GroupView {
            term: self.term,
            leader: self.leader.map(NodeId),
            members: Members::decode(&self.members).unwrap_or_default(),
            members_index: Index(self.members_index),
            commit: Index(self.commit),
            applied: Index(self.applied),
            applied_term: self.applied_term,
            ..GroupView::default()
        }
    }
}

/// The hash of a group as of one entry.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(super) struct Checked {
    #[prost(uint64, tag = "1")]
    pub(super) index: u64,
    #[prost(fixed64, tag = "2")]
    pub(super) hash: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct JoinRequest {
    #[prost(string, tag = "1")]
    pub(super) token: String,
    #[prost(string, tag = "2")]
    pub(super) address: String,
    #[prost(uint32, tag = "3")]
    pub(super) level: u32,
    #[prost(string, tag = "4")]
    pub(super) version: String,
    #[prost(sint64, tag = "5")]
    pub(super) clock_us: i64,
    #[prost(bool, tag = "6")]
    pub(super) is_encrypted: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct JoinResponse {
    #[prost(string, tag = "1")]
    pub(super) cluster: String,
    #[prost(uint64, tag = "2")]
    pub(super) node: u64,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(super) struct SnapshotHeader {
    /// The term in which the sender leads.
    #[prost(uint64, tag = "1")]
    pub(super) term: u64,
}

pub(crate) fn encode(message: &impl prost::Message) -> Bytes {
    message.encode_to_vec().into()
}

pub(crate) fn decode<M: prost::Message + Default>(bytes: Bytes) -> Result<M> {
    M::decode(bytes).map_err(|e| malformed().source(e))
}

/// Appends a raft message to a batch: group, length, message.
pub(super) fn push_raft(batch: &mut Vec<u8>, group: GroupId, message: &Message) {
    let length = message.compute_size();
    batch.reserve(8 + length as usize);
    batch.put_u32(group.0);
    batch.put_u32(length);
    message.write_to_vec(batch).expect("a vector takes any message");
}

/// Takes the first raft message from a batch. Its entries share the batch's memory.
pub(super) fn pop_raft(batch: &mut Bytes) -> Result<(GroupId, Message)> {
    let (Ok(group), Ok(length)) = (batch.try_get_u32(), batch.try_get_u32()) else { return Err(malformed()) };
    if group > DATA_GROUPS || batch.len() < length as usize {
        return Err(malformed());
    }
    let message = Message::parse_from_carllerche_bytes(&batch.split_to(length as usize));
    Ok((GroupId(group), message.map_err(|e| malformed().source(e))?))
}

fn malformed() -> Error {
    Error::new(SqlState::PROTOCOL_VIOLATION, "a peer sent a malformed message")
}
