//! The order of rows that a join, a set-returning function or UNION ALL makes of sorted rows.
//!
//! A sort does not keep equal rows in place. So rows whose order no key describes, such as the elements of one array, are numbered
//! as they arrive.

use std::sync::Arc;

use datafusion::common::{DFSchema, JoinType, Result};
use datafusion::functions_window::row_number::row_number_udwf;
use datafusion::logical_expr::expr::WindowFunction;
use datafusion::logical_expr::{Expr, Join, LogicalPlan, SortExpr, Union, Unnest, Window, WindowFrame, ident, lit};

use super::{Carried, carry_keys, is_ordered, list_columns, list_exprs, project, take_name};
use crate::walk::Walk;

/// Whether the node is a join that follows the order of its left input, or the filter that has such a join's conditions.
pub(super) fn is_join(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Join(join) => matches!(join.join_type, JoinType::Inner | JoinType::Left),
        LogicalPlan::Filter(filter) => is_join(&filter.input),
        _ => false,
    }
}

pub(super) fn carry_through_joins(plan: &LogicalPlan, next: &mut usize) -> Result<Option<Carried>> {
    let Some((joined, keys)) = replace_first_input(plan, next)? else { return Ok(None) };
    let joined = project(list_columns(plan).chain(list_exprs(&keys)), joined)?;
    Ok(Some(if joins_sequence(plan)? { break_ties(joined, keys, next)? } else { (joined, keys) }))
}

/// Puts no projection between the joins, because it would keep the optimizer from reordering them.
fn replace_first_input(plan: &LogicalPlan, next: &mut usize) -> Result<Option<Carried>> {
    if !is_join(plan) {
        return carry_keys(plan, next);
    }
    let Some((input, keys)) = replace_first_input(plan.inputs()[0], next)? else { return Ok(None) };
    let replaced = match plan {
        LogicalPlan::Join(join) => {
            LogicalPlan::Join(Join { left: Arc::new(input), ..join.clone() }).recompute_schema()?
        }
        _ => plan.with_new_exprs(plan.expressions(), vec![input])?,
    };
    Ok(Some((replaced, keys)))
}

/// Whether the partners of a row have an order of their own, as those from a function or a LATERAL subquery do.
fn joins_sequence(plan: &LogicalPlan) -> Result<bool> {
    if !is_join(plan) {
        return Ok(false);
    }
    let is_sequence = |node: &LogicalPlan| Ok(matches!(node, LogicalPlan::Unnest(_) | LogicalPlan::Subquery(_)));
    match plan {
        LogicalPlan::Join(join) if join.right.as_ref().exists(is_sequence)? => Ok(true),
        _ => joins_sequence(plan.inputs()[0]),
    }
}

pub(super) fn carry_through_unnest(unnest: &Unnest, next: &mut usize) -> Result<Option<Carried>> {
    let Some((input, keys)) = carry_keys(&unnest.input, next)? else { return Ok(None) };
    let expanded = LogicalPlan::Unnest(Unnest { input: Arc::new(input), ..unnest.clone() }).recompute_schema()?;
    break_ties(expanded, keys, next).map(Some)
}

/// The keys are the position of a branch and that of a row in it, since the branches' own keys differ in type.
pub(super) fn carry_through_union(union: &Union, next: &mut usize) -> Result<Carried> {
    let mut branches = Vec::new();
    for branch in &union.inputs {
        // The select list stays on top, where later passes give its untyped literals the type of their column.
        let (shown, source) = match branch.as_ref() {
            LogicalPlan::Projection(list) => (list.expr.clone(), list.input.as_ref()),
            other => (list_columns(other).collect(), other),
        };
        let found = if is_ordered(source) { carry_keys(source, next)? } else { None };
        let (source, keys) = found.unwrap_or_else(|| (source.clone(), Vec::new()));
        branches.push((shown, number_rows(source, keys, next)?));
    }
    let names = [take_name(next), take_name(next)];
    let mut inputs = Vec::new();
    for (position, (shown, (source, number))) in (0_i64..).zip(branches) {
        let keys = [lit(position).alias(&names[0]), number.alias(&names[1])];
        inputs.push(Arc::new(project(shown.into_iter().chain(keys), source)?));
    }
    let added = inputs[0].schema().fields()[union.schema.fields().len()..].iter().map(|field| (None, field.clone()));
    let fields = union.schema.iter().map(|(table, field)| (table.cloned(), field.clone())).chain(added).collect();
    let schema = Arc::new(DFSchema::new_with_metadata(fields, union.schema.metadata().clone())?);
    let keys = names.into_iter().map(|name| ident(name).sort(true, false)).collect();
    Ok((LogicalPlan::Union(Union { inputs, schema }), keys))
}

fn break_ties(plan: LogicalPlan, mut keys: Vec<SortExpr>, next: &mut usize) -> Result<Carried> {
    let (plan, number) = number_rows(plan, Vec::new(), next)?;
    keys.push(number.sort(true, false));
    Ok((plan, keys))
}

/// Adds a last column with the number of each row in `order`, and returns it too.
fn number_rows(plan: LogicalPlan, order: Vec<SortExpr>, next: &mut usize) -> Result<(LogicalPlan, Expr)> {
    let mut call = WindowFunction::new(row_number_udwf(), Vec::new());
    (call.params.order_by, call.params.window_frame) = (order, WindowFrame::new(Some(true)));
    let name = take_name(next);
    let window = Window::try_new(vec![Expr::from(call).alias(&name)], Arc::new(plan))?;
    Ok((LogicalPlan::Window(window), ident(name)))
}
