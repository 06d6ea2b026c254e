//! The jobs that keep failing, in the tenants whose home is this node.

use sightline_sql::database::Database;
use sightline_storage::engine::TenantSnapshot;
use sightline_storage::ids::ObjectId;

use super::{Names, Page};
use crate::homes::list_tenants_at_home;

/// As in the alert `server_jobs_failing`.
const FAILURES_MIN: u32 = 3;

/// A healthy tenant has no series, so that thousands of them add nothing to `sys.metrics`.
pub(super) fn write_metrics(page: &mut Page, database: &Database, names: &Names<'_>) {
    let name = "sightline_jobs_failing";
    page.family(name, "gauge", "Jobs that have failed three times in a row, or that a failure has paused.");
    let tenants = list_tenants_at_home(database);
    let counts =
        tenants.iter().filter_map(|(_, snapshot)| Some((*names.get(&snapshot.tenant)?, count_failing(snapshot))));
    page.tenant_samples(name, counts.filter(|(_, count)| *count > 0));
}

fn count_failing(snapshot: &TenantSnapshot) -> u64 {
    let failing = snapshot.jobs.iter().filter(|(id, job)| {
        let paused = snapshot.catalog.object(ObjectId(**id)).and_then(|def| def.paused.as_ref());
        job.failures >= FAILURES_MIN || job.failures > 0 && paused.is_some_and(|paused| paused.reason.is_some())
    });
    failing.count() as u64
}
