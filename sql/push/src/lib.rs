//! Data that other systems push: line protocol, Prometheus remote write and signed webhooks.

use sightline_context::registry::Registry;

pub fn register(_registry: &mut Registry) {}
