//! Decompresses record batches, within a size limit and the memory pool.

use std::fmt::Display;
use std::io::Read;

use bytes::Bytes;
use sightline_connectors::failure::report_bad_response;
use sightline_connectors::memory::{MESSAGE_BYTES_MAX, Memory, Reservation};
use sightline_types::error::{Error, Result, SqlState};

use crate::wire::{Input, attach_reservation};

/// Java clients split Snappy data into blocks, after this marker and two version numbers.
const SNAPPY_BLOCKS_MARKER: &[u8] = b"\x82SNAPPY\0";
/// Bounds the window that a zstd frame can request. The highest compression level uses 2^27 bytes.
const ZSTD_WINDOW_LOG_MAX: u32 = 27;
const FIRST_STEP_BYTES: usize = 64 << 10;

/// `codec` is the lowest three bits of a batch's attributes.
pub(crate) fn decompress(codec: i16, data: Bytes, memory: &dyn Memory) -> Result<Bytes> {
    if codec == 0 {
        return Ok(data);
    }
    let mut output = Output { buffer: Vec::new(), reservation: memory.open_reservation() };
    match codec {
        1 => output.append_stream(flate2::bufread::MultiGzDecoder::new(&data[..]))?,
        2 if data.starts_with(SNAPPY_BLOCKS_MARKER) => {
            let mut input = Input::new(data, false);
            input.skip(SNAPPY_BLOCKS_MARKER.len() + 2 * size_of::<i32>())?;
            while input.count_remaining() > 0 {
                output.append_snappy(&input.read_bytes()?)?;
            }
        }
        2 => output.append_snappy(&data)?,
        3 => output.append_stream(lz4_flex::frame::FrameDecoder::new(&data[..]))?,
        4 => {
            let mut decoder = zstd::stream::read::Decoder::with_buffer(&data[..]).map_err(report_corruption)?;
            decoder.window_log_max(ZSTD_WINDOW_LOG_MAX).map_err(report_corruption)?;
            output.append_stream(decoder)?;
        }
        _ => return Err(Error::unsupported(format!("compression type {codec} is not supported"))),
    }
    Ok(attach_reservation(output.buffer, output.reservation))
}

struct Output {
    buffer: Vec<u8>,
    reservation: Box<dyn Reservation>,
}

impl Output {
    fn append_stream(&mut self, mut stream: impl Read) -> Result<()> {
        loop {
            // One byte beyond the limit shows that the stream exceeds it.
            let step = self.buffer.len().max(FIRST_STEP_BYTES).min(MESSAGE_BYTES_MAX + 1 - self.buffer.len());
            self.reserve(step)?;
            let count = stream.by_ref().take(step as u64).read_to_end(&mut self.buffer).map_err(report_corruption)?;
            check_size(self.buffer.len())?;
            if count < step {
                return Ok(());
            }
        }
    }

    fn append_snappy(&mut self, block: &[u8]) -> Result<()> {
        let (start, length) = (self.buffer.len(), snap::raw::decompress_len(block).map_err(report_corruption)?);
        check_size(start.saturating_add(length))?;
        self.reserve(length)?;
        self.buffer.resize(start + length, 0);
        snap::raw::Decoder::new().decompress(block, &mut self.buffer[start..]).map(drop).map_err(report_corruption)
    }

    fn reserve(&mut self, additional: usize) -> Result<()> {
        self.reservation.resize(self.buffer.len() + additional)?;
        self.buffer.reserve_exact(additional);
        Ok(())
    }
}

fn check_size(bytes: usize) -> Result<()> {
    if bytes > MESSAGE_BYTES_MAX {
        let message = format!("a record batch exceeds {} MiB after decompression", MESSAGE_BYTES_MAX >> 20);
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    Ok(())
}

fn report_corruption(cause: impl Display) -> Error {
    report_bad_response(format!("a record batch cannot be decompressed: {cause}"))
}
