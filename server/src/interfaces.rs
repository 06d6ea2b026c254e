//! Assembles the HTTP interfaces.

use std::sync::Arc;

use axum::Router;
use sightline_server_core::relay::Relay;
use sightline_server_http::interface::{Interface, install_interfaces};
use sightline_server_http::router::{self, Shared};

/// In the order of the documentation. A new interface adds its line here.
const INTERFACES: &[Interface] = &[
    sightline_server_api::TENANTS,
    sightline_server_graphql::INTERFACE,
    sightline_server_push::INTERFACE,
    sightline_server_api::PLAIN,
    sightline_server_live::INTERFACE,
    sightline_server_api::DOCUMENTATION,
    sightline_server_flight::INTERFACE,
    sightline_server_console::INTERFACE,
];

/// All that the HTTP listener serves.
pub fn build_router(shared: Arc<Shared>) -> Router {
    install_interfaces(INTERFACES);
    router::build_router(shared)
}

/// Relays requests and WebSockets from now on, and serves those of other nodes.
pub(crate) fn start_relays(shared: &Arc<Shared>, relay: &Arc<Relay>) {
    let endpoints = build_router(Arc::clone(shared)).merge(sightline_server_flight::route_methods(shared));
    sightline_server_http::relay::start(shared, relay, endpoints);
    sightline_server_live::relay::start(shared, relay);
}

#[cfg(test)]
mod tests;
