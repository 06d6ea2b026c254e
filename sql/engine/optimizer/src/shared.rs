//! Plans the WITH queries that a statement reads several times.
//!
//! Each one computes only the columns that some reader needs, and only the rows that some reader's filter can pass. One that
//! returns more rows than it reads is inlined instead, so that the joins of its readers can restrict it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{HashMap, HashSet, Result};
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::utils::{conjunction, disjunction, split_conjunction};
use datafusion::logical_expr::{Expr, Filter, LogicalPlan, Projection, TableScan, TableSource};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_plan::SharedQuery;
use sightline_plan::interrupt::run_planning;

use crate::conditions::{has_plain_equality, is_movable, may_fail};
use crate::optimizer::Optimizer;
use crate::{count_table_rows, top_rows};

/// What one scan needs of a WITH query.
struct Reader {
    positions: Vec<usize>,
    /// The conditions that read one column and cannot fail, by the position of that column.
    conditions: BTreeMap<usize, Vec<Expr>>,
}

/// What the scans of a WITH query become.
enum Replacement {
    Source(Arc<dyn TableSource>),
    /// A plan, and the position in the original query of each of its columns.
    Inline(Arc<LogicalPlan>, Vec<usize>),
}

/// The positions of the columns that a scan returns.
pub(crate) fn list_positions(scan: &TableScan) -> Vec<usize> {
    scan.projection.clone().unwrap_or_else(|| (0..scan.projected_schema.fields().len()).collect())
}

/// The WITH queries that a plan reads, directly or not. Each comes after those that it reads.
pub(crate) fn list_queries(plan: &LogicalPlan) -> Result<Vec<SharedQuery>> {
    let (mut ordered, mut entered) = (Vec::new(), HashSet::new());
    let mut stack = list_direct_queries(plan)?.into_iter().map(|query| (query, false)).collect::<Vec<_>>();
    while let Some((query, is_expanded)) = stack.pop() {
        if is_expanded {
            ordered.push(query);
        } else if entered.insert(query.id()) {
            let inner = list_direct_queries(query.plan())?;
            stack.push((query, true));
            stack.extend(inner.into_iter().map(|query| (query, false)));
        }
    }
    Ok(ordered)
}

fn list_direct_queries(plan: &LogicalPlan) -> Result<Vec<SharedQuery>> {
    let mut queries = Vec::new();
    plan.apply_nested(|node| {
        if let LogicalPlan::TableScan(scan) = node {
            queries.extend(SharedQuery::of(scan));
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(queries)
}

/// Narrows and optimises the WITH queries that are not optimised yet.
pub(crate) fn narrow_queries(ctx: &QueryContext, state: &SessionState, plan: LogicalPlan) -> Result<LogicalPlan> {
    let mut queries = list_queries(&plan)?;
    queries.retain(|query| !query.is_pinned() && query.positions().is_none());
    if queries.is_empty() {
        return Ok(plan);
    }
    let mut readers = HashMap::new();
    collect_readers(&plan, &mut readers)?;
    // Readers first: a filter that is pushed into one query may reach the queries that it reads.
    let mut narrowed = Vec::new();
    for query in queries.iter().rev() {
        let Some(own) = readers.remove(&query.id()) else { continue };
        let (inner, positions) = narrow_query(query.plan(), &own)?;
        let inner = run_planning(ctx, || state.optimize(&inner).map_err(from_datafusion)).map_err(to_datafusion)?;
        collect_readers(&inner, &mut readers)?;
        narrowed.push((query, inner, positions));
    }
    let mut replacements = HashMap::new();
    for (query, inner, positions) in narrowed.into_iter().rev() {
        let optimized = query.with_optimized_plan(replace_scans(inner, &replacements)?, positions);
        replacements.insert(query.id(), Replacement::Source(optimized.into_source()));
    }
    replace_scans(plan, &replacements)
}

/// Orders the joins of `queries`, which come from [`list_queries`], and returns the plan that reads their replacements.
pub(crate) fn refine_queries(
    optimizer: &mut Optimizer<'_>,
    plan: LogicalPlan,
    queries: &[SharedQuery],
) -> Result<LogicalPlan> {
    let mut replacements = HashMap::new();
    for query in queries.iter().filter(|query| !query.is_pinned()) {
        let Some(positions) = query.positions().map(<[usize]>::to_vec) else { continue };
        let inner = replace_scans(query.plan().clone(), &replacements)?;
        let (ordered, estimate) = optimizer.optimize(inner.clone(), true)?;
        let is_expanding = estimate.as_ref().is_some_and(|found| found.rows > 2.0 * count_table_rows(&inner) as f64);
        let replacement = if is_expanding && can_inline(query, &inner, &positions)? {
            Replacement::Inline(Arc::new(inner), positions)
        } else {
            let names = positions.iter().copied().zip(ordered.schema().columns()).collect();
            let planned = query.with_optimized_plan(top_rows::add_prefilters(ordered)?, positions);
            optimizer.shared.extend(estimate.map(|estimate| (planned.id(), (estimate, names))));
            Replacement::Source(planned.into_source())
        };
        replacements.insert(query.id(), replacement);
    }
    replace_scans(plan, &replacements)
}

/// Rewrites the plan of each optimised WITH query once, and returns the plan that reads the results.
///
/// # Errors
/// Those of `rewrite`.
pub fn rewrite_shared_queries(
    plan: LogicalPlan,
    rewrite: &mut dyn FnMut(LogicalPlan) -> Result<LogicalPlan>,
) -> Result<LogicalPlan> {
    let mut replacements = HashMap::new();
    for query in list_queries(&plan)?.iter().filter(|query| !query.is_pinned()) {
        let Some(positions) = query.positions().map(<[usize]>::to_vec) else { continue };
        let inner = rewrite(replace_scans(query.plan().clone(), &replacements)?)?;
        replacements.insert(query.id(), Replacement::Source(query.with_optimized_plan(inner, positions).into_source()));
    }
    replace_scans(plan, &replacements)
}

fn collect_readers(plan: &LogicalPlan, readers: &mut HashMap<usize, Vec<Reader>>) -> Result<()> {
    // A scan is visited right after the filter above it, unless that has subqueries.
    let mut filter: Option<(*const LogicalPlan, Expr)> = None;
    plan.apply_nested(|node| {
        match node {
            LogicalPlan::Filter(above) if matches!(above.input.as_ref(), LogicalPlan::TableScan(_)) => {
                filter = Some((Arc::as_ptr(&above.input), above.predicate.clone()));
            }
            LogicalPlan::TableScan(scan) => {
                // Below a limit, a filter would change which rows are read.
                let filter = filter.take().filter(|(input, _)| std::ptr::eq(*input, node) && scan.fetch.is_none());
                if let Some(query) = SharedQuery::of(scan) {
                    let reader = describe_reader(scan, filter.as_ref().map(|(_, predicate)| predicate));
                    readers.entry(query.id()).or_default().push(reader);
                }
            }
            _ => filter = None,
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(())
}

fn describe_reader(scan: &TableScan, predicate: Option<&Expr>) -> Reader {
    let (positions, schema) = (list_positions(scan), &scan.projected_schema);
    let mut conditions = BTreeMap::<usize, Vec<Expr>>::new();
    for condition in predicate.into_iter().flat_map(split_conjunction) {
        if let [column] = Vec::from_iter(condition.column_refs())[..]
            && let Some(n) = schema.maybe_index_of_column(column)
            && has_plain_equality(schema.field(n).data_type())
            && is_movable(condition)
            && !may_fail(condition, schema)
        {
            conditions.entry(positions[n]).or_default().push(condition.clone());
        }
    }
    Reader { positions, conditions }
}

/// Adds what the readers have in common to a query. Returns it with the original position of each remaining column.
fn narrow_query(plan: &LogicalPlan, readers: &[Reader]) -> Result<(LogicalPlan, Vec<usize>)> {
    let columns = plan.schema().columns();
    // Every call of a function such as `nextval` must still happen.
    if has_expression(plan, Expr::is_volatile)? || columns.is_empty() {
        return Ok((plan.clone(), (0..columns.len()).collect()));
    }
    let mut positions = readers.iter().flat_map(|reader| reader.positions.iter().copied()).collect::<BTreeSet<_>>();
    if positions.is_empty() {
        positions.insert(0);
    }
    // One condition for each column, so that each can move as far down as its column does.
    let mut conditions = Vec::new();
    for position in &positions {
        let branches = readers.iter().map(|reader| conjunction(reader.conditions.get(position)?.iter().cloned()));
        let Some(branches) = branches.collect::<Option<Vec<_>>>() else { continue };
        let mut distinct = Vec::new();
        for branch in branches {
            let rename = |expr| match expr {
                Expr::Column(_) => Ok(Transformed::yes(Expr::Column(columns[*position].clone()))),
                other => Ok(Transformed::no(other)),
            };
            let branch = branch.transform_up(rename)?.data;
            if !distinct.contains(&branch) {
                distinct.push(branch);
            }
        }
        conditions.extend(disjunction(distinct));
    }
    let mut input = Arc::new(plan.clone());
    if let Some(predicate) = conjunction(conditions) {
        input = Arc::new(LogicalPlan::Filter(Filter::try_new(predicate, input)?));
    }
    let exprs = positions.iter().map(|position| Expr::Column(columns[*position].clone())).collect();
    Ok((LogicalPlan::Projection(Projection::try_new(exprs, input)?), positions.into_iter().collect()))
}

fn has_expression(plan: &LogicalPlan, test: impl Fn(&Expr) -> bool) -> Result<bool> {
    let mut found = false;
    plan.apply_nested(|node| {
        node.apply_expressions(|expr| {
            found |= test(expr);
            Ok(TreeNodeRecursion::Continue)
        })
    })?;
    Ok(found)
}

/// Whether each evaluation returns the same rows, with the SQL types that the readers expect.
fn can_inline(query: &SharedQuery, plan: &LogicalPlan, positions: &[usize]) -> Result<bool> {
    let is_plain = |node: &LogicalPlan| match node {
        LogicalPlan::Projection(_) | LogicalPlan::Filter(_) | LogicalPlan::Join(_) | LogicalPlan::SubqueryAlias(_) => {
            true
        }
        LogicalPlan::TableScan(scan) => scan.fetch.is_none(),
        _ => false,
    };
    let expected = query.schema();
    let mut fields = plan.schema().fields().iter().zip(positions);
    // Inlining a chain of queries would multiply its size at each step.
    Ok(list_direct_queries(query.plan())?.is_empty()
        && fields.all(|(field, position)| field.metadata() == expected.field(*position).metadata())
        && !plan.exists(|node| Ok(!is_plain(node)))?
        && !has_expression(plan, |expr| !is_movable(expr))?)
}

fn replace_scans(plan: LogicalPlan, replacements: &HashMap<usize, Replacement>) -> Result<LogicalPlan> {
    if replacements.is_empty() {
        return Ok(plan);
    }
    let replace = |node| {
        let LogicalPlan::TableScan(scan) = node else { return Ok(Transformed::no(node)) };
        Ok(match SharedQuery::of(&scan).and_then(|query| replacements.get(&query.id())) {
            None => Transformed::no(LogicalPlan::TableScan(scan)),
            Some(Replacement::Source(source)) => {
                Transformed::yes(LogicalPlan::TableScan(TableScan { source: source.clone(), ..scan }))
            }
            Some(Replacement::Inline(inner, positions)) => {
                let columns = inner.schema().columns();
                let exprs = list_positions(&scan).into_iter().zip(scan.projected_schema.iter());
                let exprs = exprs.map(|(position, (qualifier, field))| {
                    let column = columns[positions.partition_point(|earlier| *earlier < position)].clone();
                    Expr::Column(column).alias_qualified(qualifier.cloned(), field.name())
                });
                let list =
                    Projection::try_new_with_schema(exprs.collect(), inner.clone(), scan.projected_schema.clone());
                Transformed::yes(LogicalPlan::Projection(list?))
            }
        })
    };
    Ok(plan.transform_up_nested(replace)?.data)
}
