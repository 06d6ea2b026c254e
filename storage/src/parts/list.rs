//! The parts of a table, in blocks that successive snapshots share.
//!
//! A commit copies the list of blocks and the blocks that it changes, not the parts. Each block knows its totals and a zone map
//! of all its parts, so a statement looks only at the parts of the blocks that it may read.

use std::collections::{BTreeMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, OnceLock};

use sightline_parts::stats::summarize_parts;

use super::Part;
use crate::table::PartMeta;

/// About the square root of the parts of a very large table, since a search visits all blocks and the parts of one.
const BLOCK_PARTS_MAX: usize = 256;
/// A block that a change leaves smaller joins its predecessor.
const BLOCK_PARTS_MIN: usize = BLOCK_PARTS_MAX / 4;

/// An immutable list that is cheap to clone. That of a manifest is sorted by path; any other keeps the order that it was given.
#[derive(Clone, Debug, Default)]
pub struct PartList(Arc<Blocks>);

#[derive(Debug, Default)]
struct Blocks {
    blocks: Vec<Arc<PartBlock>>,
    /// For each block, the position after its last part.
    ends: Vec<usize>,
    totals: PartTotals,
    is_unsorted: bool,
}

/// Neighbouring parts; at least one.
#[derive(Debug)]
pub struct PartBlock {
    parts: Vec<Arc<Part>>,
    totals: PartTotals,
    /// Shared with the blocks that differ from it only in their deleted rows.
    files: Arc<Files>,
}

/// What depends only on the files of a block.
#[derive(Debug, Default)]
struct Files {
    summary: OnceLock<PartMeta>,
    hash: OnceLock<u64>,
}

/// Sums over parts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PartTotals {
    /// Without deleted rows.
    pub rows: u64,
    pub stored_rows: u64,
    /// Of the files.
    pub bytes: u64,
    /// The share of those that is not deleted.
    pub live_bytes: u64,
    /// The stored rows of the largest part.
    pub largest_rows: u64,
}

impl PartTotals {
    fn of_part(part: &Part) -> PartTotals {
        let (rows, PartMeta { rows: stored_rows, size, .. }) = (part.rows(), &*part.meta);
        let live_bytes = (u128::from(*size) * u128::from(rows) / u128::from(*stored_rows).max(1)) as u64;
        PartTotals { rows, stored_rows: *stored_rows, bytes: *size, live_bytes, largest_rows: *stored_rows }
    }

    /// A backup that is being checked may claim any size.
    fn add(self, other: PartTotals) -> PartTotals {
        PartTotals {
            rows: self.rows.saturating_add(other.rows),
            stored_rows: self.stored_rows.saturating_add(other.stored_rows),
            bytes: self.bytes.saturating_add(other.bytes),
            live_bytes: self.live_bytes.saturating_add(other.live_bytes),
            largest_rows: self.largest_rows.max(other.largest_rows),
        }
    }
}

impl PartBlock {
    fn new(parts: Vec<Arc<Part>>, files: Arc<Files>) -> Arc<PartBlock> {
        let totals = parts.iter().map(|part| PartTotals::of_part(part)).fold(PartTotals::default(), PartTotals::add);
        Arc::new(PartBlock { parts, totals, files })
    }

    /// Cuts parts into blocks of about equal size.
    fn split(parts: &[Arc<Part>]) -> impl Iterator<Item = Arc<PartBlock>> {
        let size = parts.len().div_ceil(parts.len().div_ceil(BLOCK_PARTS_MAX).max(1)).max(1);
        parts.chunks(size).map(|parts| PartBlock::new(parts.to_vec(), Arc::default()))
    }

    pub fn parts(&self) -> &[Arc<Part>] {
        &self.parts
    }

    /// Its parts as if they were one: whatever may be in one of them may be in this, by its zone map and its log entries.
    pub fn summarize(&self) -> &PartMeta {
        self.files.summary.get_or_init(|| summarize_parts(self.parts.iter().map(|part| &*part.meta)))
    }

    fn hash_paths(&self) -> u64 {
        let hash = |part: &Arc<Part>| {
            let mut hasher = DefaultHasher::new();
            part.meta.path.hash(&mut hasher);
            hasher.finish()
        };
        *self.files.hash.get_or_init(|| self.parts.iter().map(hash).fold(0, u64::wrapping_add))
    }
}

impl From<Vec<Arc<Part>>> for PartList {
    fn from(parts: Vec<Arc<Part>>) -> PartList {
        let is_sorted = parts.is_sorted_by(|a, b| a.meta.path < b.meta.path);
        PartList::from_blocks(PartBlock::split(&parts).collect(), !is_sorted)
    }
}

impl FromIterator<Arc<Part>> for PartList {
    fn from_iter<T: IntoIterator<Item = Arc<Part>>>(parts: T) -> PartList {
        PartList::from(Vec::from_iter(parts))
    }
}

impl std::ops::Index<usize> for PartList {
    type Output = Arc<Part>;

    fn index(&self, position: usize) -> &Arc<Part> {
        self.get(position).expect("the position is within the list")
    }
}

impl PartList {
    fn from_blocks(blocks: Vec<Arc<PartBlock>>, is_unsorted: bool) -> PartList {
        let (mut ends, mut totals) = (Vec::with_capacity(blocks.len()), PartTotals::default());
        for block in &blocks {
            ends.push(ends.last().unwrap_or(&0) + block.parts.len());
            totals = totals.add(block.totals);
        }
        PartList(Arc::new(Blocks { blocks, ends, totals, is_unsorted }))
    }

    pub fn len(&self) -> usize {
        self.0.ends.last().copied().unwrap_or_default()
    }

    pub fn is_empty(&self) -> bool {
        self.0.blocks.is_empty()
    }

    pub fn totals(&self) -> PartTotals {
        self.0.totals
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Arc<Part>> + Clone {
        self.0.blocks.iter().map(Arc::as_ref).flat_map(PartBlock::parts)
    }

    pub fn to_vec(&self) -> Vec<Arc<Part>> {
        self.iter().cloned().collect()
    }

    pub fn get(&self, position: usize) -> Option<&Arc<Part>> {
        let number = self.0.ends.partition_point(|end| *end <= position);
        self.0.blocks.get(number)?.parts.get(position - self.count_before(number))
    }

    pub fn find(&self, path: &str) -> Option<&Arc<Part>> {
        self.get(self.find_position(path)?)
    }

    pub fn find_position(&self, path: &str) -> Option<usize> {
        if self.0.is_unsorted {
            return self.iter().position(|part| part.meta.path == path);
        }
        let number = self.locate_block(path);
        let offset = self.0.blocks.get(number)?.parts.binary_search_by(|part| part.meta.path.as_str().cmp(path));
        Some(self.count_before(number) + offset.ok()?)
    }

    fn count_before(&self, block: usize) -> usize {
        block.checked_sub(1).map_or(0, |previous| self.0.ends[previous])
    }

    /// The block of a sorted list in which a path is, or belongs.
    fn locate_block(&self, path: &str) -> usize {
        self.0.blocks.partition_point(|block| block.parts[0].meta.path.as_str() <= path).saturating_sub(1)
    }

    pub fn blocks(&self) -> &[Arc<PartBlock>] {
        &self.0.blocks
    }

    /// Leaves out the blocks whose [summary](PartBlock::summarize) fails the test. The caller still has to test each part.
    pub fn narrow(&self, may_match: impl Fn(&PartMeta) -> bool) -> Vec<&Arc<Part>> {
        let blocks = self.0.blocks.iter().filter(|block| self.0.blocks.len() == 1 || may_match(block.summarize()));
        blocks.flat_map(|block| &block.parts).collect()
    }

    /// Equal for lists of the same files.
    pub fn hash_paths(&self) -> u64 {
        self.0.blocks.iter().map(|block| block.hash_paths()).fold(0, u64::wrapping_add)
    }

    /// Whether both are the same version of one list.
    pub fn is_same(&self, other: &PartList) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// The parts whose files another version of the list lacks.
    pub(crate) fn list_added(&self, earlier: &PartList) -> Vec<&Arc<Part>> {
        let known = earlier.0.blocks.iter().map(|block| Arc::as_ptr(&block.files)).collect::<HashSet<_>>();
        let changed = self.0.blocks.iter().filter(|block| !known.contains(&Arc::as_ptr(&block.files)));
        changed.flat_map(|block| &block.parts).filter(|part| earlier.find(&part.meta.path).is_none()).collect()
    }

    /// The list without the parts at these paths, and with each new part in place of any other of its path. It is sorted.
    pub(crate) fn update<'a>(&self, removed: impl IntoIterator<Item = &'a str>, new: Vec<Arc<Part>>) -> PartList {
        if self.0.is_unsorted {
            return PartList::default().update([], self.to_vec()).update(removed, new);
        }
        let mut changes = BTreeMap::<usize, BTreeMap<&str, Option<&Arc<Part>>>>::new();
        for path in removed {
            changes.entry(self.locate_block(path)).or_default().insert(path, None);
        }
        for part in &new {
            changes.entry(self.locate_block(&part.meta.path)).or_default().insert(&part.meta.path, Some(part));
        }
        let mut blocks = Vec::with_capacity(self.0.blocks.len() + 1);
        for number in 0..self.0.blocks.len().max(1) {
            let old = self.0.blocks.get(number);
            let Some(changed) = changes.get(&number) else {
                blocks.extend(old.cloned());
                continue;
            };
            let mut parts = merge_changes(old.map_or(&[], |block| &block.parts), changed);
            let has_same_files = |old: &&Arc<PartBlock>| {
                let is_same = |(a, b): (&Arc<Part>, &Arc<Part>)| Arc::ptr_eq(&a.meta, &b.meta);
                old.parts.len() == parts.len() && old.parts.iter().zip(&parts).all(is_same)
            };
            if let Some(old) = old.filter(has_same_files) {
                blocks.push(PartBlock::new(parts, old.files.clone()));
                continue;
            }
            if let Some(previous) = blocks.pop_if(|_| (1..BLOCK_PARTS_MIN).contains(&parts.len())) {
                parts.splice(..0, previous.parts.iter().cloned());
            }
            blocks.extend(PartBlock::split(&parts));
        }
        PartList::from_blocks(blocks, false)
    }

    /// Checks the order of the blocks, and that within those which `earlier` lacks.
    pub(crate) fn is_sorted_since(&self, earlier: &PartList) -> bool {
        let known = earlier.0.blocks.iter().map(Arc::as_ptr).collect::<HashSet<_>>();
        let is_ordered = |a: &Arc<Part>, b: &Arc<Part>| a.meta.path < b.meta.path;
        let mut changed = self.0.blocks.iter().filter(|block| !known.contains(&Arc::as_ptr(block)));
        self.0.blocks.is_sorted_by(|a, b| is_ordered(&a.parts[a.parts.len() - 1], &b.parts[0]))
            && changed.all(|block| block.parts.is_sorted_by(is_ordered))
    }
}

fn merge_changes(old: &[Arc<Part>], changes: &BTreeMap<&str, Option<&Arc<Part>>>) -> Vec<Arc<Part>> {
    let (mut parts, mut rest) = (Vec::with_capacity(old.len() + changes.len()), old);
    for (path, new) in changes {
        let (before, after) = rest.split_at(rest.partition_point(|part| part.meta.path.as_str() < *path));
        parts.extend(before.iter().chain(*new).cloned());
        rest = if after.first().is_some_and(|part| part.meta.path == *path) { &after[1..] } else { after };
    }
    parts.extend_from_slice(rest);
    parts
}

#[cfg(test)]
mod tests;
