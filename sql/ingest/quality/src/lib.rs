//! Data quality: rules for the rows of a table (`expectation`), summaries of its columns (`profile`), functions that repair
//! values (`clean`), and the origins of columns (`lineage`).

mod clean;
mod expectation;
mod lineage;
mod profile;
mod row_errors;

use sightline_context::registry::Registry;

pub use self::expectation::EXPECTATIONS;
pub use self::lineage::DERIVATION_TRACER;

/// Registers the statements, functions and views of data quality.
pub fn register(registry: &mut Registry) {
    expectation::register(registry);
    profile::register(registry);
    clean::register(registry);
    lineage::register(registry);
}
