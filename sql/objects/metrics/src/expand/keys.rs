//! Proves that a join finds at most one row, so that it cannot make a measure count anything twice.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::{Column, DFSchema, JoinType, Result};
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{
    BinaryExpr, Distinct, DistinctOn, Expr, ExprSchemable, Join, LogicalPlan, Operator, TableScan,
};
use sightline_context::query::QueryContext;
use sightline_passes::lower::distinct_on::KEYS;
use sightline_passes::walk::Walk;
use sightline_plan::metrics::{MetricsSource, find_stored_table};
use sightline_plan::protect::barrier::Barrier;
use sightline_storage::catalog::{IndexColumn, IndexKey};
use sightline_syntax::parser::restore::MARKER;
use sightline_types::error::{Error, SqlState};
use sightline_types::sql_type::SqlType;

use super::path::find_column;

/// PostgreSQL's code for ON CONFLICT without a matching unique constraint.
pub(super) const MULTIPLIES_ROWS: SqlState = SqlState::new("42P10");

pub(super) fn refuse_sets(metrics: &str) -> Error {
    let message = format!("a set-returning function would multiply the rows of metrics \"{metrics}\"");
    Error::new(MULTIPLIES_ROWS, message).hint("Declare separate metrics on a view that has a row for each element.")
}

pub(super) fn is_subquery(expr: &Expr) -> bool {
    matches!(expr, Expr::ScalarSubquery(_) | Expr::Exists(_) | Expr::InSubquery(_) | Expr::SetComparison(_))
}

pub(super) fn has_subquery(expr: &Expr) -> Result<bool> {
    expr.exists(|part| Ok(is_subquery(part)))
}

/// Why the rows of metrics might not be those of their first table, and the part of the plan that is at fault.
pub(super) fn find_fault<'a>(rows: &'a LogicalPlan, metrics: &str) -> Option<(Error, &'a LogicalPlan)> {
    match rows {
        LogicalPlan::Filter(_) | LogicalPlan::Projection(_) => find_fault(rows.inputs()[0], metrics),
        LogicalPlan::Join(join) if [JoinType::Inner, JoinType::Left].contains(&join.join_type) => {
            if matches_once(join, 1, &[]) {
                return find_fault(&join.left, metrics);
            }
            let table = join.right.schema().iter().find_map(|(table, _)| table).map_or("", |table| table.table());
            let message = format!("the join to \"{table}\" could multiply the rows of metrics \"{metrics}\"");
            let error = Error::new(MULTIPLIES_ROWS, message)
                .detail("Its condition must equate all columns of a unique key that is neither deferrable nor masked.")
                .hint("Add such a key, or join a subquery that groups by those columns.");
            Some((error, &join.right))
        }
        LogicalPlan::Unnest(_) | LogicalPlan::Join(_) => Some((refuse_sets(metrics), rows)),
        _ => is_metrics(rows).then(|| (Error::unsupported("metrics cannot be declared on other metrics"), rows)),
    }
}

/// Whether a dump may be in the middle of its restore. It drops keys first and adds them last, and meanwhile plans their readers.
pub(crate) fn may_restore(ctx: &QueryContext) -> bool {
    ctx.snapshot.catalog.schemas.contains_key(MARKER) || !ctx.settings.is_on("check_function_bodies")
}

fn is_metrics(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::SubqueryAlias(alias) => is_metrics(&alias.input),
        other => matches!(other, LogicalPlan::TableScan(scan) if MetricsSource::of(scan).is_some()),
    }
}

/// Whether each row of the other input meets at most one row of input number `side`. `filters` are applied to the join's result.
pub(super) fn matches_once(join: &Join, side: usize, filters: &[&Expr]) -> bool {
    let (lookup, other) = if side == 0 { (&join.left, &join.right) } else { (&join.right, &join.left) };
    let conditions = join.filter.iter().chain(filters.iter().copied()).flat_map(split_conjunction);
    let comparisons = conditions.filter_map(|condition| match condition {
        Expr::BinaryExpr(BinaryExpr { left, op, right }) => Some((&**left, *op, &**right)),
        _ => None,
    });
    let pairs = comparisons.chain(join.on.iter().map(|(left, right)| (left, Operator::Eq, right)));
    let (mut keys, mut matches_null) = (BTreeSet::new(), false);
    for (key, op, value) in pairs.flat_map(|(left, op, right)| [(left, op, right), (right, op, left)]) {
        let is_given = !value.is_volatile()
            && !has_subquery(value).unwrap_or(true)
            && value.column_refs().iter().all(|column| other.schema().has_column(column));
        let position = find_key_column(key, lookup.schema()).and_then(|key| lookup.schema().maybe_index_of_column(key));
        if let Some(position) =
            position.filter(|_| is_given && matches!(op, Operator::Eq | Operator::IsNotDistinctFrom))
            && let Ok((_, value)) = value.to_field(other.schema())
            && keeps_distinct(&SqlType::of_field(lookup.schema().field(position)), &SqlType::of_field(&value))
        {
            keys.insert(position);
            matches_null |= op != Operator::Eq;
        }
    }
    is_unique(lookup, &keys, matches_null)
}

/// Whether different keys stay different when they are converted for a comparison with a value.
fn keeps_distinct(key: &SqlType, value: &SqlType) -> bool {
    use SqlType::{BigInt, Char, Double, Integer, Numeric, Real, Timestamp, TimestampTz, Varchar};
    !matches!(
        (key.base(), value.base()),
        (Integer, Real) | (BigInt | Numeric(_), Real | Double) | (Varchar(_), Char(_)) | (Timestamp, TimestampTz)
    )
}

/// The column that an operand compares. The planner converts numbers to a common form, in which they stay distinct.
fn find_key_column<'a>(operand: &'a Expr, schema: &DFSchema) -> Option<&'a Column> {
    match operand {
        Expr::ScalarFunction(call) if ["numeric_key", "numeric_key_of_number"].contains(&call.name()) => {
            find_key_column(call.args.first()?, schema)
        }
        Expr::Cast(cast) if cast.expr.get_type(schema).is_ok_and(|ty| ty.is_integer()) => {
            let is_exact = matches!(cast.field.data_type(), DataType::Decimal128(_, 0..) | DataType::Int64);
            find_key_column(&cast.expr, schema).filter(|_| is_exact)
        }
        other => find_column(other),
    }
}

pub(super) fn replace_inputs(join: &Join, left: Arc<LogicalPlan>, right: Arc<LogicalPlan>) -> Result<LogicalPlan> {
    let Join { on, filter, join_type, join_constraint, null_equality, null_aware, .. } = join.clone();
    Join::try_new(left, right, on, filter, join_type, join_constraint, null_equality, null_aware).map(LogicalPlan::Join)
}

/// Whether no two rows of a plan are equal in the columns at these positions. With `matches_null`, two NULLs are equal.
fn is_unique(plan: &LogicalPlan, columns: &BTreeSet<usize>, matches_null: bool) -> bool {
    let has_first = |count: usize| (0..count).all(|position| columns.contains(&position));
    match plan {
        _ if plan.max_rows().is_some_and(|count| count <= 1) => true,
        LogicalPlan::TableScan(scan) => has_key(scan, columns, matches_null),
        LogicalPlan::Projection(node) => {
            let read = columns.iter().filter_map(|position| find_column(&node.expr[*position]));
            let positions = read.filter_map(|column| node.input.schema().maybe_index_of_column(column)).collect();
            is_unique(&node.input, &positions, matches_null)
        }
        LogicalPlan::Aggregate(node) => {
            !node.group_expr.iter().any(|key| matches!(key, Expr::GroupingSet(_))) && has_first(node.group_expr.len())
        }
        LogicalPlan::Distinct(Distinct::All(input)) => has_first(input.schema().fields().len()),
        LogicalPlan::Distinct(Distinct::On(node)) => {
            let selected = Vec::from_iter(columns.iter().map(|position| node.select_expr[*position].clone().unalias()));
            list_distinct_keys(node).into_iter().all(|key| selected.contains(&key.clone().unalias()))
        }
        LogicalPlan::Filter(_) | LogicalPlan::Sort(_) | LogicalPlan::Limit(_) | LogicalPlan::SubqueryAlias(_) => {
            is_unique(plan.inputs()[0], columns, matches_null)
        }
        _ => Barrier::of(plan).is_some_and(|barrier| is_unique(barrier.input(), columns, matches_null)),
    }
}

/// Beside ORDER BY, the node has a mark that says how many of the sort keys behind it are those of DISTINCT ON.
fn list_distinct_keys(node: &DistinctOn) -> Vec<&Expr> {
    let mark = node.on_expr.first().and_then(|mark| mark.as_literal()?.try_as_str()??.strip_prefix(KEYS)?.parse().ok());
    match mark {
        Some(count) => node.sort_expr.iter().flatten().skip(1).take(count).map(|sort| &sort.expr).collect(),
        None => node.on_expr.iter().collect(),
    }
}

fn has_key(scan: &TableScan, columns: &BTreeSet<usize>, matches_null: bool) -> bool {
    let Some((table, masked)) = find_stored_table(scan) else { return false };
    let names = columns.iter().map(|position| scan.projected_schema.field(*position).name());
    let usable = names.filter_map(|name| table.column(name)).filter(|column| column.not_null || !matches_null);
    let fixed = Vec::from_iter(usable.map(|column| column.id).filter(|id| !masked.contains(id)));
    let is_fixed = |part: &IndexColumn| matches!(&part.key, IndexKey::Column(id) if fixed.contains(id));
    let mut keys = table.indexes.iter().filter(|index| index.unique && !index.deferrable && index.predicate.is_none());
    keys.any(|key| key.columns.iter().all(is_fixed))
}
