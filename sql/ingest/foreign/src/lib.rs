//! Foreign servers and foreign tables, and what pipelines and subscriptions share with them: options with secrets, the
//! connectors' access to the node, and the conversion of text to typed columns.
//!
//! A query on a foreign table sends its columns and the conditions that can be translated ([`scan`]). The other side may
//! return more rows than asked for, so the plan applies every condition again.

mod breaker;
mod condition;
pub mod convert;
mod exec;
mod node;
pub mod options;
mod remote_query;
pub mod scan;
pub mod server;
mod statement;
mod system;
pub mod tables;

use sightline_context::registry::{NodeState, Registry};

pub use self::node::{build_context, build_context_in, install_network};

/// Registers the statements, relations and functions of this feature.
pub fn register(registry: &mut Registry) {
    registry.add(NodeState::new(|_| Ok(node::NetworkSlot::default())));
    registry.add(NodeState::new(|_| Ok(breaker::Breakers::default())));
    remote_query::register(registry);
    scan::register(registry);
    statement::register(registry);
    system::register(registry);
}
