//! Inspects the query of a pipeline: which relation is its input, and whether it can run batch by batch.

use std::collections::HashSet;
use std::sync::Arc;

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::logical_expr::{Join, JoinType, LogicalPlan};
use sightline_context::dependencies::named_relations;
use sightline_context::error::from_datafusion;
use sightline_context::object::{Object, as_owner};
use sightline_context::protect::policy::{Policy, RowSecurity};
use sightline_context::query::QueryContext;
use sightline_context::routine::list_possible_reads;
use sightline_passes::walk::WalkNested;
use sightline_plan::{SharedQuery, find_scanned_table, plan_for_inspection};
use sightline_push::is_webhook_source;
use sightline_storage::catalog::{TableDef, TableKind, TenantCatalog, ViewDef};
use sightline_syntax::copy::copy_tree;
use sightline_syntax::parser;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{SchemaId, TableId, ViewId};
use sqlparser::ast::{Query, SetExpr, TableFactor};

pub(super) fn refuse_definition(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_OBJECT_DEFINITION, message)
}

pub(super) fn read_query_text(ctx: &QueryContext, object: &Object) -> Result<String> {
    object.query(&ctx.snapshot.catalog)?.ok_or_else(|| Error::internal("a pipeline has no query"))
}

pub(super) fn find_input_of(ctx: &QueryContext, object: &Object) -> Result<Arc<TableDef>> {
    find_input(&*as_owner(ctx, &object.def)?, &parser::query(&read_query_text(ctx, object)?)?)
}

/// The input is the source that the query reads, or else its first foreign table, or else its first table.
pub(super) fn find_input(ctx: &QueryContext, query: &Query) -> Result<Arc<TableDef>> {
    let (catalog, mut named) = (&ctx.snapshot.catalog, named_relations(ctx, query));
    named.sort_by_key(|(span, _)| span.start);
    let mut tables = Vec::new();
    for (_, oid) in named {
        collect_tables(catalog, oid, &mut tables);
    }
    if tables.iter().filter(|table| table.kind == TableKind::Source).count() > 1 {
        return Err(refuse_definition("a pipeline cannot read more than one source").hint("Create one for each."));
    }
    let input = tables.into_iter().min_by_key(|table| match table.kind {
        TableKind::Source => 0,
        _ if is_webhook_source(catalog, table) => 1,
        TableKind::Foreign => 2,
        _ => 3,
    });
    input.ok_or_else(|| refuse_definition("the query of a pipeline must read a source or a table"))
}

fn collect_tables(catalog: &TenantCatalog, oid: u32, tables: &mut Vec<Arc<TableDef>>) {
    if let Some(view) = catalog.view(ViewId(oid)) {
        view.depends_on.iter().for_each(|oid| collect_tables(catalog, *oid, tables));
    } else if let Some(table) = catalog.table(TableId(oid))
        && tables.iter().all(|known| known.id != table.id)
    {
        tables.push(table.clone());
    }
}

/// Refuses the reads of the input that the runnable plan hides. They would see only the batch, so a row policy could admit too much.
pub(super) fn check_hidden_reads(
    ctx: &Arc<QueryContext>,
    object: &Object,
    query: &Query,
    input: TableId,
) -> Result<()> {
    if is_read_indirectly(&ctx.snapshot.catalog, &object.def.reads, input)? {
        return Err(Error::unsupported("a function or row policy in the query of a pipeline cannot read its input")
            .detail("It would see one batch at a time."));
    }
    let scope = ViewDef {
        id: ViewId(0),
        schema: SchemaId(0),
        name: String::new(),
        owner: ctx.identity.role,
        query: String::new(),
        search_path: ctx.relation_path(),
        columns: Vec::new(),
        depends_on: object.def.reads.clone(),
        comment: None,
        column_comments: Vec::new(),
    };
    check_plan(&plan_for_inspection(ctx, &scope, copy_tree(query), &[])?, input).map(drop)
}

/// Whether these relations and routines lead to the input through a routine or a row policy.
fn is_read_indirectly(catalog: &TenantCatalog, reads: &[u32], input: TableId) -> Result<bool> {
    let (mut pending, mut seen) = (reads.iter().map(|oid| (*oid, false)).collect::<Vec<_>>(), HashSet::new());
    while let Some((oid, is_indirect)) = pending.pop() {
        if !seen.insert((oid, is_indirect)) {
            continue;
        }
        if let Some(view) = catalog.view(ViewId(oid)) {
            pending.extend(view.depends_on.iter().map(|oid| (*oid, is_indirect)));
        } else if catalog.table(TableId(oid)).is_none() {
            pending.extend(list_possible_reads(catalog, oid).into_iter().map(|oid| (oid, true)));
        } else if is_indirect && catalog.find_root(TableId(oid)) == input {
            return Ok(true);
        } else if RowSecurity::of(catalog, oid).enabled {
            for stored in Policy::list(catalog, Some(TableId(oid)))? {
                let reads = stored.policy.list_predicates().flat_map(|predicate| &predicate.reads);
                pending.extend(reads.filter(|read| **read != oid).map(|read| (*read, true)));
            }
        }
    }
    Ok(false)
}

/// Refuses a query whose result depends on where batches end. Returns whether its rows have a defined order: that of the
/// input, or that of ORDER BY.
pub(super) fn check_plan(plan: &LogicalPlan, input: TableId) -> Result<bool> {
    let (mut refused, mut is_sorted, mut is_mixed) = (None, false, false);
    plan.apply_nested(|node| {
        match node {
            LogicalPlan::Join(join) if depends_on_batches(join, input) => refused = Some("this kind of join"),
            LogicalPlan::Union(union)
                if reads_table(node, input) && !union.inputs.iter().all(|branch| reads_table(branch, input)) =>
            {
                refused = Some("a UNION with other rows");
            }
            LogicalPlan::Subquery(subquery) if reads_table(&subquery.subquery, input) => refused = Some("a subquery"),
            LogicalPlan::TableScan(scan) if SharedQuery::of(scan).is_some_and(|with| mentions(with.plan(), input)) => {
                refused = Some("a WITH query that is used twice");
            }
            LogicalPlan::Join(_) | LogicalPlan::Union(_) | LogicalPlan::Subquery(_) => is_mixed = true,
            LogicalPlan::Sort(_) if reads_table(node, input) => is_sorted = true,
            LogicalPlan::Aggregate(_) if reads_table(node, input) => refused = Some("aggregates"),
            LogicalPlan::Window(_) if reads_table(node, input) => refused = Some("window functions"),
            LogicalPlan::Distinct(_) if reads_table(node, input) => refused = Some("DISTINCT"),
            LogicalPlan::Limit(_) if reads_table(node, input) => refused = Some("LIMIT"),
            _ => {}
        }
        Ok(TreeNodeRecursion::Continue)
    })
    .map_err(from_datafusion)?;
    match refused {
        Some(what) => Err(Error::unsupported(format!("a pipeline cannot apply {what} to its input"))
            .detail("Its query sees one batch at a time.")
            .hint("Load the rows into a table, and create a materialized view over it.")),
        None => Ok(is_sorted || !is_mixed),
    }
}

/// A join must neither pair rows of the input with each other, nor return a row of another table by what a batch has or lacks.
fn depends_on_batches(join: &Join, input: TableId) -> bool {
    use JoinType::{Inner, Left, LeftAnti, LeftMark, LeftSemi, Right, RightAnti, RightMark, RightSemi};
    match (reads_table(&join.left, input), reads_table(&join.right, input)) {
        (false, false) => false,
        (true, true) => true,
        (true, false) => !matches!(join.join_type, Inner | Left | LeftSemi | LeftAnti | LeftMark),
        (false, true) => !matches!(join.join_type, Inner | Right | RightSemi | RightAnti | RightMark),
    }
}

/// Whether the query returns at most one row for each row of the input, in the same order.
pub(super) fn is_row_by_row(plan: &LogicalPlan, input: TableId) -> bool {
    match plan {
        LogicalPlan::Projection(_) | LogicalPlan::Filter(_) | LogicalPlan::SubqueryAlias(_) => {
            plan.inputs().into_iter().all(|plan| is_row_by_row(plan, input))
        }
        LogicalPlan::TableScan(scan) => find_scanned_table(scan) == Some(input),
        _ => false,
    }
}

/// Whether a pipeline's query scans more than its input.
pub(super) fn reads_other_rows(plan: &LogicalPlan) -> bool {
    let mut scans = 0;
    let walked = plan.apply_nested(|node| {
        scans += usize::from(matches!(node, LogicalPlan::TableScan(_)));
        Ok(TreeNodeRecursion::Continue)
    });
    scans > 1 || walked.is_err()
}

/// Unlike [`reads_table`], it also looks into subqueries and shared WITH queries.
fn mentions(plan: &LogicalPlan, table: TableId) -> bool {
    let mut is_found = false;
    let walked = plan.apply_nested(|node| {
        if let LogicalPlan::TableScan(scan) = node {
            is_found |= find_scanned_table(scan) == Some(table)
                || SharedQuery::of(scan).is_some_and(|with| mentions(with.plan(), table));
        }
        Ok(if is_found { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    });
    is_found || walked.is_err()
}

fn reads_table(plan: &LogicalPlan, table: TableId) -> bool {
    match plan {
        LogicalPlan::TableScan(scan) => find_scanned_table(scan) == Some(table),
        _ => plan.inputs().into_iter().any(|input| reads_table(input, table)),
    }
}

/// Returns the query without its WHERE. A tombstone has only its key, so no condition or join may drop it.
pub(super) fn build_tombstone_query(ctx: &QueryContext, query: &Query, input: TableId) -> Result<Query> {
    let mut unfiltered = copy_tree(query);
    if let SetExpr::Select(select) = unfiltered.body.as_mut()
        && let [from] = select.from.as_slice()
        && from.joins.is_empty()
        && matches!(from.relation, TableFactor::Table { args: None, .. })
        && query.with.is_none()
        && named_relations(ctx, query).iter().any(|(_, oid)| *oid == input.0)
    {
        select.selection = None;
        return Ok(unfiltered);
    }
    Err(Error::unsupported("a pipeline that deletes rows must select directly from its source, without joins"))
}
