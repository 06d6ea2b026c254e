//! Frames: a big-endian length of four bytes, then that many bytes.

use std::io;
use std::time::Duration;

use bytes::{BufMut, Bytes};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// A task yields after it has encrypted or decrypted this much, so that a large frame delays no heartbeat.
const CHUNK_BYTES: usize = 128 << 10;
/// Frames are copied together up to this size, so that they share TLS records and system calls.
const BATCH_BYTES: usize = 32 << 10;

/// Writes one frame and flushes it.
///
/// # Errors
/// Those of the socket; `InvalidInput` for 4 GiB or more.
pub async fn write_frame(w: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> io::Result<()> {
    write_frames(w, &[bytes]).await
}

/// Writes frames with one flush.
pub(super) async fn write_frames(w: &mut (impl AsyncWrite + Unpin), frames: &[impl AsRef<[u8]>]) -> io::Result<()> {
    let mut batch = Vec::new();
    let mut since_yield = 0;
    for frame in frames {
        let frame = frame.as_ref();
        batch.put_u32(u32::try_from(frame.len()).map_err(|e| io::Error::new(io::ErrorKind::InvalidInput, e))?);
        let (head, rest) = frame.split_at(frame.len().min(BATCH_BYTES.saturating_sub(batch.len())));
        batch.extend_from_slice(head);
        if batch.len() < BATCH_BYTES {
            continue;
        }
        w.write_all(&batch).await?;
        since_yield += batch.len();
        batch.clear();
        for chunk in rest.chunks(CHUNK_BYTES) {
            w.write_all(chunk).await?;
            since_yield += chunk.len();
            if since_yield >= CHUNK_BYTES {
                since_yield = 0;
                tokio::task::yield_now().await;
            }
        }
    }
    w.write_all(&batch).await?;
    w.flush().await
}

/// Reads one frame; none if the connection ends before it. Dropping the future loses what it has read.
///
/// # Errors
/// Those of the socket; `InvalidData` for more than `max` bytes; `UnexpectedEof` if the connection ends within the frame.
pub async fn read_frame(r: &mut (impl AsyncRead + Unpin), max: usize) -> io::Result<Option<Bytes>> {
    read_frame_within(r, max, None).await
}

/// Like [`read_frame`], but fails with `TimedOut` if no byte arrives for `stall`.
pub(super) async fn read_frame_within(
    r: &mut (impl AsyncRead + Unpin),
    max: usize,
    stall: Option<Duration>,
) -> io::Result<Option<Bytes>> {
    let mut head = [0; 4];
    let first = limit_wait(stall, r.read(&mut head)).await?;
    if first == 0 {
        return Ok(None);
    }
    limit_wait(stall, r.read_exact(&mut head[first..])).await?;
    let length = u32::from_be_bytes(head) as usize;
    if length > max {
        let message = format!("a frame of {length} bytes exceeds the limit of {max} bytes");
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }
    let mut frame = Vec::with_capacity(length);
    while frame.len() < length {
        let before = frame.len();
        let mut room = (&mut frame).limit((length - before).min(CHUNK_BYTES));
        if limit_wait(stall, r.read_buf(&mut room)).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if frame.len() / CHUNK_BYTES > before / CHUNK_BYTES {
            tokio::task::yield_now().await;
        }
    }
    Ok(Some(frame.into()))
}

/// Fails with `TimedOut` after `limit`.
pub(super) async fn limit_wait<T>(limit: Option<Duration>, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    match limit {
        Some(limit) => tokio::time::timeout(limit, work).await?,
        None => work.await,
    }
}
