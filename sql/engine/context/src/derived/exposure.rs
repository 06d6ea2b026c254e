//! Which tables' values a system relation, a function of `sys` or a kind of object can show.
//!
//! Each of them filters what it shows to its own caller. A stored query keeps what its owner saw, so it counts as reading the tables
//! behind them. They are found at each read, since the tables and their protection may be newer than the query.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use sightline_storage::catalog::{ObjectDef, TenantCatalog};
use sightline_types::ids::{ObjectId, TableId, ViewId};
use sightline_types::object_kind::ObjectKind;

use super::is_published;
use super::job_errors::list_quoted;
use super::mentions::{Tokens, list_all_tables, list_mentioned};
use crate::registry::{self, ExtensionPoint, SystemRelation};
use crate::routine::{Routine, RoutineBody, list_possible_reads, list_view_reads};

/// The stored values that a system relation or a function can show, also by quoting them in an error message. The lists of names
/// are the columns that can hold them.
#[derive(Clone, Copy, Debug)]
pub enum Exposure {
    /// Only definitions, settings and counters.
    Nothing,
    /// Values of any table.
    Tables(&'static [&'static str]),
    /// What the objects of these kinds have read or written.
    Objects(&'static [ObjectKind], &'static [&'static str]),
    /// Values of the relations and entities that a function's arguments name.
    Arguments,
}

impl Exposure {
    /// Stands for every column, and for the existence of rows.
    pub const ALL_COLUMNS: &'static [&'static str] = &[];
}

/// The exposure of a function of `sys`. `declare_in_sys` of `sightline-system` adds it.
pub struct FunctionExposure {
    pub name: &'static str,
    pub exposure: Exposure,
}

impl ExtensionPoint for FunctionExposure {}

/// The relations and functions that can show something, by name. A relation also has its schema.
static SOURCES: LazyLock<HashMap<&str, (Option<&str>, Exposure)>> = LazyLock::new(|| {
    let relations = registry::entries::<SystemRelation>().iter().filter_map(|relation| {
        let mut fields = relation.shape.split('\t').skip(1);
        let (schema, name) = (fields.next()?, fields.next()?);
        Some((name, (Some(schema), relation.exposure)))
    });
    let functions = registry::entries::<FunctionExposure>().iter().map(|f| (f.name, (None, f.exposure)));
    // No other relation of PostgreSQL holds values.
    let statistics = ("pg_stats", (Some("pg_catalog"), Exposure::Tables(Exposure::ALL_COLUMNS)));
    let all = relations.chain(functions).chain([statistics]);
    all.filter(|(_, (_, exposure))| !matches!(exposure, Exposure::Nothing)).collect()
});

/// The OIDs behind the system relations and functions that SQL text uses.
pub(super) fn list_exposed(catalog: &TenantCatalog, text: &str, search_path: &[String]) -> Vec<u32> {
    let text = text.to_lowercase();
    let (tokens, mut oids) = (Tokens::split(&text), Vec::new());
    for (at, word) in tokens.list() {
        let Some((schema, exposure)) = SOURCES.get(word) else { continue };
        let is_used = match schema {
            Some(schema) => tokens.names_relation(at, schema, search_path),
            None => tokens.is_call(at),
        };
        let reads = |columns: &[&str]| columns.is_empty() || schema.is_none() || tokens.may_read_columns(at, columns);
        match exposure {
            _ if !is_used => {}
            Exposure::Tables(columns) if reads(columns) => oids.extend(list_all_tables(catalog)),
            Exposure::Objects(kinds, columns) if reads(columns) => {
                oids.extend(catalog.objects.values().filter(|def| kinds.contains(&def.kind)).map(|def| def.id.0));
            }
            Exposure::Arguments => oids.extend(list_arguments(catalog, &tokens, at)),
            Exposure::Nothing | Exposure::Tables(_) | Exposure::Objects(..) => {}
        }
    }
    oids
}

/// What the arguments of a call name. If they are computed, or the first names nothing by now, it may have been any table.
fn list_arguments(catalog: &TenantCatalog, tokens: &Tokens<'_>, call: usize) -> Vec<u32> {
    let named = tokens.list_literals(call).unwrap_or_default().into_iter().map(|text| list_mentioned(catalog, &text));
    let named = Vec::from_iter(named);
    if named.first().is_none_or(Vec::is_empty) { list_all_tables(catalog) } else { named.concat() }
}

/// The OIDs that an object's rows and errors can come from, besides its `reads`. It does not look below a table.
pub(super) fn list_indirect_reads(catalog: &TenantCatalog, def: &ObjectDef) -> Vec<u32> {
    let mut found = list_exposed(catalog, &def.clauses, &def.search_path);
    let (mut pending, mut seen) = (def.reads.clone(), HashSet::from([def.id.0]));
    while let Some(oid) = pending.pop() {
        if !seen.insert(oid) || catalog.table(TableId(oid)).is_some() {
            continue;
        }
        match (catalog.object(ObjectId(oid)), catalog.view(ViewId(oid))) {
            (Some(object), _) if is_published(catalog, object) => {}
            // One is read as a view of its runs, and the other by `has_consent`.
            (Some(object), _) if matches!(object.kind, ObjectKind::Schedule | ObjectKind::Entity) => found.push(oid),
            (Some(object), _) => {
                found.extend(list_exposed(catalog, &object.clauses, &object.search_path));
                pending.extend(&object.reads);
            }
            (None, Some(view)) => {
                found.extend(list_exposed(catalog, &view.query, &view.search_path));
                pending.extend(list_view_reads(catalog, view));
            }
            (None, None) => {
                found.extend(list_exposed_by_routine(catalog, oid));
                pending.extend(list_possible_reads(catalog, oid));
            }
        }
    }
    found
}

pub(super) fn list_exposed_by_routine(catalog: &TenantCatalog, oid: u32) -> Vec<u32> {
    let Ok(Some(routine)) = Routine::find(catalog, oid) else { return Vec::new() };
    match &routine.body {
        RoutineBody::Text(text) | RoutineBody::Return(text) | RoutineBody::Atomic(text) => {
            list_exposed(catalog, text, &routine.search_path)
        }
        RoutineBody::Wasm { .. } | RoutineBody::Aggregate(_) => Vec::new(),
    }
}

/// The OIDs of all that an object has stored values of: in its rows, its history or its errors.
pub(super) fn list_sources(catalog: &TenantCatalog, def: &ObjectDef) -> Vec<u32> {
    // The consent log of an entity holds the keys of its table.
    let table = def.named.iter().copied().filter(|_| def.kind == ObjectKind::Entity);
    let read = def.reads.iter().copied().chain(list_exposed(catalog, &def.clauses, &def.search_path));
    read.chain(table).chain(list_quoted(catalog, def)).collect()
}
