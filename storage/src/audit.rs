//! The events of the audit log, and the hash chain that links them.
//!
//! A tenant's log is an [internal table](TableDef::is_internal). Applying [`Op::Audit`](crate::command::Op::Audit) numbers and hashes
//! its events, so every replica computes the same chain and concurrent commands never conflict over it.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch, StringArray, TimestampMicrosecondArray};
use bytes::Bytes;
use prost::Message;
use ring::digest::{Context, SHA256};
use sightline_types::hex::push_hex;
// Released paths.
pub use sightline_catalog::audit::{AuditEvent, TEXT_COLUMNS};

use crate::catalog::{PartitionExpr, TableDef};
use crate::error::{Error, Result};
use crate::format::decode;
use crate::ids::{ColumnId, ObjectId, TableId};
use crate::records::{RecordKey, RecordKind, Records};
use crate::types::SqlType;

pub const AUDIT_TABLE: TableId = TableId(15274);
/// The column `seq`.
pub const SEQ_COLUMN: ColumnId = ColumnId(1);
const AT_COLUMN: ColumnId = ColumnId(2);

/// The events of one operation.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct AuditBatch {
    #[prost(message, repeated, tag = "1")]
    pub events: Vec<AuditEvent>,
}

impl AuditBatch {
    pub fn to_bytes(&self) -> Bytes {
        self.encode_to_vec().into()
    }

    /// # Errors
    /// XX001 if the bytes are no batch.
    pub fn from_bytes(bytes: &[u8]) -> Result<AuditBatch> {
        decode(bytes, "a batch of audit events")
    }
}

/// A position in the chain. The default precedes the first event.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Link {
    #[prost(int64, tag = "1")]
    pub seq: i64,
    /// SHA-256 in hexadecimal.
    #[prost(string, tag = "2")]
    pub hash: String,
}

impl Link {
    /// The key of the record that holds the newest link.
    pub(crate) fn head_key() -> RecordKey {
        RecordKey::first(RecordKind::Audit, ObjectId(0))
    }

    /// The newest link of a tenant's chain.
    ///
    /// # Errors
    /// XX000 if its record is damaged, as that of a restored backup may be: XX001 would stop the node's log.
    pub fn find_head(records: &Records) -> Result<Link> {
        let head = records.get(&Link::head_key());
        let head = head.map_or_else(|| Ok(Link::default()), |record| Link::decode(record.value.as_ref()));
        let head = head.ok().filter(|head| (0..i64::MAX / 2).contains(&head.seq));
        head.ok_or_else(|| Error::internal("the head of the audit log is damaged"))
    }

    /// Hashes the previous hash and then each column as `<bytes>:<text>`, where NULL is the empty text. `sys.verify_audit` computes the
    /// same in SQL.
    fn advance(&mut self, event: &AuditEvent) {
        self.seq += 1;
        let (seq, at) = (self.seq.to_string(), event.at.to_string());
        let rows = event.rows.map(|rows| rows.to_string());
        let mut digest = Context::new(&SHA256);
        digest.update(self.hash.as_bytes());
        for field in
            [Some(seq.as_str()), Some(at.as_str())].into_iter().chain(event.list_texts()).chain([rows.as_deref()])
        {
            let field = field.unwrap_or_default();
            digest.update(format!("{}:", field.len()).as_bytes());
            digest.update(field.as_bytes());
        }
        self.hash.clear();
        push_hex(&mut self.hash, digest.finish().as_ref());
    }
}

/// The columns of the log's table.
pub fn list_columns() -> impl Iterator<Item = (&'static str, SqlType)> {
    let first = [("seq", SqlType::BigInt), ("at", SqlType::TimestampTz)];
    let last = [("rows", SqlType::BigInt), ("hash", SqlType::Text)];
    first.into_iter().chain(TEXT_COLUMNS.map(|name| (name, SqlType::Text))).chain(last)
}

pub(crate) fn define_table(created_at: i64) -> TableDef {
    TableDef {
        partition_by: vec![PartitionExpr::Month(AT_COLUMN)],
        cluster_by: vec![SEQ_COLUMN],
        ..TableDef::new_internal(AUDIT_TABLE, "audit_log", list_columns(), created_at)
    }
}

/// Chains the events after `head`, and returns their rows.
pub(crate) fn chain_events(head: &mut Link, events: &[AuditEvent]) -> Result<RecordBatch> {
    let first = head.seq + 1;
    let hash_event = |event| {
        head.advance(event);
        Some(head.hash.clone())
    };
    let hashes = events.iter().map(hash_event).collect::<StringArray>();
    let texts = events.iter().map(AuditEvent::list_texts).collect::<Vec<_>>();
    let times = TimestampMicrosecondArray::from_iter_values(events.iter().map(|event| event.at));
    let mut columns: Vec<ArrayRef> = vec![
        Arc::new(Int64Array::from_iter_values((first..).take(events.len()))),
        Arc::new(times.with_timezone("UTC")),
    ];
    for column in 0..TEXT_COLUMNS.len() {
        columns.push(Arc::new(texts.iter().map(|row| row[column]).collect::<StringArray>()));
    }
    columns.push(Arc::new(events.iter().map(|event| event.rows).collect::<Int64Array>()));
    columns.push(Arc::new(hashes));
    let named = list_columns().map(|(name, _)| name).zip(columns);
    Ok(RecordBatch::try_from_iter(named)?)
}

/// An event of the meta group, which has no tables. It waits there until it is copied to the default tenant's log.
#[derive(Clone, PartialEq, Eq, Message)]
pub(crate) struct OutboxMessage {
    #[prost(uint32, tag = "1")]
    pub(crate) number: u32,
    #[prost(message, required, tag = "2")]
    pub(crate) event: AuditEvent,
}
