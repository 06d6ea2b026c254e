//! The progress of running refreshes, for `sys.progress`.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use sightline_storage::catalog::ObjectDef;
use sightline_types::ids::TenantId;

/// The progress of one refresh.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    pub(crate) tenant: TenantId,
    pub(crate) object: Arc<ObjectDef>,
    pub(crate) pid: i32,
    pub(crate) run_id: Option<i64>,
    /// Microseconds since 1970.
    pub(crate) started_at: i64,
    pub(crate) phase: &'static str,
    /// The rows processed in this phase, and the expected total.
    pub(crate) done: u64,
    pub(crate) total: Option<u64>,
}

/// The running refreshes of a node. An entry is listed as long as its refresh holds a reference to it.
#[derive(Debug, Default)]
pub(crate) struct Refreshes(Mutex<Vec<Weak<Mutex<Progress>>>>);

impl Refreshes {
    pub(super) fn show(&self, progress: Progress) -> Arc<Mutex<Progress>> {
        let (shown, mut all) = (Arc::new(Mutex::new(progress)), self.0.lock());
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&shown));
        shown
    }

    pub(crate) fn of(&self, tenant: TenantId) -> Vec<Progress> {
        self.0
            .lock()
            .iter()
            .filter_map(|one| Some(one.upgrade()?.lock().clone()))
            .filter(|one| one.tenant == tenant)
            .collect()
    }
}
