//! Carries a socket's messages to the tenant's home and back. Pings and back-pressure pass through, so the home treats a
//! relayed client like its own.

use std::sync::Arc;
use std::sync::atomic::{AtomicIsize, Ordering};

use axum::extract::ws::{CloseFrame, Message};
use bytes::{Buf, Bytes};
use futures::{FutureExt, SinkExt, StreamExt};
use sightline_replication::peer::{PeerStream, read_frame, write_frame};
use sightline_server_core::relay::{LAST_RESPONSE_TIMEOUT, Relay, RemoteHome, home_lost, response_lost};
use sightline_server_http::router::Shared;
use sightline_storage::error::{Error, SqlState};
use tokio::runtime::Handle;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::connection::Connection;
use crate::link::unresponsive;
use crate::login::Client;
use crate::protocol::{READY_PREFIX, Request, parse_request};
use crate::socket::Socket;
use crate::{OpenSocket, Sockets, shutdown};

const SERVICE: &str = "websocket";
/// The largest frame: one row of a query may be very wide.
const FRAME_BYTES_MAX: usize = 1 << 30;

/// Serves the sockets that other nodes relay.
pub fn start(shared: &Arc<Shared>, relay: &Arc<Relay>) {
    let (shared, watcher) = (Arc::clone(shared), Arc::clone(relay));
    relay.peers().serve_streams(SERVICE, Handle::current(), move |node, header, stream| {
        serve(Arc::clone(&shared), header, wrap_stream(stream, watcher.silence_token(node))).boxed()
    });
}

/// At the home. If it is not the home after all, it hangs up without a message, and the other node searches again.
async fn serve(shared: Arc<Shared>, header: Bytes, socket: Socket) {
    let (Ok(client), Some(relay)) = (serde_json::from_slice::<Client>(&header), shared.relay.get()) else { return };
    let Ok(_open) = OpenSocket::new(&shared) else { return };
    let opening = async {
        relay.admit(&client.tenant, client.wants_replica()).await?;
        Connection::open(&shared, &client).await
    };
    match Box::pin(opening).await {
        Ok(connection) => Box::pin(connection.serve(socket)).await,
        Err(e) if is_not_home(&e) => {}
        Err(e) => socket.close(Some(e)).await,
    }
}

pub(crate) fn is_not_home(error: &Error) -> bool {
    matches!(error.code(), SqlState::CANNOT_CONNECT_NOW | SqlState::ADMIN_SHUTDOWN)
}

/// The connection to a home that has replied to a login.
pub(crate) struct Tunnel {
    home: RemoteHome,
    socket: Socket,
    reply: Message,
}

impl Tunnel {
    /// Passes a login to the home; none if it can be repeated elsewhere.
    pub(crate) async fn open(relay: &Relay, home: RemoteHome, client: &Client) -> Option<Tunnel> {
        let header = serde_json::to_vec(client).expect("its maps have text keys");
        let stream = relay.open(&home, SERVICE, header.into()).await?;
        let mut socket = wrap_stream(stream, relay.silence_token(home.node));
        let reply = tokio::select! {
            reply = socket.input.next() => reply?.ok()?,
            () = relay.wait_for_loss(&home) => return None,
        };
        Some(Tunnel { home, socket, reply })
    }

    /// Copies messages until one side closes.
    pub(crate) async fn serve(self, shared: &Shared, relay: &Relay, mut client: Socket) {
        let Tunnel { home, socket: Socket { input: from_home, output: mut to_home }, reply } = self;
        let mut from_home = futures::stream::iter([Ok(reply)]).chain(from_home);
        // Queries without their `ready`, which may have committed.
        let pending = AtomicIsize::new(0);
        let explain = |idle: Error| Some(if pending.load(Ordering::Relaxed) > 0 { response_lost() } else { idle });
        let upstream = async {
            loop {
                let message = match client.input.next().await {
                    Some(Ok(Message::Close(_))) | None => return None,
                    Some(Ok(message)) => message,
                    Some(Err(e)) => return Some(e),
                };
                if matches!(&message, Message::Text(text) if matches!(parse_request(text), Ok(Request::Query(_)))) {
                    pending.fetch_add(1, Ordering::Relaxed);
                }
                // The other direction reports a lost home.
                let _sent = to_home.send(message).await;
            }
        };
        let downstream = async {
            while let Some(Ok(message)) = from_home.next().await {
                let is_last = matches!(message, Message::Close(_));
                if matches!(&message, Message::Text(text) if text.starts_with(READY_PREFIX)) {
                    pending.fetch_sub(1, Ordering::Relaxed);
                }
                match timeout(Sockets::of(shared).options().timeout, client.output.send(message)).await {
                    Ok(Ok(())) if !is_last => {}
                    Ok(_) => return None,
                    Err(_) => return Some(unresponsive()),
                }
            }
            explain(home_lost())
        };
        let lost = async {
            relay.wait_for_loss(&home).await;
            sleep(LAST_RESPONSE_TIMEOUT).await;
        };
        let reason = tokio::select! {
            reason = upstream => reason,
            reason = downstream => reason,
            () = lost => explain(home_lost()),
            () = Sockets::of(shared).stop.cancelled() => explain(shutdown()),
        };
        drop((from_home, to_home));
        client.close(reason).await;
    }
}

/// A stream between nodes as a socket. Its input ends when the other node falls `silent`.
fn wrap_stream(stream: PeerStream, silent: CancellationToken) -> Socket {
    let (reader, writer) = tokio::io::split(stream);
    let input = futures::stream::unfold(reader, |mut reader| async move {
        let frame = read_frame(&mut reader, FRAME_BYTES_MAX).await.ok()??;
        Some((Ok::<_, Error>(decode_message(frame)?), reader))
    });
    let output = futures::sink::unfold(writer, |mut writer, message: Message| async move {
        // The input ends too, after whatever the other node has sent last.
        let _broken = write_frame(&mut writer, &encode_message(&message)).await;
        Ok::<_, axum::Error>(writer)
    });
    Socket { input: input.fuse().take_until(silent.cancelled_owned()).boxed(), output: Box::pin(output) }
}

/// The opcode of RFC 6455, then the payload.
fn encode_message(message: &Message) -> Vec<u8> {
    match message {
        Message::Text(text) => [&[1][..], text.as_bytes()].concat(),
        Message::Binary(_) => vec![2],
        Message::Close(None) => vec![8],
        Message::Close(Some(frame)) => [&[8][..], &frame.code.to_be_bytes(), frame.reason.as_bytes()].concat(),
        Message::Ping(payload) => [&[9][..], &payload[..]].concat(),
        Message::Pong(payload) => [&[10][..], &payload[..]].concat(),
    }
}

fn decode_message(mut frame: Bytes) -> Option<Message> {
    Some(match frame.try_get_u8().ok()? {
        1 => Message::Text(frame.try_into().ok()?),
        2 => Message::Binary(frame),
        8 if frame.is_empty() => Message::Close(None),
        8 => Message::Close(Some(CloseFrame { code: frame.try_get_u16().ok()?, reason: frame.try_into().ok()? })),
        9 => Message::Ping(frame),
        10 => Message::Pong(frame),
        _ => return None,
    })
}
