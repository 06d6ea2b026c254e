//! Encodes an uncompressed record batch in message format 2.

use bytes::{BufMut, Bytes};

use super::requests::ProducerId;

pub(super) const HEADER_BYTES: usize = 61;
/// Three lengths and an offset of up to five bytes each, the attributes, the time, and the number of headers.
pub(super) const RECORD_OVERHEAD_BYTES_MAX: usize = 23;

/// The base offset and the length, which the length does not count.
const PREFIX_BYTES: usize = 12;
/// The checksum covers what follows it.
const CHECKSUM_END: usize = 21;

#[derive(Default)]
pub(super) struct Batch {
    records: Vec<u8>,
    count: i32,
}

impl Batch {
    pub(super) fn count_records(&self) -> i32 {
        self.count
    }

    pub(super) fn push(&mut self, key: &[u8], value: Option<&[u8]>) {
        let start = self.records.len();
        // No attributes, and the time of the batch.
        self.records.extend_from_slice(&[0, 0]);
        write_varint(&mut self.records, self.count);
        for field in [Some(key), value] {
            write_varint(&mut self.records, field.map_or(-1, |bytes| bytes.len() as i32));
            self.records.extend_from_slice(field.unwrap_or_default());
        }
        // No headers.
        self.records.push(0);
        // The record's length precedes it.
        let end = self.records.len();
        write_varint(&mut self.records, (end - start) as i32);
        let length_bytes = self.records.len() - end;
        self.records[start..].rotate_right(length_bytes);
        self.count += 1;
    }

    /// Returns the batch with its header. `sequence` is the number of its first record.
    pub(super) fn seal(&self, time_ms: i64, producer: Option<ProducerId>, sequence: i32) -> Bytes {
        let (id, epoch, sequence) = producer.map_or((-1, -1, -1), |producer| (producer.id, producer.epoch, sequence));
        let (base_offset, leader_epoch, format, checksum, attributes) = (0, -1, 2, 0, 0);
        let mut out = Vec::with_capacity(HEADER_BYTES + self.records.len());
        out.put_i64(base_offset);
        out.put_i32((HEADER_BYTES - PREFIX_BYTES + self.records.len()) as i32);
        out.put_i32(leader_epoch);
        out.put_i8(format);
        out.put_u32(checksum);
        out.put_i16(attributes);
        out.put_i32(self.count - 1);
        // The first time and the latest.
        out.put_i64(time_ms);
        out.put_i64(time_ms);
        out.put_i64(id);
        out.put_i16(epoch);
        out.put_i32(sequence);
        out.put_i32(self.count);
        out.extend_from_slice(&self.records);
        let checksum = crc32c::crc32c(&out[CHECKSUM_END..]);
        out[CHECKSUM_END - size_of::<u32>()..CHECKSUM_END].copy_from_slice(&checksum.to_be_bytes());
        out.into()
    }
}

/// Writes a number in zigzag encoding.
fn write_varint(out: &mut Vec<u8>, number: i32) {
    let mut rest = ((number << 1) ^ (number >> 31)) as u32;
    while rest >= 0x80 {
        out.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}
