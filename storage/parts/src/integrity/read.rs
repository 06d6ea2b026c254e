//! One attempt to read ranges of a part and check them.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::path::Path;
use std::slice::from_ref;
use std::sync::Arc;

use bytes::Bytes;
use object_store::{OBJECT_STORE_COALESCE_DEFAULT, ObjectStore, ObjectStoreExt, coalesce_ranges};
use sightline_cipher::chunks::{ChunkCipher, STORED_CHUNK_BYTES, count_plain_bytes, locate_chunks};
use sightline_objects::fault::{Fault, Kind};
use tokio::task::spawn_blocking;

use super::checksums::{ChecksumWriter, Checksums, SMALL_FILE_BYTES, Span, cover_ranges, locate_tail, resume_crc};
use crate::cluster::name::PartId;
use crate::store::object_path;
use crate::{PartMeta, PartStore};

/// Bytes of each read of a whole file.
const PIECE_BYTES: u64 = 4 << 20;
/// Bytes that are read and then hashed or decrypted while they are still in the processor's cache.
const STEP_BYTES: u64 = 16 * STORED_CHUNK_BYTES as u64;
/// A longer footer is not read at once, because its length may be damaged.
const TAIL_BYTES_MAX: u64 = 32 << 20;
/// `EIO`, `EBADMSG` and `EUCLEAN`: a bad sector, or a failed check of the file system's own.
const DAMAGE_ERRNOS: [i32; 3] = [5, 74, 117];

pub const MISSING: &str = "the file is missing";

/// Why a part is read. All but `Read` bypass the cache of a bucket.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Purpose {
    Read,
    Backup,
    Scrub,
}

#[derive(Debug)]
pub(super) enum Failure {
    /// What is wrong with this copy.
    Damaged(String),
    Store(object_store::Error),
}

impl<E: Into<object_store::Error>> From<E> for Failure {
    fn from(error: E) -> Failure {
        Failure::Store(error.into())
    }
}

type Result<T> = std::result::Result<T, Failure>;

/// What a read returns of a part: its Parquet data if it was made from a [`PartMeta`], otherwise the bytes of its file.
#[derive(Clone, Debug)]
pub struct PartAccess {
    pub file: PartId,
    pub(super) cipher: Option<Arc<ChunkCipher>>,
    /// The bytes that can be read.
    pub size: u64,
}

impl From<&PartMeta> for PartAccess {
    fn from(meta: &PartMeta) -> PartAccess {
        let cipher = meta.key.as_ref().map(|key| Arc::new(ChunkCipher::new(&key.key)));
        PartAccess { file: meta.into(), cipher, size: meta.plain_size() }
    }
}

impl From<&PartId> for PartAccess {
    fn from(file: &PartId) -> PartAccess {
        PartAccess { file: file.clone(), cipher: None, size: file.size }
    }
}

/// This node's copy of a part.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    pub(super) store: &'a PartStore,
    pub(super) part: &'a PartId,
    /// Its tags take the place of the checksums.
    pub(super) cipher: Option<&'a Arc<ChunkCipher>>,
    pub(super) purpose: Purpose,
}

impl Source<'_> {
    /// Ranges are cut off at the end of the file.
    pub(super) async fn read_checked(self, ranges: &[Range<u64>]) -> Result<Vec<Bytes>> {
        let to_plain = |stored| if self.cipher.is_some() { count_plain_bytes(stored) } else { stored };
        let ranges =
            ranges.iter().map(|range| range.start..range.end.min(to_plain(self.part.size))).collect::<Vec<_>>();
        let spans = if self.cipher.is_some() {
            cover_ranges(&ranges, |range| {
                let Range { start, end } = locate_chunks(range);
                Span { range: start..end.min(self.part.size), before: 0, after: 0 }
            })
        } else if self.part.size <= SMALL_FILE_BYTES {
            Checksums::for_whole_file(self.part).cover(&ranges)
        } else {
            let slot = self.store.integrity.checksums.find_slot(self.part);
            slot.get_or_try_init(|| Box::pin(self.load_checksums())).await?.cover(&ranges)
        };
        let blocks = self.read_spans(&spans).await?;
        if let Some((span, _)) = spans.iter().zip(&blocks).find(|(_, (_, is_intact))| !is_intact) {
            let Range { start, end } = span.range;
            return Err(Failure::Damaged(format!("wrong checksum in bytes {start} to {end}")));
        }
        let cut = |range: &Range<u64>| {
            let index = spans.partition_point(|span| to_plain(span.range.end) <= range.start);
            let offset = to_plain(spans[index].range.start);
            blocks[index].0.slice((range.start - offset) as usize..(range.end - offset) as usize)
        };
        Ok(ranges.iter().map(|range| if range.is_empty() { Bytes::new() } else { cut(range) }).collect())
    }

    async fn load_checksums(self) -> Result<Checksums> {
        let (part, cache) = (self.part, &self.store.integrity.checksums);
        let guess = part.size - SMALL_FILE_BYTES;
        let mut tail = self.read_unchecked(guess..part.size).await?;
        if let Some(start) = locate_tail(&tail, part.size).filter(|s| *s < guess && guess - s <= TAIL_BYTES_MAX) {
            tail = self.read_unchecked(start..part.size).await?;
        }
        if let Some(checksums) = Checksums::from_tail(part, &tail) {
            return Ok(checksums);
        }
        if let Some(checksums) = cache.load_saved(part).await {
            return Ok(checksums);
        }
        let mut writer = ChecksumWriter::default();
        for range in split_file(part.size) {
            let piece = self.read_unchecked(range).await?;
            let update = move || {
                writer.update(&piece);
                writer
            };
            writer = spawn_blocking(update).await?;
        }
        let checksums = writer.finish(part).ok_or_else(|| Failure::Damaged("wrong checksum".to_string()))?;
        cache.save(part, &checksums).await;
        Ok(checksums)
    }

    async fn read_unchecked(self, range: Range<u64>) -> Result<Bytes> {
        Ok(self.read_spans(from_ref(&Span { range, before: 0, after: 0 })).await?.swap_remove(0).0)
    }

    /// All bytes of each span, and whether they are intact.
    async fn read_spans(self, spans: &[Span]) -> Result<Vec<(Bytes, bool)>> {
        if let Some(root) = &self.store.local_root {
            let (path, size, spans) = (root.join(&self.part.path), self.part.size, spans.to_vec());
            let cipher = self.cipher.cloned();
            match spawn_blocking(move || read_file(&path, size, &spans, cipher.as_deref())).await? {
                Ok(blocks) => return Ok(blocks),
                Err(e) if indicates_damage(&e) => return Err(Failure::Damaged(e.to_string())),
                // To a backup, a missing file means that it needs a new base.
                Err(e)
                    if e.kind() == io::ErrorKind::NotFound
                        && self.purpose == Purpose::Read
                        && !self.store.is_clustered() =>
                {
                    return Err(Failure::Damaged(MISSING.to_string()));
                }
                // The object store fetches a missing file from a peer, and reports other errors.
                Err(_) => {}
            }
        }
        let ranges = spans.iter().map(|span| span.range.clone()).collect::<Vec<_>>();
        let blocks = if self.store.cache.is_some() && self.may_cache() {
            self.request_ranges(&ranges).await?
        } else {
            // The store would coalesce them too, but panics if the object is truncated.
            let request = |range| async move { self.request_ranges(&[range]).await.map(|mut all| all.swap_remove(0)) };
            coalesce_ranges(&ranges, request, OBJECT_STORE_COALESCE_DEFAULT).await?
        };
        let (spans, cipher) = (spans.to_vec(), self.cipher.cloned());
        let check = move |(bytes, span)| check_span(bytes, &span, cipher.as_deref());
        Ok(spawn_blocking(move || blocks.into_iter().zip(spans).map(check).collect()).await?)
    }

    /// An encrypted node keeps no plain part on its disk.
    fn may_cache(self) -> bool {
        self.purpose == Purpose::Read && (self.cipher.is_some() || self.store.encryption.is_none())
    }

    async fn request_ranges(self, ranges: &[Range<u64>]) -> Result<Vec<Bytes>> {
        let is_whole = |(bytes, range): (&Bytes, &Range<u64>)| bytes.len() as u64 == range.end - range.start;
        match self.select_objects().get_ranges(&object_path(&self.part.path), ranges).await {
            Ok(blocks) if blocks.iter().zip(ranges).all(is_whole) => Ok(blocks),
            Ok(_) => Err(Failure::Damaged("the file is truncated".to_string())),
            Err(error) => Err(self.classify_error(error).await),
        }
    }

    fn select_objects(&self) -> &dyn ObjectStore {
        let bucket = self.store.bucket.as_ref().filter(|_| !self.may_cache());
        bucket.map_or(&*self.store.objects, |bucket| &*bucket.objects)
    }

    /// A bucket refuses a range that starts after the end of a truncated object.
    async fn classify_error(self, error: object_store::Error) -> Failure {
        if Fault::of(&error).is_some_and(|fault| fault.kind == Kind::Other)
            && let Ok(found) = self.select_objects().head(&object_path(&self.part.path)).await
            && found.size != self.part.size
        {
            return Failure::Damaged(describe_size(found.size, self.part.size));
        }
        Failure::Store(error)
    }
}

/// The ranges in which to read a whole file.
pub fn split_file(size: u64) -> impl Iterator<Item = Range<u64>> {
    (0..size).step_by(PIECE_BYTES as usize).map(move |start| start..size.min(start + PIECE_BYTES))
}

fn check_span(bytes: Bytes, span: &Span, cipher: Option<&ChunkCipher>) -> (Bytes, bool) {
    let Some(cipher) = cipher else { return (bytes.clone(), resume_crc(span.before, &bytes) == span.after) };
    let mut bytes = Vec::from(bytes);
    let is_intact = cipher.decrypt(span.range.start, &mut bytes, 0).is_some();
    (bytes.into(), is_intact)
}

fn read_file(path: &Path, size: u64, spans: &[Span], cipher: Option<&ChunkCipher>) -> io::Result<Vec<(Bytes, bool)>> {
    let mut file = File::open(path)?;
    let found = file.metadata()?.len();
    if found != size {
        return Err(io::Error::new(io::ErrorKind::UnexpectedEof, describe_size(found, size)));
    }
    let read_span = |span: &Span| {
        file.seek(SeekFrom::Start(span.range.start))?;
        let length = span.range.end - span.range.start;
        // `read_to_end` does not zero the buffer first, which would cost about as much as the checksum.
        let (mut bytes, mut crc) = (Vec::with_capacity(length as usize), span.before);
        for offset in span.range.clone().step_by(STEP_BYTES as usize) {
            let (start, step) = (bytes.len(), STEP_BYTES.min(span.range.end - offset));
            if (&file).take(step).read_to_end(&mut bytes)? < step as usize {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            match cipher.map(|cipher| cipher.decrypt(offset, &mut bytes, start)) {
                Some(None) => return Ok((Bytes::new(), false)),
                Some(Some(())) => {}
                None => crc = resume_crc(crc, &bytes[start..]),
            }
        }
        Ok((Bytes::from(bytes), cipher.is_some() || crc == span.after))
    };
    spans.iter().map(read_span).collect()
}

fn indicates_damage(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::UnexpectedEof || error.raw_os_error().is_some_and(|n| DAMAGE_ERRNOS.contains(&n))
}

fn describe_size(found: u64, expected: u64) -> String {
    format!("the file has {found} bytes instead of {expected}")
}
