//! Functions of the extensions `pgcrypto`, `unaccent` and `uuid-ossp`, which are always available.

mod digest;
mod unaccent;
mod uuid;

pub use self::uuid::find_definition;
use crate::udf::Function;

pub(crate) const FUNCTIONS: &[Function] =
    &[digest::DIGEST, digest::HMAC, unaccent::FUNCTION, uuid::FROM_NAME, uuid::FROM_TIME];

/// Whether an extension has this function. PostgreSQL installs those in `public`, and dumps name them so.
pub fn is_in_public(name: &str) -> bool {
    matches!(name, "digest" | "gen_random_uuid" | "hmac" | "unaccent") || find_definition(name).is_some()
}
