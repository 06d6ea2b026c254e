//! What a tenant remembers about each location that it is backed up to.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::stored::{decode_value, encode_value};
use sightline_storage::backup::BACKLOG_BYTES_MAX;
use sightline_storage::cluster::Tenure;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TenantId};
use tokio::sync::Notify;

use crate::manifest::Point;

/// The value of a record of kind [`RecordKind::Backup`], whose name is the location.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Destination {
    /// Whether a superuser set it up, so that the tenant's owner cannot change it.
    pub(crate) is_of_superuser: bool,
    pub(crate) is_encrypted: bool,
    /// The backup's key, sealed for this tenant, with which the ledger of erasures is written.
    pub(crate) key: Option<String>,
    /// When the first BACKUP began; none if an earlier version ran it.
    pub(crate) started_at: Option<i64>,
    pub(crate) keep_us: Option<i64>,
    pub(crate) base: Option<Point>,
    pub(crate) archive: Option<Archive>,
    /// How often the archive has fallen too far behind, and when it last did.
    pub(crate) gaps: u32,
    pub(crate) last_gap_at: Option<i64>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Archive {
    pub(crate) interval_us: i64,
    pub(crate) backlog_limit: Option<u64>,
    /// The backup's key, sealed for this tenant. The secret that it came from may be in another tenant.
    pub(crate) key: Option<String>,
    /// Whose privileges the archive runs with.
    pub(crate) role: u32,
    /// Where the next segment starts; none until there is a base to continue from.
    pub(crate) shipped: Option<Point>,
}

impl Archive {
    pub(crate) fn get_backlog_limit(&self) -> u64 {
        self.backlog_limit.unwrap_or(BACKLOG_BYTES_MAX)
    }
}

fn build_key(location: &str) -> RecordKey {
    RecordKey { kind: RecordKind::Backup, object: ObjectId(0), name: location.to_string() }
}

impl Destination {
    pub(crate) fn find(snapshot: &TenantSnapshot, location: &str) -> Result<Option<Destination>> {
        snapshot.records.get(&build_key(location)).map(|record| decode_value(&record.value)).transpose()
    }

    pub(crate) fn list(snapshot: &TenantSnapshot) -> impl Iterator<Item = (&str, Destination)> {
        let records = snapshot.records.of(RecordKind::Backup, ObjectId(0));
        records.filter_map(|(key, record)| Some((key.name.as_str(), decode_value(&record.value).ok()?)))
    }

    pub(crate) fn put(&self, snapshot: &TenantSnapshot, location: &str) -> Op {
        Op::PutRecord(snapshot.records.change(build_key(location), Some(encode_value(self))))
    }

    pub(crate) fn record_gap(&mut self, database: &Database, tenant: TenantId, location: &str) {
        (self.gaps, self.last_gap_at) = (self.gaps + 1, Some(database.engine.clock().now_us()));
        Backups::of(database).gaps.fetch_add(1, Ordering::Relaxed);
        tracing::warn!(%tenant, location, "the archive has a gap until its next base: it fell too far behind, or the tenant has moved");
    }

    pub(crate) fn remove(snapshot: &TenantSnapshot, location: &str) -> Op {
        Op::PutRecord(snapshot.records.change(build_key(location), None))
    }
}

/// Commits operations that were derived from `snapshot`.
pub(crate) async fn commit(
    database: &Database,
    tenure: &Tenure,
    snapshot: &TenantSnapshot,
    ops: Vec<Op>,
) -> Result<()> {
    let engine = &database.engine;
    let command = Command::new(Some(snapshot.tenant), engine.clock().now_us(), snapshot.index, ops);
    check_outcome(engine.propose(command.within(Some(tenure))).await?).map(drop)
}

/// Returns the OIDs that a command was given.
pub(crate) fn check_outcome(outcome: Outcome) -> Result<Vec<u32>> {
    match outcome {
        Outcome::Applied(applied) => Ok(applied.oids),
        Outcome::Conflict | Outcome::Moved | Outcome::Stale => {
            Err(Error::new(SqlState::SERIALIZATION_FAILURE, "could not serialize access due to concurrent update"))
        }
    }
}

/// What the tenant's home knows about a destination beyond its record.
#[derive(Debug, Default)]
pub(crate) struct Activity {
    /// Held by whoever writes or removes its files.
    pub(crate) turn: tokio::sync::Mutex<()>,
    pub(crate) health: Mutex<Health>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Health {
    /// Advances without a command while the tenant is idle.
    pub(crate) archived_until: Option<i64>,
    /// Why the archive's last attempt failed.
    pub(crate) error: Option<String>,
    /// For the default tenant: why the archive of the whole server lacks something new.
    pub(crate) cluster_error: Option<String>,
}

/// The state of backups on one node.
#[derive(Debug, Default)]
pub(crate) struct Backups {
    activities: Mutex<HashMap<(TenantId, String), Arc<Activity>>>,
    /// Wakes the archiver when an archive is set up.
    pub(crate) changed: Notify,
    /// Held by RESTORE CLUSTER.
    pub(crate) cluster_restore: tokio::sync::Mutex<()>,
    pub(crate) written_bytes: AtomicU64,
    pub(crate) failures: AtomicU64,
    pub(crate) gaps: AtomicU64,
}

impl Backups {
    pub(crate) fn of(database: &Database) -> &Backups {
        database.extension()
    }

    /// The activity of a destination, which exists as long as somebody holds it.
    pub(crate) fn share_activity(&self, tenant: TenantId, location: &str) -> Arc<Activity> {
        let mut all = self.activities.lock();
        all.retain(|_, activity| Arc::strong_count(activity) > 1);
        all.entry((tenant, location.to_string())).or_default().clone()
    }

    pub(crate) fn get_health(&self, tenant: TenantId, location: &str) -> Health {
        let all = self.activities.lock();
        all.get(&(tenant, location.to_string())).map(|activity| activity.health.lock().clone()).unwrap_or_default()
    }
}
