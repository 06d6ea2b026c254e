//! Row policies, masks and data classes.

mod masks;

mod rows;
mod unbound;

use sightline_context::registry::Registry;

/// Registers the statements, relations and functions of this feature.
pub fn register(registry: &mut Registry) {
    rows::register(registry);
    masks::register(registry);
}
