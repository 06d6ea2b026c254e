//! Identifies, measures and traces the requests of clients, and exports the traces. Sessions add the spans of statements.

pub(crate) mod connection;
pub(crate) mod export;
mod otlp;
pub mod request;
mod route;
