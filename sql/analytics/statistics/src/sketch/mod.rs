//! Sketches: small summaries that can be merged. The stored ones are `bytea` in the formats of Apache DataSketches.

mod aggregate;
mod hll;
mod items;
mod scalar;
mod tdigest;
mod theta;
mod top_k;

use std::fmt::Display;

use sightline_context::registry::Registry;
use sightline_types::error::{Error, SqlState};

pub(crate) fn register(registry: &mut Registry) {
    hll::register(registry);
    theta::register(registry);
    tdigest::register(registry);
    top_k::register(registry);
}

/// 22P03 for bytes that are not a sketch of this family.
fn build_damage_error(family: &str, problem: impl Display) -> Error {
    Error::new(SqlState::INVALID_BINARY_REPRESENTATION, format!("invalid {family} sketch")).detail(problem.to_string())
}

fn build_value_error(message: impl Display) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message.to_string())
}

/// 42883 for a call that does not have this form.
fn build_call_error(syntax: &str) -> Error {
    Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {} cannot take these arguments", extract_name(syntax)))
        .hint(format!("Use {syntax}."))
}

fn extract_name(syntax: &str) -> &str {
    syntax.split('(').next().unwrap_or(syntax)
}
