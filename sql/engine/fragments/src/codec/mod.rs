//! Encodes the logical plan of a stage for another node of the same version.
//!
//! `datafusion-proto` encodes types, values and the shape of expressions. It would rebuild plan nodes from names and drop
//! the metadata that holds SQL types, so [`plan`] and [`expr`] carry those. Functions are closures, and cannot travel at
//! all: [`functions`] finds them again in the other node's plan of the same query.

pub(crate) mod expr;
pub(crate) mod functions;
pub(crate) mod plan;

use datafusion::common::{DataFusionError, TableReference, internal_datafusion_err};

fn refuse(what: &str) -> DataFusionError {
    internal_datafusion_err!("{what} cannot be sent to another node")
}

/// A qualifier travels in parts, since its text would be split at dots.
fn split_qualifier(qualifier: Option<&TableReference>) -> Vec<String> {
    qualifier.map(TableReference::to_vec).unwrap_or_default()
}

fn join_qualifier(parts: &[String]) -> Option<TableReference> {
    match parts {
        [table] => Some(TableReference::bare(table.as_str())),
        [schema, table] => Some(TableReference::partial(schema.as_str(), table.as_str())),
        [catalog, schema, table] => Some(TableReference::full(catalog.as_str(), schema.as_str(), table.as_str())),
        _ => None,
    }
}
