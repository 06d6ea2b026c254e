//! Takes the plan of the view's query apart, into the rows that it groups and an expression for each column.

use std::collections::HashSet;
use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Column, DFSchema, Result};
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, TableScan};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::Walk;
use sightline_plan::metrics::MetricsSource;
use sightline_syntax::column_names::hide;
use sightline_syntax::parser;
use sightline_types::error;

use super::keys::{find_fault, is_subquery, refuse_sets};
use super::path::refuse_use;
use super::prune::remove_unread_joins;
use super::trap::{refuse_rows, refuse_value};
use crate::definition::Metrics;
use crate::formula::{Aggregates, guard_divisions, refuse_column};
use crate::written::{find_select, list_expressions};

pub(crate) struct Blueprint {
    /// The joined and filtered tables, before the passes.
    rows: Arc<LogicalPlan>,
    /// Each column of the view as an expression over `rows`. Those of measures hold aggregates.
    columns: Vec<Expr>,
    dimension_count: usize,
}

pub(super) fn name_aggregate(position: usize) -> String {
    hide("aggregate", position)
}

pub(super) fn name_argument(position: usize) -> String {
    hide("argument", position)
}

/// The position of an item in a list, to which it is added if it is new.
pub(super) fn intern<T: PartialEq>(list: &mut Vec<T>, item: T) -> usize {
    list.iter().position(|known| *known == item).unwrap_or_else(|| {
        list.push(item);
        list.len() - 1
    })
}

fn replace_by_column(name: String) -> Transformed<Expr> {
    Transformed::new(Expr::Column(Column::new_unqualified(name)), true, TreeNodeRecursion::Jump)
}

impl Blueprint {
    /// # Errors
    /// Those of planning the query. Its joins are not checked.
    pub(crate) fn plan(ctx: &Arc<QueryContext>, source: &MetricsSource) -> error::Result<Blueprint> {
        let (view, catalog) = (&source.view, &ctx.snapshot.catalog);
        let (dimension_count, aggregates) = (Metrics::of(catalog, view)?.dimensions.len(), Aggregates::of(catalog)?);
        let mut query = parser::packed_query(&view.query)?;
        for formula in list_expressions(find_select(&mut query)?).skip(dimension_count) {
            guard_divisions(&aggregates, formula)?;
        }
        let (rows, columns) = inline_columns(&source.draft_plan(ctx, query)?, &view.name).map_err(from_datafusion)?;
        for ((name, _), formula) in view.columns.iter().zip(&columns).skip(dimension_count) {
            check_aggregated(name, formula).map_err(from_datafusion)?;
        }
        Ok(Blueprint { rows, columns, dimension_count })
    }

    /// Why a join could multiply rows, if one could, and what it joins.
    pub(crate) fn find_fault(&self, metrics: &str) -> Option<(error::Error, &LogicalPlan)> {
        find_fault(&self.rows, metrics)
    }

    /// The formula of a measure over the results of its aggregates, each restricted by `filter`. They are added to `aggregates`,
    /// and what they read of the rows to `arguments`.
    pub(super) fn split_formula(
        &self,
        column: usize,
        filter: Option<&Expr>,
        aggregates: &mut Vec<Expr>,
        arguments: &mut Vec<Expr>,
    ) -> Result<Expr> {
        let formula = self.columns[column].clone().transform_down(|part| {
            if !matches!(part, Expr::AggregateFunction(_)) {
                return Ok(Transformed::no(part));
            }
            let mut call = part.transform_down(|read| match matches!(read, Expr::Column(_)) || is_subquery(&read) {
                true => Ok(replace_by_column(name_argument(intern(arguments, read)))),
                false => Ok(Transformed::no(read)),
            })?;
            if let Expr::AggregateFunction(call) = &mut call.data {
                let conditions = filter.cloned().into_iter().chain(call.params.filter.take().map(|own| *own));
                call.params.filter = conditions.reduce(Expr::and).map(Box::new);
            }
            Ok(replace_by_column(name_aggregate(intern(aggregates, call.data))))
        })?;
        Ok(formula.data)
    }

    /// What replaces a scan: a row for each row of the first table, with the view's columns and then the `arguments`. Only the
    /// dimensions among `mentions` are computed.
    pub(super) fn build_rows(
        &self,
        ctx: &Arc<QueryContext>,
        source: &MetricsSource,
        scan: &TableScan,
        mentions: &HashSet<String>,
        arguments: Vec<Expr>,
    ) -> Result<LogicalPlan> {
        let columns = || source.view.columns.iter().zip(&self.columns).enumerate();
        let is_computed = |position: usize, name: &String| position < self.dimension_count && mentions.contains(name);
        let computed = columns().filter(|(position, ((name, _), _))| is_computed(*position, name));
        let readers = Vec::from_iter(computed.map(|(_, (_, expr))| expr).chain(&arguments).cloned());
        let (mut rows, mut items) = (remove_unread_joins(&self.rows, &readers)?, Vec::new());
        // CREATE has checked the joins, but the reader's masks may hide a key, and a restore plans queries before it adds the keys.
        if let Some((error, _)) = find_fault(&rows, &source.view.name) {
            rows = Arc::new(refuse_rows(rows, error)?);
        }
        for (position, ((name, ty), expr)) in columns() {
            let refuse = || refuse_value(&rows, ty.field_ref(name), refuse_use(name));
            items.push(if is_computed(position, name) { expr.clone() } else { refuse() }.alias(name));
        }
        items.extend(arguments.into_iter().enumerate().map(|(n, argument)| argument.alias(name_argument(n))));
        let draft = LogicalPlanBuilder::from(rows).project(items)?.build()?;
        let rows = source.complete_plan(ctx, draft).map_err(to_datafusion)?;
        LogicalPlanBuilder::from(rows).alias(scan.table_name.clone())?.build()
    }
}

/// The input of the plan's aggregate node, and each column of the plan as an expression over it.
fn inline_columns(plan: &LogicalPlan, metrics: &str) -> Result<(Arc<LogicalPlan>, Vec<Expr>)> {
    match plan {
        LogicalPlan::Aggregate(node) => {
            let exprs = node.group_expr.iter().chain(&node.aggr_expr).map(|expr| expr.clone().unalias_nested().data);
            Ok((node.input.clone(), exprs.collect()))
        }
        LogicalPlan::Projection(node) => {
            let (rows, inputs) = inline_columns(&node.input, metrics)?;
            let exprs = node.expr.iter().map(|expr| substitute_columns(expr, node.input.schema(), &inputs));
            Ok((rows, exprs.collect::<Result<_>>()?))
        }
        LogicalPlan::SubqueryAlias(node) => inline_columns(&node.input, metrics),
        _ => Err(to_datafusion(refuse_sets(metrics))),
    }
}

fn substitute_columns(expr: &Expr, schema: &DFSchema, values: &[Expr]) -> Result<Expr> {
    let substituted = expr.clone().unalias().transform_up(|part| match &part {
        Expr::Column(column) => Ok(Transformed::yes(values[schema.index_of_column(column)?].clone())),
        _ => Ok(Transformed::no(part)),
    });
    Ok(substituted?.data)
}

/// The syntax tree does not show whether a subquery outside the aggregates reads a dimension.
fn check_aggregated(measure: &str, formula: &Expr) -> Result<()> {
    let checked = formula.apply(|part| {
        let subquery = match part {
            Expr::AggregateFunction(call) if call.func.name() == "grouping" => {
                let message = format!("measure \"{measure}\" cannot call grouping");
                return Err(to_datafusion(error::Error::new(error::SqlState::GROUPING_ERROR, message)));
            }
            Expr::AggregateFunction(_) => return Ok(TreeNodeRecursion::Jump),
            Expr::Column(column) => return Err(to_datafusion(refuse_column(measure, &column.name))),
            Expr::ScalarSubquery(subquery) => subquery,
            Expr::Exists(test) => &test.subquery,
            Expr::InSubquery(test) => &test.subquery,
            _ => return Ok(TreeNodeRecursion::Continue),
        };
        match subquery.outer_ref_columns.first() {
            Some(Expr::OuterReferenceColumn(_, column)) => Err(to_datafusion(refuse_column(measure, &column.name))),
            _ => Ok(TreeNodeRecursion::Continue),
        }
    });
    checked.map(drop)
}
