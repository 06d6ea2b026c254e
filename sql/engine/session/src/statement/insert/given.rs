//! INSERT and DELETE with rows that the caller has in memory. They take locks as statements do, and a failure leaves the
//! transaction as it was, so the caller can try again with fewer rows.

use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::authorize::Allowed;
use sightline_context::query::QueryContext;
use sightline_context::transient_relation::TransientRelation;
use sightline_macros::boxed;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::change::Change;
use sightline_syntax::parser::conflict::conflict;
use sightline_syntax::parser::insert::Insert;
use sightline_types::column::Column;
use sightline_types::error::Result;

use super::filled::Filled;
use super::upsert::Upsert;
use super::{check_width, leave, target, targets};
use crate::exec::write::TableWriter;
use crate::exec::write::pieces::PieceLoad;
use crate::session::Session;
use crate::session::row_locks::Attempts;
use crate::session::transaction::serialization_failure;
use crate::statement::made::DmlResult;
use crate::statement::{change, table};

/// Checks an INSERT for rows of this width. Its own query is ignored.
///
/// # Errors
/// 42501, 42601, 42703, 428C9, 42P10.
pub fn check_insert(ctx: &Arc<QueryContext>, insert: &Insert, width: usize) -> Result<()> {
    let (table, _, _) = authorize_insert(ctx, insert, width)?;
    match conflict(insert.head()) {
        Some(conflict) => Upsert { table: &table, insert: insert.head(), conflict }.check(ctx),
        None => Ok(()),
    }
}

/// Runs an INSERT with these rows in place of those of its query, and returns how many it wrote.
///
/// # Errors
/// Those of an INSERT.
#[boxed]
pub async fn insert_rows(
    session: &mut Session,
    insert: &Insert,
    columns: &[Column],
    batches: &[RecordBatch],
) -> Result<u64> {
    session.transaction().goes_around = true;
    let mut attempts = Attempts::default();
    loop {
        let attempt = attempts.begin(session).await?;
        let made = Box::pin(make_insert(&attempt.ctx, insert, columns, batches)).await?;
        if let Some(made) = made.lock(session, &mut attempts, attempt).await? {
            return finish(session, made).await;
        }
    }
}

/// Runs an INSERT without ON CONFLICT whose rows the nodes have written, and returns their number.
///
/// # Errors
/// Those of an INSERT; 40001 if it had to wait for another transaction, which has cost it the parts.
#[boxed]
pub async fn insert_pieces(session: &mut Session, insert: &Insert, load: PieceLoad) -> Result<u64> {
    session.transaction().goes_around = true;
    let mut attempts = Attempts::default();
    let attempt = attempts.begin(session).await?;
    let (table, targets, allowed) = authorize_insert(&attempt.ctx, insert, load.job.destination.mapping.sources.len())?;
    let mut writer = TableWriter::new(&attempt.ctx, &table, targets)?;
    load.finish(&mut writer)?;
    let made = DmlResult { allowed, written: writer.finish().await?, returned: None };
    let made = made.lock(session, &mut attempts, attempt).await?.ok_or_else(serialization_failure)?;
    finish(session, made).await
}

/// Runs a DELETE whose first given relation is `rows`, and returns how many rows it deleted.
///
/// # Errors
/// Those of a DELETE.
#[boxed]
pub async fn delete_rows(session: &mut Session, delete: &Change, rows: &Arc<TransientRelation>) -> Result<u64> {
    let mut attempts = Attempts::default();
    loop {
        let attempt = attempts.begin(session).await?;
        let (ctx, _) = attempt.ctx.with_given(rows.clone());
        let made = change::make(&ctx, delete, (&[], Vec::new())).await?;
        if let Some(made) = made.lock(session, &mut attempts, attempt).await? {
            return finish(session, made).await;
        }
    }
}

fn authorize_insert(ctx: &QueryContext, insert: &Insert, width: usize) -> Result<(Arc<TableDef>, Vec<usize>, Allowed)> {
    let table = target(ctx, insert.head())?;
    let mut targets = targets(&table, insert.head())?;
    check_width(width, &targets, true)?;
    let allowed = leave(ctx, insert, &table, &targets)?;
    Filled::of(&table, &targets, insert)?.leave_out(&mut targets);
    Ok((table, targets, allowed))
}

async fn make_insert(
    ctx: &Arc<QueryContext>,
    insert: &Insert,
    columns: &[Column],
    batches: &[RecordBatch],
) -> Result<DmlResult> {
    let (table, targets, allowed) = authorize_insert(ctx, insert, columns.len())?;
    let mut writer = TableWriter::new(ctx, &table, targets)?;
    let typed = batches.iter().map(|batch| table::typed(batch.clone(), columns)).collect::<Result<Vec<_>>>()?;
    let written = if let Some(conflict) = conflict(insert.head()) {
        let rows = typed.into_iter().map(|batch| writer.shaped(batch)).collect::<Result<Vec<_>>>()?;
        let upsert = Upsert { table: &table, insert: insert.head(), conflict };
        Box::pin(upsert.run(ctx, (rows, None), &[], Vec::new(), None)).await?
    } else {
        for batch in typed {
            writer.write(batch).await?;
        }
        writer.finish().await?
    };
    Ok(DmlResult { allowed, written, returned: None })
}

async fn finish(session: &mut Session, made: DmlResult) -> Result<u64> {
    let rows = made.written.rows;
    session.try_write(made.allowed, made.written).await?;
    Ok(rows)
}
