//! Assigns rows to buckets of about equal size, so that each row of a bucket sorts before all rows of the next.
//!
//! A splitter is a sampled row that ends a bucket. Rows are compared with the splitters one code at a time. A binary
//! search among the first codes places most rows; only a row that ties with a splitter descends to the next code. Equal
//! rows always get the same bucket, so a frequent key makes its bucket large.

use std::ops::Range;

use super::keys::{Position, SortKeys};
use crate::groups::chunk::order_by_bucket;

/// Rows that have this many codes in common go to the same bucket.
const DEPTH_MAX: usize = 32;
const LANES: usize = 8;

/// A trie of the codes of the rows that separate the buckets.
pub(super) struct Splitters {
    position: Position,
    /// Distinct and ascending.
    codes: Vec<u64>,
    /// The bucket of rows up to each code, and then that of greater rows.
    buckets: Vec<u16>,
    /// For each code, what decides about rows that have it.
    children: Vec<Option<Splitters>>,
}

impl Splitters {
    /// `rows` are the splitters, in order.
    pub(super) fn new(keys: &SortKeys, rows: &[u32]) -> Splitters {
        Splitters::build(keys, rows, 0..rows.len(), Position::default(), 1)
    }

    fn build(keys: &SortKeys, rows: &[u32], own: Range<usize>, position: Position, depth: usize) -> Splitters {
        let mut node = Splitters { position, codes: Vec::new(), buckets: vec![own.start as u16], children: Vec::new() };
        let read_code = |row: &u32| keys.read_code(position, *row as usize);
        let mut start = own.start;
        for equal in rows[own].chunk_by(|a, b| read_code(a) == read_code(b)) {
            let (code, end) = (read_code(&equal[0]), start + equal.len());
            let next = keys.advance(position, code).filter(|_| depth < DEPTH_MAX);
            node.children.push(next.map(|next| Splitters::build(keys, rows, start..end, next, depth + 1)));
            node.codes.push(code);
            node.buckets.push(end as u16);
            start = end;
        }
        node
    }

    /// The bucket of each row.
    pub(super) fn find_buckets(&self, keys: &SortKeys, rows: usize) -> Vec<u16> {
        let mut buckets = vec![0; rows];
        self.assign(keys, &(0..rows as u32).collect::<Vec<_>>(), &mut buckets);
        buckets
    }

    fn assign(&self, keys: &SortKeys, rows: &[u32], buckets: &mut [u16]) {
        // If the batch has no NULLs in this key and no splitter has one, all rows take the same branch.
        if let (Some(code), [only]) = (keys.find_constant(self.position), self.codes.as_slice())
            && let Some(child) = self.children[0].as_ref().filter(|_| code == *only)
        {
            return child.assign(keys, rows, buckets);
        }
        let mut codes = Vec::new();
        keys.read_codes(self.position, rows.iter().map(|row| *row as usize), &mut codes);
        // The rows that have a splitter's code, and the child that decides about each.
        let (mut tied, mut child_indices) = (Vec::new(), Vec::new());
        for (rows, codes) in rows.chunks(LANES).zip(codes.chunks(LANES)) {
            for ((row, code), index) in rows.iter().zip(codes).zip(self.search(codes)) {
                buckets[*row as usize] = self.buckets[index];
                if self.codes.get(index) == Some(code) && self.children[index].is_some() {
                    tied.push(*row);
                    child_indices.push(index);
                }
            }
        }
        if tied.is_empty() {
            return;
        }
        let (mut order, starts) = order_by_bucket(child_indices.iter().copied(), self.codes.len());
        order.iter_mut().for_each(|n| *n = tied[*n as usize]);
        for (child, bounds) in self.children.iter().zip(starts.windows(2)).filter(|(_, bounds)| bounds[0] < bounds[1]) {
            child.iter().for_each(|child| child.assign(keys, &order[bounds[0] as usize..bounds[1] as usize], buckets));
        }
    }

    /// For each of up to [`LANES`] codes, how many of the splitters' are less. The searches overlap in the CPU.
    #[inline(always)]
    fn search(&self, codes: &[u64]) -> [usize; LANES] {
        let codes: [u64; LANES] = std::array::from_fn(|lane| codes.get(lane).copied().unwrap_or_default());
        let (mut found, mut left) = ([0; LANES], self.codes.len());
        while left > 0 {
            let half = left.div_ceil(2);
            for (index, code) in found.iter_mut().zip(codes) {
                *index += std::hint::select_unpredictable(self.codes[*index + half - 1] < code, half, 0);
            }
            left -= half;
        }
        found
    }
}
