//! The lineage of statements that fill a table. The table has one record for each source table, which is written only when a
//! statement adds an edge.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sightline_context::dependencies::relations_of;
use sightline_context::query::QueryContext;
use sightline_context::resolve::is_temporary;
use sightline_plan::{Planned, plan_for_inspection};
use sightline_session::hooks::NO_TARGET;
use sightline_storage::catalog::{TableDef, TenantCatalog};
use sightline_storage::cluster::SOURCES_LEVEL;
use sightline_storage::command::Op;
use sightline_storage::records::{Record, RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::copy::copy_tree;
use sightline_types::ids::{ObjectId, TableId};
use sqlparser::ast;

use super::trace::{Lineage, trace_plan};
use super::{Edge, Origin, Usage, build_scope};

/// The stored form: the target's column, the source's column and the usage.
type Links = BTreeSet<(u16, u16, Usage)>;

fn decode_links(record: &Record) -> Links {
    serde_json::from_slice(&record.value).unwrap_or_default()
}

/// Returns the edges that statements have recorded for a table.
pub(super) fn list_edges(snapshot: &TenantSnapshot, target: TableId) -> Vec<Edge> {
    let mut edges = Vec::new();
    for (key, record) in snapshot.records.of(RecordKind::Lineage, ObjectId(target.0)) {
        let Ok(table) = key.name.parse() else { continue };
        edges.extend(
            decode_links(record).into_iter().map(|(own, column, usage)| (own, Origin { table, column, usage })),
        );
    }
    edges
}

/// Whether a table exists, and is neither temporary nor hidden.
fn is_permanent(catalog: &TenantCatalog, table: u32) -> bool {
    let schema = catalog.table(TableId(table)).and_then(|table| catalog.schema(table.schema));
    schema.is_some_and(|schema| !is_temporary(&schema.name))
}

/// Returns the operations that store the new edges of a statement. Lineage never makes the statement fail.
pub(super) fn record_statement(
    ctx: &Arc<QueryContext>,
    table: &TableDef,
    targets: &[usize],
    query: &ast::Query,
    planned: &Planned,
) -> Vec<Op> {
    let (catalog, records, target) = (&ctx.snapshot.catalog, &ctx.snapshot.records, ObjectId(table.id.0));
    if !ctx.meta.supports(SOURCES_LEVEL) || !is_permanent(catalog, table.id.0) {
        return Vec::new();
    }
    let Some(mut lineage) = trace_statement(ctx, query, planned) else { return Vec::new() };
    let mut remaining = targets.iter();
    lineage.columns.retain(|_| remaining.next().is_some_and(|at| *at != NO_TARGET));
    let filled = targets.iter().filter(|at| **at != NO_TARGET).map(|at| table.columns[*at].id.0);
    let mut sources = BTreeMap::<u32, Links>::new();
    for (own, origin) in lineage.list_edges(filled) {
        sources.entry(origin.table).or_default().insert((own, origin.column, origin.usage));
    }
    // An UPDATE or MERGE reads its target for the values that stay.
    if targets.contains(&NO_TARGET) {
        sources.remove(&table.id.0);
    }
    let mut ops = Vec::new();
    for (source, links) in sources.into_iter().filter(|(source, _)| is_permanent(catalog, *source)) {
        let key = RecordKey { kind: RecordKind::Lineage, object: target, name: source.to_string() };
        let known = records.get(&key).map(decode_links).unwrap_or_default();
        if !links.is_subset(&known) {
            let value = serde_json::to_vec(&(&known | &links)).expect("a list has a JSON form");
            ops.push(Op::PutRecord(records.change(key, Some(value.into()))));
        }
    }
    if !ops.is_empty() {
        // Otherwise a table that is loaded from a new staging table each day would collect records for ever.
        let keys = records.of(RecordKind::Lineage, target).map(|(key, _)| key);
        let dropped = keys.filter(|key| !key.name.parse().is_ok_and(|source| is_permanent(catalog, source)));
        ops.extend(dropped.map(|key| Op::PutRecord(records.change(key.clone(), None))));
    }
    ops
}

/// Plans the query a second time only if the statement's own plan hides subqueries.
fn trace_statement(ctx: &Arc<QueryContext>, query: &ast::Query, planned: &Planned) -> Option<Lineage> {
    let lineage = trace_plan(ctx, &planned.plan).ok()?;
    if !lineage.is_partial {
        return Some(lineage);
    }
    let scope = build_scope(ctx.identity.role, ctx.relation_path(), relations_of(ctx, query));
    let plan = plan_for_inspection(ctx, &scope, copy_tree(query), &planned.parameters).ok();
    plan.and_then(|plan| trace_plan(ctx, &plan).ok()).or(Some(lineage))
}
