//! Follows the columns of a logical plan down to its tables.

use std::collections::{BTreeSet, HashMap};

use datafusion::catalog::cte_worktable::CteWorkTable;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Column, DFSchemaRef, JoinType, Result};
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::utils::grouping_set_to_exprlist;
use datafusion::logical_expr::{Aggregate, Distinct, Expr, Join, LogicalPlan, RecursiveQuery, TableScan, Unnest};
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_passes::coerce::recursive_cte_types::PLAIN;
use sightline_passes::walk::Walk;
use sightline_plan::{SharedQuery, find_scanned_table};
use sightline_segments::segment_bitmap::LOAD;
use sightline_types::error::{Error, SqlState};
use sightline_types::ids::{HIDDEN_SCHEMA, TableId};

use super::{ALL_COLUMNS, Edge, Origin, Usage};

/// Bounds the stack. An ordinary view adds about four levels.
const DEPTH_MAX: usize = 200;
/// The name of the function that a correlated subquery becomes in a plan that can run.
const SUBQUERY_FUNCTION: &str = "subquery";

type Origins = BTreeSet<Origin>;

#[derive(Debug)]
pub(super) struct Lineage {
    pub(super) columns: Vec<Origins>,
    filters: Origins,
    pub(super) influences: Influences,
    /// The plan has subqueries that could not be followed, unlike a plan for inspection.
    pub(super) is_partial: bool,
}

/// All that can affect which rows there are. Masks rely on it, so it errs towards too much.
#[derive(Debug, Default)]
pub(super) struct Influences {
    pub(super) selecting: Origins,
    /// What groups, sorts, deduplicates or multiplies rows.
    pub(super) arranging: Origins,
    pub(super) tables: BTreeSet<TableId>,
    /// Some values come from where the plan does not show.
    pub(super) is_opaque: bool,
}

impl Lineage {
    /// `targets` are the numbers of the columns that the plan's columns fill.
    pub(super) fn list_edges(self, targets: impl Iterator<Item = u16>) -> Vec<Edge> {
        let columns = targets.zip(self.columns).chain([(ALL_COLUMNS, self.filters)]);
        columns.flat_map(|(target, origins)| origins.into_iter().map(move |origin| (target, origin))).collect()
    }
}

pub(super) fn trace_plan(ctx: &QueryContext, plan: &LogicalPlan) -> Result<Lineage> {
    let mut tracer = Tracer {
        ctx,
        scopes: Vec::new(),
        work_tables: Vec::new(),
        shared: HashMap::new(),
        filters: Origins::new(),
        influences: Influences::default(),
        depth: 0,
        limits: 0,
        is_partial: false,
    };
    let columns = tracer.trace_node(plan)?;
    Ok(Lineage { columns, filters: tracer.filters, influences: tracer.influences, is_partial: tracer.is_partial })
}

struct Tracer<'a> {
    ctx: &'a QueryContext,
    /// The inputs whose columns an expression may name, innermost last.
    scopes: Vec<(DFSchemaRef, Vec<Origins>)>,
    /// What is known of the enclosing recursive queries.
    work_tables: Vec<Vec<Origins>>,
    /// The WITH queries that are named more than once.
    shared: HashMap<usize, Vec<Origins>>,
    filters: Origins,
    influences: Influences,
    depth: usize,
    /// The number of enclosing LIMITs, under which a sort selects rows.
    limits: usize,
    is_partial: bool,
}

fn mark_usage(origins: Origins, usage: Usage) -> Origins {
    origins.into_iter().map(|origin| Origin { usage, ..origin }).collect()
}

fn merge_columns(columns: &mut [Origins], others: Vec<Origins>) {
    columns.iter_mut().zip(others).for_each(|(origins, other)| origins.extend(other));
}

impl Tracer<'_> {
    /// Returns the origins of each column of a node.
    fn trace_node(&mut self, node: &LogicalPlan) -> Result<Vec<Origins>> {
        self.ctx.limits.check().map_err(to_datafusion)?;
        if self.depth >= DEPTH_MAX {
            return Err(to_datafusion(Error::new(SqlState::STATEMENT_TOO_COMPLEX, "the query is nested too deeply")));
        }
        let (outer, limit) = (self.scopes.len(), usize::from(matches!(node, LogicalPlan::Limit(_))));
        (self.depth, self.limits) = (self.depth + 1, self.limits + limit);
        let mut columns = match node {
            LogicalPlan::TableScan(scan) => self.trace_scan(scan)?,
            LogicalPlan::RecursiveQuery(query) => self.trace_recursion(query)?,
            _ => {
                // The right side of a lateral join names columns of the left one.
                for input in node.inputs() {
                    let columns = self.trace_node(input)?;
                    self.scopes.push((input.schema().clone(), columns));
                }
                self.trace_operator(node, outer)?
            }
        };
        self.scopes.truncate(outer);
        (self.depth, self.limits) = (self.depth - 1, self.limits - limit);
        columns.resize(node.schema().fields().len(), Origins::new());
        Ok(columns)
    }

    /// The node's inputs are the scopes from `first` on.
    fn trace_operator(&mut self, node: &LogicalPlan, first: usize) -> Result<Vec<Origins>> {
        let mut inputs = Vec::from_iter(self.scopes[first..].iter().map(|(_, columns)| columns.clone()));
        self.add_influences(node, &inputs.concat())?;
        match node {
            LogicalPlan::Projection(projection) => return self.trace_exprs(&projection.expr),
            LogicalPlan::Aggregate(aggregate) => return self.trace_aggregate(aggregate),
            LogicalPlan::Join(join) => return self.trace_join(join, inputs),
            LogicalPlan::Unnest(unnest) => return Ok(trace_unnest(unnest, &inputs.concat())),
            LogicalPlan::Extension(extension) => {
                let passes_columns = extension.node.name() != "RelationFunction";
                return Ok(self.trace_extension(node, first, passes_columns));
            }
            LogicalPlan::Distinct(Distinct::On(distinct)) => {
                let order = distinct.sort_expr.iter().flatten().map(|sort| &sort.expr);
                self.add_filters(distinct.on_expr.iter().chain(order))?;
                return self.trace_exprs(&distinct.select_expr);
            }
            LogicalPlan::Window(window) => {
                inputs.push(self.trace_exprs(&window.window_expr)?);
                return Ok(inputs.concat());
            }
            LogicalPlan::Filter(filter) => self.add_filters([&filter.predicate])?,
            LogicalPlan::Sort(sort) if self.limits > 0 || sort.fetch.is_some() => {
                self.add_filters(sort.expr.iter().map(|sort| &sort.expr))?;
            }
            LogicalPlan::Values(values) => {
                for row in &values.values {
                    inputs.push(self.trace_exprs(row)?);
                }
            }
            _ => {}
        }
        // The rest passes columns on by position, as a union does.
        let mut columns = vec![Origins::new(); node.schema().fields().len()];
        inputs.into_iter().for_each(|input| merge_columns(&mut columns, input));
        Ok(columns)
    }

    /// Adds those that are not filters.
    fn add_influences(&mut self, node: &LogicalPlan, input: &[Origins]) -> Result<()> {
        let (columns, selects) = match node {
            LogicalPlan::Sort(_) => (self.trace_exprs(&node.expressions())?, false),
            LogicalPlan::Limit(_) => (self.trace_exprs(&node.expressions())?, true),
            LogicalPlan::Distinct(Distinct::All(_)) => (input.to_vec(), false),
            LogicalPlan::Unnest(unnest) => {
                (unnest.list_type_columns.iter().filter_map(|(n, _)| input.get(*n).cloned()).collect(), false)
            }
            LogicalPlan::Extension(extension) if extension.node.name() != "Barrier" => {
                ([input, &self.trace_exprs(&node.expressions())?].concat(), true)
            }
            _ => return Ok(()),
        };
        let Influences { selecting, arranging, .. } = &mut self.influences;
        if selects { selecting } else { arranging }.extend(columns.into_iter().flatten());
        Ok(())
    }

    fn trace_scan(&mut self, scan: &TableScan) -> Result<Vec<Origins>> {
        let all = if let Some(query) = SharedQuery::of(scan) {
            if !self.shared.contains_key(&query.id()) {
                let columns = self.trace_node(query.plan())?;
                self.shared.insert(query.id(), columns);
            }
            self.shared[&query.id()].clone()
        } else if source_as_provider(&scan.source).is_ok_and(|provider| provider.is::<CteWorkTable>()) {
            self.work_tables.last().cloned().unwrap_or_default()
        } else if let Some(plan) = scan.source.get_logical_plan() {
            self.trace_node(&plan)?
        } else {
            let table = find_scanned_table(scan).and_then(|id| self.ctx.snapshot.catalog.table(id));
            self.influences.tables.extend(table.map(|table| table.id));
            // A series has one column. Anything else, such as rows with their `ctid`, may stand for a table.
            let is_series = scan.source.schema().fields().len() == 1;
            self.influences.is_opaque |= table.map_or(!is_series, |table| table.schema == HIDDEN_SCHEMA);
            let find_origin = |name: &str| {
                let (table, column) = (table?.id.0, table?.column(name)?.id.0);
                Some(Origin { table, column, usage: Usage::Copy })
            };
            scan.source.schema().fields().iter().map(|field| Origins::from_iter(find_origin(field.name()))).collect()
        };
        Ok(match &scan.projection {
            Some(positions) => positions.iter().map(|n| all.get(*n).cloned().unwrap_or_default()).collect(),
            None => all,
        })
    }

    /// Repeats the recursive term until it finds no new origin.
    fn trace_recursion(&mut self, query: &RecursiveQuery) -> Result<Vec<Origins>> {
        let mut columns = self.trace_node(&query.static_term)?;
        loop {
            self.work_tables.push(columns.clone());
            merge_columns(&mut columns, self.trace_node(&query.recursive_term)?);
            if self.work_tables.pop().as_ref() == Some(&columns) {
                self.influences.arranging.extend(columns.iter().flatten().filter(|_| query.is_distinct));
                return Ok(columns);
            }
        }
    }

    fn trace_aggregate(&mut self, aggregate: &Aggregate) -> Result<Vec<Origins>> {
        let keys = grouping_set_to_exprlist(&aggregate.group_expr)?;
        let mut columns = self.trace_exprs(keys)?;
        self.filters.extend(mark_usage(columns.iter().flatten().copied().collect(), Usage::Filter));
        self.influences.arranging.extend(columns.iter().flatten());
        // Grouping sets add a column behind the keys.
        columns.resize(aggregate.schema.fields().len() - aggregate.aggr_expr.len(), Origins::new());
        columns.extend(self.trace_exprs(&aggregate.aggr_expr)?);
        Ok(columns)
    }

    fn trace_join(&mut self, join: &Join, mut inputs: Vec<Vec<Origins>>) -> Result<Vec<Origins>> {
        self.add_filters(join.on.iter().map(|(_, right)| right).chain(&join.filter))?;
        // Both sides of a set operation may have the same names.
        let right = self.scopes.pop();
        self.add_filters(join.on.iter().map(|(left, _)| left))?;
        self.scopes.extend(right);
        Ok(match join.join_type {
            JoinType::Inner | JoinType::Left | JoinType::Right | JoinType::Full => inputs.concat(),
            JoinType::LeftSemi | JoinType::LeftAnti | JoinType::LeftMark => inputs.swap_remove(0),
            JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => inputs.swap_remove(1),
        })
    }

    /// A column that an unknown node does not pass on by name may depend on all of its input.
    fn trace_extension(&self, node: &LogicalPlan, first: usize, passes_columns: bool) -> Vec<Origins> {
        let all = self.scopes[first..].iter().flat_map(|(_, columns)| columns).flatten().copied().collect();
        let all = mark_usage(all, Usage::Computed);
        let find_passed = |column: &Column| self.find_column(column, first).filter(|_| passes_columns);
        node.schema().columns().iter().map(|column| find_passed(column).unwrap_or(&all).clone()).collect()
    }

    fn find_column(&self, column: &Column, first: usize) -> Option<&Origins> {
        self.scopes[first..]
            .iter()
            .rev()
            .find_map(|(schema, columns)| columns.get(schema.maybe_index_of_column(column)?))
    }

    fn add_filters<'e>(&mut self, exprs: impl IntoIterator<Item = &'e Expr>) -> Result<()> {
        let origins: Origins = self.trace_exprs(exprs)?.into_iter().flatten().collect();
        self.influences.selecting.extend(&origins);
        self.filters.extend(mark_usage(origins, Usage::Filter));
        Ok(())
    }

    fn trace_exprs<'e>(&mut self, exprs: impl IntoIterator<Item = &'e Expr>) -> Result<Vec<Origins>> {
        exprs.into_iter().map(|expr| self.trace_expr(expr)).collect()
    }

    fn trace_expr(&mut self, expr: &Expr) -> Result<Origins> {
        let (mut origins, mut is_copy) = (Origins::new(), true);
        expr.apply(|part| {
            let subquery = match part {
                Expr::Column(column) | Expr::OuterReferenceColumn(_, column) => {
                    self.influences.is_opaque |= self.find_column(column, 0).is_none();
                    origins.extend(self.find_column(column, 0).into_iter().flatten().copied());
                    return Ok(TreeNodeRecursion::Continue);
                }
                Expr::Alias(_) => return Ok(TreeNodeRecursion::Continue),
                Expr::ScalarFunction(call) if call.func.name() == PLAIN => return Ok(TreeNodeRecursion::Continue),
                Expr::ScalarSubquery(subquery) => Some(subquery),
                Expr::InSubquery(test) => Some(&test.subquery),
                Expr::SetComparison(test) => Some(&test.subquery),
                Expr::Exists(test) => {
                    self.trace_node(&test.subquery.subquery)?;
                    None
                }
                Expr::ScalarFunction(call) => {
                    self.is_partial |= call.func.name() == SUBQUERY_FUNCTION;
                    self.influences.is_opaque |= call.func.name() == LOAD;
                    None
                }
                _ => None,
            };
            if let Some(subquery) = subquery {
                origins.extend(self.trace_node(&subquery.subquery)?.into_iter().flatten());
            }
            is_copy = false;
            Ok(TreeNodeRecursion::Continue)
        })?;
        Ok(if is_copy { origins } else { mark_usage(origins, Usage::Computed) })
    }
}

fn trace_unnest(unnest: &Unnest, input: &[Origins]) -> Vec<Origins> {
    let trace_column = |n: &usize| {
        let origins = input.get(*n).cloned().unwrap_or_default();
        let is_list = unnest.list_type_columns.iter().any(|(list, _)| list == n);
        if is_list || unnest.struct_type_columns.contains(n) { mark_usage(origins, Usage::Computed) } else { origins }
    };
    unnest.dependency_indices.iter().map(trace_column).collect()
}
