//! Gives one type to values that are compared or merged with a value of an extension type. DataFusion cannot coerce these.

use std::sync::Arc;

use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::{Expr, Join, LogicalPlan, Union};
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

use super::resolve::{convert, find_type, has_extension, holds_extension, measure_cast, strip_modifier};
use crate::coerce::common_type::is_literal_column;
use crate::coerce::unknown_literals::{is_set_operation, with_column};
use crate::traverse::over_node;
use crate::walk::{Walk, WalkNested};

pub(crate) const CITEXT: SqlType = ExtensionType::Citext.sql();
/// It is accepted wherever a text is, because released SQL uses `ctid` so.
pub(super) const TID: SqlType = ExtensionType::Tid.sql();

/// The type to which all others are cast implicitly. Text comes first, since some types can be cast both ways.
pub(super) fn find_common_type(types: &[SqlType]) -> Option<SqlType> {
    let known = || types.iter().filter(|ty| **ty != SqlType::Unknown);
    let first = known().next()?;
    let text = (known().any(|ty| ty != first)).then_some(&SqlType::Text);
    text.into_iter().chain(known()).find(|to| known().all(|from| measure_cast(from, to).is_some())).cloned()
}

/// Casts the expressions to their common type, if one has an extension type. Returns whether it did.
pub(crate) fn unify<'a>(exprs: impl IntoIterator<Item = &'a mut Expr>, schema: &DFSchema) -> bool {
    let exprs = Vec::from_iter(exprs);
    if !exprs.iter().any(|expr| has_extension(expr, schema)) {
        return false;
    }
    let Some(types) = exprs.iter().map(|expr| find_type(expr, schema)).collect::<Option<Vec<_>>>() else {
        return false;
    };
    let Some(common) = find_common_type(&types) else { return false };
    exprs.into_iter().zip(&types).for_each(|(expr, from)| convert(expr, from, &common));
    true
}

/// Casts each `citext` and `tid` to `text`. Returns whether there was one.
pub(super) fn convert_to_texts<'a>(exprs: impl IntoIterator<Item = &'a mut Expr>, schema: &DFSchema) -> bool {
    let mut changed = false;
    for expr in exprs.into_iter().filter(|expr| has_extension(expr, schema)) {
        match find_type(expr, schema) {
            Some(ref from @ (CITEXT | TID)) => convert(expr, from, &SqlType::Text),
            Some(ref from @ SqlType::Array(ref item)) if matches!(**item, CITEXT | TID) => {
                convert(expr, from, &SqlType::Array(Box::new(SqlType::Text)));
            }
            _ => continue,
        }
        changed = true;
    }
    changed
}

/// Coerces the operands of predicates, joins and unions in a plan fresh from the planner.
pub fn coerce_extension_types(plan: LogicalPlan) -> Result<LogicalPlan> {
    let mut is_stale = false;
    let coerced = plan.transform_up_nested(|node| {
        let node = if is_stale { node.recompute_schema()? } else { node };
        let mut coerced = over_node(node, coerce_predicate)?.transform_data(|node| match node {
            LogicalPlan::Join(join) if is_set_operation(&join) => {
                coerce_sides(join).inspect(|join| is_stale |= join.transformed)
            }
            LogicalPlan::Union(union) => coerce_union(union).inspect(|union| is_stale |= union.transformed),
            other => Ok(Transformed::no(other)),
        })?;
        coerced.transformed |= is_stale;
        Ok(coerced)
    });
    Ok(coerced?.data)
}

/// As [`coerce_extension_types`], for one expression.
pub fn coerce_extension_types_in(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    Ok(expr.transform_up(|expr| coerce_predicate(expr, schema))?.data)
}

fn coerce_predicate(mut expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let changed = match &mut expr {
        Expr::InList(test) => unify(std::iter::once(test.expr.as_mut()).chain(&mut test.list), schema),
        Expr::Like(like) => {
            let ignores_case = convert_to_texts([like.expr.as_mut()], schema);
            like.case_insensitive |= ignores_case;
            convert_to_texts([like.pattern.as_mut()], schema) || ignores_case
        }
        Expr::InSubquery(test) => coerce_subquery(&mut test.expr, &mut test.subquery.subquery, schema)?,
        Expr::SetComparison(test) => coerce_subquery(&mut test.expr, &mut test.subquery.subquery, schema)?,
        _ => false,
    };
    Ok(Transformed::new_transformed(expr, changed))
}

fn find_column_type(plan: &LogicalPlan, n: usize) -> SqlType {
    match plan.schema().fields().get(n) {
        Some(field) if holds_extension(field.data_type()) || !is_literal_column(plan, n) => {
            strip_modifier(&SqlType::of_field(field))
        }
        _ => SqlType::Unknown,
    }
}

fn coerce_subquery(value: &mut Expr, query: &mut Arc<LogicalPlan>, schema: &DFSchema) -> Result<bool> {
    if !has_extension(value, schema) && !query.schema().fields().iter().any(|field| holds_extension(field.data_type()))
    {
        return Ok(false);
    }
    let Some(types) = find_type(value, schema).map(|ty| [ty, find_column_type(query, 0)]) else { return Ok(false) };
    let Some(common) = find_common_type(&types) else { return Ok(false) };
    convert(value, &types[0], &common);
    if types[1] != common {
        *query = Arc::new(with_column(query.as_ref().clone(), 0, &common)?);
    }
    Ok(true)
}

/// The two sides of EXCEPT or INTERSECT.
fn coerce_sides(mut join: Join) -> Result<Transformed<LogicalPlan>> {
    let mut sides = [join.left, join.right];
    let changed = coerce_arms(&mut sides)?;
    [join.left, join.right] = sides;
    let plan = LogicalPlan::Join(join);
    if changed { plan.recompute_schema().map(Transformed::yes) } else { Ok(Transformed::no(plan)) }
}

fn coerce_union(mut union: Union) -> Result<Transformed<LogicalPlan>> {
    let changed = coerce_arms(&mut union.inputs)?;
    let union = if changed { Union::try_new_with_loose_types(union.inputs)? } else { union };
    Ok(Transformed::new_transformed(LogicalPlan::Union(union), changed))
}

fn coerce_arms(arms: &mut [Arc<LogicalPlan>]) -> Result<bool> {
    let mut changed = false;
    for n in 0..arms.first().map_or(0, |arm| arm.schema().fields().len()) {
        let is_extension = |arm: &Arc<LogicalPlan>| {
            arm.schema().fields().get(n).is_some_and(|field| holds_extension(field.data_type()))
        };
        if !arms.iter().any(is_extension) {
            continue;
        }
        let types = Vec::from_iter(arms.iter().map(|arm| find_column_type(arm, n)));
        let Some(common) = find_common_type(&types) else { continue };
        for (arm, _) in arms.iter_mut().zip(&types).filter(|(_, ty)| **ty != common) {
            *arm = Arc::new(with_column(arm.as_ref().clone(), n, &common)?);
            changed = true;
        }
    }
    Ok(changed)
}
