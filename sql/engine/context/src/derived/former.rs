//! What an object read before its query or statement was replaced. Its rows, its history, its errors and the objects above it may still
//! hold such values, so they count until it is dropped.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_storage::catalog::{ObjectDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, TableId, ViewId};
use sightline_types::object_kind::ObjectKind;

use super::columns::{list_nearest_tables, list_opaque_reads, trace_derivation};
use super::dead_letters::record_changed_senders;
use super::exposure::list_indirect_reads;
use super::job_errors::list_quoted;
use super::{Derivation, Origins, is_published, list_tables_behind};
use crate::query::QueryContext;
use crate::routine::{list_possible_reads, list_view_reads};
use crate::stored::{decode_value, encode_value};

/// What a source column affects. The names are stored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Effect {
    Column(u16),
    Filter,
    Arrangement,
    /// The table is read, if only by `count(*)`. The column means nothing.
    Rows,
}

/// The table, the column and its effect.
type Edges = BTreeSet<(u32, u16, Effect)>;

fn make_key(def: &ObjectDef) -> RecordKey {
    RecordKey { kind: RecordKind::State, object: def.id, name: "former lineage".to_string() }
}

fn load_edges(ctx: &QueryContext, def: &ObjectDef) -> Result<Edges> {
    ctx.snapshot.records.get(&make_key(def)).map_or(Ok(Edges::new()), |record| decode_value(&record.value))
}

pub(super) fn load_former(ctx: &QueryContext, def: &ObjectDef) -> Result<Derivation> {
    let mut former = Derivation::default();
    for (table, column, effect) in load_edges(ctx, def)? {
        let origin = (TableId(table), ColumnId(column));
        match effect {
            Effect::Rows => continue,
            Effect::Column(target) => former.columns.push((ColumnId(target), Origins::from([origin]))),
            Effect::Filter => former.filters.extend([origin]),
            Effect::Arrangement => former.arrangements.extend([origin]),
        }
        former.tables.insert(origin.0);
    }
    Ok(former)
}

/// The OIDs of the tables that replaced queries have read. If the record is damaged, it may have been any.
pub(super) fn list_former_tables(ctx: &QueryContext, def: &ObjectDef) -> Vec<u32> {
    match load_edges(ctx, def) {
        Ok(edges) => edges.into_iter().map(|(table, ..)| table).collect(),
        Err(_) => ctx.snapshot.tables.keys().map(|table| table.0).collect(),
    }
}

/// The operations that record the lineage of the objects whose query, or a view or routine in it, a statement has replaced, and the
/// origins of dead letters whose sender it has changed.
///
/// # Errors
/// XX001 if a record is damaged; 57014.
pub fn record_former_lineage(before: &QueryContext, after: &QueryContext) -> Result<Vec<Op>> {
    let (old, new, mut ops) =
        (&before.snapshot.catalog, &after.snapshot.catalog, record_changed_senders(before, after));
    let was_refreshed = |def: &ObjectDef| after.snapshot.records.of(RecordKind::State, def.id).next().is_some();
    let has_history = |def: &ObjectDef| def.kind.is_relation() || def.kind == ObjectKind::Alert;
    let has_new_meanings = !old.objects.is_empty() && has_redefined_names(old, new);
    for def in old.objects.values() {
        let Some(now) = new.object(def.id) else { continue };
        let mut lost = Edges::new();
        let has_run = || was_refreshed(def) || after.snapshot.jobs.contains_key(&def.id.0);
        if (has_new_meanings || now.clauses != def.clauses) && has_run() {
            let unquoted = &list_quoted_tables(before, def) - &list_quoted_tables(after, now);
            lost.extend(unquoted.into_iter().map(|table| (table.0, 0, Effect::Rows)));
        }
        if has_history(def) && was_refreshed(def) && may_differ(before, after, def, now) {
            let edges = list_edges(before, def);
            if !edges.is_subset(&list_edges(after, now)) {
                lost.extend(edges);
            }
            after.limits.check()?;
        }
        if lost.is_empty() {
            continue;
        }
        let mut known = load_edges(after, def)?;
        // A table that is swapped for a new one each hour must not let the record grow.
        known.retain(|(table, _, effect)| *effect != Effect::Rows || new.table(TableId(*table)).is_some());
        if !lost.is_subset(&known) {
            ops.push(Op::PutRecord(
                after.snapshot.records.change(make_key(def), Some(encode_value(&(&lost | &known)))),
            ));
        }
    }
    Ok(ops)
}

/// Whether a name in a statement's text may lead to other tables than before.
fn has_redefined_names(old: &TenantCatalog, new: &TenantCatalog) -> bool {
    old.tables.keys().any(|name| !new.tables.contains_key(name))
        || old.views.iter().any(|(name, view)| new.views.get(name) != Some(view))
        || old.definitions.list().any(|definition| new.definitions.get_by_id(definition.id) != Some(definition))
}

/// Whether an object's query may read something else than before.
fn may_differ(before: &QueryContext, after: &QueryContext, def: &ObjectDef, now: &ObjectDef) -> bool {
    now.clauses != def.clauses
        || now.reads != def.reads
        || has_replaced_input(&before.snapshot.catalog, &after.snapshot.catalog, def)
        || !list_indirect_tables(before, def).is_subset(&list_indirect_tables(after, now))
}

/// The tables whose rows an object's errors may quote.
fn list_quoted_tables(ctx: &QueryContext, def: &ObjectDef) -> BTreeSet<TableId> {
    let tables = list_tables_behind(ctx, &list_quoted(&ctx.snapshot.catalog, def), |_, _| false);
    tables.into_iter().map(|table| table.id).collect()
}

/// The tables behind the system relations and functions in an object's query. The objects that link them to it can be dropped.
fn list_indirect_tables(ctx: &QueryContext, def: &ObjectDef) -> BTreeSet<TableId> {
    let tables = list_tables_behind(ctx, &list_indirect_reads(&ctx.snapshot.catalog, def), is_published);
    tables.into_iter().map(|table| table.id).filter(|id| *id != def.table()).collect()
}

fn has_replaced_input(old: &TenantCatalog, new: &TenantCatalog, def: &ObjectDef) -> bool {
    let (mut pending, mut seen) = (def.reads.clone(), BTreeSet::new());
    while let Some(oid) = pending.pop() {
        if old.view(ViewId(oid)) != new.view(ViewId(oid))
            || old.definitions.get_by_id(oid) != new.definitions.get_by_id(oid)
        {
            return true;
        }
        if seen.insert(oid) {
            pending.extend(
                old.view(ViewId(oid)).map_or_else(|| list_possible_reads(old, oid), |v| list_view_reads(old, v)),
            );
        }
    }
    false
}

/// Each column of a table whose use cannot be followed counts as a filter.
fn list_edges(ctx: &QueryContext, def: &Arc<ObjectDef>) -> Edges {
    let (catalog, traced) = (&ctx.snapshot.catalog, trace_derivation(ctx, def).unwrap_or_default());
    let mut unknown = list_nearest_tables(catalog, &def.reads);
    let tables = Vec::from_iter(unknown.iter().map(|table| (table.id.0, 0, Effect::Rows)));
    unknown.retain(|table| !traced.tables.contains(&table.id));
    unknown.extend(list_indirect_tables(ctx, def).into_iter().filter_map(|id| Some(&**catalog.table(id)?)));
    unknown.extend(list_nearest_tables(catalog, &list_opaque_reads(catalog, def)));
    let unknown: Origins = unknown.iter().flat_map(|table| table.columns.iter().map(|c| (table.id, c.id))).collect();
    let rows =
        [(Effect::Filter, &unknown), (Effect::Filter, &traced.filters), (Effect::Arrangement, &traced.arrangements)];
    let all = traced.columns.iter().map(|(target, origins)| (Effect::Column(target.0), origins)).chain(rows);
    all.flat_map(|(effect, origins)| origins.iter().map(move |(table, column)| (table.0, column.0, effect)))
        .chain(tables)
        .collect()
}
