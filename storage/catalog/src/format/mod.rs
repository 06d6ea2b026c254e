//! The persisted form of definitions: protobuf messages with tagged optional fields. A field is never given another meaning
//! and a tag is never used again; what is new is added as a field that old data lacks.
//!
//! Types are persisted as PostgreSQL prints them (`numeric(10,2)`), those of users bare (`SqlType::bare`). Log entries embed these
//! messages, so the tests with stored old bytes are in `storage/src/format/tests.rs`.

pub mod access;
pub mod catalog;
pub mod cluster;
pub mod definition;
mod index;
pub mod object;
pub mod sequence;
pub mod user_type;

use prost::Message;
use sightline_types::error::{Error, Result, SqlState};

/// Reads a message, or says that `what` is damaged.
pub fn decode<M: Message + Default>(bytes: &[u8], what: &str) -> Result<M> {
    M::decode(bytes).map_err(|e| damaged(what).source(e))
}

/// A field that must be there.
pub fn required<T>(field: Option<T>, what: &str) -> Result<T> {
    field.ok_or_else(|| damaged(what))
}

/// The place of one of a few values, as it is persisted: values are only added behind the others.
pub fn place<T: PartialEq>(all: &[T], value: &T) -> u32 {
    let place = all.iter().position(|v| v == value).and_then(|n| u32::try_from(n).ok());
    place.expect("all values are listed")
}

/// The value that [`place`] stands for.
pub fn placed<T: Copy>(all: &[T], place: u32, what: &str) -> Result<T> {
    required(all.get(place as usize).copied(), what)
}

/// A number that was persisted in more bits than it has.
pub fn narrow<T: TryFrom<u32>>(number: u32, what: &str) -> Result<T> {
    T::try_from(number).map_err(|_| damaged(what))
}

/// The error of a stored value that does not decode.
pub fn damaged(what: &str) -> Error {
    Error::new(SqlState::DATA_CORRUPTED, format!("{what} is damaged"))
}
