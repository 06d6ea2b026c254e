//! What runs and listens: the parts of the `sightline` binary, as a library so that tests can start a node in process.

// That a delivery is `Send` is proved through all futures of the query that draws its chart.
#![recursion_limit = "256"]

pub mod cli;
pub mod node;

pub mod config;
pub mod logging;

mod allocator;
mod api;
pub mod authenticate;
pub mod cluster;
mod console;
mod flight;
mod graphql;
pub mod http;
mod initial_password;
mod io_watchdog;
pub mod jobs;
pub mod live;
pub mod metrics;
pub mod outbound;
pub mod pg;
mod push;
mod secret_key;
pub mod telemetry;
mod test_overrides;
pub mod tls;

pub mod demo;
pub mod parquet_to_csv;

/// The allocator of every binary that links the server. glibc keeps what many threads freed in their arenas.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
