//! Reads the binary log as a replica does, and turns it into events.
//!
//! The server starts each file, and each connection, with a ROTATE that names the file and a FORMAT_DESCRIPTION. Then
//! come transactions:
//!
//! 1. BEGIN, XA START or MariaDB's GTID event opens one. A statement outside of one, such as DDL, is a transaction by
//!    itself.
//! 2. A TABLE_MAP gives a table a number and describes how its columns are stored.
//! 3. Row events refer to that number. Those of tables that are not captured are skipped without decoding.
//! 4. XID or COMMIT ends the transaction, and the position moves past it.
//!
//! The position never points into a transaction, whose row events cannot be decoded without the table maps before them.
//! Changes are handed on as they arrive, so a large transaction spans several reads; the receiver commits none of them
//! before the `Commit`. After an error the follower is dropped, and the next one reads the unfinished transaction from
//! its start.
//!
//! It does not guess. Where the log lacks changes or may have some that did not commit (writes logged as statements,
//! partial rows, XA, a rollback), it fails. Only a value that cannot be converted rejects just its row.

#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::time::Duration;

use futures::future::BoxFuture;
use sightline_connectors::chunk::{CHUNK_BYTES, CHUNK_ROWS};
use sightline_connectors::database::{Cell, Event};
use sightline_connectors::failure::{POSITION_LOST, is_row_error, report_bad_response, report_lost_connection};
use sightline_connectors::memory::Reservation;
use sightline_types::error::{Error, Result};
use tokio::time::Instant;

use super::image::{Format, read_formats};
use super::statements::{Effect, NewColumn, Target, classify};
use super::tables::{Captured, compute_checksum, read_capturable, report_change};
use super::{Position, Settings, refuse_log};
use crate::connection::Connection;
use crate::reader::{Reader, is_bit_set};
use crate::select::quote_table;
use crate::tokens::{Token, split_tokens_in_mode};

const COM_BINLOG_DUMP: u8 = 0x12;
/// Asks for checksums, a heartbeat every 5 seconds, and MariaDB's own events.
const REPLICA_SETTINGS: &str = "SET @master_binlog_checksum = @@global.binlog_checksum, \
    @source_binlog_checksum = @@global.binlog_checksum, @master_heartbeat_period = 5000000000, \
    @source_heartbeat_period = 5000000000, @mariadb_slave_capability = 4";
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// Tokens take many times the memory of their text. Only a statement that writes rows is longer, and its table comes
/// first.
const STATEMENT_BYTES_MAX: usize = 1 << 20;
const HEADER_BYTES: usize = 19;
/// A bit of `sql_mode`.
const NO_BACKSLASH_ESCAPES: u64 = 1 << 20;

const QUERY: u8 = 2;
const ROTATE: u8 = 4;
const FORMAT_DESCRIPTION: u8 = 15;
const XID: u8 = 16;
const EXECUTE_LOAD_QUERY: u8 = 18;
const TABLE_MAP: u8 = 19;
const WRITE_ROWS_V1: u8 = 23;
const UPDATE_ROWS_V1: u8 = 24;
const DELETE_ROWS_V1: u8 = 25;
const INCIDENT: u8 = 26;
const WRITE_ROWS: u8 = 30;
const UPDATE_ROWS: u8 = 31;
const DELETE_ROWS: u8 = 32;
const XA_PREPARE: u8 = 38;
const PARTIAL_UPDATE_ROWS: u8 = 39;
const TRANSACTION_PAYLOAD: u8 = 40;
const MARIADB_GTID: u8 = 162;
const MARIADB_COMPRESSED: std::ops::RangeInclusive<u8> = 165..=171;

/// Opens a connection to the source.
pub(super) type Connect = Box<dyn Fn() -> BoxFuture<'static, Result<Connection>> + Send + Sync>;

#[derive(Clone, Copy)]
struct Header {
    /// In seconds since 1970.
    time: u32,
    kind: u8,
    /// The offset after the event.
    end: u32,
}

pub(super) struct Follower {
    pub(super) tables: Vec<Captured>,
    pub(super) position: Position,
    connect: Connect,
    replica_id: u32,
    ignores_case: bool,
    /// Opened by the first read.
    connection: Option<Connection>,
    has_checksums: bool,
    /// How long reads have waited since the last packet.
    silence: Duration,
    /// The captured tables that the current transaction has announced, by the log's id.
    mapped: HashMap<u64, (usize, Vec<Format>)>,
    is_in_transaction: bool,
    /// Whether the current transaction has changed a captured table.
    has_changes: bool,
    events: Vec<Event>,
    event_bytes: usize,
    reservation: Box<dyn Reservation>,
    /// An error that is held back until the transactions before it have been returned.
    failure: Option<Error>,
}

impl Follower {
    pub(super) fn new(
        connect: Connect,
        reservation: Box<dyn Reservation>,
        settings: &Settings,
        slot: &str,
        tables: Vec<Captured>,
        position: Position,
    ) -> Follower {
        Follower {
            tables,
            position,
            connect,
            // The server disconnects an earlier reader with the same id. Real replicas usually have small ones.
            replica_id: crc32fast::hash(slot.as_bytes()) | (1 << 31),
            ignores_case: settings.get("lower_case_table_names") != "0",
            connection: None,
            has_checksums: false,
            silence: Duration::ZERO,
            mapped: HashMap::new(),
            is_in_transaction: false,
            has_changes: false,
            events: Vec::new(),
            event_bytes: 0,
            reservation,
            failure: None,
        }
    }

    pub(super) async fn read(&mut self, wait: Duration) -> Result<Vec<Event>> {
        if let Some(error) = self.failure.take() {
            return Err(error);
        }
        self.event_bytes = 0;
        self.reservation.resize(0)?;
        if let Err(error) = Box::pin(self.collect_events(wait)).await {
            // Complete transactions are returned first, so that the stored position gets as close to the error as it
            // can.
            let Some(last) = self.events.iter().rposition(|event| matches!(event, Event::Commit { .. })) else {
                return Err(error);
            };
            self.events.truncate(last + 1);
            self.failure = Some(error);
        }
        Ok(std::mem::take(&mut self.events))
    }

    async fn collect_events(&mut self, wait: Duration) -> Result<()> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.request_log().await?,
        };
        let (deadline, mut log_bytes) = (Instant::now() + wait, 0);
        while self.events.len() < CHUNK_ROWS && log_bytes < CHUNK_BYTES {
            // Once there is something to return, only packets that have already arrived are read.
            let until = if self.events.is_empty() { deadline } else { Instant::now() };
            let Ok(packet) = tokio::time::timeout_at(until, connection.read_item()).await else { break };
            let packet = packet?.ok_or_else(|| report_lost_connection("the server ended the binary log"))?;
            log_bytes += packet.len();
            // The first byte is the protocol's OK marker.
            self.apply_event(&packet[1..]).await?;
        }
        self.silence = if log_bytes == 0 { self.silence + wait } else { Duration::ZERO };
        if self.silence > SILENCE_MAX {
            return Err(report_lost_connection("the server sends no heartbeats"));
        }
        self.connection = Some(connection);
        Ok(())
    }

    async fn request_log(&self) -> Result<Connection> {
        let mut connection = (self.connect)().await?;
        connection.query(REPLICA_SETTINGS).await?;
        let Position { file, offset, .. } = &self.position;
        let request = [&offset.to_le_bytes()[..], &[0, 0], &self.replica_id.to_le_bytes(), file.as_bytes()].concat();
        connection.send(COM_BINLOG_DUMP, &request).await?;
        Ok(connection)
    }

    async fn apply_event(&mut self, event: &[u8]) -> Result<()> {
        let (header, mut body) = self.split_event(event)?;
        match header.kind {
            ROTATE => self.rotate(body),
            FORMAT_DESCRIPTION => self.start_file(header, body),
            MARIADB_GTID => {
                // It replaces BEGIN, unless its flags say that a single statement without COMMIT follows.
                let is_standalone = body.take(13)?[12] & 1 != 0;
                self.is_in_transaction = !is_standalone;
                Ok(())
            }
            QUERY | EXECUTE_LOAD_QUERY => self.apply_statement(header, body).await,
            TABLE_MAP => self.map_table(body),
            WRITE_ROWS_V1..=DELETE_ROWS_V1 | WRITE_ROWS..=DELETE_ROWS | PARTIAL_UPDATE_ROWS => {
                self.read_rows(header.kind, body)
            }
            // Its changes are logged now, but a later statement decides whether they commit.
            XA_PREPARE if self.has_changes => Err(Error::unsupported("an XA transaction changed a captured table")),
            XID | XA_PREPARE => self.commit(header),
            INCIDENT => Err(Error::new(POSITION_LOST, "the source reports that its binary log lacks changes")),
            kind if kind == TRANSACTION_PAYLOAD || MARIADB_COMPRESSED.contains(&kind) => {
                Err(refuse_log("It has compressed events; turn compression off."))
            }
            _ => Ok(()),
        }
    }

    /// Verifies and removes the checksum.
    fn split_event<'a>(&self, event: &'a [u8]) -> Result<(Header, Reader<'a>)> {
        let mut reader = Reader(event);
        let (time, kind) = (reader.read_unsigned(4)? as u32, reader.read_byte()?);
        reader.take(8)?;
        let header = Header { time, kind, end: reader.read_unsigned(4)? as u32 };
        let verified = event.split_last_chunk::<4>().filter(|(data, sum)| crc32fast::hash(data).to_le_bytes() == **sum);
        let mut body = Reader(match (kind, verified) {
            (FORMAT_DESCRIPTION, _) | (ROTATE, None) => event,
            // A rotation precedes the description that tells whether there are checksums.
            (ROTATE, Some((data, _))) => data,
            _ if !self.has_checksums => event,
            (_, Some((data, _))) => data,
            (_, None) => return Err(report_bad_response("an event of the binary log has a wrong checksum")),
        });
        body.take(HEADER_BYTES)?;
        Ok((header, body))
    }

    fn rotate(&mut self, mut body: Reader<'_>) -> Result<()> {
        let offset = body.read_unsigned(8)? as u32;
        let file = String::from_utf8_lossy(&body.0[..body.0.len().min(512)]);
        // The rotation that opens a connection names the current file, whose creation time must be kept.
        if file != self.position.file {
            if self.has_changes {
                return Err(Error::new(POSITION_LOST, "a file of the binary log ends inside a transaction"));
            }
            self.position = Position { file: file.into_owned(), offset, created: None, ..self.position.clone() };
            self.is_in_transaction = false;
        }
        Ok(())
    }

    fn start_file(&mut self, header: Header, body: Reader<'_>) -> Result<()> {
        // The event ends with the checksum algorithm (1 is CRC-32) and four bytes for its own checksum.
        self.has_checksums = body.0.iter().rev().nth(4) == Some(&1);
        match self.position.created.replace(header.time) {
            Some(created) if created != header.time => {
                Err(Error::new(POSITION_LOST, "the source's binary log was reset"))
            }
            Some(_) => Ok(()),
            None => {
                // Moves the stored position into this file, so that the source can purge the earlier one even if no
                // transaction follows.
                self.push_commit(None);
                Ok(())
            }
        }
    }

    fn commit(&mut self, header: Header) -> Result<()> {
        // Offsets have 32 bits, so a smaller one has wrapped around.
        if header.end < self.position.offset {
            return Err(Error::new(POSITION_LOST, "a file of the binary log is larger than 4 GiB"));
        }
        self.position.offset = header.end;
        self.push_commit(Some(i64::from(header.time) * 1_000_000));
        (self.is_in_transaction, self.has_changes) = (false, false);
        self.mapped.clear();
        Ok(())
    }

    fn push_commit(&mut self, time: Option<i64>) {
        // Transactions on other tables only move the position, so one `Commit` stands for a run of them.
        if matches!(self.events.last(), Some(Event::Commit { .. })) {
            self.events.pop();
        }
        self.events.push(self.position.to_commit(time));
    }

    fn push_change(&mut self, event: Event) {
        self.has_changes = true;
        self.events.push(event);
    }

    fn get_target(&self, index: usize) -> Target<'_> {
        let table = &self.tables[index];
        Target {
            schema: &table.schema,
            name: &table.known.name.name,
            ignores_case: self.ignores_case,
            has_primary_key: table.has_primary_key,
        }
    }

    async fn apply_statement(&mut self, header: Header, body: Reader<'_>) -> Result<()> {
        let (database, tokens) = parse_statement(header.kind, body)?;
        match &tokens[..] {
            [first, ..] if first.is("BEGIN") => self.is_in_transaction = true,
            [first, second, ..] if first.is("XA") && second.is("START") => self.is_in_transaction = true,
            // It is logged if the transaction also changed a table without transactions.
            [first, ..] if first.is("ROLLBACK") && self.has_changes => {
                return Err(Error::unsupported("the binary log has changes of a captured table that were rolled back"));
            }
            [only] if only.is_any(&["COMMIT", "ROLLBACK"]) => self.is_in_transaction = false,
            _ => {}
        }
        for index in 0..self.tables.len() {
            match classify(&tokens, &database, self.get_target(index)) {
                Effect::None => {}
                Effect::Truncate => self.push_change(Event::Truncate { table: index }),
                Effect::AddColumns(columns) => self.add_columns(index, &columns).await?,
                Effect::Write => {
                    return Err(refuse_log(
                        "A session logged a statement instead of rows; set binlog_format to 'ROW'.",
                    ));
                }
                Effect::Other(change) => {
                    return Err(report_change(&quote_table(&self.tables[index].known.name), &change));
                }
            }
        }
        if self.is_in_transaction { Ok(()) } else { self.commit(header) }
    }

    async fn add_columns(&mut self, index: usize, columns: &[NewColumn]) -> Result<()> {
        let name = self.tables[index].known.name.clone();
        let refuse = |change: &str| report_change(&quote_table(&name), change);
        // The types come from the catalog, by a second connection since the first is streaming. The catalog may be
        // ahead of this statement, so the known columns are checked again.
        let table = read_capturable(&mut (self.connect)().await?, &name).await?;
        let current = Captured::new(self.tables[index].known.clone(), &table)?;
        if compute_checksum(&[current]) != compute_checksum(&self.tables[index..=index]) {
            return Err(refuse("the definition of a column has changed"));
        }
        let mut added = Vec::new();
        for new in columns {
            let column = table.columns.iter().find(|column| column.name.eq_ignore_ascii_case(&new.name));
            let column = column.ok_or_else(|| refuse("a column was added, then dropped or renamed"))?;
            // ADD COLUMN IF NOT EXISTS may name a column that is there already.
            if !self.tables[index].has_column(&column.name) {
                let unknown =
                    || refuse(&format!("the log does not have the values of the new column `{}`", column.name));
                added.push((column.describe(), new.compute_default(column).ok_or_else(unknown)?));
            }
        }
        if !added.is_empty() {
            let event = self.tables[index].add_columns(index, &table, added)?;
            self.push_change(event);
            self.position.columns = compute_checksum(&self.tables);
        }
        Ok(())
    }

    fn map_table(&mut self, mut body: Reader<'_>) -> Result<()> {
        let id = body.read_unsigned(6)?;
        body.take(2)?;
        let schema = String::from_utf8_lossy(body.read_prefixed(1)?);
        body.take(1)?;
        let name = String::from_utf8_lossy(body.read_prefixed(1)?);
        body.take(1)?;
        // The number may have stood for a captured table before, and now for another one.
        self.mapped.remove(&id);
        let Some(index) = (0..self.tables.len()).find(|index| self.get_target(*index).is(&schema, &name)) else {
            return Ok(());
        };
        let (table, codes) = (&self.tables[index], body.read_string()?);
        if codes.len() != table.layout.len() {
            let change = format!("its rows in the log have {} columns instead of {}", codes.len(), table.layout.len());
            return Err(report_change(&quote_table(&table.known.name), &change));
        }
        self.mapped.retain(|_, (table, _)| *table != index);
        self.mapped.insert(id, (index, read_formats(codes, Reader(body.read_string()?))?));
        Ok(())
    }

    fn read_rows(&mut self, kind: u8, mut body: Reader<'_>) -> Result<()> {
        let Some((index, formats)) = self.mapped.get(&body.read_unsigned(6)?) else { return Ok(()) };
        if kind == PARTIAL_UPDATE_ROWS {
            return Err(refuse_log("It has partial JSON updates; set binlog_row_value_options to ''."));
        }
        body.take(2)?;
        if kind >= WRITE_ROWS {
            // Version 2 of the row events has extra data, whose length counts its own two bytes.
            let extra = body.read_size(2)?;
            body.take(extra.saturating_sub(2))?;
        }
        let (width, is_update) = (body.read_length()?, matches!(kind, UPDATE_ROWS | UPDATE_ROWS_V1));
        // An update has one bitmap of columns for the old row, and one for the new.
        for _ in 0..=usize::from(is_update) {
            let present = body.take(width.div_ceil(8))?;
            if width != formats.len() || !(0..width).all(|column| is_bit_set(present, column)) {
                return Err(refuse_log("A row lacks columns; set binlog_row_image to 'FULL' in all sessions."));
            }
        }
        self.has_changes = true;
        while !body.0.is_empty() {
            let remaining = body.0.len();
            self.events.push(read_change(kind, *index, &self.tables[*index], formats, &mut body)?);
            self.event_bytes += size_of::<Event>() + width * size_of::<Cell>() + 2 * (remaining - body.0.len());
            self.reservation.resize(self.event_bytes.next_multiple_of(64 << 10))?;
        }
        Ok(())
    }
}

/// Returns the session's default database and the statement.
fn parse_statement(kind: u8, mut body: Reader<'_>) -> Result<(String, Vec<Token>)> {
    // The thread id and the duration precede this length, and an error code follows it.
    let database_bytes = usize::from(body.take(11)?[8]);
    let status_bytes = body.read_size(2)?;
    body.take(if kind == EXECUTE_LOAD_QUERY { 13 } else { 0 })?;
    // Both servers begin the status variables with the session's flags (code 0) and its SQL mode (code 1).
    let has_escapes = match body.take(status_bytes)? {
        [0, _, _, _, _, 1, mode @ ..] => Reader(mode).read_unsigned(8)? & NO_BACKSLASH_ESCAPES == 0,
        _ => true,
    };
    let database = String::from_utf8_lossy(&body.take(database_bytes + 1)?[..database_bytes]).into_owned();
    let text = String::from_utf8_lossy(&body.0[..body.0.len().min(STATEMENT_BYTES_MAX)]);
    Ok((database, split_tokens_in_mode(&text, has_escapes)))
}

fn read_change(
    kind: u8,
    table: usize,
    captured: &Captured,
    formats: &[Format],
    body: &mut Reader<'_>,
) -> Result<Event> {
    let start = body.0;
    let key = &captured.known.key;
    let select_key = |row: &[Cell]| key.iter().map(|index| row[*index].clone()).collect::<Vec<_>>();
    let (mut old_key, mut row, mut failure) = (None, None, None);
    if !matches!(kind, WRITE_ROWS | WRITE_ROWS_V1) {
        // An invalid value in the old row must not block its repair or deletion.
        old_key = Some(select_key(&read_image(captured, formats, body, |index| key.contains(&index), &mut failure)?));
    }
    if !matches!(kind, DELETE_ROWS | DELETE_ROWS_V1) {
        row = Some(read_image(captured, formats, body, |_| true, &mut failure)?);
    }
    Ok(match (failure, row) {
        (Some(error), _) => Event::Reject { table, raw: start[..start.len() - body.0.len()].to_vec(), error },
        (None, Some(row)) => Event::Upsert { table, old_key: old_key.filter(|old| *old != select_key(&row)), row },
        (None, None) => Event::Delete { table, key: old_key.unwrap_or_default() },
    })
}

/// Decodes the wanted columns of one row. An invalid value sets `failure`, and the rest of the row is still consumed.
fn read_image(
    captured: &Captured,
    formats: &[Format],
    body: &mut Reader<'_>,
    is_wanted: impl Fn(usize) -> bool,
    failure: &mut Option<Error>,
) -> Result<Vec<Cell>> {
    let nulls = body.take(formats.len().div_ceil(8))?;
    let mut row = vec![Cell::Null; formats.len()];
    for (column, (format, (decoder, index))) in formats.iter().zip(&captured.layout).enumerate() {
        if is_bit_set(nulls, column) {
            continue;
        }
        let bytes = format.take_value(body)?;
        match is_wanted(*index).then(|| decoder.decode(*format, bytes)) {
            None => {}
            Some(Ok(text)) => row[*index] = Cell::Text(text),
            Some(Err(error)) if is_row_error(&error) => *failure = Some(error),
            Some(Err(error)) => return Err(error),
        }
    }
    Ok(row)
}
