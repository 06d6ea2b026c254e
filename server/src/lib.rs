//! What runs and listens: the parts of the `sightline` binary, as a library so that tests can start a node in process.

mod allocator;
pub mod cli;
pub mod cluster;
pub mod demo;
mod exports;
mod http_ports;
mod initial_password;
mod interfaces;
mod io_watchdog;
pub mod jobs;
mod master_keys;
pub mod node;
pub mod outbound;
pub mod parquet_to_csv;
mod password_reset;
pub mod pg;
mod running_config;
mod service;
mod signals;
pub mod telemetry;
mod test_overrides;

pub use self::exports::*;

/// The allocator of every binary that links the server. glibc keeps what many threads freed in their arenas.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
