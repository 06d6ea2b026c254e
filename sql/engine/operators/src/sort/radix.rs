//! A stable radix sort by normalised keys.
//!
//! A *run* is a range of rows that tie so far; at first it is all rows. It is sorted by the highest bits in which one
//! code varies among them: just enough bits to separate most rows. Rows that still tie form shorter runs, which are
//! sorted in the same way by the remaining bits or the next code. So later keys and the ends of long texts are compared
//! only for rows that need them.
//!
//! The bits and the row number are packed into one word, and only those words move. Runs wait on an explicit stack, so
//! the caller can pause between them, and long common prefixes cause no recursion.

use std::ops::Range;

use sightline_functions::simd::find_bounds;

use super::keys::{Position, SortKeys};

/// Shorter runs are sorted by comparisons.
const RADIX_ROWS_MIN: usize = 64;
const DIGIT_BITS_MAX: u32 = 11;
/// A longer digit misses the cache more often, which still costs less than a second pass.
const ONLY_DIGIT_BITS_MAX: u32 = 14;
/// With this many more bits than it takes to number a run, one row in 32 ties if the codes are spread evenly.
const SPARE_BITS: u32 = 5;

pub(super) struct Sorter {
    keys: SortKeys,
    /// In the low half a row, and in the high half the bits by which it was last sorted.
    items: Vec<u64>,
    /// The runs of `items` that are not sorted yet.
    runs: Vec<(Range<u32>, Position)>,
    /// The codes of one run, and then room for its items.
    codes: Vec<u64>,
    counts: Vec<u32>,
}

impl Sorter {
    /// The working memory for each row, without the keys.
    pub(super) const ROW_BYTES: usize = 28;

    pub(super) fn new(keys: SortKeys, rows: u32) -> Sorter {
        let runs = Vec::from_iter((rows > 1).then_some((0..rows, Position::default())));
        Sorter { keys, items: (0..u64::from(rows)).collect(), runs, codes: Vec::new(), counts: Vec::new() }
    }

    /// Sorts runs until about `rows` rows have been processed. Returns whether there is more to do.
    pub(super) fn advance(&mut self, mut rows: usize) -> bool {
        while rows > 0
            && let Some((run, position)) = self.runs.pop()
        {
            rows = rows.saturating_sub(run.len());
            self.sort_run(run, self.keys.skip_constant(position));
        }
        !self.runs.is_empty()
    }

    pub(super) fn into_order(self) -> Vec<u32> {
        self.items.iter().map(|item| *item as u32).collect()
    }

    fn sort_run(&mut self, run: Range<u32>, position: Position) {
        let Sorter { keys, runs, codes, counts, .. } = self;
        let items = &mut self.items[run.start as usize..run.end as usize];
        debug_assert!(items.is_sorted_by_key(|item| *item as u32), "tied rows are in their original order");
        keys.read_codes(position, items.iter().map(|item| *item as u32 as usize), codes);
        let is_last = keys.is_last(position);
        if codes.is_sorted() {
            if !is_last {
                find_ties(
                    codes,
                    run.start,
                    |code| code,
                    |tie, code| runs.extend(keys.advance(position, code).map(|next| (tie, next))),
                );
            }
            return;
        }
        let Some((least, greatest)) = find_bounds(codes) else { return };
        // Subtracting the least code leaves few bits even if the range straddles a power of two, as around zero.
        let varying = u64::BITS - (greatest - least).leading_zeros();
        let wanted = if items.len() < RADIX_ROWS_MIN { u32::BITS } else { items.len().ilog2() + 1 + SPARE_BITS };
        let bits = varying.min(wanted).min(u32::BITS);
        let shift = varying - bits;
        for (item, code) in items.iter_mut().zip(codes.iter()) {
            *item = ((code - least) >> shift) << 32 | *item & u64::from(u32::MAX);
        }
        if items.len() < RADIX_ROWS_MIN {
            // The row number in the low half breaks ties, so the result is that of a stable sort.
            items.sort_unstable();
        } else {
            // The items have all that is needed of the codes, so their buffer serves as scratch space.
            sort_by_digits(items, codes, counts, bits);
        }
        if shift > 0 || !is_last {
            // If low bits were cut off, tied rows may still differ in this code. Otherwise `least + bits` is the code.
            let next = |bits: u64| if shift > 0 { Some(position) } else { keys.advance(position, least + bits) };
            find_ties(items, run.start, |item| item >> 32, |tie, bits| runs.extend(next(bits).map(|next| (tie, next))));
        }
    }
}

/// Calls `found` with each run of several values that have the same key, numbered from `first`.
#[inline(always)]
fn find_ties(values: &[u64], first: u32, key: impl Fn(u64) -> u64, mut found: impl FnMut(Range<u32>, u64)) {
    let mut at = 0;
    while let Some(distance) = values[at..].windows(2).position(|pair| key(pair[0]) == key(pair[1])) {
        let (start, shared) = (at + distance, key(values[at + distance]));
        at = start + values[start..].iter().take_while(|value| key(**value) == shared).count();
        found(first + start as u32..first + at as u32, shared);
    }
}

/// Sorts by the low `bits` bits of the high halves, with a counting sort for each digit from the lowest.
fn sort_by_digits(items: &mut [u64], spare: &mut [u64], counts: &mut Vec<u32>, bits: u32) {
    debug_assert!((1..=u32::BITS).contains(&bits), "the sorted bits fit the high half of an item");
    let passes = match bits <= ONLY_DIGIT_BITS_MAX.min(items.len().ilog2()) {
        true => 1,
        false => bits.div_ceil(DIGIT_BITS_MAX.min(items.len().ilog2() + 1)),
    };
    let digit_bits = bits.div_ceil(passes);
    let (mut source, mut target) = (items, spare);
    for pass in 0..passes {
        let shift = 32 + pass * digit_bits;
        let digit = |item: u64| (item >> shift) as usize & ((1 << digit_bits) - 1);
        counts.clear();
        counts.resize(1 << digit_bits, 0);
        let counts = counts.as_mut_slice();
        source.iter().for_each(|item| counts[digit(*item)] += 1);
        let mut total = 0;
        for count in counts.iter_mut() {
            total += std::mem::replace(count, total);
        }
        for item in source.iter() {
            let next = &mut counts[digit(*item)];
            target[*next as usize] = *item;
            *next += 1;
        }
        (source, target) = (target, source);
    }
    // Each pass swaps the buffers, so after an odd number the result is in `spare`.
    if passes % 2 == 1 {
        target.copy_from_slice(source);
    }
}
