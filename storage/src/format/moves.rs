//! What is stored and sent about the move of a tenant.

use bytes::Bytes;

use super::backup::PairMessage;
use super::required;
use crate::error::Result;
use crate::ids::Index;
use crate::moves::MoveStep;

/// The value of a move's definition.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct MoveMessage {
    #[prost(uint32, tag = "1")]
    pub(crate) source: u32,
    #[prost(uint32, tag = "2")]
    pub(crate) target: u32,
    #[prost(uint64, tag = "3")]
    pub(crate) term: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct StepMessage {
    #[prost(uint32, tag = "1")]
    pub(crate) id: u32,
    /// 1 fence, 2 import, 3 resume, 4 discard.
    #[prost(uint32, tag = "2")]
    kind: u32,
    #[prost(bytes = "bytes", tag = "3")]
    image: Bytes,
    #[prost(uint64, tag = "4")]
    index: u64,
}

impl StepMessage {
    pub(crate) fn new(id: u32, step: &MoveStep) -> StepMessage {
        let plain = |kind| StepMessage { id, kind, ..StepMessage::default() };
        match step {
            MoveStep::Fence => plain(1),
            MoveStep::Import { image, index } => StepMessage { image: image.clone(), index: index.0, ..plain(2) },
            MoveStep::Resume => plain(3),
            MoveStep::Discard => plain(4),
        }
    }

    pub(crate) fn into_step(self) -> Result<MoveStep> {
        let step = match self.kind {
            1 => Some(MoveStep::Fence),
            2 => Some(MoveStep::Import { image: self.image, index: Index(self.index) }),
            3 => Some(MoveStep::Resume),
            4 => Some(MoveStep::Discard),
            _ => None,
        };
        required(step, "a step of a move")
    }
}

/// A call about a move.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct RequestMessage {
    #[prost(uint32, tag = "1")]
    pub(crate) id: u32,
    #[prost(oneof = "Request", tags = "2, 3, 4, 5")]
    pub(crate) request: Option<Request>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
pub(crate) enum Request {
    /// To the source's home. The response is a [`PageMessage`].
    #[prost(message, tag = "2")]
    Page(PageRequest),
    /// To the source's home. The response has the bytes.
    #[prost(message, tag = "3")]
    Range(RangeRequest),
    /// To the source's home. The response is one byte, which is 1 once the copy is in transit.
    #[prost(message, tag = "4")]
    Fence(()),
    /// To the target's home. It fails with the error that aborted the move, if there was one.
    #[prost(message, tag = "5")]
    Failure(()),
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct PageRequest {
    /// The family, and the key after which to begin. An empty key precedes all.
    #[prost(message, optional, tag = "1")]
    pub(crate) after: Option<PairMessage>,
    /// Whether the copy must be in transit.
    #[prost(bool, tag = "2")]
    pub(crate) is_final: bool,
}

/// Consecutive pairs of one family; none after its last.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct PageMessage {
    #[prost(message, repeated, tag = "1")]
    pub(crate) pairs: Vec<PairMessage>,
    /// The index and the time of the group's last entry.
    #[prost(uint64, tag = "2")]
    pub(crate) index: u64,
    #[prost(sint64, tag = "3")]
    pub(crate) at: i64,
}

/// Bytes of a part's file.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct RangeRequest {
    #[prost(string, tag = "1")]
    pub(crate) path: String,
    #[prost(uint64, tag = "2")]
    pub(crate) start: u64,
}
