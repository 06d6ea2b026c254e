//! The body of a request: bounded, also after decompression, and counted against the memory pool.

use std::io::Read;
use std::sync::Arc;

use datafusion::execution::memory_pool::{MemoryConsumer, MemoryPool, MemoryReservation};
use flate2::read::MultiGzDecoder;
use sightline_context::error::from_datafusion;
use sightline_context::memory::Owner;
use sightline_context::session_handle::SessionHandle;
use sightline_session::session::Session;
use sightline_types::error::{Error, Object, Result, SqlState};

/// The largest body of line protocol or remote write, before and after decompression.
pub const BODY_BYTES_MAX: usize = 32 << 20;
/// Marks the error of a body that is too large.
const SIZE_CONSTRAINT: &str = "body_size";
const INFLATED_CHUNK_BYTES: usize = 64 << 10;
/// Reservations grow by at least this much.
const RESERVED_STEP_BYTES: usize = 64 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compression {
    None,
    Gzip,
    /// The block format, without frames.
    Snappy,
}

/// An estimate of memory in use, reserved before it is allocated.
pub(crate) struct Allowance {
    reservation: MemoryReservation,
    reserved: usize,
    used: usize,
}

impl Allowance {
    pub(crate) fn new(pool: &Arc<dyn MemoryPool>) -> Allowance {
        Allowance { reservation: MemoryConsumer::new("pushed data").register(pool), reserved: 0, used: 0 }
    }

    /// # Errors
    /// 53200.
    #[inline]
    pub(crate) fn add(&mut self, bytes: usize) -> Result<()> {
        self.used = self.used.saturating_add(bytes);
        if self.used > self.reserved {
            let step = (self.used - self.reserved).max(RESERVED_STEP_BYTES);
            self.reservation.try_grow(step).map_err(from_datafusion)?;
            self.reserved += step;
        }
        Ok(())
    }
}

pub struct Payload {
    bytes: Vec<u8>,
    limit: usize,
    pool: Arc<dyn MemoryPool>,
    memory: Allowance,
}

impl Payload {
    /// An empty body that counts against the limits of the session and its tenant.
    pub fn for_session(session: &Session) -> Payload {
        let (database, (pid, _)) = (&session.database, session.cancel_key());
        let owner = Owner::statement(pid, session.identity.tenant, &database.engine.meta(), &session.settings);
        Payload::new(database.memory.statement(owner).loads(), BODY_BYTES_MAX)
    }

    pub(crate) fn new(pool: Arc<dyn MemoryPool>, limit: usize) -> Payload {
        Payload { bytes: Vec::new(), limit, memory: Allowance::new(&pool), pool }
    }

    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub(crate) fn pool(&self) -> &Arc<dyn MemoryPool> {
        &self.pool
    }

    /// # Errors
    /// 54000 if a body of this length exceeds the limit.
    pub fn check_length(&self, length: usize) -> Result<()> {
        if length <= self.limit {
            return Ok(());
        }
        let object = Object { constraint: Some(SIZE_CONSTRAINT.to_string()), ..Object::default() };
        let message = format!("the body is larger than {} bytes", self.limit);
        Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
            .detail("The limit applies after decompression.")
            .object(object))
    }

    /// Makes room for a body of this length.
    ///
    /// # Errors
    /// 54000, 53200.
    pub fn reserve(&mut self, length: usize) -> Result<()> {
        self.check_length(length)?;
        if length > self.bytes.capacity() {
            let capacity = length.max(2 * self.bytes.capacity()).min(self.limit);
            self.memory.add(capacity - self.bytes.capacity())?;
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        Ok(())
    }

    /// # Errors
    /// 54000, 53200.
    pub fn append(&mut self, chunk: &[u8]) -> Result<()> {
        self.reserve(self.bytes.len() + chunk.len())?;
        self.bytes.extend_from_slice(chunk);
        Ok(())
    }

    /// Returns none for a body that is not compressed.
    pub(crate) fn decompress(&self, compression: Compression, handle: &SessionHandle) -> Result<Option<Payload>> {
        let mut plain = Payload::new(self.pool.clone(), self.limit);
        match compression {
            Compression::None => return Ok(None),
            Compression::Gzip => {
                let (mut decoder, mut chunk) = (MultiGzDecoder::new(self.bytes()), vec![0; INFLATED_CHUNK_BYTES]);
                while let length @ 1.. = decoder.read(&mut chunk).map_err(|_| refuse_format("gzip"))? {
                    handle.check()?;
                    plain.append(&chunk[..length])?;
                }
            }
            Compression::Snappy => {
                let length = snap::raw::decompress_len(&self.bytes).map_err(|_| refuse_format("snappy"))?;
                plain.reserve(length)?;
                plain.bytes.resize(length, 0);
                snap::raw::Decoder::new()
                    .decompress(&self.bytes, &mut plain.bytes)
                    .map_err(|_| refuse_format("snappy"))?;
            }
        }
        Ok(Some(plain))
    }
}

pub(crate) fn refuse_format(format: &str) -> Error {
    Error::new(SqlState::INVALID_BINARY_REPRESENTATION, format!("the body is not valid {format}"))
}

/// Whether this is the error of a body over its limit.
pub fn is_too_large(error: &Error) -> bool {
    error.code() == SqlState::PROGRAM_LIMIT_EXCEEDED
        && error.get_object().is_some_and(|object| object.constraint.as_deref() == Some(SIZE_CONSTRAINT))
}
