//! What is computed from the tables of an erasure: materialized views, which are refreshed, and copies, which are only
//! reported.

use std::collections::BTreeSet;
use std::sync::Arc;

use sightline_context::derived::list_inputs;
use sightline_lifecycle::erasure::PersonalData;
use sightline_storage::catalog::{ObjectDef, TableKind, TenantCatalog};
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::TableId;

use crate::scope::{Scope, find_personal_data, qualify};

fn reads_any(catalog: &TenantCatalog, oids: &[u32], is_wanted: impl Fn(TableId) -> bool) -> bool {
    list_inputs(catalog, oids, |_| false).iter().any(|table| is_wanted(table.id))
}

/// The populated materialized views that read the scope's tables, each after those that it reads.
pub(crate) fn list_views(snapshot: &TenantSnapshot, scope: &Scope) -> Vec<Arc<ObjectDef>> {
    let catalog = &snapshot.catalog;
    let views = catalog.objects.values().filter(|def| {
        matches!(find_personal_data(def), Ok(PersonalData::Refreshed { .. }))
            && snapshot.records.get(&RecordKey::first(RecordKind::State, def.id)).is_some()
            && reads_any(catalog, &def.reads, |table| scope.changes(table))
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

/// The names of the tables and objects that may store something of the scope's rows, and that an erasure leaves alone.
pub(crate) fn list_copies(snapshot: &TenantSnapshot, scope: &Scope) -> Result<BTreeSet<String>> {
    let (catalog, records) = (&snapshot.catalog, &snapshot.records);
    // Each table that was loaded from others, with its sources.
    let mut loads = Vec::new();
    for target in records.objects(RecordKind::Lineage) {
        let sources = records.of(RecordKind::Lineage, target).filter_map(|(key, _)| key.name.parse().ok());
        loads.push((catalog.find_root(TableId(target.0)), Vec::from_iter(sources)));
    }
    let mut loaders = BTreeSet::new();
    for def in catalog.objects.values() {
        if let PersonalData::Loads(target) = find_personal_data(def)? {
            loads.push((catalog.find_root(target), def.reads.clone()));
            loaders.insert(def.id);
        }
    }
    let mut copies = BTreeSet::new();
    // A copy of a copy counts too, so this repeats until no load reads one.
    while let Some(at) =
        loads.iter().position(|(_, sources)| reads_any(catalog, sources, |t| scope.changes(t) || copies.contains(&t)))
    {
        copies.insert(loads.swap_remove(at).0);
    }
    let pipelines = scope.writers.iter().filter(|(def, _)| loaders.contains(&def.id));
    let inputs = pipelines.flat_map(|(def, _)| &def.reads).filter_map(|oid| catalog.table(TableId(*oid)));
    copies.retain(|table| !scope.tables.contains(table));
    let inputs = inputs.filter(|table| table.kind == TableKind::Ordinary && !scope.tables.contains(&table.id));
    let tables = copies.iter().filter_map(|id| catalog.table(*id)).chain(inputs);
    let mut names = BTreeSet::from_iter(tables.map(|table| qualify(catalog, table.schema, &table.name)));
    for def in catalog.objects.values() {
        let retains_rows = match find_personal_data(def)? {
            PersonalData::Refreshed { has_frozen_rows } => has_frozen_rows,
            PersonalData::Members => !scope.has_object(def.id),
            PersonalData::Copied => true,
            PersonalData::None | PersonalData::KeyedBy(_) | PersonalData::Loads(_) | PersonalData::Screens(_) => {
                continue;
            }
        };
        if reads_any(catalog, &def.reads, |table| copies.contains(&table) || retains_rows && scope.changes(table)) {
            let name = qualify(catalog, def.schema, &def.name);
            names.insert(if def.kind.is_relation() { name } else { format!("{name} ({})", def.kind.noun()) });
        }
    }
    Ok(names)
}
