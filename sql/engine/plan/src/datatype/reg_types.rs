//! The types of the system catalog in expressions. As text a `reg*` is the name that it stands for, and a vector its numbers
//! with blanks between them; a client that knows only signed integers sends the upper half of the OIDs as negative ones.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field};
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::{BinaryExpr, Cast, Expr, ExprSchemable, LogicalPlan, Operator};
use sightline_context::query::QueryContext;
use sightline_functions::VECTOR;
use sightline_passes::datatype::datetime_operators::compares;
use sightline_passes::traverse::over_plan;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_types::sql_type::{PG_TYPE, SqlType};

use crate::execute::printer;

/// Rewrites a plan fresh from the planner. Most have no column of such a type, and stay as they are.
pub(crate) fn resolve_reg_types(ctx: &Arc<QueryContext>, plan: LogicalPlan) -> Result<LogicalPlan> {
    let mut found = false;
    plan.apply_nested(|node| {
        found = found || node.schema().fields().iter().any(|field| is_of_catalog(field));
        node.apply_expressions(|expr| {
            found = found || expr.exists(|e| Ok(looks_up(e)))?;
            Ok(TreeNodeRecursion::Continue)
        })?;
        Ok(if found { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    })?;
    if found { over_plan(plan, |expr, schema| rewrite(ctx, expr, schema)) } else { Ok(plan) }
}

/// Whether it is a call that answers a `reg*`.
fn looks_up(expr: &Expr) -> bool {
    let Expr::ScalarFunction(call) = expr else { return false };
    let name = call.name();
    name == "pg_typeof" || name.starts_with("to_reg") || (name.starts_with("reg") && name.ends_with("_in"))
}

fn is_of_catalog(field: &Field) -> bool {
    let oid = |ty: &DataType| *ty == DataType::UInt32;
    oid(field.data_type())
        || matches!(field.data_type(), DataType::List(item) if oid(item.data_type()))
        || is_vector(field)
}

fn is_vector(field: &Field) -> bool {
    field.metadata().get(PG_TYPE).is_some_and(|ty| ty == VECTOR)
}

fn rewrite(ctx: &Arc<QueryContext>, expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    match expr {
        Expr::Cast(cast) => as_text(ctx, cast, schema),
        Expr::BinaryExpr(BinaryExpr { left, op, right }) if compares(op) => {
            let (left, right) = (beside_oid(*left, &right, schema)?, *right);
            let right = beside_oid(right, &left.data, schema)?;
            let changed = left.transformed || right.transformed;
            let binary = Expr::BinaryExpr(BinaryExpr::new(Box::new(left.data), op, Box::new(right.data)));
            Ok(if changed { Transformed::yes(binary) } else { Transformed::no(binary) })
        }
        mut other => {
            let changed = match &mut other {
                Expr::BinaryExpr(BinaryExpr { left, op: Operator::StringConcat, right }) => {
                    as_names(ctx, [left.as_mut(), right.as_mut()], schema)
                }
                Expr::Case(case) => {
                    let results = case.when_then_expr.iter_mut().map(|(_, then)| then.as_mut());
                    as_oids(case.else_expr.as_deref_mut().into_iter().chain(results).collect(), schema)
                }
                Expr::ScalarFunction(call) => match call.func.name() {
                    "concat" | "concat_ws" | "format" | "quote_literal" | "quote_nullable" => {
                        as_names(ctx, &mut call.args, schema)
                    }
                    "coalesce" | "greatest" | "least" => as_oids(call.args.iter_mut().collect(), schema),
                    _ => false,
                },
                _ => false,
            };
            Ok(Transformed::new_transformed(other, changed))
        }
    }
}

/// Of values that go into a text, those of a `reg*` type become their names. False if there is none.
fn as_names<'a>(ctx: &Arc<QueryContext>, values: impl IntoIterator<Item = &'a mut Expr>, schema: &DFSchema) -> bool {
    let mut changed = false;
    for value in values {
        let name = value.to_field(schema).ok().and_then(|(_, field)| printer(&SqlType::of_field(&field)));
        if let Some(function) = name.and_then(|name| sightline_context::registry::bind_function(ctx, &name)) {
            *value = function.call(vec![std::mem::take(value)]);
            changed = true;
        }
    }
    changed
}

/// Integers that are results beside an OID become such. False if there is none.
fn as_oids(results: Vec<&mut Expr>, schema: &DFSchema) -> bool {
    let oid = results.iter().filter_map(|e| e.to_field(schema).ok()).find(|(_, f)| *f.data_type() == DataType::UInt32);
    let Some((_, oid)) = oid else { return false };
    let mut changed = false;
    for integer in results.into_iter().filter(|e| e.get_type(schema).is_ok_and(|ty| ty.is_signed_integer())) {
        *integer =
            Expr::Cast(Cast { expr: Box::new(std::mem::take(integer)), field: SqlType::of_field(&oid).field_ref("") });
        changed = true;
    }
    changed
}

/// `x::text` by the function that prints the type of `x`.
fn as_text(ctx: &Arc<QueryContext>, cast: Cast, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let text = |ty: &DataType| matches!(ty, DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View);
    let texts = matches!(cast.field.data_type(), DataType::List(item) if text(item.data_type()));
    if !texts && !text(cast.field.data_type()) {
        return Ok(Transformed::no(Expr::Cast(cast)));
    }
    let (_, source) = cast.expr.to_field(schema)?;
    let name = match SqlType::of_field(&source) {
        SqlType::Array(_) if is_vector(&source) && !texts => Some("vector_out".to_string()),
        other => printer(&other),
    };
    match name.and_then(|name| sightline_context::registry::bind_function(ctx, &name)) {
        Some(function) => {
            let printed = Box::new(function.call(vec![*cast.expr]));
            Ok(Transformed::yes(Expr::Cast(Cast { expr: printed, field: cast.field })))
        }
        None => Ok(Transformed::no(Expr::Cast(cast))),
    }
}

/// A parameter that is a signed integer, beside an OID.
fn beside_oid(expr: Expr, other: &Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let signed = match &expr {
        Expr::Placeholder(parameter) => parameter.field.as_ref().is_some_and(|f| *f.data_type() == DataType::Int32),
        _ => false,
    };
    if !signed || other.get_type(schema)? != DataType::UInt32 {
        return Ok(Transformed::no(expr));
    }
    let field = SqlType::Oid.field_ref("");
    Ok(Transformed::yes(Expr::Cast(Cast { expr: Box::new(expr), field })))
}
