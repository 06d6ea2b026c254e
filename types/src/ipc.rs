//! Reads Arrow IPC that may be damaged or forged, as in a backup.
//!
//! Arrow allocates whatever size a message announces, which can abort the process, and it panics on other faults.

use std::panic::{AssertUnwindSafe, catch_unwind};

use arrow::array::RecordBatch;
use arrow::buffer::Buffer;
use arrow::datatypes::SchemaRef;
use arrow::error::ArrowError;
use arrow::ipc::reader::{RecordBatchDecoder, StreamReader};
use arrow::ipc::{self, CompressionType, Message, root_as_message};

type Result<T> = std::result::Result<T, ArrowError>;

/// Each message begins with this marker and the length of its metadata.
const MARKER: [u8; 4] = [0xff; 4];
const END_OF_STREAM: [u8; 8] = [0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0];
/// LZ4 cannot expand a byte to more than this.
const EXPANSION_MAX: u64 = 255;
/// Far more than a batch of any release has.
const EXPANDED_BYTES_MAX: u64 = 4 << 30;

/// Reads one message with a batch, which shares its memory. It may be compressed with LZ4.
///
/// # Errors
/// If the message is invalid, or does not fit the schema.
pub fn read_message(bytes: &Buffer, schema: &SchemaRef) -> Result<RecordBatch> {
    let (message, body, rest) = split_message(bytes)?;
    let header = message.header_as_record_batch().ok_or_else(|| refuse("a record batch was expected"))?;
    let body = bytes.slice_with_length(bytes.len() - rest.len() - body.len(), body.len());
    catch_panic(|| {
        RecordBatchDecoder::try_new(&body, header, schema.clone(), &Default::default(), &message.version())?
            .with_require_alignment(false)
            .read_record_batch()
    })
}

/// Reads the first batch of a stream.
///
/// # Errors
/// If the stream is invalid, or has no batch.
pub fn read_stream(bytes: &[u8]) -> Result<RecordBatch> {
    let mut rest = bytes;
    while !rest.is_empty() && rest != END_OF_STREAM {
        (_, _, rest) = split_message(rest)?;
    }
    catch_panic(|| StreamReader::try_new(bytes, None)?.next().ok_or_else(|| refuse("the stream has no batch"))?)
}

/// Returns the metadata of the first message, its body, and what follows it.
fn split_message(bytes: &[u8]) -> Result<(Message<'_>, &[u8], &[u8])> {
    let truncated = || refuse("the message is truncated");
    let (length, rest) = bytes.strip_prefix(&MARKER).and_then(<[u8]>::split_first_chunk).ok_or_else(truncated)?;
    let (metadata, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize).ok_or_else(truncated)?;
    let message = root_as_message(metadata).map_err(|error| refuse(&error.to_string()))?;
    let (body, rest) = rest.split_at_checked(message.bodyLength() as usize).ok_or_else(truncated)?;
    if let Some(header) = message.header_as_record_batch().or_else(|| message.header_as_dictionary_batch()?.data()) {
        check_buffers(header, body)?;
    }
    Ok((message, body, rest))
}

fn check_buffers(header: ipc::RecordBatch<'_>, body: &[u8]) -> Result<()> {
    let codec = header.compression().map(|compression| compression.codec());
    if codec.is_some_and(|codec| codec != CompressionType::LZ4_FRAME) {
        return Err(refuse("the compression is not LZ4"));
    }
    let mut expanded = 0_u64;
    for buffer in header.buffers().into_iter().flatten() {
        let bytes = body.get(buffer.offset() as usize..).and_then(|rest| rest.get(..buffer.length() as usize));
        let bytes = bytes.ok_or_else(|| refuse("a buffer is outside the message"))?;
        if let Some(size) = bytes.first_chunk().filter(|_| codec.is_some()) {
            // A negative size marks a buffer that was left uncompressed.
            expanded = expanded.saturating_add(u64::try_from(i64::from_le_bytes(*size)).unwrap_or(0));
        }
    }
    if expanded > (EXPANSION_MAX * body.len() as u64).min(EXPANDED_BYTES_MAX) {
        return Err(refuse("the buffers announce an impossible size"));
    }
    Ok(())
}

fn catch_panic(read: impl FnOnce() -> Result<RecordBatch>) -> Result<RecordBatch> {
    catch_unwind(AssertUnwindSafe(read)).unwrap_or_else(|_| Err(refuse("the message is malformed")))
}

fn refuse(problem: &str) -> ArrowError {
    ArrowError::IpcError(problem.to_owned())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, Int64Array};
    use arrow::ipc::writer::{IpcWriteOptions, StreamWriter};

    use super::*;

    const ROWS: usize = 1 << 20;

    /// Zeros, which LZ4 compresses best.
    fn write_zeros() -> (RecordBatch, Vec<u8>) {
        let batch = RecordBatch::try_from_iter([("n", Arc::new(Int64Array::from(vec![0; ROWS])) as ArrayRef)]).unwrap();
        let options = IpcWriteOptions::default().try_with_compression(Some(CompressionType::LZ4_FRAME)).unwrap();
        let mut writer = StreamWriter::try_new_with_options(Vec::new(), batch.schema_ref(), options).unwrap();
        writer.write(&batch).unwrap();
        (batch, writer.into_inner().unwrap())
    }

    #[test]
    fn the_highest_compression_is_read() {
        let (batch, stream) = write_zeros();
        assert_eq!(read_stream(&stream).unwrap(), batch);
        let (_, _, message) = split_message(&stream).unwrap();
        assert_eq!(read_message(&Buffer::from(message), batch.schema_ref()).unwrap(), batch);
    }

    #[test]
    fn an_impossible_size_is_refused_before_it_is_allocated() {
        let (_, mut stream) = write_zeros();
        let size = (8 * ROWS as u64).to_le_bytes();
        let at = stream.windows(8).position(|window| window == size).unwrap();
        stream[at..at + 8].copy_from_slice(&(1_u64 << 55).to_le_bytes());
        assert!(read_stream(&stream).unwrap_err().to_string().contains("impossible size"));
        assert!(read_stream(&stream[..at]).unwrap_err().to_string().contains("truncated"));
    }
}
