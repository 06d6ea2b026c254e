//! The keys of one part or hot chunk in order, each with the position of its row.

use std::ops::Range;

use arrow::row::Rows;

use crate::error::{Error, Result};

/// Bytes at the start of a key that a sort compares without reading the key.
const PREFIX_BYTES: usize = 16;

/// Keys, one after the other.
#[derive(Debug, Default)]
pub(super) struct KeyList {
    bytes: Vec<u8>,
    /// Where each key ends. Empty as long as all have the same width.
    ends: Vec<u32>,
    width: usize,
    count: usize,
}

impl KeyList {
    /// # Errors
    /// XX000 beyond 4 GiB of keys.
    pub(super) fn extend(&mut self, rows: &Rows) -> Result<()> {
        rows.iter().for_each(|row| self.push(row.data()));
        u32::try_from(self.bytes.len()).map(drop).map_err(|_| Error::internal("the keys of an index are too large"))
    }

    fn push(&mut self, key: &[u8]) {
        if self.count == 0 {
            self.width = key.len();
        }
        if self.ends.is_empty() && key.len() != self.width {
            self.ends.extend((1..=self.count).map(|n| (n * self.width) as u32));
        }
        self.bytes.extend_from_slice(key);
        self.count += 1;
        if !self.ends.is_empty() {
            self.ends.push(self.bytes.len() as u32);
        }
    }

    fn get(&self, n: usize) -> &[u8] {
        if self.ends.is_empty() {
            return &self.bytes[n * self.width..][..self.width];
        }
        let start = n.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.bytes[start as usize..self.ends[n] as usize]
    }

    pub(super) fn len(&self) -> usize {
        self.count
    }

    fn bytes(&self) -> usize {
        self.bytes.capacity() + self.ends.capacity() * size_of::<u32>()
    }

    /// The most memory that it holds together with [`sort`](KeyList::sort).
    pub(super) fn estimate_sort_bytes(&self) -> u64 {
        (2 * self.bytes() + self.count * (size_of::<Entry>() + size_of::<u32>())) as u64
    }

    /// Sorts the keys of consecutive rows.
    pub(super) fn sort(self) -> SortedKeys {
        let mut entries = (0..self.count).map(|n| Entry::new(self.get(n), n as u32)).collect::<Vec<_>>();
        entries.sort_unstable();
        if !self.ends.is_empty() || self.width > PREFIX_BYTES {
            for tied in entries.chunk_by_mut(|a, b| a.prefix == b.prefix) {
                tied.sort_unstable_by_key(|entry| self.get(entry.position as usize));
            }
        }
        let (bytes, ends) = (Vec::with_capacity(self.bytes.len()), Vec::with_capacity(self.ends.len()));
        let mut keys = KeyList { bytes, ends, ..KeyList::default() };
        entries.iter().for_each(|entry| keys.push(self.get(entry.position as usize)));
        SortedKeys { keys, positions: entries.iter().map(|entry| entry.position).collect() }
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    prefix: (u64, u64),
    position: u32,
}

impl Entry {
    fn new(key: &[u8], position: u32) -> Entry {
        let (mut bytes, length) = ([0; PREFIX_BYTES], key.len().min(PREFIX_BYTES));
        bytes[..length].copy_from_slice(&key[..length]);
        let prefix = u128::from_be_bytes(bytes);
        Entry { prefix: ((prefix >> 64) as u64, prefix as u64), position }
    }
}

/// The index of one part or hot chunk, deleted rows included.
#[derive(Debug)]
pub(crate) struct SortedKeys {
    keys: KeyList,
    positions: Vec<u32>,
}

impl SortedKeys {
    pub(super) fn key(&self, entry: usize) -> &[u8] {
        self.keys.get(entry)
    }

    pub(super) fn position(&self, entry: usize) -> u32 {
        self.positions[entry]
    }

    pub(crate) fn bytes(&self) -> u64 {
        (self.keys.bytes() + self.positions.len() * size_of::<u32>()) as u64
    }

    /// The entries with keys from `from` up to, but not including, `to`.
    pub(super) fn find(&self, from: &[u8], to: &[u8]) -> Range<usize> {
        let count = self.positions.len();
        let start = self.find_first(0..count, from);
        // Most ranges are short, so the end is sought in growing steps.
        let mut length = 1;
        while start + length < count && self.key(start + length - 1) < to {
            length *= 4;
        }
        start..self.find_first(start + length / 4..count.min(start + length), to)
    }

    /// The first of these entries whose key is not less than `key`, or their end.
    fn find_first(&self, mut entries: Range<usize>, key: &[u8]) -> usize {
        while !entries.is_empty() {
            let middle = entries.start + entries.len() / 2;
            entries = if self.key(middle) < key { middle + 1..entries.end } else { entries.start..middle };
        }
        entries.start
    }
}
