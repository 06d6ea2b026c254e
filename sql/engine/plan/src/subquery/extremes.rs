//! Replaces an EXISTS that is correlated by one inequality with a comparison to the least or the greatest value.
//!
//! `x > ALL (SELECT …)` and its like arrive as two of these: whether the comparison holds for a row, and whether it is unknown.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TransformedResult};
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{
    Expr, ExprSchemable, LogicalPlan, LogicalPlanBuilder, Operator, binary_expr, exists, ident, scalar_subquery,
};
use sightline_functions::comparable::is_plain;
use sightline_passes::lower::outer_references::{free, told};
use sightline_passes::traverse::over_expressions;
use sightline_passes::walk::Walk;

use super::conditional::has_partial_operation;
use super::correlated::is_volatile;
use super::keyed_query::{filter_by, split_comparison};
use super::materialized_cte::pin_queries;
use crate::effects::plan_acts;

const EXTREME: &str = "__extreme";

pub(super) fn compare_with_extremes(node: LogicalPlan) -> Result<LogicalPlan> {
    let conditions = match &node {
        LogicalPlan::Filter(filter) => split_conjunction(&filter.predicate),
        _ => Vec::new(),
    };
    let joined = conditions.into_iter().filter_map(find_exists).collect::<Vec<_>>();
    let rewrite = |expr: Expr, around: &DFSchema| {
        expr.transform_up(|part| {
            let Expr::Exists(exists) = &part else { return Ok(Transformed::no(part)) };
            let plan = &exists.subquery.subquery;
            Ok(match replace_exists(plan, around, joined.iter().any(|other| Arc::ptr_eq(other, plan)))? {
                Some(found) if exists.negated => Transformed::yes(!found),
                Some(found) => Transformed::yes(found),
                None => Transformed::no(part),
            })
        })
    };
    over_expressions(node, rewrite).data()
}

/// The subquery of a condition that is only an EXISTS, or its negation.
fn find_exists(condition: &Expr) -> Option<Arc<LogicalPlan>> {
    match condition {
        Expr::Exists(exists) => Some(exists.subquery.subquery.clone()),
        Expr::Not(inner) => find_exists(inner),
        _ => None,
    }
}

/// `is_joined`: the EXISTS would become a join. It stays one, with a single row, since no direct plan has a scalar subquery.
fn replace_exists(plan: &LogicalPlan, around: &DFSchema, is_joined: bool) -> Result<Option<Expr>> {
    let LogicalPlan::Projection(list) = plan else { return Ok(None) };
    let LogicalPlan::Filter(filter) = list.input.as_ref() else { return Ok(None) };
    let (correlated, local): (Vec<_>, Vec<_>) =
        split_conjunction(&filter.predicate).into_iter().partition(|condition| condition.contains_outer());
    let (comparison, asks_unknown) = match correlated[..] {
        [Expr::IsNull(comparison)] => (comparison.as_ref(), true),
        [comparison] => (comparison, false),
        _ => return Ok(None),
    };
    let Some((inner, operator, outer)) = split_comparison(comparison)? else { return Ok(None) };
    // Whether the greatest value is compared, for each one that is.
    let ends: &[bool] = match operator {
        Operator::Lt | Operator::LtEq => &[false],
        Operator::Gt | Operator::GtEq => &[true],
        Operator::NotEq => &[false, true],
        _ => return Ok(None),
    };
    let field = inner.to_field(filter.input.schema())?.1;
    let is_sortable = !field.data_type().is_nested() && (field.data_type().is_floating() || is_plain(&field));
    let is_near = free(plan)?.iter().all(|(_, column)| around.has_column(column));
    // EXISTS may stop before a row that fails.
    if !is_sortable || !is_near || has_partial_operation(plan)? || is_volatile(plan)? || plan_acts(plan)? {
        return Ok(None);
    }
    let rows = LogicalPlanBuilder::from(filter_by(&filter.input, local)?);
    let keep_first = |value: Expr, is_descending: bool| {
        let order = ident(EXTREME).sort(!is_descending, false);
        rows.clone().project([value.alias(EXTREME)])?.sort([order])?.limit(0, Some(1))
    };
    let select_first = |value: Expr, is_descending: bool| -> Result<Expr> {
        Ok(scalar_subquery(Arc::new(keep_first(value, is_descending)?.build()?)))
    };
    if !free(rows.clone().project([inner.clone()])?.plan())?.is_empty() {
        return Ok(None);
    }
    pin_queries(plan)?;
    if is_joined
        && !asks_unknown
        && let [is_greatest] = *ends
    {
        let compared = binary_expr(ident(EXTREME), operator, outer.clone());
        let found = keep_first(inner.clone(), is_greatest)?.filter(compared)?.project(list.expr.clone())?;
        return told(exists(Arc::new(found.build()?))).map(Some);
    }
    let localize = |part: Expr| match part {
        Expr::OuterReferenceColumn(_, column) => Ok(Transformed::yes(Expr::Column(column))),
        other => Ok(Transformed::no(other)),
    };
    let outer = outer.clone().transform_up(localize).data()?;
    if asks_unknown {
        // NULL if there are no rows.
        let has_null = select_first(inner.clone().is_null(), true)?;
        return Ok(Some(has_null.clone().is_true().or(has_null.is_not_null().and(outer.is_null()))));
    }
    let compare =
        |is_greatest: &bool| Ok(binary_expr(select_first(inner.clone(), *is_greatest)?, operator, outer.clone()));
    let comparisons = ends.iter().map(compare).collect::<Result<Vec<_>>>()?;
    Ok(comparisons.into_iter().reduce(Expr::or).map(Expr::is_true))
}
