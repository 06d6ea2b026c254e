//! Reads the integers and strings of a packet, with bounds checks.

use sightline_connectors::failure::report_bad_response;
use sightline_types::error::Result;

/// The bytes that remain.
#[derive(Clone, Copy)]
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl<'a> Reader<'a> {
    pub(crate) fn take(&mut self, length: usize) -> Result<&'a [u8]> {
        let (head, tail) =
            self.0.split_at_checked(length).ok_or_else(|| report_bad_response("a packet is too short"))?;
        self.0 = tail;
        Ok(head)
    }

    pub(crate) fn read_byte(&mut self) -> Result<u8> {
        Ok(self.take(1)?[0])
    }

    /// Little-endian.
    pub(crate) fn read_unsigned(&mut self, width: usize) -> Result<u64> {
        Ok(self.take(width)?.iter().rev().fold(0, |number, byte| (number << 8) | u64::from(*byte)))
    }

    /// Little-endian, of one to eight bytes.
    pub(crate) fn read_signed(&mut self, width: usize) -> Result<i64> {
        let shift = 64 - 8 * width;
        Ok(((self.read_unsigned(width)? << shift) as i64) >> shift)
    }

    pub(crate) fn read_size(&mut self, width: usize) -> Result<usize> {
        Ok(self.read_unsigned(width)? as usize)
    }

    pub(crate) fn read_big_endian(&mut self, width: usize) -> Result<u64> {
        Ok(self.take(width)?.iter().fold(0, |number, byte| (number << 8) | u64::from(*byte)))
    }

    /// A length-encoded integer.
    pub(crate) fn read_length(&mut self) -> Result<usize> {
        match self.read_byte()? {
            0xfc => self.read_size(2),
            0xfd => self.read_size(3),
            0xfe => self.read_size(8),
            byte => Ok(usize::from(byte)),
        }
    }

    /// A length-encoded string.
    pub(crate) fn read_string(&mut self) -> Result<&'a [u8]> {
        let length = self.read_length()?;
        self.take(length)
    }

    /// A string whose length has `width` bytes.
    pub(crate) fn read_prefixed(&mut self, width: usize) -> Result<&'a [u8]> {
        let length = self.read_size(width)?;
        self.take(length)
    }

    /// A string that ends with NUL, or with the packet.
    pub(crate) fn read_terminated(&mut self) -> &'a [u8] {
        let (head, tail) = self.0.split_at(self.0.iter().position(|byte| *byte == 0).unwrap_or(self.0.len()));
        self.0 = tail.get(1..).unwrap_or_default();
        head
    }
}

pub(crate) fn is_bit_set(bitmap: &[u8], index: usize) -> bool {
    bitmap.get(index / 8).is_some_and(|byte| byte & (1 << (index % 8)) != 0)
}
