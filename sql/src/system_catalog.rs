//! Lookups in the system catalog that work before any node has started.

use sightline_context::catalog;

use crate::install_features;

/// Whether a system schema has this relation.
pub fn is_system_relation(schema: &str, name: &str) -> bool {
    install_features();
    catalog::is_system_relation(schema, name)
}

/// Whether a system relation is a view in PostgreSQL.
pub fn is_system_view(schema: &str, name: &str) -> bool {
    install_features();
    catalog::is_system_view(schema, name)
}

/// The schema and name of every system relation.
pub fn system_relations() -> impl Iterator<Item = (&'static str, &'static str)> {
    install_features();
    catalog::system_relations()
}

/// `pg_class.oid` of a system relation.
pub fn relation_oid(schema: &str, name: &str) -> Option<u32> {
    install_features();
    catalog::relation_oid(schema, name)
}

/// The names of the functions that need the catalog or the session.
pub fn system_function_names() -> impl Iterator<Item = &'static str> {
    install_features();
    sightline_system::system_function_names()
}
