//! Sources and pipelines. A source says what to read from a topic, an API or a folder. A pipeline runs a query over each batch
//! of a source or table, and commits the resulting rows, the dead letters and its position together.

mod files;
mod pipeline;
mod source;

use sightline_context::registry::Registry;

/// Registers the statements, objects and relations of this feature.
pub fn register(registry: &mut Registry) {
    source::register(registry);
    pipeline::register(registry);
}
