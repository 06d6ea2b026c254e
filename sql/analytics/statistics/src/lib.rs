//! Statistical tests, summaries and sketches.

mod aggregate;
mod distribution;
mod relation;
mod sketch;

use sightline_context::registry::Registry;

pub fn register(registry: &mut Registry) {
    aggregate::register(registry);
    relation::register(registry);
    sketch::register(registry);
}
