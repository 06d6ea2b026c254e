//! Accepts HTTP and HTTPS on one port. The first byte of a connection shows which it is.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::connect_info::Connected;
use axum::serve::{IncomingStream, Listener};
use rustls::ServerConfig;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::either::Either;
use tracing::debug;

/// The first byte of a TLS handshake. No HTTP method begins with it.
const HANDSHAKE_RECORD: u8 = 0x16;

type Stream = Either<TcpStream, Box<TlsStream<TcpStream>>>;

/// The other end of a connection.
#[derive(Clone, Copy, Debug)]
pub struct Remote {
    pub address: SocketAddr,
    pub encrypted: bool,
}

impl Connected<IncomingStream<'_, HttpListener>> for Remote {
    fn connect_info(stream: IncomingStream<'_, HttpListener>) -> Remote {
        *stream.remote_addr()
    }
}

/// The acceptor, once there is one: a new node listens before it has created its certificate.
pub(crate) type PendingAcceptor = watch::Receiver<Option<TlsAcceptor>>;

pub struct HttpListener {
    socket: TcpListener,
    /// None if TLS is off.
    tls: Option<PendingAcceptor>,
    handshake_timeout: Duration,
    /// Whether TLS offers HTTP/2, which gRPC needs, instead of HTTP/1.1.
    is_grpc: bool,
    /// Each has its own task, so that a slow client delays no other.
    handshakes: JoinSet<Option<(Stream, Remote)>>,
}

impl HttpListener {
    pub fn new(socket: TcpListener, tls: Option<PendingAcceptor>, handshake_timeout: Duration) -> HttpListener {
        HttpListener { socket, tls, handshake_timeout, is_grpc: false, handshakes: JoinSet::new() }
    }

    pub fn for_grpc(self) -> HttpListener {
        HttpListener { is_grpc: true, ..self }
    }
}

impl Listener for HttpListener {
    type Io = Stream;
    type Addr = Remote;

    async fn accept(&mut self) -> (Stream, Remote) {
        loop {
            tokio::select! {
                (socket, address) = Listener::accept(&mut self.socket) => {
                    // Otherwise the end of a response waits for the acknowledgement of its start, or of TLS session tickets.
                    let _closed = socket.set_nodelay(true);
                    match self.tls.clone() {
                        Some(tls) => {
                            self.handshakes.spawn(negotiate(socket, address, tls, self.handshake_timeout, self.is_grpc));
                        }
                        None => return (Either::Left(socket), Remote { address, encrypted: false }),
                    }
                }
                Some(finished) = self.handshakes.join_next() => {
                    if let Ok(Some(connection)) = finished {
                        return connection;
                    }
                }
            }
        }
    }

    fn local_addr(&self) -> io::Result<Remote> {
        Ok(Remote { address: self.socket.local_addr()?, encrypted: false })
    }
}

async fn negotiate(
    socket: TcpStream,
    address: SocketAddr,
    mut tls: PendingAcceptor,
    limit: Duration,
    is_grpc: bool,
) -> Option<(Stream, Remote)> {
    let mut first = [0];
    // A connection that stays silent may be a pool's spare one, so it is not closed.
    if !matches!(timeout(limit, socket.peek(&mut first)).await, Ok(Ok(1))) || first != [HANDSHAKE_RECORD] {
        return Some((Either::Left(socket), Remote { address, encrypted: false }));
    }
    let handshake = async {
        let mut acceptor = tls.wait_for(Option::is_some).await.ok()?.clone()?;
        if is_grpc {
            let mut settings = ServerConfig::clone(acceptor.config());
            settings.alpn_protocols = vec![b"h2".to_vec()];
            acceptor = Arc::new(settings).into();
        }
        acceptor.accept(socket).await.inspect_err(|e| debug!(%address, "a TLS handshake failed: {e}")).ok()
    };
    let stream = timeout(limit, Box::pin(handshake)).await.ok()??;
    Some((Either::Right(Box::new(stream)), Remote { address, encrypted: true }))
}
