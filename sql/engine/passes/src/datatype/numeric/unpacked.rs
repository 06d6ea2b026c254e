//! Lets the steps of a computation with numerics pass their results on unpacked, as in `avg(extract(epoch FROM b - a) / 60)`.
//!
//! An unpacked numeric has the same Arrow type as a stored one, but only some functions can read it. So this runs after
//! all other rewrites, and changes only a result that goes straight to such a function.

use std::sync::Arc;

use arrow::array::AsArray;
use arrow::datatypes::DataType;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNodeRecursion};
use datafusion::common::{Column, DFSchema, HashSet, Result};
use datafusion::logical_expr::expr::ScalarFunction;
use datafusion::logical_expr::{Aggregate, Expr, ExprSchemable, LogicalPlan, Projection};
use sightline_functions::numeric::{self, NUMERIC, Operator, Packing, unpack_scaled};
use sightline_functions::time::date_part::unpack_epochs;

use super::{extract_keys, field};
use crate::inline_udf::{Body, Kernel};
use crate::traverse::over_expressions;
use crate::walk::{Walk, WalkNested};

const OPERATORS: [Operator; 5] =
    [Operator::Add, Operator::Subtract, Operator::Multiply, Operator::Divide, Operator::Modulo];
const ROUNDINGS: [&str; 5] = ["ceil", "ceiling", "floor", "round", "trunc"];
const PREFIX: &str = "unpacked ";

/// Rewrites the projections, filters and aggregates of an optimised plan.
pub fn unpack_numerics(plan: LogicalPlan) -> Result<LogicalPlan> {
    let rewrite = |node| over_expressions(node, |expr, schema| expr.transform_down(|e| unpack_arguments(e, schema)));
    let unpacked = plan.transform_up_nested(|node| match node {
        LogicalPlan::Projection(_) | LogicalPlan::Filter(_) if has_numeric_calls(&node)? => rewrite(node),
        LogicalPlan::Aggregate(groups) => unpack_input(groups)?
            .transform_data(|node| if has_numeric_calls(&node)? { rewrite(node) } else { Ok(Transformed::no(node)) }),
        other => Ok(Transformed::no(other)),
    });
    unpacked.data()
}

/// Spares most nodes the cost of a rewrite.
fn has_numeric_calls(node: &LogicalPlan) -> Result<bool> {
    let is_numeric = |expr: &Expr| {
        Ok(matches!(expr, Expr::ScalarFunction(call) if find_operator(call).is_some() || call.name() == "extract"))
    };
    let found = node.apply_expressions(|expr| {
        Ok(if expr.exists(is_numeric)? { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    });
    Ok(found? == TreeNodeRecursion::Stop)
}

fn find_operator(call: &ScalarFunction) -> Option<Operator> {
    let name = call.name().strip_prefix(PREFIX).unwrap_or(call.name());
    OPERATORS.into_iter().find(|operator| operator.name() == name && call.func.inner().is::<Kernel>())
}

/// Whether it reads unpacked arguments, and never returns one as it is.
fn reads_unpacked(expr: &Expr, schema: &DFSchema) -> bool {
    match expr {
        Expr::AggregateFunction(call) => matches!(call.func.name(), "numeric_sum" | "count") && !call.params.distinct,
        Expr::ScalarFunction(call) if call.func.inner().is::<Kernel>() => {
            let is_cast = call.name() == "float8" || call.name().starts_with("LargeBinary_to_");
            find_operator(call).is_some() || (is_cast && expr.get_type(schema).is_ok_and(|ty| ty.is_numeric()))
        }
        Expr::ScalarFunction(call) => {
            ROUNDINGS.contains(&call.name()) && numeric::targets(&call.func, &[NUMERIC]).is_some()
        }
        _ => false,
    }
}

fn unpack_arguments(mut expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let is_reader = reads_unpacked(&expr, schema);
    let args = match &mut expr {
        Expr::AggregateFunction(call) if is_reader => &mut call.params.args,
        Expr::ScalarFunction(call) if is_reader => &mut call.args,
        _ => return Ok(Transformed::no(expr)),
    };
    let mut has_changed = false;
    for arg in args {
        if let Some(unpacked) = unpack_result(arg, schema) {
            (*arg, has_changed) = (unpacked, true);
        }
    }
    Ok(Transformed::new_transformed(expr, has_changed))
}

/// The same value, unpacked. None if the expression has no such form.
fn unpack_result(expr: &Expr, schema: &DFSchema) -> Option<Expr> {
    let create = |name: &str, args, body: Body| Kernel::call(&format!("{PREFIX}{name}"), field(NUMERIC), args, body);
    let call = match expr {
        Expr::Alias(alias) => return unpack_result(&alias.expr, schema),
        Expr::ScalarFunction(call) if !call.name().starts_with(PREFIX) => call,
        _ => return None,
    };
    if let Some(whole) = extract_keys::whole(expr, schema) {
        return Some(create("whole", vec![whole], Arc::new(|arrays| Ok(unpack_scaled(arrays[0].as_primitive(), 0)))));
    }
    if let Some(("epoch", DataType::Timestamp(..) | DataType::Interval(_))) = extract_keys::read_extract(expr, schema) {
        return Some(create("epoch", vec![call.args[1].clone()], Arc::new(|arrays| unpack_epochs(&arrays[0]))));
    }
    let operator = find_operator(call)?;
    let body: Body = Arc::new(move |arrays| numeric::operate_as(Packing::Unpacked, operator, arrays));
    Some(create(operator.name(), call.args.clone(), body))
}

/// The sum and the count of an average share their argument, which a projection below them computes.
fn unpack_input(mut groups: Aggregate) -> Result<Transformed<LogicalPlan>> {
    let mut has_changed = false;
    if let LogicalPlan::Projection(input) = groups.input.as_ref()
        && input.schema.fields().iter().any(|field| *field.data_type() == NUMERIC)
    {
        let (needs_stored, mut exprs) = (list_stored_columns(&groups)?, input.expr.clone());
        for (position, expr) in exprs.iter_mut().enumerate() {
            let (qualifier, field) = input.schema.qualified_field(position);
            if !needs_stored.contains(field.name())
                && let Some(unpacked) = unpack_result(expr, input.input.schema())
            {
                let unpacked = unpacked.transform_down(|part| unpack_arguments(part, input.input.schema()))?.data;
                (*expr, has_changed) = (unpacked.alias_qualified(qualifier.cloned(), field.name()), true);
            }
        }
        let projection = Projection::try_new_with_schema(exprs, input.input.clone(), input.schema.clone())?;
        groups.input = Arc::new(LogicalPlan::Projection(projection));
    }
    Ok(Transformed::new_transformed(LogicalPlan::Aggregate(groups), has_changed))
}

/// The names of the columns that an aggregate uses in any other way than to sum or to count them.
fn list_stored_columns(groups: &Aggregate) -> Result<HashSet<String>> {
    let mut columns = Vec::<&Column>::new();
    for expr in groups.group_expr.iter().chain(&groups.aggr_expr) {
        expr.apply(|part| {
            match part {
                Expr::Column(column) => columns.push(column),
                Expr::AggregateFunction(call)
                    if reads_unpacked(part, groups.input.schema()) && call.params.args.iter().all(is_column) =>
                {
                    let order = call.params.order_by.iter().map(|key| &key.expr);
                    columns.extend(order.chain(call.params.filter.as_deref()).flat_map(Expr::column_refs));
                    return Ok(TreeNodeRecursion::Jump);
                }
                _ => {}
            }
            Ok(TreeNodeRecursion::Continue)
        })?;
    }
    Ok(columns.into_iter().map(|column| column.name.clone()).collect())
}

fn is_column(expr: &Expr) -> bool {
    match expr {
        Expr::Alias(alias) => is_column(&alias.expr),
        other => matches!(other, Expr::Column(_)),
    }
}
