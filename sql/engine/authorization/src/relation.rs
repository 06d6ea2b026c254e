//! The relations that a statement can read, and the schemas of temporary ones.

use std::sync::Arc;

use sightline_storage::catalog::{SequenceDef, TableDef, ViewDef};

/// What the schema of a session's temporary relations is called in it; its name is this, `_`, and the process id.
pub const TEMPORARY: &str = "pg_temp";

/// What a name in FROM can be.
#[derive(Clone, Debug)]
pub enum Relation {
    Table(Arc<TableDef>),
    View(Arc<ViewDef>),
    Sequence(Arc<SequenceDef>),
    /// A relation of `pg_catalog`, `information_schema` or `sys`: schema and name.
    System(&'static str, String),
}

/// Whether a schema holds the temporary relations of some session.
#[inline]
pub fn is_temporary(schema: &str) -> bool {
    schema.strip_prefix(TEMPORARY).is_some_and(|rest| rest.starts_with('_'))
}
