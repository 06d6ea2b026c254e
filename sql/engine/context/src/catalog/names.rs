//! `reg*`: names to OIDs and back, with PostgreSQL's errors and its rule of when a name is printed with its schema.

use datafusion::sql::sqlparser::dialect::PostgreSqlDialect;
use datafusion::sql::sqlparser::parser::Parser;
pub use sightline_syntax::words::split_name as split;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::keywords::quote_ident;

use super::{hstore, objects, pg_proc, pg_type, system_index};
use crate::collation::Collation;
use crate::query::QueryContext;
use crate::user_types::sql_type_in;

/// `-` or a number stands for an OID in every `reg*` input.
pub(super) fn number(text: &str) -> Option<u32> {
    if text == "-" { Some(0) } else { text.parse().ok() }
}

/// `text::regclass`.
///
/// # Errors
/// 42P01 if there is no such relation, 42602 for what is no name.
pub fn regclass_in(ctx: &QueryContext, text: &str) -> Result<u32> {
    if let Some(oid) = number(text) {
        return Ok(oid);
    }
    let parts = split(text)?;
    let system = match parts.as_slice() {
        [name] => system_index::by_name(name),
        [schema, name] if schema == "pg_catalog" => system_index::by_name(name),
        _ => None,
    };
    match system {
        Some(index) => Ok(index.oid),
        None => objects::find(ctx, &parts).map(|(_, oid)| oid),
    }
}

/// How a relation's OID is printed: its name, with the schema unless the search finds it, or the number.
pub fn regclass_out(ctx: &QueryContext, oid: u32) -> String {
    if oid == 0 {
        return "-".to_string();
    }
    let Some(object) = objects::relation(ctx, oid) else {
        let fields = objects::composites(ctx).find(|(def, _)| objects::composite_relation(def) == oid);
        return match (system_index::by_oid(oid), fields) {
            (Some(index), _) => index.name.to_string(),
            (None, Some((def, _))) => regtype_out(ctx, def.id.0),
            (None, None) => oid.to_string(),
        };
    };
    let name = quote_ident(object.name());
    match objects::schema_name(ctx, object.schema().0) {
        Some(schema) if !objects::is_visible(ctx, object.schema().0, object.name()) => {
            format!("{}.{name}", quote_ident(schema))
        }
        _ => name.into_owned(),
    }
}

/// `text::regtype`: a type as SQL writes it, or its internal name.
///
/// # Errors
/// 42704 if there is no such type.
pub fn regtype_in(ctx: &QueryContext, text: &str) -> Result<u32> {
    if let Some(oid) = number(text) {
        return Ok(oid);
    }
    if let Some(oid) = pg_type::oid_by_name(text.strip_prefix("pg_catalog.").unwrap_or(text)) {
        return Ok(oid);
    }
    // In quotes it is the internal name, whatever SQL means by the word.
    if let Some(parts) = split(text).ok().filter(|_| text.ends_with('"'))
        && let ["pg_catalog", name] | [name] = parts.iter().map(String::as_str).collect::<Vec<_>>()[..]
        && let Some(oid) = pg_type::oid_by_name(name)
    {
        return Ok(oid);
    }
    if let Some(domain) = text.strip_prefix("information_schema.").and_then(pg_type::by_name) {
        return Ok(domain.oid);
    }
    let unknown = || Error::new(SqlState::UNDEFINED_OBJECT, format!("type \"{text}\" does not exist"));
    // sqlparser follows types within types until the stack ends.
    if text.matches(['(', '[', '<']).count() > sightline_syntax::parser::NESTING_MAX {
        return Err(sightline_syntax::parser::too_deep());
    }
    let mut parser = Parser::new(&PostgreSqlDialect {}).try_with_sql(text).map_err(|e| unknown().source(e))?;
    let ty = parser.parse_data_type().map_err(|e| unknown().source(e))?;
    let oid = sql_type_in(ctx, &ty)?.oid();
    let is_unlisted = hstore::list_oids().contains(&oid) && hstore::find_schema(&ctx.snapshot.catalog).is_none();
    if is_unlisted { Err(unknown()) } else { Ok(oid) }
}

/// How a type's OID is printed.
pub fn regtype_out(ctx: &QueryContext, oid: u32) -> String {
    match oid {
        0 => "-".to_string(),
        oid => pg_type::format_in(ctx, oid, None).unwrap_or_else(|| oid.to_string()),
    }
}

/// `text::regproc`.
///
/// # Errors
/// 42883 if there is no such function, 42725 if there are several.
pub fn regproc_in(text: &str) -> Result<u32> {
    if let Some(oid) = number(text) {
        return Ok(oid);
    }
    let bare = text.split('(').next().unwrap_or(text);
    let parts = split(bare)?;
    let name = parts.last().map_or("", String::as_str);
    let found = pg_proc::all().iter().filter(|f| f.name == name).map(|f| f.oid).collect::<Vec<_>>();
    match found.as_slice() {
        [oid] => Ok(*oid),
        [] => Err(Error::new(SqlState::UNDEFINED_FUNCTION, format!("function \"{}\" does not exist", parts.join(".")))),
        _ => Err(Error::new(
            SqlState::AMBIGUOUS_FUNCTION,
            format!("more than one function named \"{}\"", parts.join(".")),
        )),
    }
}

/// How a function's OID is printed: with its schema if the name alone does not tell which it is.
pub fn regproc_out(oid: u32) -> String {
    match pg_proc::by_oid(oid) {
        Some(f) if f.is_hidden() => format!("information_schema.{}", quote_ident(&f.name)),
        Some(f) if pg_proc::is_overloaded(&f.name) => format!("pg_catalog.{}", quote_ident(&f.name)),
        Some(f) => quote_ident(&f.name).into_owned(),
        None if oid == 0 => "-".to_string(),
        None if oid == super::dump::FINISH_RESTORE_OID => "sys.finish_restore".to_string(),
        None => oid.to_string(),
    }
}

/// `text::regnamespace`.
///
/// # Errors
/// 3F000 if there is no such schema.
pub fn regnamespace_in(ctx: &QueryContext, text: &str) -> Result<u32> {
    if let Some(oid) = number(text) {
        return Ok(oid);
    }
    let name = split(text)?.join(".");
    let found = objects::schemas(ctx).find(|s| s.name == name).map(|s| s.oid);
    found.ok_or_else(|| Error::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{name}\" does not exist")))
}

/// How a schema's OID is printed.
pub fn regnamespace_out(ctx: &QueryContext, oid: u32) -> String {
    match objects::schema_name(ctx, oid) {
        Some(name) => quote_ident(name).into_owned(),
        None if oid == 0 => "-".to_string(),
        None => oid.to_string(),
    }
}

/// `text::regrole`.
///
/// # Errors
/// 42704 if there is no such role.
pub fn regrole_in(ctx: &QueryContext, text: &str) -> Result<u32> {
    if let Some(oid) = number(text) {
        return Ok(oid);
    }
    let name = split(text)?.join(".");
    let found = objects::roles(ctx).find(|r| r.name == name).map(|r| r.id.0);
    found.ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist")))
}

/// How a role's OID is printed.
pub fn regrole_out(ctx: &QueryContext, oid: u32) -> String {
    match objects::role(ctx, oid) {
        Some(role) => quote_ident(&role.name).into_owned(),
        None if oid == 0 => "-".to_string(),
        None => oid.to_string(),
    }
}

/// `text::regcollation`.
///
/// # Errors
/// 42704.
pub fn regcollation_in(ctx: &QueryContext, text: &str) -> Result<u32> {
    number(text).map_or_else(|| Collation::resolve_text(ctx, text).map(|collation| collation.id), Ok)
}

pub fn regcollation_out(ctx: &QueryContext, oid: u32) -> String {
    match Collation::get(&ctx.snapshot.catalog, oid) {
        Ok(collation) => collation.format_name(ctx),
        Err(_) if oid == 0 => "-".to_string(),
        Err(_) => oid.to_string(),
    }
}
