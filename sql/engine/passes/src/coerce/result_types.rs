//! The types that a client is told of columns which hold names or OIDs: DataFusion forgets that the `text` of a CASE is a `name`,
//! and takes for the type of a UNION what any of its queries says
//! (<https://www.postgresql.org/docs/15/typeconv-union-case.html>).

use arrow::datatypes::Field;
use datafusion::logical_expr::utils::grouping_set_to_exprlist;
use datafusion::logical_expr::{Distinct, Expr, ExprSchemable, JoinType, LogicalPlan};
use datafusion::scalar::ScalarValue;
use sightline_types::sql_type::{PG_TYPE, RegKind, SqlType};

/// The type of the n-th column of a plan, which is `own` as far as DataFusion knows. `plan` is fresh from the planner, where
/// literals have no type yet.
pub fn result_type(plan: &LogicalPlan, n: usize, own: SqlType) -> SqlType {
    if matches!(own, SqlType::Reg(_)) && column_type(plan, n) == Some(SqlType::Oid) {
        return SqlType::Oid;
    }
    if own.is_record() {
        return column_type(plan, n).filter(|ty| is_held_alike(ty, &own)).unwrap_or(own);
    }
    if !may_hide_specific_type(&own) {
        return own;
    }
    match column_type(plan, n) {
        Some(SqlType::Varchar(_)) if own == SqlType::Text => SqlType::Varchar(None),
        Some(SqlType::Char(_)) if own == SqlType::Text => SqlType::Char(None),
        Some(SqlType::Text) if matches!(own, SqlType::Varchar(_)) => SqlType::Text,
        Some(ty) if (own == SqlType::Name || is_of_catalog(&ty)) && is_held_alike(&ty, &own) => ty,
        _ => own,
    }
}

/// The n-th column of a subquery that leaves the plan, with what would have been told of it.
pub fn column(plan: &LogicalPlan, n: usize) -> Field {
    field(plan, n, plan.schema().field(n))
}

/// As [`result_type`], of a field.
pub fn field(plan: &LogicalPlan, n: usize, field: &Field) -> Field {
    let (own, field) = (SqlType::of_field(field), field.clone());
    match result_type(plan, n, own.clone()) {
        ty if ty == own => field,
        ty => field.with_metadata([(PG_TYPE.to_string(), ty.encode())].into()),
    }
}

/// What it may look like without being it.
fn may_hide_specific_type(ty: &SqlType) -> bool {
    match ty {
        SqlType::Text | SqlType::Varchar(_) | SqlType::Name | SqlType::Oid => true,
        SqlType::Array(item) => may_hide_specific_type(item),
        _ => false,
    }
}

fn is_held_alike(a: &SqlType, b: &SqlType) -> bool {
    match (a, b) {
        (SqlType::Array(a), SqlType::Array(b)) => is_held_alike(a, b),
        (a, b) => a.arrow() == b.arrow(),
    }
}

fn is_of_catalog(ty: &SqlType) -> bool {
    match ty {
        SqlType::Name | SqlType::InternalChar | SqlType::Reg(_) => true,
        SqlType::Array(item) => matches!(**item, SqlType::Name | SqlType::Reg(RegKind::Type)),
        _ => false,
    }
}

/// None for a literal without a type.
pub(crate) fn column_type(plan: &LogicalPlan, n: usize) -> Option<SqlType> {
    match plan {
        LogicalPlan::Projection(node) => expr_type(node.expr.get(n)?, &node.input),
        LogicalPlan::SubqueryAlias(node) => column_type(&node.input, n),
        LogicalPlan::Filter(node) => column_type(&node.input, n),
        LogicalPlan::Sort(node) => column_type(&node.input, n),
        LogicalPlan::Limit(node) => column_type(&node.input, n),
        LogicalPlan::Window(node) if n < node.input.schema().fields().len() => column_type(&node.input, n),
        LogicalPlan::Window(node) => call_type(plan, n, &node.window_expr, &node.input),
        LogicalPlan::Distinct(Distinct::All(input)) => column_type(input, n),
        LogicalPlan::Distinct(Distinct::On(node)) => expr_type(node.select_expr.get(n)?, &node.input),
        LogicalPlan::Unnest(node) if node.struct_type_columns.is_empty() => {
            let from = *node.dependency_indices.get(n)?;
            match column_type(&node.input, from)? {
                SqlType::Array(item) if node.list_type_columns.iter().any(|(list, _)| *list == from) => Some(*item),
                other => Some(other),
            }
        }
        // Names and texts go together without a cast, so that the first decides.
        LogicalPlan::Union(node) => node.inputs.iter().find_map(|input| column_type(input, n)),
        LogicalPlan::Join(node) => {
            let left = node.left.schema().fields().len();
            match node.join_type {
                JoinType::Inner | JoinType::Left | JoinType::Right | JoinType::Full if n >= left => {
                    column_type(&node.right, n - left)
                }
                JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => own_type(plan, n),
                _ if n < left => column_type(&node.left, n),
                _ => own_type(plan, n),
            }
        }
        LogicalPlan::Aggregate(node) if !node.group_expr.iter().any(|e| matches!(e, Expr::GroupingSet(_))) => {
            let expr = node.group_expr.iter().chain(&node.aggr_expr).nth(n)?;
            expr_type(expr, &node.input)
        }
        LogicalPlan::Aggregate(node) => match grouping_set_to_exprlist(&node.group_expr).ok()?.get(n) {
            Some(key) => expr_type(key, &node.input),
            None => call_type(plan, n, &node.aggr_expr, &node.input),
        },
        LogicalPlan::Subquery(lateral) => column_type(&lateral.subquery, n),
        other => own_type(other, n),
    }
}

/// What the n-th column of the plan says of itself.
fn own_type(plan: &LogicalPlan, n: usize) -> Option<SqlType> {
    plan.schema().fields().get(n).map(|field| SqlType::of_field(field))
}

fn expr_type(expr: &Expr, input: &LogicalPlan) -> Option<SqlType> {
    match expr {
        Expr::Alias(alias) => expr_type(&alias.expr, input),
        Expr::Column(column) => match input.schema().maybe_index_of_column(column) {
            Some(n) => column_type(input, n),
            None => known(expr, input),
        },
        Expr::Literal(ScalarValue::Null | ScalarValue::Utf8(_), _) => None,
        // ELSE counts first.
        Expr::Case(case) => {
            let mut results = case.else_expr.iter().chain(case.when_then_expr.iter().map(|(_, then)| then));
            results.find_map(|e| expr_type(e, input))
        }
        Expr::ScalarFunction(call) => match call.func.name() {
            "coalesce" | "greatest" | "least" => call.args.iter().find_map(|e| expr_type(e, input)),
            // It answers what `=` takes.
            "nullif" => expr_type(call.args.first()?, input)
                .map(|ty| if let SqlType::Varchar(_) = ty { SqlType::Text } else { ty }),
            // What ARRAY(SELECT …) is made of.
            "array_sorted" | "array_or_empty" | "explicit" => expr_type(call.args.first()?, input),
            "make_array" => array_of(call.args.iter().find_map(|e| expr_type(e, input))?),
            _ => known(expr, input),
        },
        Expr::AggregateFunction(call) if call.func.name() == "array_agg" => {
            array_of(expr_type(call.params.args.first()?, input)?)
        }
        Expr::AggregateFunction(_) => padded_extreme(expr, input).or_else(|| known(expr, input)),
        Expr::ScalarSubquery(query) => column_type(&query.subquery, 0),
        _ => known(expr, input),
    }
}

/// `min` and `max` of a `character` are one.
fn padded_extreme(call: &Expr, input: &LogicalPlan) -> Option<SqlType> {
    let (name, args) = match call {
        Expr::Alias(alias) => return padded_extreme(&alias.expr, input),
        Expr::AggregateFunction(call) => (call.func.name(), &call.params.args),
        Expr::WindowFunction(call) => (call.fun.name(), &call.params.args),
        _ => return None,
    };
    let arg = args.first().filter(|_| matches!(name, "min" | "max"))?;
    expr_type(arg, input).filter(|ty| matches!(ty, SqlType::Char(_)))
}

/// The n-th column of a node whose last columns are these calls.
fn call_type(plan: &LogicalPlan, n: usize, calls: &[Expr], input: &LogicalPlan) -> Option<SqlType> {
    let call = (n + calls.len()).checked_sub(plan.schema().fields().len()).and_then(|n| calls.get(n));
    call.and_then(|call| padded_extreme(call, input)).or_else(|| own_type(plan, n))
}

/// An array of arrays is the same type as the array.
fn array_of(item: SqlType) -> Option<SqlType> {
    Some(if matches!(item, SqlType::Array(_)) { item } else { SqlType::Array(Box::new(item)) })
}

/// What DataFusion says of it.
fn known(expr: &Expr, input: &LogicalPlan) -> Option<SqlType> {
    let (_, field) = expr.to_field(input.schema().as_ref()).ok()?;
    Some(SqlType::of_field(&field))
}
