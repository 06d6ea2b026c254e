//! PostgreSQL's choice among number types, made once, before DataFusion coerces types: afterwards nobody can tell a
//! `bigint` from an `integer` that was coerced.

use std::cell::Cell;

use arrow::datatypes::DataType;
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::{
    BinaryExpr, Case, Expr, ExprSchemable, LogicalPlan, Operator, WindowFunctionDefinition, cast,
};
use datafusion::scalar::ScalarValue;
use sightline_functions::aggregate::{array_agg_of_arrays, sum_real};
use sightline_types::sql_type::SqlType;

use super::final_types::{MARK, SUMMED_MARK, mark_type};
use crate::datatype::numeric;
use crate::traverse::over_expressions;
use crate::walk::{Walk, WalkNested};

/// Rewrites a plan fresh from the planner.
pub fn promote_numbers(plan: LogicalPlan) -> Result<LogicalPlan> {
    // Once a column has another type, the nodes above may have, too.
    let stale = Cell::new(false);
    let plan = plan.transform_up_nested(|node| {
        let before = node.clone();
        let node = over_expressions(node, |e, schema| Ok(Transformed::yes(rewrite(e, schema)?)))?;
        let node = numeric::rewrite_node(node.data)?;
        if node == before && !stale.get() {
            return Ok(Transformed::no(node));
        }
        stale.set(true);
        Ok(Transformed::yes(node.recompute_schema()?))
    });
    plan.map(|t| t.data)
}

/// Rewrites an expression fresh from the planner.
pub fn promote_numbers_in(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    rewrite(expr, schema)
}

fn rewrite(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    let unmark = |e| match e {
        Expr::ScalarFunction(mut call) if call.name() == SUMMED_MARK => Ok(Transformed::yes(call.args.remove(0))),
        other => Ok(Transformed::no(other)),
    };
    let eased =
        expr.transform_down(|e| Ok(Transformed::yes(numeric::lenient(e.map_children(unmark)?.data, schema)?)))?;
    let done = eased.data.transform_up(|e| {
        let e = match e {
            Expr::ScalarFunction(mut call) if call.name() == MARK => {
                return Ok(Transformed::yes(call.args.remove(0)));
            }
            Expr::Case(case) => united(case, schema)?,
            other => real(other, schema),
        };
        let e = numeric::expression(e, schema)?;
        Ok(Transformed::yes(numeric::rewrite_subquery(e, schema)?))
    });
    done.map(|t| t.data)
}

/// A CASE, `coalesce` or one of their kin that tells the planner which type it is going to have. Nothing is cast yet: the columns in it, such as those of a
/// UNION, may turn out wider than they look.
pub(crate) fn foreseen(choice: Expr, schema: &DFSchema) -> Result<Expr> {
    let done = match choice.clone() {
        Expr::Case(case) => united(case, schema)?,
        other => alternatives(other, schema),
    };
    if done == choice {
        return Ok(choice);
    }
    Ok(mark_type(MARK, choice, done.get_type(schema)?))
}

/// As [`foreseen`], for the argument of `sum` or `avg`.
pub(crate) fn foresee_summand(choice: Expr, schema: &DFSchema) -> Result<Expr> {
    let Expr::Case(case) = &choice else { return Ok(choice) };
    let Ok(Expr::Case(summed)) = numeric::summed(case.clone(), schema) else { return Ok(choice) };
    let ty = united(summed, schema)?.get_type(schema)?;
    Ok(if ty == choice.get_type(schema)? { choice } else { mark_type(SUMMED_MARK, choice, ty) })
}

/// A CASE of numbers, or of dates and times, with one type for all branches: until types are coerced it would have that of the first.
fn united(mut case: Case, schema: &DFSchema) -> Result<Expr> {
    use sightline_types::sql_type::SqlType::{
        BigInt, Date, Double, Integer, Numeric, Real, SmallInt, Timestamp, TimestampTz,
    };
    let branches = case.when_then_expr.iter_mut().map(|(_, then)| then).chain(&mut case.else_expr);
    let branches = branches.filter(|e| !matches!(***e, Expr::Literal(ScalarValue::Null, _))).collect::<Vec<_>>();
    let types = branches.iter().map(|e| e.to_field(schema).map(|(_, field)| SqlType::of_field(&field)));
    let Ok(types) = types.collect::<Result<Vec<_>>>() else { return Ok(Expr::Case(case)) };
    let numbers = [SmallInt, Integer, BigInt, Real, Double];
    for family in [&numbers[..], &[Date, Timestamp, TimestampTz]] {
        if let Some(widest) =
            family.iter().rfind(|ty| types.contains(ty)).filter(|_| types.iter().all(|ty| family.contains(ty)))
        {
            for (branch, _) in branches.into_iter().zip(&types).filter(|(_, ty)| *ty != widest) {
                **branch = cast(std::mem::take(branch.as_mut()), widest.arrow());
            }
            return Ok(Expr::Case(case));
        }
    }
    match types.iter().all(|ty| matches!(ty, Numeric(_)) || numbers.contains(ty)) {
        true => numeric::case(case, schema),
        false => Ok(Expr::Case(case)),
    }
}

/// What concerns `real`, dates and arrays, which numerics have no part in.
fn real(mut expr: Expr, schema: &DFSchema) -> Expr {
    match &mut expr {
        Expr::BinaryExpr(binary) => double_arithmetic(binary, schema),
        Expr::ScalarFunction(_) => return alternatives(expr, schema),
        Expr::AggregateFunction(call) => {
            let arrays = |args: &[Expr]| matches!(args, [arg] if matches!(arg.get_type(schema), Ok(DataType::List(_))));
            if call.func.name() == "array_agg" && !call.params.distinct && arrays(&call.params.args) {
                call.func = array_agg_of_arrays();
            } else if call.func.name() == "sum" && is_real(&call.params.args, schema) {
                call.func = sum_real();
            }
        }
        Expr::WindowFunction(call) => {
            // The default of `lag` and `lead` is one of the values.
            if let ("lag" | "lead", [value, _, default]) = (call.fun.name(), call.params.args.as_mut_slice()) {
                let mut both = [std::mem::take(value), std::mem::take(default)];
                crate::datatype::datetime_casts::united(&mut both, schema);
                [*value, *default] = both;
            }
            let sum = matches!(&call.fun, WindowFunctionDefinition::AggregateUDF(f) if f.name() == "sum");
            if sum && is_real(&call.params.args, schema) {
                call.fun = WindowFunctionDefinition::AggregateUDF(sum_real());
            }
        }
        _ => {}
    }
    expr
}

/// `coalesce` and its kin, where PostgreSQL gives them another type than DataFusion.
fn alternatives(mut expr: Expr, schema: &DFSchema) -> Expr {
    if let Expr::ScalarFunction(call) = &mut expr
        && matches!(call.name(), "coalesce" | "greatest" | "least")
    {
        crate::datatype::datetime_casts::united(&mut call.args, schema);
    }
    null_if(expr, schema)
}

/// `nullif` of integers has the width of the first: those of all widths are compared as they are.
fn null_if(expr: Expr, schema: &DFSchema) -> Expr {
    if let Expr::ScalarFunction(call) = &expr
        && let ("nullif", [a, b]) = (call.name(), &call.args[..])
        && let (Ok(a), Ok(b)) = (a.get_type(schema), b.get_type(schema))
        && a != b
        && a.is_signed_integer()
        && b.is_signed_integer()
    {
        return cast(expr, a);
    }
    expr
}

/// `sum(real)` is a `real`, where DataFusion's is a double.
pub(super) fn is_real(args: &[Expr], schema: &DFSchema) -> bool {
    matches!(args, [arg] if matches!(arg.get_type(schema), Ok(DataType::Float32)))
}

/// A real computed with an integer is a double.
fn double_arithmetic(binary: &mut BinaryExpr, schema: &DFSchema) {
    let computes = matches!(
        binary.op,
        Operator::Plus | Operator::Minus | Operator::Multiply | Operator::Divide | Operator::Modulo
    );
    if !computes {
        return;
    }
    let (Ok(left), Ok(right)) = (binary.left.get_type(schema), binary.right.get_type(schema)) else { return };
    let mixed = |a: &DataType, b: &DataType| *a == DataType::Float32 && b.is_integer();
    if mixed(&left, &right) || mixed(&right, &left) {
        for side in [&mut binary.left, &mut binary.right] {
            let inner = std::mem::take(side.as_mut());
            **side = cast(inner, DataType::Float64);
        }
    }
}
