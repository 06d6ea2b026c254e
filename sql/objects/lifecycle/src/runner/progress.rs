//! The position, counters and state of a pipeline, subscription or expectation.

use std::collections::{BTreeMap, HashMap};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sightline_context::authorize::Allowed;
use sightline_context::database::Database;
use sightline_context::query::QueryContext;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::jobs::RunStatus;
use sightline_storage::records::RecordKey;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TableId, TenantId};

use super::Minute;
use crate::record::{decoded, put};

/// The state committed with each batch. Dumps and backups include it. Times are microseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    /// Where reading resumes.
    pub position: Option<String>,
    /// Any other state of the leaf crate.
    pub extra: serde_json::Value,
    pub rows: u64,
    pub dead_letters: u64,
    /// The remaining backlog, in the source's unit.
    pub lag: Option<u64>,
    /// When the source received the last row.
    pub source_time: Option<i64>,
    /// When a subscription last replaced all rows of its tables.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copied_at: Option<i64>,
    /// When it has replaced those of single tables since, by their OIDs.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub tables_copied_at: BTreeMap<u32, i64>,
    /// Whether a subscription goes on without a table that an error has paused.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_paused_tables: bool,
    pub batches: u64,
    pub committed_at: Option<i64>,
    /// The last minute with a batch, which `sys.load_history` has not stored yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub minute: Option<Minute>,
    /// Cleared by the next batch.
    pub last_error: Option<String>,
    pub last_error_at: Option<i64>,
}

impl Progress {
    /// # Errors
    /// XX001 if the record is damaged.
    pub fn load(snapshot: &TenantSnapshot, id: ObjectId) -> Result<Progress> {
        snapshot.records.get(&RecordKey::of_progress(id)).map_or_else(|| Ok(Progress::default()), decoded)
    }

    /// When a subscription last replaced all rows of a table.
    pub fn find_copy_time(&self, table: TableId) -> Option<i64> {
        self.tables_copied_at.get(&table.0).copied().or(self.copied_at)
    }

    /// Stores it with the transaction of a statement.
    ///
    /// # Errors
    /// 25006 in a read-only transaction.
    pub fn store(&self, session: &mut Session, allowed: Allowed, id: ObjectId) -> Result<()> {
        let ctx = session.context()?;
        session.apply(allowed, vec![put(&ctx.snapshot, RecordKey::of_progress(id), self)])
    }
}

/// The lags that the tasks on this node have reported since their last batch.
#[derive(Debug, Default)]
pub(crate) struct Lags(pub(super) Mutex<HashMap<(TenantId, ObjectId), u64>>);

/// Returns the lag that a running task has reported, or else the stored one.
pub fn find_lag(database: &Database, tenant: TenantId, id: ObjectId, progress: &Progress) -> Option<u64> {
    database.extension::<Lags>().0.lock().get(&(tenant, id)).copied().or(progress.lag)
}

/// As [`find_lag`], in a statement.
pub fn read_lag(ctx: &QueryContext, def: &ObjectDef, progress: &Progress) -> Option<u64> {
    find_lag(&ctx.database, ctx.identity.tenant, def.id, progress)
}

/// Returns `paused`, `retrying`, `running` or `idle`, with the reason for a pause or the last error.
pub fn describe_state(
    snapshot: &TenantSnapshot,
    def: &ObjectDef,
    progress: &Progress,
) -> (&'static str, Option<String>) {
    let has_run =
        || snapshot.jobs.get(&def.id.0).is_some_and(|job| job.live().any(|run| run.status == RunStatus::Running));
    match (&def.paused, &progress.last_error) {
        (Some(paused), _) => ("paused", paused.reason.clone()),
        (None, Some(error)) => ("retrying", Some(error.clone())),
        (None, None) if def.is_follower() || has_run() => ("running", None),
        (None, None) => ("idle", None),
    }
}
