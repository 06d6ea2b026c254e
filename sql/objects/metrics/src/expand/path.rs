//! Follows a column down to the scan of the metrics whose measure it is, and carries hidden columns up the same way.

use std::sync::Arc;

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Column, JoinType, Result};
use datafusion::logical_expr::{Expr, LogicalPlan, Projection, SubqueryAlias, TableScan, Window};
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::Walk;
use sightline_plan::metrics::MetricsSource;
use sightline_types::error::{Error, SqlState};
use sightline_types::privileges::denied;
use sightline_types::sql_type::SqlType;

use super::blueprint::name_argument;
use super::keys::{MULTIPLIES_ROWS, matches_once, may_restore, replace_inputs};
use super::trap::refuse_rows;
use crate::definition::Metrics;

/// The way from a plan down to one measure.
pub(super) struct MeasurePath<'a> {
    /// Which input to take at each node.
    turns: Vec<usize>,
    pub(super) scan: &'a TableScan,
    pub(super) source: &'a MetricsSource,
    /// The measure's position among the view's columns.
    pub(super) column: usize,
}

impl<'a> MeasurePath<'a> {
    /// None unless the column is a measure that only passes through the nodes between.
    pub(super) fn find(ctx: &QueryContext, plan: &'a LogicalPlan, column: &Column) -> Result<Option<MeasurePath<'a>>> {
        let (mut plan, mut position, mut turns) = (plan, plan.schema().maybe_index_of_column(column), Vec::new());
        while let Some(index) = position {
            let (turn, inner) = match plan {
                LogicalPlan::TableScan(scan) if let Some(source) = MetricsSource::of(scan) => {
                    let metrics = Metrics::of(&ctx.snapshot.catalog, &source.view).map_err(to_datafusion)?;
                    return Ok((index >= metrics.dimensions.len()).then_some(MeasurePath {
                        turns,
                        scan,
                        source,
                        column: index,
                    }));
                }
                LogicalPlan::Projection(node) => (
                    0,
                    find_column(&node.expr[index]).and_then(|column| node.input.schema().maybe_index_of_column(column)),
                ),
                LogicalPlan::Filter(_) | LogicalPlan::Sort(_) | LogicalPlan::SubqueryAlias(_) => (0, position),
                LogicalPlan::Window(node) => (0, position.filter(|index| *index < node.input.schema().fields().len())),
                // Semi and anti joins are INTERSECT and EXCEPT.
                LogicalPlan::Join(node) if node.join_type == JoinType::Inner || node.join_type.is_outer() => {
                    index.checked_sub(node.left.schema().fields().len()).map_or((0, position), |index| (1, Some(index)))
                }
                _ => break,
            };
            turns.push(turn);
            (plan, position) = (plan.inputs()[turn], inner);
        }
        Ok(None)
    }

    pub(super) fn name(&self) -> &str {
        &self.source.view.columns[self.column].0
    }

    pub(super) fn ty(&self) -> &SqlType {
        &self.source.view.columns[self.column].1
    }

    /// Checks that the measure may be read, and is of the same scan as the first one of its query.
    pub(super) fn check_reader(&self, first: &MeasurePath<'_>) -> Result<()> {
        if self.source.refused.iter().any(|id| usize::from(id.0) == self.column + 1) {
            return Err(to_datafusion(denied("view", &self.source.view.name)));
        }
        if self.turns == first.turns { Ok(()) } else { Err(to_datafusion(self.refuse_join())) }
    }

    fn refuse_join(&self) -> Error {
        let message = format!("a join could change the number of rows of metrics \"{}\"", self.source.view.name);
        Error::new(MULTIPLIES_ROWS, message)
            .detail("Beside measures, a query can only look up rows by a unique key, and not with the metrics on the NULL side of an outer join.")
            .hint("Compute MEASURE() in a subquery, and join its result.")
    }

    /// Replaces the scan in `plan` by `rows`, and makes their last `count` columns a part of its result.
    pub(super) fn carry_arguments(
        &self,
        ctx: &QueryContext,
        plan: &LogicalPlan,
        rows: LogicalPlan,
        count: usize,
    ) -> Result<LogicalPlan> {
        // Each node, with the conditions of a WHERE right above it.
        let mut nodes = vec![(plan, Vec::new())];
        for (depth, turn) in self.turns.iter().enumerate() {
            let filters = match &nodes[depth] {
                (LogicalPlan::Filter(filter), _) => vec![&filter.predicate],
                (LogicalPlan::Join(_), filters) => filters.clone(),
                _ => Vec::new(),
            };
            nodes.push((nodes[depth].0.inputs()[*turn], filters));
        }
        nodes.into_iter().zip(&self.turns).rev().try_fold(rows, |input, ((node, filters), turn)| {
            check_unread(ctx, node)?;
            let rebuilt = rebuild_node(node, *turn, Arc::new(input), count)?;
            let LogicalPlan::Join(join) = node else { return Ok(rebuilt) };
            // On the other side of an outer join, a row of NULLs would be counted.
            let kept = if *turn == 0 { JoinType::Left } else { JoinType::Right };
            match [JoinType::Inner, kept].contains(&join.join_type) && matches_once(join, 1 - turn, &filters) {
                true => Ok(rebuilt),
                false if may_restore(ctx) => refuse_rows(Arc::new(rebuilt), self.refuse_join()),
                false => Err(to_datafusion(self.refuse_join())),
            }
        })
    }
}

/// The node over a new input number `turn`, whose last `count` columns it passes on.
fn rebuild_node(node: &LogicalPlan, turn: usize, input: Arc<LogicalPlan>, count: usize) -> Result<LogicalPlan> {
    match node {
        LogicalPlan::Projection(node) => {
            let find = |n| input.schema().qualified_field_with_unqualified_name(&name_argument(n)).map(Expr::from);
            let items = node.expr.iter().cloned().map(Ok).chain((0..count).map(find)).collect::<Result<_>>()?;
            Projection::try_new(items, input).map(LogicalPlan::Projection)
        }
        LogicalPlan::SubqueryAlias(node) => {
            SubqueryAlias::try_new(input, node.alias.clone()).map(LogicalPlan::SubqueryAlias)
        }
        LogicalPlan::Window(node) => Window::try_new(node.window_expr.clone(), input).map(LogicalPlan::Window),
        LogicalPlan::Join(join) if turn == 0 => replace_inputs(join, input, join.right.clone()),
        LogicalPlan::Join(join) => replace_inputs(join, join.left.clone(), input),
        _ => node.with_new_exprs(node.expressions(), vec![Arc::unwrap_or_clone(input)]),
    }
}

/// The column that an item of a select list merely passes on.
pub(super) fn find_column(item: &Expr) -> Option<&Column> {
    match item {
        Expr::Alias(alias) => find_column(&alias.expr),
        Expr::Column(column) => Some(column),
        _ => None,
    }
}

/// The measures of `input` that an expression reads.
pub(super) fn list_measures<'a>(
    ctx: &QueryContext,
    expr: &'a Expr,
    input: &'a LogicalPlan,
) -> Result<Vec<(&'a Column, MeasurePath<'a>)>> {
    let mut found = Vec::new();
    expr.apply(|part| {
        if let Expr::Column(column) = part {
            found.extend(MeasurePath::find(ctx, input, column)?.map(|path| (column, path)));
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(found)
}

/// Refuses an expression that needs the value of a measure for single rows.
pub(super) fn check_expression(ctx: &QueryContext, expr: &Expr, input: &LogicalPlan) -> Result<()> {
    list_measures(ctx, expr, input)?.first().map_or(Ok(()), |(_, path)| Err(to_datafusion(refuse_use(path.name()))))
}

/// Refuses a node that reads a measure. An item of a select list fails only if it is needed, and so not before it runs.
pub(super) fn check_unread(ctx: &QueryContext, node: &LogicalPlan) -> Result<()> {
    if matches!(node, LogicalPlan::Projection(_)) {
        return Ok(());
    }
    let checked = node.apply_expressions(|expr| {
        node.inputs().into_iter().try_for_each(|input| check_expression(ctx, expr, input))?;
        Ok(TreeNodeRecursion::Continue)
    });
    checked.map(drop)
}

pub(super) fn refuse_use(measure: &str) -> Error {
    Error::new(SqlState::GROUPING_ERROR, format!("measure \"{measure}\" has a value only for a group of rows"))
        .hint("Write MEASURE(name) with GROUP BY. Filter by it in HAVING, and aggregate it again outside a subquery.")
}
