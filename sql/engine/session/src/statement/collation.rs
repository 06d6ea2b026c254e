//! COLLATE in definitions. The accepted collations order by code point, as all text does, so a column stores none.

use datafusion::sql::sqlparser::ast::ObjectName;
use sightline_context::catalog::{is_collation, pg_type};
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

/// # Errors
/// 42704 for an unknown collation, 42804 for a type without collations, 0A000 for the order of a language.
pub(super) fn check_for_column(name: &ObjectName, ty: &SqlType) -> Result<()> {
    let name = strip_schema(name);
    check_name(&name)?;
    check_type(ty)?;
    if name.ends_with("-x-icu") {
        return Err(Error::unsupported(format!("collation \"{name}\" is not supported for columns"))
            .hint("Text is sorted by code point. Use \"C\", or omit COLLATE."));
    }
    Ok(())
}

/// A domain also accepts and ignores the collations of languages, with those of the C library such as `en_US.utf8`.
///
/// # Errors
/// 42704, 42804.
pub(super) fn check_for_domain(name: &ObjectName, ty: &SqlType) -> Result<()> {
    let name = strip_schema(name);
    if !matches!(name.as_bytes(), [b'a'..=b'z', b'a'..=b'z', b'_', b'A'..=b'Z', b'A'..=b'Z', ..]) {
        check_name(&name)?;
    }
    check_type(ty)
}

fn strip_schema(name: &ObjectName) -> String {
    let name = Vec::from_iter(name.0.iter().filter_map(|part| part.as_ident()).map(fold)).join(".");
    name.strip_prefix("pg_catalog.").unwrap_or(&name).to_string()
}

pub(super) fn check_name(name: &str) -> Result<()> {
    if is_collation(name) {
        return Ok(());
    }
    Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("collation \"{name}\" for encoding \"UTF8\" does not exist")))
}

pub(super) fn check_type(ty: &SqlType) -> Result<()> {
    let item = if let SqlType::Array(item) = ty.base() { item.base() } else { ty.base() };
    if pg_type::by_oid(item.oid()).is_some_and(|item| item.has_collation()) {
        return Ok(());
    }
    Err(Error::new(SqlState::DATATYPE_MISMATCH, format!("collations are not supported by type {ty}")))
}
