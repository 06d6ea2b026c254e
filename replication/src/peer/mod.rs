//! Connections between nodes: frames over mutual TLS on one port, with one connection per purpose.
//!
//! A node dials each peer for two lanes of one-way messages, for calls, and for every stream, so that a large transfer never
//! delays a vote. [`tls`] proves that both sides hold the secret key, and [`greeting`] that they belong together. [`link`] is
//! the dialling side and [`listen`] the accepting side. [`detour`] goes around a broken link.

mod census;
mod detour;
mod frame;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod greeting;
mod link;
mod listen;
mod message;
mod queue;
mod stream;
#[cfg(test)]
mod tests;
mod thread;
mod tls;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::{Mutex, RwLock};
use sightline_macros::boxed;
use sightline_storage::cluster::NodeId;
use sightline_storage::encryption::Key;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::runtime::Handle;
use tokio::sync::{Notify, Semaphore};
use tokio_util::sync::CancellationToken;

pub use census::detect_cluster;
use detour::Route;
pub use frame::{read_frame, write_frame};
pub use greeting::Greeting;
use link::Link;
pub use link::{call_to_join, greet_member};
use message::Purpose;
pub use stream::PeerStream;
pub(crate) use thread::PeerThread;
use tls::Tls;

/// The largest message of a lane.
pub const MESSAGE_BYTES_MAX: usize = 256 << 20;
/// The largest request or response of a call.
pub const CALL_BYTES_MAX: usize = 64 << 20;
/// The largest header of a stream.
pub const HEADER_BYTES_MAX: usize = 4 << 20;

const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// Handshakes of streams to one peer at a time. A burst of clients must not fill the peer's room for handshakes.
const OPENINGS_MAX: usize = 32;

/// The only service that a node without an id can call.
const JOIN_SERVICE: &str = "join";
/// The id of a node that has not joined yet.
const JOINING: NodeId = NodeId(0);

/// Decides whether a peer is accepted.
pub type Admit = Arc<dyn Fn(&Greeting) -> Result<()> + Send + Sync>;
/// Receives the messages of [`Peers::send`].
pub type Deliver = Arc<dyn Fn(NodeId, Bytes) + Send + Sync>;
type CallHandler = Arc<dyn Fn(NodeId, Bytes) -> BoxFuture<'static, Result<Bytes>> + Send + Sync>;
type StreamHandler = Arc<dyn Fn(NodeId, Bytes, PeerStream) -> BoxFuture<'static, ()> + Send + Sync>;

/// What [`Peers::start`] needs.
pub struct PeerOptions {
    /// The cluster's secret key.
    pub key: [u8; 32],
    pub listener: std::net::TcpListener,
    pub greeting: Greeting,
    /// Runs after the built-in checks, on both sides of a connection, and also for a joining node.
    pub admit: Admit,
    /// Must not block.
    pub deliver: Deliver,
    /// Runs the listener, the lanes and the connections of calls.
    pub runtime: Handle,
}

/// A connection for one-way messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Small messages that must not wait, such as votes and heartbeats.
    Control,
    /// Log entries.
    Append,
}

/// This node's connections to all others. Cheap to clone.
#[derive(Clone)]
pub struct Peers(Arc<Local>);

/// This node's side of every connection.
struct Local {
    tls: Tls,
    /// Of the keys in `tls`, its own first.
    fingerprints: Mutex<Vec<String>>,
    greeting: Greeting,
    admit: Admit,
    deliver: Deliver,
    runtime: Handle,
    stop: CancellationToken,
    peers: RwLock<HashMap<NodeId, Arc<Peer>>>,
    calls: RwLock<HashMap<&'static str, (Handle, CallHandler)>>,
    streams: RwLock<HashMap<&'static str, (Handle, StreamHandler)>>,
    /// The address of the last node of another cluster that took this one for its peer, and when.
    foreign_call: Mutex<Option<(String, Instant)>>,
}

/// Another node.
struct Peer {
    id: NodeId,
    /// Ends every connection with it.
    closed: CancellationToken,
    addresses: Mutex<Addresses>,
    /// Of the connections that this node dials, and of those that it accepts.
    outbound: Mutex<Route>,
    inbound: Mutex<Route>,
    last_heard: Mutex<Option<Instant>>,
    /// It has dialled this node, so it is worth dialling again at once.
    greeted: Notify,
    /// The last failure to connect that was logged.
    problem: Mutex<Option<SqlState>>,
    openings: Semaphore,
    control: Link,
    append: Link,
    calls: Link,
}

#[derive(Default)]
struct Addresses {
    listed: Option<String>,
    /// It wins, because a node that lags has an old catalog.
    greeted: Option<String>,
}

impl Peers {
    /// Starts to accept connections. Peers are dialled when there is something to send.
    ///
    /// # Errors
    /// 58030 if the listener cannot be used.
    pub fn start(options: PeerOptions) -> Result<Peers> {
        let PeerOptions { key, listener, greeting, admit, deliver, runtime } = options;
        listener.set_nonblocking(true)?;
        let listener = {
            let _entered = runtime.enter();
            tokio::net::TcpListener::from_std(listener)?
        };
        let local = Arc::new(Local {
            tls: Tls::new(&key)?,
            fingerprints: Mutex::new(vec![Key::new(key).fingerprint()]),
            greeting,
            admit,
            deliver,
            runtime,
            stop: CancellationToken::new(),
            peers: RwLock::default(),
            calls: RwLock::default(),
            streams: RwLock::default(),
            foreign_call: Mutex::default(),
        });
        let accepting = listen::accept_all(Arc::clone(&local), listener);
        local.runtime.spawn(local.stop.clone().run_until_cancelled_owned(accepting));
        Ok(Peers(local))
    }

    /// From now on, identifies this node by `key`, and also accepts peers that use one of the others.
    ///
    /// # Errors
    /// XX000 if no certificate can be created.
    pub fn set_keys(&self, key: &[u8; 32], others: &[[u8; 32]]) -> Result<()> {
        self.0.tls.replace(Tls::with_others(key, others)?);
        *self.0.fingerprints.lock() = [key].into_iter().chain(others).map(|key| Key::new(*key).fingerprint()).collect();
        Ok(())
    }

    /// The fingerprints of the keys that this node accepts, its own first.
    pub fn list_fingerprints(&self) -> Vec<String> {
        self.0.fingerprints.lock().clone()
    }

    /// Closes the listener and every connection, and drops the handlers.
    pub fn stop(&self) {
        self.0.stop.cancel();
        // Handlers often hold a clone of `self`.
        let handlers = (std::mem::take(&mut *self.0.calls.write()), std::mem::take(&mut *self.0.streams.write()));
        drop(handlers);
    }

    /// Records a node's address from the catalog. An address from the node's own greeting wins.
    pub fn set_address(&self, node: NodeId, address: &str) {
        self.0.peer(node).addresses.lock().listed = Some(address.to_owned());
    }

    /// Closes a node's connections and drops its addresses.
    pub fn forget(&self, node: NodeId) {
        let forgotten = self.0.peers.write().remove(&node);
        if let Some(peer) = forgotten {
            peer.closed.cancel();
        }
    }

    /// [Forgets](Peers::forget) the compute nodes that are silent and not listed.
    pub(crate) fn forget_compute_nodes(&self, is_listed: impl Fn(NodeId) -> bool) {
        let unlisted =
            Vec::from_iter(self.0.peers.read().keys().copied().filter(|id| id.is_compute() && !is_listed(*id)));
        let is_silent = |id: &NodeId| self.silence(*id).is_none_or(|silence| silence > CALL_TIMEOUT);
        unlisted.into_iter().filter(is_silent).for_each(|id| self.forget(id));
    }

    /// Queues a message, which may still be lost. Returns false if it was dropped: the node is unreachable, the queue is
    /// full, or the message is larger than [`MESSAGE_BYTES_MAX`].
    pub fn send(&self, node: NodeId, lane: Lane, message: Bytes) -> bool {
        let purpose = match lane {
            Lane::Control => Purpose::Control,
            Lane::Append => Purpose::Append,
        };
        let peer = self.0.peer(node);
        message.len() <= MESSAGE_BYTES_MAX
            && !peer.closed.is_cancelled()
            && link::start(&self.0, &peer, purpose).send(message)
    }

    /// Calls a service of a node, which may be this one.
    ///
    /// # Errors
    /// The service's, with SQLSTATE, detail and hint. 08006 if the node cannot be reached or does not respond within 10 s;
    /// 28000, 08004 or 08P01 if the greeting fails. The error is a refusal if the request was certainly not sent.
    #[boxed]
    pub async fn call(&self, node: NodeId, service: &'static str, request: Bytes) -> Result<Bytes> {
        check_size("request", request.len(), CALL_BYTES_MAX)?;
        let calling = async {
            if node == self.0.greeting.node {
                return self.0.run_call(node, service, request).await;
            }
            let peer = self.0.peer(node);
            let response = link::start(&self.0, &peer, Purpose::Calls).call(service, request);
            peer.closed.run_until_cancelled(response).await.unwrap_or_else(|| Err(connection_closed(node)))
        };
        let late = || connection_failure(format!("node {node} did not respond within {} s", CALL_TIMEOUT.as_secs()));
        tokio::time::timeout(CALL_TIMEOUT, calling).await.unwrap_or_else(|_| Err(late()))
    }

    /// Registers a service for [`Peers::call`]. Each call is a task of `runtime`, and runs to its end even if the caller leaves.
    pub fn serve_calls(
        &self,
        service: &'static str,
        runtime: Handle,
        handler: impl Fn(NodeId, Bytes) -> BoxFuture<'static, Result<Bytes>> + Send + Sync + 'static,
    ) {
        self.0.calls.write().insert(service, (runtime, Arc::new(handler)));
    }

    /// Opens a connection of its own to a service, on the caller's runtime.
    ///
    /// # Errors
    /// As for [`Peers::call`].
    #[boxed]
    pub async fn open(&self, node: NodeId, service: &'static str, header: Bytes) -> Result<PeerStream> {
        check_size("header", header.len(), HEADER_BYTES_MAX)?;
        let peer = self.0.peer(node);
        let opening = async {
            let _permit = peer.openings.acquire().await;
            link::dial(&self.0, &peer, Purpose::Stream, service, header).await
        };
        let opened = tokio::time::timeout(CALL_TIMEOUT, peer.closed.run_until_cancelled(Box::pin(opening))).await;
        let late = || connection_failure(format!("could not connect to node {node} in time"));
        opened.map_err(|_| late())?.unwrap_or_else(|| Err(connection_closed(node)))
    }

    /// Registers a service for [`Peers::open`]. Each stream is a task of `runtime`, which also does its I/O.
    pub fn serve_streams(
        &self,
        service: &'static str,
        runtime: Handle,
        handler: impl Fn(NodeId, Bytes, PeerStream) -> BoxFuture<'static, ()> + Send + Sync + 'static,
    ) {
        self.0.streams.write().insert(service, (runtime, Arc::new(handler)));
    }

    /// The node through which this one reaches a peer, if their link is broken.
    pub fn find_detour(&self, node: NodeId) -> Option<NodeId> {
        self.0.peers.read().get(&node)?.outbound.lock().via
    }

    /// The address of a node of another cluster that keeps taking this one for its peer.
    pub fn find_foreign_caller(&self) -> Option<String> {
        let last = self.0.foreign_call.lock().clone();
        last.filter(|(_, at)| at.elapsed() < CALL_TIMEOUT).map(|(address, _)| address)
    }

    /// The time since anything was last received from the node; none if nothing ever was.
    pub fn silence(&self, node: NodeId) -> Option<Duration> {
        let last_heard = *self.0.peers.read().get(&node)?.last_heard.lock();
        last_heard.map(|at| at.elapsed())
    }
}

impl Local {
    fn peer(&self, id: NodeId) -> Arc<Peer> {
        if let Some(peer) = self.peers.read().get(&id) {
            return Arc::clone(peer);
        }
        Arc::clone(self.peers.write().entry(id).or_insert_with(|| Arc::new(Peer::new(id, self.stop.child_token()))))
    }

    /// Starts a call's handler at once, and returns its result later.
    fn run_call(&self, from: NodeId, service: &str, request: Bytes) -> impl Future<Output = Result<Bytes>> + use<> {
        let found = self.calls.read().get(service).filter(|_| from != JOINING || service == JOIN_SERVICE).cloned();
        let task = match found {
            Some((runtime, handler)) => Ok(runtime.spawn(async move { handler(from, request).await })),
            None => Err(self.unknown_service(service)),
        };
        let node = self.greeting.node;
        async move {
            match task?.await {
                Ok(response) => response,
                Err(e) if e.is_panic() => Err(Error::internal(format!("a service of node {node} panicked"))),
                Err(_) => Err(connection_failure(format!("node {node} is stopping"))),
            }
        }
    }

    fn unknown_service(&self, service: &str) -> Error {
        connection_failure(format!("node {} does not offer the service \"{service}\"", self.greeting.node))
            .hint("The node may be starting or stopping, or run an older version.")
            .refusal()
    }
}

impl Peer {
    fn new(id: NodeId, closed: CancellationToken) -> Peer {
        Peer {
            id,
            outbound: Mutex::new(Route::new(None, &closed)),
            inbound: Mutex::new(Route::new(None, &closed)),
            closed,
            addresses: Mutex::default(),
            last_heard: Mutex::default(),
            greeted: Notify::new(),
            problem: Mutex::default(),
            openings: Semaphore::new(OPENINGS_MAX),
            control: Link::new(16 << 20),
            append: Link::new(128 << 20),
            calls: Link::new(CALL_BYTES_MAX),
        }
    }

    fn address(&self) -> Result<String> {
        let addresses = self.addresses.lock();
        let known = addresses.greeted.as_ref().or(addresses.listed.as_ref()).cloned();
        known.ok_or_else(|| connection_failure(format!("the address of node {} is not known", self.id)).refusal())
    }

    fn record_contact(&self) {
        *self.last_heard.lock() = Some(Instant::now());
    }

    /// The node has dialled this one and was accepted.
    fn record_greeting(&self, greeting: &Greeting) {
        self.addresses.lock().greeted = Some(greeting.address.clone());
        for link in [&self.control, &self.append] {
            link.set_down(false);
        }
        self.greeted.notify_waiters();
    }
}

fn check_size(what: &str, bytes: usize, max: usize) -> Result<()> {
    if bytes <= max {
        return Ok(());
    }
    let message = format!("a {what} of {bytes} bytes is too large to send to another node; the limit is {max} bytes");
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message))
}

fn connection_failure(message: String) -> Error {
    Error::new(SqlState::CONNECTION_FAILURE, message)
}

fn connection_closed(node: NodeId) -> Error {
    connection_failure(format!("the connection to node {node} was closed"))
}
