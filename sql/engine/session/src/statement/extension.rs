//! CREATE and DROP EXTENSION. All extensions are built in, and only for `hstore` is anything stored.

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::hstore;
use sightline_context::query::QueryContext;
use sightline_context::resolve::resolve_creation;
use sightline_storage::catalog::Definition;
use sightline_storage::catalog::definition::EXTENSION_KIND;
use sightline_storage::command::Op;
use sightline_syntax::parser::extension::{CreateExtension, DropExtension};
use sightline_system::is_extension;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::SchemaId;
use sqlparser::ast::{Ident, ObjectName};

use super::{done, names};
use crate::answer::Answer;
use crate::session::Session;

/// Extensions whose types and functions need no installation, and which `pg_extension` does not list.
const ALWAYS_AVAILABLE: [&str; 16] = [
    "btree_gin",
    "btree_gist",
    "citext",
    "h3",
    "h3_postgis",
    "mongo_fdw",
    "mysql_fdw",
    "pg_trgm",
    "pgcrypto",
    "postgis",
    "postgres_fdw",
    "tablefunc",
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
    if name == hstore::NAME {
        let ctx = session.context()?;
        if hstore::find_extension(&ctx.snapshot.catalog).is_none() {
            return install_hstore(session, &ctx, create).map(|()| done("CREATE EXTENSION"));
        }
    } else if !is_extension(name) {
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

fn install_hstore(session: &mut Session, ctx: &QueryContext, create: &CreateExtension) -> Result<()> {
    let parts = create.schema.iter().chain([&create.name]).map(|part| Ident::with_quote('"', part));
    let (schema, name) = resolve_creation(ctx, &ObjectName::from(Vec::from_iter(parts)))?;
    let allowed = authorize(&ctx.identity, Action::CreateIn(&*names::schema_by_id(ctx, schema)?))?;
    let catalog = &ctx.snapshot.catalog;
    if catalog.has_relation(schema, &name) || catalog.types.contains_key(&(schema, name.clone())) {
        return Err(Error::new(SqlState::DUPLICATE_OBJECT, format!("type \"{name}\" already exists")));
    }
    session.apply(allowed, vec![Op::PutDefinition(Definition::new(EXTENSION_KIND, schema.0, &name, "{}".into()))])
}

pub(super) fn drop(session: &mut Session, drop: &DropExtension) -> Result<Answer> {
    for name in drop.names.iter().filter(|name| !ALWAYS_AVAILABLE.contains(&name.as_str())) {
        if is_extension(name) {
            return Err(Error::unsupported(format!("extension \"{name}\" is built in and cannot be dropped")));
        }
        let (ctx, missing) = (session.context()?, format!("extension \"{name}\" does not exist"));
        match hstore::find_extension(&ctx.snapshot.catalog).filter(|stored| stored.name == *name) {
            Some(stored) => remove_hstore(session, &ctx, stored, drop.cascade)?,
            None if drop.if_exists => {
                session.notice(Notice::new(SqlState::new("00000"), format!("{missing}, skipping")))
            }
            None => return Err(Error::new(SqlState::UNDEFINED_OBJECT, missing)),
        }
    }
    Ok(done("DROP EXTENSION"))
}

fn remove_hstore(session: &mut Session, ctx: &QueryContext, stored: &Definition, cascade: bool) -> Result<()> {
    let allowed = authorize(&ctx.identity, Action::CreateIn(&*names::schema_by_id(ctx, SchemaId(stored.subject))?))?;
    if let Some(dependent) = hstore::find_dependent(&ctx.snapshot.catalog) {
        let code = if cascade { SqlState::FEATURE_NOT_SUPPORTED } else { SqlState::DEPENDENT_OBJECTS_STILL_EXIST };
        return Err(Error::new(code, "cannot drop extension hstore because other objects depend on it")
            .detail(format!("{dependent} depends on type hstore"))
            .hint("Drop the dependent objects first."));
    }
    session.apply(allowed, vec![Op::DropDefinition(stored.id)])
}

/// Checks COMMENT ON EXTENSION, which pg_dump writes after each CREATE EXTENSION. A built-in extension keeps its own comment.
pub(super) fn check_comment(name: &str) -> Result<()> {
    if ALWAYS_AVAILABLE.contains(&name) || name == hstore::NAME || is_extension(name) {
        return Ok(());
    }
    Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("extension \"{name}\" does not exist")))
}
