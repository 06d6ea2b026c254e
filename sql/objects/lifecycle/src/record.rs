//! The records in which objects store their state.

use serde::Serialize;
use serde::de::DeserializeOwned;
use sightline_context::database::Database;
use sightline_macros::boxed;
use sightline_storage::cluster::Tenure;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::records::{Record, RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;

/// The stored state of an object; `None` before its first run.
pub fn state<T: DeserializeOwned>(snapshot: &TenantSnapshot, object: ObjectId) -> Result<Option<T>> {
    snapshot.records.get(&RecordKey::first(RecordKind::State, object)).map(decoded).transpose()
}

/// The operation that stores an object's state, unless another writer has changed it since the snapshot.
pub fn put_state(snapshot: &TenantSnapshot, object: ObjectId, state: &impl Serialize) -> Op {
    put(snapshot, RecordKey::first(RecordKind::State, object), state)
}

/// Records are JSON: fields may be added if they have a default, and are never renamed.
pub fn decoded<T: DeserializeOwned>(record: &Record) -> Result<T> {
    serde_json::from_slice(&record.value)
        .map_err(|e| Error::new(SqlState::DATA_CORRUPTED, "a record of an object cannot be read").source(e))
}

pub fn put(snapshot: &TenantSnapshot, key: RecordKey, value: &impl Serialize) -> Op {
    let value = serde_json::to_vec(value).expect("keys of maps are strings");
    Op::PutRecord(snapshot.records.change(key, Some(value.into())))
}

pub fn remove(snapshot: &TenantSnapshot, key: &RecordKey) -> Op {
    Op::PutRecord(snapshot.records.change(key.clone(), None))
}

/// Proposes operations that were computed from a snapshot read in `tenure`. Returns false on a write conflict.
///
/// # Errors
/// Errors from the log.
#[boxed]
pub async fn try_ops(
    database: &Database,
    tenure: Option<&Tenure>,
    snapshot: &TenantSnapshot,
    ops: Vec<Op>,
) -> Result<bool> {
    let command =
        Command::new(Some(snapshot.tenant), database.engine.clock().now_us(), snapshot.index, ops).within(tenure);
    Ok(matches!(database.engine.propose(command).await?, Outcome::Applied(_)))
}
