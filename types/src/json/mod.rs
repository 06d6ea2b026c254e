//! JSON text: lexing, the normal form of `jsonb`, comparison, and the arithmetic of its numbers.

mod arithmetic;
mod compare;
pub mod lexer;
pub mod number;
pub mod value;
pub mod walk;

use crate::function_error::FunctionError;

/// Checks that a text is JSON.
///
/// # Errors
/// 22P02, 54001.
pub fn check(text: &str) -> Result<(), Box<FunctionError>> {
    lexer::check(text)
}

/// The text as `jsonb` keeps it.
///
/// # Errors
/// As [`check`]; 22P05 for `\u0000`, 22003 for a number beyond `numeric`.
pub fn normalized(text: &str) -> Result<String, Box<FunctionError>> {
    value::normalized(text)
}
