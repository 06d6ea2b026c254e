//! A session: packets, small text queries, errors and cancellation.

use std::sync::Arc;

use bytes::{Buf, Bytes, BytesMut};
use futures::FutureExt;
use sightline_connectors::Context;
use sightline_connectors::failure::{POSITION_LOST, REMOTE_ERROR, report_bad_response, report_lost_connection};
use sightline_connectors::memory::{MESSAGE_BYTES_MAX, Reservation};
use sightline_connectors::network::tls::{Tls, TlsMode};
use sightline_connectors::network::{CONNECT_TIMEOUT, Socket, report_unreachable};
use sightline_connectors::options::{Options, refuse_option};
use sightline_types::error::{Error, Result, SqlState};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::login::log_in;
use crate::reader::Reader;

/// A longer packet is sent in several frames.
const FRAME_BYTES_MAX: usize = 0xff_ffff;
const READ_BYTES: usize = 64 << 10;
const COM_QUIT: u8 = 0x01;
const COM_QUERY: u8 = 0x03;

/// Overrides the server's defaults that would change the rows or their text. A slow consumer must not time out.
const SESSION_SETTINGS: &str = "SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = '', sql_auto_is_null = 0, \
    sql_select_limit = 18446744073709551615, autocommit = 1, net_write_timeout = 3600";

/// The options of `CREATE SERVER`.
pub(crate) struct Server {
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) tls: Tls,
    pub(crate) ignores_cascades: bool,
    pub(crate) options: Options,
}

impl Server {
    pub(crate) fn parse_options(options: &Options) -> Result<Arc<Server>> {
        options.require("user")?;
        if let Some(name) =
            ["user", "dbname"].iter().find(|name| options.get(name).is_some_and(|text| text.contains('\0')))
        {
            return Err(refuse_option(name, "text without NUL"));
        }
        Ok(Arc::new(Server {
            host: options.require("host")?.to_string(),
            port: options.parse::<std::num::NonZeroU16>("port", "a port number")?.map_or(3306, u16::from),
            tls: Tls::parse_options(options, TlsMode::Prefer)?,
            ignores_cascades: options.parse_flag("ignore_cascades")?.unwrap_or(false),
            options: options.clone(),
        }))
    }
}

/// Frames packets on a socket.
pub(crate) struct Wire<S> {
    pub(crate) socket: S,
    pub(crate) sequence: u8,
    input: BytesMut,
    /// The earlier frames of a long packet.
    partial: BytesMut,
    reservation: Box<dyn Reservation>,
}

impl<S: Socket> Wire<S> {
    pub(crate) fn new(context: &Context, socket: S, sequence: u8) -> Wire<S> {
        let reservation = context.memory.open_reservation();
        Wire { socket, sequence, input: BytesMut::new(), partial: BytesMut::new(), reservation }
    }

    /// Returns the next packet, or the error that it reports. Dropping the call loses no input.
    pub(crate) async fn read_packet(&mut self) -> Result<Bytes> {
        loop {
            self.fill(4).await?;
            let length = Reader(&self.input).read_size(3)?;
            if self.partial.len() + length > MESSAGE_BYTES_MAX {
                let message = format!("a row of the source is larger than {} MiB", MESSAGE_BYTES_MAX >> 20);
                return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
            }
            self.fill(4 + length).await?;
            self.sequence = self.input[3].wrapping_add(1);
            self.input.advance(4);
            let mut packet = self.input.split_to(length);
            if length == FRAME_BYTES_MAX || !self.partial.is_empty() {
                self.partial.extend_from_slice(&packet);
                if length == FRAME_BYTES_MAX {
                    continue;
                }
                packet = std::mem::take(&mut self.partial);
            }
            return match packet.first().copied() {
                None => Err(report_bad_response("a packet is empty")),
                Some(0xff) => Err(parse_error(&packet)?),
                Some(_) => Ok(packet.freeze()),
            };
        }
    }

    async fn fill(&mut self, length: usize) -> Result<()> {
        while self.input.len() < length {
            self.reservation.resize(self.partial.len() + length.max(READ_BYTES))?;
            self.input.reserve((length - self.input.len()).max(READ_BYTES));
            if self.socket.read_buf(&mut self.input).await.map_err(report_lost_connection)? == 0 {
                return Err(report_lost_connection("the server closed it"));
            }
        }
        Ok(())
    }

    pub(crate) async fn write_packet(&mut self, payload: &[u8]) -> Result<()> {
        if payload.len() >= FRAME_BYTES_MAX {
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "the remote query is longer than 16 MiB"));
        }
        let frame = [&payload.len().to_le_bytes()[..3], &[self.sequence], payload].concat();
        self.sequence = self.sequence.wrapping_add(1);
        self.socket.write_all(&frame).await.map_err(report_lost_connection)?;
        self.socket.flush().await.map_err(report_lost_connection)
    }
}

/// A read-only session in UTC. Dropping it stops its statement.
pub(crate) struct Connection {
    pub(crate) context: Context,
    pub(crate) server: Arc<Server>,
    /// Whether a statement may be running.
    pub(crate) is_busy: bool,
    wire: Wire<Box<dyn Socket>>,
    id: u32,
}

impl Connection {
    pub(crate) async fn open(context: &Context, server: &Arc<Server>) -> Result<Connection> {
        let attempt = async {
            let (wire, id) = log_in(context, server).await.map_err(|error| server.options.redact(error))?;
            let mut connection =
                Connection { context: context.clone(), server: server.clone(), is_busy: false, wire, id };
            connection.query(SESSION_SETTINGS).await?;
            connection.query("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY").await?;
            Ok(connection)
        };
        let finished = tokio::time::timeout(2 * CONNECT_TIMEOUT, Box::pin(attempt)).await;
        finished.map_err(|_| report_unreachable(&server.host, server.port, "the login timed out"))?
    }

    pub(crate) async fn send(&mut self, command: u8, body: &[u8]) -> Result<()> {
        self.wire.sequence = 0;
        self.wire.write_packet(&[&[command], body].concat()).await
    }

    pub(crate) async fn read_packet(&mut self) -> Result<Bytes> {
        self.wire.read_packet().await.map_err(|error| {
            // The server has ended the statement, or cannot be reached.
            self.is_busy = false;
            self.server.options.redact(error)
        })
    }

    /// Returns the next packet of a list that ends with an EOF packet.
    pub(crate) async fn read_item(&mut self) -> Result<Option<Bytes>> {
        let packet = self.read_packet().await?;
        Ok((packet[0] != 0xfe || packet.len() >= 9).then_some(packet))
    }

    /// Runs a statement with a small result. NULL is returned as the empty string.
    pub(crate) async fn query(&mut self, text: &str) -> Result<Vec<Vec<String>>> {
        self.send(COM_QUERY, text.as_bytes()).await?;
        let mut rows = Vec::new();
        if self.read_packet().await?[0] == 0 {
            return Ok(rows);
        }
        while self.read_item().await?.is_some() {}
        let mut bytes = 0;
        while let Some(packet) = self.read_item().await? {
            let (mut reader, mut row) = (Reader(&packet), Vec::new());
            while let Some(&first) = reader.0.first() {
                let value = if first == 0xfb { &reader.take(1)?[..0] } else { reader.read_string()? };
                bytes += value.len() + size_of::<String>();
                if bytes > MESSAGE_BYTES_MAX {
                    return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "the source's catalog is too large"));
                }
                row.push(String::from_utf8_lossy(value).into_owned());
            }
            rows.push(row);
        }
        Ok(rows)
    }

    /// Returns the first `N` values of each row.
    pub(crate) async fn query_rows<const N: usize>(&mut self, text: &str) -> Result<Vec<[String; N]>> {
        let shorten = |mut row: Vec<String>| {
            row.truncate(N);
            <[String; N]>::try_from(row).map_err(|_| report_bad_response("a row has too few columns"))
        };
        self.query(text).await?.into_iter().map(shorten).collect()
    }

    pub(crate) async fn query_value(&mut self, text: &str) -> Result<String> {
        let [value] =
            self.query_rows::<1>(text).await?.pop().ok_or_else(|| report_bad_response("a result is empty"))?;
        Ok(value)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if !self.is_busy {
            // Without it the server logs an aborted connection.
            let _ = self.send(COM_QUIT, &[]).now_or_never();
        } else if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            // The server notices a closed socket only when it writes.
            let (context, server, id) = (self.context.clone(), self.server.clone(), self.id);
            let kill =
                async move { Connection::open(&context, &server).await?.query(&format!("KILL QUERY {id}")).await };
            runtime.spawn(tokio::time::timeout(CONNECT_TIMEOUT, kill));
        }
    }
}

fn parse_error(packet: &[u8]) -> Result<Error> {
    let mut reader = Reader(&packet[1..]);
    let number = reader.read_unsigned(2)?;
    if reader.0.first() == Some(&b'#') {
        reader.take(6)?;
    }
    let message = String::from_utf8_lossy(&reader.0[..reader.0.len().min(1024)]);
    let code = match number {
        1045 | 1698 => SqlState::INVALID_PASSWORD,
        1130 | 1251 | 1820 | 1862 | 3118 | 3159 | 4151 => SqlState::INVALID_AUTHORIZATION,
        1044 | 1142 | 1143 | 1227 | 1370 => SqlState::INSUFFICIENT_PRIVILEGE,
        1046 | 1049 => SqlState::INVALID_CATALOG_NAME,
        1146 => SqlState::UNDEFINED_TABLE,
        1054 => SqlState::UNDEFINED_COLUMN,
        1305 => SqlState::UNDEFINED_FUNCTION,
        1064 => SqlState::SYNTAX_ERROR,
        1792 => SqlState::new("25006"),
        1040 | 1203 | 1226 => SqlState::TOO_MANY_CONNECTIONS,
        1205 => SqlState::LOCK_NOT_AVAILABLE,
        1053 | 1927 => SqlState::CONNECTION_FAILURE,
        // MySQL uses the same number when a new reader of the log replaces this one.
        1236 if !message.contains("same server_") => POSITION_LOST,
        _ => REMOTE_ERROR,
    };
    Ok(Error::new(code, format!("MySQL error {number}: {message}")))
}
