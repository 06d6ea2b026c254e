//! A temporary file whose key exists only in memory. Its incomplete last chunk stays there too, so it can be read while it grows.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use parking_lot::RwLock;
use sightline_types::error::Result;

use crate::chunks::{CHUNK_BYTES, ChunkCipher, Encryptor, locate_chunks};
use crate::key::Key;

/// Bounds the encrypted copy of a large write.
const WRITE_BYTES: usize = 16 * CHUNK_BYTES;

/// All methods block.
pub struct EncryptedFile {
    file: File,
    cipher: Box<ChunkCipher>,
    encryptor: RwLock<Encryptor>,
}

impl EncryptedFile {
    /// Takes an empty file that is open for reading and writing.
    ///
    /// # Errors
    /// As for [`Key::generate`].
    pub fn new(file: File) -> Result<EncryptedFile> {
        let key = Key::generate()?;
        Ok(EncryptedFile { file, cipher: Box::new(ChunkCipher::new(&key)), encryptor: Encryptor::new(&key).into() })
    }

    /// The number of plain bytes.
    pub fn size(&self) -> u64 {
        let encryptor = self.encryptor.read();
        encryptor.locate_tail() + encryptor.tail.len() as u64
    }

    /// # Errors
    /// Those of the disk.
    pub fn append(&self, bytes: &[u8]) -> io::Result<()> {
        let mut encryptor = self.encryptor.write();
        bytes.chunks(WRITE_BYTES).try_for_each(|piece| (&self.file).write_all(&encryptor.encrypt(piece, false)))
    }

    /// # Errors
    /// `UnexpectedEof` beyond the end, `InvalidData` if the file is damaged.
    pub fn read_range(&self, range: Range<u64>) -> io::Result<Bytes> {
        if range.start > range.end || range.end > self.size() {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        let encryptor = self.encryptor.read();
        let stored = locate_chunks(&(range.start..range.end.min(encryptor.locate_tail())));
        let mut buffer = vec![0; (stored.end - stored.start) as usize];
        self.file.read_exact_at(&mut buffer, stored.start)?;
        let decrypted = self.cipher.decrypt(stored.start, &mut buffer, 0);
        decrypted.ok_or_else(|| io::Error::new(ErrorKind::InvalidData, "the temporary file is damaged"))?;
        if range.end > encryptor.locate_tail() {
            buffer.extend_from_slice(&encryptor.tail);
        }
        let start = range.start as usize % CHUNK_BYTES;
        Ok(Bytes::from(buffer).slice(start..start + (range.end - range.start) as usize))
    }

    pub fn open_reader(self: &Arc<Self>, position: u64) -> EncryptedReader {
        EncryptedReader { file: self.clone(), position, unread: Bytes::new() }
    }
}

impl std::fmt::Debug for EncryptedFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EncryptedFile").field("file", &self.file).finish_non_exhaustive()
    }
}

/// A position in an [`EncryptedFile`].
#[derive(Debug)]
pub struct EncryptedReader {
    pub file: Arc<EncryptedFile>,
    position: u64,
    /// The decrypted bytes from the position on.
    unread: Bytes,
}

impl Read for EncryptedReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.unread.is_empty() && self.position < self.file.size() {
            let end = (self.position + buffer.len() as u64).next_multiple_of(CHUNK_BYTES as u64);
            self.unread = self.file.read_range(self.position..end.min(self.file.size()))?;
        }
        let length = buffer.len().min(self.unread.len());
        self.unread.copy_to_slice(&mut buffer[..length]);
        self.position += length as u64;
        Ok(length)
    }
}

impl Seek for EncryptedReader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(offset) => self.file.size().checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        *self = self.file.open_reader(position.ok_or(ErrorKind::InvalidInput)?);
        Ok(self.position)
    }
}
