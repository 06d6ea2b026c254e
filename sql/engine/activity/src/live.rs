//! Live queries: what a run has read, so that it is repeated when that changes, and the node's list of open ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use sightline_storage::catalog::{MetaCatalog, TenantCatalog};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::ids::TableId;

use crate::session::SessionInfo;

/// Collects what a session's statements read. The planner reports to it, so views, policies and subqueries are covered.
#[derive(Debug, Default)]
pub struct InputRecorder {
    is_recording: AtomicBool,
    is_unstable: AtomicBool,
    is_private: AtomicBool,
    tables: Mutex<BTreeSet<TableId>>,
}

impl InputRecorder {
    pub fn start(&self) {
        self.is_unstable.store(false, Ordering::Relaxed);
        self.is_private.store(false, Ordering::Relaxed);
        self.is_recording.store(true, Ordering::Relaxed);
    }

    pub fn is_recording(&self) -> bool {
        self.is_recording.load(Ordering::Relaxed)
    }

    pub fn add_table(&self, table: TableId) {
        if self.is_recording() {
            self.tables.lock().insert(table);
        }
    }

    /// Notes an input that can change without a commit: the time, a file, a system relation, a volatile function.
    pub fn mark_unstable(&self) {
        self.is_unstable.store(true, Ordering::Relaxed);
    }

    /// Forgets the unstable inputs so far, so that they alone cause no further run.
    pub fn clear_unstable(&self) {
        self.is_unstable.store(false, Ordering::Relaxed);
    }

    /// Notes an input that may differ between sessions with the same role, claims and settings, such as the client's address.
    pub fn mark_private(&self) {
        self.is_private.store(true, Ordering::Relaxed);
    }

    /// Stops recording. `meta` and `snapshot` must be from before the run, so that a commit during it counts as a change.
    pub fn finish(&self, meta: &Arc<MetaCatalog>, snapshot: &TenantSnapshot) -> Inputs {
        self.is_recording.store(false, Ordering::Relaxed);
        let tables = std::mem::take(&mut *self.tables.lock());
        Inputs {
            meta: Arc::downgrade(meta),
            catalog: Arc::downgrade(&snapshot.catalog),
            tables: tables.into_iter().map(|table| (table, count_changes(snapshot, table))).collect(),
            is_unstable: self.is_unstable.load(Ordering::Relaxed),
            is_private: self.is_private.load(Ordering::Relaxed),
        }
    }
}

/// The versions of what a run has read. It pins no snapshot.
#[derive(Debug)]
pub struct Inputs {
    meta: Weak<MetaCatalog>,
    catalog: Weak<TenantCatalog>,
    tables: Vec<(TableId, Option<u64>)>,
    /// The result can change without a commit.
    pub is_unstable: bool,
    /// The result must not be shared with another session.
    pub is_private: bool,
}

impl Inputs {
    /// Whether one of the tables has changed, or a catalog, which holds the definitions and privileges.
    pub fn have_changed(&self, meta: &Arc<MetaCatalog>, snapshot: &TenantSnapshot) -> bool {
        !std::ptr::eq(self.meta.as_ptr(), Arc::as_ptr(meta))
            || !std::ptr::eq(self.catalog.as_ptr(), Arc::as_ptr(&snapshot.catalog))
            || self.tables.iter().any(|(table, changes)| count_changes(snapshot, *table) != *changes)
    }
}

fn count_changes(snapshot: &TenantSnapshot, table: TableId) -> Option<u64> {
    snapshot.tables.get(&table).map(|table| table.changes())
}

/// A row of `sys.live_queries`.
#[derive(Clone, Debug)]
pub struct LiveQuery {
    pub pid: i32,
    pub session: SessionInfo,
    /// The client's name for it.
    pub id: String,
    /// `sql`, `endpoint`, `chart` or `dashboard`.
    pub kind: &'static str,
    /// The beginning of its text, or the name of its object.
    pub query: String,
    pub subscribed_us: i64,
    pub last_run_us: Option<i64>,
    pub is_timed: bool,
    pub runs: u64,
    pub updates: u64,
}

/// The live queries and WebSocket connections of a node.
#[derive(Debug, Default)]
pub struct LiveQueries {
    open: Mutex<BTreeMap<u64, LiveQuery>>,
    next: AtomicU64,
    /// Open connections, including those that this node relays.
    pub sockets: AtomicU64,
    pub runs: AtomicU64,
    pub updates: AtomicU64,
}

impl LiveQueries {
    /// Lists a query until the result is dropped.
    pub fn add(self: &Arc<Self>, query: LiveQuery) -> LiveQueryEntry {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        self.open.lock().insert(number, query);
        LiveQueryEntry { all: self.clone(), number }
    }

    /// Oldest first.
    pub fn list(&self) -> Vec<LiveQuery> {
        self.open.lock().values().cloned().collect()
    }
}

/// The place of one query in [`LiveQueries`].
#[derive(Debug)]
pub struct LiveQueryEntry {
    all: Arc<LiveQueries>,
    number: u64,
}

impl LiveQueryEntry {
    /// Counts a run, which is an update if its result is sent.
    pub fn count_run(&self, now_us: i64, is_timed: bool, is_update: bool) {
        self.all.runs.fetch_add(1, Ordering::Relaxed);
        self.all.updates.fetch_add(u64::from(is_update), Ordering::Relaxed);
        if let Some(query) = self.all.open.lock().get_mut(&self.number) {
            (query.last_run_us, query.is_timed) = (Some(now_us), is_timed);
            query.runs += 1;
            query.updates += u64::from(is_update);
        }
    }
}

impl Drop for LiveQueryEntry {
    fn drop(&mut self) {
        self.all.open.lock().remove(&self.number);
    }
}
