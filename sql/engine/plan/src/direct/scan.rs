//! The tables of a pipeline. Below an ORDER BY with a LIMIT, a scan by index reads only as many rows as it takes to fill the limit.

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use datafusion::common::{Result, ScalarValue, resources_err};
use datafusion::execution::context::ExecutionProps;
use datafusion::logical_expr::TableScan;
use datafusion::physical_expr::ScalarFunctionExpr;
use datafusion::physical_expr::expressions::Column;
use sightline_context::meter::estimate_batch_bytes;
use sightline_functions::aggregate::size::copied_bytes;
use sightline_passes::datatype::comparison_keys::ONE_ZERO;
use sightline_scan::direct::{DirectRows, DirectScan, FirstRows};
use sightline_types::ids::TableId;

use super::chain::Size;
use super::filter::{self, Filter};
use super::join::hint::Hint;
use super::run::Run;
use super::stage::{Stage, count_wanted_rows, run_stages, slice_rows, trace_column};
use super::{Expression, VALUES_MAX, count_rows};
use crate::runtime::SMALL_ROWS;

/// Joins try their sides in several ways, and nested ones multiply the attempts.
const SCANS_MAX: usize = 24;
/// A filter is assumed to leave one row in so many.
const FILTER_FRACTION: u64 = 1000;
/// If filters leave too few of the first rows, so many times as many are read.
const GROWTH: usize = 8;

#[derive(Debug)]
pub(super) struct Scan {
    table: TableId,
    is_protected: bool,
    projection: Vec<usize>,
    schema: SchemaRef,
    filter: Option<Filter>,
    /// The filter decides which rows pass. Otherwise it only skips rows that a later stage would drop.
    pub(super) is_filtered: bool,
}

impl Scan {
    pub(super) fn compile(
        scan: &TableScan,
        (table, is_protected): (TableId, bool),
        schema: SchemaRef,
        props: &ExecutionProps,
    ) -> Scan {
        Scan {
            table,
            is_protected,
            projection: scan.projection.clone().unwrap_or_else(|| (0..schema.fields().len()).collect()),
            filter: Filter::compile(&scan.filters, &scan.projected_schema, props).ok(),
            is_filtered: false,
            schema,
        }
    }

    pub(super) fn set_filter(&mut self, filter: Filter) {
        (self.filter, self.is_filtered) = (Some(filter), true);
    }

    pub(super) fn estimate_size(&self, run: &Run<'_>) -> Size {
        let stored = run.ctx.snapshot.tables.get(&self.table).map_or(0, |table| table.rows());
        Size { stored, returned: if self.is_filtered { stored / FILTER_FRACTION } else { stored } }
    }

    /// Reads the table and passes its rows through the stages; none if there are too many, or they are not in memory.
    pub(super) async fn run(
        &self,
        stages: &[Stage],
        run: &mut Run<'_>,
        hints: &[Hint],
    ) -> Result<Option<Vec<RecordBatch>>> {
        let mut conditions = hints.iter().map(|hint| hint.build_condition(&self.schema)).collect::<Result<Vec<_>>>()?;
        if let Some(filter) = &self.filter {
            conditions.extend(filter.bind(run.parameters)?);
        }
        if self.is_filtered && !hints.is_empty() {
            filter::put_cheap_first(&mut conditions);
        }
        let applied = if self.is_filtered { conditions.len() } else { hints.len() };
        let top = find_top(stages, run.parameters)?;
        let (before, after) = stages.split_at(top.map_or(0, |(sort, ..)| sort));
        let mut order = top.map(|(_, column, first)| (column, first));
        let wanted = count_wanted_rows(stages, run.parameters)?.unwrap_or(usize::MAX);
        loop {
            let Some(DirectRows { mut batches, is_complete, is_sorted, .. }) =
                self.read(&conditions, order, run).await?
            else {
                return Ok(None);
            };
            if applied > 0 {
                batches = run.map(batches, wanted, |batch| filter::apply(&conditions[..applied], batch)).await?;
            }
            batches = run_stages(before, batches, self.is_filtered, run).await?;
            match (&mut order, top) {
                (Some((_, first)), Some((.., needed))) if !is_complete && count_rows(&batches) < needed.count => {
                    first.count = first.count.saturating_mul(GROWTH);
                }
                (_, Some((.., needed))) if is_sorted && cannot_fail(&after[0]) => {
                    let batches = slice_rows(batches, 0, Some(needed.count));
                    return run_stages(&after[1..], batches, self.is_filtered, run).await.map(Some);
                }
                _ => return run_stages(after, batches, self.is_filtered, run).await.map(Some),
            }
        }
    }

    async fn read(
        &self,
        conditions: &[Expression],
        order: Option<(usize, FirstRows)>,
        run: &mut Run<'_>,
    ) -> Result<Option<DirectRows>> {
        run.scans += 1;
        let Some(snapshot) = run.ctx.snapshot.tables.get(&self.table).filter(|_| run.scans <= SCANS_MAX) else {
            return resources_err!("not a small query");
        };
        let scan = DirectScan {
            snapshot,
            options: run.ctx.database.table_options(),
            projection: &self.projection,
            schema: &self.schema,
            conditions,
            rows_max: SMALL_ROWS.saturating_sub(run.read_rows).min(VALUES_MAX / self.projection.len().max(1)),
        };
        let Some(mut rows) = scan.search(order).await? else { return Ok(None) };
        rows.batches.retain(|batch| batch.num_rows() > 0);
        run.read_rows += count_rows(&rows.batches);
        match rows.is_from_index && self.is_protected {
            true => run.has_unmetered_rows = true,
            false => run.read_bytes += rows.batches.iter().map(estimate_batch_bytes).sum::<u64>(),
        }
        run.reserve(rows.batches.iter().flat_map(RecordBatch::columns).map(|column| copied_bytes(column)).sum())?;
        Ok(Some(rows))
    }
}

/// Whether a sort may be skipped without hiding an error of one of its later keys.
fn cannot_fail(sort: &Stage) -> bool {
    matches!(sort, Stage::Sort { order, .. } if order.iter().skip(1).all(|key| key.expr.is::<Column>()))
}

/// If the stages want only the first rows by a scanned column: the position of their sort, that column, and which rows.
fn find_top(stages: &[Stage], parameters: &[ScalarValue]) -> Result<Option<(usize, usize, FirstRows)>> {
    let mut others =
        stages.iter().enumerate().filter(|(_, stage)| !matches!(stage, Stage::Filter(_) | Stage::Project(..)));
    let Some((sort, Stage::Sort { order, fetch })) = others.next() else { return Ok(None) };
    let key = order.first();
    // An index orders floats as this function does.
    let sorted = match key.expr.downcast_ref::<ScalarFunctionExpr>() {
        Some(call) if call.name() == ONE_ZERO && call.return_type().is_floating() => &call.args()[0],
        _ => &key.expr,
    };
    let column = sorted.downcast_ref::<Column>().and_then(|key| trace_column(&stages[..sort], key.index()));
    let count = fetch.or(count_wanted_rows(&stages[sort + 1..], parameters)?);
    let (descending, nulls_first) = (key.options.descending, key.options.nulls_first);
    Ok(column.zip(count).map(|(column, count)| (sort, column, FirstRows { count, descending, nulls_first })))
}
