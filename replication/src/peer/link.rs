//! The dialling side: the handshake, and the connections of lanes and calls, which are redialled on demand.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message;
use sightline_macros::boxed;
use sightline_storage::cluster::NodeId;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::io::AsyncRead;
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio_rustls::TlsStream;
use tracing::{debug, info, warn};

use super::detour::{greet_peer, maintain_route};
use super::frame::{limit_wait, read_frame, read_frame_within, write_frame};
use super::greeting::wrong_key;
use super::message::{ENVELOPE_BYTES, Hello, Purpose, Request, Response};
use super::queue::Queue;
use super::stream::detect_loss;
use super::tls::{Tls, is_wrong_key};
use super::{
    CALL_BYTES_MAX, Greeting, JOIN_SERVICE, JOINING, Local, Peer, PeerStream, connection_closed, connection_failure,
};

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// Shorter than the kernel's growing pauses between SYNs, so that the end of a partition is noticed soon.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// The accepting side sends at least a ping twice a second.
const STALL_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// A refusal costs both sides a handshake, and rarely ends soon.
const REFUSAL_PAUSE: Duration = Duration::from_millis(500);
/// A join commits an entry, perhaps during an election.
const JOIN_TIMEOUT: Duration = Duration::from_secs(30);

/// The connection to one peer for one purpose.
pub(super) struct Link {
    queue: Queue,
    started: AtomicBool,
    /// The last attempt to connect failed.
    down: AtomicBool,
    last_id: AtomicU64,
    /// Locked while a request is queued, so that a failure takes both the request and its caller, or neither.
    callers: Mutex<HashMap<u64, oneshot::Sender<Result<Bytes>>>>,
}

/// Unregisters a caller that gives up.
struct Waiting<'a>(&'a Link, u64);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.callers.lock().remove(&self.1);
    }
}

impl Link {
    pub(super) fn new(queue_bytes: usize) -> Link {
        Link {
            queue: Queue::new(queue_bytes),
            started: AtomicBool::new(false),
            down: AtomicBool::new(false),
            last_id: AtomicU64::new(0),
            callers: Mutex::default(),
        }
    }

    pub(super) fn set_down(&self, down: bool) {
        self.down.store(down, Ordering::Relaxed);
    }

    pub(super) fn send(&self, message: Bytes) -> bool {
        if self.down.load(Ordering::Relaxed) {
            self.queue.wake();
            return false;
        }
        self.queue.push(message)
    }

    pub(super) async fn call(&self, service: &str, body: Bytes) -> Result<Bytes> {
        let id = self.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        let frame = Request { id, service: service.to_owned(), body }.encode_to_vec();
        let (sender, response) = oneshot::channel();
        {
            let mut callers = self.callers.lock();
            if !self.queue.push(frame.into()) {
                return Err(connection_failure("too many requests are waiting for another node".to_owned()).refusal());
            }
            callers.insert(id, sender);
        }
        let _waiting = Waiting(self, id);
        response.await.expect("the sender is used before it is dropped")
    }

    /// Drops what is queued, and fails every call.
    fn fail(&self, error: &Error) {
        let mut callers = self.callers.lock();
        self.queue.take();
        for (_, caller) in callers.drain() {
            drop(caller.send(Err(error.again())));
        }
    }

    /// Reads pings and responses until the connection fails.
    async fn read_responses(&self, r: &mut (impl AsyncRead + Unpin)) -> io::Error {
        loop {
            match read_response(r).await {
                Ok(response) => {
                    let caller = self.callers.lock().remove(&response.id);
                    if let Some(caller) = caller {
                        drop(caller.send(response.into_result()));
                    }
                }
                Err(e) => return e,
            }
        }
    }
}

/// Skips pings.
async fn read_response(r: &mut (impl AsyncRead + Unpin)) -> io::Result<Response> {
    loop {
        let frame = read_frame_within(r, CALL_BYTES_MAX + ENVELOPE_BYTES, Some(STALL_TIMEOUT)).await?;
        let frame = frame.ok_or(io::ErrorKind::UnexpectedEof)?;
        if !frame.is_empty() {
            return Ok(Response::decode(frame)?);
        }
    }
}

fn select_link(peer: &Peer, purpose: Purpose) -> &Link {
    match purpose {
        Purpose::Control => &peer.control,
        Purpose::Append => &peer.append,
        Purpose::Calls | Purpose::Stream | Purpose::Detour => &peer.calls,
    }
}

/// Returns the peer's link, and starts its task on first use.
pub(super) fn start<'a>(local: &Arc<Local>, peer: &'a Arc<Peer>, purpose: Purpose) -> &'a Link {
    let link = select_link(peer, purpose);
    if !link.started.swap(true, Ordering::Relaxed) {
        let running = Box::pin(run(Arc::clone(local), Arc::clone(peer), purpose));
        local.runtime.spawn(peer.closed.clone().run_until_cancelled_owned(running));
        if purpose == Purpose::Calls {
            let routing = maintain_route(Arc::clone(local), Arc::clone(peer));
            local.runtime.spawn(peer.closed.clone().run_until_cancelled_owned(routing));
        }
    }
    link
}

async fn run(local: Arc<Local>, peer: Arc<Peer>, purpose: Purpose) {
    let (link, node) = (select_link(&peer, purpose), peer.id);
    loop {
        link.queue.wait().await;
        let greeted = peer.greeted.notified();
        let dialled = dial(&local, &peer, purpose, "", Bytes::new()).await;
        link.set_down(dialled.is_err());
        log_change(&peer, dialled.as_ref().err());
        match dialled {
            Ok(stream) => {
                let (mut reader, writer) = tokio::io::split(stream);
                let e = tokio::select! {
                    e = link.queue.write_to(writer, None) => e,
                    e = link.read_responses(&mut reader) => e,
                };
                debug!(%node, ?purpose, "lost a connection to a peer: {e}");
                link.fail(&connection_failure(format!("lost the connection to node {node}: {e}")));
            }
            Err(e) => {
                let pause = if e.code() == SqlState::CONNECTION_FAILURE { RETRY_PAUSE } else { REFUSAL_PAUSE };
                link.fail(&e.refusal());
                tokio::select! {
                    () = tokio::time::sleep(pause) => {}
                    () = greeted => {}
                }
            }
        }
    }
}

/// Logs when a peer becomes unreachable, or reachable again, but not each attempt.
fn log_change(peer: &Peer, error: Option<&Error>) {
    let code = error.map(Error::code);
    if std::mem::replace(&mut *peer.problem.lock(), code) == code {
        return;
    }
    match error {
        Some(e) => warn!(node = %peer.id, detail = e.get_detail(), hint = e.get_hint(), "{e}"),
        None => info!(node = %peer.id, "connected to the peer"),
    }
}

/// Connects to a peer and exchanges greetings.
pub(super) async fn dial(
    local: &Local,
    peer: &Arc<Peer>,
    purpose: Purpose,
    service: &str,
    header: Bytes,
) -> Result<PeerStream> {
    let hello =
        Hello { purpose: purpose.into(), service: service.to_owned(), header, ..local.greeting.to_hello(peer.id) };
    let (route, (stream, reply)) = loop {
        let route = peer.outbound.lock().clone();
        let greeting = Box::pin(greet_peer(local, peer, route.via, hello.clone()));
        match route.closed.run_until_cancelled(greeting).await {
            Some(greeted) => break (route, greeted?),
            // The service of a stream may have started already.
            None if purpose == Purpose::Stream || peer.closed.is_cancelled() => return Err(connection_closed(peer.id)),
            None => {}
        }
    };
    (local.admit)(&local.greeting.check(&reply)?)?;
    Ok(PeerStream::new(stream, Arc::clone(peer), &route))
}

/// Returns the connection and the other side's first frame, unless that is a refusal.
pub(super) async fn exchange_hellos(
    tls: &Tls,
    address: &str,
    hello: &Hello,
) -> Result<(Box<TlsStream<TcpStream>>, Hello)> {
    greet_over(tls, connect_to(address).await?, address, hello).await
}

/// As [`exchange_hellos`], over a socket that leads to `address`.
pub(super) async fn greet_over(
    tls: &Tls,
    socket: TcpStream,
    address: &str,
    hello: &Hello,
) -> Result<(Box<TlsStream<TcpStream>>, Hello)> {
    let handshake = async {
        socket.set_nodelay(true)?;
        detect_loss(&socket, hello.purpose())?;
        let mut stream = Box::new(tls.connect(socket).await?);
        write_frame(&mut stream, &hello.encode_to_vec()).await?;
        let reply = read_frame(&mut stream, ENVELOPE_BYTES).await?.ok_or(io::ErrorKind::UnexpectedEof)?;
        Ok((stream, Hello::decode(reply)?))
    };
    let (stream, mut reply) =
        limit_wait(Some(HANDSHAKE_TIMEOUT), Box::pin(handshake)).await.map_err(|e| describe_failure(address, &e))?;
    match reply.refusal.take() {
        Some(refusal) => Err(refusal.into()),
        None => Ok((stream, reply)),
    }
}

fn describe_failure(address: &str, e: &io::Error) -> Error {
    match is_wrong_key(e) {
        true => wrong_key(address),
        false => connection_failure(format!("could not connect to the node at {address}: {e}"))
            .hint("Check that the node is running, and that the address is its peer port."),
    }
}

pub(super) async fn connect_to(address: &str) -> Result<TcpStream> {
    connect(address).await.map_err(|e| describe_failure(address, &e).refusal())
}

async fn connect(address: &str) -> io::Result<TcpStream> {
    let mut failure = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
    for address in limit_wait(Some(LOOKUP_TIMEOUT), tokio::net::lookup_host(address)).await? {
        match limit_wait(Some(CONNECT_TIMEOUT), TcpStream::connect(address)).await {
            Ok(socket) => return Ok(socket),
            Err(e) => failure = e,
        }
    }
    Err(failure)
}

/// Asks the node at this address who it is, as a node without an id.
///
/// # Errors
/// As for [`Peers::call`](super::Peers::call).
#[boxed]
pub async fn greet_member(key: &[u8; 32], address: &str, greeting: Greeting) -> Result<Greeting> {
    Ok(greet_without_id(key, address, greeting).await?.1)
}

async fn greet_without_id(
    key: &[u8; 32],
    address: &str,
    greeting: Greeting,
) -> Result<(Box<TlsStream<TcpStream>>, Greeting)> {
    let greeting = Greeting { cluster: String::new(), node: JOINING, ..greeting };
    let hello = Hello { purpose: Purpose::Calls.into(), ..greeting.to_hello(JOINING) };
    let (stream, reply) = exchange_hellos(&Tls::new(key)?, address, &hello).await?;
    if NodeId(reply.node).is_compute() {
        return Err(
            connection_failure(format!("the node at {address} is a compute node")).hint("Join through a member.")
        );
    }
    Ok((stream, greeting.check(&reply)?))
}

/// Calls the service `join` of the node at this address, as a node without an id.
///
/// # Errors
/// As for [`Peers::call`](super::Peers::call), but it waits 30 s.
#[boxed]
pub async fn call_to_join(key: &[u8; 32], address: &str, greeting: Greeting, request: Bytes) -> Result<Bytes> {
    let (mut stream, _) = greet_without_id(key, address, greeting).await?;
    let calling = async {
        let request = Request { id: 1, service: JOIN_SERVICE.to_owned(), body: request };
        write_frame(&mut stream, &request.encode_to_vec()).await?;
        read_response(&mut stream).await
    };
    let response = limit_wait(Some(JOIN_TIMEOUT), calling).await;
    response
        .map_err(|e| connection_failure(format!("lost the connection to the node at {address}: {e}")))?
        .into_result()
}
