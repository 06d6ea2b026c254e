//! ATTACH PARTITION and DETACH PARTITION. The rows move into or out of the root, in the statement's transaction.

use std::sync::Arc;

use datafusion::sql::sqlparser::ast;
use sightline_context::authorize::{Action, Allowed, authorize, unchangeable};
use sightline_context::masking::check_clearance;
use sightline_context::partition::{
    Bound, build_constraint, is_partition, is_partitioned, list_ancestors, match_indexes,
};
use sightline_context::protect::privacy::TablePrivacy;
use sightline_context::query::QueryContext;
use sightline_context::resolve::is_temporary;
use sightline_context::stored::Stored;
use sightline_storage::catalog::{ForeignKeyDef, TableDef, TableKind};
use sightline_storage::command::Op;
use sightline_syntax::parser::partition::BoundClause;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use super::bound::define_bound;
use super::create::update_layout;
use super::inherit::inherit_indexes;
use super::rows::{copy_rows, delete_rows};
use super::{find_current, invalidate_writes, refuse_options};
use crate::exec::write::route::{Level, move_column};
use crate::session::Session;
use crate::statement::table::{any_row, free_name, no_new_rows};
use crate::statement::{made, names};

/// The partitions of a table, or an error with this code and a message that begins with `noun`.
pub(super) fn load_level(ctx: &QueryContext, table: &Arc<TableDef>, code: SqlState, noun: &str) -> Result<Level> {
    let level = Level::load(&ctx.snapshot, table)?;
    level.ok_or_else(|| Error::new(code, format!("{noun}\"{}\" is not partitioned", table.name)))
}

/// Locks a tree and the table that joins or leaves it, and pins the state that the statement sees from then on.
async fn lock_tables(
    session: &mut Session,
    parent: &TableDef,
    name: &ast::ObjectName,
) -> Result<(Arc<QueryContext>, Level, Arc<TableDef>)> {
    session.writable()?;
    let ctx = session.context()?;
    let child = names::table(&ctx, name)?;
    authorize(&ctx.identity, Action::ChangeTable(&child))?;
    for table in [parent.id, child.id] {
        session.lock_table(ctx.snapshot.catalog.find_root(table)).await?;
    }
    let ctx = session.context()?;
    session.transaction().keep_catalog();
    let parent =
        ctx.snapshot.catalog.table(parent.id).ok_or_else(crate::session::transaction::serialization_failure)?;
    let (level, child) = (load_level(&ctx, parent, SqlState::new("42P17"), "table ")?, names::table(&ctx, name)?);
    authorize(&ctx.identity, Action::ChangeTable(&child))?;
    // Rows leave the masks of one table for those of another.
    list_ancestors(&ctx.snapshot, parent.id).chain([&child]).try_for_each(|table| check_clearance(&ctx, table))?;
    Ok((ctx, level, child))
}

/// # Errors
/// 42809, 42804 or 42P07 for a table that cannot be a partition of this one; those of its bound; 23514 and 23505 for its rows.
pub(in crate::statement::table) async fn attach(
    session: &mut Session,
    allowed: Allowed,
    parent: &TableDef,
    (name, bound): (&ast::ObjectName, &BoundClause),
) -> Result<()> {
    let (before, level, child) = lock_tables(session, parent, name).await?;
    let (snapshot, parent) = (&before.snapshot, &level.table);
    if child.kind != TableKind::Ordinary {
        return Err(unchangeable(&child));
    }
    if is_partition(&snapshot.catalog, child.id) {
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is already a partition", child.name)));
    }
    if snapshot.catalog.find_root(parent.id) == child.id {
        return Err(Error::new(SqlState::DUPLICATE_TABLE, "circular inheritance not allowed")
            .detail(format!("\"{}\" is already a child of \"{}\".", parent.name, child.name)));
    }
    if child.retention_us.is_some() {
        return Err(refuse_options(&child.name));
    }
    if !TablePrivacy::list(&snapshot.catalog, Some(child.id))?.is_empty() {
        return Err(Error::unsupported(format!("cannot attach \"{}\", which has a privacy policy", child.name))
            .hint("Move the policy to the partitioned table."));
    }
    check_columns(parent, &child)?;
    add_partition(session, allowed, &level, child.id, bound).await?;
    let stored = snapshot.tables.get(&child.id).ok_or_else(|| Error::internal("a table without a snapshot"))?;
    let after = session.context()?;
    // Writes in progress must not reach the table's own storage.
    let mut ops = vec![Op::SameRows { table: child.id, next_row: stored.next_row(), rows: stored.rows() }];
    let mut current = TableDef::clone(&*find_current(&after, child.id)?);
    for key in list_inherited_keys(&after, &current) {
        current.foreign_keys.retain(|own| *own != ForeignKeyDef { name: own.name.clone(), ..key.clone() });
    }
    ops.extend([Op::Truncate(child.id), Op::PutTable(TableDef { version: current.version + 1, ..current })]);
    session.apply(allowed, ops)?;
    if stored.rows() > 0 {
        let written = copy_rows(&before, &session.context()?, child.id).await.map_err(|e| match e.code() {
            SqlState::CHECK_VIOLATION => {
                let text = format!("partition constraint of relation \"{}\" is violated by some row", child.name);
                Error::new(SqlState::CHECK_VIOLATION, text)
            }
            _ => e,
        })?;
        made::finish(session, allowed, written).await?;
    }
    Ok(())
}

fn check_columns(parent: &TableDef, child: &TableDef) -> Result<()> {
    let mismatch = |text: String| Err(Error::new(SqlState::DATATYPE_MISMATCH, text));
    if let Some(extra) = child.columns.iter().find(|column| parent.column(&column.name).is_none()) {
        let (table, column) = (&child.name, &extra.name);
        return mismatch(format!(
            "table \"{table}\" contains column \"{column}\" not found in parent \"{}\"",
            parent.name
        ));
    }
    for column in &parent.columns {
        let name = &column.name;
        match child.column(name) {
            None => return mismatch(format!("child table is missing column \"{name}\"")),
            Some(own) if own.ty != column.ty => {
                return mismatch(format!("child table \"{}\" has different type for column \"{name}\"", child.name));
            }
            Some(own) if own.collation != column.collation => {
                let text = format!("child table \"{}\" has different collation for column \"{name}\"", child.name);
                return Err(Error::new(SqlState::new("42P21"), text));
            }
            Some(own) if column.not_null && !own.not_null => {
                return mismatch(format!("column \"{name}\" in child table must be marked NOT NULL"));
            }
            Some(own) if own.generated.is_some() != column.generated.is_some() => {
                let not = if own.generated.is_some() { "not " } else { "" };
                return mismatch(format!("column \"{name}\" in child table must {not}be a generated column"));
            }
            Some(_) => {}
        }
    }
    let print = |table: &TableDef, sql: &str| sightline_system::print_expression(table, sql, false);
    for check in &parent.checks {
        let name = &check.name;
        match child.checks.iter().find(|own| own.name == *name) {
            None => return mismatch(format!("child table is missing constraint \"{name}\"")),
            Some(own) if print(child, &own.expr) != print(parent, &check.expr) => {
                let table = &child.name;
                return mismatch(format!(
                    "child table \"{table}\" has different definition for check constraint \"{name}\""
                ));
            }
            Some(own) if check.validated && !own.validated => {
                let table = &child.name;
                let text =
                    format!("constraint \"{name}\" conflicts with NOT VALID constraint on child table \"{table}\"");
                return Err(Error::new(SqlState::new("42P17"), text));
            }
            Some(_) => {}
        }
    }
    Ok(())
}

/// Gives a table its parent, its bound and its parent's indexes.
pub(super) async fn add_partition(
    session: &mut Session,
    allowed: Allowed,
    level: &Level,
    child: TableId,
    clause: &BoundClause,
) -> Result<()> {
    let ctx = session.context()?;
    let (parent, child) = (&level.table, find_current(&ctx, child)?);
    let is_temporary =
        |table: &TableDef| ctx.snapshot.catalog.schema(table.schema).is_some_and(|s| is_temporary(&s.name));
    if is_temporary(parent) != is_temporary(&child) {
        let (own, other) = if is_temporary(parent) { ("permanent", "temporary") } else { ("temporary", "permanent") };
        let text = format!("a {own} relation cannot be a partition of {other} relation \"{}\"", parent.name);
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text));
    }
    let bound = define_bound(&ctx, level, &child.name, clause)?;
    if let Some(default) = level.find_default() {
        if any_row(&ctx, &default.table, &level.key.build_condition(parent, &bound, &[])).await? {
            let name = &default.table.name;
            let text =
                format!("updated partition constraint for default partition \"{name}\" would be violated by some row");
            return Err(Error::new(SqlState::CHECK_VIOLATION, text));
        }
        // Rows on their way to the default may belong to the new partition, whose own constraints they have not met.
        if is_partitioned(&ctx.snapshot.catalog, child.id) || has_own_constraints(parent, &child) {
            let guard = no_new_rows(&ctx, parent.id).into_iter().chain([invalidate_writes(&ctx, parent.id)?]);
            session.apply(allowed, guard.collect())?;
        }
    }
    inherit_indexes(session, allowed, parent, child.id)?;
    session.apply(allowed, vec![bound.put(&ctx.snapshot.catalog.definitions, child.id.0, &parent.id.to_string())])?;
    update_layout(session, allowed, parent.id)
}

fn has_own_constraints(parent: &TableDef, child: &TableDef) -> bool {
    let attached = match_indexes(parent, child);
    crate::exec::write::has_more_checks(child, parent)
        || child.indexes.iter().enumerate().any(|(at, index)| index.unique && !attached.contains(&Some(at)))
}

/// # Errors
/// 42P01 if the table is not a partition of this one.
pub(in crate::statement::table) async fn detach(
    session: &mut Session,
    allowed: Allowed,
    parent: &TableDef,
    name: &ast::ObjectName,
) -> Result<()> {
    let (before, level, child) = lock_tables(session, parent, name).await?;
    let (catalog, parent) = (&before.snapshot.catalog, &level.table);
    let Some(bound) = catalog.definitions.get(Bound::KIND, child.id.0, &parent.id.to_string()) else {
        let text = format!("relation \"{}\" is not a partition of relation \"{}\"", child.name, parent.name);
        return Err(Error::new(SqlState::UNDEFINED_TABLE, text));
    };
    let mut ops = no_new_rows(&before, parent.id);
    ops.extend([Op::DropDefinition(bound.id), invalidate_writes(&before, parent.id)?]);
    // Time travel and incremental refreshes must not go back to when it stored nothing.
    let mut detached = TableDef { version: child.version + 1, ..(*child).clone() };
    for mut key in list_inherited_keys(&before, &child) {
        if detached.has_constraint(&key.name) {
            key.name = free_name(&before, &detached, None, "fkey", (false, true));
        }
        detached.foreign_keys.push(key);
    }
    ops.extend([Op::Truncate(child.id), Op::PutTable(detached)]);
    session.apply(allowed, ops)?;
    update_layout(session, allowed, child.id)?;
    delete_rows(session, allowed, catalog.find_root(parent.id), &build_constraint(&before.snapshot, child.id)?).await?;
    let written = copy_rows(&before, &session.context()?, child.id).await?;
    made::finish(session, allowed, written).await
}

/// The enforced foreign keys of the tables above a partition, in its own columns.
fn list_inherited_keys(ctx: &QueryContext, partition: &TableDef) -> Vec<ForeignKeyDef> {
    let mut keys = Vec::new();
    for above in list_ancestors(&ctx.snapshot, partition.id) {
        for mut key in above.foreign_keys.iter().filter(|key| key.is_enforced()).cloned() {
            key.columns.iter_mut().chain(&mut key.set_columns).for_each(|id| *id = move_column(*id, above, partition));
            keys.push(key);
        }
    }
    keys
}
