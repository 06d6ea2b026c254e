//! Keys of unique indexes as numbers.
//!
//! [`KeyHasher`] makes 64 bits of a key, equal for keys that SQL's `=` calls equal. A command that brings rows to a table with
//! unique indexes names the hashes of their keys, and apply refuses it if somebody else wrote one of them meanwhile
//! ([`Op::NewKeys`](crate::command::Op::NewKeys)). Two keys may have one hash: then a command loses a race that was none.
//!
//! [`KeySearch`] finds the row with a key, or that there is none, without a query. Hot chunks and parts have tables of their
//! keys for that, made when they are first wanted, and held in memory only: nothing of them is durable. The same
//! holds for the sorted indexes in [`index`], which find many rows.

mod find;
mod hash;
pub mod index;
mod kept;
mod table;

pub(crate) use self::find::Finder;
pub use self::find::many::{Matches, read_cached_rows};
pub use self::find::{Found, KeySearch};
pub use self::hash::KeyHasher;
pub(crate) use self::hash::all_keys;
pub(crate) use self::kept::Kept;
pub(crate) use self::table::{ChunkKeys, KeyTable};
