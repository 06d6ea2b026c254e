//! Numbers the distinct keys of batches, in the order of their first rows. To *intern* a key is to find its number, or
//! to give it the next one.
//!
//! A [`KeyTable`] stores each key once, packed into words (`rows`). That list is the only record of the groups; the
//! indexes over it can be dropped and rebuilt. The table tries the cheapest index first:
//!
//! 1. `coded`: a cache from dictionary codes to groups. Only its misses go on to the next steps.
//! 2. `dense`: an array that is indexed by the keys, while they are integers in small ranges. `texts` maps a text key
//!    with few values to such integers.
//! 3. `hashed`: a hash index, for any keys. A table that has moved to it never returns to the array.
//!
//! A table that is only [appended](KeyTable::append) to has no index, and may store a key several times.
//!
//! `column` reduces Arrow's types to the few physical forms that these read. `ranked` is a read-only index for joins.
//!
//! Keys are equal if their bits are, except that -0 equals 0. NULL is a key like any other. Nothing here reserves
//! memory: the caller accounts for `size`.

pub(crate) mod changes;
pub(crate) mod coded;
pub(crate) mod column;
mod dense;
pub(crate) mod hashed;
pub(crate) mod ranked;
pub(crate) mod rows;
mod texts;

use std::ops::Range;
use std::sync::Arc;

use arrow::array::MAX_INLINE_VIEW_LEN;
use datafusion::common::Result;

use self::changes::number_runs;
use self::coded::{CodeIndex, Keys};
use self::column::{Column, take_rows};
use self::dense::DenseIndex;
use self::hashed::HashIndex;
use self::rows::{KeyRows, Layout};
use self::texts::TextCodes;

/// An array may have this many slots for each row that was read, so that clearing it never dominates.
const SLOTS_PER_ROW: usize = 128;
const SLOTS_MIN: usize = 1024;
/// Ranges that change more often are given up.
const REBUILDS_MAX: usize = 32;
/// After a shortcut has not paid, it is left out for this many batches.
const PAUSE_BATCHES: u32 = 16;

/// Decides when to try a shortcut that depends on the data.
#[derive(Default)]
pub(crate) struct Backoff {
    pause: u32,
}

impl Backoff {
    pub(crate) fn is_due(&mut self) -> bool {
        self.pause = self.pause.saturating_sub(1);
        self.pause == 0
    }

    pub(crate) fn pause(&mut self) {
        self.pause = PAUSE_BATCHES;
    }
}

pub(crate) struct KeyTable {
    layout: Arc<Layout>,
    stored: KeyRows,
    /// While there is one, the hash index is empty.
    dense: Option<DenseIndex>,
    /// For each key, the integers that stand for its texts in the array.
    texts: Vec<TextCodes>,
    codes: CodeIndex,
    rebuilds: usize,
    rows_read: usize,
    /// The array is tried again from so many rows on, since the first batches were too short to pay for it.
    retry_from: Option<usize>,
    index: HashIndex,
    /// The rows of the last batch.
    batch: KeyRows,
    repeats: Backoff,
}

impl KeyTable {
    pub(crate) fn new(layout: Arc<Layout>, seed: u64) -> KeyTable {
        KeyTable {
            stored: KeyRows::with_capacity(layout.width(), 0),
            dense: (!layout.has_wide_numbers()).then(DenseIndex::default),
            texts: Vec::new(),
            codes: CodeIndex::default(),
            rebuilds: 0,
            rows_read: 0,
            retry_from: None,
            index: HashIndex::new(seed),
            batch: KeyRows::with_capacity(layout.width(), 0),
            repeats: Backoff::default(),
            layout,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.stored.len()
    }

    pub(crate) fn is_dense(&self) -> bool {
        self.dense.is_some()
    }

    pub(crate) fn size(&self) -> usize {
        let dense =
            self.dense.as_ref().map_or(0, DenseIndex::size) + self.texts.iter().map(TextCodes::size).sum::<usize>();
        self.stored.size() + self.index.size() + self.batch.size() + self.codes.array.size() + dense
    }

    pub(crate) fn stored(&self) -> &KeyRows {
        &self.stored
    }

    pub(crate) fn into_rows(self) -> KeyRows {
        self.stored
    }

    /// Sets the group of each row. Returns false instead, and adds no key, if at least `flush_from` groups would have
    /// to move from the array to the hash index: with rising keys, a new table is cheaper.
    pub(crate) fn intern(
        &mut self,
        columns: &[Column],
        rows: usize,
        flush_from: usize,
        groups: &mut Vec<usize>,
    ) -> Result<bool> {
        self.rows_read += rows;
        let is_retry = self.retry_from.take_if(|from| *from <= self.rows_read).is_some();
        if is_retry {
            self.dense = Some(DenseIndex::default());
        }
        if self.intern_dense(columns, rows, groups)? {
            self.index.clear();
            return Ok(true);
        }
        if self.dense.is_some() && !is_retry && self.len() >= flush_from {
            return Ok(false);
        }
        // The hash index picks up the keys that are already stored when it is first sized.
        if let Some(dense) = self.dense.take() {
            (self.retry_from, self.texts) = (dense.wanted_slots.map(|slots| slots / SLOTS_PER_ROW), Vec::new());
        }
        if columns.iter().any(|column| column.long_strings().is_some()) && self.repeats.is_due() {
            self.intern_repeated(columns, rows, groups)?;
        } else {
            self.intern_hashed(columns, rows, groups)?;
        }
        Ok(true)
    }

    /// As [`intern`](KeyTable::intern), for keys that may be dictionary codes.
    pub(crate) fn intern_coded(
        &mut self,
        keys: &Keys,
        rows: usize,
        flush_from: usize,
        groups: &mut Vec<usize>,
    ) -> Result<bool> {
        let Some(missing) = self.codes.find(keys, rows, groups) else {
            return self.intern(&keys.expand(None)?, rows, flush_from, groups);
        };
        self.rows_read += rows - missing.len();
        let mut found = Vec::new();
        if !missing.is_empty() && !self.intern(&keys.expand(Some(&missing))?, missing.len(), flush_from, &mut found)? {
            return Ok(false);
        }
        for (row, group) in missing.into_iter().zip(found) {
            self.codes.array.insert(row as usize, group);
            groups[row as usize] = group;
        }
        Ok(true)
    }

    /// Sets the group of each row without looking up its key. Rows share a group if they have the same dictionary codes, or else
    /// if they are adjacent and equal. No key may be interned in the same table.
    pub(crate) fn append(&mut self, keys: &Keys, rows: usize, groups: &mut Vec<usize>) -> Result<()> {
        self.dense = None;
        let count = self.len();
        let new_rows = self.codes.intern(keys, rows, count, groups);
        let new_rows = new_rows.unwrap_or_else(|| number_runs(&keys.columns, rows, count, groups));
        self.layout.encode(&keys.expand(Some(&new_rows))?, new_rows.len(), &mut self.stored)
    }

    /// The bytes of the long strings.
    pub(crate) fn text_bytes(&self) -> usize {
        self.stored.text_bytes(0..self.len())
    }

    /// Prepares a hash index for about this many groups.
    pub(crate) fn reserve(&mut self, groups: usize, text_bytes: usize) {
        self.dense = None;
        self.stored.reserve(groups, text_bytes);
        self.index.reserve(&self.stored, groups);
    }

    /// Makes room for this many groups that will be [appended](KeyTable::append).
    pub(crate) fn reserve_unindexed(&mut self, groups: usize, text_bytes: usize) {
        self.stored.reserve(groups, text_bytes);
    }

    /// Sets the group of each row that another table has encoded.
    pub(crate) fn intern_rows(&mut self, source: &KeyRows, rows: Range<usize>, groups: &mut Vec<usize>) {
        self.dense = None;
        self.index.intern(&mut self.stored, source, rows, groups);
    }

    fn intern_dense(&mut self, columns: &[Column], rows: usize, groups: &mut Vec<usize>) -> Result<bool> {
        let Some(dense) = &mut self.dense else { return Ok(false) };
        let count = self.stored.len();
        self.texts.resize_with(columns.len(), TextCodes::default);
        let mut encode = |columns: &[Column]| -> Option<Vec<Column>> {
            self.texts.iter_mut().zip(columns).map(|(texts, column)| texts.encode(column)).collect()
        };
        let Some(codes) = encode(columns) else { return Ok(false) };
        let mut new_rows = dense.intern(&codes, rows, count, groups);
        if new_rows.is_none() && self.rebuilds < REBUILDS_MAX {
            // A key is out of range, or there is no array yet. New ranges change the slot of every stored key.
            self.rebuilds += 1;
            let stored = self.layout.decode(&self.stored, &(0..count as u32).collect::<Vec<_>>())?;
            let Some(stored) = encode(&Column::from_arrays(&stored)?) else { return Ok(false) };
            if dense.rebuild(&stored, count, &codes, (self.rows_read * SLOTS_PER_ROW).max(SLOTS_MIN)) {
                new_rows = dense.intern(&codes, rows, count, groups);
            }
        }
        let Some(new_rows) = new_rows else { return Ok(false) };
        if !new_rows.is_empty() {
            self.layout.encode(&take_rows(columns, &new_rows)?, new_rows.len(), &mut self.stored)?;
        }
        Ok(true)
    }

    fn intern_hashed(&mut self, columns: &[Column], rows: usize, groups: &mut Vec<usize>) -> Result<()> {
        self.batch.clear();
        self.layout.encode(columns, rows, &mut self.batch)?;
        self.index.intern(&mut self.stored, &self.batch, 0..rows, groups);
        Ok(())
    }

    /// Reads a long string once for all rows that have the same view of it, as they do after a dictionary or a join.
    fn intern_repeated(&mut self, columns: &[Column], rows: usize, groups: &mut Vec<usize>) -> Result<()> {
        self.batch.clear();
        self.layout.encode_words(columns, rows, &mut self.batch)?;
        let mut distinct = KeyRows::with_capacity(self.layout.width(), 0);
        HashIndex::new(0).intern(&mut distinct, &self.batch, 0..rows, groups);
        let lengths = columns.iter().filter_map(Column::long_strings).flat_map(|strings| strings.lengths());
        let long_strings = lengths.filter(|length| *length > MAX_INLINE_VIEW_LEN).count();
        if distinct.len() > rows / 2 || long_strings < rows / 2 {
            self.repeats.pause();
        }
        // Numbers are given in the order of first rows, so a row with the next number is the first of its key.
        let mut first_rows = Vec::with_capacity(distinct.len());
        for (row, group) in groups.iter().enumerate() {
            if *group == first_rows.len() {
                first_rows.push(row as u32);
            }
        }
        let mut found = Vec::new();
        self.intern_hashed(&take_rows(columns, &first_rows)?, first_rows.len(), &mut found)?;
        groups.iter_mut().for_each(|group| *group = found[*group]);
        Ok(())
    }
}

#[cfg(test)]
mod tests;
