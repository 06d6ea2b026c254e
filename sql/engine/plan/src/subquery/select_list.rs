//! The select lists of subqueries, as DataFusion must have them.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TransformedResult};
use datafusion::logical_expr::expr::InSubquery;
use datafusion::logical_expr::{Expr, FetchType, LogicalPlan, Projection, SkipType, ident, lit};
use sightline_passes::traverse::over_expressions;
use sightline_passes::walk::Walk;
use sightline_syntax::column_names::hide;

use super::correlated::has_namesakes;

/// The node with the subqueries of its expressions so.
pub(super) fn plain(node: LogicalPlan) -> Result<LogicalPlan> {
    let plain = |mut expr: Expr| {
        match &mut expr {
            Expr::Exists(exists) => exists.subquery.subquery = any_row(&exists.subquery.subquery)?,
            Expr::ScalarSubquery(subquery) | Expr::InSubquery(InSubquery { subquery, .. })
                if let LogicalPlan::Projection(list) = subquery.subquery.as_ref()
                    && let [item] = &list.expr[..]
                    && has_namesakes(&subquery.subquery) =>
            {
                subquery.subquery = unnamed(&projected(item.clone().unalias(), &list.input)?)?;
            }
            Expr::InSubquery(found) => found.subquery.subquery = unnamed(&found.subquery.subquery)?,
            _ => return Ok(Transformed::no(expr)),
        }
        sightline_passes::lower::outer_references::told(expr).map(Transformed::yes)
    };
    over_expressions(node, |expr, _| expr.transform_up(plain)).data()
}

/// EXISTS computes no columns, and needs neither an order nor a limit: without them it is more often a join.
fn any_row(plan: &Arc<LogicalPlan>) -> Result<Arc<LogicalPlan>> {
    match plan.as_ref() {
        LogicalPlan::Projection(projection) => any_row(&projection.input),
        LogicalPlan::Sort(sort) if sort.fetch.is_none() => any_row(&sort.input),
        LogicalPlan::Limit(limit)
            if matches!(
                (limit.get_skip_type()?, limit.get_fetch_type()?),
                (SkipType::Literal(0), FetchType::Literal(Some(1..)))
            ) && !sightline_passes::lower::outer_references::free(plan)?.is_empty() =>
        {
            any_row(&limit.input)
        }
        _ => projected(lit(true), plan),
    }
}

/// The join gets the columns that it compares beside this one, which must not be called as one of them.
fn unnamed(plan: &Arc<LogicalPlan>) -> Result<Arc<LogicalPlan>> {
    match plan.as_ref() {
        LogicalPlan::Projection(Projection { expr, input, .. }) if matches!(expr[..], [Expr::Alias(_)]) => {
            // Passes before have put keys on top of the select list.
            let below = unnamed(input)?;
            let renamed = expr[0].clone().unalias().transform_up(|e| match e {
                Expr::Column(_) if !Arc::ptr_eq(&below, input) => Ok(Transformed::yes(ident(hide("value", 0)))),
                other => Ok(Transformed::no(other)),
            });
            projected(renamed.data()?, &below)
        }
        _ => Ok(plan.clone()),
    }
}

fn projected(expr: Expr, input: &Arc<LogicalPlan>) -> Result<Arc<LogicalPlan>> {
    Ok(Arc::new(LogicalPlan::Projection(Projection::try_new(vec![expr.alias(hide("value", 0))], input.clone())?)))
}
