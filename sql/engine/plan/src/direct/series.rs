//! The sets of a pipeline that come from a function in FROM, such as `generate_series` or `unnest`.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Int64Array, RecordBatch};
use arrow::datatypes::SchemaRef;
use datafusion::common::{DFSchema, Result, not_impl_err, resources_err};
use datafusion::datasource::source_as_provider;
use datafusion::execution::context::ExecutionProps;
use datafusion::functions_table::generate_series::{GenerateSeriesTable, GenericSeriesState};
use datafusion::logical_expr::{Expr, LogicalPlan, TableScan, Unnest};
use sightline_scan::direct::split_batch;
use sightline_storage::column_cache::CHUNK_ROWS;

use super::parameters::Parameterized;
use super::run::{Run, count_used_bytes};
use super::{build_batch, build_unit_batch, evaluate};
use crate::runtime::SMALL_ROWS;

#[derive(Debug)]
pub(super) struct Series {
    items: Items,
    /// One column, or none.
    schema: SchemaRef,
}

#[derive(Debug)]
enum Items {
    Integers(Integers),
    /// The items of a constant array.
    List(Parameterized),
}

/// A `generate_series` between integer literals.
#[derive(Debug)]
pub(crate) struct Integers {
    start: i64,
    step: i64,
    count: usize,
}

impl Integers {
    /// The series that a scan reads, if it is a short one.
    pub(crate) fn of(scan: &TableScan) -> Option<Integers> {
        let provider = source_as_provider(&scan.source).ok()?;
        let generator = provider.downcast_ref::<GenerateSeriesTable>()?.as_generator(CHUNK_ROWS).ok()?;
        let generator = generator.read();
        let series = generator.as_any().downcast_ref::<GenericSeriesState<i64>>().filter(|s| s.include_end())?;
        let (start, step) = (*series.start(), *series.step());
        let steps = usize::try_from(series.end().checked_sub(start)?.checked_div(step)?).ok()?;
        let is_forward = (*series.end() >= start) == (step > 0);
        (is_forward && steps < SMALL_ROWS).then_some(Integers { start, step, count: steps + 1 })
    }
}

/// The array that a node unnests, if it depends on no row.
pub(crate) fn find_constant_list(unnest: &Unnest) -> Option<&Expr> {
    let LogicalPlan::Projection(projection) = unnest.input.as_ref() else { return None };
    let is_unit = matches!(projection.input.as_ref(), LogicalPlan::EmptyRelation(empty) if empty.produce_one_row);
    match (&projection.expr[..], &unnest.list_type_columns[..]) {
        ([list], [(_, column)]) if is_unit && column.depth == 1 && unnest.struct_type_columns.is_empty() => Some(list),
        _ => None,
    }
}

impl Series {
    pub(super) fn compile(node: &LogicalPlan, schema: SchemaRef, props: &ExecutionProps) -> Result<Series> {
        let items = match node {
            LogicalPlan::TableScan(scan) if let Some(integers) = Integers::of(scan) => Items::Integers(integers),
            LogicalPlan::Unnest(unnest) if let Some(list) = find_constant_list(unnest) => {
                Items::List(Parameterized::compile([list], &DFSchema::empty(), props)?)
            }
            _ => return not_impl_err!("a set of another kind"),
        };
        Ok(Series { items, schema })
    }

    pub(super) fn run(&self, run: &mut Run<'_>) -> Result<Vec<RecordBatch>> {
        let items: ArrayRef = match &self.items {
            Items::Integers(Integers { start, step, count }) => {
                Arc::new(Int64Array::from_iter_values((0..*count).map(|n| start + step * n as i64)))
            }
            Items::List(list) => {
                let lists = evaluate(&list.bind(run.parameters)?, &build_unit_batch()?)?;
                // Whether these give a row depends on the options of the node.
                match lists[0].as_list_opt::<i32>().filter(|list| list.is_valid(0) && list.value_length(0) > 0) {
                    Some(list) => list.value(0),
                    None => return not_impl_err!("an array without items"),
                }
            }
        };
        let rows = items.len();
        run.read_rows += rows;
        if rows >= SMALL_ROWS {
            return resources_err!("not a small query");
        }
        let batch = build_batch(&self.schema, vec![items; self.schema.fields().len()], rows)?;
        run.reserve(count_used_bytes(&batch))?;
        Ok(split_batch(&batch))
    }
}
