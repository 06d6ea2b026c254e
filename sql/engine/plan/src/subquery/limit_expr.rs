//! LIMIT and OFFSET that are no constants: DataFusion wants numbers, so they are computed before the query runs.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::logical_expr::{
    EmptyRelation, Expr, FetchType, Limit, LogicalPlan, LogicalPlanBuilder, SkipType, Sort,
};
use datafusion::scalar::ScalarValue;
use futures::future::BoxFuture;
use futures::{FutureExt, TryStreamExt};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_types::error::{Error, Result};

/// An optimised plan with their values.
///
/// # Errors
/// Those of computing them.
pub(crate) async fn computed(ctx: &Arc<QueryContext>, plan: LogicalPlan) -> Result<LogicalPlan> {
    let (mut counts, mut has_open_sort) = (Vec::new(), false);
    let looked = plan.apply_nested(|node| {
        if let LogicalPlan::Limit(limit) = node {
            has_open_sort |= limit.fetch.is_some() && ends_with_open_sort(&limit.input);
            counts.extend(node.expressions().into_iter().filter(|e| !matches!(e, Expr::Literal(..))));
        }
        Ok(TreeNodeRecursion::Continue)
    });
    looked.map_err(from_datafusion)?;
    if counts.is_empty() && !has_open_sort {
        return Ok(plan);
    }
    let mut values = Vec::with_capacity(counts.len());
    for count in &counts {
        values.push(value(ctx, count.clone()).await?);
    }
    let known = |count: Expr| {
        Ok(match counts.iter().position(|c| *c == count) {
            Some(n) => Transformed::yes(Expr::Literal(values[n].clone(), None)),
            None => Transformed::no(count),
        })
    };
    let done = plan.transform_down_nested(|node| match node {
        LogicalPlan::Limit(_) => node.map_expressions(known)?.transform_data(bound_sort),
        other => Ok(Transformed::no(other)),
    });
    Ok(done.map_err(from_datafusion)?.data)
}

/// Whether the rows come from a sort that has no limit of its own.
fn ends_with_open_sort(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Projection(projection) => ends_with_open_sort(&projection.input),
        LogicalPlan::SubqueryAlias(alias) => ends_with_open_sort(&alias.input),
        other => matches!(other, LogicalPlan::Sort(sort) if sort.fetch.is_none()),
    }
}

/// Gives the sort below a LIMIT that limit, which the optimizer could not while its value was unknown. DataFusion would drop
/// the sort in `SELECT sum(n) FROM (SELECT n FROM t ORDER BY n LIMIT $1) s`, since nothing above it asks for an order.
fn bound_sort(node: LogicalPlan) -> datafusion::common::Result<Transformed<LogicalPlan>> {
    let count_rows = |limit: &Limit| match (limit.get_skip_type(), limit.get_fetch_type()) {
        (Ok(SkipType::Literal(skip)), Ok(FetchType::Literal(Some(fetch)))) => skip.checked_add(fetch),
        _ => None,
    };
    let fetch = match &node {
        // A sort panics on a limit of 0.
        LogicalPlan::Limit(limit) if matches!(limit.get_fetch_type(), Ok(FetchType::Literal(Some(0)))) => {
            let empty = EmptyRelation { produce_one_row: false, schema: node.schema().clone() };
            return Ok(Transformed::yes(LogicalPlan::EmptyRelation(empty)));
        }
        LogicalPlan::Limit(limit) if ends_with_open_sort(&limit.input) => count_rows(limit),
        _ => None,
    };
    if fetch.is_none() {
        return Ok(Transformed::no(node));
    }
    let bounded = node.transform_down(|node| {
        Ok(match node {
            LogicalPlan::Sort(sort) => {
                Transformed::new(LogicalPlan::Sort(Sort { fetch, ..sort }), true, TreeNodeRecursion::Jump)
            }
            other => Transformed::no(other),
        })
    });
    Ok(Transformed::yes(bounded?.data))
}

fn value(ctx: &Arc<QueryContext>, count: Expr) -> BoxFuture<'_, Result<ScalarValue>> {
    async move {
        let plan = LogicalPlanBuilder::empty(true).project([count.alias("count")]).and_then(LogicalPlanBuilder::build);
        let plan = plan.map_err(from_datafusion)?;
        super::materialized_cte::pin_queries(&plan).map_err(from_datafusion)?;
        let rows = crate::execute::raw(ctx, plan).await?;
        let rows: Vec<_> = rows.try_collect().await.map_err(from_datafusion)?;
        let row = rows.iter().find(|batch| batch.num_rows() > 0).ok_or_else(|| Error::internal("no count"))?;
        ScalarValue::try_from_array(row.column(0), 0).map_err(from_datafusion)
    }
    .boxed()
}
