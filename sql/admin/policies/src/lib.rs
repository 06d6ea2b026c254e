//! Row policies, masks, data classes and differential privacy.

mod masks;
mod privacy;
mod rows;
mod unbound;

use sightline_context::registry::Registry;

pub use self::masks::MASK_PLANNER;

/// Registers the statements, relations and functions of this feature.
pub fn register(registry: &mut Registry) {
    rows::register(registry);
    masks::register(registry);
    privacy::register(registry);
}
