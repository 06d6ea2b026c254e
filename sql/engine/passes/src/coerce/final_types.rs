//! Tells the SQL planner the final type of a value that a later pass widens.
//!
//! To DataFusion a UNION or a CASE has the type of its first branch. An operator is planned for the types that it sees, so without
//! this `x + 0.5` over `SELECT 1 UNION SELECT 2.5` would round `x` to an integer.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field};
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::{Distinct, Expr, ExprSchemable, LogicalPlan, Projection};
use sightline_functions::numeric::NUMERIC;

use super::common_type::is_literal_column;
use super::numeric_promotion::is_real;
use super::unknown_literals::is_set_operation;
use crate::datatype::{datetime_casts, numeric};
use crate::inline_udf::Kernel;

/// The marks, which `promote_numbers` removes. The second is for the argument of `sum` or `avg`.
pub(crate) const MARK: &str = "foreseen";
pub(super) const SUMMED_MARK: &str = "foreseen summand";

pub(crate) fn mark_type(mark: &str, expr: Expr, ty: DataType) -> Expr {
    Kernel::call(mark, Arc::new(Field::new("", ty, true)), vec![expr], Arc::new(|arrays| Ok(arrays[0].clone())))
}

/// The type that a column of numbers or dates of a set operation will have, if that is not its present one.
pub(crate) fn find_final_type(plan: &LogicalPlan, n: usize) -> Option<DataType> {
    let mut types = Vec::new();
    collect_branch_types(plan, n, &mut types);
    let own = plan.schema().fields().get(n)?.data_type();
    let common = match &types[..] {
        [only] if only.is_temporal() => only.clone(),
        _ => numeric::of_column(&types)?,
    };
    // Plans over one form of `numeric` are right for the others.
    (common != *own && !(numeric::is_exact(own) && numeric::is_exact(&common))).then_some(common)
}

fn collect_branch_types(plan: &LogicalPlan, n: usize, types: &mut Vec<DataType>) {
    match plan {
        LogicalPlan::Union(_)
        | LogicalPlan::Distinct(Distinct::All(_))
        | LogicalPlan::Sort(_)
        | LogicalPlan::Limit(_) => {}
        LogicalPlan::SubqueryAlias(_) => {}
        LogicalPlan::Join(join) if is_set_operation(join) => {}
        branch => {
            let field = branch.schema().fields().get(n).filter(|_| !is_literal_column(branch, n));
            // An enum is held as an integer.
            let field = field.filter(|field| field.metadata().is_empty() || !field.data_type().is_integer());
            let ty = field.map(|field| field.data_type().clone()).filter(|ty| !types.contains(ty));
            return types.extend(ty);
        }
    }
    plan.inputs().into_iter().for_each(|input| collect_branch_types(input, n, types));
}

/// Marks the columns of a query in FROM.
pub fn mark_columns(plan: LogicalPlan) -> Result<LogicalPlan> {
    let query = if let LogicalPlan::Subquery(lateral) = &plan { &lateral.subquery } else { &plan };
    let types = Vec::from_iter((0..plan.schema().fields().len()).map(|n| find_final_type(query, n)));
    if types.iter().all(Option::is_none) {
        return Ok(plan);
    }
    if let LogicalPlan::Subquery(mut lateral) = plan {
        lateral.subquery = Arc::new(mark_columns(Arc::unwrap_or_clone(lateral.subquery))?);
        return Ok(LogicalPlan::Subquery(lateral));
    }
    let columns = plan.schema().columns().into_iter().zip(types).map(|(column, ty)| match ty {
        Some(ty) => mark_type(MARK, Expr::Column(column.clone()), ty).alias_qualified(column.relation, column.name),
        None => Expr::Column(column),
    });
    Projection::try_new(columns.collect(), Arc::new(plan)).map(LogicalPlan::Projection)
}

/// Whether it is `sum(real)`: a `real`, where DataFusion's is a double.
pub(crate) fn is_real_sum(expr: &Expr, schema: &DFSchema) -> bool {
    let (name, arguments) = match expr {
        Expr::AggregateFunction(call) => (call.func.name(), &call.params.args),
        Expr::WindowFunction(call) => (call.fun.name(), &call.params.args),
        _ => return false,
    };
    name == "sum" && is_real(arguments, schema)
}

/// Marks a scalar subquery, a sum, or a call of `lag` or `lead` with a default.
pub(crate) fn mark_value(expr: Expr, schema: &DFSchema) -> Expr {
    let ty = match &expr {
        _ if is_real_sum(&expr, schema) => Some(DataType::Float32),
        Expr::ScalarSubquery(query) => find_final_type(&query.subquery, 0),
        Expr::WindowFunction(call)
            if let [value, _, default] = &call.params.args[..]
                && let (Ok(value), Ok(default)) = (value.get_type(schema), default.get_type(schema)) =>
        {
            let becomes_numeric = value.is_integer() && numeric::is_exact(&default);
            let float = (numeric::is_exact(&value) && default.is_floating()).then(|| default.clone());
            becomes_numeric.then_some(NUMERIC).or(float).or_else(|| datetime_casts::common(&[value, default]))
        }
        _ => None,
    };
    match ty {
        Some(ty) => mark_type(MARK, expr, ty),
        None => expr,
    }
}
