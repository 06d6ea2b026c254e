//! Encrypts a file in chunks, each followed by its tag, so that any range can be read.
//!
//! A key encrypts one file only, and a chunk's number is its nonce. Whoever has the key also knows the file's size, so the last
//! chunk needs no mark.

use std::ops::Range;

use ring::aead::{Aad, LessSafeKey};

use crate::key::{Key, TAG_BYTES, build_nonce};

/// Part of the format. It equals the block of a plain part's checksums, so a small read is widened just as much.
pub const CHUNK_BYTES: usize = 16 << 10;
pub const STORED_CHUNK_BYTES: usize = CHUNK_BYTES + TAG_BYTES;

/// The plain bytes in the first `stored` bytes of a file.
pub fn count_plain_bytes(stored: u64) -> u64 {
    stored.saturating_sub(stored.div_ceil(STORED_CHUNK_BYTES as u64) * TAG_BYTES as u64)
}

/// The whole chunks that hold a range of plain bytes. The file may end earlier.
pub fn locate_chunks(plain: &Range<u64>) -> Range<u64> {
    let (chunk, stored) = (CHUNK_BYTES as u64, STORED_CHUNK_BYTES as u64);
    plain.start / chunk * stored..plain.end.div_ceil(chunk) * stored
}

#[derive(Debug)]
pub struct ChunkCipher(LessSafeKey);

impl ChunkCipher {
    pub fn new(key: &Key) -> ChunkCipher {
        ChunkCipher(key.build_cipher())
    }

    /// Decrypts `buffer[start..]` in place: whole chunks, from `offset` of the file. None if one is damaged.
    pub fn decrypt(&self, offset: u64, buffer: &mut Vec<u8>, start: usize) -> Option<()> {
        let (length, mut written) = (buffer.len(), start);
        for (number, read) in (offset / STORED_CHUNK_BYTES as u64..).zip((start..length).step_by(STORED_CHUNK_BYTES)) {
            let window = &mut buffer[written..length.min(read + STORED_CHUNK_BYTES)];
            written += self.0.open_within(build_nonce(number), Aad::empty(), window, read - written..).ok()?.len();
        }
        buffer.truncate(written);
        Some(())
    }
}

/// Encrypts bytes that arrive in order.
#[derive(Debug)]
pub struct Encryptor {
    cipher: Box<LessSafeKey>,
    chunks: u64,
    /// The incomplete last chunk.
    pub(crate) tail: Vec<u8>,
}

impl Encryptor {
    pub fn new(key: &Key) -> Encryptor {
        Encryptor { cipher: Box::new(key.build_cipher()), chunks: 0, tail: Vec::new() }
    }

    /// Returns the chunks that these bytes complete.
    pub fn encrypt(&mut self, mut bytes: &[u8], is_last: bool) -> Vec<u8> {
        let total = self.tail.len() + bytes.len();
        let chunks = if is_last { total.div_ceil(CHUNK_BYTES) } else { total / CHUNK_BYTES };
        let mut output = Vec::with_capacity(chunks * STORED_CHUNK_BYTES);
        for _ in 0..chunks {
            let (head, rest) = bytes.split_at(bytes.len().min(CHUNK_BYTES - self.tail.len()));
            let start = output.len();
            output.append(&mut self.tail);
            output.extend_from_slice(head);
            let tag =
                self.cipher.seal_in_place_separate_tag(build_nonce(self.chunks), Aad::empty(), &mut output[start..]);
            output.extend_from_slice(tag.expect("a chunk is small").as_ref());
            (self.chunks, bytes) = (self.chunks + 1, rest);
        }
        self.tail.extend_from_slice(bytes);
        output
    }

    /// Where the tail starts among the plain bytes.
    pub(crate) fn locate_tail(&self) -> u64 {
        self.chunks * CHUNK_BYTES as u64
    }
}
