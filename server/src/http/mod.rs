//! The HTTP listener: health for load balancers, metrics for Prometheus, uploads, charts. `api::list_routes` lists all routes.

pub(crate) mod auth;
pub mod caller;
pub(crate) mod chart;
mod cookie;
mod cors;
mod dashboard;
pub(crate) mod edge;
pub(crate) mod error;
pub mod health;
pub(crate) mod listener;
mod oidc;
pub(crate) mod relay;
mod report;
pub mod router;
pub(crate) mod routes;
pub(crate) mod status;
mod unsubscribe;
pub mod upload;

#[cfg(test)]
mod tests;
