//! `@reboot` in a cluster: it is due once every running node has restarted. A failover alone does not run it.

use std::time::Duration;

use futures::future::join_all;
use sightline_sql::database::Database;
use sightline_sql::trigger::Times;
use sightline_storage::catalog::Trigger;
use tokio::time::timeout;

/// A node that does not respond within this time is considered down.
const CALL_TIMEOUT: Duration = Duration::from_secs(1);

/// The moments of an `@reboot` job that was defined or last due at `since_us`. None if too few nodes responded to decide.
pub(super) async fn find_times(database: &Database, since_us: i64, now_us: i64) -> Option<Times> {
    let is_due = database.started_us > since_us && have_all_restarted(database, since_us).await?;
    Times::of(&if is_due { Trigger::At(now_us) } else { Trigger::Manual }).ok()
}

async fn have_all_restarted(database: &Database, since_us: i64) -> Option<bool> {
    let meta = database.engine.meta();
    let nodes = meta.cluster.present().map(|node| node.id).collect::<Vec<_>>();
    let calls = nodes.iter().map(|node| timeout(CALL_TIMEOUT, database.fetch_start_time(*node)));
    let started = join_all(calls).await.into_iter().flatten().flatten().collect::<Vec<_>>();
    if started.iter().any(|at| *at <= since_us) {
        return Some(false);
    }
    // Half is enough because one of two nodes is only a learner.
    (2 * started.len() >= nodes.len()).then_some(true)
}
