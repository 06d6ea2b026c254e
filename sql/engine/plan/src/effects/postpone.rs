//! Moves the items of a select list that act above the nodes that PostgreSQL runs before them: ORDER BY, DISTINCT ON and
//! set-returning functions.

use std::collections::HashSet;
use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TransformedResult};
use datafusion::common::{Column, DFSchema, Result};
use datafusion::logical_expr::builder::unnest_with_options;
use datafusion::logical_expr::{Distinct, DistinctOn, Expr, LogicalPlan, Projection, Sort, Unnest, ident};
use sightline_passes::lower::set_operations::WITH_TIES;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_syntax::column_names::hide;

use super::expr_acts;

/// Handles the nodes that later passes turn into others. A plain ORDER BY waits for [`postpone_past_sort`].
pub(crate) fn postpone_effects(plan: LogicalPlan) -> Result<LogicalPlan> {
    let has_ties = |fetch: &Expr| matches!(fetch, Expr::ScalarFunction(call) if call.name() == WITH_TIES);
    let postponed = plan.transform_up_nested(|node| {
        let moved = match &node {
            LogicalPlan::Limit(limit) if limit.fetch.as_deref().is_some_and(has_ties) => {
                return node.map_children(postpone_past_next_sort);
            }
            LogicalPlan::Distinct(Distinct::On(distinct)) => move_above_distinct(distinct)?,
            LogicalPlan::Unnest(unnest) => move_above_unnest(unnest)?,
            _ => None,
        };
        Ok(moved.map_or(Transformed::no(node), Transformed::yes))
    });
    postponed.data()
}

fn postpone_past_next_sort(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    match node {
        LogicalPlan::Projection(_) => node.map_children(postpone_past_next_sort),
        _ => postpone_past_sort(node),
    }
}

pub(super) fn postpone_past_sort(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let LogicalPlan::Sort(sort) = &node else { return Ok(Transformed::no(node)) };
    let keys = sort.expr.iter().flat_map(|key| key.expr.column_refs()).collect::<HashSet<_>>();
    let sort_rows = |input| Ok(LogicalPlan::Sort(Sort { input: Arc::new(input), ..sort.clone() }));
    Ok(move_above(&sort.input, &|column| keys.contains(column), &sort_rows)?
        .map_or(Transformed::no(node), Transformed::yes))
}

fn move_above_unnest(unnest: &Unnest) -> Result<Option<LogicalPlan>> {
    // A struct becomes several columns.
    if unnest.schema.fields().len() != unnest.input.schema().fields().len() {
        return Ok(None);
    }
    let expand = |input| unnest_with_options(input, unnest.exec_columns.clone(), unnest.options.clone());
    move_above(&unnest.input, &|column| unnest.exec_columns.iter().any(|list| list.name == column.name), &expand)
}

fn move_above_distinct(distinct: &DistinctOn) -> Result<Option<LogicalPlan>> {
    let Some(order) = distinct.sort_expr.as_ref().filter(|_| distinct.select_expr.iter().any(expr_acts)) else {
        return Ok(None);
    };
    let is_key = |item: &Expr, _: &Column| {
        let value = item.clone().unalias();
        distinct.on_expr.iter().chain(order.iter().map(|key| &key.expr)).any(|key| key.clone().unalias() == value)
    };
    let Some(items) = split_items(&distinct.select_expr, &distinct.schema, &is_key)? else { return Ok(None) };
    let rows = DistinctOn::try_new(distinct.on_expr.clone(), items.below, Some(order.clone()), distinct.input.clone())?;
    project_late(items.late, LogicalPlan::Distinct(Distinct::On(rows))).map(Some)
}

/// Splits a select list around the node that `build` puts on top of it. None if nothing has to move.
fn move_above(
    list: &LogicalPlan,
    is_key: &dyn Fn(&Column) -> bool,
    build: &dyn Fn(LogicalPlan) -> Result<LogicalPlan>,
) -> Result<Option<LogicalPlan>> {
    let LogicalPlan::Projection(list) = list else { return Ok(None) };
    let Some(items) = split_items(&list.expr, &list.schema, &|_, column| is_key(column))? else { return Ok(None) };
    let below = LogicalPlan::Projection(Projection::try_new(items.below, list.input.clone())?);
    project_late(items.late, build(below)?).map(Some)
}

struct Items {
    /// The items that stay, followed by the columns that the others read.
    below: Vec<Expr>,
    /// For each item, the expression that computes it later. None if it stays.
    late: Vec<Option<Expr>>,
}

fn split_items(items: &[Expr], schema: &DFSchema, is_key: &dyn Fn(&Expr, &Column) -> bool) -> Result<Option<Items>> {
    if !items.iter().any(expr_acts) {
        return Ok(None);
    }
    let (mut below, mut arguments, mut late) = (Vec::new(), Vec::new(), Vec::new());
    for (item, column) in items.iter().zip(schema.columns()) {
        if is_key(item, &column) || !expr_acts(item) {
            below.push(item.clone());
            late.push(None);
            continue;
        }
        let moved = item.clone().transform_up(|part| {
            let Expr::Column(_) = part else { return Ok(Transformed::no(part)) };
            // The width keeps the names apart from those of a list that has been split before.
            let name = hide(&format!("argument {}", items.len()), arguments.len());
            arguments.push(part.alias(&name));
            Ok(Transformed::yes(ident(name)))
        });
        late.push(Some(moved?.data.alias_qualified(column.relation, column.name)));
    }
    below.extend(arguments);
    Ok(late.iter().any(Option::is_some).then_some(Items { below, late }))
}

/// The items in their old order. Those that have stayed are the first columns of the input.
fn project_late(late: Vec<Option<Expr>>, input: LogicalPlan) -> Result<LogicalPlan> {
    let mut stayed = input.schema().columns().into_iter().map(Expr::Column);
    let items = late.into_iter().filter_map(|item| item.or_else(|| stayed.next())).collect();
    Projection::try_new(items, Arc::new(input)).map(LogicalPlan::Projection)
}
