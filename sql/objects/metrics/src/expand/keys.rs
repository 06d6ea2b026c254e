//! Proves that a join finds at most one row, so that it cannot make a measure count anything twice.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::{Column, DFSchema, JoinType, Result};
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{BinaryExpr, Distinct, Expr, ExprSchemable, Join, LogicalPlan, Operator, TableScan};
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::Walk;
use sightline_plan::metrics::{MetricsSource, find_stored_table};
use sightline_plan::protect::barrier::Barrier;
use sightline_storage::catalog::{IndexColumn, IndexKey};
use sightline_syntax::parser::restore::MARKER;
use sightline_types::error::{Error, SqlState};

use super::path::find_column;

/// PostgreSQL's code for a foreign key or ON CONFLICT without a matching unique constraint is `invalid_column_reference`.
pub(crate) const MULTIPLIES_ROWS: SqlState = SqlState::new("42P10");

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

/// Checks that the rows of metrics are those of their first table.
pub(super) fn check_lookups(ctx: &QueryContext, rows: &LogicalPlan, metrics: &str) -> Result<()> {
    let error = match rows {
        LogicalPlan::Filter(_) | LogicalPlan::Projection(_) => return check_lookups(ctx, rows.inputs()[0], metrics),
        LogicalPlan::Join(join) if [JoinType::Inner, JoinType::Left].contains(&join.join_type) => {
            if matches_once(ctx, join, 1) {
                return check_lookups(ctx, &join.left, metrics);
            }
            let table = join.right.schema().iter().find_map(|(table, _)| table).map_or("", |table| table.table());
            Error::new(MULTIPLIES_ROWS, format!("the join to \"{table}\" could multiply the rows of metrics \"{metrics}\""))
                .detail("Its condition does not equate all columns of a primary key or unique constraint, or a mask hides one of them.")
                .hint("Add such a key, or join a subquery that groups by those columns.")
        }
        LogicalPlan::Unnest(_) | LogicalPlan::Join(_) => refuse_sets(metrics),
        _ if is_metrics(rows) => Error::unsupported("metrics cannot be declared on other metrics"),
        _ => return Ok(()),
    };
    Err(to_datafusion(error))
}

fn is_metrics(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::SubqueryAlias(alias) => is_metrics(&alias.input),
        other => matches!(other, LogicalPlan::TableScan(scan) if MetricsSource::of(scan).is_some()),
    }
}

/// Whether each row of the other input meets at most one row of input number `side`.
pub(super) fn matches_once(ctx: &QueryContext, join: &Join, side: usize) -> bool {
    let lookup = if side == 0 { &join.left } else { &join.right };
    let conditions = join.filter.iter().flat_map(split_conjunction).filter_map(|condition| match condition {
        Expr::BinaryExpr(BinaryExpr { left, op: Operator::Eq, right }) => Some((&**left, &**right)),
        _ => None,
    });
    let pairs = conditions.chain(join.on.iter().map(|(left, right)| (left, right)));
    let is_independent = |value: &Expr| {
        !value.is_volatile()
            && !has_subquery(value).unwrap_or(true)
            && !value.column_refs().iter().any(|column| lookup.schema().has_column(column))
    };
    let fixed =
        pairs.flat_map(|(left, right)| [(left, right), (right, left)]).filter(|(_, value)| is_independent(value));
    let keys = fixed.filter_map(|(key, _)| find_key_column(key, lookup.schema()));
    is_unique(ctx, lookup, &keys.filter_map(|key| lookup.schema().maybe_index_of_column(key)).collect())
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

/// Whether no two rows of a plan are equal in the columns at these positions.
fn is_unique(ctx: &QueryContext, plan: &LogicalPlan, columns: &BTreeSet<usize>) -> bool {
    let has_first = |count: usize| (0..count).all(|position| columns.contains(&position));
    match plan {
        _ if plan.max_rows().is_some_and(|count| count <= 1) => true,
        LogicalPlan::TableScan(scan) => has_key(ctx, scan, columns),
        LogicalPlan::Projection(node) => {
            let read = columns.iter().filter_map(|position| find_column(&node.expr[*position]));
            is_unique(
                ctx,
                &node.input,
                &read.filter_map(|column| node.input.schema().maybe_index_of_column(column)).collect(),
            )
        }
        LogicalPlan::Aggregate(node) => {
            !node.group_expr.iter().any(|key| matches!(key, Expr::GroupingSet(_))) && has_first(node.group_expr.len())
        }
        LogicalPlan::Distinct(Distinct::All(input)) => has_first(input.schema().fields().len()),
        LogicalPlan::Distinct(Distinct::On(node)) => node.on_expr.iter().all(|key| {
            columns.iter().any(|position| {
                find_column(key).is_some_and(|key| find_column(&node.select_expr[*position]) == Some(key))
            })
        }),
        LogicalPlan::Filter(_) | LogicalPlan::Sort(_) | LogicalPlan::Limit(_) | LogicalPlan::SubqueryAlias(_) => {
            is_unique(ctx, plan.inputs()[0], columns)
        }
        _ => Barrier::of(plan).is_some_and(|barrier| is_unique(ctx, barrier.input(), columns)),
    }
}

fn has_key(ctx: &QueryContext, scan: &TableScan, columns: &BTreeSet<usize>) -> bool {
    let Some((table, masked)) = find_stored_table(scan) else { return false };
    let names = columns.iter().map(|position| scan.projected_schema.field(*position).name());
    let fixed = Vec::from_iter(names.filter_map(|name| table.column(name)).map(|column| column.id));
    let is_fixed =
        |part: &IndexColumn| matches!(&part.key, IndexKey::Column(id) if fixed.contains(id) && !masked.contains(id));
    let mut keys = table.indexes.iter().filter(|index| index.unique && index.predicate.is_none());
    if keys.any(|key| key.columns.iter().all(is_fixed)) {
        return true;
    }
    // A dump creates metrics and their readers while the tables are empty, and adds the keys last.
    ctx.mark_uncacheable();
    let rows = ctx.snapshot.tables.get(&ctx.snapshot.catalog.find_root(table.id)).map(|stored| stored.rows());
    let is_restoring =
        ctx.snapshot.catalog.schemas.contains_key(MARKER) || !ctx.settings.is_on("check_function_bodies");
    is_restoring && rows == Some(0)
}
