//! An authenticated connection to a peer, and the options of its socket.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio_rustls::TlsStream;
use tokio_util::sync::WaitForCancellationFutureOwned;

use super::Peer;
use super::detour::Route;
use super::message::Purpose;

/// A connection to a peer. Flush after writing: TLS buffers.
///
/// As with TCP, reading returns 0 bytes when the peer closes or dies, so a transfer needs its own end mark. A stream has no
/// timeout, because its reader may be slow; watch [`Peers::silence`](super::Peers::silence). It fails once the node is forgotten,
/// or is reached by another route.
pub struct PeerStream {
    tls: Box<TlsStream<TcpStream>>,
    peer: Arc<Peer>,
    /// One for each direction, because each holds a waker.
    read_closed: Pin<Box<WaitForCancellationFutureOwned>>,
    write_closed: Pin<Box<WaitForCancellationFutureOwned>>,
}

impl PeerStream {
    pub(super) fn new(tls: Box<TlsStream<TcpStream>>, peer: Arc<Peer>, route: &Route) -> PeerStream {
        peer.record_contact();
        let closed = || Box::pin(route.closed.clone().cancelled_owned());
        PeerStream { tls, read_closed: closed(), write_closed: closed(), peer }
    }

    /// Registers the socket with another runtime, so that its traffic no longer wakes the replication thread.
    pub(super) fn move_to(&mut self, runtime: &Handle) -> io::Result<()> {
        let (socket, _) = self.tls.get_mut();
        let duplicate = SockRef::from(&*socket).try_clone()?;
        let _entered = runtime.enter();
        *socket = TcpStream::from_std(duplicate.into())?;
        Ok(())
    }
}

impl std::fmt::Debug for PeerStream {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "PeerStream({})", self.peer.id)
    }
}

fn check_open(closed: &mut Pin<Box<WaitForCancellationFutureOwned>>, cx: &mut Context<'_>) -> io::Result<()> {
    match closed.as_mut().poll(cx) {
        Poll::Ready(()) => Err(io::Error::new(io::ErrorKind::ConnectionAborted, "the connection was closed")),
        Poll::Pending => Ok(()),
    }
}

impl AsyncRead for PeerStream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        check_open(&mut self.read_closed, cx)?;
        let before = buf.filled().len();
        match ready!(Pin::new(&mut self.tls).poll_read(cx, buf)) {
            // The peer closed without TLS's close_notify.
            Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => {}
            read => read?,
        }
        if buf.filled().len() > before {
            self.peer.record_contact();
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for PeerStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        check_open(&mut self.write_closed, cx)?;
        Pin::new(&mut self.tls).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        check_open(&mut self.write_closed, cx)?;
        Pin::new(&mut self.tls).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        check_open(&mut self.write_closed, cx)?;
        Pin::new(&mut self.tls).poll_shutdown(cx)
    }
}

/// Makes the kernel notice a peer that vanished.
pub(super) fn detect_loss(socket: &TcpStream, purpose: Purpose) -> io::Result<()> {
    let socket = SockRef::from(socket);
    let keepalive = TcpKeepalive::new().with_time(Duration::from_secs(10)).with_interval(Duration::from_secs(2));
    socket.set_tcp_keepalive(&keepalive)?;
    // Retransmissions back off, so after a partition a new connection works sooner than the old one. Streams are exempt,
    // because the timeout also ends a connection whose reader pauses.
    if !matches!(purpose, Purpose::Stream | Purpose::Detour) {
        #[cfg(target_os = "linux")]
        socket.set_tcp_user_timeout(Some(Duration::from_secs(2)))?;
    }
    Ok(())
}
