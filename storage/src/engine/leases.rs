//! Writing parts for another node, and letting others write them for this one. See [`sightline_parts::cluster::lease`].

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use sightline_budget::pace::Pace;
use sightline_macros::boxed;
use tokio_util::sync::CancellationToken;

use super::Engine;
use crate::ageing::Workers;
use crate::catalog::TableDef;
use crate::cluster::Tenure;
use crate::error::Result;
use crate::ids::{TableId, TenantId};
use crate::table::{BulkWriter, Grant, Lease};

impl Engine {
    /// Whether other nodes can write parts for this one.
    pub fn has_leases(&self) -> bool {
        self.is_clustered() && self.parts.bucket.is_some()
    }

    /// How long the holder of a lease may make no progress. One request to the bucket may take half of that.
    pub fn find_stall_limit(&self) -> Duration {
        self.parts.bucket.as_ref().map_or(Duration::ZERO, |bucket| bucket.timeout().saturating_mul(2))
    }

    /// Lets other nodes write parts of a table, which only this tenure can publish. None unless it [has leases](Engine::has_leases).
    pub fn open_lease(&self, tenure: &Tenure, tenant: TenantId, table: TableId) -> Option<Lease> {
        Lease::open(&self.parts, tenure.origin(), tenant, table)
    }

    /// As [`bulk_writer`](Engine::bulk_writer), for the holder of a lease.
    ///
    /// # Errors
    /// 55000 without a bucket.
    pub fn open_leased_writer(&self, grant: Grant, tenant: TenantId, table: Arc<TableDef>) -> Result<BulkWriter> {
        Ok(BulkWriter::new(self.parts.for_grant(grant)?, tenant, table, self.clock.now_us()))
    }

    /// Lets maintenance use other nodes. Only the first call has an effect.
    pub fn set_workers(&self, workers: Box<dyn Workers>) {
        self.ager.set_workers(workers);
    }

    /// The pace for one [`serve_compaction`](Engine::serve_compaction), whose steps show its progress.
    pub fn fork_maintenance_pace(&self) -> Arc<Pace> {
        Arc::new(self.ager.fork_pace())
    }

    /// Merges parts for another node's [`Workers::request_compaction`], and returns the response. It gives up, and deletes what it
    /// has written, when it is `withdrawn`.
    ///
    /// # Errors
    /// 53000 if it is busy or lacks the memory; 57014; those of the bucket.
    #[boxed]
    pub async fn serve_compaction(
        &self,
        request: &[u8],
        pace: &Arc<Pace>,
        withdrawn: &CancellationToken,
    ) -> Result<Bytes> {
        self.ager.serve_rewrite(request, pace, withdrawn).await
    }
}
