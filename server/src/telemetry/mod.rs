//! Exports the traces of requests and statements.

pub(crate) mod export;
mod otlp;

pub use sightline_server_http::observe as request;
