//! The catalog as relations and functions: `pg_catalog`, `information_schema` and `sys`, all made from the statement's
//! own snapshot, so that they agree with what the statement reads.
//!
//! Columns, types and OIDs of the relations are PostgreSQL 15's (`relations.tsv` of `sightline-context`, exported from it by
//! `tests/oracle/export_catalog.sh`). A relation that has a builder shows our objects; any other exists and is empty,
//! because one missing relation breaks a whole panel of a client. Nothing here looks at the text of a statement.
//!
//! The way of a scan: `system_table` finds the `relation`; its `provider` calls the builder when the plan is made
//! physical; the builder fills `rows`; DataFusion filters them. Functions that need session or catalog
//! ([`system_function`]) are made for each statement and hold its [`QueryContext`].

pub mod activity;
pub mod functions;
mod indexdef;
mod information_schema;
pub mod links;
mod lookup;
pub mod partition;
pub mod pg_catalog;
pub mod routines;
mod sys;

use std::sync::Arc;

use datafusion::logical_expr::ScalarUDF;
use sightline_context::live::LiveQueries;
use sightline_context::query::QueryContext;
use sightline_context::registry::{NodeState, PostgresSchema, Registry};

pub use self::indexdef::expression as print_expression;
pub use self::indexdef::keys as index_keys;
pub use self::lookup::{Lookup, reads_only_catalog};

/// A function that needs the catalog or the session, bound to this statement; none if there is none of that name.
pub fn system_function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    functions::find(ctx, name)
}

/// The names of all functions that [`system_function`] knows.
pub fn system_function_names() -> impl Iterator<Item = &'static str> {
    functions::names()
}

/// Whether an extension of PostgreSQL is built in.
pub fn is_extension(name: &str) -> bool {
    pg_catalog::pg_extension::EXTENSIONS.iter().any(|extension| extension.name == name)
}

/// Registers `pg_catalog`, `information_schema`, the basic relations of `sys`, and their functions.
pub fn register(registry: &mut Registry) {
    registry.add(PostgresSchema { name: "pg_catalog", find_builder: pg_catalog::builder });
    registry.add(PostgresSchema { name: "information_schema", find_builder: information_schema::builder });
    sys::RELATIONS.iter().for_each(|relation| registry.add(*relation));
    registry.add(NodeState::new(|_| Ok(LiveQueries::default())));
    functions::register(registry);
}
