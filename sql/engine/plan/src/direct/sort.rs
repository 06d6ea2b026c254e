//! The sorts of a pipeline. Equal rows come in the same order as in the ordinary plan.

use arrow::array::{RecordBatch, UInt32Array};
use arrow::compute::take_record_batch;
use arrow::row::{RowConverter, SortField};
use datafusion::common::Result;
use datafusion::datasource::memory::MemorySourceConfig;
use datafusion::physical_expr::LexOrdering;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::{ExecutionPlan, common};
use sightline_functions::error::to_datafusion;
use sightline_passes::optimize::tie_order;
use sightline_scan::direct::split_batch;

use super::count_rows;
use super::run::{Run, count_used_bytes};
use crate::PlannerRuntime;
use crate::runtime::Parallelism;

/// So many rows are sorted in less time than it takes to start DataFusion's operator.
const FEW_ROWS: usize = 512;

pub(super) async fn sort(
    batches: Vec<RecordBatch>,
    order: &LexOrdering,
    fetch: Option<usize>,
    run: &mut Run<'_>,
) -> Result<Vec<RecordBatch>> {
    let Some(schema) = batches.first().map(RecordBatch::schema).filter(|_| fetch != Some(0)) else {
        return Ok(Vec::new());
    };
    let rows = count_rows(&batches);
    if fetch.is_none() || rows <= FEW_ROWS {
        // The keys, and the sorted copy.
        run.reserve(2 * batches.iter().map(count_used_bytes).sum::<usize>())?;
    }
    match fetch {
        None if rows <= tie_order::ROWS_MAX => {
            let Some(all) = run.concatenate(batches)? else { return Ok(Vec::new()) };
            return Ok(split_batch(&tie_order::in_order(&all, order)?));
        }
        Some(fetch) if rows <= FEW_ROWS => {
            if let Some(all) = run.concatenate(batches.clone())?
                && let Some(first) = select_first(&all, order, fetch)?
            {
                return Ok(vec![first]);
            }
        }
        _ => {}
    }
    let runtime = PlannerRuntime::of(&run.ctx.database);
    let state = runtime.ready(&run.ctx.settings, Parallelism::Serial);
    let task = state.task(&run.ctx.memory, runtime.runtime()).map_err(to_datafusion)?;
    let input = MemorySourceConfig::try_new_exec(&[batches], schema, None)?;
    common::collect(SortExec::new(order.clone(), input).with_fetch(fetch).execute(0, task)?).await
}

/// The first rows in order; none if ties leave their choice or their order open.
fn select_first(batch: &RecordBatch, order: &LexOrdering, count: usize) -> Result<Option<RecordBatch>> {
    let (mut fields, mut columns) = (Vec::new(), Vec::new());
    for key in order.iter() {
        let column = key.evaluate_to_sort_column(batch)?.values;
        fields.push(SortField::new_with_options(column.data_type().clone(), key.options));
        columns.push(column);
    }
    let keys = RowConverter::new(fields)?.convert_columns(&columns)?;
    let mut sorted = keys.iter().zip(0_u32..).collect::<Vec<_>>();
    sorted.sort_unstable();
    if sorted.windows(2).take(count).any(|pair| pair[0].0 == pair[1].0) {
        return Ok(None);
    }
    let rows = UInt32Array::from_iter_values(sorted.iter().take(count).map(|(_, row)| *row));
    Ok(Some(take_record_batch(batch, &rows)?))
}
