//! What a partition inherits: a change of a table's columns, constraints and indexes reaches all partitions below it, and a
//! partition cannot undo it.

use std::sync::Arc;

use sightline_context::authorize::Allowed;
use sightline_context::partition::{
    KeyPart, PartitionKey, find_parent, find_parent_index, is_in_tree, is_partition, is_partitioned, is_same_index,
    list_descendants, list_partitions, match_indexes,
};
use sightline_context::query::QueryContext;
use sightline_context::stored::Stored;
use sightline_context::table_columns::{add_column, stored_name};
use sightline_storage::catalog::{ColumnDef, IndexDef, TableDef};
use sightline_storage::command::Op;
use sightline_syntax::parser::definition::RenameTo;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, IndexId, TableId};

use super::{find_current, invalid_definition, invalidate_writes, refuse_options};
use crate::exec::write::route::move_index;
use crate::session::Session;
use crate::statement::table::alter::{drop_column, rename_table};
use crate::statement::table::{check_views, constraints, keys, readers, retype};
use crate::statement::{index, names};

/// Follows a change of a table that the transaction has just made. `before` shows it as `old`. With `only`, new indexes and
/// defaults stay with the table.
///
/// # Errors
/// 42P16 or 42809 for a change of a partition key or of something inherited; 0A000 if a view of a partition breaks.
pub(in crate::statement) fn propagate(
    session: &mut Session,
    before: &QueryContext,
    allowed: Allowed,
    old: &TableDef,
    only: bool,
) -> Result<()> {
    if !is_in_tree(&before.snapshot.catalog, old.id) {
        return Ok(());
    }
    let ctx = session.context()?;
    let new = find_current(&ctx, old.id)?;
    if let Some(parent) = find_parent(&ctx.snapshot, old.id) {
        check_inherited(parent, old, &new)?;
        session.apply(allowed, vec![invalidate_writes(&ctx, old.id)?])?;
    }
    propagate_down(session, allowed, old, &new, only)?;
    let below = list_descendants(&before.snapshot, old.id)?;
    let is_read = |table: &TableDef| before.snapshot.catalog.views.values().any(|v| v.depends_on.contains(&table.id.0));
    for partition in below.iter().filter(|partition| is_read(&partition.table)) {
        readers::pin_views(session, before, allowed, &partition.table)?;
    }
    let oids = below.iter().map(|partition| partition.table.id.0).collect::<Vec<_>>();
    check_views(&session.context()?, &oids, |view| {
        Error::unsupported(format!("cannot alter table {} because view {} depends on a partition", old.name, view.name))
            .hint("Drop the view first, and create it again afterwards.")
    })
}

/// Refuses a change of a partition that would set it apart from its parent.
fn check_inherited(parent: &TableDef, old: &TableDef, new: &TableDef) -> Result<()> {
    if new.columns.iter().any(|column| old.column_by_id(column.id).is_none()) {
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, "cannot add column to a partition"));
    }
    if (new.retention_us, new.history) != (old.retention_us, old.history) {
        return Err(refuse_options(&new.name));
    }
    for column in &parent.columns {
        let name = &column.name;
        return Err(invalid_definition(match new.column(name) {
            None => format!("cannot drop inherited column \"{name}\""),
            Some(own)
                if own.ty != column.ty
                    || own.collation != column.collation
                    || own.generated.is_some() != column.generated.is_some() =>
            {
                format!("cannot alter inherited column \"{name}\"")
            }
            Some(own) if column.not_null && !own.not_null => {
                format!("column \"{name}\" is marked NOT NULL in parent table")
            }
            Some(_) => continue,
        }));
    }
    let refuse = |name: &str| {
        Err(invalid_definition(format!("cannot drop inherited constraint \"{name}\" of relation \"{}\"", new.name)))
    };
    if let Some(check) = parent.checks.iter().find(|check| new.checks.iter().all(|own| own.name != check.name)) {
        return refuse(&check.name);
    }
    for (above, found) in parent.indexes.iter().zip(match_indexes(parent, old)) {
        let Some(index) = found.map(|at| &old.indexes[at]) else { continue };
        if new.indexes.iter().any(|own| own.id == index.id) {
            continue;
        }
        if index.constraint.is_some() {
            return refuse(&index.name);
        }
        let text = format!("cannot drop index {} because index {} requires it", index.name, above.name);
        let hint = format!("You can drop index {} instead.", above.name);
        return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, text).hint(hint));
    }
    Ok(())
}

/// Refuses to drop or retype a column of the table's partition key.
fn check_key_columns(key: &PartitionKey, old: &TableDef, new: &TableDef) -> Result<()> {
    for column in &old.columns {
        let verb = match new.column_by_id(column.id) {
            None => "drop",
            Some(now) if now.ty != column.ty || now.collation != column.collation => "alter",
            Some(_) => continue,
        };
        for part in &key.parts {
            let is_used = match part {
                KeyPart::Column(id) => *id == column.id.0,
                KeyPart::Expression { sql, .. } => constraints::mentions(sql, &column.name)?,
            };
            if is_used {
                return Err(invalid_definition(format!(
                    "cannot {verb} column \"{}\" because it is part of the partition key of relation \"{}\"",
                    column.name, old.name
                )));
            }
        }
    }
    Ok(())
}

fn propagate_down(session: &mut Session, allowed: Allowed, old: &TableDef, new: &TableDef, only: bool) -> Result<()> {
    let ctx = session.context()?;
    let Some(key) = PartitionKey::of(&ctx.snapshot.catalog, old.id)? else { return Ok(()) };
    check_key_columns(&key, old, new)?;
    for partition in list_partitions(&ctx.snapshot, old.id)? {
        session.limits().check()?;
        let (ctx, mut child) = (session.context()?, TableDef::clone(&partition.table));
        let attached = old.indexes.iter().zip(match_indexes(old, &child));
        let dropped = attached.filter(|(index, _)| new.indexes.iter().all(|kept| kept.id != index.id));
        let dropped = dropped.filter_map(|(_, at)| Some(child.indexes[at?].id)).collect::<Vec<_>>();
        child.indexes.retain(|index| !dropped.contains(&index.id));
        follow_columns(session, &ctx, (old, new), &mut child, only)?;
        let has_check = |table: &TableDef, name: &str| table.checks.iter().any(|check| check.name == name);
        let is_replaced =
            |name: &str| has_check(old, name) && !new.checks.iter().any(|c| c.name == name && old.checks.contains(c));
        child.checks.retain(|check| !is_replaced(&check.name));
        for check in &new.checks {
            if !has_check(&child, &check.name) {
                keys::not_taken(&child, &check.name)?;
                child.checks.push(check.clone());
            } else if check.validated {
                // The scan of the parent has covered the partition's rows.
                let same = child.checks.iter_mut().filter(|own| own.name == check.name && own.expr == check.expr);
                same.for_each(|own| own.validated = true);
            }
        }
        if !only {
            copy_indexes(&ctx, new, &mut child, |index| old.indexes.iter().all(|known| known.id != index.id))?;
        }
        if child != *partition.table {
            child.version += 1;
            session.apply(allowed, vec![Op::PutTable(child.clone())])?;
            propagate_down(session, allowed, &partition.table, &child, only)?;
        }
    }
    Ok(())
}

/// Repeats the changes of a parent's columns in a partition, which has no rows to rewrite.
fn follow_columns(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    (old, new): (&TableDef, &TableDef),
    child: &mut TableDef,
    only: bool,
) -> Result<()> {
    for column in old.columns.iter().filter(|column| new.column_by_id(column.id).is_none()) {
        if child.column(&column.name).is_some() {
            drop_column(session, ctx, child, &column.name, (false, true))?;
        }
    }
    let mut is_retyped = false;
    for column in &new.columns {
        let own = child.columns.iter_mut().find(|own| own.name == column.name);
        let Some((was, own)) = old.column_by_id(column.id).zip(own) else {
            let id = ColumnId(child.next_column);
            let stored_name = stored_name(&column.name, id, false);
            add_column(child, ColumnDef { id, stored_name, identity: None, missing: None, ..column.clone() })?;
            continue;
        };
        is_retyped |= own.ty != column.ty;
        own.ty = column.ty.clone();
        own.collation = column.collation;
        if was.not_null != column.not_null {
            own.not_null = column.not_null;
        }
        if was.generated != column.generated {
            own.generated.clone_from(&column.generated);
        }
        if was.default != column.default && !only {
            own.default.clone_from(&column.default);
        }
    }
    if is_retyped { retype::index_types(ctx, child) } else { Ok(()) }
}

/// Gives a partition the wanted indexes of its parent that it lacks.
fn copy_indexes(
    ctx: &QueryContext,
    parent: &TableDef,
    child: &mut TableDef,
    is_wanted: impl Fn(&IndexDef) -> bool,
) -> Result<()> {
    for (above, found) in parent.indexes.iter().zip(match_indexes(parent, child)) {
        if found.is_some() || !is_wanted(above) {
            continue;
        }
        let mut copy = move_index(above, parent, child);
        (copy.id, copy.name, copy.clustered) = (IndexId(0), String::new(), false);
        (copy.comment, copy.constraint_comment) = (None, None);
        if copy.is_primary() && child.primary_key().is_some() {
            return Err(keys::multiple(child));
        }
        copy.name = match copy.constraint {
            Some(_) => keys::named(ctx, child, &copy)?,
            None => index::choose_name(ctx, child, &copy),
        };
        child.indexes.push(copy);
    }
    Ok(())
}

/// Gives a new partition, and those below it, the indexes of its parent.
pub(super) fn inherit_indexes(
    session: &mut Session,
    allowed: Allowed,
    parent: &TableDef,
    child: TableId,
) -> Result<()> {
    let ctx = session.context()?;
    let old = find_current(&ctx, child)?;
    let mut new = TableDef { version: old.version + 1, ..TableDef::clone(&old) };
    copy_indexes(&ctx, parent, &mut new, |_| true)?;
    if new.indexes.len() == old.indexes.len() {
        return Ok(());
    }
    session.apply(allowed, vec![Op::PutTable(new.clone())])?;
    propagate_down(session, allowed, &old, &new, false)
}

/// `ALTER INDEX … ATTACH PARTITION`. An index with the definition of its parent's is attached already, so this only checks.
///
/// # Errors
/// 42809, 55000, 42P17.
pub(in crate::statement) fn attach_index(
    ctx: &QueryContext,
    above: (&TableDef, &IndexDef),
    below: (&TableDef, &IndexDef),
) -> Result<()> {
    let ((parent, parent_index), (child, index)) = (above, below);
    if !is_partitioned(&ctx.snapshot.catalog, parent.id) {
        let text = format!("ALTER action ATTACH PARTITION cannot be performed on relation \"{}\"", parent_index.name);
        return Err(
            Error::new(SqlState::WRONG_OBJECT_TYPE, text).detail("This operation is not supported for indexes.")
        );
    }
    let refuse = |code, detail: String| {
        let text = format!("cannot attach index \"{}\" as a partition of index \"{}\"", index.name, parent_index.name);
        Err(Error::new(code, text).detail(detail))
    };
    if ctx.snapshot.catalog.find_parent(child.id) != Some(parent.id) {
        let detail = format!("Index \"{}\" is not an index on any partition of table \"{}\".", index.name, parent.name);
        return refuse(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, detail);
    }
    if !is_same_index(above, below) {
        return refuse(SqlState::new("42P17"), "The index definitions do not match.".to_owned());
    }
    if find_parent_index(&ctx.snapshot, child, index).is_none() {
        let detail = format!("Another index is already attached for partition \"{}\".", child.name);
        return refuse(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, detail);
    }
    Ok(())
}

/// # Errors
/// 42P16 for a column of a partition.
pub(in crate::statement::table) fn check_rename(ctx: &QueryContext, table: &TableDef, to: &RenameTo) -> Result<()> {
    match to {
        RenameTo::Column(from, _) if is_partition(&ctx.snapshot.catalog, table.id) && table.column(from).is_some() => {
            Err(invalid_definition(format!("cannot rename inherited column \"{from}\"")))
        }
        _ => Ok(()),
    }
}

/// After a column of a root was renamed, renames it in the partition keys and the partitions.
///
/// # Errors
/// Those of renaming it in each.
pub(in crate::statement::table) fn follow_rename(
    session: &mut Session,
    before: &QueryContext,
    allowed: Allowed,
    root: TableId,
    rename: &RenameTo,
) -> Result<()> {
    let RenameTo::Column(from, to) = rename else { return Ok(()) };
    let (catalog, to) = (&before.snapshot.catalog, names::new_name(to)?);
    let below = list_descendants(&before.snapshot, root)?;
    for table in below.iter().map(|partition| partition.table.id).chain([root]) {
        let Some(mut key) = PartitionKey::of(catalog, table)? else { continue };
        for part in &mut key.parts {
            if let KeyPart::Expression { sql, .. } = part {
                *sql = constraints::renamed(sql, from, &to)?;
            }
        }
        session.apply(allowed, vec![key.put(&catalog.definitions, table.0, "")])?;
    }
    for partition in below {
        let ctx = session.context()?;
        rename_table(session, &ctx, &find_current(&ctx, partition.table.id)?, rename)?;
    }
    Ok(())
}
