//! Finds the rows of a join's build side that have a key.
//!
//! A lookup has two steps. The key is turned into its number, by rank in a bitmap or through a hash index. That number
//! selects a slice of `rows`. For build keys `b a b c`, numbered `b` = 0, `a` = 1 and `c` = 2:
//!
//! ```text
//! starts  0 2 3 4
//! rows    0 2 1 3
//! ```
//!
//! If all keys are unique, `starts` is left out. Unless NULLs match, rows with a NULL key are not in the index.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::ArrayRef;
use arrow::buffer::NullBuffer;
use datafusion::common::Result;
use datafusion::execution::memory_pool::MemoryReservation;

use super::Join;
use crate::count_partitions;
use crate::keys::column::{Column, Values, take_rows};
use crate::keys::hashed::{HashIndex, MISSING};
use crate::keys::ranked::RankedSet;
use crate::keys::rows::{KeyRows, Layout};

/// Keys are inserted in pieces that fit the CPU's cache.
const PIECE_ROWS: usize = 8192;
/// Beside the words of its key, a row takes at most this much in either kind of index, and while it is built.
const ROW_BYTES: usize = 32;
/// A bitmap may have this many bits for each row. Each bit takes two in memory.
const BITS_PER_ROW: usize = 128;
/// A bitmap may always have this many bits. A parallel probe side is large enough to pay for clearing more.
const SMALL_PROBE_BITS: usize = 1 << 16;
const LARGE_PROBE_BITS: usize = 1 << 23;

#[derive(Debug)]
enum Numbering {
    Ranked(Arc<RankedSet>),
    Hashed(HashIndex, KeyRows),
}

/// Numbers the distinct keys, and lists the rows of each.
#[derive(Debug)]
pub(super) struct JoinIndex {
    layout: Arc<Layout>,
    nulls_match: bool,
    numbering: Numbering,
    /// Where the rows of each key start in `rows`, and then its length. Empty if each key has one row.
    starts: Vec<u32>,
    rows: Vec<u32>,
}

/// The rows in which no key is NULL. None if that is all of them.
fn find_valid(columns: &[Column]) -> Option<NullBuffer> {
    columns.iter().fold(None, |valid, column| NullBuffer::union(valid.as_ref(), column.nulls.as_ref()))
}

/// Without NULL flags in the layout, fixed-width keys are encoded with whatever value their NULLs have.
fn ignore_nulls(columns: &mut [Column]) {
    columns.iter_mut().filter(|column| !matches!(column.values, Values::Text(_))).for_each(|c| c.nulls = None);
}

impl JoinIndex {
    /// Also returns the set of values of each key, if they are integers in a small range.
    pub(super) async fn build(
        join: &Join,
        keys: &[ArrayRef],
        reservation: &MemoryReservation,
    ) -> Result<(JoinIndex, Vec<Option<Arc<RankedSet>>>)> {
        let (layout, nulls_match) = (join.layout.clone(), join.nulls_match);
        let mut columns = Column::from_arrays(keys)?;
        let valid = find_valid(&columns).filter(|_| !nulls_match);
        let valid: Option<Vec<u32>> = valid.map(|valid| valid.inner().set_indices_u32().collect());
        let count = valid.as_ref().map_or(keys.first().map_or(0, |key| key.len()), Vec::len);
        let before = reservation.size();
        reservation.try_grow(count * ROW_BYTES)?;
        if let Some(valid) = &valid {
            columns = take_rows(&columns, valid)?;
            columns.iter_mut().for_each(|column| column.nulls = None);
        }
        let bits_min = if count_partitions(&join.probe) > 1 { LARGE_PROBE_BITS } else { SMALL_PROBE_BITS };
        let bits = bits_min.max(count * BITS_PER_ROW);
        let rank = |column: &Column| if nulls_match { None } else { RankedSet::new(column, bits).map(Arc::new) };
        // With several keys the bitmaps cannot number the rows, but each still serves as a filter for the scans.
        let sets: Vec<_> = columns.iter().map(rank).collect();
        let mut numbers = Vec::with_capacity(count);
        let numbering = if let [Some(set)] = sets.as_slice() {
            set.find(&columns[0], &mut numbers);
            Numbering::Ranked(set.clone())
        } else {
            reservation.try_grow(count * layout.width() * size_of::<u64>())?;
            let (mut stored, mut index) = (KeyRows::with_capacity(layout.width(), count), HashIndex::new(0));
            index.reserve(&stored, count);
            let (mut piece, mut found) = (KeyRows::with_capacity(layout.width(), 0), Vec::new());
            for start in (0..count).step_by(PIECE_ROWS) {
                let rows = PIECE_ROWS.min(count - start);
                piece.clear();
                layout.encode(&columns.iter().map(|c| c.slice(start, rows)).collect::<Vec<_>>(), rows, &mut piece)?;
                index.intern(&mut stored, &piece, 0..rows, &mut found);
                numbers.extend(found.iter().map(|number| *number as u32));
                reservation.try_resize(before + count * ROW_BYTES + stored.size())?;
                tokio::task::consume_budget().await;
            }
            Numbering::Hashed(index, stored)
        };
        let mut index = JoinIndex { layout, nulls_match, numbering, starts: Vec::new(), rows: Vec::new() };
        index.list_rows(&numbers, valid.as_deref());
        let hashed = match &index.numbering {
            Numbering::Hashed(slots, stored) => slots.size() + stored.size(),
            Numbering::Ranked(_) => 0,
        };
        let lists = (index.starts.len() + index.rows.len()) * size_of::<u32>();
        reservation.try_resize(before + hashed + lists + sets.iter().flatten().map(|set| set.size()).sum::<usize>())?;
        Ok((index, sets))
    }

    /// A counting sort by key, which preserves the order of each key's rows. If rows with NULL keys were left out,
    /// `originals` has the build row for each of `numbers`.
    fn list_rows(&mut self, numbers: &[u32], originals: Option<&[u32]>) {
        debug_assert!(numbers.iter().all(|number| (*number as usize) < self.count_keys()), "each build key is indexed");
        let original = |n: usize| originals.map_or(n as u32, |originals| originals[n]);
        self.rows = vec![0; numbers.len()];
        if self.count_keys() == numbers.len() {
            numbers.iter().enumerate().for_each(|(n, number)| self.rows[*number as usize] = original(n));
            return;
        }
        self.starts = vec![0; self.count_keys() + 1];
        numbers.iter().for_each(|number| self.starts[*number as usize] += 1);
        let mut end = 0;
        for start in &mut self.starts {
            end += *start;
            *start = end;
        }
        // `starts` now holds the end of each key's rows. Filling backwards moves it to their start.
        for (n, number) in numbers.iter().enumerate().rev() {
            let start = &mut self.starts[*number as usize];
            *start -= 1;
            self.rows[*start as usize] = original(n);
        }
    }

    pub(super) fn count_keys(&self) -> usize {
        match &self.numbering {
            Numbering::Ranked(set) => set.count(),
            Numbering::Hashed(_, stored) => stored.len(),
        }
    }

    /// The row of each key, if none has several.
    pub(super) fn unique_rows(&self) -> Option<&[u32]> {
        self.starts.is_empty().then_some(&self.rows)
    }

    #[inline]
    pub(super) fn rows(&self, key: u32) -> &[u32] {
        &self.rows[self.find_span(key)]
    }

    /// The positions of a key's rows among those of all keys.
    #[inline]
    pub(super) fn find_span(&self, key: u32) -> Range<usize> {
        let key = key as usize;
        match self.starts.is_empty() {
            true => key..key + 1,
            false => self.starts[key] as usize..self.starts[key + 1] as usize,
        }
    }

    /// The number of each row's key, or [`MISSING`].
    pub(super) fn find(&self, keys: &[ArrayRef], rows: usize) -> Result<Vec<u32>> {
        let mut columns = Column::from_arrays(keys)?;
        let valid = find_valid(&columns).filter(|_| !self.nulls_match);
        let mut found = Vec::new();
        match &self.numbering {
            Numbering::Ranked(set) => set.find(&columns[0], &mut found),
            Numbering::Hashed(index, stored) => {
                if !self.nulls_match {
                    ignore_nulls(&mut columns);
                }
                let mut encoded = KeyRows::with_capacity(self.layout.width(), rows);
                self.layout.encode(&columns, rows, &mut encoded)?;
                index.find(stored, &encoded, &mut found);
            }
        }
        debug_assert_eq!(found.len(), rows, "each row has been looked up");
        if let Some(valid) = valid {
            // The arbitrary value under a NULL may have matched a key.
            (!valid.inner()).set_indices().for_each(|row| found[row] = MISSING);
        }
        Ok(found)
    }
}
