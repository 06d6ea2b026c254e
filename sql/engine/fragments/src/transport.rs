//! How nodes reach each other. The server implements these traits on its peer connections.

use async_trait::async_trait;
use bytes::Bytes;
use sightline_storage::cluster::NodeId;
use sightline_types::error::Result;

/// The largest frame of a [`Channel`].
pub const FRAME_BYTES_MAX: usize = 128 << 20;

/// Connects to other nodes.
#[async_trait]
pub trait Transport: Send + Sync {
    /// Returns a channel that nobody else uses.
    ///
    /// # Errors
    /// 08006 if the node cannot be reached.
    async fn connect(&self, node: NodeId) -> Result<Box<dyn Channel>>;
}

/// An ordered exchange of frames with one node. Dropping it stops the work at the other end.
#[async_trait]
pub trait Channel: Send {
    /// Sends a frame, and waits while the other end does not read.
    ///
    /// # Errors
    /// 08006 if the node is lost.
    async fn send(&mut self, frame: &[u8]) -> Result<()>;

    /// Waits for a frame.
    ///
    /// # Errors
    /// 08006 if the node is lost or has closed the channel.
    async fn receive(&mut self) -> Result<Bytes>;

    /// Returns when the other end, which must not be sending, is lost or has closed the channel. Cancel safe.
    async fn wait_closed(&mut self);

    /// Offers the channel for reuse after a complete response.
    fn release(self: Box<Self>);
}
