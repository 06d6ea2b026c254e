//! What is durable: the replicated log, the catalog of definitions, recent rows as Arrow batches in RocksDB (hot) and
//! immutable Parquet files, called parts (cold).
//!
//! A write passes through here as follows:
//!
//! 1. `sql` builds a [`Command`](command::Command): every position resolved, no clock, no randomness left in it.
//! 2. [`Log::propose`](log::Log::propose) queues it; what queued while the last sync ran becomes one log entry a group and
//!    one sync (group commit, `writer.rs`).
//! 3. Apply (`apply/`) changes the state of the entry's group, deterministically, and publishes new immutable
//!    [`TenantSnapshot`](engine::TenantSnapshot)s.
//! 4. Later the flush (`flush.rs`) moves hot rows to parts, and publishes them by a command as well. Parts lie in the data
//!    directory or in a bucket ([`objects`]).
//! 5. With time [`ageing`] joins small parts, leaves deleted rows out and drops old ones.
//!
//! What runs by itself, and what became of it, is state like any other ([`jobs`]); who runs it is in `server`.
//!
//! A read takes a snapshot, which pins everything it shows. Columns of parts that are read often are kept decoded
//! ([`column_cache`]). Nothing here knows SQL text or DataFusion.
//!
//! The crates below know nothing of the log: [`catalog`] has the definitions, [`sightline_parts`] the files of parts, and [`budget`]
//! the memory of the node.

pub mod ageing;
pub mod audit;
pub mod backup;
pub mod clock;
pub mod cluster;
pub mod column_cache;
pub mod command;
pub mod compute;
pub mod encryption;
pub mod engine;
pub mod failpoint;
pub mod integrity;
pub mod jobs;
pub mod keys;
pub mod log;
pub mod metrics;
pub mod moves;
pub mod parts;
pub mod records;
pub mod snapshot;
pub mod table;

mod apply;
mod checkpoint;
mod directory;
mod entry;
mod erasure;
mod flush;
mod format;
mod hash;
mod kv;
mod local;
mod mirror;
mod published;
mod rows;
mod store;
mod writer;

// Released paths.
pub use sightline_budget as budget;
pub use sightline_catalog as catalog;
pub use sightline_objects as objects;
pub use sightline_parts::numeric;
pub use sightline_types::{error, ids, secret, sql_type as types};
