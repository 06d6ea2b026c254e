//! Keeps the policies, masks and classes of a copy when the source renames a column or a table.
//!
//! Without the numbers that PostgreSQL gives them, a rename looks like a drop and an addition, after which the same values would be
//! copied to a place without protection.

use sightline_connectors::database::{RemoteColumn, RemoteIds, RemoteTable};
use sightline_context::masking::{ColumnRules, has_masks};
use sightline_context::protect::policy::RowSecurity;
use sightline_context::protect::privacy::TablePrivacy;
use sightline_storage::catalog::{TableDef, TenantCatalog};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use crate::stopped::Released;
use crate::subscription::show_remote_name;
use crate::tables::Subscribed;

fn find_position(table: &RemoteTable, name: &str) -> Option<usize> {
    table.columns.iter().position(|column| column.name == name)
}

/// The positions of renamed columns among the old ones, with their new names, in an order in which each name is free.
type Renames = Vec<(usize, String)>;

fn list_protected(catalog: &TenantCatalog, copy: &TableDef) -> Result<Vec<String>> {
    let rules = ColumnRules::load(catalog, copy)?.columns;
    let columns = copy.columns.iter().filter(|c| rules.iter().any(|rule| rule.column == c.id.0 && rule.is_protected()));
    Ok(columns.map(|column| column.name.clone()).collect())
}

/// Returns the columns whose numbers show a rename. If the copy has a column of the new name, that gets the values instead.
///
/// # Errors
/// 2BP01 if such a column lacks the protection of the old one, or another column has taken the name of a protected one.
pub(crate) fn match_column_ids(
    catalog: &TenantCatalog,
    copy: &TableDef,
    old: &Subscribed,
    new: &Subscribed,
) -> Result<Renames> {
    if old.ids.table.is_none() || old.ids.table != new.ids.table {
        return Ok(Vec::new());
    }
    let find_name = |id: &i16| Some(&new.remote.columns.get(new.ids.columns.iter().position(|now| now == id)?)?.name);
    let pairs = old.remote.columns.iter().zip(&old.ids.columns).enumerate();
    let pairs = pairs.filter_map(|(at, (column, id))| Some((at, &column.name, find_name(id)?)));
    let (mut pending, mut renames) = (Vec::from_iter(pairs.filter(|(_, from, to)| from != to)), Vec::new());
    let (protected, mut taken) = (list_protected(catalog, copy)?, Vec::from_iter(copy.columns.iter().map(|c| &c.name)));
    let must_stay = |name: &String| protected.contains(name) && find_position(&new.remote, name).is_some();
    while let Some(next) = pending.iter().position(|(_, from, to)| !taken.contains(to) && !must_stay(from)) {
        let (at, from, to) = pending.remove(next);
        taken.retain(|name| *name != from);
        taken.push(to);
        renames.push((at, to.clone()));
    }
    match pending.iter().find(|(_, from, to)| protected.contains(from) && !protected.contains(to)) {
        Some((_, from, to)) => Err(report_heir(copy, from, to)),
        None => Ok(renames),
    }
}

/// Returns the columns with attributes that the source seems to have renamed: a new column of the same type is in their place. If it is
/// another column after all, it is only protected needlessly.
///
/// # Errors
/// 2BP01 if the values of a protected column may be in another column now, and that is not certain enough to follow.
pub(crate) fn find_renames(
    catalog: &TenantCatalog,
    copy: &TableDef,
    Subscribed { remote: old, ids: old_ids, dropped, .. }: &Subscribed,
    Subscribed { remote: new, ids: new_ids, .. }: &Subscribed,
) -> Result<Renames> {
    let rules = ColumnRules::load(catalog, copy)?.columns;
    let find_rule = |name: &str| copy.column(name).and_then(|c| rules.iter().find(|rule| rule.column == c.id.0));
    let is_protected = |name: &str| find_rule(name).is_some_and(|rule| rule.is_protected());
    let is_added = |column: &&RemoteColumn| copy.column(&column.name).is_none();
    // A column that the copy had before the source did was prepared for it, unless it is left from an earlier one.
    let is_bare =
        |column: &&RemoteColumn| is_added(column) || dropped.contains(&column.name) && !is_protected(&column.name);
    let is_unmoved = |name: &str| {
        let find_id = |table, ids: &RemoteIds| ids.columns.get(find_position(table, name)?).copied();
        old_ids.table == new_ids.table && find_id(old, old_ids).is_some_and(|id| find_id(new, new_ids) == Some(id))
    };
    let is_open = |column: &&RemoteColumn| {
        let name = &column.name;
        is_bare(column) || find_position(old, name).is_some() && !is_protected(name) && !is_unmoved(name)
    };
    let is_replaced = |(before, now): (&RemoteColumn, &RemoteColumn)| {
        before.name == now.name || is_added(&now) && find_position(new, &before.name).is_none()
    };
    let is_aligned = old.columns.len() <= new.columns.len() && old.columns.iter().zip(&new.columns).all(is_replaced);
    let mut renames = Vec::new();
    for (at, column) in old.columns.iter().enumerate().filter(|(_, column)| find_rule(&column.name).is_some()) {
        let heir = match find_position(new, &column.name) {
            None if is_aligned && new.columns[at].ty == column.ty => {
                renames.push((at, new.columns[at].name.clone()));
                continue;
            }
            // A neighbour may have been dropped instead, and have left its name to this column.
            None => new.columns.iter().find(is_bare).or_else(|| {
                let is_earlier = |other: &&RemoteColumn| find_position(old, &other.name).is_some_and(|n| n < at);
                let neighbours = [new.columns.iter().rfind(is_earlier), new.columns.iter().find(|c| !is_earlier(c))];
                neighbours.into_iter().flatten().filter(is_open).find(|other| other.ty == column.ty)
            }),
            // Another column may have got its values, and it a new meaning.
            Some(now) => {
                let has_overtaken = |other: &&RemoteColumn| find_position(old, &other.name).is_none_or(|n| n > at);
                let was_overtaken = |other: &&RemoteColumn| find_position(old, &other.name).is_some_and(|n| n < at);
                let earlier = new.columns[..now].iter().filter(has_overtaken);
                let moved = earlier.chain(new.columns[now..].iter().filter(was_overtaken)).filter(|_| !is_aligned);
                moved.filter(is_open).find(|other| other.ty == column.ty)
            }
        };
        if let Some(heir) = heir.filter(|_| is_protected(&column.name)) {
            return Err(report_heir(copy, &column.name, &heir.name));
        }
    }
    Ok(renames)
}

/// Refuses to take up a former copy again if the remote table lacks a protected column of it, and has one that it lacks.
///
/// # Errors
/// 2BP01.
pub(crate) fn check_unprotected(catalog: &TenantCatalog, copy: &TableDef, new: &RemoteTable) -> Result<()> {
    let missing = list_protected(catalog, copy)?.into_iter().find(|name| find_position(new, name).is_none());
    match missing.zip(new.columns.iter().find(|column| copy.column(&column.name).is_none())) {
        Some((name, heir)) => Err(report_heir(copy, &name, &heir.name)),
        None => Ok(()),
    }
}

fn report_heir(copy: &TableDef, name: &str, heir: &str) -> Error {
    let message = format!("protected column \"{name}\" of table \"{}\" may be \"{heir}\" at the source now", copy.name);
    Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint(format!(
        "Give the table a column \"{heir}\" with the protection that it needs, or remove that of \"{name}\". Then resume, if the subscription is paused."
    ))
}

fn is_protected(catalog: &TenantCatalog, copy: &TableDef) -> Result<bool> {
    Ok(has_masks(catalog, copy.id.0)
        || RowSecurity::of(catalog, copy.id.0).enabled
        || !TablePrivacy::list(catalog, Some(copy.id))?.is_empty())
}

/// Refuses to create a copy of `new` if it may be a protected table under another name: it has most columns of a former copy.
///
/// # Errors
/// 2BP01.
pub(crate) fn check_successor(catalog: &TenantCatalog, copy: &TableDef, new: &RemoteTable) -> Result<()> {
    let shared = copy.columns.iter().filter(|column| find_position(new, &column.name).is_some()).count();
    if 2 * shared <= copy.columns.len() || !is_protected(catalog, copy)? {
        return Ok(());
    }
    let message =
        format!("protected table \"{}\" may be \"{}\" at the source now", copy.name, show_remote_name(&new.name));
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint(format!(
        "Create an empty table \"{}\" with the protection that it needs, or empty the copy and give it that name.",
        new.name.name
    )))
}

/// Refuses to create a copy of `new` if it may hold the rows of a protected table that is still followed, as a backup, the next
/// partition or the shadow table of a migration does: it has all of its columns, or was that table.
///
/// # Errors
/// 2BP01.
pub(crate) fn check_twin(catalog: &TenantCatalog, old: &Subscribed, new: &RemoteTable, id: Option<u32>) -> Result<()> {
    let copy = old.find_table(catalog)?;
    let has_columns = old.remote.columns.iter().all(|column| find_position(new, &column.name).is_some());
    if !(has_columns || id.is_some() && id == old.ids.table) || !is_protected(catalog, copy)? {
        return Ok(());
    }
    let message =
        format!("remote table \"{}\" may have rows of protected table \"{}\"", show_remote_name(&new.name), copy.name);
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint(format!(
        "Create an empty table \"{}\" with the protection that it needs, or add it to the option exclude.",
        new.name.name
    )))
}

/// Refuses to fill an unprotected copy from a remote table that has taken the place of its own, and has or had a protected copy.
///
/// # Errors
/// 2BP01.
pub(crate) fn check_newcomer(
    catalog: &TenantCatalog,
    old: &Subscribed,
    new: &Subscribed,
    known: &[Subscribed],
    released: &[Released],
) -> Result<()> {
    let copy = old.find_table(catalog)?;
    if new.ids.table.is_none() || new.ids.table == old.ids.table || is_protected(catalog, copy)? {
        return Ok(());
    }
    let current = known.iter().map(|other| (other.ids.table, other.id));
    let copies = current.chain(released.iter().map(|other| (other.remote_id, TableId(other.table))));
    for other in copies.filter(|(id, _)| *id == new.ids.table).filter_map(|(_, table)| catalog.table(table)) {
        if is_protected(catalog, other)? {
            let name = show_remote_name(&new.remote.name);
            let message = format!("remote table \"{name}\" has the rows of protected table \"{}\" now", other.name);
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                .hint(format!("Protect table \"{}\" too, or remove the protection of the other.", copy.name)));
        }
    }
    Ok(())
}
