//! The persisted form of a tenant's archive, and of the bytes that a backup stores.

use bytes::Bytes;
use sightline_parts::format::PartMessage;

use super::{place, placed};
use crate::backup::{ArchiveChange, PartId};
use crate::error::{Error, Result, SqlState};
use crate::ids::Index;
use crate::kv::Family;

/// The version of chunks, segments and exported meta catalogs. It is independent of the format of the data directory: an older
/// server refuses a backup with newer messages by the feature level in its documents.
pub(crate) const VERSION: u32 = 3;

/// Refuses bytes with fields that this server would ignore.
pub(crate) fn check_version(version: u32) -> Result<()> {
    if version <= VERSION {
        return Ok(());
    }
    let message = format!("the backup has format {version}, which is newer than this server's format {VERSION}");
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).hint("Use the newer server."))
}

/// One key and value of the hot store. The key lacks its group and tenant.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct PairMessage {
    #[prost(uint32, tag = "1")]
    family: u32,
    #[prost(bytes = "vec", tag = "2")]
    pub(crate) key: Vec<u8>,
    #[prost(bytes = "vec", tag = "3")]
    pub(crate) value: Vec<u8>,
}

impl PairMessage {
    /// Takes a whole key.
    pub(crate) fn new(family: Family, key: &[u8], value: Vec<u8>) -> PairMessage {
        let (_, _, rest) = crate::kv::key::split(key).expect("every key begins with a group and a tenant");
        PairMessage { family: place(&Family::ALL, &family), key: rest.to_vec(), value }
    }

    pub(crate) fn with_value(&self, value: Vec<u8>) -> PairMessage {
        PairMessage { family: self.family, key: self.key.clone(), value }
    }

    pub(crate) fn find_family(&self) -> Result<Family> {
        placed(&Family::ALL, self.family, "a backup")
    }
}

/// The catalog and state of a tenant without rows, or a meta catalog.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ImageMessage {
    #[prost(uint32, tag = "1")]
    pub(crate) version: u32,
    #[prost(message, repeated, tag = "2")]
    pub(crate) pairs: Vec<PairMessage>,
}

/// A piece of a base.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ChunkMessage {
    #[prost(uint32, tag = "1")]
    pub(crate) version: u32,
    #[prost(message, optional, tag = "2")]
    pub(crate) base: Option<BaseMessage>,
    /// From 0.
    #[prost(uint64, tag = "3")]
    pub(crate) number: u64,
    #[prost(bool, tag = "4")]
    pub(crate) is_last: bool,
    #[prost(message, repeated, tag = "5")]
    pub(crate) pairs: Vec<PairMessage>,
}

/// Identifies the base of a chunk.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct BaseMessage {
    #[prost(uint32, tag = "1")]
    pub(crate) tenant: u32,
    #[prost(uint64, tag = "2")]
    pub(crate) index: u64,
    #[prost(sint64, tag = "3")]
    pub(crate) at: i64,
    /// The `previous_at` of the next archived entry; absent if the tenant had no archive.
    #[prost(sint64, optional, tag = "4")]
    pub(crate) archived_at: Option<i64>,
}

/// Consecutive archived entries.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct SegmentMessage {
    #[prost(uint32, tag = "1")]
    pub(crate) version: u32,
    #[prost(message, repeated, tag = "2")]
    pub(crate) entries: Vec<ArchivedMessage>,
}

/// The applied commands of one tenant in one log entry.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ArchivedMessage {
    #[prost(uint64, tag = "1")]
    pub(crate) index: u64,
    #[prost(sint64, tag = "2")]
    pub(crate) at: i64,
    #[prost(sint64, tag = "3")]
    pub(crate) previous_at: i64,
    /// The estimated size of all earlier entries.
    #[prost(uint64, tag = "4")]
    pub(crate) offset: u64,
    /// Commands and rows, encoded as in the log.
    #[prost(bytes = "bytes", tag = "5")]
    pub(crate) data: Bytes,
    #[prost(message, repeated, tag = "6")]
    pub(crate) parts: Vec<PartIdMessage>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct PartIdMessage {
    #[prost(string, tag = "1")]
    path: String,
    #[prost(uint64, tag = "2")]
    size: u64,
    #[prost(uint32, tag = "3")]
    crc32: u32,
}

impl From<PartId> for PartIdMessage {
    fn from(PartId { path, size, crc32 }: PartId) -> PartIdMessage {
        PartIdMessage { path, size, crc32 }
    }
}

impl From<PartIdMessage> for PartId {
    fn from(PartIdMessage { path, size, crc32 }: PartIdMessage) -> PartId {
        PartId { path, size, crc32 }
    }
}

/// The position and cursors of an archive.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ArchiveMessage {
    #[prost(sint64, tag = "1")]
    pub(crate) last_at: i64,
    #[prost(uint64, tag = "2")]
    pub(crate) written: u64,
    #[prost(message, repeated, tag = "3")]
    pub(crate) cursors: Vec<CursorMessage>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct CursorMessage {
    #[prost(string, tag = "1")]
    pub(crate) name: String,
    #[prost(uint64, tag = "2")]
    pub(crate) confirmed: u64,
    #[prost(uint64, tag = "3")]
    pub(crate) offset: u64,
    #[prost(uint64, tag = "4")]
    pub(crate) limit: u64,
}

/// A part that an unconfirmed entry added.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct WaitingPartMessage {
    #[prost(uint64, tag = "1")]
    pub(crate) index: u64,
    #[prost(message, optional, tag = "2")]
    pub(crate) part: Option<PartMessage>,
}

/// A start has `limit`, a confirmation has `through`, and a stop has neither.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ArchiveChangeMessage {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(uint64, optional, tag = "2")]
    limit: Option<u64>,
    #[prost(uint64, optional, tag = "3")]
    through: Option<u64>,
    #[prost(uint64, tag = "4")]
    offset: u64,
}

impl From<&ArchiveChange> for ArchiveChangeMessage {
    fn from(change: &ArchiveChange) -> ArchiveChangeMessage {
        let (name, limit, through, offset) = match change {
            ArchiveChange::Start { name, limit } => (name, Some(*limit), None, 0),
            ArchiveChange::Confirm { name, through, offset } => (name, None, Some(through.0), *offset),
            ArchiveChange::Stop { name } => (name, None, None, 0),
        };
        ArchiveChangeMessage { name: name.clone(), limit, through, offset }
    }
}

impl From<ArchiveChangeMessage> for ArchiveChange {
    fn from(ArchiveChangeMessage { name, limit, through, offset }: ArchiveChangeMessage) -> ArchiveChange {
        match (limit, through) {
            (Some(limit), _) => ArchiveChange::Start { name, limit },
            (None, Some(through)) => ArchiveChange::Confirm { name, through: Index(through), offset },
            (None, None) => ArchiveChange::Stop { name },
        }
    }
}
