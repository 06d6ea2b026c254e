//! Ends running requests when the node stops.

use std::time::Duration;

use sightline_macros::boxed;
use sightline_sql::database::Database;
use tokio::time::{sleep, timeout};

/// How long running requests may go on when the node stops, and how long they then have to end.
const STOP_GRACE: Duration = Duration::from_secs(5);
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// Ends the sessions of HTTP requests before the engine closes. The other listeners end their own within the same grace.
#[boxed]
pub async fn end_requests(database: &Database) {
    let mut clients = database.list_sessions();
    clients.retain(|session| session.info.peer.is_some());
    let wait_for_end = async || {
        while clients.iter().any(|session| database.has_session(session.pid)) {
            sleep(Duration::from_millis(10)).await;
        }
    };
    if timeout(STOP_GRACE, wait_for_end()).await.is_err() {
        clients.iter().for_each(|session| session.end.cancel());
        let _late = timeout(STOP_TIMEOUT, wait_for_end()).await;
    }
}
