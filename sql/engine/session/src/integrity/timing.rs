//! SET CONSTRAINTS.

use std::sync::Arc;

use datafusion::sql::sqlparser::ast::ObjectName;
use sightline_context::answer::Notice;
use sightline_context::query::QueryContext;
use sightline_context::resolve::TEMPORARY;
use sightline_integrity::constraint::{Constraint, Constraints};
use sightline_integrity::ledger::Mode;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::key::SetConstraints;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};

use crate::answer::Answer;
use crate::session::Session;
use crate::statement::{done, names};

/// The checks that become immediate run when the statement ends.
///
/// # Errors
/// 42704, 42809.
pub(crate) fn set_constraints(session: &mut Session, statement: &SetConstraints) -> Result<Answer> {
    if !session.shares_transaction() {
        let message = "SET CONSTRAINTS can only be used in transaction blocks";
        session.notice(Notice::warning(SqlState::NO_ACTIVE_SQL_TRANSACTION, message));
    }
    let mut named = Vec::new();
    for name in &statement.names {
        let ctx = session.write_context()?;
        match find_named(&ctx, name, statement.deferred) {
            // Earlier releases accepted any name.
            Err(error) if Constraints::load(&ctx.snapshot).is_empty() => {
                session.notice(Notice::warning(error.code(), error.message()));
            }
            found => named.extend(found?),
        }
    }
    let constraints = (!statement.names.is_empty()).then_some(named);
    session.transaction().ledger.set_mode(Mode { constraints, is_deferred: statement.deferred });
    Ok(done("SET CONSTRAINTS"))
}

/// The constraints of that name in the first schema that has any.
fn find_named(ctx: &QueryContext, name: &ObjectName, defers: bool) -> Result<Vec<Arc<Constraint>>> {
    let qualifier = name.0.iter().rev().nth(1).and_then(|part| part.as_ident()).map(fold);
    let (name, catalog) = (names::last(name), &ctx.snapshot.catalog);
    let is_deferrable = |table: &TableDef| {
        table.index(&name).is_some_and(|index| index.deferrable)
            || table.foreign_keys.iter().any(|key| key.name == name && key.deferrable)
    };
    for schema in qualifier.map_or_else(|| ctx.relation_path(), |schema| vec![schema]) {
        let schema = if schema == TEMPORARY { ctx.temporary_name() } else { schema };
        let Some(schema) = catalog.schemas.get(&schema) else { continue };
        let tables = Vec::from_iter(catalog.tables_of(schema.id).filter(|table| table.has_constraint(&name)));
        if defers && !tables.iter().all(|table| is_deferrable(table)) {
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("constraint \"{name}\" is not deferrable")));
        }
        if !tables.is_empty() {
            let is_named = |found: &&Arc<Constraint>| found.name == name && found.table.schema == schema.id;
            return Ok(Constraints::load(&ctx.snapshot).iter().filter(is_named).cloned().collect());
        }
    }
    Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("constraint \"{name}\" does not exist")))
}
