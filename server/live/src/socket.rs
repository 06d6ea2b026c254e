//! The two directions of a WebSocket, whether its client is connected to this node or to one that relays it.

use std::pin::Pin;
use std::time::Duration;

use axum::extract::ws::{CloseFrame, Message, WebSocket};
use futures::stream::BoxStream;
use futures::{Sink, SinkExt, StreamExt};
use sightline_storage::error::{Error, Result, SqlState};
use tokio::time::{Instant, timeout};

use crate::protocol::{MESSAGE_BYTES_MAX, write_error};

/// How long a client gets to read the last messages.
pub(crate) const FAREWELL_TIMEOUT: Duration = Duration::from_secs(1);

const MESSAGES_PER_SECOND: f64 = 100.0;
const MESSAGES_AT_ONCE: f64 = 500.0;

pub(crate) type Input = BoxStream<'static, Result<Message>>;
/// Any error means that the client is gone. It is not mapped, because `sink_map_err` panics at a second error.
pub(crate) type Output = Pin<Box<dyn Sink<Message, Error = axum::Error> + Send>>;

pub(crate) struct Socket {
    pub input: Input,
    pub output: Output,
}

impl Socket {
    pub(crate) fn new(socket: WebSocket) -> Socket {
        let (output, input) = socket.split();
        let mut rate = RateLimit { allowance: MESSAGES_AT_ONCE, counted: Instant::now() };
        let admit = move |read: Result<Message, axum::Error>| match read.map_err(|e| convert_read_error(&e))? {
            pong @ Message::Pong(_) => Ok(pong),
            // Pings count too: the library buffers a pong for each, even if the client does not read.
            message => rate.count_message().map(|()| message),
        };
        Socket { input: input.map(admit).boxed(), output: Box::pin(output) }
    }

    /// Reports the reason, if there is one, and completes the closing handshake.
    pub(crate) async fn close(mut self, reason: Option<Error>) {
        let closing = async {
            let code = reason.as_ref().map(|reason| choose_close_code(reason.code()));
            if let Some((reason, code)) = reason.as_ref().zip(code) {
                self.output.send(Message::text(write_error(None, reason))).await?;
                let reason = reason.code().as_str().into();
                self.output.send(Message::Close(Some(CloseFrame { code, reason }))).await?;
            }
            self.output.close().await?;
            // Closing with unread input resets the connection, and the client could lose the last messages.
            while self.input.next().await.is_some() {}
            if code == Some(TOO_LARGE) {
                std::future::pending::<()>().await;
            }
            Ok::<(), axum::Error>(())
        };
        let _closed = timeout(FAREWELL_TIMEOUT, closing).await;
    }
}

/// A token bucket.
struct RateLimit {
    allowance: f64,
    counted: Instant,
}

impl RateLimit {
    fn count_message(&mut self) -> Result<()> {
        let earned = std::mem::replace(&mut self.counted, Instant::now()).elapsed().as_secs_f64();
        self.allowance = (self.allowance + earned * MESSAGES_PER_SECOND).min(MESSAGES_AT_ONCE) - 1.0;
        if self.allowance >= 0.0 {
            return Ok(());
        }
        let message = format!("a socket may send at most {MESSAGES_PER_SECOND} messages a second");
        Err(Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, message))
    }
}

/// axum does not expose the library's error type.
fn convert_read_error(error: &axum::Error) -> Error {
    let text = error.to_string();
    if text.contains("Message too long") {
        let message = format!("a message may have at most {MESSAGE_BYTES_MAX} bytes");
        return Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message);
    }
    Error::new(SqlState::PROTOCOL_VIOLATION, text)
}

const TOO_LARGE: u16 = 1009;

/// See <https://www.iana.org/assignments/websocket>.
fn choose_close_code(code: SqlState) -> u16 {
    match code.as_str() {
        "0A000" => 1003,
        "54000" => TOO_LARGE,
        "XX000" | "XX001" => 1011,
        "57P01" | "57P03" | "08007" => 1012,
        "53300" => 1013,
        _ => 1008,
    }
}
