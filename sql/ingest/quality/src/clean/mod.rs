//! Functions that repair values. Each returns NULL for a value that it cannot read, and fails only for a wrong option.

mod number;
mod phone;
mod text;
mod timestamp;
mod try_cast;

use sightline_context::registry::Registry;

pub(crate) fn register(registry: &mut Registry) {
    try_cast::register(registry);
    text::register(registry);
    number::register(registry);
    timestamp::register(registry);
    phone::register(registry);
}
