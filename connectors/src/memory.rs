//! Accounting for the buffers of connectors.

use sightline_types::error::Result;

/// The largest message, row or page that a connector accepts. Check a length from the other side against it before allocating.
pub const MESSAGE_BYTES_MAX: usize = 64 << 20;

/// The node's memory pool.
pub trait Memory: Send + Sync {
    /// Returns an empty reservation.
    fn open_reservation(&self) -> Box<dyn Reservation>;
}

/// Memory that is counted until the reservation is dropped.
pub trait Reservation: Send + Sync {
    /// Sets the size. Fails with 53200 if the pool has no room.
    fn resize(&mut self, bytes: usize) -> Result<()>;
}
