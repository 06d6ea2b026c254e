//! API keys, tokens, second factors, identity providers, network policies, and each person's preferences.

pub mod credentials;
pub mod crypto;
pub mod delegated;
pub mod factor;
pub mod keys;
pub mod metrics;
pub mod network;
pub mod oidc;
pub mod password_link;
mod preferences;
mod realm;
pub mod registration;
pub mod revocation;
pub mod sessions;
pub mod tokens;
mod totp;

use sightline_context::registry::{Exposure, Registry};
use sightline_context::stored::StoredKind;

pub use self::realm::{Proof, Realm, report_login};

/// Registers the statements, relations and functions of this feature.
pub fn register(registry: &mut Registry) {
    crypto::install();
    credentials::register(registry);
    sightline_system::functions::declare_in_sys(registry, Exposure::Nothing, delegated::FUNCTIONS);
    registry.add(delegated::DESCRIPTIONS);
    sightline_system::functions::declare_in_sys(registry, Exposure::Nothing, password_link::FUNCTIONS);
    registry.add(password_link::DESCRIPTIONS);
    registry.add(StoredKind::of::<keys::restored::Route>());
    registry.add(StoredKind::of::<tokens::StoredKey>());
    metrics::register(registry);
    network::register(registry);
    oidc::register(registry);
    preferences::register(registry);
}
