//! The batches that are fetched but not yet returned, and their conversion to rows. Runs on a blocking thread.

use std::collections::VecDeque;
use std::fmt::Write;
use std::sync::Arc;

use bytes::Bytes;
use sightline_connectors::chunk::ChunkBuilder;
use sightline_connectors::memory::Memory;
use sightline_formats::Decoder;
use sightline_types::codec::Style;
use sightline_types::codec::datetime::write_timestamp;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::hex::push_hex;

use crate::position::{Epochs, Offsets};
use crate::records::{Record, RecordBatch, Records};
use crate::settings::OnNull;

/// The end of the year 9999. Producers set timestamps, and an absurd one must not cost the row.
const TIME_MS_MAX: i64 = 253_402_300_799_999;

pub(crate) struct Backlog {
    pub(crate) rows: RowWriter,
    /// Of the next record to decode.
    pub(crate) offsets: Offsets,
    pub(crate) epochs: Epochs,
    /// Records from these offsets on are ignored.
    limits: Option<Offsets>,
    memory: Arc<dyn Memory>,
    batches: VecDeque<RecordBatch>,
    queued_bytes: usize,
    current: Option<Records>,
    /// A record of `current` that waits for its schema.
    deferred: Option<Record>,
}

impl Backlog {
    pub(crate) fn new(rows: RowWriter, limits: Option<Offsets>, memory: Arc<dyn Memory>) -> Backlog {
        let (offsets, batches) = (Offsets::new(), VecDeque::new());
        Backlog {
            rows,
            offsets,
            epochs: Epochs::new(),
            limits,
            memory,
            batches,
            queued_bytes: 0,
            current: None,
            deferred: None,
        }
    }

    pub(crate) fn extend(&mut self, batches: Vec<RecordBatch>) {
        self.queued_bytes += batches.iter().map(RecordBatch::count_bytes).sum::<usize>();
        self.batches.extend(batches);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.batches.is_empty() && self.current.is_none()
    }

    pub(crate) fn count_bytes(&self) -> usize {
        self.queued_bytes
    }

    /// Decodes until the chunk is full or nothing is left, or returns a message whose schema must be fetched first.
    pub(crate) fn decode(&mut self) -> Result<Option<Bytes>> {
        while !self.rows.chunk.is_full() {
            if self.current.is_none() {
                let Some(batch) = self.batches.pop_front() else { break };
                self.queued_bytes -= batch.count_bytes();
                let (partition, offset) = (batch.partition, batch.base_offset);
                let is_wanted = offset < self.find_limit(partition);
                self.epochs.extend(batch.epoch.filter(|_| is_wanted).map(|epoch| (partition, epoch)));
                let opened = batch.open(self.memory.as_ref());
                self.current = Some(opened.map_err(|error| locate_error(error, partition, offset))?);
            }
            if let Some(message) = self.decode_current()? {
                return Ok(Some(message));
            }
        }
        Ok(None)
    }

    fn find_limit(&self, partition: i32) -> i64 {
        self.limits.as_ref().map_or(i64::MAX, |limits| limits.get(&partition).copied().unwrap_or(0))
    }

    fn decode_current(&mut self) -> Result<Option<Bytes>> {
        let limit = self.current.as_ref().map_or(0, |records| self.find_limit(records.batch.partition));
        let Some(records) = &mut self.current else { return Ok(None) };
        let (partition, base_offset) = (records.batch.partition, records.batch.base_offset);
        let next = self.offsets.entry(partition).or_default();
        if let Some(record) = self.deferred.take() {
            self.rows.write(partition, &record);
            *next = record.offset + 1;
        }
        while !self.rows.chunk.is_full() {
            let Some(record) = records.read_record().map_err(|error| locate_error(error, partition, base_offset))?
            else {
                *next = records.batch.next_offset.min(limit).max(*next);
                self.current = None;
                break;
            };
            // A broker returns whole batches, so the first may begin before the requested offset.
            if !(*next..limit).contains(&record.offset) {
                continue;
            }
            if let Some(message) = self.rows.find_unprepared(&record) {
                self.deferred = Some(record);
                return Ok(Some(message));
            }
            self.rows.write(partition, &record);
            *next = record.offset + 1;
        }
        Ok(None)
    }
}

fn locate_error(error: Error, partition: i32, offset: i64) -> Error {
    error.detail(format!("The batch begins at partition {partition}, offset {offset}."))
}

/// Turns records into rows. The buffers are reused, so that a record allocates nothing.
pub(crate) struct RowWriter {
    pub(crate) decoder: Decoder,
    pub(crate) chunk: ChunkBuilder,
    /// The timestamp of the last record that had one.
    pub(crate) time_us: Option<i64>,
    on_null: OnNull,
    style: Style,
    time_text: Vec<u8>,
    origin: String,
    key_hex: String,
}

impl RowWriter {
    pub(crate) fn new(decoder: Decoder, width: usize, on_null: OnNull) -> RowWriter {
        RowWriter {
            decoder,
            chunk: ChunkBuilder::new(width),
            time_us: None,
            on_null,
            style: Style::default(),
            time_text: Vec::new(),
            origin: String::new(),
            key_hex: String::new(),
        }
    }

    fn find_unprepared(&self, record: &Record) -> Option<Bytes> {
        let message = match (&record.value, self.on_null) {
            (None, OnNull::Delete { .. }) => &record.key,
            (value, _) => value,
        };
        message.as_ref().filter(|message| self.decoder.needs_schema(message)).cloned()
    }

    fn write(&mut self, partition: i32, record: &Record) {
        let time_us = (0..=TIME_MS_MAX).contains(&record.time_ms).then(|| record.time_ms * 1000);
        if let Some(time_us) = time_us.filter(|_| time_us != self.time_us) {
            self.time_text.clear();
            write_timestamp(&mut self.time_text, time_us, true, &self.style);
            self.time_us = Some(time_us);
        }
        let time = time_us.and_then(|_| str::from_utf8(&self.time_text).ok());

        // The hidden columns borrow their digits from the origin.
        self.origin.clear();
        write!(self.origin, "partition {partition}").expect("a string accepts text");
        let partition_end = self.origin.len();
        write!(self.origin, ", offset {}", record.offset).expect("a string accepts text");
        let origin = self.origin.as_str();
        let (partition, offset) =
            (&origin["partition ".len()..partition_end], &origin[partition_end + ", offset ".len()..]);

        let key = record.key.as_deref();
        let key_text = key.map(|key| format_key(key, &mut self.key_hex));
        let hidden = [Some(partition), Some(offset), key_text, time];
        match (&record.value, self.on_null, key) {
            (Some(value), _, _) => self.decoder.decode(value, origin, &hidden, &mut self.chunk),
            (None, OnNull::Skip, _) => {}
            (None, OnNull::Delete { key_column }, Some(key)) => {
                self.decoder.decode_tombstone(key, key_column, origin, &hidden, &mut self.chunk);
            }
            (None, OnNull::Delete { .. }, None) => {
                let error = Error::new(SqlState::NOT_NULL_VIOLATION, "the message has neither a key nor a value");
                self.chunk.reject(origin, &[], error);
            }
            (None, OnNull::Reject, key) => {
                let error = Error::new(SqlState::NOT_NULL_VIOLATION, "the message has no value")
                    .hint("Set the option on_null to 'skip' or 'delete'.");
                self.chunk.reject(origin, key.unwrap_or_default(), error);
            }
        }
    }
}

/// Returns a key as text, or in the hexadecimal format of `bytea` if it is not text.
fn format_key<'a>(key: &'a [u8], hex: &'a mut String) -> &'a str {
    if let Some(text) = str::from_utf8(key).ok().filter(|text| !text.contains('\0')) {
        return text;
    }
    hex.clear();
    hex.push_str("\\x");
    push_hex(hex, key);
    hex
}
