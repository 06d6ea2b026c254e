//! The extension types `inet`, `cidr`, `timetz`, `citext`, `hstore`, `money`, `tid` and the ranges, with their functions and operators.

mod citext;
mod delegate;
mod hstore;
mod money;
mod network;
mod range;
mod tid;
mod timetz;

use sightline_context::registry::Registry;
use sightline_types::codec::INCORRECT_BINARY;
use sightline_types::error::{Error, SqlState};

pub fn register(registry: &mut Registry) {
    citext::register(registry);
    hstore::register(registry);
    money::register(registry);
    network::register(registry);
    range::register(registry);
    tid::register(registry);
    timetz::register(registry);
}

/// The error for a binary value of the wrong length.
fn refuse_binary() -> Error {
    Error::new(SqlState::INVALID_BINARY_REPRESENTATION, INCORRECT_BINARY)
}
