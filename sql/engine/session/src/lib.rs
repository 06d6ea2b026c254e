//! Sessions, transactions and statements. A statement is parsed by `sightline-syntax`, authorised, planned by
//! `sightline-plan`, and then returns rows or adds operations to the transaction. Features plug in through [`hooks`] and [`links`].

pub mod answer;
pub mod chart;
pub mod dead_letters;
pub mod delegation;
pub mod exec;
pub mod hooks;
mod integrity;
pub mod links;
pub mod session;
pub mod statement;

use sightline_context::database::tenants::QualifierRemover;
use sightline_context::registry::{NodeState, Registry};

/// Removes a tenant's name from its stored SQL.
pub const QUALIFIER_REMOVER: QualifierRemover = QualifierRemover(statement::stored_sql::remove_tenant_qualifiers);

/// Registers the cache of partition trees, the statements about collations and statistics, those that stand for TimescaleDB's functions,
/// and the reader of COPY's pieces.
pub fn register(registry: &mut Registry) {
    registry.add(NodeState::new(|_| Ok(exec::write::route::TreeCache::default())));
    registry.add(statement::table::hypertable::STATEMENTS);
    registry.add(statement::collation::STATEMENTS);
    registry.add(statement::statistics::STATEMENTS);
    registry.add(statement::copy::ranges::READER);
}
