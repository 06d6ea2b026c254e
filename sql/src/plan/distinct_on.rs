//! Subqueries under DISTINCT ON move into a projection below it, where they can be joined or run; and a key that is a number
//! becomes that column.

use std::sync::Arc;

use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, Result, ScalarValue};
use datafusion::logical_expr::{Distinct, DistinctOn, Expr, LogicalPlan, Projection};

use super::dependent::has_subquery;

/// Rewrites a plan fresh from the planner.
pub(super) fn projected(plan: LogicalPlan) -> Result<LogicalPlan> {
    plan.transform_up_with_subqueries(|node| match node {
        LogicalPlan::Distinct(Distinct::On(mut on)) => {
            let changed = by_numbers(&mut on) | move_below(&mut on)?;
            Ok(Transformed::new_transformed(LogicalPlan::Distinct(Distinct::On(on)), changed))
        }
        other => Ok(Transformed::no(other)),
    })
    .map(|t| t.data)
}

/// Other integers than the numbers of columns have been cast.
fn by_numbers(on: &mut DistinctOn) -> bool {
    let mut changed = false;
    for key in &mut on.on_expr {
        if let Expr::Literal(ScalarValue::Int64(Some(number)), _) = key
            && let Some(column) = usize::try_from(*number - 1).ok().and_then(|n| on.select_expr.get(n))
        {
            *key = column.clone().unalias();
            changed = true;
        }
    }
    changed
}

fn move_below(on: &mut DistinctOn) -> Result<bool> {
    let name = |n: usize| format!("__distinct_{n}");
    let mut moved: Vec<Expr> = Vec::new();
    let keys = on.on_expr.iter_mut().chain(on.sort_expr.iter_mut().flatten().map(|sort| &mut sort.expr));
    for (n, expr) in on.select_expr.iter_mut().chain(keys).enumerate() {
        if !has_subquery(expr)? {
            continue;
        }
        let value = std::mem::take(expr).unalias();
        let at = moved.iter().position(|known| *known == value).unwrap_or_else(|| {
            moved.push(value);
            moved.len() - 1
        });
        let column = Expr::Column(Column::from_name(name(at)));
        *expr = match on.schema.fields().get(n) {
            Some(field) => column.alias(field.name()),
            None => column,
        };
    }
    if moved.is_empty() {
        return Ok(false);
    }
    let columns = on.input.schema().columns().into_iter().map(Expr::Column);
    let all = columns.chain(moved.into_iter().enumerate().map(|(n, value)| value.alias(name(n))));
    on.input = Arc::new(LogicalPlan::Projection(Projection::try_new(all.collect(), on.input.clone())?));
    Ok(true)
}
