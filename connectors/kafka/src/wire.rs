//! Reads the primitive types of Kafka's protocol. Every length is checked against the bytes that remain.

use bytes::{Buf, Bytes};
use sightline_connectors::failure::report_bad_response;
use sightline_connectors::memory::Reservation;
use sightline_types::error::{Error, Result};

/// Bounds the brokers, partitions or aborted transactions of a response, which are not counted against the pool.
const ELEMENTS_MAX: usize = 1 << 18;

/// The unread part of a response or a record batch.
#[derive(Clone)]
pub(crate) struct Input {
    bytes: Bytes,
    /// Newer versions of a message have variable-length sizes and tagged fields.
    is_flexible: bool,
}

impl Input {
    pub(crate) fn new(bytes: Bytes, is_flexible: bool) -> Input {
        Input { bytes, is_flexible }
    }

    pub(crate) fn count_remaining(&self) -> usize {
        self.bytes.len()
    }

    pub(crate) fn take(&mut self, length: usize) -> Result<Bytes> {
        if length > self.bytes.len() {
            return Err(report_truncation());
        }
        Ok(self.bytes.split_to(length))
    }

    pub(crate) fn skip(&mut self, length: usize) -> Result<()> {
        if length > self.bytes.len() {
            return Err(report_truncation());
        }
        self.bytes.advance(length);
        Ok(())
    }

    pub(crate) fn read_fixed<const N: usize>(&mut self) -> Result<[u8; N]> {
        let value = *self.bytes.first_chunk::<N>().ok_or_else(report_truncation)?;
        self.bytes.advance(N);
        Ok(value)
    }

    pub(crate) fn read_i16(&mut self) -> Result<i16> {
        self.read_fixed().map(i16::from_be_bytes)
    }

    pub(crate) fn read_i32(&mut self) -> Result<i32> {
        self.read_fixed().map(i32::from_be_bytes)
    }

    pub(crate) fn read_i64(&mut self) -> Result<i64> {
        self.read_fixed().map(i64::from_be_bytes)
    }

    fn read_unsigned_varint(&mut self) -> Result<u64> {
        let mut value = 0;
        for (index, byte) in self.bytes.iter().take(10).enumerate() {
            value |= u64::from(byte & 0x7f) << (7 * index);
            if byte & 0x80 == 0 {
                self.bytes.advance(index + 1);
                return Ok(value);
            }
        }
        Err(report_truncation())
    }

    /// Reads a number in zigzag encoding.
    pub(crate) fn read_varint(&mut self) -> Result<i64> {
        self.read_unsigned_varint().map(|value| (value >> 1) as i64 ^ -((value & 1) as i64))
    }

    /// Reads a key or value of a record, which may be null.
    pub(crate) fn read_field(&mut self) -> Result<Option<Bytes>> {
        usize::try_from(self.read_varint()?).ok().map(|length| self.take(length)).transpose()
    }

    /// Null counts as empty here and below.
    fn read_length(&mut self) -> Result<usize> {
        if self.is_flexible {
            return usize::try_from(self.read_unsigned_varint()?.saturating_sub(1)).map_err(|_| report_truncation());
        }
        Ok(self.read_i32()?.max(0) as usize)
    }

    pub(crate) fn read_bytes(&mut self) -> Result<Bytes> {
        let length = self.read_length()?;
        self.take(length)
    }

    pub(crate) fn read_string(&mut self) -> Result<String> {
        let length = if self.is_flexible { self.read_length()? } else { self.read_i16()?.max(0) as usize };
        if length > i16::MAX as usize {
            return Err(report_bad_response("a string is too long"));
        }
        Ok(String::from_utf8_lossy(&self.take(length)?).replace('\0', " "))
    }

    /// The result grows with the elements that are present, not with the announced count.
    pub(crate) fn read_array<T>(&mut self, mut read: impl FnMut(&mut Input) -> Result<T>) -> Result<Vec<T>> {
        let count = self.read_length()?;
        if count > self.bytes.len().min(ELEMENTS_MAX) {
            return Err(report_bad_response(format!("a list announces {count} elements")));
        }
        (0..count).map(|_| read(self)).collect()
    }

    /// Enters a list of topics, of which one was requested.
    pub(crate) fn enter_only_element(&mut self) -> Result<()> {
        match self.read_length()? {
            1 => Ok(()),
            count => Err(report_bad_response(format!("expected 1 topic, found {count}"))),
        }
    }

    pub(crate) fn skip_tagged_fields(&mut self) -> Result<()> {
        if self.is_flexible {
            for _ in 0..self.read_unsigned_varint()? {
                self.read_unsigned_varint()?;
                let length = self.read_unsigned_varint()?;
                self.skip(usize::try_from(length).unwrap_or(usize::MAX))?;
            }
        }
        Ok(())
    }
}

fn report_truncation() -> Error {
    report_bad_response("a field exceeds its message")
}

/// Returns bytes that hold their reservation until the last slice of them is dropped.
pub(crate) fn attach_reservation(buffer: Vec<u8>, reservation: Box<dyn Reservation>) -> Bytes {
    Bytes::from_owner(ReservedBuffer { buffer, _reservation: reservation })
}

struct ReservedBuffer {
    buffer: Vec<u8>,
    _reservation: Box<dyn Reservation>,
}

impl AsRef<[u8]> for ReservedBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.buffer
    }
}
