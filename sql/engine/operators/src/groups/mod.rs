//! GROUP BY as a hash aggregation in two phases, both of which try to stay within the CPU's cache. One operator
//! replaces DataFusion's partial aggregate, exchange and final aggregate. DataFusion's accumulators still compute the
//! values.
//!
//! # Phases
//!
//! 1. `collect`: each thread aggregates its input in a private `table`. When that is full, it is flushed into a `chunk`
//!    and a new one begins. If the table hardly reduces the rows, they bypass it for a while, each as a group of its
//!    own.
//! 2. `merge`: once all input is read, the buckets are divided into jobs. Each output partition takes one job at a
//!    time, merges its states in a new table, and emits the groups.
//!
//! A single thread that has never flushed skips the merge, and emits its groups in the order of their first rows.
//!
//! # Layout
//!
//! A table numbers its keys (`crate::keys`), and the accumulators keep their states by those numbers. A chunk holds
//! packed keys and partial states, ordered into 256 buckets by the highest bits of the key's hash. All threads use the
//! same seed. So a key may be in many chunks but is always in the same bucket, and jobs need no locks on groups.
//!
//! # Memory
//!
//! Each collecting thread has a reservation for its table and chunks. It spills at its share of half the memory limit,
//! or earlier if the pool refuses. The reservations then pass to the jobs along with the chunks, and are released when
//! the last job has been merged.
//!
//! Spilling writes keys and states to 16 files for each thread, by bucket. If one thread has spilled, all do at the
//! end. The files with the same buckets form a job, which passes through both phases again with another seed. After
//! five such rounds, a refusal of the pool fails the statement.
//!
//! # Variants and limits
//!
//! `stages` expresses grouping sets and `count(DISTINCT x)` as two of these operators. Aggregates that need all rows of
//! a group use a sort instead (`sorted`, `choice`). Under a LIMIT, only the groups that it keeps are computed (`chosen`).
//!
//! The output has no order and no partitioning, and starts only when the input has ended. So DataFusion's operator
//! stays where it can stream sorted input or stop at a limit. It also stays for keys and states that are not supported.

mod buffered;
pub(crate) mod choice;
mod chosen;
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
