//! GROUP BY in two phases that both work within the CPU's cache.
//!
//! 1. Each thread aggregates its rows in a small table (`collect`). A full table is sorted into buckets by hash (`chunk`). If
//!    the table hardly reduces the rows, they go to the buckets directly.
//! 2. Threads merge one bucket at a time, and emit its groups (`merge`).
//!
//! Buckets that do not fit into memory go to files, each of which then passes through both phases again. DataFusion's
//! accumulators compute the aggregates.

mod buffered;
pub(crate) mod choice;
pub(crate) mod chunk;
pub(crate) mod collect;
pub(crate) mod exec;
mod grouping;
mod merge;
mod runs;
pub(crate) mod sorted;
pub(crate) mod stages;
mod subtotals;
mod table;
pub(crate) mod top;
