//! Functions of the extensions `pgcrypto`, `unaccent` and `uuid-ossp`, which are always available.

mod digest;
mod unaccent;
mod uuid;

pub use self::uuid::find_definition;
use crate::udf::Function;

pub(crate) const FUNCTIONS: &[Function] =
    &[digest::DIGEST, digest::HMAC, unaccent::FUNCTION, uuid::FROM_NAME, uuid::FROM_TIME];

/// The functions of `hstore`, `pg_trgm` and `tablefunc`, which higher crates implement.
const OTHER_NAMES: &str = "akeys avals crosstab defined delete each exist exists_all exists_any fetchval hs_concat hs_contained \
    hs_contains hstore hstore_to_array hstore_to_json hstore_to_json_loose hstore_to_jsonb hstore_to_jsonb_loose hstore_to_matrix \
    isdefined isexists populate_record set_limit show_limit show_trgm similarity skeys slice slice_array strict_word_similarity \
    svals tconvert word_similarity";

/// Whether this qualified name can mean the function of an extension, which PostgreSQL installs in any schema of a user.
pub fn is_in_schema(schema: &str, name: &str) -> bool {
    !schema.starts_with("pg_") && !matches!(schema, "cron" | "information_schema" | "sys") && is_in_public(name)
}

/// Whether an extension has this function. PostgreSQL installs those in `public` by default.
pub fn is_in_public(name: &str) -> bool {
    matches!(name, "digest" | "gen_random_uuid" | "hmac" | "unaccent")
        || find_definition(name).is_some()
        || OTHER_NAMES.split(' ').any(|known| known == name)
}
