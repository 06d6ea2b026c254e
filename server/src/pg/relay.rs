//! Carries a client's connection to the home of its database, and keeps the protocol intact when that home is lost.
//!
//! The client's bytes pass unchanged. The home's pass as whole messages, so that an error can follow any of them. Counting
//! requests here would go wrong, since the home ignores some Sync and Query messages; instead the home reports with each
//! ReadyForQuery how many bytes it has consumed. Anything sent beyond that is an outstanding request.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{Buf, BufMut, Bytes};
use sightline_replication::peer::PeerStream;
use sightline_server_core::relay::{LAST_RESPONSE_TIMEOUT, Relay, RemoteHome, home_lost, response_lost};
use sightline_storage::error::{Error, Result, SqlState};
use tokio::io::{AsyncWriteExt, WriteHalf};
use tokio::sync::OwnedSemaphorePermit;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::connection::{FAREWELL_TIMEOUT, STOP_GRACE};
use super::error::{Severity, response, shutdown};
use super::wire::{Broken, Reader, Writer, framed};

/// The peer service of relayed connections.
pub(super) const SERVICE: &str = "pg";

// Kinds of messages from a home to its relay, which the protocol does not use.
/// Replaces ReadyForQuery: the transaction status, and the number of bytes consumed.
const READY: u8 = 1;
/// The session has ended with the FATAL error just sent.
pub(super) const TERMINATED: u8 = 2;
/// The session has ended because the client has left.
pub(super) const CLOSED: u8 = 3;

/// A larger message passes in pieces. If the home is lost within it, the client sees only the end of the connection.
const HELD_BYTES_MAX: usize = 1 << 20;

// Codes of the Authentication message.
const AUTHENTICATION_OK: u32 = 0;
const SASL_FINAL: u32 = 12;

/// What a relay sends first.
pub(super) struct Login {
    /// The client's address, by which the home decides on trust.
    pub peer: SocketAddr,
    /// The client has proved its password to an earlier home, which then moved. It cannot be asked twice.
    pub authenticated: bool,
    pub packet: Bytes,
}

impl Login {
    fn encode(&self) -> Bytes {
        [&[u8::from(self.authenticated)][..], self.peer.to_string().as_bytes(), &[0], &self.packet[..]].concat().into()
    }

    pub(super) fn decode(header: &Bytes) -> Option<Login> {
        let (authenticated, rest) = header.split_first()?;
        let end = rest.iter().position(|byte| *byte == 0)?;
        let peer = std::str::from_utf8(&rest[..end]).ok()?.parse().ok()?;
        let packet = header.slice(end + 2..);
        (packet.len() >= 4).then_some(Login { peer, authenticated: *authenticated == 1, packet })
    }
}

/// Appends a home's form of ReadyForQuery.
pub(super) fn write_ready(out: &mut Vec<u8>, status: u8, consumed: u64) {
    framed(out, READY, |out| {
        out.push(status);
        out.put_u64(consumed);
    });
}

/// How a login at another node ended.
pub(super) enum Attempt {
    Accepted(Box<Tunnel>),
    /// The home's error is in the client's buffer, or the client has left.
    Refused,
    /// The home is gone, and the client can still be offered another.
    Retry,
}

/// A relay's connection to a home.
pub(super) struct Tunnel {
    relay: Arc<Relay>,
    home: RemoteHome,
    from_home: Reader,
    to_home: WriteHalf<PeerStream>,
    /// Bytes that may have reached the home.
    sent: u64,
    _slot: OwnedSemaphorePermit,
}

/// Passes the authentication messages between client and home.
///
/// # Errors
/// 57P03 if the home is lost within the exchange; 53300; 08P01 for a wrong message from the client.
pub(super) async fn log_in(
    relay: &Arc<Relay>,
    home: RemoteHome,
    login: &mut Login,
    reader: &mut Reader,
    writer: &mut Writer,
) -> Result<Attempt> {
    let Some(stream) = relay.open(&home, SERVICE, login.encode()).await else { return Ok(Attempt::Retry) };
    let (from_home, mut to_home) = tokio::io::split(stream);
    let mut from_home = Reader::new(from_home, &[]);
    let (mut sent, mut challenged) = (0, false);
    loop {
        // Only the node that sent a challenge can check the proof, and it still does after a handover.
        let is_proving = challenged && !login.authenticated;
        let silent = relay.silence_token(home.node);
        let message = tokio::select! {
            biased;
            message = read_message(&mut from_home) => message,
            () = silent.cancelled() => None,
            () = relay.wait_for_loss(&home), if !is_proving => None,
        };
        let Some(message) = message.filter(|message| !is_home_gone(message)) else {
            if is_proving {
                let message = "the leader of the database changed during authentication";
                return Err(Error::new(SqlState::CANNOT_CONNECT_NOW, message).hint("Connect again, to any node."));
            }
            return Ok(Attempt::Retry);
        };
        let code = (message[0] == b'R').then(|| (&message[5..]).try_get_u32().ok()).flatten();
        // Only now, so that strangers cannot use up the slots.
        let slot = (code == Some(AUTHENTICATION_OK)).then(|| relay.take_slot()).transpose()?;
        writer.buffer.extend_from_slice(&message);
        if let Some(_slot) = slot {
            let tunnel = Tunnel { relay: Arc::clone(relay), home, from_home, to_home, sent, _slot };
            return Ok(Attempt::Accepted(Box::new(tunnel)));
        }
        match code {
            None => return Ok(Attempt::Refused),
            Some(SASL_FINAL) => login.authenticated = true,
            Some(_) => {
                challenged = true;
                writer.flush().await?;
                let proof = match reader.password_message().await {
                    Ok(Some(proof)) => proof,
                    Ok(None) | Err(Broken::Io(_)) => return Ok(Attempt::Refused),
                    Err(Broken::Protocol(e)) => return Err(e),
                };
                let mut message = Vec::new();
                framed(&mut message, b'p', |out| out.extend_from_slice(&proof));
                sent += message.len() as u64;
                // After a failure the next read ends too.
                drop(send(&mut to_home, &message).await);
            }
        }
    }
}

/// The size of the message that begins here, with its kind and length.
fn message_size(bytes: &[u8]) -> Option<usize> {
    Some(1 + (bytes.get(1..5)?.get_u32() as usize).max(4))
}

async fn read_message(from_home: &mut Reader) -> Option<Vec<u8>> {
    loop {
        let pending = from_home.pending();
        if let Some(message) = message_size(pending).and_then(|size| pending.get(..size)).map(<[u8]>::to_vec) {
            from_home.consume(message.len());
            return Some(message);
        }
        if !from_home.receive().await {
            return None;
        }
    }
}

/// Whether this is an ErrorResponse with 57P03 or 57P01.
fn is_home_gone(message: &[u8]) -> bool {
    message[0] == b'E' && message[5..].split(|byte| *byte == 0).any(|field| matches!(field, b"C57P03" | b"C57P01"))
}

async fn send(to_home: &mut WriteHalf<PeerStream>, bytes: &[u8]) -> io::Result<()> {
    to_home.write_all(bytes).await?;
    to_home.flush().await
}

impl Tunnel {
    /// Copies bytes in both directions until the session ends.
    pub(super) async fn run(mut self: Box<Self>, mut reader: Reader, mut writer: Writer, stop: CancellationToken) {
        let Tunnel { relay, home, from_home, to_home, sent, _slot } = &mut *self;
        let sent = AtomicU64::new(*sent);
        // No further request is passed on. The home sees the client leave, so it ends the session and reports the result.
        let closing = CancellationToken::new();
        writer.ended = closing.clone();
        let watching = async {
            let grace_over = async {
                stop.cancelled().await;
                tokio::time::sleep(STOP_GRACE).await;
            };
            tokio::select! {
                () = relay.wait_for_loss(home) => closing.cancel(),
                () = grace_over => closing.cancel(),
            }
        };
        let requests = async {
            let copying = async {
                while !reader.pending().is_empty() || reader.receive().await {
                    let bytes = reader.pending().len();
                    sent.fetch_add(bytes as u64, Ordering::Relaxed);
                    if send(to_home, reader.pending()).await.is_err() {
                        break;
                    }
                    reader.consume(bytes);
                }
            };
            tokio::select! {
                biased;
                () = closing.cancelled() => {}
                () = copying => {}
            }
            drop(to_home.shutdown().await);
        };
        let others = async {
            tokio::join!(watching, requests);
            std::future::pending().await
        };
        let ended = tokio::select! {
            ended = copy_responses(from_home, &mut writer, &sent, &stop, &closing) => ended,
            never = others => never,
        };
        // The home releases the session while the client reads.
        drop(self);
        let farewell = async {
            if let Some(error) = ended? {
                debug!(code = error.code().as_str(), "relayed connection ended: {}", error.message());
                writer.message(&response(&error, Severity::Fatal))?;
            }
            tokio::time::timeout(FAREWELL_TIMEOUT, writer.flush()).await?
        };
        if let Err(e) = farewell.await {
            debug!("relayed connection lost: {e}");
        }
        writer.close().await;
    }
}

/// Passes the home's messages on, and returns the error with which the relay must end the session, if any.
async fn copy_responses(
    from_home: &mut Reader,
    writer: &mut Writer,
    sent: &AtomicU64,
    stop: &CancellationToken,
    closing: &CancellationToken,
) -> io::Result<Option<Error>> {
    let mut responses = Responses::default();
    let mut leaving = false;
    let mut left = pin!(async {
        tokio::select! {
            () = stop.cancelled() => {}
            () = closing.cancelled() => {}
        }
    });
    let mut given_up = pin!(async {
        closing.cancelled().await;
        tokio::time::sleep(LAST_RESPONSE_TIMEOUT).await;
    });
    let is_idle = |responses: &Responses| responses.consumed == sent.load(Ordering::Relaxed);
    loop {
        let passed = responses.pass(from_home.pending(), &mut writer.buffer);
        from_home.consume(passed);
        match responses.end {
            Some(CLOSED) if closing.is_cancelled() => break,
            Some(_) => return writer.flush().await.map(|()| None),
            None if leaving && is_idle(&responses) && responses.unfinished == 0 => break,
            None => {}
        }
        if !writer.is_empty() {
            writer.flush().await?;
        }
        tokio::select! {
            biased;
            () = &mut left, if !leaving => leaving = true,
            received = from_home.receive() => if !received { break },
            () = &mut given_up => break,
        }
    }
    Ok(match is_idle(&responses) {
        _ if responses.unfinished > 0 => None,
        true if stop.is_cancelled() => Some(shutdown()),
        true => Some(home_lost()),
        false => Some(response_lost()),
    })
}

/// The position in a home's messages.
#[derive(Default)]
struct Responses {
    /// Bytes of the client that the home had consumed at its last ReadyForQuery.
    consumed: u64,
    /// Bytes still to come of a message that passes in pieces.
    unfinished: usize,
    /// [`TERMINATED`] or [`CLOSED`].
    end: Option<u8>,
}

impl Responses {
    /// Appends what the client may see to `out`, and returns how much of `input` is used.
    fn pass(&mut self, input: &[u8], out: &mut Vec<u8>) -> usize {
        let mut rest = input;
        loop {
            let (piece, after) = rest.split_at(self.unfinished.min(rest.len()));
            out.extend_from_slice(piece);
            self.unfinished -= piece.len();
            rest = after;
            let Some(size) = message_size(rest) else { break };
            if size > HELD_BYTES_MAX {
                self.unfinished = size;
                continue;
            }
            let Some((message, after)) = rest.split_at_checked(size) else { break };
            rest = after;
            match message {
                [READY, _, _, _, _, status, consumed @ ..] if consumed.len() == 8 => {
                    self.consumed = (&consumed[..]).get_u64();
                    framed(out, b'Z', |out| out.push(*status));
                }
                [kind @ (TERMINATED | CLOSED), ..] => self.end = Some(*kind),
                _ => out.extend_from_slice(message),
            }
        }
        input.len() - rest.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_messages_pass_wherever_the_input_is_cut() {
        let mut input = b"C\0\0\0\x06x\0".to_vec();
        write_ready(&mut input, b'T', 77);
        input.extend([TERMINATED, 0, 0, 0, 4]);
        let expected = b"C\0\0\0\x06x\0Z\0\0\0\x05T";
        for cut in 0..=input.len() {
            let (mut responses, mut out) = (Responses::default(), Vec::new());
            let used = responses.pass(&input[..cut], &mut out);
            assert!([0, 7, 13].contains(&out.len()), "{cut}");
            assert_eq!(responses.consumed == 77, out.len() == 13, "{cut}");
            assert_eq!(responses.pass(&input[used..], &mut out), input.len() - used);
            assert_eq!((&out[..], responses.end), (&expected[..], Some(TERMINATED)));
        }
    }

    #[test]
    fn a_large_message_passes_in_pieces() {
        let mut input = Vec::new();
        framed(&mut input, b'D', |out| out.put_bytes(READY, HELD_BYTES_MAX));
        let (mut responses, mut out) = (Responses::default(), Vec::new());
        for piece in input.chunks(100_000) {
            assert_eq!(responses.pass(piece, &mut out), piece.len());
            assert_eq!(responses.unfinished, input.len() - out.len());
        }
        assert!(out == input);
    }
}
