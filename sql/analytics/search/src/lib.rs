//! Full-text search, trigram similarity and vectors.

mod text;
mod trigram;
mod vector;

use sightline_context::registry::Registry;

pub fn register(registry: &mut Registry) {
    text::register(registry);
    trigram::register(registry);
    vector::register(registry);
}
