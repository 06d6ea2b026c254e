//! Runs fragments of a query on the other nodes that hold its tenant. See `docs/internals/distributed-queries.md`.
//!
//! Plans hold closures and cannot be sent. The home sends the statement and a description of the rows instead. A worker
//! plans the statement again, finds the fragment by its fingerprint, and runs it on its share of one table.

// Proving that a future is `Send` goes through all futures of planning.
#![recursion_limit = "256"]

mod fingerprint;
mod fragment;
mod gather;
mod home;
mod node;
mod physical;
mod protocol;
mod remote;
mod shares;
mod statement;
mod tables;
mod transport;
mod worker;

use sightline_context::registry::{NodeState, Registry};
use sightline_plan::distribute::Distributor;

pub use self::node::{FragmentCounts, Fragments};
pub use self::transport::{Channel, FRAME_BYTES_MAX, Transport};
pub use self::worker::serve_request;

/// Divides a query among the nodes that hold its tenant.
pub const DISTRIBUTOR: Distributor = Distributor(home::distribute_query);

/// Adds this feature to the registry.
pub fn register(registry: &mut Registry) {
    registry.add(NodeState::new(Fragments::new));
}
