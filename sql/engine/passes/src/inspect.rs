//! Questions about subqueries and columns of plans that several passes ask.

use std::sync::Arc;

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Column, Result};
use datafusion::logical_expr::expr::{Exists, InSubquery};
use datafusion::logical_expr::{Aggregate, Expr, LogicalPlan, Projection, Sort, Subquery, Window};

use crate::datatype::datetime_operators::compares;
use crate::inline_udf::Kernel;
use crate::lower::outer_references::free;
use crate::walk::Walk;

/// The columns that a condition asks for, those of its subqueries from outside of them among them.
pub fn named_by(condition: &Expr) -> Result<Vec<Column>> {
    let mut all = condition.column_refs().into_iter().cloned().collect::<Vec<_>>();
    condition.apply(|e| {
        if let Expr::ScalarSubquery(subquery)
        | Expr::InSubquery(InSubquery { subquery, .. })
        | Expr::Exists(Exists { subquery, .. }) = e
        {
            all.extend(free(&subquery.subquery)?.into_iter().map(|(_, column)| column));
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(all)
}

/// Whether the form of an expression shows that it is a boolean.
pub(crate) fn is_condition(expr: &Expr) -> bool {
    match expr {
        Expr::BinaryExpr(binary) => binary.op.is_logic_operator() || compares(binary.op),
        Expr::Between(_) | Expr::InList(_) | Expr::Like(_) | Expr::Not(_) | Expr::IsNull(_) | Expr::IsNotNull(_) => {
            true
        }
        _ => false,
    }
}

pub fn has_subquery(expr: &Expr) -> Result<bool> {
    expr.exists(|e| Ok(matches!(e, Expr::InSubquery(_) | Expr::ScalarSubquery(_) | Expr::Exists(_))))
}

/// The aggregate, sort or window over its input with these columns added.
pub fn with_calls(node: LogicalPlan, calls: Vec<Expr>) -> Result<LogicalPlan> {
    match node {
        LogicalPlan::Aggregate(aggregate) if !calls.is_empty() => {
            let mut columns = aggregate.input.schema().columns().into_iter().map(Expr::Column).collect::<Vec<_>>();
            columns.extend(calls);
            let input = Projection::try_new(columns, aggregate.input)?;
            let input = Arc::new(LogicalPlan::Projection(input));
            Ok(LogicalPlan::Aggregate(Aggregate::try_new(input, aggregate.group_expr, aggregate.aggr_expr)?))
        }
        LogicalPlan::Sort(sort) if !calls.is_empty() => {
            let shown = sort.input.schema().columns().into_iter().map(Expr::Column).collect::<Vec<_>>();
            let columns = shown.iter().cloned().chain(calls).collect();
            let input = Arc::new(LogicalPlan::Projection(Projection::try_new(columns, sort.input)?));
            let sorted = LogicalPlan::Sort(Sort { expr: sort.expr, input, fetch: sort.fetch });
            Ok(LogicalPlan::Projection(Projection::try_new(shown, Arc::new(sorted))?))
        }
        LogicalPlan::Window(window) if !calls.is_empty() => {
            let columns = window.input.schema().columns();
            let above = window.schema.columns().split_off(columns.len());
            let shown = columns.into_iter().chain(above).map(Expr::Column).collect::<Vec<_>>();
            let below = window.input.schema().columns().into_iter().map(Expr::Column).chain(calls).collect();
            let input = Arc::new(LogicalPlan::Projection(Projection::try_new(below, window.input)?));
            let windows = LogicalPlan::Window(Window::try_new(window.window_expr, input)?);
            Ok(LogicalPlan::Projection(Projection::try_new(shown, Arc::new(windows))?))
        }
        other => Ok(other),
    }
}

/// Whether it is one aggregate over all rows, and so has one row.
pub fn aggregates(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Projection(p) => aggregates(&p.input),
        LogicalPlan::SubqueryAlias(a) => aggregates(&a.input),
        LogicalPlan::Aggregate(a) => a.group_expr.is_empty(),
        _ => false,
    }
}

/// A scalar subquery whose types have been coerced: without a row it is NULL, whatever its column says.
pub(crate) fn nullable(scalar: Subquery) -> Expr {
    let field = scalar.subquery.schema().field(0).as_ref().clone();
    match field.is_nullable() && picks(&scalar.subquery) || aggregates(&scalar.subquery) {
        true => Expr::ScalarSubquery(scalar),
        false => Kernel::same(Arc::new(field.with_nullable(true)), Expr::ScalarSubquery(scalar)),
    }
}

/// Whether it only picks rows and columns of a table: of anything else the optimiser may find out that it is never NULL.
fn picks(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Projection(node) => node.expr.iter().all(|e| e.try_as_col().is_some()) && picks(&node.input),
        LogicalPlan::Filter(_) | LogicalPlan::Sort(_) | LogicalPlan::Limit(_) | LogicalPlan::SubqueryAlias(_) => {
            plan.inputs().into_iter().all(picks)
        }
        other => matches!(other, LogicalPlan::TableScan(_)),
    }
}
