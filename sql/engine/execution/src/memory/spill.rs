//! Files for what statements have no memory for: sorts, hash tables, shared WITH queries.
//!
//! They lie in `tmp/` of the data directory. A file goes when nobody needs it any more, which is at the end of its
//! statement at the latest; what a crash leaves goes at the next start. One statement's files have at most `temp_file_limit`
//! bytes (53400), those of all together at most [`SPILL_LIMIT`], and they leave the disk's reserve to writes (53100).
//! <https://www.postgresql.org/docs/15/runtime-config-resource.html#GUC-TEMP-FILE-LIMIT>

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use datafusion::common::{Result, exec_datafusion_err};
use datafusion::execution::spill_file::{SpillFile, SpillWriter, TempFileFactory};
use futures::Stream;
use futures::stream::try_unfold;
use parking_lot::Mutex;
use sightline_functions::error::to_datafusion;
use sightline_storage::encryption::EncryptedFile;
use sightline_storage::engine::Engine;
use sightline_storage::integrity::resume_crc;
use sightline_types::error::{Error, SqlState};

use super::{Usage, shown};

/// The most bytes of all files together (100 GiB): more is a query gone wild.
pub const SPILL_LIMIT: u64 = 100 << 30;
/// After so many bytes the disk's free space is looked at again.
const LOOK_BYTES: u64 = 32 << 20;
/// Bytes that are read and checked at a time.
const CHUNK_BYTES: u64 = 128 << 10;

/// Where all statements of a node spill.
pub(crate) struct SpillSpace {
    engine: Arc<Engine>,
    held: AtomicU64,
    next: AtomicU64,
}

impl SpillSpace {
    pub(super) fn new(engine: Arc<Engine>) -> SpillSpace {
        SpillSpace { engine, held: AtomicU64::new(0), next: AtomicU64::new(0) }
    }

    /// Bytes of all files.
    pub(crate) fn held(&self) -> u64 {
        self.held.load(Ordering::Relaxed)
    }
}

impl std::fmt::Debug for SpillSpace {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SpillSpace").field("held", &self.held).finish_non_exhaustive()
    }
}

/// Makes the files of one statement.
#[derive(Debug)]
pub(super) struct Spills {
    space: Arc<SpillSpace>,
    usage: Arc<Usage>,
}

impl Spills {
    pub(super) fn new(space: Arc<SpillSpace>, usage: Arc<Usage>) -> Spills {
        Spills { space, usage }
    }
}

impl TempFileFactory for Spills {
    fn create_temp_file(&self, _: &str) -> Result<Arc<dyn SpillFile>> {
        let number = self.space.next.fetch_add(1, Ordering::Relaxed);
        let path = self.space.engine.temporary().join(format!("{}-{number}.spill", self.usage.owner.pid));
        let file = File::options().create_new(true).read(true).write(true).open(&path);
        let file = file.map_err(|e| to_datafusion(Error::from(e)))?;
        let file = match self.space.engine.encryption() {
            Some(_) => Content::Encrypted(EncryptedFile::new(file).map_err(to_datafusion)?),
            None => Content::Plain(file),
        };
        let (space, usage) = (self.space.clone(), self.usage.clone());
        let (bytes, checksums) = Default::default();
        Ok(Arc::new(Spilled(Arc::new(Inner { space, usage, path, file, bytes, checksums }))))
    }
}

#[derive(Debug)]
struct Spilled(Arc<Inner>);

/// A file, which goes with the last who needs it.
#[derive(Debug)]
struct Inner {
    space: Arc<SpillSpace>,
    usage: Arc<Usage>,
    path: PathBuf,
    file: Content,
    bytes: AtomicU64,
    checksums: Mutex<Checksums>,
}

#[derive(Debug)]
enum Content {
    Plain(File),
    Encrypted(EncryptedFile),
}

impl Content {
    fn read_range(&self, start: u64, end: u64) -> io::Result<Bytes> {
        match self {
            Content::Plain(file) => {
                let mut buffer = vec![0; (end - start) as usize];
                file.read_exact_at(&mut buffer, start).map(|()| buffer.into())
            }
            Content::Encrypted(file) => file.read_range(start..end),
        }
    }

    fn append(&self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Content::Plain(file) => { file }.write_all(bytes),
            Content::Encrypted(file) => file.append(bytes),
        }
    }
}

/// An offset in a file, with the CRC-32 of all bytes before it.
#[derive(Clone, Copy, Debug, Default)]
struct Position {
    offset: u64,
    crc32: u32,
}

/// The ends of the full chunks, and of what was written so far: a file may be read while it grows.
#[derive(Debug, Default)]
struct Checksums {
    chunks: Vec<Position>,
    end: Position,
}

impl Inner {
    /// The checked bytes up to the end of their chunk; none at the end of the file.
    fn read_chunk(&self, start: Position) -> Result<Option<(Bytes, Position)>, Error> {
        let end = {
            let checksums = self.checksums.lock();
            checksums.chunks.get((start.offset / CHUNK_BYTES) as usize).copied().unwrap_or(checksums.end)
        };
        match self.file.read_range(start.offset, end.offset) {
            Ok(bytes) if bytes.is_empty() => Ok(None),
            Ok(bytes) if resume_crc(start.crc32, &bytes) == end.crc32 => Ok(Some((bytes, end))),
            Err(e) if !matches!(e.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::InvalidData) => Err(e.into()),
            Ok(_) | Err(_) => {
                tracing::error!(file = %self.path.display(), "a temporary file is damaged");
                let name = self.path.file_name().unwrap_or_default().display();
                Err(Error::new(SqlState::DATA_CORRUPTED, format!("temporary file \"tmp/{name}\" is damaged"))
                    .hint("Run the statement again, and check the server's disk."))
            }
        }
    }

    fn append(&self, mut bytes: &[u8]) -> io::Result<()> {
        self.file.append(bytes)?;
        let Checksums { chunks, end } = &mut *self.checksums.lock();
        while !bytes.is_empty() {
            let (chunk, rest) = bytes.split_at(bytes.len().min((CHUNK_BYTES - end.offset % CHUNK_BYTES) as usize));
            *end = Position { offset: end.offset + chunk.len() as u64, crc32: resume_crc(end.crc32, chunk) };
            if end.offset.is_multiple_of(CHUNK_BYTES) {
                chunks.push(*end);
            }
            bytes = rest;
        }
        Ok(())
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        let bytes = self.bytes.load(Ordering::Relaxed);
        self.space.held.fetch_sub(bytes, Ordering::Relaxed);
        self.usage.spilled.fetch_sub(bytes, Ordering::Relaxed);
        if let Err(error) = std::fs::remove_file(&self.path) {
            tracing::warn!(file = %self.path.display(), %error, "a temporary file could not be removed");
        }
    }
}

impl SpillFile for Spilled {
    fn path(&self) -> Option<&Path> {
        Some(&self.0.path)
    }

    fn size(&self) -> Option<u64> {
        Some(self.0.bytes.load(Ordering::Relaxed))
    }

    fn read_stream(&self) -> Result<Pin<Box<dyn Stream<Item = Result<Bytes>> + Send>>> {
        let inner = self.0.clone();
        Ok(Box::pin(try_unfold(Position::default(), move |start| {
            let inner = inner.clone();
            async move {
                let read = tokio::task::spawn_blocking(move || inner.read_chunk(start)).await;
                read.map_err(|e| exec_datafusion_err!("reading a temporary file stopped: {e}"))?.map_err(to_datafusion)
            }
        })))
    }

    fn open_writer(&self) -> Result<Box<dyn SpillWriter>> {
        Ok(Box::new(Writer { inner: self.0.clone(), unlooked: LOOK_BYTES }))
    }
}

/// Whether a statement may have so many bytes beside its spill files.
pub(super) fn check_statement_limit(usage: &Usage, bytes: u64) -> Result<(), Error> {
    match usage.owner.spill_limit.filter(|limit| usage.spilled() + bytes > *limit) {
        Some(limit) => {
            let message = format!("temporary file size exceeds temp_file_limit ({}kB)", limit >> 10);
            Err(Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, message))
        }
        None => Ok(()),
    }
}

/// Appends to a file.
struct Writer {
    inner: Arc<Inner>,
    /// Bytes since the disk's free space was looked at.
    unlooked: u64,
}

impl Writer {
    /// Counts bytes that are about to be written.
    fn count(&mut self, bytes: u64) -> Result<(), Error> {
        let Inner { space, usage, bytes: own, .. } = self.inner.as_ref();
        check_statement_limit(usage, bytes)?;
        if space.held() + bytes > SPILL_LIMIT {
            let message = format!("temporary files of all statements exceed {}", shown(SPILL_LIMIT));
            return Err(Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, message)
                .hint("Make the statement smaller, or run fewer at once."));
        }
        self.unlooked += bytes;
        if self.unlooked >= LOOK_BYTES {
            space.engine.check_room(LOOK_BYTES)?;
            self.unlooked = 0;
        }
        space.held.fetch_add(bytes, Ordering::Relaxed);
        usage.spilled.fetch_add(bytes, Ordering::Relaxed);
        own.fetch_add(bytes, Ordering::Relaxed);
        Ok(())
    }
}

impl Write for Writer {
    fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
        self.count(buffer.len() as u64).map_err(io::Error::other)?;
        self.inner.append(buffer)?;
        Ok(buffer.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl SpillWriter for Writer {
    fn finish(&mut self) -> Result<()> {
        Ok(())
    }
}
