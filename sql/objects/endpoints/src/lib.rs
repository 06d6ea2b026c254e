//! Saved queries that HTTP serves, background tasks, and the stored responses of idempotent requests.
//!
//! An endpoint is an object, so `sightline-lifecycle` runs its statements and `sightline-plan` plans its calls. Tasks and idempotent
//! requests store their responses in the `store`, in the command that commits their writes.

mod address;
mod endpoint;
pub mod idempotency;
mod kind;
mod store;
pub mod task;
mod views;

pub use sightline_context::digest::digest as compute_etag;
use sightline_context::digest::identity;
use sightline_context::login::Login;
use sightline_context::registry::{Exposure, NodeState, Registry};
use sightline_lifecycle::kind::register_kind;
use sightline_types::ids::RoleId;

pub use sightline_context::object::endpoint::RESERVED_NAMES;

pub use self::address::{build_path, build_signed_request};
pub use self::endpoint::{Endpoint, ParameterInfo, Signature, Window};

/// Registers the kind of object, the relations, the function and the state of this feature.
pub fn register(registry: &mut Registry) {
    register_kind(registry, &kind::EndpointHandler);
    registry.add(NodeState::new(|_| Ok(idempotency::KeyLocks::default())));
    registry.add(NodeState::new(|_| Ok(task::ActiveTasks::default())));
    sightline_system::functions::declare_in_sys(registry, Exposure::Nothing, address::FUNCTIONS);
    registry.add(address::DESCRIPTIONS);
    views::register(registry);
}

/// Identifies all that decides which rows a client sees. A stored response is returned only to a client for which it is equal.
fn identify_client(role: RoleId, login: &Login) -> String {
    identity(&(role.0, login.scope, &login.claims, &login.provider))
}
