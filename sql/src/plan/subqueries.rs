//! The select lists of subqueries, as DataFusion must have them.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNode, TreeNodeRecursion};
use datafusion::logical_expr::expr::InSubquery;
use datafusion::logical_expr::{Expr, FetchType, LogicalPlan, Projection, SkipType, Subquery, ident, lit};

use super::columns::hide;
use super::dependent::{aggregates, has_namesakes, has_subquery};
use super::kernel::Kernel;
use super::pass::over_expressions;

/// The node with the subqueries of its expressions so.
pub(super) fn plain(node: LogicalPlan) -> Result<LogicalPlan> {
    let stop =
        |expr: &Expr| Ok(if has_subquery(expr)? { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue });
    if node.apply_expressions(stop)? != TreeNodeRecursion::Stop {
        return Ok(node);
    }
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
        super::outer::told(expr).map(Transformed::yes)
    };
    over_expressions(node, |expr, _| expr.transform_up(plain)).data()
}

/// EXISTS computes no columns, and needs neither an order nor a limit: without them it is more often a join.
fn any_row(plan: &Arc<LogicalPlan>) -> Result<Arc<LogicalPlan>> {
    match plan.as_ref() {
        LogicalPlan::Projection(projection) if !projection.expr.iter().any(Expr::is_volatile) => {
            any_row(&projection.input)
        }
        LogicalPlan::Sort(sort) if sort.fetch.is_none() => any_row(&sort.input),
        LogicalPlan::Limit(limit)
            if matches!(
                (limit.get_skip_type()?, limit.get_fetch_type()?),
                (SkipType::Literal(0), FetchType::Literal(Some(1..)))
            ) && !super::outer::free(plan)?.is_empty() =>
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

/// A scalar subquery whose types have been coerced: without a row it is NULL, whatever its column says.
pub(super) fn nullable(scalar: Subquery) -> Expr {
    let field = scalar.subquery.schema().field(0).as_ref().clone();
    match field.is_nullable() && picks(&scalar.subquery) || aggregates(&scalar.subquery) {
        true => Expr::ScalarSubquery(scalar),
        false => Kernel::same(Arc::new(field.with_nullable(true)), Expr::ScalarSubquery(scalar)),
    }
}

/// Whether it only picks rows and columns of a table: of anything else the optimiser may find out that it is never NULL.
fn picks(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Projection(node) => node.expr.iter().all(|e| e.try_as_col().is_some()) && picks(&node.input),
        LogicalPlan::Filter(_) | LogicalPlan::Sort(_) | LogicalPlan::Limit(_) | LogicalPlan::SubqueryAlias(_) => {
            plan.inputs().into_iter().all(picks)
        }
        other => matches!(other, LogicalPlan::TableScan(_)),
    }
}

fn projected(expr: Expr, input: &Arc<LogicalPlan>) -> Result<Arc<LogicalPlan>> {
    Ok(Arc::new(LogicalPlan::Projection(Projection::try_new(vec![expr.alias(hide("value", 0))], input.clone())?)))
}
