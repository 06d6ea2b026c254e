//! Reads the body of a request, inflating gzip as it arrives. Limits apply to the inflated bytes.

use std::io::Write;
use std::time::Duration;

use axum::body::{Body, BodyDataStream};
use axum::http::{HeaderMap, StatusCode, header};
use bytes::Bytes;
use flate2::write::MultiGzDecoder;
use futures::StreamExt;
use sightline_macros::boxed;
use sightline_storage::error::{Error, Result, SqlState};

use crate::envelope::Failure;

/// How long a client may send or read nothing in the middle of a body.
pub const STALL_TIMEOUT: Duration = Duration::from_mins(1);
/// Deflate expands by a factor of at most 1,032, so one step yields about 1 MiB at most.
const INFLATE_STEP_BYTES: usize = 1 << 10;

/// The chunks of a body.
pub struct BodyReader {
    chunks: BodyDataStream,
    decoder: Option<MultiGzDecoder<Vec<u8>>>,
    /// Compressed bytes that the decoder has not seen yet.
    pending: Bytes,
    received: u64,
    returned: u64,
    max_bytes: u64,
}

impl BodyReader {
    /// # Errors
    /// 415 for an unknown `Content-Encoding`, 413 if `Content-Length` exceeds the limit.
    pub fn new(headers: &HeaderMap, body: Body, max_bytes: u64) -> Result<BodyReader, Failure> {
        let encoding = headers.get(header::CONTENT_ENCODING).map(|value| value.as_bytes().to_ascii_lowercase());
        let decoder = match encoding.as_deref() {
            None | Some(b"" | b"identity") => None,
            Some(b"gzip" | b"x-gzip") => Some(MultiGzDecoder::new(Vec::new())),
            Some(_) => {
                let failure = Failure::invalid("Content-Encoding", "must be gzip or identity");
                return Err(failure.with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE));
            }
        };
        let chunks = body.into_data_stream();
        let reader = BodyReader { chunks, decoder, pending: Bytes::new(), received: 0, returned: 0, max_bytes };
        let length = headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok());
        reader.check_size(length.unwrap_or_default())?;
        Ok(reader)
    }

    fn check_size(&self, bytes: u64) -> Result<(), Failure> {
        if bytes <= self.max_bytes {
            return Ok(());
        }
        let message = format!("the body is larger than {} bytes", self.max_bytes);
        Err(Failure::new(StatusCode::PAYLOAD_TOO_LARGE, SqlState::PROGRAM_LIMIT_EXCEEDED, message).with_field("body"))
    }

    /// The next chunk, which may be empty; none at the end.
    ///
    /// # Errors
    /// 413 beyond the limit, 408 if the client stalls, 400 if the body breaks off or is not valid gzip.
    #[boxed]
    pub async fn read_chunk(&mut self) -> Result<Option<Bytes>, Failure> {
        if self.pending.is_empty() {
            let Some(chunk) = self.receive().await? else {
                let rest = self.decoder.take().map(MultiGzDecoder::finish).transpose().map_err(refuse_gzip)?;
                return rest.map(|rest| self.count(rest.into())).transpose();
            };
            self.pending = chunk;
        }
        let Some(decoder) = &mut self.decoder else {
            let chunk = std::mem::take(&mut self.pending);
            return self.count(chunk).map(Some);
        };
        while !self.pending.is_empty() && decoder.get_ref().len() < 64 * INFLATE_STEP_BYTES {
            decoder
                .write_all(&self.pending.split_to(self.pending.len().min(INFLATE_STEP_BYTES)))
                .map_err(refuse_gzip)?;
        }
        let chunk = std::mem::take(decoder.get_mut());
        tokio::task::consume_budget().await;
        self.count(chunk.into()).map(Some)
    }

    fn count(&mut self, chunk: Bytes) -> Result<Bytes, Failure> {
        self.returned += chunk.len() as u64;
        self.check_size(self.returned).map(|()| chunk)
    }

    async fn receive(&mut self) -> Result<Option<Bytes>, Failure> {
        let stalled = |_| Error::new(SqlState::QUERY_CANCELED, "the body did not arrive in time");
        let broken =
            |e| Failure::new(StatusCode::BAD_REQUEST, SqlState::CONNECTION_FAILURE, format!("the body broke off: {e}"));
        let chunk = tokio::time::timeout(STALL_TIMEOUT, self.chunks.next()).await.map_err(stalled)?;
        let chunk = chunk.transpose().map_err(broken)?;
        self.received += chunk.as_ref().map_or(0, |chunk| chunk.len() as u64);
        self.check_size(self.received).map(|()| chunk)
    }
}

fn refuse_gzip(error: std::io::Error) -> Failure {
    let message = format!("the body is not valid gzip: {error}");
    Failure::from(Error::new(SqlState::INVALID_BINARY_REPRESENTATION, message)).with_field("body")
}

/// Reads a whole body. `admit` is asked before it grows to a size.
///
/// # Errors
/// Those of [`BodyReader`] and of `admit`.
pub async fn read_body(
    headers: &HeaderMap,
    body: Body,
    max_bytes: usize,
    mut admit: impl FnMut(usize) -> Result<()>,
) -> Result<Bytes, Failure> {
    let (mut reader, mut bytes) = (BodyReader::new(headers, body, max_bytes as u64)?, Vec::new());
    while let Some(chunk) = reader.read_chunk().await? {
        admit(bytes.len() + chunk.len())?;
        bytes.extend_from_slice(&chunk);
    }
    Ok(bytes.into())
}
