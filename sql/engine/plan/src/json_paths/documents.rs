//! Traces the `jsonb` columns of tables up through a plan.

use datafusion::common::{Column, DFSchema, ScalarValue};
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::{Expr, JoinType, LogicalPlan};
use sightline_functions::json::Extraction;
use sightline_scan::table::Table;

/// A column of a plan that is a document of a table, or a value inside one.
#[derive(Clone, Copy)]
pub(super) struct Document {
    pub(super) position: usize,
    /// It has passed a limit. Reading the paths of the few rows that are left is cheaper than asking the scan for them.
    pub(super) is_limited: bool,
}

pub(super) fn list_documents(plan: &LogicalPlan) -> Vec<Document> {
    match plan {
        LogicalPlan::TableScan(scan) => {
            let Ok(provider) = source_as_provider(&scan.source) else { return Vec::new() };
            let Some(table) = provider.downcast_ref::<Table>() else { return Vec::new() };
            let is_document = |at: &usize| table.can_extract(scan.projection.as_ref().map_or(*at, |all| all[*at]));
            let positions = (0..scan.projected_schema.fields().len()).filter(is_document);
            positions.map(|position| Document { position, is_limited: false }).collect()
        }
        LogicalPlan::Projection(projection) => {
            let below = list_documents(&projection.input);
            let trace = |(position, expr): (usize, &Expr)| {
                let (column, _) = parse_path(expr).filter(|(_, path)| path.is_json())?;
                let source = find_among(projection.input.schema(), below.iter().map(|d| d.position), column)?;
                below.iter().find(|document| document.position == source).map(|found| Document { position, ..*found })
            };
            if below.is_empty() { Vec::new() } else { projection.expr.iter().enumerate().filter_map(trace).collect() }
        }
        _ if passes_columns(plan) => {
            let limits = match plan {
                LogicalPlan::Sort(sort) => sort.fetch.is_some(),
                other => matches!(other, LogicalPlan::Limit(_)),
            };
            let (mut documents, mut first) = (Vec::new(), 0);
            for (_, input) in plan.inputs().into_iter().enumerate().filter(|(side, _)| returns_side(plan, *side)) {
                let pass = |d: Document| Document { position: first + d.position, is_limited: d.is_limited || limits };
                documents.extend(list_documents(input).into_iter().map(pass));
                first += input.schema().fields().len();
            }
            documents
        }
        _ => Vec::new(),
    }
}

/// The position of a column, if it is one of these. Most are not, which their names tell sooner than a search of the schema.
pub(super) fn find_among(schema: &DFSchema, positions: impl Iterator<Item = usize>, column: &Column) -> Option<usize> {
    let mut named = positions.filter(|position| *schema.field(*position).name() == column.name);
    named.find(|position| schema.maybe_index_of_column(column) == Some(*position))
}

/// Whether a node returns the columns of its inputs, whichever they are.
pub(super) fn passes_columns(node: &LogicalPlan) -> bool {
    match node {
        LogicalPlan::Filter(_)
        | LogicalPlan::Join(_)
        | LogicalPlan::Limit(_)
        | LogicalPlan::Sort(_)
        | LogicalPlan::SubqueryAlias(_)
        | LogicalPlan::Window(_) => true,
        LogicalPlan::Extension(extension) => matches!(extension.node.name(), "Barrier" | "SizeHint"),
        _ => false,
    }
}

pub(super) fn returns_side(node: &LogicalPlan, side: usize) -> bool {
    let LogicalPlan::Join(join) = node else { return true };
    match join.join_type {
        JoinType::Inner | JoinType::Left | JoinType::Right | JoinType::Full => true,
        JoinType::LeftSemi | JoinType::LeftAnti | JoinType::LeftMark => side == 0,
        JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => side == 1,
    }
}

/// The column that an expression is, or that it applies accessors to, and their path.
pub(super) fn parse_path(expr: &Expr) -> Option<(&Column, Extraction)> {
    match expr {
        Expr::Column(column) => Some((column, Extraction::default())),
        Expr::Alias(alias) => parse_path(&alias.expr),
        Expr::ScalarFunction(call) if call.name().contains("jsonb") => {
            let (document, rest) = call.args.split_first()?;
            let constants = rest.iter().map(read_constant).collect::<Option<Vec<_>>>()?;
            let (column, path) = parse_path(document)?;
            Some((column, path.append_call(call.name(), &constants)?))
        }
        _ => None,
    }
}

pub(super) fn read_constant(expr: &Expr) -> Option<&ScalarValue> {
    match expr {
        Expr::Alias(alias) => read_constant(&alias.expr),
        other => other.as_literal(),
    }
}
