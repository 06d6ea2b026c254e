//! Drops a collation, and what uses it.

use sightline_context::authorize::Allowed;
use sightline_context::collation::mentions;
use sightline_context::partition::{KeyPart, PartitionKey};
use sightline_storage::catalog::{TableDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_system::routines::users::list_collation_users;
use sightline_types::error::Result;

use super::constraints::{still_needed, tell};
use super::dependents::shown;
use super::routines::{describe_expression, drop_expression};
use super::{check_views, drop_column, drop_relations, readers};
use crate::session::Session;
use crate::statement::user_type::drop_types;

/// # Errors
/// 2BP01 without `cascade` if something uses it.
pub(crate) fn drop_collation(session: &mut Session, allowed: Allowed, oid: u32, cascade: bool) -> Result<()> {
    let ctx = session.context()?;
    let catalog = &ctx.snapshot.catalog;
    let mut domains = Vec::from_iter(catalog.types.values().filter(|def| def.collation() == Some(oid)).cloned());
    let expressions = Vec::from_iter(list_collation_users(catalog).into_iter().filter(|(_, used)| *used == oid));
    let mut users = Vec::from_iter(domains.iter().map(|def| format!("type {}", catalog.sql_type(def))));
    // Views, objects, policies and routines list the collation among what they read.
    let mut dropped = vec![oid];
    for table in catalog.tables.values() {
        let columns = list_columns(table, oid);
        if is_partitioned_by(catalog, table, oid)? || (table.kind.is_materialized() && !columns.is_empty()) {
            dropped.push(table.id.0);
            users.push(shown(&ctx, table.id.0));
        } else {
            for name in columns {
                users.push(format!("column {name} of {}", shown(&ctx, table.id.0)));
                for view in readers::list_column_views(&ctx, table, name)? {
                    if cascade && !dropped.contains(&view) {
                        dropped.push(view);
                        users.push(shown(&ctx, view));
                    }
                }
            }
        }
    }
    users.extend(expressions.iter().map(|(expr, _)| describe_expression(&ctx, expr)));
    if !cascade && !users.is_empty() {
        let name = shown(&ctx, oid);
        return Err(still_needed(&name, &Vec::from_iter(users.iter().map(|user| format!("{user} depends on {name}")))));
    }
    tell(session, &users);
    drop_relations(session, &ctx, &dropped, cascade)?;
    expressions.iter().try_for_each(|(expr, _)| drop_expression(session, expr))?;
    drop_columns(session, allowed, oid)?;
    // A domain over another of them goes with that one.
    let all = Vec::from_iter(domains.iter().map(|def| def.id.0));
    domains.retain(|def| def.uses().iter().all(|base| !all.contains(base)));
    if !domains.is_empty() {
        let current = session.context()?;
        drop_types(session, &current, &domains, cascade)?;
    }
    session.apply(allowed, vec![Op::DropDefinition(oid)])
}

fn list_columns(table: &TableDef, oid: u32) -> Vec<&str> {
    table.columns.iter().filter(|column| column.collation == Some(oid)).map(|column| column.name.as_str()).collect()
}

fn is_partitioned_by(catalog: &TenantCatalog, table: &TableDef, oid: u32) -> Result<bool> {
    let names = |part: &KeyPart| matches!(part, KeyPart::Expression { sql, .. } if mentions::list_in_text(catalog, &[], sql).contains(&oid));
    Ok(PartitionKey::of(catalog, table.id)?
        .is_some_and(|key| key.collations.contains(&Some(oid)) || key.parts.iter().any(names)))
}

fn drop_columns(session: &mut Session, allowed: Allowed, oid: u32) -> Result<()> {
    // Each drop may change other tables, through their foreign keys.
    loop {
        let ctx = session.context()?;
        let found = ctx.snapshot.catalog.tables.values().find(|table| !list_columns(table, oid).is_empty());
        let Some(old) = found else { return Ok(()) };
        let mut table = TableDef { version: old.version + 1, ..TableDef::clone(old) };
        for name in list_columns(old, oid) {
            drop_column(session, &ctx, &mut table, name, (true, true))?;
        }
        session.apply(allowed, vec![Op::PutTable(table.clone())])?;
        // As in ALTER TABLE, other readers of the columns prevent the drop.
        check_views(&session.context()?, &[old.id.0], |view| {
            still_needed(
                &shown(&ctx, oid),
                &[format!("{} depends on {}", shown(&ctx, view.id.0), shown(&ctx, old.id.0))],
            )
        })?;
        readers::check_meanings(session, &ctx, old, &table)?;
    }
}
