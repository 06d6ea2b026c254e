//! Keeps the policies, masks and classes of a copy when the source renames a column or a table.
//!
//! A rename looks like a drop and an addition, after which the same values would be copied to a place without protection.

use sightline_connectors::database::{RemoteColumn, RemoteTable};
use sightline_context::masking::{ColumnRules, has_masks};
use sightline_context::protect::policy::RowSecurity;
use sightline_context::protect::privacy::TablePrivacy;
use sightline_storage::catalog::{TableDef, TenantCatalog};
use sightline_types::error::{Error, Result, SqlState};

use crate::subscription::show_remote_name;

fn find_position(table: &RemoteTable, name: &str) -> Option<usize> {
    table.columns.iter().position(|column| column.name == name)
}

/// Returns the old and new names of the columns with attributes that the source seems to have renamed: a new column of the same type
/// is in their place. If it is another column after all, it is only protected needlessly.
///
/// # Errors
/// 2BP01 if the values of a protected column may be in another column now, and that is not certain enough to follow.
pub(crate) fn find_renames<'a>(
    catalog: &TenantCatalog,
    copy: &TableDef,
    old: &'a RemoteTable,
    new: &'a RemoteTable,
) -> Result<Vec<(&'a str, &'a str)>> {
    let rules = ColumnRules::load(catalog, copy)?.columns;
    let find_rule = |name: &str| copy.column(name).and_then(|c| rules.iter().find(|rule| rule.column == c.id.0));
    let is_protected = |name: &str| find_rule(name).is_some_and(|rule| rule.is_protected());
    let is_added = |column: &&RemoteColumn| copy.column(&column.name).is_none();
    // A column that the copy had before the source did was prepared for it.
    let is_open = |column: &&RemoteColumn| {
        is_added(column) || find_position(old, &column.name).is_some() && !is_protected(&column.name)
    };
    let is_replaced = |(before, now): (&RemoteColumn, &RemoteColumn)| {
        before.name == now.name || is_added(&now) && find_position(new, &before.name).is_none()
    };
    let is_aligned = old.columns.len() <= new.columns.len() && old.columns.iter().zip(&new.columns).all(is_replaced);
    let mut renames = Vec::new();
    for (at, column) in old.columns.iter().enumerate().filter(|(_, column)| find_rule(&column.name).is_some()) {
        let heir = match find_position(new, &column.name) {
            None if is_aligned && new.columns[at].ty == column.ty => {
                renames.push((column.name.as_str(), new.columns[at].name.as_str()));
                continue;
            }
            // A neighbour may have been dropped instead, and have left its name to this column.
            None => new.columns.iter().find(is_added).or_else(|| {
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
            let (name, table, heir) = (&column.name, &copy.name, &heir.name);
            let message =
                format!("protected column \"{name}\" of table \"{table}\" may be \"{heir}\" at the source now");
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint(format!(
                "Give the table a column \"{heir}\" with the protection that it needs, or remove that of \"{name}\". Then restart."
            )));
        }
    }
    Ok(renames)
}

/// Refuses to create a copy of `new` if it may be a protected table under another name: it has most columns of `old`, which the
/// subscription no longer has.
///
/// # Errors
/// 2BP01.
pub(crate) fn check_successor(
    catalog: &TenantCatalog,
    copy: &TableDef,
    old: &RemoteTable,
    new: &RemoteTable,
) -> Result<()> {
    let shared = old.columns.iter().filter(|column| find_position(new, &column.name).is_some()).count();
    let is_protected = has_masks(catalog, copy.id.0)
        || RowSecurity::of(catalog, copy.id.0).enabled
        || !TablePrivacy::list(catalog, Some(copy.id))?.is_empty();
    if !is_protected || 2 * shared <= old.columns.len() {
        return Ok(());
    }
    let message =
        format!("protected table \"{}\" may be \"{}\" at the source now", copy.name, show_remote_name(&new.name));
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint(format!(
        "If so, rename the copy to \"{}\". Otherwise create an empty table of that name. Then restart.",
        new.name.name
    )))
}
