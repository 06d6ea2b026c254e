//! Has another node do the [`Rewrite`] of a compaction, under a [lease](sightline_parts::cluster::lease).
//!
//! The request describes the table and the parts in full, so the holder needs no copy of the tenant. Both ends run the same
//! version, so the messages may change with any release.

use std::collections::HashMap;
use std::pin::pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message;
use roaring::RoaringBitmap;
use sightline_parts::Cancel;
use sightline_parts::cluster::lease::{Grant, Lease};
use sightline_parts::format::PartMessage;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::rewrite::{Rewrite, estimate_merge_bytes};
use super::{Ager, Pace, canceled};
use crate::budget::Holder;
use crate::cluster::{NodeId, Tenure};
use crate::error::{Error, Result, SqlState};
use crate::failpoint;
use crate::format::catalog::TableMessage;
use crate::format::{damaged, decode};
use crate::ids::TenantId;
use crate::parts::Part;
use crate::table::delete::{decode_positions, encode_positions};
use crate::table::{Deletion, PartMeta};

/// How long a node gets no work after it has failed some. Its key for the bucket may not allow writes.
const FAILURE_PAUSE: Duration = Duration::from_secs(60);

/// The other nodes, as far as maintenance needs them.
#[async_trait]
pub trait Workers: Send + Sync {
    /// The compute nodes that can take work now, and the other members that can.
    fn list_nodes(&self) -> (Vec<NodeId>, Vec<NodeId>);

    /// Calls [`Engine::serve_compaction`](crate::engine::Engine::serve_compaction) on a node. Dropping the future cancels that.
    ///
    /// # Errors
    /// 08006 if the node is lost or makes no progress; 53000 if it declines; those of the call.
    async fn request_compaction(&self, node: NodeId, request: Bytes) -> Result<Bytes>;
}

/// What a node knows about maintenance across nodes.
pub(super) struct Remote {
    pub(super) workers: OnceLock<Box<dyn Workers>>,
    failures: Mutex<HashMap<NodeId, Instant>>,
    /// It merges for one home at a time, which leaves memory for its own maintenance.
    turn: Semaphore,
}

impl Default for Remote {
    fn default() -> Remote {
        Remote { workers: OnceLock::new(), failures: Mutex::default(), turn: Semaphore::new(1) }
    }
}

#[derive(Message)]
struct Request {
    #[prost(message, required, tag = "1")]
    grant: Grant,
    #[prost(uint32, tag = "2")]
    tenant: u32,
    #[prost(message, required, tag = "3")]
    table: TableMessage,
    #[prost(message, repeated, tag = "4")]
    parts: Vec<OldPart>,
    #[prost(uint64, tag = "5")]
    part_bytes: u64,
    #[prost(bool, tag = "6")]
    is_dense: bool,
    #[prost(bool, tag = "7")]
    is_hurried: bool,
}

#[derive(Message)]
struct OldPart {
    #[prost(message, required, tag = "1")]
    meta: PartMessage,
    #[prost(bytes = "vec", tag = "2")]
    deleted: Vec<u8>,
    #[prost(bytes = "vec", tag = "3")]
    kept: Vec<u8>,
}

#[derive(Message)]
struct Response {
    #[prost(message, repeated, tag = "1")]
    parts: Vec<PartMessage>,
}

impl OldPart {
    fn new((part, kept): &(Arc<Part>, RoaringBitmap)) -> Result<OldPart> {
        let deleted = encode_positions(&part.deletion.as_ref().map(Deletion::positions).unwrap_or_default());
        Ok(OldPart { meta: PartMessage::new(&part.meta)?, deleted, kept: encode_positions(kept) })
    }

    fn into_part(self) -> Result<(Arc<Part>, RoaringBitmap)> {
        let part = Part::new(self.meta.into_meta()?).without(&decode_positions(&self.deleted)?);
        Ok((Arc::new(part.ok_or_else(|| damaged("a request for a compaction"))?), decode_positions(&self.kept)?))
    }
}

/// Whether a node has refused a compaction before it began.
pub(super) fn is_declined(error: &Error) -> bool {
    error.code() == SqlState::INSUFFICIENT_RESOURCES
}

impl Ager {
    pub(crate) fn fork_pace(&self) -> Pace {
        self.pace.fork()
    }

    /// The compute nodes and the members that may be given a compaction now.
    pub(super) fn list_workers(&self) -> (Vec<NodeId>, Vec<NodeId>) {
        let workers = self.remote.workers.get().filter(|_| self.store.bucket.is_some());
        let (mut compute_nodes, mut members) = workers.map(|workers| workers.list_nodes()).unwrap_or_default();
        let mut failures = self.remote.failures.lock();
        failures.retain(|_, since| since.elapsed() < FAILURE_PAUSE);
        for nodes in [&mut compute_nodes, &mut members] {
            nodes.retain(|node| !failures.contains_key(node));
        }
        (compute_nodes, members)
    }

    pub(super) fn pause_worker(&self, node: NodeId) {
        self.remote.failures.lock().insert(node, Instant::now());
    }

    /// Returns the parts that the node has written. The caller must propose or discard them.
    pub(super) async fn rewrite_on(
        &self,
        node: NodeId,
        tenure: &Tenure,
        rewrite: Rewrite,
        withdrawn: &CancellationToken,
    ) -> Result<Vec<PartMeta>> {
        let lease = Lease::open(&self.store, tenure.origin(), rewrite.tenant, rewrite.def.id);
        let (Some(mut lease), Some(workers)) = (lease, self.remote.workers.get()) else {
            return Err(Error::internal("only a cluster with a bucket has leases"));
        };
        let request = Request {
            grant: lease.grant(),
            tenant: rewrite.tenant.0,
            table: TableMessage::from(&*rewrite.def),
            parts: rewrite.parts.iter().map(OldPart::new).collect::<Result<_>>()?,
            part_bytes: rewrite.part_bytes,
            is_dense: rewrite.is_dense,
            is_hurried: self.pace.is_hurried(),
        };
        let response = tokio::select! {
            response = workers.request_compaction(node, request.encode_to_vec().into()) => response,
            () = withdrawn.cancelled() => Err(canceled()),
            () = tenure.closed.cancelled() => Err(canceled()),
        };
        if response.as_ref().is_err_and(is_declined) {
            lease.release();
            return response.map(|_| Vec::new());
        }
        for part in decode::<Response>(&response?, "the result of a compaction")?.parts {
            lease.add_part(part.into_meta()?)?;
        }
        let expected = rewrite.parts.iter().map(|(part, kept)| part.rows() + kept.len()).sum::<u64>();
        if lease.parts().iter().map(|part| part.rows).sum::<u64>() != expected {
            return Err(Error::internal(format!("node {node} has merged another number of rows")));
        }
        lease.finish().await
    }

    /// The holder's side of [`rewrite_on`](Ager::rewrite_on). It leaves no file after an error, or once it is `withdrawn`.
    pub(crate) async fn serve_rewrite(
        &self,
        request: &[u8],
        pace: &Arc<Pace>,
        withdrawn: &CancellationToken,
    ) -> Result<Bytes> {
        let decline = |reason| Error::new(SqlState::INSUFFICIENT_RESOURCES, reason);
        let _turn = self.remote.turn.try_acquire().map_err(|_| decline("it is busy"))?;
        let Request { grant, tenant, table, parts, part_bytes, is_dense, is_hurried } =
            decode(request, "a request for a compaction")?;
        let parts = parts.into_iter().map(OldPart::into_part).collect::<Result<Vec<_>>>()?;
        let bytes = 2 * part_bytes + estimate_merge_bytes(parts.iter().map(|(part, _)| part));
        let held = self.published.memory.try_hold(Holder::Maintenance, bytes);
        let _held = held.ok_or_else(|| decline("it has too little memory"))?;
        let _urgency = is_hurried.then(|| pace.hurry());
        let rewrite =
            Rewrite { tenant: TenantId(tenant), def: Arc::new(table.try_into()?), parts, part_bytes, is_dense };
        let (store, cancel, mut written) = (self.store.for_grant(grant)?, Cancel::default(), Vec::new());
        let done = {
            let mut work = pin!(rewrite.run(&store, pace, &cancel, &mut written));
            tokio::select! {
                done = &mut work => done,
                () = withdrawn.cancelled() => {
                    cancel.store(true, Ordering::Relaxed);
                    work.await.and(Err(canceled()))
                }
            }
        };
        let parts = Vec::from_iter(written.into_iter().map(|part| part.meta));
        match done.and_then(|()| parts.iter().map(PartMessage::new).collect()) {
            Ok(parts) => {
                failpoint::pass("lease::compacted");
                Ok(Response { parts }.encode_to_vec().into())
            }
            Err(error) => {
                store.discard(parts).await;
                Err(error)
            }
        }
    }
}
