//! Takes the outer row out of a subquery's value: `(SELECT e.amount * rate …)` becomes a query for `rate`, and a product.

use std::sync::Arc;

use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, Result};
use datafusion::logical_expr::{Expr, LogicalPlan, Projection, ident, lit};
use sightline_passes::inspect::has_subquery;
use sightline_passes::walk::Walk;

pub(super) struct Formula {
    /// Computes the subquery's value from the outer row and the inputs.
    pub expr: Expr,
    /// The subquery, with the inputs as its last columns instead of the value.
    pub plan: LogicalPlan,
    /// The number of inputs, at least one.
    pub inputs: usize,
}

impl Formula {
    /// Returns none unless a column of the plan is computed from the outer row, and nothing else depends on it.
    pub(super) fn extract(plan: &LogicalPlan, position: usize) -> Result<Option<Formula>> {
        let input = match plan {
            LogicalPlan::Projection(list) => return Formula::extract_item(list, position),
            LogicalPlan::Sort(sort) => &sort.input,
            LogicalPlan::Limit(limit) => &limit.input,
            _ => return Ok(None),
        };
        if reads_column(&plan.expressions(), &input.schema().columns()[position]) {
            return Ok(None);
        }
        let Some(below) = Formula::extract(input, position)? else { return Ok(None) };
        Ok(Some(Formula { plan: plan.with_new_exprs(plan.expressions(), vec![below.plan])?, ..below }))
    }

    fn extract_item(list: &Projection, position: usize) -> Result<Option<Formula>> {
        let mut items = list.expr.clone();
        let below = match items.remove(position).unalias() {
            Expr::Column(column) if !reads_column(&items, &column) => {
                let position = list.input.schema().index_of_column(&column)?;
                let Some(below) = Formula::extract(&list.input, position)? else { return Ok(None) };
                items.extend(below.list_inputs());
                below
            }
            value if value.contains_outer() && !has_subquery(&value)? => {
                let (expr, inputs) = separate_inputs(value)?;
                let count = inputs.len();
                items.extend(inputs.into_iter().enumerate().map(|(n, input)| input.alias(name_input(n))));
                Formula { expr, plan: list.input.as_ref().clone(), inputs: count }
            }
            _ => return Ok(None),
        };
        Ok(Some(Formula { plan: LogicalPlan::Projection(Projection::try_new(items, Arc::new(below.plan))?), ..below }))
    }

    pub(super) fn list_inputs(&self) -> Vec<Expr> {
        (0..self.inputs).map(|n| ident(name_input(n))).collect()
    }
}

/// Returns the value in terms of inputs, and what each input stands for.
fn separate_inputs(value: Expr) -> Result<(Expr, Vec<Expr>)> {
    let mut inputs = Vec::new();
    let expr = value.transform_up(|part| {
        if !matches!(part, Expr::Column(_)) {
            return Ok(Transformed::no(part));
        }
        let position = inputs.iter().position(|input| *input == part).unwrap_or(inputs.len());
        if position == inputs.len() {
            inputs.push(part);
        }
        Ok(Transformed::yes(ident(name_input(position))))
    })?;
    if inputs.is_empty() {
        inputs.push(lit(true));
    }
    Ok((expr.data, inputs))
}

fn reads_column(exprs: &[Expr], column: &Column) -> bool {
    exprs.iter().flat_map(Expr::column_refs).any(|other| other.name == column.name)
}

fn name_input(position: usize) -> String {
    format!("__input_{position}")
}
