//! Carries the messages of distributed queries over peer streams. A stream serves one request at a time, and is reused to save handshakes.

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use bytes::Bytes;
use futures::FutureExt;
use parking_lot::Mutex;
use sightline_replication::peer::{PeerStream, Peers, read_frame, write_frame};
use sightline_sql::database::Database;
use sightline_sql::fragments::{Channel, FRAME_BYTES_MAX, Fragments, Transport};
use sightline_storage::cluster::NodeId;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::io::AsyncReadExt;
use tokio::runtime::Handle;

/// Earlier releases speak another protocol under the name "fragments". Each refuses the other's, whose query then runs without it.
const SERVICE: &str = "stages";
/// Nodes poll each other twice a second, so one that is silent for this long is lost.
const SILENCE_MAX: Duration = Duration::from_secs(5);
const SILENCE_CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// A home reuses a stream for this long. The worker waits twice as long for the next request.
const IDLE_MAX: Duration = Duration::from_secs(30);
/// For each other node. A query takes one, and one more for each of its stages.
const IDLE_STREAMS_MAX: usize = 32;

type IdleStreams = Mutex<HashMap<NodeId, Vec<(PeerStream, Instant)>>>;

struct PeerTransport {
    peers: Peers,
    idle: Arc<IdleStreams>,
}

struct PeerChannel {
    peers: Peers,
    node: NodeId,
    stream: PeerStream,
    /// Where a released stream goes.
    idle: Weak<IdleStreams>,
}

/// Makes this node a worker, and lets it use others.
pub(super) fn register(peers: &Peers, database: &Arc<Database>) {
    Fragments::of(database).set_transport(Arc::new(PeerTransport { peers: peers.clone(), idle: Arc::default() }));
    let (database, own_peers) = (Arc::downgrade(database), peers.clone());
    peers.serve_streams(SERVICE, Handle::current(), move |node, _, stream| {
        serve_stream(database.clone(), PeerChannel { peers: own_peers.clone(), node, stream, idle: Weak::new() })
            .boxed()
    });
}

async fn serve_stream(database: Weak<Database>, mut channel: PeerChannel) {
    while let Ok(Ok(request)) = tokio::time::timeout(2 * IDLE_MAX, channel.receive()).await
        && let Some(database) = database.upgrade()
        && database.serve_fragment(&request, &mut channel).await.is_ok()
    {}
}

impl PeerTransport {
    fn take_idle(&self, node: NodeId) -> Option<PeerStream> {
        let mut idle = self.idle.lock();
        std::iter::from_fn(|| idle.get_mut(&node)?.pop()).find_map(|(mut stream, since)| {
            // An idle stream is readable only if the worker has closed it.
            let is_open = stream.read(&mut [0]).now_or_never().is_none();
            (is_open && since.elapsed() < IDLE_MAX).then_some(stream)
        })
    }
}

#[async_trait]
impl Transport for PeerTransport {
    async fn connect(&self, node: NodeId) -> Result<Box<dyn Channel>> {
        let stream = match self.take_idle(node) {
            Some(stream) => stream,
            None => {
                let open = async { self.peers.open(node, SERVICE, Bytes::new()).await.map_err(io::Error::other) };
                run_while_alive(&self.peers, node, open).await?
            }
        };
        Ok(Box::new(PeerChannel { peers: self.peers.clone(), node, stream, idle: Arc::downgrade(&self.idle) }))
    }
}

#[async_trait]
impl Channel for PeerChannel {
    async fn send(&mut self, frame: &[u8]) -> Result<()> {
        run_while_alive(&self.peers, self.node, write_frame(&mut self.stream, frame)).await
    }

    async fn receive(&mut self) -> Result<Bytes> {
        let stream = &mut self.stream;
        let read = async { read_frame(stream, FRAME_BYTES_MAX).await?.ok_or(io::ErrorKind::UnexpectedEof.into()) };
        run_while_alive(&self.peers, self.node, read).await
    }

    async fn wait_closed(&mut self) {
        drop(run_while_alive(&self.peers, self.node, self.stream.read(&mut [0])).await);
    }

    fn release(self: Box<Self>) {
        let Some(idle) = self.idle.upgrade() else { return };
        let mut idle = idle.lock();
        // Of all nodes, since compute nodes leave for good.
        idle.retain(|_, streams| {
            streams.retain(|(_, since)| since.elapsed() < IDLE_MAX);
            !streams.is_empty()
        });
        let streams = idle.entry(self.node).or_default();
        if streams.len() < IDLE_STREAMS_MAX {
            streams.push((self.stream, Instant::now()));
        }
    }
}

/// A node that is frozen or cut off closes no connection.
async fn run_while_alive<T>(peers: &Peers, node: NodeId, work: impl Future<Output = io::Result<T>>) -> Result<T> {
    let fall_silent = async {
        loop {
            tokio::time::sleep(SILENCE_CHECK_INTERVAL).await;
            if peers.silence(node).is_none_or(|silence| silence > SILENCE_MAX) {
                return Err(io::ErrorKind::TimedOut.into());
            }
        }
    };
    let result = tokio::select! {
        biased;
        result = work => result,
        result = fall_silent => result,
    };
    result
        .map_err(|e| Error::new(SqlState::CONNECTION_FAILURE, format!("lost the connection to node {node}")).source(e))
}
