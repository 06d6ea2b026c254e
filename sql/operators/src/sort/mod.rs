//! Sorts that divide the rows into buckets first, and then sort each bucket within the CPU's cache. Nothing is merged.
//!
//! `ranges` chooses buckets by sampled splitters, so that their concatenation is sorted. `clusters` chooses them by the hash of
//! some keys, for operators that only need equal keys to be adjacent. Both are stable within a partition of the input.

mod chunk;
pub(crate) mod clusters;
mod files;
mod keys;
mod radix;
pub(crate) mod ranges;
mod sample;
mod splitters;

pub(crate) use self::chunk::measure_rows;

#[cfg(test)]
mod tests;
