//! What objects remember from one run to the next: the instances of an alert, the outbox of a channel, how far a segment is refreshed.
//!
//! A record is a small value beside the catalog, whose meaning only `sql` knows. It is written by compare-and-swap, in the same command
//! as the rows that belong to it, and goes with its object. All are in memory: what grows belongs into a hidden table.

use bytes::Bytes;
use imbl::OrdMap;

use crate::ids::ObjectId;

/// What a record is for; all of one kind can be listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecordKind {
    /// Where an alert, a segment or a materialized view stands; how a channel last fared.
    State,
    /// Of an alert; of `ObjectId(0)` for all alerts.
    Silence,
    /// What a channel has still to deliver.
    Notification,
    /// A login session, or the last use of a one-time code.
    Login,
    /// How much of a quota is used.
    Quota,
    /// The end of the audit log's chain.
    Audit,
    /// The state of a backup's destination.
    Backup,
    /// The status of a request that runs in the background.
    Task,
    /// The origins of a table's columns. It belongs to a table, and the last write wins, so that it never makes a load fail.
    Lineage,
    /// What has been spent of a privacy budget. It belongs to a definition, and has no name.
    PrivacyBudget,
    /// The ledger of erasures. It belongs to no object.
    Erasure,
    /// What is left to do for an erasure, or for a table the erased rows that are still stored. It may outlive its table.
    Purge,
}

impl RecordKind {
    /// All, in the order of their numbers on disk.
    pub const ALL: [RecordKind; 12] = [
        RecordKind::State,
        RecordKind::Silence,
        RecordKind::Notification,
        RecordKind::Login,
        RecordKind::Quota,
        RecordKind::Audit,
        RecordKind::Backup,
        RecordKind::Task,
        RecordKind::Lineage,
        RecordKind::PrivacyBudget,
        RecordKind::Erasure,
        RecordKind::Purge,
    ];
}

/// Which record it is.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RecordKey {
    pub kind: RecordKind,
    pub object: ObjectId,
    pub name: String,
}

impl RecordKey {
    /// The record with the position and counters of a pipeline, subscription or expectation.
    pub fn of_progress(object: ObjectId) -> RecordKey {
        RecordKey { kind: RecordKind::State, object, name: "progress".to_string() }
    }

    /// The record with the time of a subscription's restore, or of a campaign's until the campaign has adapted to it.
    pub fn of_restore(object: ObjectId) -> RecordKey {
        RecordKey { kind: RecordKind::State, object, name: "restored".to_string() }
    }

    /// The record that keeps a restored tenant closed until later erasures have been repeated in it.
    pub fn of_restored_erasures() -> RecordKey {
        RecordKey::first(RecordKind::Purge, ObjectId(0))
    }

    /// The key before all others of this kind and object, which is also that of a record that needs no name.
    pub fn first(kind: RecordKind, object: ObjectId) -> RecordKey {
        RecordKey { kind, object, name: String::new() }
    }
}

/// A value, and how often it was written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    pub version: u64,
    pub value: Bytes,
}

/// Writes a record, or without a value removes it. Refused as stale unless it still has the version `seen`, which is 0 if there is none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordChange {
    pub key: RecordKey,
    pub seen: u64,
    pub value: Option<Bytes>,
}

/// The records of a tenant. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Records(pub(crate) OrdMap<RecordKey, Record>);

impl Records {
    /// The record with this key.
    pub fn get(&self, key: &RecordKey) -> Option<&Record> {
        self.0.get(key)
    }

    /// Those of one kind and object, by name.
    pub fn of(&self, kind: RecordKind, object: ObjectId) -> impl Iterator<Item = (&RecordKey, &Record)> {
        self.0
            .range(RecordKey::first(kind, object)..)
            .take_while(move |(key, _)| (key.kind, key.object) == (kind, object))
    }

    /// Those of one kind and object whose names begin with the name in `prefix`.
    pub fn list_prefixed(&self, prefix: RecordKey) -> impl Iterator<Item = (&RecordKey, &Record)> {
        self.0.range(prefix.clone()..).take_while(move |(key, _)| {
            (key.kind, key.object) == (prefix.kind, prefix.object) && key.name.starts_with(&prefix.name)
        })
    }

    /// The first of the same kind and object whose name is not less than that in `from`.
    pub fn find_next(&self, from: &RecordKey) -> Option<(&RecordKey, &Record)> {
        self.0.range(from.clone()..).next().filter(|(key, _)| (key.kind, key.object) == (from.kind, from.object))
    }

    /// The objects that have records of a kind.
    pub fn objects(&self, kind: RecordKind) -> impl Iterator<Item = ObjectId> {
        let from = move |oid| {
            let (key, _) = self.0.range(RecordKey::first(kind, ObjectId(oid))..).next()?;
            (key.kind == kind).then_some(key.object)
        };
        std::iter::successors(from(0), move |last| from(last.0.checked_add(1)?))
    }

    /// The change from what is here to another value.
    pub fn change(&self, key: RecordKey, value: Option<Bytes>) -> RecordChange {
        RecordChange { seen: self.get(&key).map_or(0, |record| record.version), key, value }
    }
}
