//! Full-text search and vectors.

mod text;
mod vector;

use sightline_context::registry::Registry;

pub fn register(registry: &mut Registry) {
    text::register(registry);
    vector::register(registry);
}
