//! Narrows the scan of a table with many parts to those that can hold its first rows in the order of a column.
//!
//! A scan is planned part by part, and the filter of `ORDER BY … LIMIT` skips parts only once it runs. But if the
//! manifest lists parts that have enough rows within some bound, no row beyond that bound is among the first. The scan
//! gets the bound as a filter, by which it leaves out whole blocks of parts. The operator above stays as it is.

use arrow::array::{ArrayRef, AsArray};
use arrow::compute::{SortOptions, cast};
use arrow::datatypes::{DataType, Int64Type};
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{Column, Result, ScalarValue};
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::{Expr, LogicalPlan, TableScan, lit};
use sightline_passes::walk::WalkNested;
use sightline_scan::table::Table;
use sightline_storage::catalog::ColumnDef;
use sightline_storage::parts::PartList;
use sightline_storage::table::PartMeta;

use crate::conditions::strip_aliases;
use crate::estimate::distribution::is_discrete;

/// What a node needs of its input: the first `count` rows by one column, and those that tie with them.
#[derive(Clone, Copy)]
struct FirstRows {
    position: usize,
    options: SortOptions,
    count: u64,
}

/// Whether [`add_bounds`] may change the node.
pub(crate) fn is_candidate(node: &LogicalPlan) -> bool {
    find_first_rows(node).and_then(|first| find_scan(node, first.position)).is_some()
}

pub(crate) fn add_bounds(plan: LogicalPlan) -> Result<LogicalPlan> {
    let add = |node: LogicalPlan| match derive_filter(&node) {
        Some(filter) => add_filter(node, &filter),
        None => Ok(Transformed::no(node)),
    };
    Ok(plan.transform_up_nested(add)?.data)
}

fn find_first_rows(node: &LogicalPlan) -> Option<FirstRows> {
    let (input, key, options, count) = match node {
        LogicalPlan::Sort(sort) => {
            let key = sort.expr.first()?;
            (&sort.input, &key.expr, SortOptions { descending: !key.asc, nulls_first: key.nulls_first }, sort.fetch?)
        }
        LogicalPlan::Aggregate(aggregate) if aggregate.group_expr.is_empty() => {
            let [expr] = &aggregate.aggr_expr[..] else { return None };
            let Expr::AggregateFunction(call) = strip_aliases(expr) else { return None };
            let (name @ ("min" | "max"), [key], None) = (call.func.name(), &call.params.args[..], &call.params.filter)
            else {
                return None;
            };
            (&aggregate.input, key, SortOptions { descending: name == "max", nulls_first: false }, 1)
        }
        _ => return None,
    };
    let position = input.schema().maybe_index_of_column(strip_aliases(key).try_as_col()?)?;
    Some(FirstRows { position, options, count: count as u64 })
}

/// The scan below `node` and its column, if all rows of a table with several blocks of parts reach the node.
fn find_scan(node: &LogicalPlan, position: usize) -> Option<(&TableScan, usize)> {
    let input = *node.inputs().first()?;
    match input {
        LogicalPlan::SubqueryAlias(_) => find_scan(input, position),
        LogicalPlan::Projection(list) => {
            let column = strip_aliases(&list.expr[position]).try_as_col()?;
            find_scan(input, list.input.schema().maybe_index_of_column(column)?)
        }
        LogicalPlan::TableScan(scan) if scan.filters.is_empty() && scan.fetch.is_none() => {
            let provider = source_as_provider(&scan.source).ok()?;
            // The bound would show a hidden value in EXPLAIN.
            let table = provider.downcast_ref::<Table>().filter(|table| !table.is_protected())?;
            (table.snapshot().parts.blocks().len() > 1).then_some((scan, position))
        }
        _ => None,
    }
}

fn derive_filter(node: &LogicalPlan) -> Option<Expr> {
    let first = find_first_rows(node)?;
    let (scan, position) = find_scan(node, first.position)?;
    let provider = source_as_provider(&scan.source).ok()?;
    let snapshot = provider.downcast_ref::<Table>()?.snapshot();
    let column = snapshot.def.column(scan.projected_schema.field(position).name());
    let column = column.filter(|column| is_discrete(&column.ty.arrow()))?;
    let bound = lit(find_bound(&snapshot.parts, column, first)?);
    let key = Expr::Column(Column::from_name(&column.name));
    let filter = if first.options.descending { key.clone().gt_eq(bound) } else { key.clone().lt_eq(bound) };
    Some(if first.options.nulls_first { filter.or(key.is_null()) } else { filter })
}

/// A value that at least `count` rows do not come after. Only the blocks that begin the order are looked into.
fn find_bound(parts: &PartList, column: &ColumnDef, first: FirstRows) -> Option<ScalarValue> {
    // The positions of the two ends in a pair of bounds, and a number that ascends in the order of the query.
    let (start, end) = if first.options.descending { (1, 0) } else { (0, 1) };
    let rank = |bounds: &ArrayRef, row: usize| {
        let number = cast(bounds, &DataType::Int64).ok()?.as_primitive::<Int64Type>().value(row);
        Some(if first.options.descending { !number } else { number })
    };
    let ranked =
        parts.blocks().iter().filter_map(|block| Some((rank(read_stats(block.summarize(), column)?.0, start)?, block)));
    let mut blocks = Vec::from_iter(ranked);
    blocks.sort_unstable_by_key(|(rank, _)| *rank);
    let (mut zones, mut listed_rows) = (Vec::new(), 0);
    for (_, block) in blocks {
        for part in block.parts() {
            let Some((bounds, nulls)) = read_stats(&part.meta, column) else { continue };
            // Which of its rows are deleted is not known, so none of the NULLs is taken to be.
            let rows = part.rows().saturating_sub(nulls);
            zones.push((rank(bounds, end)?, bounds, rows));
            listed_rows += rows;
        }
        if listed_rows >= first.count {
            break;
        }
    }
    zones.sort_unstable_by_key(|(rank, ..)| *rank);
    let mut counted_rows = 0;
    let (_, bounds, _) = zones.into_iter().find(|(.., rows)| {
        counted_rows += rows;
        counted_rows >= first.count
    })?;
    ScalarValue::try_from_array(bounds, end).ok()
}

/// The bounds and the number of NULLs, if the column is stored in its present type.
fn read_stats<'a>(part: &'a PartMeta, column: &ColumnDef) -> Option<(&'a ArrayRef, u64)> {
    let stats = part.columns.iter().find(|stats| stats.column == column.id)?;
    let bounds = stats.bounds.as_ref().filter(|bounds| *bounds.data_type() == column.ty.arrow())?;
    Some((bounds, stats.nulls))
}

/// Gives the filter to the scan that [`find_scan`] finds.
fn add_filter(node: LogicalPlan, filter: &Expr) -> Result<Transformed<LogicalPlan>> {
    let LogicalPlan::TableScan(scan) = node else { return node.map_children(|input| add_filter(input, filter)) };
    Ok(Transformed::yes(LogicalPlan::TableScan(TableScan { filters: vec![filter.clone()], ..scan })))
}
