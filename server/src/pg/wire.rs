//! The two halves of a connection: messages in, and a bounded buffer of messages out.

use std::io;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use pgwire::messages::Message;
use sightline_sql::encoding::Encoding;
use sightline_storage::error::{Error, SqlState};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio_util::sync::CancellationToken;

use super::message::length_max;

/// Bytes of answers that are collected before the socket is awaited. With the kernel's buffers it is all that a slow
/// client makes us hold.
const OUT_BYTES: usize = 64 * 1024;
/// How far ahead a client that pipelines is read while a statement runs.
const AHEAD_BYTES: usize = 64 * 1024;
/// The most a read asks for at once, …
const READ_BYTES_MAX: usize = 256 * 1024;
/// … and the least: an idle client costs no more.
const READ_BYTES_MIN: usize = 4096;
/// How long a client has to read when its session is ended.
const LAST_WORDS_TIMEOUT: Duration = Duration::from_secs(1);
/// The most bytes of a packet before login.
const STARTUP_MAX: usize = 10_000;

/// Why a connection cannot go on.
#[derive(Debug)]
pub(super) enum Broken {
    Io(io::Error),
    /// The client breaks the protocol; it is told and left.
    Protocol(Error),
}

impl From<io::Error> for Broken {
    fn from(e: io::Error) -> Broken {
        Broken::Io(e)
    }
}

/// What the client sends.
pub(super) struct Reader {
    socket: Box<dyn AsyncRead + Send + Unpin>,
    buffer: BytesMut,
    /// What the next read asks for: more while the client sends more than that.
    room: usize,
    /// The most that a read asked for since the buffer was made.
    largest: usize,
    /// How many reads have returned bytes.
    pub reads: u64,
    received: u64,
}

impl Reader {
    /// Reads from a socket, encrypted or not, of which `first` was read before.
    pub(super) fn new(socket: impl AsyncRead + Send + Unpin + 'static, first: &[u8]) -> Reader {
        let (buffer, received) = (BytesMut::from(first), first.len() as u64);
        Reader { socket: Box::new(socket), buffer, room: READ_BYTES_MIN, largest: 0, reads: 0, received }
    }

    /// Waits for more bytes; false at the end. Safe to drop at any time.
    async fn fill(&mut self, wanted: usize) -> io::Result<bool> {
        let wanted = wanted.clamp(self.room, READ_BYTES_MAX);
        if self.buffer.is_empty() && wanted == READ_BYTES_MIN && self.largest > READ_BYTES_MIN {
            // What a load has needed is not kept by who says little.
            (self.buffer, self.largest) = (BytesMut::new(), 0);
        }
        self.largest = self.largest.max(wanted);
        self.buffer.reserve(wanted);
        let free = self.buffer.capacity() - self.buffer.len();
        let read = self.socket.read_buf(&mut self.buffer).await?;
        self.room = if read == free { (2 * free).min(READ_BYTES_MAX) } else { READ_BYTES_MIN.max(self.room / 2) };
        self.reads += u64::from(read > 0);
        self.received += read as u64;
        Ok(read > 0)
    }

    /// Waits for more bytes; false at the end or after an error. Safe to drop at any time.
    pub(super) async fn receive(&mut self) -> bool {
        matches!(self.fill(0).await, Ok(true))
    }

    /// The bytes that have arrived and are not consumed.
    pub(super) fn pending(&self) -> &[u8] {
        &self.buffer
    }

    /// Consumes the first of the [`pending`](Reader::pending) bytes.
    pub(super) fn consume(&mut self, bytes: usize) {
        self.buffer.advance(bytes);
    }

    /// How many bytes have been consumed in all.
    pub(super) fn consumed(&self) -> u64 {
        self.received - self.buffer.len() as u64
    }

    /// The next message's kind and body, or none when the client has left. Safe to drop at any time.
    ///
    /// # Errors
    /// 08P01 for an unknown kind or an impossible length.
    pub(super) async fn message(&mut self) -> Result<Option<(u8, Bytes)>, Broken> {
        loop {
            if let Some(message) = self.arrived()? {
                return Ok(Some(message));
            }
            let missing = self.header()?.map_or(0, |(_, length)| length + 1 - self.buffer.len());
            if !self.fill(missing).await? {
                return Ok(None);
            }
        }
    }

    /// The next message, if all of it has come.
    ///
    /// # Errors
    /// As for [`message`](Reader::message).
    pub(super) fn arrived(&mut self) -> Result<Option<(u8, Bytes)>, Broken> {
        let Some((kind, length)) = self.header()?.filter(|(_, length)| self.buffer.len() > *length) else {
            return Ok(None);
        };
        self.buffer.advance(5);
        Ok(Some((kind, self.buffer.split_to(length - 4).freeze())))
    }

    /// The kind and length field of the message at the front, if they have come.
    fn header(&self) -> Result<Option<(u8, usize)>, Broken> {
        let broken = |message: String| Broken::Protocol(Error::new(SqlState::PROTOCOL_VIOLATION, message));
        let Some(kind) = self.buffer.first().copied() else { return Ok(None) };
        let Some(most) = length_max(kind) else {
            return Err(broken(format!("invalid frontend message type {kind}")));
        };
        let Some(length) = self.buffer.get(1..5) else { return Ok(None) };
        let length = u32::from_be_bytes([length[0], length[1], length[2], length[3]]) as usize;
        if !(4..=most).contains(&length) {
            return Err(broken("invalid message length".into()));
        }
        Ok(Some((kind, length)))
    }

    /// Whether a message of this kind has already come as the next.
    pub(super) fn next_is(&self, kind: u8) -> bool {
        self.buffer.first() == Some(&kind)
    }

    /// What a client answers to a demand for a password; none if it left.
    ///
    /// # Errors
    /// 08P01 for any other message, and for one that is too long.
    pub(super) async fn password_message(&mut self) -> Result<Option<Bytes>, Broken> {
        let broken = |message: String| Broken::Protocol(Error::new(SqlState::PROTOCOL_VIOLATION, message));
        loop {
            if let Some(kind) = self.buffer.first().filter(|kind| **kind != b'p') {
                return Err(broken(format!("expected password response, got message type {kind}")));
            }
            if let Some(head) = self.buffer.get(1..5) {
                let length = u32::from_be_bytes([head[0], head[1], head[2], head[3]]) as usize;
                if !(4..=STARTUP_MAX).contains(&length) {
                    return Err(broken("invalid message length".to_string()));
                }
                if self.buffer.len() > length {
                    self.buffer.advance(5);
                    return Ok(Some(self.buffer.split_to(length - 4).freeze()));
                }
            }
            if !self.fill(0).await? {
                return Ok(None);
            }
        }
    }

    /// A packet of before login, without its length; none if the client left or sent what is no such packet.
    pub(super) async fn startup_packet(&mut self) -> io::Result<Option<Bytes>> {
        loop {
            if let Some(head) = self.buffer.get(..4) {
                let length = u32::from_be_bytes([head[0], head[1], head[2], head[3]]) as usize;
                if !(8..=STARTUP_MAX).contains(&length) {
                    return Ok(None);
                }
                if self.buffer.len() >= length {
                    self.buffer.advance(4);
                    return Ok(Some(self.buffer.split_to(length - 4).freeze()));
                }
            }
            if !self.fill(0).await? {
                return Ok(None);
            }
        }
    }

    /// Reads ahead while a statement runs, and returns only when the client has left. Safe to drop at any time.
    pub(super) async fn left(&mut self) {
        loop {
            if self.buffer.len() >= AHEAD_BYTES {
                std::future::pending::<()>().await;
            }
            if !self.receive().await {
                return;
            }
        }
    }
}

/// What the client is sent.
pub(super) struct Writer {
    socket: Box<dyn AsyncWrite + Send + Unpin>,
    /// What is not sent yet; encoders append to it.
    pub buffer: Vec<u8>,
    /// The client's, into which the texts of messages are put.
    pub encoding: Encoding,
    /// How often something was sent.
    pub flushes: u64,
    /// Somebody ends the session: a client that does not read is not waited for.
    pub ended: CancellationToken,
    scratch: BytesMut,
}

impl Writer {
    /// Writes to a socket.
    pub(super) fn new(socket: impl AsyncWrite + Send + Unpin + 'static) -> Writer {
        Writer {
            socket: Box::new(socket),
            buffer: Vec::new(),
            encoding: Encoding::UTF8,
            flushes: 0,
            ended: CancellationToken::new(),
            scratch: BytesMut::new(),
        }
    }

    /// Appends a message of pgwire's.
    ///
    /// # Errors
    /// If the message is longer than clients accept.
    pub(super) fn message(&mut self, message: &impl Message) -> io::Result<()> {
        self.scratch.clear();
        message.encode(&mut self.scratch).map_err(io::Error::other)?;
        if self.encoding.is_utf8() || self.scratch.is_ascii() {
            self.buffer.extend_from_slice(&self.scratch);
        } else {
            transcode(&self.scratch, self.encoding, &mut self.buffer);
        }
        Ok(())
    }

    /// Appends a message without a body.
    pub(super) fn bare(&mut self, kind: u8) {
        self.buffer.extend_from_slice(&[kind, 0, 0, 0, 4]);
    }

    /// Sends what there is, if it is a good deal: call it after each row.
    pub(super) async fn relieve(&mut self) -> io::Result<()> {
        if self.buffer.len() >= OUT_BYTES { self.flush().await } else { Ok(()) }
    }

    /// Whether something waits to be sent.
    pub(super) fn is_empty(&self) -> bool {
        self.buffer.is_empty()
    }

    /// Sends all.
    pub(super) async fn flush(&mut self) -> io::Result<()> {
        self.flushes += 1;
        let (socket, buffer) = (&mut self.socket, &self.buffer);
        let sending = async {
            socket.write_all(buffer).await?;
            // An encrypted socket has a buffer of its own.
            socket.flush().await
        };
        let given_up = async {
            self.ended.cancelled().await;
            tokio::time::sleep(LAST_WORDS_TIMEOUT).await;
        };
        let sent = tokio::select! {
            biased;
            sent = sending => sent,
            () = given_up => Err(io::Error::new(io::ErrorKind::TimedOut, "the client does not read")),
        };
        self.buffer.clear();
        self.buffer.shrink_to(OUT_BYTES);
        sent
    }

    /// Ends the stream. OpenSSL reports an error if it ends without TLS's `close_notify`.
    pub(super) async fn close(&mut self) {
        // The client may be gone already.
        drop(tokio::time::timeout(LAST_WORDS_TIMEOUT, self.socket.shutdown()).await);
    }
}

/// Appends a message of pgwire's with its texts in the client's encoding. A character that this has not is a question mark:
/// names of columns and messages must not fail.
fn transcode(message: &[u8], encoding: Encoding, out: &mut Vec<u8>) {
    let (kind, body) = (message[0], &message[5..]);
    let put = |text: &[u8], out: &mut Vec<u8>| match std::str::from_utf8(text) {
        Ok(text) => out.extend_from_slice(&encoding.encode_lossy(text)),
        Err(_) => out.extend_from_slice(text),
    };
    framed(out, kind, |out| match kind {
        // Behind each name stand 18 bytes of numbers.
        b'T' => {
            let (count, mut rest) = body.split_at(body.len().min(2));
            out.extend_from_slice(count);
            while let Some(end) = rest.iter().position(|b| *b == 0) {
                put(&rest[..end], out);
                let next = rest.len().min(end + 19);
                out.extend_from_slice(&rest[end..next]);
                rest = &rest[next..];
            }
        }
        // A process id, and two texts.
        b'A' => {
            let (pid, texts) = body.split_at(body.len().min(4));
            out.extend_from_slice(pid);
            put(texts, out);
        }
        // Letters, texts and the NULs behind them.
        b'E' | b'N' | b'S' | b'C' => put(body, out),
        _ => out.extend_from_slice(body),
    });
}

/// Writes a message whose length is known only at its end.
pub(super) fn framed<T>(out: &mut Vec<u8>, kind: u8, body: impl FnOnce(&mut Vec<u8>) -> T) -> T {
    out.push(kind);
    let at = out.len();
    out.extend_from_slice(&[0; 4]);
    let written = body(out);
    let length = (out.len() - at) as u32;
    out[at..at + 4].copy_from_slice(&length.to_be_bytes());
    written
}
