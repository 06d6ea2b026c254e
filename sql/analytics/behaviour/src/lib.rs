//! Funnels, retention, sequences, cohorts and sessions.

mod aggregate;
mod clock;
mod relation;
mod session_start;

use sightline_context::registry::Registry;
use sightline_types::error::{Error, SqlState};

/// Adds this feature to the registry.
pub fn register(registry: &mut Registry) {
    aggregate::register(registry);
    session_start::register(registry);
    relation::register(registry);
}

/// 22023.
fn build_value_error(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// 42883 for a call that does not have this form.
fn build_call_error(syntax: &str) -> Error {
    let name = syntax.split('(').next().unwrap_or(syntax);
    Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {name} cannot take these arguments"))
        .hint(format!("Use {syntax}."))
}
