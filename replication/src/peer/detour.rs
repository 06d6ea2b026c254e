//! Reaches a peer through a third node while the direct link is broken.
//!
//! The third node only joins two sockets, so TLS and the greeting still run from end to end. Raft, relays and transfers therefore
//! need no rules for a network in which only some pairs of nodes are connected.

use std::sync::Arc;
use std::time::Duration;

use sightline_storage::cluster::NodeId;
use sightline_storage::error::{Result, SqlState};
use tokio::io::copy_bidirectional_with_sizes;
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use super::link::{connect_to, exchange_hellos, greet_over};
use super::message::{Hello, Purpose};
use super::stream::detect_loss;
use super::{Local, Peer, connection_failure};

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Each change of route ends the relayed sessions, so a link that comes and goes is not used.
const GOOD_PROBES_MIN: u32 = 8;
const BUFFER_BYTES: usize = 64 << 10;

/// The way that the connections of one direction take.
#[derive(Clone)]
pub(super) struct Route {
    /// None if it is direct.
    pub via: Option<NodeId>,
    /// Ends its connections. They would hang otherwise, since the peer does not fall silent.
    pub closed: CancellationToken,
}

impl Route {
    pub(super) fn new(via: Option<NodeId>, parent: &CancellationToken) -> Route {
        Route { via, closed: parent.child_token() }
    }

    /// Returns whether the route has changed.
    pub(super) fn switch(&mut self, via: Option<NodeId>, parent: &CancellationToken) -> bool {
        let is_new = self.via != via;
        if is_new {
            std::mem::replace(self, Route::new(via, parent)).closed.cancel();
        }
        is_new
    }
}

/// Chooses the route to a peer, until it is dropped.
pub(super) async fn maintain_route(local: Arc<Local>, peer: Arc<Peer>) {
    let mut good_probes = 0;
    for turn in (0..=usize::MAX).cycle() {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let is_failing = *peer.problem.lock() == Some(SqlState::CONNECTION_FAILURE);
        let is_direct = peer.outbound.lock().via.is_none();
        let via = if is_failing {
            match choose_third_node(&local, peer.id, turn) {
                // A peer that has just started is reachable both ways.
                Some(third) if probe(&local, &peer, Some(third)).await && !probe(&local, &peer, None).await => {
                    Some(third)
                }
                _ => None,
            }
        } else {
            good_probes = if !is_direct && probe(&local, &peer, None).await { good_probes + 1 } else { 0 };
            if good_probes < GOOD_PROBES_MIN {
                continue;
            }
            None
        };
        good_probes = 0;
        if peer.outbound.lock().switch(via, &peer.closed) {
            // The failure was that of the old route.
            *peer.problem.lock() = None;
            match via {
                Some(via) => {
                    warn!(node = %peer.id, %via, "the link to the peer is broken; connecting through another node")
                }
                None => info!(node = %peer.id, "connecting directly to the peer again"),
            }
        }
    }
}

/// The directly connected members take turns. A compute node may leave at any moment.
fn choose_third_node(local: &Local, target: NodeId, turn: usize) -> Option<NodeId> {
    let peers = local.peers.read();
    let is_usable = |peer: &&Arc<Peer>| {
        peer.id != target
            && !peer.id.is_compute()
            && peer.last_heard.lock().is_some()
            && peer.problem.lock().is_none()
            && peer.outbound.lock().via.is_none()
    };
    let usable = Vec::from_iter(peers.values().filter(is_usable).map(|peer| peer.id));
    usable.get(turn.checked_rem(usable.len())?).copied()
}

async fn probe(local: &Local, peer: &Peer, via: Option<NodeId>) -> bool {
    let hello = Hello { purpose: Purpose::Calls.into(), is_probe: true, ..local.greeting.to_hello(peer.id) };
    Box::pin(greet_peer(local, peer, via, hello)).await.is_ok()
}

/// Connects to a peer by a route. Returns the connection and the peer's first frame.
pub(super) async fn greet_peer(
    local: &Local,
    peer: &Peer,
    via: Option<NodeId>,
    hello: Hello,
) -> Result<(Box<TlsStream<TcpStream>>, Hello)> {
    let address = peer.address()?;
    let Some(via) = via else { return exchange_hellos(&local.tls, &address, &hello).await };
    let request = Hello { purpose: Purpose::Detour.into(), target: peer.id.0, ..local.greeting.to_hello(via) };
    let joined = async { exchange_hellos(&local.tls, &local.peer(via).address()?, &request).await };
    let (connection, _) = joined.await.map_err(|e| {
        connection_failure(format!("could not reach node {} through node {via}: {}", peer.id, e.message())).refusal()
    })?;
    greet_over(&local.tls, into_socket(*connection), &address, &Hello { via: Some(via.0), ..hello }).await
}

/// On the third node: connects to the peer that a detour asks for.
pub(super) async fn connect_onward(local: &Local, target: NodeId) -> Result<TcpStream> {
    let peer = local.peers.read().get(&target).cloned();
    let peer = peer.ok_or_else(|| connection_failure(format!("node {target} is not known")))?;
    let socket = connect_to(&peer.address()?).await?;
    socket.set_nodelay(true)?;
    Ok(socket)
}

/// On the third node: carries bytes until either side closes.
pub(super) async fn join_sockets(caller: Box<TlsStream<TcpStream>>, mut onward: TcpStream) {
    let mut caller = into_socket(*caller);
    let copying = async {
        [&caller, &onward].into_iter().try_for_each(|socket| detect_loss(socket, Purpose::Detour))?;
        copy_bidirectional_with_sizes(&mut caller, &mut onward, BUFFER_BYTES, BUFFER_BYTES).await
    };
    if let Err(e) = copying.await {
        debug!("a connection between two other nodes has ended: {e}");
    }
}

/// Nothing is left in the buffers of TLS, since neither side sends more until it has the other's first frame.
fn into_socket(connection: TlsStream<TcpStream>) -> TcpStream {
    match connection {
        TlsStream::Client(stream) => stream.into_inner().0,
        TlsStream::Server(stream) => stream.into_inner().0,
    }
}
