//! MERGE (<https://www.postgresql.org/docs/15/sql-merge.html>).
//!
//! 1. [`steps`] makes one query of the statement: the source joined with the target, and for each row the places of the
//!    target's row, which clause it goes to, and the values that this clause gives.
//! 2. The rows of each clause go their way: new ones as those of an INSERT, changed ones as those of an UPDATE.
//! 3. All is one command, held against the table's keys as a whole.

mod steps;

use sightline_context::protect::policy::Command;
use sightline_integrity::changes::KeyTracker;
use sightline_plan::protect::check::{RowCheck, Subject};
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BooleanArray, RecordBatch, RecordBatchOptions};
use arrow::compute::{cast, filter_record_batch};
use arrow::datatypes::{DataType, FieldRef, Int64Type, Schema, SchemaRef};
use datafusion::logical_expr::Expr;
use datafusion::scalar::ScalarValue;
use futures::TryStreamExt;
use sightline_analysis::check_merge;
use sightline_context::error::from_datafusion;
use sightline_context::partition::find_root;
use sightline_context::query::QueryContext;
use sightline_plan::{Planned, plan_query, run as run_plan};
use sightline_storage::command::Op;
use sightline_syntax::parser::merge::Merge;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

pub(super) use self::steps::table as target;
use self::steps::{ACTION, Kind, Steps};
use super::made::{DmlResult, Parameters, learn, learned};
use super::returning::{Bound, Returning};
use super::{change, insert, query, reads, table};
use crate::answer::Answer;
use crate::exec::write::{Shape, TableWriter, Written};
use crate::hooks::{NO_TARGET, trace_lineage};
use crate::session::row_locks::Attempts;
use crate::session::{Described, Prepared, Session};

pub(super) async fn run(
    session: &mut Session,
    prepared: &Prepared,
    merge: &Merge,
    parameters: Vec<ScalarValue>,
) -> Result<Answer> {
    session.writable()?;
    let ctx = session.write_context()?;
    session.take_turn(ctx.snapshot.catalog.find_root(target(&ctx, merge)?.id)).await?;
    drop(ctx);
    let mut attempts = Attempts::default();
    loop {
        let attempt = attempts.begin(session).await?;
        if prepared.parameters.is_empty() {
            check_merge(&attempt.ctx, &prepared.statement, merge, &[])?;
        }
        let made = make(&attempt.ctx, merge, (&prepared.parameters, parameters.clone())).await?;
        if let Some(made) = made.lock(session, &mut attempts, attempt).await? {
            return made.answer(session, "MERGE").await;
        }
    }
}

/// Joins source and target, and does with each row what its clause says.
///
/// # Errors
/// 21000 if a row would be changed twice; those of the query, and whatever is wrong with a new row.
pub(super) async fn make(
    ctx: &Arc<QueryContext>,
    merge: &Merge,
    (types, parameters): Parameters<'_>,
) -> Result<DmlResult> {
    let steps = Steps::of(ctx, merge)?;
    let allowed = reads::merged(&ctx.identity, &steps.table, fold(&steps.target().ident()), merge)?;
    let planned = query::plan(ctx, &steps.query, types)?;
    // What decides about a row stands in the query several times.
    if insert::outputs(&planned.plan).get(ACTION).is_some_and(Expr::is_volatile) {
        let text = "volatile functions in the WHEN conditions of MERGE are not supported";
        return Err(Error::unsupported(text).hint("Make them a column of the source."));
    }
    let lineage = trace_steps(ctx, &steps, &planned);
    let (written, returning) = merged(ctx, &steps, planned, parameters).await?;
    DmlResult::new(ctx, allowed, insert::add_lineage(written, lineage), returning).await
}

/// Returns the operations that record where the inserted and updated values come from.
fn trace_steps(ctx: &Arc<QueryContext>, steps: &Steps<'_>, planned: &Planned) -> Vec<Op> {
    let mut targets = Vec::new();
    for step in steps.steps.iter().filter(|step| matches!(step.kind, Kind::Insert | Kind::Update)) {
        targets.resize(step.columns.start, NO_TARGET);
        targets.extend(step.targets.iter().take(step.columns.len()));
    }
    if targets.is_empty() { Vec::new() } else { trace_lineage(ctx, &steps.table, &targets, &steps.query, planned) }
}

/// The types of its parameters, and of its columns if it returns some.
pub(crate) fn describe(ctx: &Arc<QueryContext>, merge: &Merge, declared: &[Option<SqlType>]) -> Result<Described> {
    let steps = Steps::of(ctx, merge)?;
    let planned = plan_query(ctx, &steps.query, declared)?;
    let mut known = declared.to_vec();
    learn(&mut known, planned.parameters.clone());
    let Some(returning) = steps.returning(ctx, &planned, Bound::Types(&known))? else {
        return Ok((planned.parameters, None));
    };
    learn(&mut known, returning.parameters()?);
    Ok((learned(known), Some(returning.columns().clone())))
}

async fn merged(
    ctx: &Arc<QueryContext>,
    steps: &Steps<'_>,
    planned: Planned,
    parameters: Vec<ScalarValue>,
) -> Result<(Written, Option<Returning>)> {
    let table = &steps.table;
    let mut returning = steps.returning(ctx, &planned, Bound::Values(&planned.parameters, &parameters))?;
    let columns = insert::source_columns(&planned);
    let mut writer = TableWriter::with_policies(ctx, table, (0..table.columns.len()).collect(), &[])?;
    writer.add_screen()?;
    let shape = |step: &steps::Step| {
        let (existing, new): (&[Command], &[Command]) = match step.kind {
            Kind::Nothing => (&[], &[]),
            Kind::Insert => (&[], &[Command::Insert]),
            Kind::Update => (&[Command::Update], &[Command::Update, Command::Select]),
            Kind::Delete => (&[Command::Delete], &[]),
        };
        let check = RowCheck::new(ctx, table, existing, Subject::TargetRow)?;
        Ok((Shape::with_policies(ctx, table, step.targets.clone(), new)?, check))
    };
    let mut shapes = steps.steps.iter().map(shape).collect::<Result<Vec<_>>>()?;
    let mut places = steps.target().places(ctx)?;
    let (mut removed, mut keys) = (0, KeyTracker::new(ctx, table));
    let mut rows = run_plan(ctx, planned, parameters).await?;
    while let Some(batch) = rows.try_next().await? {
        let chosen = cast(batch.column(ACTION), &DataType::Int64)?;
        let chosen = chosen.as_primitive::<Int64Type>();
        for ((number, step), (shape, check)) in (1..).zip(&steps.steps).zip(&mut shapes) {
            let wanted = chosen.iter().map(|n| n == Some(number)).collect::<Vec<_>>();
            let batch = filter_record_batch(&batch, &BooleanArray::from(wanted))?;
            if batch.num_rows() == 0 || step.kind == Kind::Nothing {
                continue;
            }
            if step.kind != Kind::Insert {
                let new = places.take(batch.column(0), batch.column(1)).map_err(from_datafusion)?;
                if new.true_count() < new.len() {
                    return Err(affected_twice());
                }
            }
            check.as_ref().map_or(Ok(()), |check| check.check(&batch.columns()[steps.stored.clone()]))?;
            let old = keys.pick(&batch.columns()[steps.stored.clone()]);
            let values = projected(&batch, step.columns.clone())?;
            let rows = match step.kind {
                Kind::Delete => {
                    keys.note_deleted(&old)?;
                    removed += batch.num_rows() as u64;
                    if returning.is_none() {
                        continue;
                    }
                    in_table(table.arrow_schema(), &values)?
                }
                _ => shape.apply(table::typed(values, &columns[step.columns.clone()])?)?,
            };
            let (rows, others) = match step.kind {
                Kind::Insert => writer.divert_beside(rows, &batch.columns()[steps.others..]).await?,
                _ => (rows, batch.columns()[steps.others..].to_vec()),
            };
            if let Some(returning) = &mut returning {
                returning.take(&rows, &others)?;
            }
            match step.kind {
                Kind::Insert => keys.note_inserted(&rows)?,
                Kind::Update => keys.note_replaced(&old, &rows)?,
                Kind::Delete | Kind::Nothing => continue,
            }
            writer.write_shaped(rows).await?;
        }
    }
    let (_, deletes, held) = change::deleted(find_root(&ctx.snapshot, table), places)?;
    let mut written = writer.finish_after(deletes).await?;
    written.rows += removed;
    written.arrived.bytes += held;
    Ok((Written { keys: keys.finish(), ..written }, returning))
}

fn projected(batch: &RecordBatch, columns: std::ops::Range<usize>) -> Result<RecordBatch> {
    let schema = Arc::new(Schema::new(batch.schema().fields()[columns.clone()].to_vec()));
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    Ok(RecordBatch::try_new_with_options(schema, batch.columns()[columns].to_vec(), &options)?)
}

/// Rows as they are read in the types that the table has.
fn in_table(schema: SchemaRef, rows: &RecordBatch) -> Result<RecordBatch> {
    let column = |(column, field): (&ArrayRef, &FieldRef)| match column.data_type() == field.data_type() {
        true => Ok(column.clone()),
        false => cast(column, field.data_type()),
    };
    let columns = rows.columns().iter().zip(schema.fields()).map(column);
    let columns = columns.collect::<std::result::Result<Vec<_>, _>>()?;
    Ok(RecordBatch::try_new(schema, columns)?)
}

fn affected_twice() -> Error {
    let text = "MERGE command cannot affect row a second time";
    let hint = "Ensure that not more than one source row matches any one target row.";
    Error::new(SqlState::CARDINALITY_VIOLATION, text).hint(hint)
}
