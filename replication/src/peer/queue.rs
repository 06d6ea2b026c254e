//! The frames that wait for one connection.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::io::AsyncWrite;
use tokio::sync::Notify;

use super::frame::write_frames;

/// What a queued frame costs beside its bytes.
const OVERHEAD_BYTES: usize = 64;

/// A bounded queue with one consumer.
pub(super) struct Queue {
    /// A frame is accepted while less than this is queued, so that even the largest one fits.
    bytes_max: usize,
    frames: Mutex<(Vec<Bytes>, usize)>,
    wake: Notify,
}

impl Queue {
    pub(super) fn new(bytes_max: usize) -> Queue {
        Queue { bytes_max, frames: Mutex::default(), wake: Notify::new() }
    }

    /// Returns false if the queue is full.
    pub(super) fn push(&self, frame: Bytes) -> bool {
        {
            let (frames, bytes) = &mut *self.frames.lock();
            if *bytes >= self.bytes_max {
                return false;
            }
            *bytes += frame.len() + OVERHEAD_BYTES;
            frames.push(frame);
        }
        self.wake();
        true
    }

    pub(super) fn take(&self) -> Vec<Bytes> {
        std::mem::take(&mut *self.frames.lock()).0
    }

    /// Ends the current or the next [`Queue::wait`].
    pub(super) fn wake(&self) {
        self.wake.notify_one();
    }

    /// Waits for a frame or a [`Queue::wake`].
    pub(super) async fn wait(&self) {
        if self.frames.lock().0.is_empty() {
            self.wake.notified().await;
        }
    }

    /// Writes frames until the connection fails. With `ping`, it writes an empty frame whenever it has been idle that long.
    pub(super) async fn write_to(&self, w: &mut (impl AsyncWrite + Unpin), ping: Option<Duration>) -> io::Error {
        loop {
            let idle = match ping {
                Some(interval) => tokio::time::timeout(interval, self.wait()).await.is_err(),
                None => {
                    self.wait().await;
                    false
                }
            };
            let frames = if idle { vec![Bytes::new()] } else { self.take() };
            if let Err(e) = write_frames(w, &frames).await {
                return e;
            }
        }
    }
}
