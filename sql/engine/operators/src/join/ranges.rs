//! Narrows the build rows of a key to those that can pass one or two [`Bound`]s, as in `t BETWEEN start AND finish`.
//!
//! The rows of each key are sorted by their codes for the first bound, so those that pass it come first. For the second
//! bound there is a tree of minima over that order, with which a search skips the rows that fail it. A probe therefore
//! takes logarithmic time for each candidate, even if a few intervals are very long.

use std::ops::Range;

use arrow::array::{ArrayRef, RecordBatch};
use datafusion::common::{JoinSide, Result};
use datafusion::execution::memory_pool::MemoryReservation;
use datafusion::physical_plan::joins::utils::JoinFilter;
use sightline_passes::interrupt::run_blocking;

use super::Join;
use super::bounds::{Coder, select_side};
use super::index::JoinIndex;

/// A node of the tree covers two to the power of this many below it.
const FANOUT_BITS: usize = 4;
const FANOUT: usize = 1 << FANOUT_BITS;
/// The bytes for each row that the index keeps, and that building it needs.
const KEPT_BYTES: usize = 21;
const BUILDING_BYTES: usize = 72;
/// The index pays if the key of a typical row has at least this fraction of a batch of rows.
const KEY_ROWS_FRACTION: usize = 512;
/// Sorting more rows would hold up the other tasks of the thread.
const BLOCKING_ROWS: usize = 1 << 17;

pub(super) struct RangeIndex {
    filter: JoinFilter,
    coders: Vec<Coder>,
    /// The rows of each key have the same positions as in the [`JoinIndex`].
    rows: Vec<u32>,
    first_codes: Vec<u64>,
    /// Level 0 has the second code of each row. Empty if there is one bound.
    minima: Vec<Vec<u64>>,
}

/// For each bound, the code of each row of a probe batch.
pub(super) type Limits = Vec<Vec<u64>>;

impl RangeIndex {
    /// None if it would not pay, if there is no memory for it, or if a bound fails for a row that the filter may guard.
    pub(super) fn build(
        join: &Join,
        index: &JoinIndex,
        (columns, rows): (&[Option<ArrayRef>], usize),
        batch_rows: usize,
        reservation: &MemoryReservation,
    ) -> Option<RangeIndex> {
        let filter = join.filter.as_ref().filter(|_| !join.bounds.is_empty() && index.unique_rows().is_none())?;
        let key_rows_min = if join.has_keys { batch_rows / KEY_ROWS_FRACTION } else { 0 };
        let pairs: usize = (0..index.count_keys() as u32).map(|key| index.rows(key).len().pow(2)).sum();
        if pairs < key_rows_min * rows || reservation.try_grow(rows * BUILDING_BYTES).is_err() {
            return None;
        }
        let built = run_blocking(rows > BLOCKING_ROWS, || {
            let batch = select_side(filter, JoinSide::Left, rows, |column| columns[column].clone()).ok()?;
            let coded = join.bounds.iter().map(|bound| Coder::new(bound, &batch));
            let (coders, codes): (Vec<_>, Vec<_>) = coded.collect::<Result<_>>().ok()?;
            Some(RangeIndex::sort(filter.clone(), coders, &codes, index))
        });
        reservation.shrink(rows * (BUILDING_BYTES - if built.is_some() { KEPT_BYTES } else { 0 }));
        built
    }

    fn sort(filter: JoinFilter, coders: Vec<Coder>, codes: &[Vec<u64>], index: &JoinIndex) -> RangeIndex {
        let mut sorted: Vec<(u64, u32)> = Vec::with_capacity(codes[0].len());
        for key in 0..index.count_keys() as u32 {
            sorted.extend(index.rows(key).iter().map(|row| (codes[0][*row as usize], *row)));
            sorted[index.find_span(key)].sort_unstable();
        }
        let (first_codes, rows): (Vec<u64>, Vec<u32>) = sorted.into_iter().unzip();
        let leaves = codes.get(1).map(|codes| rows.iter().map(|row| codes[*row as usize]).collect());
        RangeIndex { filter, coders, first_codes, minima: leaves.map(build_minima).unwrap_or_default(), rows }
    }

    /// None if a bound fails for some row. All rows of a key are candidates then.
    pub(super) fn compute_limits(&self, probe: &RecordBatch) -> Option<Limits> {
        let read_column = |column: usize| Some(probe.column(column).clone());
        let batch = select_side(&self.filter, JoinSide::Right, probe.num_rows(), read_column).ok()?;
        self.coders.iter().map(|coder| coder.encode_probe(&batch).ok()).collect()
    }

    /// The positions and the build rows within `span`, the rest of one key's, that may match a probe row.
    #[inline]
    pub(super) fn find_candidates(
        &self,
        mut span: Range<usize>,
        limits: &Limits,
        row: usize,
    ) -> impl Iterator<Item = (usize, u32)> {
        span.end = span.start + self.first_codes[span.clone()].partition_point(|code| *code <= limits[0][row]);
        let second = limits.get(1).map(|limits| limits[row]);
        std::iter::from_fn(move || {
            if let Some(limit) = second {
                span.start = find_at_most(&self.minima, span.clone(), limit)?;
            }
            span.next().map(|position| (position, self.rows[position]))
        })
    }
}

fn build_minima(leaves: Vec<u64>) -> Vec<Vec<u64>> {
    let mut levels = vec![leaves];
    while let Some(below) = levels.last().filter(|level| level.len() > FANOUT) {
        levels.push(below.chunks(FANOUT).map(|codes| codes.iter().fold(u64::MAX, |a, b| a.min(*b))).collect());
    }
    levels
}

/// The first position in the span whose code is at most `limit`.
///
/// The search climbs only at the start of a node, so a node never covers a position before the span.
#[inline]
fn find_at_most(minima: &[Vec<u64>], span: Range<usize>, limit: u64) -> Option<usize> {
    let (mut level, mut node) = (0, span.start);
    while node << (level * FANOUT_BITS) < span.end {
        if minima[level][node] > limit {
            node += 1;
            while node.is_multiple_of(FANOUT) && level + 1 < minima.len() {
                (level, node) = (level + 1, node / FANOUT);
            }
        } else if level > 0 {
            (level, node) = (level - 1, node * FANOUT);
        } else {
            return Some(node);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{build_minima, find_at_most};

    proptest! {
        #[test]
        fn the_tree_finds_what_a_scan_finds(
            codes in prop::collection::vec(0..2000_u64, 1..5000),
            ends: [prop::sample::Index; 2],
            limit in 0..8_u64,
        ) {
            let [start, end] = ends.map(|end| end.index(codes.len() + 1));
            let scanned = (start..end).find(|position| codes[*position] <= limit);
            prop_assert_eq!(find_at_most(&build_minima(codes), start..end, limit), scanned);
        }
    }
}
