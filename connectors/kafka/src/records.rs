//! Record batches in message format 2: splits a fetched partition into batches, and a batch into records.

use std::cmp::Reverse;
use std::collections::HashSet;

use bytes::Bytes;
use sightline_connectors::failure::report_bad_response;
use sightline_connectors::memory::Memory;
use sightline_types::error::{Error, Result};

use crate::compression::decompress;
use crate::messages::FetchedPartition;
use crate::wire::Input;

/// The base offset and the length, which precede a batch.
const PREFIX_BYTES: usize = 12;
const CODEC_BITS: i16 = 0x07;
const HAS_APPEND_TIME: i16 = 0x08;
const IS_TRANSACTIONAL: i16 = 0x10;
const IS_CONTROL: i16 = 0x20;

/// A batch as fetched: its header is parsed, and its records are still compressed.
pub(crate) struct RecordBatch {
    pub(crate) partition: i32,
    pub(crate) base_offset: i64,
    /// Follows the last offset, even if compaction has removed that record.
    pub(crate) next_offset: i64,
    /// Of the leader that wrote it, if the broker tells.
    pub(crate) epoch: Option<i32>,
    checksum: u32,
    /// The bytes that the checksum covers.
    checked: Bytes,
    attributes: i16,
    base_time_ms: i64,
    max_time_ms: i64,
    producer: i64,
    /// Zero for a batch that is aborted or holds a transaction marker.
    visible_count: i32,
    body: Bytes,
}

pub(crate) struct Record {
    pub(crate) offset: i64,
    pub(crate) time_ms: i64,
    pub(crate) key: Option<Bytes>,
    pub(crate) value: Option<Bytes>,
}

/// Returns the complete batches. A broker may cut off the last one at the size limit.
pub(crate) fn split_batches(fetched: FetchedPartition) -> Result<Vec<RecordBatch>> {
    let mut upcoming_aborts = fetched.aborted;
    upcoming_aborts.sort_unstable_by_key(|transaction| Reverse(transaction.first_offset));
    let mut aborting_producers = HashSet::new();
    let mut input = Input::new(fetched.records, false);
    let mut batches = Vec::new();
    while input.count_remaining() >= PREFIX_BYTES {
        let base_offset = input.read_i64()?;
        let length = usize::try_from(input.read_i32()?).map_err(|_| report_bad_response("a negative batch length"))?;
        if length > input.count_remaining() {
            break;
        }
        let mut batch = RecordBatch::parse(fetched.partition, base_offset, input.take(length)?)?;
        while let Some(started) = upcoming_aborts.pop_if(|transaction| transaction.first_offset < batch.next_offset) {
            aborting_producers.insert(started.producer);
        }
        if batch.attributes & IS_CONTROL != 0 {
            // A producer has one open transaction at a time, and this marker ends it.
            aborting_producers.remove(&batch.producer);
            batch.visible_count = 0;
        } else if batch.attributes & IS_TRANSACTIONAL != 0 && aborting_producers.contains(&batch.producer) {
            batch.visible_count = 0;
        }
        batches.push(batch);
    }
    Ok(batches)
}

impl RecordBatch {
    fn parse(partition: i32, base_offset: i64, bytes: Bytes) -> Result<RecordBatch> {
        let mut input = Input::new(bytes, false);
        let epoch = Some(input.read_i32()?).filter(|epoch| *epoch >= 0);
        let [format] = input.read_fixed()?;
        if format != 2 {
            return Err(Error::unsupported(format!("message format {format} is not supported"))
                .hint("Messages must have been written by Kafka 0.11 or newer."));
        }
        let checksum = u32::from_be_bytes(input.read_fixed()?);
        let checked = input.clone().take(input.count_remaining())?;
        let (attributes, last_delta) = (input.read_i16()?, input.read_i32()?);
        let (base_time_ms, max_time_ms, producer) = (input.read_i64()?, input.read_i64()?, input.read_i64()?);
        let (_producer_epoch, _sequence, visible_count) = (input.read_i16()?, input.read_i32()?, input.read_i32()?);
        let next_offset = base_offset.checked_add(i64::from(last_delta) + 1);
        let next_offset = next_offset.filter(|_| base_offset >= 0 && last_delta >= 0 && visible_count >= 0);
        Ok(RecordBatch {
            partition,
            epoch,
            base_offset,
            next_offset: next_offset.ok_or_else(|| report_bad_response("a record batch has invalid offsets"))?,
            checksum,
            checked,
            attributes,
            base_time_ms,
            max_time_ms,
            producer,
            visible_count,
            body: input.take(input.count_remaining())?,
        })
    }

    pub(crate) fn count_bytes(&self) -> usize {
        size_of::<RecordBatch>() + self.checked.len()
    }

    /// Verifies and decompresses the batch.
    pub(crate) fn open(self, memory: &dyn Memory) -> Result<Records> {
        if crc32c::crc32c(&self.checked) != self.checksum {
            return Err(report_bad_response("a record batch has a wrong checksum"));
        }
        let body = match self.visible_count {
            0 => Bytes::new(),
            _ => decompress(self.attributes & CODEC_BITS, self.body.clone(), memory)?,
        };
        Ok(Records { input: Input::new(body, false), remaining: self.visible_count, batch: self })
    }
}

/// The unread records of a batch.
pub(crate) struct Records {
    pub(crate) batch: RecordBatch,
    input: Input,
    remaining: i32,
}

impl Records {
    pub(crate) fn read_record(&mut self) -> Result<Option<Record>> {
        if self.remaining == 0 {
            return match self.input.count_remaining() {
                0 => Ok(None),
                _ => Err(report_bad_response("a record batch has more records than it announces")),
            };
        }
        self.remaining -= 1;
        let batch = &self.batch;
        let mut input = Input::new(self.input.read_field()?.unwrap_or_default(), false);
        let [_attributes] = input.read_fixed()?;
        let (time_delta, offset_delta) = (input.read_varint()?, input.read_varint()?);
        if !(0..batch.next_offset - batch.base_offset).contains(&offset_delta) {
            return Err(report_bad_response("a record has an offset outside its batch"));
        }
        let time_ms = match batch.attributes & HAS_APPEND_TIME {
            0 => batch.base_time_ms.saturating_add(time_delta),
            _ => batch.max_time_ms,
        };
        let (key, value) = (input.read_field()?, input.read_field()?);
        Ok(Some(Record { offset: batch.base_offset + offset_delta, time_ms, key, value }))
    }
}
