//! Writes the events of the node's [`AuditQueue`].

use bytes::Bytes;
use sightline_activity::audit::{self, write_queued};
pub use sightline_activity::audit::{AuditQueue, RowCount, SERVICE};
use sightline_macros::boxed;
use sightline_types::error::Result;
use sightline_types::ids::TenantId;

use crate::database::Database;

/// How long the event of a read waits for the number of its rows.
const COUNT_WAIT_US: i64 = 500_000;

/// Returns when all events that were queued for the tenant are durable. It may be cancelled at any point.
///
/// # Errors
/// Those of the log. The events stay queued.
#[boxed]
pub async fn flush(database: &Database, tenant: TenantId) -> Result<()> {
    write_queued(&database.engine, &database.audit, tenant, i64::MAX).await
}

/// As [`flush`], but leaves recent reads whose rows are still being sent.
///
/// # Errors
/// As for [`flush`].
#[boxed]
pub async fn flush_ready(database: &Database, tenant: TenantId) -> Result<()> {
    write_queued(&database.engine, &database.audit, tenant, database.engine.clock().now_us() - COUNT_WAIT_US).await
}

/// Writes the events that another node has sent.
///
/// # Errors
/// Those of [`audit::receive_events`].
#[boxed]
pub async fn receive_events(database: &Database, request: &[u8]) -> Result<Bytes> {
    audit::receive_events(&database.engine, request, |tenant| database.find_tenure(tenant).map(drop)).await
}
