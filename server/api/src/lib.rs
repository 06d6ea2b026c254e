//! The HTTP API: SQL, rows and resources in envelopes; pictures, logins and health checks; and the OpenAPI document.

mod auth;
mod chart;
mod click;
mod dashboard;
mod endpoints;
mod health;
mod message;
mod metrics;
mod oidc;
mod openapi;
mod page;
mod password;
mod plain;
mod query;
mod report;
mod resources;
mod rows;
mod tasks;
mod unsubscribe;

use sightline_server_http::interface::Interface;

/// The routes below `/api/v1/tenants`.
pub const TENANTS: Interface = Interface::new(|| {
    let sections = [query::routes(), rows::routes(), endpoints::routes(), tasks::routes(), resources::routes()];
    sections.into_iter().flatten().collect()
});

/// The routes whose responses are not envelopes.
pub const PLAIN: Interface = Interface::new(plain::routes);

/// The description of all interfaces.
pub const DOCUMENTATION: Interface = Interface::new(openapi::routes);
