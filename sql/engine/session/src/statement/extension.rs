//! CREATE EXTENSION: those that there are are built in, so it can only find one there.

use sightline_context::answer::Notice;
use sightline_syntax::parser::extension::CreateExtension;
use sightline_system::is_extension;
use sightline_types::error::{Error, Result, SqlState};

use super::done;
use crate::answer::Answer;
use crate::session::Session;

/// Extensions whose types and functions need no installation, and which `pg_extension` does not list.
const ALWAYS_AVAILABLE: [&str; 14] = [
    "btree_gin",
    "btree_gist",
    "citext",
    "h3",
    "h3_postgis",
    "mongo_fdw",
    "mysql_fdw",
    "pgcrypto",
    "postgis",
    "postgres_fdw",
    "timescaledb",
    "unaccent",
    "uuid-ossp",
    "vector",
];

pub(super) fn create(session: &mut Session, create: &CreateExtension) -> Result<Answer> {
    let name = &create.name;
    if ALWAYS_AVAILABLE.contains(&name.as_str()) {
        return Ok(done("CREATE EXTENSION"));
    }
    if !is_extension(name) {
        return Err(Error::unsupported(format!("extension \"{name}\" is not available"))
            .hint("See pg_available_extensions for those that are built in."));
    }
    let text = format!("extension \"{name}\" already exists");
    if !create.if_not_exists {
        return Err(Error::new(SqlState::DUPLICATE_OBJECT, text));
    }
    session.notice(Notice::new(SqlState::DUPLICATE_OBJECT, format!("{text}, skipping")));
    Ok(done("CREATE EXTENSION"))
}

/// Checks COMMENT ON EXTENSION, which pg_dump writes after each CREATE EXTENSION. A built-in extension keeps its own comment.
pub(super) fn check_comment(name: &str) -> Result<()> {
    if ALWAYS_AVAILABLE.contains(&name) || is_extension(name) {
        return Ok(());
    }
    Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("extension \"{name}\" does not exist")))
}
