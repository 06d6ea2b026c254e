//! The server's part of a cluster: what a node checks and starts, and how it serves clients whose tenant is led elsewhere.

mod bootstrap;
pub(crate) mod commands;
pub(crate) mod compute;
mod fragments;
pub(crate) mod moves;
pub(crate) mod services;
pub(crate) mod startup;
pub(crate) mod tenure;

pub use sightline_server_core::relay;
