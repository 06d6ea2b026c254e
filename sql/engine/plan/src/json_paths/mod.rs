//! Turns the paths that a query reads of a table's `jsonb` column, such as `doc->'user'->>'id'`, into columns of the scan.
//!
//! The scan can then serve them from the column cache, and the documents travel no further than they are needed. The pass goes
//! down the plan. Each node replaces the paths in its expressions by columns, and demands those of its input. A demand passes
//! filters, joins, sorts, windows, barriers and projections that leave the documents as they are, but no limit and no mask.

mod demand;
mod documents;

use std::cell::RefCell;
use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Column, DFSchema, Result, internal_datafusion_err};
use datafusion::datasource::{provider_as_source, source_as_provider};
use datafusion::logical_expr::{Expr, LogicalPlan, Projection, TableScan};
use sightline_passes::traverse::over_expressions;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_scan::ExtractedColumn;
use sightline_scan::table::Table;

use self::demand::{Demand, Input, Names, Paths};
use self::documents::{list_documents, parse_path, passes_columns, returns_side};

/// Rewrites an optimised plan.
pub(crate) fn extract_paths(plan: LogicalPlan) -> Result<LogicalPlan> {
    let found = plan.apply_nested(|node| {
        let has_documents = matches!(node, LogicalPlan::TableScan(_)) && !list_documents(node).is_empty();
        Ok(if has_documents { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    })?;
    if found != TreeNodeRecursion::Stop {
        return Ok(plan);
    }
    let mut names = Names::collect(&plan)?;
    rewrite_isolated(plan, &mut names)
}

/// Rewrites a plan whose columns must stay as they are.
fn rewrite_isolated(plan: LogicalPlan, names: &mut Names) -> Result<LogicalPlan> {
    let schema = plan.schema().clone();
    let plan = rewrite(plan, Demand::default(), names)?;
    // An empty demand lets no column go.
    if plan.schema().fields().len() == schema.fields().len() {
        return Ok(plan);
    }
    Ok(LogicalPlan::Projection(Projection::new_from_schema(Arc::new(plan), schema)))
}

/// The result has the demanded columns, and may have others that the plan did not have.
fn rewrite(plan: LogicalPlan, demand: Demand, names: &mut Names) -> Result<LogicalPlan> {
    let plan = plan.map_subqueries(|subquery| rewrite_isolated(subquery, names).map(Transformed::yes))?.data;
    let has_grouping_sets = |keys: &[Expr]| keys.iter().any(|key| matches!(key, Expr::GroupingSet(_)));
    match plan {
        LogicalPlan::TableScan(scan) => extend_scan(scan, demand),
        LogicalPlan::Projection(projection) => rewrite_projection(projection, demand, names),
        LogicalPlan::Aggregate(ref groups) if !has_grouping_sets(&groups.group_expr) => {
            let inputs = list_inputs(&plan);
            rewrite_node(plan, inputs, names)
        }
        _ if passes_columns(&plan) => {
            let mut inputs = list_inputs(&plan);
            let mut first = 0;
            for (_, input) in inputs.iter_mut().enumerate().filter(|(side, _)| returns_side(&plan, *side)) {
                first += input.inherit(&demand, first);
            }
            let before = inputs.iter().map(|input| input.schema.clone()).collect::<Vec<_>>();
            let plan = rewrite_node(plan, inputs, names)?;
            let is_same = plan.inputs().iter().zip(&before).all(|(input, schema)| input.schema() == schema);
            if is_same { Ok(plan) } else { plan.recompute_schema() }
        }
        _ => Ok(plan.map_children(|input| rewrite_isolated(input, names).map(Transformed::yes))?.data),
    }
}

/// Replaces the paths in a node's expressions, and rewrites its inputs. It keeps its schema.
fn rewrite_node(mut node: LogicalPlan, mut inputs: Vec<Input>, names: &mut Names) -> Result<LogicalPlan> {
    if inputs.iter().any(|input| !input.documents.is_empty() || !input.demand.is_empty()) {
        let paths = RefCell::new(Paths { inputs: &mut inputs, names });
        node = match node {
            LogicalPlan::Filter(mut filter) => {
                filter.predicate = paths.borrow_mut().replace_in_condition(filter.predicate)?;
                LogicalPlan::Filter(filter)
            }
            // A barrier has only constants.
            LogicalPlan::Extension(_) => node,
            _ => over_expressions(node, |expr, _| paths.borrow_mut().replace_in(expr))?.data,
        };
        node.apply_expressions(|expr| {
            expr.column_refs().into_iter().for_each(|column| inputs.iter_mut().for_each(|input| input.keep(column)));
            Ok(TreeNodeRecursion::Continue)
        })?;
    }
    let mut demands = inputs.into_iter().map(|input| input.demand);
    Ok(node.map_children(|input| rewrite(input, demands.next().unwrap_or_default(), names).map(Transformed::yes))?.data)
}

fn rewrite_projection(mut projection: Projection, demand: Demand, names: &mut Names) -> Result<LogicalPlan> {
    let mut input = Input::new(&projection.input);
    if !demand.is_empty() {
        let (mut added, mut fields) = (Vec::new(), demand.list_kept_fields(&projection.schema));
        for request in &demand.requests {
            let found = parse_path(&projection.expr[request.source])
                .and_then(|(column, path)| Some((input.find_document(column)?, path)));
            let (source, path) = found.ok_or_else(|| internal_datafusion_err!("a path has lost its document"))?;
            let name = input.request(source, path.append(&request.extraction), || request.name.clone());
            let column = Expr::Column(Column::new_unqualified(&name));
            added.push(if name == request.name { column } else { column.alias(&request.name) });
            fields.push((None, request.extraction.result_type().field_ref(&request.name)));
        }
        let kept = projection.expr.into_iter().enumerate().filter(|(position, _)| !demand.unused.contains(position));
        projection.expr = kept.map(|(_, expr)| expr).chain(added).collect();
        projection.schema = Arc::new(DFSchema::new_with_metadata(fields, projection.schema.metadata().clone())?);
    }
    rewrite_node(LogicalPlan::Projection(projection), vec![input], names)
}

fn extend_scan(mut scan: TableScan, demand: Demand) -> Result<LogicalPlan> {
    if demand.requests.is_empty() {
        return Ok(LogicalPlan::TableScan(scan));
    }
    let provider = source_as_provider(&scan.source)?;
    let table = provider.downcast_ref::<Table>().ok_or_else(|| internal_datafusion_err!("a path of no table"))?;
    let stored = scan.source.schema().fields().len();
    let projection = scan.projection.unwrap_or_else(|| (0..stored).collect());
    let (mut columns, mut fields) = (Vec::new(), demand.list_kept_fields(&scan.projected_schema));
    for request in demand.requests {
        fields.push((None, request.extraction.result_type().field_ref(&request.name)));
        columns.push(ExtractedColumn::new(projection[request.source], request.extraction, &request.name));
    }
    let kept = projection.iter().enumerate().filter(|(position, _)| !demand.unused.contains(position));
    scan.projection = Some(kept.map(|(_, column)| *column).chain(stored..stored + columns.len()).collect());
    scan.projected_schema = Arc::new(DFSchema::new_with_metadata(fields, scan.projected_schema.metadata().clone())?);
    scan.source = provider_as_source(table.with_extracted(columns));
    Ok(LogicalPlan::TableScan(scan))
}

fn list_inputs(node: &LogicalPlan) -> Vec<Input> {
    node.inputs().into_iter().map(Input::new).collect()
}
