//! Searches the indexes of several parts and hot chunks as one.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::ops::Range;
use std::sync::Arc;

use roaring::RoaringBitmap;

use super::probe::{KeyRange, Probe};
use super::sorted::SortedKeys;
use crate::table::Deletion;

/// With more binary searches, a scan is likely to be faster.
const SEARCHES_MAX: usize = 16_384;
/// More rows are faster to read in their stored order and to sort afterwards.
const SORTED_ROWS_MAX: usize = 512;

/// The first rows in the order of a probe's last column. Rows that tie with the last of them are found too.
#[derive(Clone, Copy, Debug)]
pub struct FirstRows {
    pub count: usize,
    pub descending: bool,
    pub nulls_first: bool,
}

/// One part or hot chunk.
pub(super) struct Source<'a> {
    pub(super) keys: Arc<SortedKeys>,
    pub(super) deleted: Deleted<'a>,
}

pub(super) enum Deleted<'a> {
    Part(Option<&'a Deletion>),
    Chunk(&'a RoaringBitmap),
}

impl Source<'_> {
    /// The position of an entry's row, unless it is deleted.
    fn find_live(&self, entry: usize) -> Option<u32> {
        let position = self.keys.position(entry);
        let is_deleted = match self.deleted {
            Deleted::Part(deletion) => deletion.is_some_and(|deletion| deletion.contains(position)),
            Deleted::Chunk(deleted) => deleted.contains(position),
        };
        (!is_deleted).then_some(position)
    }
}

/// The rows that a search has found.
#[derive(Debug)]
pub struct Hits {
    /// Each is the number of a source and a position in it. The parts that were searched come first, and then the batches of
    /// [`TableSnapshot::hot`](crate::snapshot::TableSnapshot::hot).
    pub rows: Vec<(u32, u32)>,
    /// They are the first rows in order, and none ties with another. Otherwise they ascend.
    pub is_sorted: bool,
    /// False if more rows match than the first ones that were asked for.
    pub is_complete: bool,
}

/// The matching entries of one source in one range that are not read yet. It is never empty.
struct Cursor<'a> {
    source: usize,
    keys: &'a SortedKeys,
    entries: Range<usize>,
    prefix_bytes: usize,
    descending: bool,
}

impl<'a> Cursor<'a> {
    fn entry(&self) -> usize {
        if self.descending { self.entries.end - 1 } else { self.entries.start }
    }

    /// The last column of the next key.
    fn value(&self) -> &'a [u8] {
        &self.keys.key(self.entry())[self.prefix_bytes..]
    }

    /// False at its end.
    fn advance(&mut self) -> bool {
        let _ = if self.descending { self.entries.next_back() } else { self.entries.next() };
        !self.entries.is_empty()
    }
}

/// The cursor that comes next is the greatest.
impl Ord for Cursor<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        let order = self.value().cmp(other.value());
        if self.descending { order } else { order.reverse() }
    }
}

impl PartialOrd for Cursor<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Cursor<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Cursor<'_> {}

fn open_cursors<'a>(sources: &'a [Source<'_>], ranges: &[KeyRange], descending: bool) -> Vec<Cursor<'a>> {
    let mut cursors = Vec::new();
    for (source, Source { keys, .. }) in sources.iter().enumerate() {
        for range in ranges {
            let entries = keys.find(&range.from, &range.to);
            if !entries.is_empty() {
                cursors.push(Cursor { source, keys, entries, prefix_bytes: range.prefix_bytes, descending });
            }
        }
    }
    cursors
}

/// The matching rows, or only the first ones. None if more than `entries_max` entries would have to be read.
pub(super) fn find_rows(
    sources: &[Source<'_>],
    probe: &Probe,
    first: Option<FirstRows>,
    entries_max: usize,
) -> Option<Hits> {
    if sources.len() * probe.values.len() > SEARCHES_MAX {
        return None;
    }
    let mut hits = Hits { rows: Vec::new(), is_sorted: first.is_some(), is_complete: true };
    match first {
        Some(first) => hits.add_first(sources, probe, first, entries_max)?,
        None => hits.add_all(sources, probe, entries_max)?,
    }
    hits.is_sorted &= hits.rows.len() <= SORTED_ROWS_MAX;
    if !hits.is_sorted {
        hits.rows.sort_unstable_by_key(|(source, position)| u64::from(*source) << 32 | u64::from(*position));
    }
    Some(hits)
}

impl Hits {
    fn add_all(&mut self, sources: &[Source<'_>], probe: &Probe, entries_max: usize) -> Option<()> {
        let mut cursors = open_cursors(sources, &probe.values, false);
        cursors.extend(open_cursors(sources, &probe.nulls, false));
        entries_max.checked_sub(cursors.iter().map(|cursor| cursor.entries.len()).sum())?;
        for Cursor { source, entries, .. } in cursors {
            self.rows.reserve(entries.len());
            self.rows.extend(entries.filter_map(|entry| Some((source as u32, sources[source].find_live(entry)?))));
        }
        Some(())
    }

    fn add_first(&mut self, sources: &[Source<'_>], probe: &Probe, first: FirstRows, mut budget: usize) -> Option<()> {
        self.rows.reserve(first.count.min(budget));
        let mut last = None;
        let phases = if first.nulls_first { [&probe.nulls, &probe.values] } else { [&probe.values, &probe.nulls] };
        for ranges in phases {
            let mut heap = BinaryHeap::from(open_cursors(sources, ranges, first.descending));
            while let Some(mut cursor) = heap.peek_mut() {
                let is_tie = last == Some(cursor.value());
                if self.rows.len() >= first.count && !is_tie {
                    self.is_complete = false;
                    return Some(());
                }
                budget = budget.checked_sub(1)?;
                if let Some(position) = sources[cursor.source].find_live(cursor.entry()) {
                    self.rows.push((cursor.source as u32, position));
                    self.is_sorted &= !is_tie;
                    last = Some(cursor.value());
                }
                if !cursor.advance() {
                    PeekMut::pop(cursor);
                }
            }
        }
        Some(())
    }
}
