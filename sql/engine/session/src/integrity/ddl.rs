//! What enforced keys mean for CREATE TABLE, ALTER TABLE, TRUNCATE and ERASE.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::masking::{list_masked, refuse_masked};
use sightline_context::partition::{is_partition, list_ancestors};
use sightline_context::protect::privacy::check_unbound;
use sightline_context::query::QueryContext;
use sightline_integrity::constraint::{Constraint, Constraints, Reference};
use sightline_integrity::keys::Keys;
use sightline_integrity::ledger::{Cause, Check};
use sightline_integrity::verify::verify_checks;
use sightline_macros::boxed;
use sightline_storage::catalog::{ColumnDef, ForeignKeyAction, TableDef, TableKind};
use sightline_storage::cluster::CONSTRAINTS_LEVEL;
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, TableId};

use crate::session::Session;
use crate::statement::require_level;
use crate::statement::table::{check_key_types, invalidate_writes};

/// Puts into effect the foreign keys that a statement has added, enforced or validated.
///
/// # Errors
/// 23503; 0A000, 42501, 42601 or 42804 for a key that cannot be enforced; 55000.
pub(crate) async fn admit_keys(session: &mut Session, before: &TenantSnapshot) -> Result<()> {
    let ctx = session.write_context()?;
    let (old, new, mut tables) = (Constraints::load(before), Constraints::load(&ctx.snapshot), BTreeSet::new());
    for constraint in new.iter() {
        let Some(reference) = &constraint.reference else { continue };
        check_definition(&ctx, constraint, reference)?;
        let check = Check::new(constraint.clone(), Cause::Validation, Keys::default());
        let list_actions = |key: &Constraint| key.reference.as_ref().map(|to| (to.key.on_update, to.key.on_delete));
        match old.find(constraint).filter(|old| list_actions(old) == list_actions(constraint)) {
            // Concurrent writers already obey it, so COMMIT needs no guard.
            Some(old) if constraint.is_validated() && !old.is_validated() => verify_checks(&ctx, &[check]).await?,
            Some(_) => {}
            None => {
                require_level(&ctx, CONSTRAINTS_LEVEL, "an enforced foreign key")?;
                check_access(&ctx, reference)?;
                tables.extend([constraint.root, reference.table.id]);
                if constraint.is_validated() {
                    session.transaction().ledger.push(check);
                }
            }
        }
    }
    let find_version = |state: &TenantSnapshot, table| state.tables.get(&table).map(|table| table.def.version);
    tables.retain(|table| find_version(before, *table) == find_version(&ctx.snapshot, *table));
    let ops = tables.into_iter().map(|table| invalidate_writes(&ctx, table)).collect::<Result<_>>()?;
    session.apply(authorize(&ctx.identity, Action::OwnSession)?, ops)
}

fn check_definition(ctx: &QueryContext, constraint: &Constraint, reference: &Reference) -> Result<()> {
    use ForeignKeyAction::{Cascade, SetDefault, SetNull};
    let (name, Reference { key, table, columns }) = (&constraint.name, reference);
    if table.kind != TableKind::Ordinary || is_partition(&ctx.snapshot.catalog, table.id) {
        return Err(Error::unsupported(format!("enforced foreign key \"{name}\" cannot reference \"{}\"", table.name))
            .hint("Reference an ordinary table that is not a partition, or declare the key NOT ENFORCED."));
    }
    let assigns = [
        ("UPDATE", matches!(key.on_update, Cascade | SetNull | SetDefault)),
        ("DELETE", matches!(key.on_delete, SetNull | SetDefault)),
    ];
    if constraint.columns.iter().any(|column| column.generated.is_some())
        && let Some((event, _)) = assigns.iter().find(|(_, assigns)| *assigns)
    {
        let message = format!("invalid ON {event} action for foreign key constraint containing generated column");
        return Err(Error::new(SqlState::SYNTAX_ERROR, message));
    }
    constraint.columns.iter().zip(columns).try_for_each(|(own, theirs)| check_key_types(name, own, theirs))
}

/// An enforced key tells which values exist, and ON UPDATE CASCADE copies them.
fn check_access(ctx: &QueryContext, Reference { key, table, .. }: &Reference) -> Result<()> {
    authorize(&ctx.identity, Action::Refer(table, &key.referenced))?;
    check_unbound(ctx, table.id)?;
    let masked = list_masked(ctx, table, &ctx.identity).into_iter().find(|column| key.referenced.contains(column));
    masked.map_or(Ok(()), |column| Err(refuse_masked(table, column, "reference")))
}

/// Has the foreign keys validated again whose columns have got new values from ALTER COLUMN … TYPE.
pub(crate) fn revalidate_keys(session: &mut Session, ctx: &QueryContext, table: &TableDef, retyped: &[ColumnId]) {
    let is_retyped = |column: &ColumnDef| table.column(&column.name).is_some_and(|own| retyped.contains(&own.id));
    for constraint in Constraints::load(&ctx.snapshot).iter().filter(|constraint| constraint.is_validated()) {
        let Some(reference) = &constraint.reference else { continue };
        let sides = [(constraint.root, &constraint.columns), (reference.table.id, &reference.columns)];
        if sides.iter().any(|(id, columns)| *id == table.id && columns.iter().any(is_retyped)) {
            session.transaction().ledger.push(Check::new(constraint.clone(), Cause::Validation, Keys::default()));
        }
    }
}

/// For deletes that override foreign keys: returns the operations that mark the keys which they violate as NOT VALID. A dump
/// could not be restored otherwise.
///
/// # Errors
/// Those of reading the tables.
#[boxed]
pub async fn invalidate_broken_keys(ctx: &QueryContext, ops: &[Op]) -> Result<Vec<Op>> {
    let constraints = Constraints::load(&ctx.snapshot);
    let deleted = ops.iter().filter_map(|op| if let Op::Delete { table, .. } = op { Some(*table) } else { None });
    let keys =
        Vec::from_iter(deleted.flat_map(|table| constraints.list_referencing(table)).filter(|key| key.is_validated()));
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let after = ctx.with_snapshot(Arc::new(ctx.snapshot.with_ops(ops, ctx.now_us)?.0), None);
    let mut tables = BTreeMap::new();
    for key in keys {
        match verify_checks(&after, &[Check::new(key.clone(), Cause::Validation, Keys::default())]).await {
            Err(error) if error.code() == SqlState::new("23503") => {
                let table = tables.entry(key.table.id).or_insert_with(|| TableDef::clone(&key.table));
                table.foreign_keys.iter_mut().for_each(|own| own.validated &= own.name != key.name);
            }
            result => result?,
        }
    }
    Ok(tables.into_values().map(Op::PutTable).collect())
}

/// Refuses an action that removes rows without reading them, unless it also empties all tables that refer to them.
///
/// # Errors
/// 0A000.
pub(crate) fn check_unreferenced(
    ctx: &QueryContext,
    table: &TableDef,
    action: &str,
    is_emptied: impl Fn(&TableDef) -> bool,
) -> Result<()> {
    let constraints = Constraints::load(&ctx.snapshot);
    match constraints.list_referencing(table.id).iter().find(|key| !is_emptied(&key.table)) {
        Some(key) => Err(Error::unsupported(format!(
            "{action} is not supported for a table referenced in a foreign key constraint"
        ))
        .detail(format!("Table \"{}\" references \"{}\".", key.table.name, table.name))
        .hint("Use DELETE.")),
        None => Ok(()),
    }
}

/// Adds the tables that a TRUNCATE must empty too, and locks them.
///
/// # Errors
/// 0A000 without `cascade`; 42501.
pub(crate) async fn add_referencing(
    session: &mut Session,
    tables: &mut Vec<Arc<TableDef>>,
    cascade: bool,
) -> Result<()> {
    let ctx = session.write_context()?;
    let (constraints, mut next) = (Constraints::load(&ctx.snapshot), 0);
    while let Some(table) = tables.get(next).cloned() {
        next += 1;
        authorize(&ctx.identity, Action::Truncate(&table))?;
        for constraint in constraints.list_referencing(ctx.snapshot.catalog.find_root(table.id)) {
            let (other, name) = (&constraint.table, &constraint.table.name);
            let is_listed = |id: TableId| tables.iter().any(|listed| listed.id == id);
            if list_ancestors(&ctx.snapshot, other.id).chain([other]).any(|whole| is_listed(whole.id)) {
                continue;
            }
            if !cascade {
                return Err(Error::unsupported("cannot truncate a table referenced in a foreign key constraint")
                    .detail(format!("Table \"{name}\" references \"{}\".", table.name))
                    .hint(format!("Truncate table \"{name}\" at the same time, or use TRUNCATE ... CASCADE.")));
            }
            authorize(&ctx.identity, Action::Truncate(other))?;
            session.writable()?;
            session.lock_table(constraint.root).await?;
            session.notice(Notice::new(SqlState::new("00000"), format!("truncate cascades to table \"{name}\"")));
            tables.push(other.clone());
        }
    }
    // A referencing partition is emptied row by row, so rows that others add to it would stay.
    let keys = tables.iter().flat_map(|table| constraints.list_referencing(table.id));
    for constraint in keys.filter(|constraint| constraint.root != constraint.table.id) {
        session.transaction().ledger.push(Check::new(constraint.clone(), Cause::Validation, Keys::default()));
    }
    Ok(())
}
