//! Actions of ALTER TABLE that dumps and frameworks write, and that have nothing to act on here. They are only checked.

use datafusion::sql::sqlparser::ast::{Ident, ReplicaIdentity};
use sightline_context::query::QueryContext;
use sightline_integrity::constraint::Constraints;
use sightline_storage::catalog::TableDef;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};

/// # Errors
/// 42704; 42809 for an index that is not unique.
pub(super) fn check_replica_identity(table: &TableDef, identity: &ReplicaIdentity) -> Result<()> {
    let ReplicaIdentity::Index(name) = identity else { return Ok(()) };
    let name = fold(name);
    match table.index(&name) {
        Some(index) if index.unique => Ok(()),
        Some(_) => {
            let text = format!("cannot use non-unique index \"{name}\" as replica identity");
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text))
        }
        None => {
            let text = format!("index \"{name}\" for table \"{}\" does not exist", table.name);
            Err(Error::new(SqlState::UNDEFINED_OBJECT, text))
        }
    }
}

/// # Errors
/// 42704 unless it is ALL or USER.
pub(super) fn check_trigger_name(table: &TableDef, name: &Ident) -> Result<()> {
    if name.quote_style.is_none() && matches!(fold(name).as_str(), "all" | "user") {
        return Ok(());
    }
    let text = format!("trigger \"{}\" for table \"{}\" does not exist", fold(name), table.name);
    Err(Error::new(SqlState::UNDEFINED_OBJECT, text))
}

/// In PostgreSQL, ALL includes the triggers that enforce foreign keys.
///
/// # Errors
/// 42704; 0A000 if it would suspend an enforced key.
pub(super) fn check_disabled_triggers(ctx: &QueryContext, table: &TableDef, name: &Ident) -> Result<()> {
    check_trigger_name(table, name)?;
    let (constraints, root) = (Constraints::load(&ctx.snapshot), ctx.snapshot.catalog.find_root(table.id));
    let mut keys = constraints.iter().filter_map(|key| Some((key, key.reference.as_ref()?.table.id)));
    match keys.find(|(key, referenced)| key.root == root || *referenced == root) {
        Some((key, _)) if fold(name) == "all" => {
            Err(Error::unsupported(format!("DISABLE TRIGGER cannot suspend foreign key \"{}\"", key.name))
                .hint("Use SET session_replication_role = replica, or ALTER CONSTRAINT … NOT ENFORCED."))
        }
        _ => Ok(()),
    }
}
