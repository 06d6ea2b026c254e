//! Moves part files between the nodes of a cluster on local disks. Storage decides what to copy and what to delete.
//!
//! | service | kind | purpose |
//! |---|---|---|
//! | `parts.read` | stream | Sends files, one after another |
//! | `parts.copy` | stream | Makes a node fetch the parts of a command, and reports when they are durable |
//! | `parts.obsolete` | call | Asks a home which of its parts will never be listed |

mod copy;
mod download;

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::FutureExt;
use parking_lot::Mutex;
use prost::Message;
use sightline_storage::cluster::NodeId;
use sightline_storage::cluster::parts::{ClusterParts, LocalCopies, PartId, PartPeers};
use sightline_storage::engine::Engine;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::GroupId;
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

use self::download::Downloader;
use crate::peer::{PeerStream, Peers};

const READ_SERVICE: &str = "parts.read";
const COPY_SERVICE: &str = "parts.copy";
const OBSOLETE_SERVICE: &str = "parts.obsolete";

/// How long a peer may be silent when a response is due.
const STALL: Duration = Duration::from_secs(10);
/// Bounds of the pause before missing parts are fetched again; it doubles.
const RETRY_MIN: Duration = Duration::from_millis(500);
const RETRY_MAX: Duration = Duration::from_secs(15);

/// Reports this node's progress in fetching parts.
#[derive(Clone, Debug)]
pub struct PartsHandle(Option<LocalCopies>);

impl PartsHandle {
    /// How many listed parts are not known to be on this node; 0 with a bucket.
    pub fn missing(&self) -> u64 {
        self.0.as_ref().map_or(0, LocalCopies::count_missing)
    }

    /// The same for one group.
    pub fn missing_in(&self, group: GroupId) -> u64 {
        self.0.as_ref().map_or(0, |copies| copies.count_missing_in(group))
    }
}

/// Serves this node's parts and fetches those that it lacks, on the current runtime and until `stop`.
pub fn start(engine: &Arc<Engine>, peers: &Peers, stop: CancellationToken) -> PartsHandle {
    let Some((parts, copies)) = engine.cluster_parts().and_then(|parts| Some((parts.clone(), parts.local_copies()?)))
    else {
        return PartsHandle(None);
    };
    let exchange = Arc::new(Exchange { parts, copies: copies.clone(), peers: peers.clone(), turns: Mutex::default() });
    // Only the task below owns the exchange, so a stop releases the storage and the peers.
    let weak = Arc::downgrade(&exchange);
    exchange.parts.connect(weak.clone());
    serve_streams(&exchange, READ_SERVICE, &stop, |exchange, _, stream| download::serve(exchange, stream));
    serve_streams(&exchange, COPY_SERVICE, &stop, copy::serve);
    peers.serve_calls(OBSOLETE_SERVICE, Handle::current(), move |_, request| {
        serve_obsolete(weak.clone(), request).boxed()
    });
    drop(tokio::spawn(stop.run_until_cancelled_owned(async move { exchange.fetch_missing().await })));
    PartsHandle(Some(copies))
}

fn serve_streams<F: Future<Output = Result<()>> + Send + 'static>(
    exchange: &Arc<Exchange>,
    service: &'static str,
    stop: &CancellationToken,
    serve: fn(Arc<Exchange>, NodeId, PeerStream) -> F,
) {
    let (weak, stop) = (Arc::downgrade(exchange), stop.clone());
    exchange.peers.serve_streams(service, Handle::current(), move |node, _, stream| {
        let (exchange, stop) = (weak.upgrade(), stop.clone());
        let served = async move {
            if let Some(exchange) = exchange
                && let Some(Err(e)) = stop.run_until_cancelled(serve(exchange, node, stream)).await
            {
                tracing::debug!(%node, service, error = %e, "a transfer of parts ended early");
            }
        };
        served.boxed()
    });
}

#[derive(Clone, PartialEq, Message)]
struct Paths {
    #[prost(string, repeated, tag = "1")]
    paths: Vec<String>,
}

async fn serve_obsolete(exchange: Weak<Exchange>, request: Bytes) -> Result<Bytes> {
    let exchange = exchange.upgrade().ok_or_else(|| Error::new(SqlState::ADMIN_SHUTDOWN, "the node is stopping"))?;
    let paths = exchange.parts.select_obsolete(decode::<Paths>(request)?.paths).await?;
    Ok(Paths { paths }.encode_to_vec().into())
}

/// This node's side of all transfers.
struct Exchange {
    parts: Arc<ClusterParts>,
    copies: LocalCopies,
    peers: Peers,
    /// One lock for each part that is being fetched, so that it is transferred once.
    turns: Mutex<HashMap<String, Weak<tokio::sync::Mutex<()>>>>,
}

impl Exchange {
    async fn take_turn(&self, path: &str) -> tokio::sync::OwnedMutexGuard<()> {
        let turn = {
            let mut turns = self.turns.lock();
            turns.retain(|_, turn| turn.strong_count() > 0);
            let turn = turns.get(path).and_then(Weak::upgrade).unwrap_or_default();
            turns.insert(path.to_string(), Arc::downgrade(&turn));
            turn
        };
        turn.lock_owned().await
    }

    /// Fetches every listed part that is not here, for ever.
    async fn fetch_missing(&self) {
        let mut pause = RETRY_MIN;
        loop {
            let (mut downloader, mut failures, mut last_error) = (Downloader::new(self, None), 0_u64, None);
            for part in self.copies.list_missing() {
                // A compaction may have removed it meanwhile.
                if self.copies.is_missing(&part)
                    && let Err(e) = downloader.fetch(&part).await
                    && self.copies.is_missing(&part)
                {
                    (failures, last_error) = (failures + 1, Some(e));
                }
            }
            drop(downloader);
            let Some(e) = last_error else {
                pause = RETRY_MIN;
                self.copies.wait_for_missing().await;
                continue;
            };
            tracing::warn!(parts = failures, error = %e, "could not fetch parts; it will be tried again");
            // New parts end the pause, but not so early that a failure repeats with every commit.
            tokio::time::sleep(RETRY_MIN).await;
            drop(tokio::time::timeout(pause - RETRY_MIN, self.copies.wait_for_missing()).await);
            pause = (pause * 2).min(RETRY_MAX);
        }
    }
}

#[async_trait]
impl PartPeers for Exchange {
    async fn copy(&self, node: NodeId, parts: &[PartId]) -> Result<()> {
        copy::request(&self.peers, node, parts).await
    }

    async fn fetch(&self, part: &PartId) -> Result<()> {
        Downloader::new(self, None).fetch(part).await
    }

    async fn replace(&self, part: &PartId) -> Result<()> {
        let _turn = self.take_turn(&part.path).await;
        Downloader::new(self, None).fetch_intact(part).await
    }

    async fn select_obsolete(&self, node: NodeId, paths: Vec<String>) -> Result<Vec<String>> {
        let response = self.peers.call(node, OBSOLETE_SERVICE, Paths { paths }.encode_to_vec().into()).await?;
        Ok(decode::<Paths>(response)?.paths)
    }
}

fn decode<M: Message + Default>(bytes: Bytes) -> Result<M> {
    M::decode(bytes).map_err(|e| Error::new(SqlState::PROTOCOL_VIOLATION, "invalid message about parts").source(e))
}

/// Bounds one step of a transfer: a stream has no timeout of its own, and its peer may be paused.
async fn limit_stall<T, E: Into<Error>>(step: impl Future<Output = Result<T, E>>) -> Result<T> {
    let stalled = |_| Error::new(SqlState::CONNECTION_FAILURE, "the peer does not respond");
    tokio::time::timeout(STALL, step).await.map_err(stalled)?.map_err(Into::into)
}

/// Reads a frame that must come.
async fn expect_frame(stream: &mut PeerStream, max: usize) -> Result<Bytes> {
    let frame = limit_stall(crate::peer::read_frame(stream, max)).await?;
    frame.ok_or_else(|| Error::new(SqlState::CONNECTION_FAILURE, "the peer closed the connection"))
}
