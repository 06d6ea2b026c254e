//! Sorts that divide the rows into buckets first, and then sort each bucket within the CPU's cache. Nothing is merged.
//!
//! # Phases
//!
//! 1. Each thread reads its input, and the rows are copied into chunks. A `chunk` is a batch whose rows are ordered by
//!    bucket.
//! 2. Neighbouring buckets of all chunks form a job. A job concatenates its slices, turns the sort keys into 64-bit
//!    codes (`keys`), sorts row numbers by them (`radix`), and copies the rows in that order.
//!
//! There are two ways to choose a row's bucket:
//!
//! - `ranges` compares it with sampled `splitters`, so that the concatenation of the buckets is sorted. This is ORDER
//!   BY.
//! - `clusters` hashes some keys, for operators that only need equal keys to be adjacent and in order.
//!
//! # Memory
//!
//! The collected rows may take half of the memory limit, divided among the threads, and the running jobs another
//! quarter. The jobs share the chunks, which are freed together after the last one. Rows that do not fit are divided
//! among `files`, each of which is then sorted in the same way. DataFusion's external sort takes over what cannot be
//! divided, such as a large bucket of equal keys.
//!
//! # Limits
//!
//! Both sorts are stable within a partition of the input, with two exceptions: DataFusion's sort makes no such promise,
//! and a small input gets PostgreSQL's order of ties. Nested columns, small limits and serial plans keep DataFusion's
//! operator.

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
