//! How names are read and written, for the parser and the layers above it.

use sightline_types::error::{Error, Result, SqlState};
use sqlparser::ast;

/// What the name of a given relation begins with: nothing that a user would write.
const GIVEN: &str = "\u{2}given ";

/// An identifier as PostgreSQL folds it in UTF-8: letters of ASCII to lower case unless quoted.
pub fn fold(ident: &ast::Ident) -> String {
    if ident.quote_style.is_some() { ident.value.clone() } else { ident.value.to_ascii_lowercase() }
}

/// A name for SQL that we write ourselves.
pub fn ident(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// The name of the relation that `QueryContext::given` has at this place.
pub fn given_name(place: usize) -> String {
    format!("{GIVEN}{place}")
}

/// The place that a name stands for.
pub fn given_place(name: &str) -> Option<usize> {
    name.strip_prefix(GIVEN)?.parse().ok()
}

/// The parts of a qualified name, folded.
///
/// # Errors
/// 42601 for a part that is not an identifier.
pub fn name_parts(name: &ast::ObjectName) -> Result<Vec<String>> {
    name.0
        .iter()
        .map(|part| match part.as_ident() {
            Some(ident) => Ok(fold(ident)),
            None => Err(Error::new(SqlState::SYNTAX_ERROR, format!("improper qualified name: {name}"))),
        })
        .collect()
}
