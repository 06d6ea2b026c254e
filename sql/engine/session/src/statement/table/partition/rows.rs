//! The rows of a partition when it is truncated, dropped, attached or detached.

use std::sync::Arc;

use futures::TryStreamExt;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::error::from_datafusion;
use sightline_context::partition::{build_constraint, list_descendants};
use sightline_context::query::QueryContext;
use sightline_context::resolve::{plain_name, target_name};
use sightline_integrity::changes::KeyTracker;
use sightline_plan::{plan_query, run as run_plan};
use sightline_scan::{Place, Places};
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result};
use sightline_types::ids::TableId;

use super::{find_current, invalidate_writes};
use crate::exec::write::{TableWriter, Written};
use crate::session::{PendingWrite, Session};
use crate::statement::table::{no_new_rows, typed};
use crate::statement::{change, insert};

/// Deletes the rows of a root that meet a condition, whatever policies and masks bind the session.
pub(super) async fn delete_rows(session: &mut Session, allowed: Allowed, root: TableId, condition: &str) -> Result<()> {
    let ctx = session.context()?;
    let stored = ctx.snapshot.tables.get(&root).ok_or_else(|| Error::internal("a table without a snapshot"))?;
    if stored.rows() == 0 {
        return Ok(());
    }
    let [part, position, table] = [Place::PART, Place::POSITION, target_name(root).as_str()].map(ident);
    let mut keys = KeyTracker::for_delete(&ctx, &stored.def);
    let old =
        String::from_iter(keys.pick(&stored.def.columns).iter().map(|column| format!(", {}", ident(&column.name))));
    let query = parser::query(&format!("SELECT {part}, {position}{old} FROM {table} WHERE {condition}"))?;
    let mut places = Places::new(stored.clone(), std::iter::empty());
    let mut rows = run_plan(&ctx, plan_query(&ctx, &query, &[])?, Vec::new()).await?;
    while let Some(batch) = rows.try_next().await? {
        places.take(batch.column(0), batch.column(1)).map_err(from_datafusion)?;
        keys.note_deleted(&batch.columns()[change::PLACES..])?;
    }
    session.transaction().ledger.note_detached(keys.finish());
    let (_, ops, bytes) = change::deleted(&stored.def, places)?;
    session.apply_rows(allowed, PendingWrite { ops, bytes, reservation: None })
}

/// Reads the rows of a table in one state, and writes them to it in another, where it has another root.
pub(super) async fn copy_rows(
    before: &Arc<QueryContext>,
    after: &Arc<QueryContext>,
    table: TableId,
) -> Result<Written> {
    let table = find_current(after, table)?;
    let targets = (0..table.columns.len()).filter(|at| table.columns[*at].generated.is_none()).collect::<Vec<_>>();
    let names = targets.iter().map(|at| ident(&table.columns[*at].name)).collect::<Vec<_>>();
    let query = parser::query(&format!("SELECT {} FROM {}", names.join(", "), ident(&plain_name(table.id))))?;
    let planned = plan_query(before, &query, &[])?;
    let columns = insert::source_columns(&planned);
    let mut writer = TableWriter::with_policies(after, &table, targets, &[])?;
    writer.skip_unvalidated_checks(&[]);
    let mut rows = run_plan(before, planned, Vec::new()).await?;
    while let Some(batch) = rows.try_next().await? {
        writer.write(typed(batch, &columns)?).await?;
    }
    writer.finish().await
}

/// TRUNCATE of a partition.
///
/// # Errors
/// Those of reading the root.
pub(in crate::statement::table) async fn truncate(
    session: &mut Session,
    allowed: Allowed,
    table: &TableDef,
) -> Result<()> {
    session.writable()?;
    let ctx = session.context()?;
    let constraint = build_constraint(&ctx.snapshot, table.id)?;
    delete_rows(session, allowed, ctx.snapshot.catalog.find_root(table.id), &constraint).await
}

/// The relations to drop with the partitions below them. Notes whose rows must leave a root that stays.
///
/// # Errors
/// XX001 if a definition is damaged.
pub(in crate::statement::table) fn add_descendants(
    session: &mut Session,
    ctx: &QueryContext,
    oids: &[u32],
) -> Result<Vec<u32>> {
    let (catalog, mut all) = (&ctx.snapshot.catalog, oids.to_vec());
    for oid in oids {
        let below = list_descendants(&ctx.snapshot, TableId(*oid))?;
        let new = below.iter().map(|partition| partition.table.id.0).filter(|oid| !all.contains(oid));
        all.extend(new.collect::<Vec<_>>());
    }
    for table in oids.iter().copied().map(TableId) {
        if catalog.find_parent(table).is_some_and(|parent| !all.contains(&parent.0)) {
            let dropped = (catalog.find_root(table), build_constraint(&ctx.snapshot, table)?);
            session.transaction().dropped_partitions.push(dropped);
        }
    }
    Ok(all)
}

/// Deletes the rows of the partitions that a statement has dropped.
///
/// # Errors
/// Those of reading their roots.
pub(in crate::statement) async fn delete_dropped(session: &mut Session, dropped: Vec<(TableId, String)>) -> Result<()> {
    for (root, constraint) in dropped {
        let ctx = session.context()?;
        if ctx.snapshot.tables.contains_key(&root) {
            // The drop was authorized.
            let allowed = authorize(&ctx.identity, Action::OwnSession)?;
            let guard = no_new_rows(&ctx, root).into_iter().chain([invalidate_writes(&ctx, root)?]);
            session.apply(allowed, guard.collect())?;
            delete_rows(session, allowed, root, &constraint).await?;
        }
    }
    Ok(())
}
