//! A hash index over key rows, with linear probing.
//!
//! The keys stay in a separate [`KeyRows`]. A slot is 32 bits: 0 if it is empty, and otherwise a row's number plus one
//! below a *tag* of further hash bits. The tag rejects most collisions without reading the key. The index is at most
//! half full, so a probe always ends and the number always fits below the tag. Keys are never removed.

use std::hint::black_box;
use std::ops::Range;

use super::rows::KeyRows;

pub(crate) const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;
const EMPTY: u32 = 0;
/// The result for a key that is not there.
pub(crate) const MISSING: u32 = u32::MAX;
/// From this many slots an index does not fit the CPU's cache.
const LARGE_SLOTS: usize = 1 << 18;
/// From this many bytes the keys do not.
const LARGE_KEY_BYTES: usize = 1 << 20;
/// Rows whose slots and keys are fetched together. They stay in the fastest cache until they are compared.
const BLOCK_ROWS: usize = 128;

/// Each slot has a row's number plus one in as many low bits as a position needs, and more bits of its hash above them.
#[derive(Debug)]
pub(crate) struct HashIndex {
    slots: Vec<u32>,
    seed: u64,
}

#[inline(always)]
pub(crate) fn hash_words(words: &[u64], seed: u64) -> u64 {
    let mix = |hash: u64, word: &u64| multiply_folded(hash ^ word, MULTIPLIER);
    // The products of pairs do not wait for each other, which pays for wide keys.
    let (pairs, rest) = if words.len() > 4 { words.as_chunks::<2>() } else { (&[][..], words) };
    let add_pair = |hash: u64, [a, b]: &[u64; 2]| {
        hash.rotate_left(23).wrapping_add(multiply_folded(a ^ 0x243f_6a88_85a3_08d3, b ^ seed ^ MULTIPLIER))
    };
    // One round leaves patterns in the low bits of regular keys, such as whole hours.
    mix(rest.iter().fold(pairs.iter().fold(seed, add_pair), mix), &0)
}

#[inline(always)]
fn multiply_folded(a: u64, b: u64) -> u64 {
    let product = u128::from(a) * u128::from(b);
    product as u64 ^ (product >> 64) as u64
}

/// Calls a kernel with the width as a constant, if it is a common one.
macro_rules! with_width {
    ($width:expr, $name:ident => $kernel:expr) => {
        match $width {
            $name @ 1 => $kernel,
            $name @ 2 => $kernel,
            $name @ 3 => $kernel,
            $name @ 4 => $kernel,
            $name => $kernel,
        }
    };
}

pub(crate) fn hash_rows(rows: &KeyRows, seed: u64) -> Vec<u64> {
    with_width!(rows.width(), width => rows.words.chunks_exact(width).map(|row| hash_words(row, seed)).collect())
}

impl HashIndex {
    pub(crate) fn new(seed: u64) -> HashIndex {
        HashIndex { slots: Vec::new(), seed }
    }

    pub(crate) fn size(&self) -> usize {
        self.slots.capacity() * size_of::<u32>()
    }

    pub(super) fn clear(&mut self) {
        self.slots = Vec::new();
    }

    /// Makes room for `more` rows. A new index then also covers the rows that are stored already.
    pub(crate) fn reserve(&mut self, stored: &KeyRows, more: usize) {
        let needed = (2 * (stored.len() + more)).max(2).next_power_of_two();
        if needed <= self.slots.len() {
            return;
        }
        // Frees the old slots before the new ones are allocated. The index is rebuilt from the keys alone.
        self.slots = Vec::new();
        self.slots = vec![EMPTY; needed];
        let mask = needed - 1;
        for (row, words) in stored.words.chunks_exact(stored.width()).enumerate() {
            let hash = hash_words(words, self.seed) as usize;
            let mut position = hash & mask;
            while self.slots[position] != EMPTY {
                position = (position + 1) & mask;
            }
            self.slots[position] = (hash & !mask | (row + 1)) as u32;
        }
    }

    /// Sets `groups` to the position in `stored` of each of some rows, and appends the rows that are new.
    pub(crate) fn intern(
        &mut self,
        stored: &mut KeyRows,
        source: &KeyRows,
        rows: Range<usize>,
        groups: &mut Vec<usize>,
    ) {
        debug_assert_eq!(stored.width(), source.width(), "both sets of rows have the same layout");
        // Room for the case that all rows are new, so that the loop never has to grow the index.
        self.reserve(stored, rows.len());
        groups.resize(rows.len(), 0);
        match source.has_text() {
            true => with_width!(source.width(), width => self.probe::<true>(stored, source, rows.start, groups, width)),
            false => {
                with_width!(source.width(), width => self.probe::<false>(stored, source, rows.start, groups, width))
            }
        }
    }

    /// Sets `found` to the position in `stored` of each row, or to [`MISSING`].
    pub(crate) fn find(&self, stored: &KeyRows, source: &KeyRows, found: &mut Vec<u32>) {
        debug_assert_eq!(stored.width(), source.width(), "both sets of rows have the same layout");
        let (slots, mask, has_text) = (self.slots.as_slice(), self.slots.len() - 1, source.has_text());
        let mut hashes = [0; BLOCK_ROWS];
        found.clear();
        with_width!(source.width(), width => {
            for keys in source.words.chunks(BLOCK_ROWS * width) {
                self.prepare_block(stored, keys, width, &mut hashes);
                let rows = keys.chunks_exact(width).zip(&hashes).zip(found.len()..);
                found.extend(rows.map(|((key, hash), row)| {
                    let mut position = hash & mask;
                    while slots[position] != EMPTY {
                        if let Some(candidate) = match_words(stored, slots[position] ^ (hash & !mask) as u32, mask, key)
                            && (!has_text || is_same_text(stored, candidate, source.text(row)))
                        {
                            return candidate as u32;
                        }
                        position = (position + 1) & mask;
                    }
                    MISSING
                }));
            }
        });
    }

    /// Hashes a block of keys. In a large table it also reads the first slot of each, and the key that it points to: these
    /// loops do not branch on what they read, so the CPU waits for many reads at once.
    #[inline(always)]
    fn prepare_block(&self, stored: &KeyRows, keys: &[u64], width: usize, hashes: &mut [usize; BLOCK_ROWS]) {
        let (hashes, mask) = (&mut hashes[..keys.len() / width], self.slots.len() - 1);
        for (hash, key) in hashes.iter_mut().zip(keys.chunks_exact(width)) {
            *hash = hash_words(key, self.seed) as usize;
        }
        if stored.used_bytes() < LARGE_KEY_BYTES {
            if self.slots.len() >= LARGE_SLOTS {
                black_box(hashes.iter().fold(0, |all, hash| all | self.slots[hash & mask]));
            }
            return;
        }
        let (mut candidates, mut count, stored_rows) = ([0; BLOCK_ROWS], 0, stored.len());
        for hash in hashes {
            let row = ((self.slots[*hash & mask] ^ (*hash & !mask) as u32) as usize).wrapping_sub(1);
            candidates[count % BLOCK_ROWS] = row;
            count += usize::from(row < stored_rows);
        }
        let rows = &candidates[..count];
        black_box(
            rows.iter().fold(0, |all, row| all | stored.words[row * width] | stored.words[(row + 1) * width - 1]),
        );
        if stored.has_text() {
            black_box(rows.iter().fold(0, |all, row| all | stored.touch_text(*row)));
        }
    }

    #[inline(always)]
    fn probe<const HAS_TEXT: bool>(
        &mut self,
        stored: &mut KeyRows,
        source: &KeyRows,
        first: usize,
        groups: &mut [usize],
        width: usize,
    ) {
        let (mask, mut count, mut hashes) = (self.slots.len() - 1, stored.len(), [0; BLOCK_ROWS]);
        for (groups, first) in groups.chunks_mut(BLOCK_ROWS).zip((first..).step_by(BLOCK_ROWS)) {
            let keys = &source.words[first * width..][..groups.len() * width];
            self.prepare_block(stored, keys, width, &mut hashes);
            let slots = self.slots.as_mut_slice();
            for (((group, key), hash), row) in groups.iter_mut().zip(keys.chunks_exact(width)).zip(&hashes).zip(first..)
            {
                let tag = (hash & !mask) as u32;
                let mut position = hash & mask;
                *group = loop {
                    let slot = slots[position];
                    if slot == EMPTY {
                        slots[position] = tag | (count + 1) as u32;
                        stored.words.extend_from_slice(key);
                        if HAS_TEXT {
                            stored.push_text(count, source.text(row));
                        }
                        count += 1;
                        break count - 1;
                    }
                    if let Some(candidate) = match_words(stored, slot ^ tag, mask, key)
                        && (!HAS_TEXT || is_same_text(stored, candidate, source.text(row)))
                    {
                        break candidate;
                    }
                    position = (position + 1) & mask;
                };
            }
        }
    }
}

/// The row of a slot, if its words are those of `key`. Removing another key's tag leaves a number above `mask`.
#[inline(always)]
fn match_words(stored: &KeyRows, untagged: u32, mask: usize, key: &[u64]) -> Option<usize> {
    let row = Some(untagged as usize).filter(|number| *number <= mask)? - 1;
    let known = &stored.words[row * key.len()..][..key.len()];
    (known.iter().zip(key).fold(0, |bits, (a, b)| bits | (a ^ b)) == 0).then_some(row)
}

/// For rows whose words are equal. Those include the lengths, so if one row has no long string, neither has the other.
#[inline(always)]
fn is_same_text(stored: &KeyRows, row: usize, text: &[u8]) -> bool {
    text.is_empty() || stored.text(row) == text
}
