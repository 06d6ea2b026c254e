//! How far the refreshes are that go on, for `sys.progress`.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use sightline_storage::catalog::ObjectDef;
use sightline_types::ids::TenantId;

/// One refresh.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    pub(crate) tenant: TenantId,
    pub(crate) object: Arc<ObjectDef>,
    pub(crate) pid: i32,
    pub(crate) run_id: Option<i64>,
    /// Microseconds since 1970.
    pub(crate) started_at: i64,
    pub(crate) phase: &'static str,
    /// Rows of this phase so far, and how many are expected.
    pub(crate) done: u64,
    pub(crate) total: Option<u64>,
}

/// Those of a node. Each is shown as long as its refresh holds it.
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
