//! The interfaces between Sightline and the systems that it reads from. The crates in this folder implement them, without DataFusion.
//!
//! - Values travel as text in PostgreSQL's input syntax ([`chunk`]), so one conversion finds the bad rows of every connector.
//! - Every socket comes from [`network::Network`], also those to hosts that the other side names.
//! - Dropping a future or a stream cancels its work, on the other side too where the protocol allows it.
//! - An error never contains a secret. Its SQLSTATE decides what happens next: see [`failure`].

pub mod chunk;
pub mod database;
pub mod failure;
pub mod memory;
pub mod network;
pub mod options;
pub mod scram;
pub mod stream;

use std::sync::Arc;

/// What a connector may use of the node.
#[derive(Clone)]
pub struct Context {
    pub network: Arc<dyn network::Network>,
    pub memory: Arc<dyn memory::Memory>,
    /// Returns microseconds since 1970.
    pub clock: Arc<dyn Fn() -> i64 + Send + Sync>,
}
