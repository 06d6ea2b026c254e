//! The records in which objects store their state.

use serde::Serialize;
use serde::de::DeserializeOwned;
use sightline_storage::command::Op;
use sightline_storage::records::{Record, RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;

/// Where an object stands; none before its first run.
pub(crate) fn state<T: DeserializeOwned>(snapshot: &TenantSnapshot, object: ObjectId) -> Result<Option<T>> {
    snapshot.records.get(&RecordKey::first(RecordKind::State, object)).map(decoded).transpose()
}

/// The operation that notes where an object stands, unless somebody else has since the snapshot.
pub(crate) fn put_state(snapshot: &TenantSnapshot, object: ObjectId, state: &impl Serialize) -> Op {
    put(snapshot, RecordKey::first(RecordKind::State, object), state)
}

/// Records are JSON: fields may be added if they have a default, and are never renamed.
pub(crate) fn decoded<T: DeserializeOwned>(record: &Record) -> Result<T> {
    serde_json::from_slice(&record.value)
        .map_err(|e| Error::new(SqlState::DATA_CORRUPTED, "a record of an object cannot be read").source(e))
}

pub(crate) fn put(snapshot: &TenantSnapshot, key: RecordKey, value: &impl Serialize) -> Op {
    let value = serde_json::to_vec(value).expect("keys of maps are strings");
    Op::PutRecord(snapshot.records.change(key, Some(value.into())))
}

pub(crate) fn remove(snapshot: &TenantSnapshot, key: &RecordKey) -> Op {
    Op::PutRecord(snapshot.records.change(key.clone(), None))
}
