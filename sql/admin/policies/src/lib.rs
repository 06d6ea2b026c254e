//! Row policies, masks, data classes and differential privacy.

mod masks;
mod privacy;
mod rows;
mod unbound;

use sightline_context::derived::record_dropped_senders;
use sightline_context::registry::Registry;
use sightline_session::hooks::BeforeDrop;

pub use self::masks::MASK_PLANNER;

/// Registers the statements, relations and functions of this feature.
pub fn register(registry: &mut Registry) {
    rows::register(registry);
    masks::register(registry);
    privacy::register(registry);
    registry.add(BeforeDrop(|ctx, drops| Ok(record_dropped_senders(ctx, drops))));
}
