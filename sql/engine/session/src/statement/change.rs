//! UPDATE and DELETE.
//!
//! 1. [`target`] makes a query of the statement: the places of the rows to change, and the values that they get.
//! 2. The query runs like any other, on the snapshot that the statement sees, hot rows and parts alike.
//! 3. What it finds becomes operations: rows to delete by their places, and for UPDATE the new rows, which go the way of
//!    all rows that are written ([`TableWriter`]). A row that a join finds more than once is changed once.
//!
//! The rows are then [locked](crate::session::row_locks). If another transaction has one of them, the statement waits for it
//! and runs again on a new snapshot.

mod row_subquery;
mod target;

use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, RecordBatch, RecordBatchOptions};
use arrow::compute::filter_record_batch;
use arrow::datatypes::Schema;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast::{Query, SelectItem};
use futures::TryStreamExt;
use sightline_analysis::check_change;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::error::from_datafusion;
use sightline_context::partition::find_root;
use sightline_context::protect::policy::Command;
use sightline_context::query::QueryContext;
use sightline_integrity::changes::KeyTracker;
use sightline_macros::boxed;
use sightline_plan::{Planned, plan_query, run as run_plan};
use sightline_scan::Places;
use sightline_storage::catalog::TableDef;
use sightline_storage::command::Op;
use sightline_syntax::parser::change::Change;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

pub(crate) use self::target::{Target, all_of, valued};
use super::made::{DmlResult, Parameters, learn, learned};
use super::reads::Reads;
use super::returning::{Bound, Returned, Returning};
use super::{insert, lock, query, table};
use crate::answer::Answer;
use crate::exec::write::{TableWriter, Written};
use crate::hooks::{NO_TARGET, trace_lineage};
use crate::session::row_locks::Attempts;
use crate::session::{Described, PendingWrite, Prepared, Session};

/// The columns of the query in front of the values: the places.
pub(super) const PLACES: usize = 2;

pub(super) async fn run(
    session: &mut Session,
    prepared: &Prepared,
    change: &Change,
    parameters: Vec<ScalarValue>,
) -> Result<Answer> {
    session.writable()?;
    let ctx = session.write_context()?;
    let table = Target::find(&ctx, change)?.table;
    let root = find_root(&ctx.snapshot, &table).clone();
    drop(ctx);
    session.take_turn(root.id).await?;
    let inner = Box::pin(lock::resolved(session, prepared, change, &parameters)).await?;
    let (change, given) = match &inner {
        Some(resolved) => (&resolved.change, resolved.given.as_slice()),
        None => (change, &[][..]),
    };
    let mut attempts = Attempts::default();
    loop {
        let attempt = attempts.begin(session).await?;
        let ctx = given.iter().fold(attempt.ctx.clone(), |ctx, given| ctx.with_given(given.clone()).0);
        if prepared.parameters.is_empty() {
            check_change(&ctx, &prepared.statement, change, &[])?;
        }
        let mut current = None;
        let mut at_cursor = None;
        if let Some(cursor) = change.cursor() {
            let row = session.current_row(&ctx, cursor, &root).await?;
            at_cursor = Some(Target::find(&ctx, change)?.at(row.place));
            current = Some((cursor, row));
        }
        let made = make(&ctx, at_cursor.as_ref().unwrap_or(change), (&prepared.parameters, parameters.clone())).await?;
        drop(ctx);
        let Some(made) = made.lock(session, &mut attempts, attempt).await? else { continue };
        let replaces = change.assignments.is_some() && made.written.rows > 0;
        let answer = made.answer(session, change.command()).await?;
        if let Some((cursor, row)) = current.filter(|_| replaces) {
            session.follow_row(cursor, row);
        }
        return Ok(answer);
    }
}

/// Finds the rows and makes the new ones.
///
/// # Errors
/// Those of the query, and whatever is wrong with a new row.
#[boxed]
pub async fn make(ctx: &Arc<QueryContext>, change: &Change, (types, parameters): Parameters<'_>) -> Result<DmlResult> {
    if change.cursor().is_some() {
        return Err(Error::unsupported("WHERE CURRENT OF is not supported with WITH queries that write"));
    }
    let target = Target::find(ctx, change)?;
    let query = target.query(ctx)?;
    // The target lists no commands if the tenant has no policies, but expectations still need to know of the UPDATE.
    let commands = if target.commands.is_empty() { &[Command::Update] } else { target.commands.as_slice() };
    make_rows(ctx, leave(ctx, &target)?, (&target, query), commands, (types, parameters)).await
}

/// As [`make`] for the action of a foreign key, which needs no privilege and obeys no policy.
#[boxed]
pub(crate) async fn make_action(
    ctx: &Arc<QueryContext>,
    target: &Target<'_>,
    parameters: Parameters<'_>,
) -> Result<DmlResult> {
    make_rows(ctx, authorize(&ctx.identity, Action::OwnSession)?, (target, target.query(ctx)?), &[], parameters).await
}

/// New rows must pass the policies of `commands`.
async fn make_rows(
    ctx: &Arc<QueryContext>,
    allowed: Allowed,
    (target, query): (&Target<'_>, Query),
    commands: &[Command],
    (types, parameters): Parameters<'_>,
) -> Result<DmlResult> {
    let keys = match target.change.assignments {
        Some(_) => KeyTracker::for_update(ctx, &target.table, &target.assigned()?),
        None => KeyTracker::for_delete(ctx, &target.table),
    };
    let query = target.add_old_keys(ctx, query, &keys)?;
    let planned = query::plan(ctx, &query, types)?;
    if target.change.assignments.is_none() {
        let (written, returned) = delete(ctx, target, keys, planned, parameters).await?;
        return Ok(DmlResult { allowed, written, returned });
    }
    let lineage = if commands.is_empty() { Vec::new() } else { trace_update(ctx, &target.table, &query, &planned) };
    let (written, returning) = update(ctx, target, commands, keys, planned, parameters).await?;
    DmlResult::new(ctx, allowed, insert::add_lineage(written, lineage), returning).await
}

/// Returns the operations that record where the new values come from. Most statements read only their target, and are not traced.
fn trace_update(ctx: &Arc<QueryContext>, table: &TableDef, query: &Query, planned: &Planned) -> Vec<Op> {
    let mut relations = 0;
    let has_others = walk::relations(query, |_| {
        relations += 1;
        if relations > 1 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    if has_others.is_continue() {
        return Vec::new();
    }
    let targets = Vec::from_iter([NO_TARGET; PLACES].into_iter().chain(0..table.columns.len()));
    trace_lineage(ctx, table, &targets, query, planned)
}

/// Asks for the right to change the rows, and to read what the statement names of them.
pub(super) fn leave(ctx: &QueryContext, target: &Target<'_>) -> Result<Allowed> {
    let (table, change) = (&target.table, target.change);
    Reads::of_change(table, fold(&target.ident()), change).check(&ctx.identity)?;
    match change.assignments {
        Some(_) => authorize(&ctx.identity, Action::UpdateColumns(table, &target.assigned()?)),
        None => authorize(&ctx.identity, Action::Delete(table)),
    }
}

/// The types of its parameters, and of its columns if it returns some.
pub(crate) fn describe(ctx: &Arc<QueryContext>, change: &Change, declared: &[Option<SqlType>]) -> Result<Described> {
    let change = &*lock::without_inner_locks(change);
    let target = Target::find(ctx, change)?;
    let planned = plan_query(ctx, &target.query(ctx)?, declared)?;
    match (&change.returning, &change.assignments) {
        (None, _) => Ok((planned.parameters, None)),
        (Some(_), None) => Ok((planned.parameters, Some(planned.columns[PLACES..].into()))),
        (Some(items), Some(_)) => {
            let mut known = declared.to_vec();
            learn(&mut known, planned.parameters.clone());
            let returning = returning(ctx, &target, items, (&planned, 0), Bound::Types(&known))?;
            learn(&mut known, returning.parameters()?);
            Ok((learned(known), Some(returning.columns().clone())))
        }
    }
}

async fn delete(
    ctx: &Arc<QueryContext>,
    target: &Target<'_>,
    mut keys: KeyTracker,
    planned: Planned,
    parameters: Vec<ScalarValue>,
) -> Result<(Written, Option<Returned>)> {
    let columns: Arc<[Column]> = planned.columns[PLACES..planned.columns.len() - keys.width()].into();
    let shown = Vec::from_iter(0..columns.len());
    let mut returned = target.change.returning.as_ref().map(|_| Returned::new(ctx, columns));
    let mut places = target.places(ctx)?;
    let mut rows = run_plan(ctx, planned, parameters).await?;
    while let Some(batch) = rows.try_next().await? {
        let new = places.take(batch.column(0), batch.column(1)).map_err(from_datafusion)?;
        let values = values(&batch, &new)?;
        keys.note_deleted(&values.columns()[shown.len()..])?;
        if let Some(returned) = &mut returned {
            returned.push(values.project(&shown)?)?;
        }
    }
    let (rows, deletes, bytes) = deleted(find_root(&ctx.snapshot, &target.table), places)?;
    Ok((
        Written { rows, arrived: PendingWrite { ops: deletes, bytes, reservation: None }, keys: keys.finish() },
        returned,
    ))
}

async fn update(
    ctx: &Arc<QueryContext>,
    target: &Target<'_>,
    commands: &[Command],
    mut keys: KeyTracker,
    planned: Planned,
    parameters: Vec<ScalarValue>,
) -> Result<(Written, Option<Returning>)> {
    let table = &target.table;
    let mut returning = match &target.change.returning {
        Some(items) => Some(returning(
            ctx,
            target,
            items,
            (&planned, keys.width()),
            Bound::Values(&planned.parameters, &parameters),
        )?),
        None => None,
    };
    let columns = insert::source_columns(&planned);
    let width = table.columns.len();
    let mut writer = TableWriter::with_policies(ctx, table, (0..width).collect(), commands)?;
    writer.replaces(target.assigned()?);
    let mut places = target.places(ctx)?;
    let mut rows = run_plan(ctx, planned, parameters).await?;
    while let Some(batch) = rows.try_next().await? {
        let new = places.take(batch.column(0), batch.column(1)).map_err(from_datafusion)?;
        let values = values(&batch, &new)?;
        let mut others = values.columns()[width..].to_vec();
        let old = others.split_off(others.len() - keys.width());
        let values = values.project(&(0..width).collect::<Vec<_>>())?;
        let rows = writer.shaped(table::typed(values, &columns[PLACES..PLACES + width])?)?;
        keys.note_replaced(&old, &rows)?;
        if let Some(returning) = &mut returning {
            returning.take(&rows, &others)?;
        }
        writer.write_shaped(rows).await?;
    }
    let (rows, deletes, held) = deleted(find_root(&ctx.snapshot, table), places)?;
    let mut written = writer.finish_after(deletes).await?;
    if written.rows != rows {
        return Err(Error::internal(format!("{rows} rows were replaced by {}", written.rows)));
    }
    written.arrived.bytes += held;
    Ok((Written { keys: keys.finish(), ..written }, returning))
}

/// RETURNING of an UPDATE: over the new rows, and what the query says of the other relations.
fn returning(
    ctx: &Arc<QueryContext>,
    target: &Target<'_>,
    items: &[SelectItem],
    (planned, old_keys): (&Planned, usize),
    parameters: Bound<'_>,
) -> Result<Returning> {
    let schema = planned.plan.schema();
    let others = schema.iter().take(schema.fields().len() - old_keys).skip(PLACES + target.table.columns.len());
    let others = others.map(|(qualifier, field)| (qualifier.cloned(), field.clone())).collect::<Vec<_>>();
    let sources = planned.columns.get(PLACES + target.table.columns.len()..).unwrap_or_default();
    Returning::plan_joined(ctx, items, &target.table, target.name(), (&others, sources), parameters)
}

/// The rows that were not there before, without the places.
fn values(batch: &RecordBatch, new: &BooleanArray) -> Result<RecordBatch> {
    let columns: Vec<ArrayRef> = batch.columns()[PLACES..].to_vec();
    let schema = Arc::new(Schema::new(batch.schema().fields()[PLACES..].to_vec()));
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    let all = RecordBatch::try_new_with_options(schema, columns, &options)?;
    if new.true_count() == new.len() { Ok(all) } else { Ok(filter_record_batch(&all, new)?) }
}

/// How many rows are deleted from the table that stores them, by which operations, and their bytes.
pub fn deleted(table: &TableDef, places: Places) -> Result<(u64, Vec<Op>, u64)> {
    let rows = places.finish().map_err(from_datafusion)?;
    let (count, bytes) = (rows.rows(), rows.bytes());
    let delete = Op::Delete { table: table.id, rows };
    Ok((count, if count > 0 { vec![delete] } else { Vec::new() }, bytes))
}
