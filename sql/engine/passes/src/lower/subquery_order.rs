//! `SELECT json_agg(s) FROM (SELECT … ORDER BY y) s` takes the rows in the order of the subquery, as in PostgreSQL, whose
//! manual promises it (<https://www.postgresql.org/docs/15/functions-aggregate.html>). DataFusion's aggregates take rows as
//! they come, and then nobody asks for the sort any more: so they get its keys as an ORDER BY of their own.
//!
//! And a sort gets the columns that only the subqueries among its keys name.

use std::sync::Arc;

use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, Result};
use datafusion::logical_expr::{
    Aggregate, Distinct, DistinctOn, Expr, LogicalPlan, LogicalPlanBuilder, Projection, Sort, SortExpr,
};

use crate::datatype::enums::bare;
use crate::inspect::named_by;
use crate::traverse::over_expressions;
use crate::walk::{Walk, WalkNested};

/// Aggregates whose answer hangs on the order of their rows.
const SENSITIVE: [&str; 2] = ["array_agg", "string_agg"];

/// How the columns that carry a key up are called; no user can write it.
const KEY: &str = "\u{1}order";

/// The plan with the order of subqueries in such aggregates.
pub fn inherit_subquery_order(plan: LogicalPlan) -> Result<LogicalPlan> {
    plan.transform_up_nested(|node| match node {
        LogicalPlan::Aggregate(aggregate) if aggregate.aggr_expr.iter().any(hangs_on_order) => ordered(aggregate),
        LogicalPlan::Sort(sort) => with_named_columns(sort),
        other => Ok(Transformed::no(other)),
    })
    .map(|t| t.data)
}

/// The planner hands on to a sort the columns of its keys that the select list lacks, but does not look into subqueries.
fn with_named_columns(mut sort: Sort) -> Result<Transformed<LogicalPlan>> {
    let LogicalPlan::Projection(list) = sort.input.as_ref() else {
        return Ok(Transformed::no(LogicalPlan::Sort(sort)));
    };
    let mut lacking = Vec::new();
    for key in &sort.expr {
        for column in named_by(&key.expr)? {
            if !list.schema.has_column(&column) && list.input.schema().has_column(&column) && !lacking.contains(&column)
            {
                lacking.push(column);
            }
        }
    }
    if lacking.is_empty() {
        return Ok(Transformed::no(LogicalPlan::Sort(sort)));
    }
    let shown = list.schema.columns().into_iter().map(Expr::Column).collect();
    let all = list.expr.iter().cloned().chain(lacking.into_iter().map(Expr::Column)).collect();
    sort.input = Arc::new(LogicalPlan::Projection(Projection::try_new(all, list.input.clone())?));
    Ok(Transformed::yes(LogicalPlan::Projection(Projection::try_new(shown, Arc::new(LogicalPlan::Sort(sort)))?)))
}

fn hangs_on_order(expr: &Expr) -> bool {
    expr.exists(|e| Ok(is_sensitive(e))).is_ok_and(|found| found)
}

fn is_sensitive(expr: &Expr) -> bool {
    let Expr::AggregateFunction(call) = expr else { return false };
    call.params.order_by.is_empty() && !call.params.distinct && SENSITIVE.contains(&bare(&call.func).name())
}

fn ordered(mut aggregate: Aggregate) -> Result<Transformed<LogicalPlan>> {
    let Some((input, keys)) = carried(&aggregate.input)? else {
        return Ok(Transformed::no(LogicalPlan::Aggregate(aggregate)));
    };
    aggregate.input = Arc::new(input);
    over_expressions(LogicalPlan::Aggregate(aggregate), |expr, _| {
        expr.transform_up(|e| match e {
            Expr::AggregateFunction(mut call) if is_sensitive(&Expr::AggregateFunction(call.clone())) => {
                call.params.order_by.clone_from(&keys);
                Ok(Transformed::yes(Expr::AggregateFunction(call)))
            }
            other => Ok(Transformed::no(other)),
        })
    })?
    .map_data(LogicalPlan::recompute_schema)
}

/// The plan with the keys of the sort below it as its last columns, if its rows come in that order.
pub fn carried(plan: &LogicalPlan) -> Result<Option<(LogicalPlan, Vec<SortExpr>)>> {
    Ok(match plan {
        LogicalPlan::Sort(sort) if !sort.expr.iter().any(|key| key.expr.is_volatile()) => {
            let own = plan.schema().columns().into_iter().map(Expr::Column);
            let keys = sort.expr.iter().enumerate();
            let keys = keys.map(|(n, key)| key.expr.clone().alias(format!("{KEY} {n}")));
            let columns = own.chain(keys).collect();
            let with = LogicalPlan::Projection(Projection::try_new(columns, Arc::new(plan.clone()))?);
            let key = |(n, key): (usize, &SortExpr)| {
                let column = Expr::Column(Column::from_name(format!("{KEY} {n}")));
                SortExpr::new(column, key.asc, key.nulls_first)
            };
            let keys = sort.expr.iter().enumerate().map(key).collect();
            Some((with, keys))
        }
        LogicalPlan::Distinct(Distinct::On(on)) if let Some(order) = &on.sort_expr => {
            let (name, order) = (|n: usize| format!("{KEY} {n}"), &order[..on.on_expr.len()]);
            let columns = order.iter().enumerate().map(|(n, key)| key.expr.clone().alias(name(n)));
            let columns = on.select_expr.iter().cloned().chain(columns).collect();
            let with = DistinctOn::try_new(on.on_expr.clone(), columns, on.sort_expr.clone(), on.input.clone())?;
            let keys = order.iter().enumerate().map(|(n, key)| key.with_expr(Expr::Column(Column::from_name(name(n)))));
            let keys = keys.collect::<Vec<_>>();
            // An aggregate only keeps a sort that there is.
            let input = Arc::new(LogicalPlan::Distinct(Distinct::On(with)));
            Some((LogicalPlan::Sort(Sort { expr: keys.clone(), input, fetch: None }), keys))
        }
        LogicalPlan::Projection(projection) => match carried(&projection.input)? {
            Some((input, keys)) => {
                let columns = projection.expr.iter().cloned().chain(keys.iter().map(|k| k.expr.clone())).collect();
                Some((LogicalPlan::Projection(Projection::try_new(columns, Arc::new(input))?), keys))
            }
            None => None,
        },
        LogicalPlan::SubqueryAlias(alias) => match carried(&alias.input)? {
            Some((input, keys)) => {
                let plan = LogicalPlanBuilder::from(input).alias(alias.alias.clone())?.build()?;
                let columns = plan.schema().columns();
                let own = columns.len() - keys.len();
                let key = |(n, key): (usize, SortExpr)| {
                    SortExpr::new(Expr::Column(columns[own + n].clone()), key.asc, key.nulls_first)
                };
                let keys = keys.into_iter().enumerate().map(key).collect();
                Some((plan, keys))
            }
            None => None,
        },
        LogicalPlan::Filter(_) | LogicalPlan::Limit(_) => match carried(plan.inputs()[0])? {
            Some((input, keys)) => Some((plan.with_new_exprs(plan.expressions(), vec![input])?, keys)),
            None => None,
        },
        _ => None,
    })
}
