//! DISTINCT ON gets its keys: those that `rewrite` has put into ORDER BY, and columns for numbers. Subqueries under it
//! move into a projection below, where they can be joined or run; so does what is volatile, of which a key must see what is shown.

use std::sync::Arc;

use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, Result, ScalarValue};
use datafusion::logical_expr::{Distinct, DistinctOn, Expr, LogicalPlan, Projection};

use crate::inspect::has_subquery;
use crate::walk::WalkNested;

/// What the constant begins with that stands for the keys, and in front of them in ORDER BY. How many they are follows.
pub const KEYS: &str = "\u{1}keys ";

/// Rewrites a plan fresh from the planner.
pub fn project_distinct_on(plan: LogicalPlan) -> Result<LogicalPlan> {
    plan.transform_up_nested(|node| match node {
        LogicalPlan::Distinct(Distinct::On(mut on)) => {
            let changed = (from_order(&mut on) || by_numbers(&mut on)) | move_below(&mut on)?;
            Ok(Transformed::new_transformed(LogicalPlan::Distinct(Distinct::On(on)), changed))
        }
        other => Ok(Transformed::no(other)),
    })
    .map(|t| t.data)
}

/// Takes the keys out of ORDER BY, unless that has been done. Returns whether it did.
pub(super) fn from_order(on: &mut DistinctOn) -> bool {
    let mark = on.on_expr.first().and_then(Expr::as_literal).and_then(|value| value.try_as_str().flatten());
    let count = mark.and_then(|mark| mark.strip_prefix(KEYS)?.parse::<usize>().ok());
    let Some((count, order)) =
        count.zip(on.sort_expr.as_mut()).filter(|(count, order)| (1..order.len()).contains(count))
    else {
        return false;
    };
    order.remove(0);
    on.on_expr = order[..count].iter().map(|key| key.expr.clone()).collect();
    true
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
        if !has_subquery(expr)? && !expr.is_volatile() {
            continue;
        }
        let value = std::mem::take(expr).unalias();
        let is_key = n >= on.schema.fields().len();
        let at = moved.iter().position(|known| *known == value).filter(|_| is_key || !value.is_volatile());
        let at = at.unwrap_or_else(|| {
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
