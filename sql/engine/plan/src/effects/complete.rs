//! The rewrites that follow the optimizer: subqueries wait for their conditions, and effects stop with a LIMIT.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TransformedResult};
use datafusion::logical_expr::utils::{conjunction, split_conjunction_owned};
use datafusion::logical_expr::{Expr, FetchType, Filter, Limit, LogicalPlan, LogicalPlanBuilder, SkipType};
use sightline_passes::fallible::may_fail;
use sightline_passes::walk::{Walk, WalkNested};

use super::node::{Evaluate, Task, split_projection};
use super::operands::compute_below;
use super::{expr_awaits, has_expression};

pub(crate) fn complete_plan(plan: LogicalPlan) -> Result<LogicalPlan> {
    let completed = plan.transform_up_nested(|node| match node {
        LogicalPlan::Projection(list) if list.expr.iter().any(expr_awaits) => {
            Ok(Transformed::yes(LogicalPlan::Projection(split_projection(list, expr_awaits)?)))
        }
        LogicalPlan::Filter(filter) if expr_awaits(&filter.predicate) => split_filter(filter).map(Transformed::yes),
        LogicalPlan::Aggregate(_) | LogicalPlan::Window(_) | LogicalPlan::Sort(_)
            if has_expression(&node, expr_awaits)? =>
        {
            compute_below(&node, expr_awaits).map(Transformed::yes)
        }
        LogicalPlan::Limit(limit) if reads_effects(&limit.input) => stop_at_limit(limit).map(Transformed::yes),
        other => Ok(Transformed::no(other)),
    });
    completed.data()
}

/// Leaves the conditions that need no guard by a subquery in an ordinary filter, which a scan can take over.
fn split_filter(filter: Filter) -> Result<LogicalPlan> {
    let (mut early, mut late) = (Vec::new(), Vec::new());
    for condition in split_conjunction_owned(filter.predicate) {
        let is_late = expr_awaits(&condition) || !late.is_empty() && may_fail(&condition, filter.input.schema());
        if is_late { &mut late } else { &mut early }.push(condition);
    }
    let input = match conjunction(early) {
        Some(early) => Arc::new(LogicalPlan::Filter(Filter::try_new(early, filter.input)?)),
        None => filter.input,
    };
    Ok(Evaluate::new(Task::Filter, late, input)?.into_plan())
}

/// The input of a node that handles each row by itself.
fn find_streamed_input(node: &LogicalPlan) -> Option<&LogicalPlan> {
    let is_streamed =
        matches!(node, LogicalPlan::Projection(_) | LogicalPlan::Filter(_) | LogicalPlan::SubqueryAlias(_));
    (is_streamed || Evaluate::of(node).is_some()).then(|| node.inputs()[0])
}

/// The nodes from this one down to the lowest that acts, if all of them handle each row by itself.
fn list_streamed_nodes(top: &LogicalPlan) -> Vec<&LogicalPlan> {
    let mut nodes = std::iter::successors(Some(top), |node| find_streamed_input(node)).collect::<Vec<_>>();
    let lowest = nodes.iter().rposition(|node| Evaluate::of(node).is_some_and(Evaluate::acts));
    nodes.truncate(lowest.map_or(0, |lowest| lowest + 1));
    nodes
}

fn reads_effects(plan: &LogicalPlan) -> bool {
    !list_streamed_nodes(plan).is_empty()
}

/// Keeps the nodes below a LIMIT from acting on rows that it no longer needs.
fn stop_at_limit(limit: Limit) -> Result<LogicalPlan> {
    let (SkipType::Literal(skip), FetchType::Literal(Some(fetch))) = (limit.get_skip_type()?, limit.get_fetch_type()?)
    else {
        return Ok(LogicalPlan::Limit(limit));
    };
    let keeps_rows = |node: &&LogicalPlan| match Evaluate::of(node) {
        Some(evaluate) => matches!(evaluate.task, Task::Append | Task::Fence),
        None => !matches!(node, LogicalPlan::Filter(_)),
    };
    let is_countable = list_streamed_nodes(&limit.input).iter().all(keeps_rows);
    LogicalPlan::Limit(limit)
        .map_children(|input| match is_countable {
            true => limit_input(input, skip.saturating_add(fetch)),
            false => make_stepwise(input),
        })
        .data()
}

fn limit_input(node: LogicalPlan, rows: usize) -> Result<Transformed<LogicalPlan>> {
    match reads_effects(&node) {
        true => node.map_children(|input| limit_input(input, rows)),
        false => {
            LogicalPlanBuilder::from(node).limit(0, Some(rows.min(i64::MAX as usize)))?.build().map(Transformed::yes)
        }
    }
}

/// DataFusion's filters collect whole batches, and its projections may be spread over threads that read ahead. So their work
/// moves into nodes that take one row at a time.
fn make_stepwise(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    if !reads_effects(&node) {
        return Ok(Transformed::no(node));
    }
    let is_computed: fn(&Expr) -> bool = |expr| !matches!(expr.clone().unalias(), Expr::Column(_));
    let mut evaluate = match node {
        LogicalPlan::Filter(filter) => {
            Evaluate::new(Task::Filter, split_conjunction_owned(filter.predicate), filter.input)?
        }
        LogicalPlan::Projection(ref list) if has_expression(&node, is_computed)? => {
            let split = LogicalPlan::Projection(split_projection(list.clone(), is_computed)?);
            return split.map_children(make_stepwise);
        }
        _ => match Evaluate::of(&node) {
            Some(evaluate) => evaluate.clone(),
            None => return node.map_children(make_stepwise),
        },
    };
    evaluate.is_stepwise = true;
    evaluate.input = Arc::new(make_stepwise(Arc::unwrap_or_clone(evaluate.input))?.data);
    Ok(Transformed::yes(evaluate.into_plan()))
}
