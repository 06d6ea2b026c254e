//! Where expectations meet the rows of a write.
//!
//! A rule that fails the statement is checked with the constraints, without side effects, because writers check rows repeatedly to
//! find a wrong one. The other rules belong to a [`Screen`], which sees each row once.

use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use datafusion::physical_plan::PhysicalExpr;
use futures::future::BoxFuture;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableDef;
use sightline_storage::command::Op;
use sightline_types::error::Result;

use super::{OrphanPartsGuard, Written};
use crate::links;
use crate::session::PendingWrite;

/// Finds the expectations that apply to the rows written to a table.
pub struct Expectations {
    /// The flag is set for rows that replace stored ones.
    pub compile_enforced: CompileEnforced,
    /// Returns none if no rule needs a screen.
    pub open_screen: OpenScreen,
}

pub type CompileEnforced = fn(&Arc<QueryContext>, &Arc<TableDef>, bool) -> Result<Vec<EnforcedRule>>;
pub type OpenScreen = fn(&Arc<QueryContext>, &Arc<TableDef>) -> Result<Option<Box<dyn Screen>>>;

/// A rule whose violation fails the statement.
pub struct EnforcedRule {
    pub name: String,
    pub holds: Arc<dyn PhysicalExpr>,
    pub hint: Option<&'static str>,
}

/// Applies the rules that do not fail the statement. Rows have the table's columns and have passed its constraints.
pub trait Screen: Send + Sync {
    /// Takes the dead letters among new rows. Returns which rows stay, or none if all do.
    fn divert<'a>(&'a mut self, rows: &'a RecordBatch) -> BoxFuture<'a, Result<Option<BooleanArray>>>;

    /// Counts the violations among rows that are stored.
    ///
    /// # Errors
    /// 57014.
    fn observe(&mut self, rows: &RecordBatch) -> Result<()>;

    /// Returns the operations that store the dead letters and the counts.
    fn finish(self: Box<Self>) -> BoxFuture<'static, Result<PendingWrite>>;
}

pub(super) fn compile_enforced(
    ctx: &Arc<QueryContext>,
    table: &Arc<TableDef>,
    replaces: bool,
) -> Result<Vec<EnforcedRule>> {
    (links::get().expectations.compile_enforced)(ctx, table, replaces)
}

pub(crate) fn open_screen(ctx: &Arc<QueryContext>, table: &Arc<TableDef>) -> Result<Option<Box<dyn Screen>>> {
    (links::get().expectations.open_screen)(ctx, table)
}

/// Returns the rows that are no dead letters.
pub(crate) async fn divert_rows(screen: &mut dyn Screen, rows: RecordBatch) -> Result<RecordBatch> {
    let staying = screen.divert(&rows).await?;
    match staying {
        Some(staying) => Ok(filter_record_batch(&rows, &staying)?),
        None => Ok(rows),
    }
}

/// Screens the result of [`append`](super::append).
pub(crate) async fn screen_appended(screen: &mut dyn Screen, written: &mut Written) -> Result<()> {
    if let [Op::Append { rows, .. }] = written.arrived.ops.as_mut_slice() {
        *rows = divert_rows(screen, rows.clone()).await?;
        screen.observe(rows)?;
        written.rows = rows.num_rows() as u64;
        if written.rows == 0 {
            written.arrived = PendingWrite::default();
        }
    }
    Ok(())
}

/// Adds the operations of a screen after those of its write.
pub(crate) async fn finish_screen(
    ctx: &QueryContext,
    screen: Option<Box<dyn Screen>>,
    mut written: Written,
) -> Result<Written> {
    let Some(screen) = screen else { return Ok(written) };
    let unclaimed = OrphanPartsGuard::new(&ctx.database.engine, &written.arrived.ops);
    let PendingWrite { ops, bytes, reservation } = screen.finish().await?;
    unclaimed.claim();
    written.arrived.ops.extend(ops);
    written.arrived.bytes += bytes;
    match (&written.arrived.reservation, reservation) {
        (Some(own), Some(other)) => own.grow(other.free()),
        (None, other) => written.arrived.reservation = other,
        (Some(_), None) => {}
    }
    Ok(written)
}
