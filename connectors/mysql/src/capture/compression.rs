//! Compressed parts of the log: whole transactions in MySQL, the end of an event in MariaDB.

use std::io::{Cursor, Read};

use bytes::Bytes;
use sightline_connectors::failure::report_bad_response;
use sightline_connectors::memory::{MESSAGE_BYTES_MAX, Reservation};
use sightline_types::error::{Error, Result, SqlState};

use crate::reader::Reader;

pub(super) const HEADER_BYTES: usize = 19;
const COMPRESSION_FIELD: usize = 2;
const ZSTD: usize = 0;
const UNCOMPRESSED: usize = 255;

/// The events of a compressed transaction. They are expanded one at a time, so only each of them is limited in size.
pub(super) struct Payload(Box<dyn Read + Send + Sync>);

impl Payload {
    pub(super) fn open(mut body: Reader<'_>) -> Result<Payload> {
        let mut compression = UNCOMPRESSED;
        while let field @ 1.. = body.read_length()? {
            let mut value = Reader(body.read_string()?);
            if field == COMPRESSION_FIELD {
                compression = value.read_length()?;
            }
        }
        let input = Cursor::new(Bytes::copy_from_slice(body.0));
        match compression {
            ZSTD => Ok(Payload(Box::new(zstd::Decoder::with_buffer(input).map_err(report_damage)?))),
            UNCOMPRESSED => Ok(Payload(Box::new(input))),
            other => Err(Error::unsupported(format!("the binary log has the unknown compression {other}"))),
        }
    }

    /// The event has no checksum.
    pub(super) fn read_event(&mut self, reservation: &mut dyn Reservation) -> Result<Option<Vec<u8>>> {
        let mut event = Vec::new();
        if self.0.by_ref().take(HEADER_BYTES as u64).read_to_end(&mut event).map_err(report_damage)? == 0 {
            return Ok(None);
        }
        let length = Reader(&Reader(&event).take(HEADER_BYTES)?[9..]).read_size(4)?.max(HEADER_BYTES);
        reserve(length, reservation)?;
        event.resize(length, 0);
        self.0.read_exact(&mut event[HEADER_BYTES..]).map_err(report_damage)?;
        Ok(Some(event))
    }
}

/// Expands MariaDB's rows or statement. The low bits of the first byte give the width of the length that follows.
pub(super) fn inflate(mut body: Reader<'_>, reservation: &mut dyn Reservation) -> Result<Vec<u8>> {
    let width = usize::from(body.read_byte()? & 7);
    let length = body.read_big_endian(width)? as usize;
    reserve(length, reservation)?;
    let mut bytes = vec![0; length];
    flate2::bufread::ZlibDecoder::new(body.0).read_exact(&mut bytes).map_err(report_damage)?;
    Ok(bytes)
}

fn reserve(length: usize, reservation: &mut dyn Reservation) -> Result<()> {
    if length > MESSAGE_BYTES_MAX {
        let message = format!("an event of the binary log is larger than {} MiB", MESSAGE_BYTES_MAX >> 20);
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    reservation.resize(length.next_multiple_of(64 << 10))
}

fn report_damage(cause: impl std::fmt::Display) -> Error {
    report_bad_response(format!("a compressed event of the binary log is damaged: {cause}"))
}
