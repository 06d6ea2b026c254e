//! The persisted form of records. A record at rest is the change that wrote it last.

use bytes::Bytes;

use super::{place, placed};
use crate::error::{Error, Result};
use crate::ids::ObjectId;
use crate::records::{RecordChange, RecordKey, RecordKind};

/// A change of a record.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct RecordMessage {
    #[prost(uint32, tag = "1")]
    kind: u32,
    #[prost(uint32, tag = "2")]
    object: u32,
    #[prost(string, tag = "3")]
    name: String,
    #[prost(uint64, tag = "4")]
    seen: u64,
    /// Copied when it is read: a slice would keep its whole entry in memory.
    #[prost(bytes = "vec", optional, tag = "5")]
    value: Option<Vec<u8>>,
}

impl From<&RecordChange> for RecordMessage {
    fn from(RecordChange { key, seen, value }: &RecordChange) -> RecordMessage {
        let (kind, value) = (place(&RecordKind::ALL, &key.kind), value.as_deref().map(<[u8]>::to_vec));
        RecordMessage { kind, object: key.object.0, name: key.name.clone(), seen: *seen, value }
    }
}

impl TryFrom<RecordMessage> for RecordChange {
    type Error = Error;

    fn try_from(m: RecordMessage) -> Result<RecordChange> {
        let key =
            RecordKey { kind: placed(&RecordKind::ALL, m.kind, "a record")?, object: ObjectId(m.object), name: m.name };
        Ok(RecordChange { key, seen: m.seen, value: m.value.map(Bytes::from) })
    }
}
