//! The running CRC-32 of a file at the end of each block. Any run of blocks can be checked by resuming from the value before it,
//! and the last value is the CRC of the whole file, which the manifest has.
//!
//! A part stores them in a table just before its Parquet footer, where other readers do not look: little-endian values for all
//! full blocks before the table, their count, and [`MAGIC`].

use std::ops::Range;

use crc32fast::Hasher;

use crate::cluster::name::PartId;

/// Part of the format. A read grows by one block on average, and the table takes 0.025% of the file.
pub(super) const BLOCK_BYTES: u64 = 16 << 10;
/// A file up to this size has no table and is always read whole.
pub(super) const SMALL_FILE_BYTES: u64 = 64 << 10;
const MAGIC: &[u8; 8] = b"SLCRC32\x01";
/// The footer's length and `PAR1`.
const TRAILER_BYTES: u64 = 8;

/// Computes the checksums of bytes that arrive in order.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChecksumWriter {
    values: Vec<u32>,
    hasher: Hasher,
    size: u64,
}

impl ChecksumWriter {
    pub(crate) fn update(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let (block, rest) = bytes.split_at(bytes.len().min((BLOCK_BYTES - self.size % BLOCK_BYTES) as usize));
            self.hasher.update(block);
            self.size += block.len() as u64;
            if self.size.is_multiple_of(BLOCK_BYTES) {
                self.values.push(self.crc32());
            }
            bytes = rest;
        }
    }

    pub(crate) fn size(&self) -> u64 {
        self.size
    }

    pub(crate) fn crc32(&self) -> u32 {
        self.hasher.clone().finalize()
    }

    /// Inserts the table into the remaining bytes of a Parquet file, which must include the whole footer.
    pub(crate) fn insert_table(&self, rest: &mut Vec<u8>) {
        let length = rest.len() as u64;
        if let Some(footer) = locate_footer(rest, length).filter(|_| self.size + length > SMALL_FILE_BYTES) {
            let (mut before, footer) = (self.clone(), footer as usize);
            before.update(&rest[..footer]);
            let count = before.values.len() as u32;
            rest.splice(footer..footer, encode_values(&before.values).chain(count.to_le_bytes()).chain(*MAGIC));
        }
    }

    /// None unless the bytes were those of the part.
    pub(super) fn finish(mut self, part: &PartId) -> Option<Checksums> {
        let is_intact = self.size == part.size && self.crc32() == part.crc32;
        self.values.shrink_to_fit();
        is_intact.then_some(Checksums { values: self.values, size: part.size, crc32: part.crc32 })
    }
}

/// The trusted checksums of one part.
#[derive(Debug, PartialEq)]
pub(super) struct Checksums {
    /// Whatever follows these blocks is one last block.
    values: Vec<u32>,
    size: u64,
    crc32: u32,
}

/// Whole blocks, with the running CRC before and after them.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Span {
    pub(super) range: Range<u64>,
    pub(super) before: u32,
    pub(super) after: u32,
}

impl Checksums {
    /// Treats the file as one block.
    pub(super) fn for_whole_file(part: &PartId) -> Checksums {
        Checksums { values: Vec::new(), size: part.size, crc32: part.crc32 }
    }

    /// Reads the table from the end of a file, which starts at [`locate_tail`] or earlier. None if it is absent or damaged.
    pub(super) fn from_tail(part: &PartId, tail: &[u8]) -> Option<Checksums> {
        let before_footer = &tail[..locate_footer(tail, tail.len() as u64)? as usize];
        let (table, count) = before_footer.strip_suffix(MAGIC)?.split_last_chunk::<4>()?;
        let count = u32::from_le_bytes(*count) as usize;
        let table_start = table.len().checked_sub(count * 4)?;
        let (values, size) = (decode_values(&table[table_start..]), count as u64 * BLOCK_BYTES);
        // The bytes after the listed blocks include the table, so the manifest's CRC vouches for it.
        let rest = size.checked_sub(part.size - tail.len() as u64).filter(|rest| *rest <= table_start as u64)?;
        let hasher = Hasher::new_with_initial(values.last().copied().unwrap_or(0));
        let mut writer = ChecksumWriter { values, hasher, size };
        writer.update(&tail[rest as usize..]);
        writer.finish(part)
    }

    /// The values, and their CRC seeded with that of the part.
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = encode_values(&self.values).collect::<Vec<_>>();
        bytes.extend(resume_crc(self.crc32, &bytes).to_le_bytes());
        bytes
    }

    /// None if the bytes are damaged or belong to another part.
    pub(super) fn decode(part: &PartId, bytes: &[u8]) -> Option<Checksums> {
        let (values, crc) = bytes.split_last_chunk::<4>()?;
        let is_intact = values.len() as u64 == part.size / BLOCK_BYTES * 4
            && resume_crc(part.crc32, values) == u32::from_le_bytes(*crc);
        is_intact.then(|| Checksums { values: decode_values(values), ..Checksums::for_whole_file(part) })
    }

    /// The disjoint, ascending spans that cover these ranges of the file.
    pub(super) fn cover(&self, ranges: &[Range<u64>]) -> Vec<Span> {
        cover_ranges(ranges, |range| self.widen(range))
    }

    fn widen(&self, range: &Range<u64>) -> Span {
        let first = self.values.len().min((range.start / BLOCK_BYTES) as usize);
        let last = (range.end - 1) / BLOCK_BYTES;
        let (end, after) = match self.values.get(last as usize) {
            Some(value) => ((last + 1) * BLOCK_BYTES, *value),
            None => (self.size, self.crc32),
        };
        Span {
            range: first as u64 * BLOCK_BYTES..end,
            before: self.values[..first].last().copied().unwrap_or(0),
            after,
        }
    }
}

/// Widens each range to a span, and merges those that overlap.
pub(super) fn cover_ranges(ranges: &[Range<u64>], widen: impl Fn(&Range<u64>) -> Span) -> Vec<Span> {
    let mut spans = ranges.iter().filter(|r| !r.is_empty()).map(widen).collect::<Vec<_>>();
    spans.sort_by_key(|span| span.range.start);
    spans.dedup_by(|next, span| {
        let overlaps = next.range.start < span.range.end;
        if overlaps && next.range.end > span.range.end {
            (span.range.end, span.after) = (next.range.end, next.after);
        }
        overlaps
    });
    spans
}

/// Bytes of the checksums of a file of this size.
pub(super) fn estimate_table_bytes(size: u64) -> u64 {
    size / BLOCK_BYTES * 4 + 4 + MAGIC.len() as u64
}

/// An offset before the block in which the table starts, given the last bytes of a file.
pub(super) fn locate_tail(end: &[u8], size: u64) -> Option<u64> {
    Some(locate_footer(end, size)?.saturating_sub(estimate_table_bytes(size) + BLOCK_BYTES))
}

fn locate_footer(end: &[u8], size: u64) -> Option<u64> {
    let length = u32::from_le_bytes(*end.strip_suffix(b"PAR1")?.last_chunk::<4>()?);
    size.checked_sub(u64::from(length) + TRAILER_BYTES)
}

/// The CRC-32 after more bytes.
pub fn resume_crc(before: u32, bytes: &[u8]) -> u32 {
    let mut hasher = Hasher::new_with_initial(before);
    hasher.update(bytes);
    hasher.finalize()
}

fn encode_values(values: &[u32]) -> impl Iterator<Item = u8> {
    values.iter().flat_map(|value| value.to_le_bytes())
}

fn decode_values(bytes: &[u8]) -> Vec<u32> {
    bytes.as_chunks::<4>().0.iter().map(|value| u32::from_le_bytes(*value)).collect()
}
