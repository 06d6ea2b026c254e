//! How names are read and written, for the parser and the layers above it.

use sightline_types::error::{Error, Result, SqlState};
use sightline_types::keywords::quote_always;
use sqlparser::ast;

use crate::parser::NAME_BYTES_MAX;

/// What the name of a given relation begins with: nothing that a user would write.
const GIVEN: &str = "\u{2}given ";

/// An identifier as PostgreSQL folds it in UTF-8: letters of ASCII to lower case unless quoted.
pub fn fold(ident: &ast::Ident) -> String {
    if ident.quote_style.is_some() { ident.value.clone() } else { ident.value.to_ascii_lowercase() }
}

/// A name for SQL that we write ourselves.
pub fn ident(name: &str) -> String {
    quote_always(name)
}

/// `"schema"."name"`, for SQL that we write ourselves.
pub fn qualified_ident(schema: &str, name: &str) -> String {
    format!("{}.{}", ident(schema), ident(name))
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

/// Splits `a."B".c` as written into its folded parts.
///
/// # Errors
/// 42602 for what is no name.
pub fn split_name(text: &str) -> Result<Vec<String>> {
    let invalid = || Error::new(SqlState::new("42602"), "invalid name syntax");
    let mut parts = Vec::new();
    let mut rest = text.trim();
    loop {
        let (part, after) = if let Some(quoted) = rest.strip_prefix('"') {
            split_quoted(quoted).ok_or_else(invalid)?
        } else {
            let end = rest.find(['.', '"', ' ']).unwrap_or(rest.len());
            (rest[..end].to_lowercase(), &rest[end..])
        };
        if part.is_empty() {
            return Err(invalid());
        }
        parts.push(part[..part.floor_char_boundary(NAME_BYTES_MAX)].to_string());
        match after.trim_start() {
            "" => return Ok(parts),
            after => rest = after.strip_prefix('.').ok_or_else(invalid)?.trim_start(),
        }
    }
}

/// The text up to the closing quote, doubled quotes undone, and what follows.
fn split_quoted(text: &str) -> Option<(String, &str)> {
    let mut part = String::new();
    let mut rest = text;
    loop {
        let end = rest.find('"')?;
        part.push_str(&rest[..end]);
        rest = &rest[end + 1..];
        match rest.strip_prefix('"') {
            Some(after) => {
                part.push('"');
                rest = after;
            }
            None => return Some((part, rest)),
        }
    }
}
