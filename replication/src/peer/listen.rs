//! The accepting side: bounded handshakes, then lanes, calls and streams.

use std::collections::{HashMap, VecDeque};
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use prost::Message;
use sightline_storage::cluster::NodeId;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};
use tokio_rustls::TlsStream;
use tracing::{debug, warn};

use super::detour::{connect_onward, join_sockets};
use super::frame::{read_frame, write_frame};
use super::greeting::wrong_key;
use super::message::{ENVELOPE_BYTES, Failure, Hello, Purpose, Request, Response};
use super::queue::Queue;
use super::stream::detect_loss;
use super::tls::is_wrong_key;
use super::{CALL_BYTES_MAX, Greeting, HEADER_BYTES_MAX, JOINING, Local, MESSAGE_BYTES_MAX, PeerStream, check_size};

/// Beyond this the oldest handshake is dropped, so that idle strangers cannot lock peers out. rustls bounds the size of each.
pub(super) const HANDSHAKES_MAX: usize = 256;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
const PING_INTERVAL: Duration = Duration::from_millis(500);
/// The pause after `accept` fails, usually for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// How long the same refusal of the same host is not logged again.
const LOG_PAUSE: Duration = Duration::from_secs(600);
const LOGGED_MAX: usize = 64;

type Connection = Box<TlsStream<TcpStream>>;

/// Accepts connections until it is dropped.
pub(super) async fn accept_all(local: Arc<Local>, listener: TcpListener) {
    let mut handshakes = JoinSet::new();
    let mut oldest_first = VecDeque::<AbortHandle>::new();
    let mut log = RefusalLog::default();
    loop {
        tokio::select! {
            Some(ended) = handshakes.join_next() => {
                if let Ok(Some((host, refusal))) = ended {
                    log.record(host, &refusal);
                }
            }
            accepted = listener.accept() => match accepted {
                Ok((socket, from)) => {
                    oldest_first.retain(|handshake| !handshake.is_finished());
                    if oldest_first.len() >= HANDSHAKES_MAX && let Some(oldest) = oldest_first.pop_front() {
                        oldest.abort();
                    }
                    oldest_first.push_back(handshakes.spawn(accept(Arc::clone(&local), socket, from.ip())));
                }
                Err(e) => {
                    log.record(IpAddr::from([0; 4]), &e.into());
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            },
        }
    }
}

/// Runs one handshake, and returns a refusal that is worth logging.
async fn accept(local: Arc<Local>, socket: TcpStream, host: IpAddr) -> Option<(IpAddr, Error)> {
    match tokio::time::timeout(HANDSHAKE_TIMEOUT, Box::pin(greet(local, socket))).await {
        Ok(Ok(refusal)) => return refusal.map(|refusal| (host, refusal)),
        Ok(Err(e)) if is_wrong_key(&e) => return Some((host, wrong_key(&host.to_string()))),
        Ok(Err(e)) => debug!(%host, "a handshake on the peer port failed: {e}"),
        Err(_) => debug!(%host, "a handshake on the peer port timed out"),
    }
    None
}

/// Exchanges greetings and starts the connection's task, or returns why it was refused.
async fn greet(local: Arc<Local>, socket: TcpStream) -> io::Result<Option<Error>> {
    socket.set_nodelay(true)?;
    let mut connection = Box::new(local.tls.accept(socket).await?);
    let hello = read_frame(&mut connection, HEADER_BYTES_MAX + ENVELOPE_BYTES).await?;
    let hello = Hello::decode(hello.ok_or(io::ErrorKind::UnexpectedEof)?)?;
    let checked = check(&local, &hello);
    let onward = match checked.is_ok() && hello.purpose() == Purpose::Detour {
        true => Some(connect_onward(&local, NodeId(hello.target)).await),
        false => None,
    };
    let refusal = checked.as_ref().err().or_else(|| onward.as_ref()?.as_ref().err()).map(Failure::from);
    let reply = Hello { refusal, ..local.greeting.to_hello(NodeId(hello.node)) };
    write_frame(&mut connection, &reply.encode_to_vec()).await?;
    match (checked, onward) {
        (Err(refusal), _) => return Ok(Some(refusal)),
        (Ok(greeting), None) if !hello.is_probe => serve(local, connection, &greeting, hello)?,
        (Ok(greeting), Some(Ok(onward))) => {
            tokio::spawn(
                local.peer(greeting.node).closed.clone().run_until_cancelled_owned(join_sockets(connection, onward)),
            );
        }
        (Ok(_), _) => {}
    }
    Ok(None)
}

fn check(local: &Local, hello: &Hello) -> Result<Greeting> {
    if hello.to != JOINING.0 && hello.cluster != local.greeting.cluster && !NodeId(hello.node).is_compute() {
        *local.foreign_call.lock() = Some((hello.address.clone(), Instant::now()));
    }
    let greeting = local.greeting.check(hello)?;
    (local.admit)(&greeting)?;
    match Purpose::try_from(hello.purpose) {
        Ok(Purpose::Calls) => Ok(greeting),
        Ok(Purpose::Stream) if !local.streams.read().contains_key(hello.service.as_str()) => {
            Err(local.unknown_service(&hello.service))
        }
        Ok(_) if greeting.node != JOINING => Ok(greeting),
        _ => {
            let message = format!("the node at {} asked for an unsupported kind of connection", greeting.address);
            Err(Error::new(SqlState::PROTOCOL_VIOLATION, message))
        }
    }
}

fn serve(local: Arc<Local>, connection: Connection, greeting: &Greeting, hello: Hello) -> io::Result<()> {
    let (from, purpose) = (greeting.node, hello.purpose());
    detect_loss(connection.get_ref().0, purpose)?;
    if from == JOINING {
        tokio::spawn(local.stop.clone().run_until_cancelled_owned(serve_frames(local, connection, from, purpose)));
        return Ok(());
    }
    let peer = local.peer(from);
    peer.record_greeting(greeting);
    let mut route = peer.inbound.lock();
    route.switch(hello.via.map(NodeId), &peer.closed);
    let mut stream = PeerStream::new(connection, Arc::clone(&peer), &route);
    drop(route);
    if purpose != Purpose::Stream {
        tokio::spawn(serve_frames(local, stream, from, purpose));
        return Ok(());
    }
    let service = local.streams.read().get(hello.service.as_str()).cloned();
    if let Some((runtime, handler)) = service {
        stream.move_to(&runtime)?;
        runtime.spawn(async move { handler(from, hello.header, stream).await });
    }
    Ok(())
}

/// Serves a lane or calls until the connection ends.
async fn serve_frames(
    local: Arc<Local>,
    stream: impl AsyncRead + AsyncWrite + Send + 'static,
    from: NodeId,
    purpose: Purpose,
) {
    let (mut reader, writer) = tokio::io::split(stream);
    let responses = Arc::new(Queue::new(4 * CALL_BYTES_MAX));
    let reading = async {
        while let Some(frame) = read_frame(&mut reader, MESSAGE_BYTES_MAX).await? {
            match purpose {
                Purpose::Calls => start_call(&local, from, Request::decode(frame)?, Arc::clone(&responses)),
                _ => (local.deliver)(from, frame),
            }
        }
        Ok(())
    };
    let ended = tokio::select! {
        read = reading => read,
        e = responses.write_to(writer, Some(PING_INTERVAL)) => Err(e),
    };
    if let Err(e) = ended {
        debug!(node = %from, ?purpose, "lost a connection from a peer: {e}");
    }
}

fn start_call(local: &Local, from: NodeId, request: Request, responses: Arc<Queue>) {
    let (id, running) = (request.id, local.run_call(from, &request.service, request.body));
    tokio::spawn(async move {
        let check = |body: Bytes| check_size("response", body.len(), CALL_BYTES_MAX).map(|()| body);
        // If the queue is full the caller does not read, and its call times out.
        responses.push(Response::new(id, running.await.and_then(check)).encode_to_vec().into());
    });
}

/// When each refusal was last logged. A refused node retries several times a second.
#[derive(Default)]
struct RefusalLog(HashMap<(IpAddr, String), Instant>);

impl RefusalLog {
    fn record(&mut self, host: IpAddr, refusal: &Error) {
        self.0.retain(|_, logged| logged.elapsed() < LOG_PAUSE);
        let key = (host, refusal.message().to_owned());
        if self.0.len() < LOGGED_MAX && !self.0.contains_key(&key) {
            self.0.insert(key, Instant::now());
            warn!(%host, detail = refusal.get_detail(), hint = refusal.get_hint(), "refused a peer: {refusal}");
        }
    }
}
