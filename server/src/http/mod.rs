//! The HTTP listener: health for load balancers, metrics for Prometheus, uploads, charts. `router` lists all endpoints on one page.

pub mod caller;
mod chart;
mod error;
pub mod health;
pub(crate) mod relay;
pub mod router;
pub mod upload;

#[cfg(test)]
mod tests;
