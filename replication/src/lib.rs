//! Replicates the log of each group between the nodes of a cluster, with raft.
//!
//! [`core`] decides and does no I/O; [`peer`] connects nodes; [`parts`] copies Parquet files; [`Cluster`] joins them with
//! the storage engine; [`compute`] connects nodes that replicate nothing. See `docs/internals/replication.md`.

pub mod compute;
pub mod core;
pub mod parts;
pub mod peer;
pub mod placement;

mod cluster;
#[cfg(test)]
mod sim;

#[cfg(feature = "fuzzing")]
pub use cluster::fuzzing::check_frames;
pub use cluster::{Cluster, JoinOptions, Options, TenureHooks, join};
