//! How names are read and written: what the parser shares with those who plan and run, and `fuzz/` compiles without them.

use sqlparser::ast;

/// What the name of a given relation begins with: nothing that a user would write.
const GIVEN: &str = "\u{2}given ";

/// An identifier as PostgreSQL folds it in UTF-8: letters of ASCII to lower case unless quoted.
pub fn fold(ident: &ast::Ident) -> String {
    if ident.quote_style.is_some() { ident.value.clone() } else { ident.value.to_ascii_lowercase() }
}

/// A name for SQL that we write ourselves.
pub(crate) fn ident(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// The first name that a table of names has for a value.
pub(crate) fn name_of<T: PartialEq>(names: &[(&'static str, T)], value: T) -> &'static str {
    names.iter().find(|(_, v)| *v == value).map_or("", |(name, _)| name)
}

/// The name of the relation that [`QueryContext::given`](crate::plan::QueryContext) has at this place.
pub(crate) fn given_name(place: usize) -> String {
    format!("{GIVEN}{place}")
}

/// The place that a name stands for.
pub(crate) fn given_place(name: &str) -> Option<usize> {
    name.strip_prefix(GIVEN)?.parse().ok()
}
