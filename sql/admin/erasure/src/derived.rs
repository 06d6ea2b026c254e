//! What is computed from the tables of an erasure: materialized views, which are refreshed, and copies, which are only
//! reported.

use std::collections::BTreeSet;
use std::sync::Arc;

use sightline_context::derived::{list_inputs, list_possible_inputs};
use sightline_lifecycle::erasure::PersonalData;
use sightline_storage::catalog::{ObjectDef, TableKind, TenantCatalog};
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TableId};

use crate::mentions::list_text_tables;
use crate::scope::{Scope, find_personal_data, qualify};

fn reads_any(catalog: &TenantCatalog, oids: &[u32], is_wanted: impl Fn(TableId) -> bool) -> bool {
    list_inputs(catalog, oids, |_| false).iter().any(|table| is_wanted(table.id))
}

/// Tells the tables from which an erasure may remove something: those of its scope, and those that it searches for mentions.
fn build_change_test<'a>(catalog: &TenantCatalog, scope: &'a Scope) -> impl Fn(TableId) -> bool + use<'a> {
    let searched = BTreeSet::from_iter(list_text_tables(catalog).iter().map(|table| table.id));
    move |table| scope.changes(table) || searched.contains(&table)
}

/// As [`reads_any`], also through system relations such as `sys.consents`.
fn may_show_any(catalog: &TenantCatalog, def: &ObjectDef, is_wanted: impl Fn(TableId) -> bool) -> bool {
    list_possible_inputs(catalog, def).iter().any(|table| is_wanted(table.id))
}

/// The populated materialized views that read what an erasure changes, each after those that it reads.
pub(crate) fn list_views(snapshot: &TenantSnapshot, scope: &Scope) -> Vec<Arc<ObjectDef>> {
    let (catalog, is_changed) = (&snapshot.catalog, build_change_test(&snapshot.catalog, scope));
    let views = catalog.objects.values().filter(|def| {
        matches!(find_personal_data(def), Ok(PersonalData::Refreshed { .. }))
            && snapshot.records.get(&RecordKey::first(RecordKind::State, def.id)).is_some()
            && may_show_any(catalog, def, &is_changed)
    });
    let mut views = Vec::from_iter(views.cloned());
    // A view has all the inputs of a view that it reads, and that view too, so it sorts later.
    views.sort_by_cached_key(|def| list_inputs(catalog, &def.reads, |_| false).len());
    views
}

/// Whether a segment of the scope can get an erased key back from one of these views.
pub(crate) fn feeds_segments(catalog: &TenantCatalog, scope: &Scope, views: &[Arc<ObjectDef>]) -> bool {
    let is_view = |table| views.iter().any(|view| view.table() == table);
    scope.objects.iter().any(|def| reads_any(catalog, &def.reads, is_view))
}

/// The reports whose files may show something of the scope's rows.
pub(crate) fn list_reports(snapshot: &TenantSnapshot, scope: &Scope) -> Result<BTreeSet<ObjectId>> {
    let (catalog, copies) = (&snapshot.catalog, find_copies(snapshot, scope)?);
    let is_changed = build_change_test(catalog, scope);
    let reports = catalog.objects.values().filter(|def| matches!(find_personal_data(def), Ok(PersonalData::Rendered)));
    let reports =
        reports.filter(|def| may_show_any(catalog, def, |table| is_changed(table) || copies.contains(&table)));
    Ok(reports.map(|def| def.id).collect())
}

/// The tables outside the scope that were loaded from what an erasure changes.
fn find_copies(snapshot: &TenantSnapshot, scope: &Scope) -> Result<BTreeSet<TableId>> {
    let (catalog, records, is_changed) =
        (&snapshot.catalog, &snapshot.records, build_change_test(&snapshot.catalog, scope));
    // Each table that was loaded from others, with its sources.
    let mut loads = Vec::new();
    for target in records.objects(RecordKind::Lineage) {
        let sources = records.of(RecordKind::Lineage, target).filter_map(|(key, _)| key.name.parse().ok());
        loads.push((catalog.find_root(TableId(target.0)), Vec::from_iter(sources)));
    }
    for def in catalog.objects.values() {
        if let PersonalData::Loads(target) = find_personal_data(def)? {
            loads.push((catalog.find_root(target), def.reads.clone()));
        }
    }
    let mut copies = BTreeSet::new();
    // A copy of a copy counts too, so this repeats until no load reads one.
    while let Some(at) =
        loads.iter().position(|(_, sources)| reads_any(catalog, sources, |t| is_changed(t) || copies.contains(&t)))
    {
        copies.insert(loads.swap_remove(at).0);
    }
    copies.retain(|table| !scope.tables.contains(table));
    Ok(copies)
}

/// The names of the tables and objects that may store something of the scope's rows, and that an erasure leaves alone.
pub(crate) fn list_copies(snapshot: &TenantSnapshot, scope: &Scope) -> Result<BTreeSet<String>> {
    let (catalog, copies) = (&snapshot.catalog, find_copies(snapshot, scope)?);
    let pipelines =
        scope.writers.iter().filter(|(def, _)| matches!(find_personal_data(def), Ok(PersonalData::Loads(_))));
    let inputs = pipelines.flat_map(|(def, _)| &def.reads).filter_map(|oid| catalog.table(TableId(*oid)));
    let is_changed = build_change_test(catalog, scope);
    let inputs = inputs.filter(|table| table.kind == TableKind::Ordinary && !scope.tables.contains(&table.id));
    let tables = copies.iter().filter_map(|id| catalog.table(*id)).chain(inputs);
    let mut names = BTreeSet::from_iter(tables.map(|table| qualify(catalog, table.schema, &table.name)));
    for def in catalog.objects.values() {
        let retains_rows = match find_personal_data(def)? {
            PersonalData::Refreshed { has_frozen_rows } => has_frozen_rows,
            PersonalData::Members => !scope.has_object(def.id),
            PersonalData::Copied => true,
            PersonalData::Rendered => false,
            PersonalData::None
            | PersonalData::KeyedBy(_)
            | PersonalData::Loads(_)
            | PersonalData::Subscribes
            | PersonalData::Screens(_) => continue,
        };
        if reads_any(catalog, &def.reads, |table| copies.contains(&table) || retains_rows && is_changed(table)) {
            let name = qualify(catalog, def.schema, &def.name);
            names.insert(if def.kind.is_relation() { name } else { format!("{name} ({})", def.kind.noun()) });
        }
    }
    Ok(names)
}
