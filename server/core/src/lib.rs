//! What every listener needs from its node: settings, logs, TLS, logins, metrics, and the way to a tenant's home.

pub mod authenticate;
pub mod config;
pub mod homes;
pub mod logging;
pub mod metrics;
pub mod parameters;
pub mod readiness;
pub mod relay;
pub mod request_trace;
pub mod secret_key;
pub mod tls;

/// The version this binary says it is.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
