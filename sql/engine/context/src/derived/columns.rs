//! Which columns of a derived object reveal a value that a mask or class hides from a reader. Where the lineage is unknown, all of
//! the object does.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use arrow::array::ArrayRef;
use sightline_functions::error::to_datafusion;
use sightline_passes::inline_udf::Kernel;
use sightline_storage::catalog::{ColumnDef, ObjectDef, TableDef, TenantCatalog};
use sightline_types::ids::{ColumnId, ObjectId, TableId, ViewId};

use super::dead_letters::list_origins;
use super::exposure::list_indirect_reads;
use super::former::load_former;
use super::{is_published, list_inputs, list_tables_behind, refuse};
use crate::identity::Identity;
use crate::links;
use crate::masking::{ColumnMask, PROTECTED_KIND, list_own_masked, list_protected};
use crate::protect::policy::is_owner;
use crate::query::QueryContext;

/// Stored columns.
pub type Origins = BTreeSet<(TableId, ColumnId)>;

/// What the rows of a segment or materialized view are computed from.
#[derive(Debug, Default)]
pub struct Derivation {
    pub columns: Vec<(ColumnId, Origins)>,
    /// What selects or joins rows.
    pub filters: Origins,
    /// What groups, sorts, deduplicates or multiplies them.
    pub arrangements: Origins,
    /// The tables whose scans were followed.
    pub tables: BTreeSet<TableId>,
}

/// Returns none if a part of the object's query cannot be followed.
pub struct DerivationTracer(pub fn(&QueryContext, &Arc<ObjectDef>) -> Option<Arc<Derivation>>);

/// What a reader may not see of a relation, each with the name of the protected column that is the cause.
#[derive(Clone, Default)]
pub(super) struct Hidden {
    pub(super) rows: Option<String>,
    columns: BTreeMap<ColumnId, String>,
}

impl Hidden {
    fn find_cause(&self) -> Option<&String> {
        self.rows.as_ref().or(self.columns.values().next())
    }
}

/// Works out what is hidden from one reader, once for each table.
pub(super) struct Inspector<'a> {
    ctx: &'a QueryContext,
    reader: &'a Identity,
    known: HashMap<TableId, Hidden>,
}

impl<'a> Inspector<'a> {
    pub(super) fn new(ctx: &'a QueryContext, reader: &'a Identity) -> Inspector<'a> {
        Inspector { ctx, reader, known: HashMap::new() }
    }

    /// What the object's own masks leave uncovered.
    pub(super) fn inspect_object(&mut self, def: &Arc<ObjectDef>) -> Hidden {
        let (ctx, catalog) = (self.ctx, &self.ctx.snapshot.catalog);
        let has_masks = catalog.definitions.list_kind(PROTECTED_KIND).next().is_some();
        if !has_masks || is_owner(self.reader, def.owner) || is_published(catalog, def) {
            return Hidden::default();
        }
        let mut hidden = self.inspect_query(def);
        hidden.rows = hidden.rows.or_else(|| self.find_indirect_cause(def.table(), &list_indirect_reads(catalog, def)));
        let former = match load_former(ctx, def) {
            Ok(former) => self.inspect_derivation(def, &former),
            Err(_) => Hidden { rows: Some("an unknown column".to_string()), ..Hidden::default() },
        };
        let qualify = |cause: String| format!("{cause} (in an earlier query)");
        hidden.rows = hidden.rows.or(former.rows.map(qualify));
        for (column, cause) in former.columns {
            hidden.columns.entry(column).or_insert_with(|| qualify(cause));
        }
        hidden
    }

    /// The columns behind a system relation, a function or a dead letter cannot be followed, so any masked one counts.
    fn find_indirect_cause(&self, own: TableId, sources: &[u32]) -> Option<String> {
        let tables = list_tables_behind(self.ctx, sources, is_published);
        tables.into_iter().filter(|table| table.id != own).find_map(|table| {
            let column = table.column_by_id(*list_own_masked(self.ctx, table, self.reader).first()?)?;
            Some(name_column(table, column))
        })
    }

    fn inspect_query(&mut self, def: &Arc<ObjectDef>) -> Hidden {
        let inputs = self.list_hidden_inputs(&def.reads);
        let refuse_rows = |input: &Hidden| Hidden { rows: input.find_cause().cloned(), ..Hidden::default() };
        let Some(first) = inputs.values().next() else { return Hidden::default() };
        let Some(derivation) = trace_derivation(self.ctx, def) else { return refuse_rows(first) };
        let opaque = self.list_hidden_inputs(&list_opaque_reads(&self.ctx.snapshot.catalog, def));
        match inputs.iter().find(|(id, _)| !derivation.tables.contains(id) || opaque.contains_key(id)) {
            Some((_, input)) => refuse_rows(input),
            None => self.inspect_derivation(def, &derivation),
        }
    }

    fn inspect_derivation(&mut self, def: &ObjectDef, derivation: &Derivation) -> Hidden {
        let catalog = &self.ctx.snapshot.catalog;
        let inputs = self.list_hidden_inputs(&Vec::from_iter(derivation.tables.iter().map(|table| table.0)));
        let Some(table) = catalog.table(def.table()).filter(|_| !inputs.is_empty()) else {
            return Hidden { rows: inputs.values().find_map(Hidden::find_cause).cloned(), ..Hidden::default() };
        };
        let find_cause = |(table, column): &(TableId, ColumnId)| inputs.get(table)?.columns.get(column).cloned();
        let protected = list_protected(catalog, table);
        let (covered, open): (Vec<_>, Vec<_>) = derivation.columns.iter().partition(|(id, _)| protected.contains(id));
        // An owner who masks a grouping key means the groups to be seen.
        let arranging = derivation.arrangements.iter().filter(|origin| !covered.iter().any(|c| c.1.contains(origin)));
        let rows = derivation.filters.iter().chain(arranging).find_map(find_cause);
        let columns = open.iter().filter_map(|(id, origins)| Some((*id, origins.iter().find_map(find_cause)?)));
        Hidden {
            rows: rows.or_else(|| inputs.values().find_map(|input| input.rows.clone())),
            columns: columns.collect(),
        }
    }

    /// The nearest tables below these OIDs of which something is hidden.
    pub(super) fn list_hidden_inputs(&mut self, oids: &[u32]) -> BTreeMap<TableId, Hidden> {
        let tables = list_nearest_tables(&self.ctx.snapshot.catalog, oids);
        let inputs = tables.into_iter().map(|table| (table.id, self.inspect_table(table)));
        inputs.filter(|(_, hidden)| hidden.find_cause().is_some()).collect()
    }

    fn inspect_table(&mut self, table: &TableDef) -> Hidden {
        if let Some(known) = self.known.get(&table.id) {
            return known.clone();
        }
        // The possible reads of a routine can lead back here.
        self.known.insert(table.id, Hidden { rows: Some(format!("\"{}\"", table.name)), ..Hidden::default() });
        let object = self.ctx.snapshot.catalog.object(ObjectId(table.id.0));
        let mut hidden = object.map(|def| self.inspect_object(def)).unwrap_or_default();
        let origins = list_origins(&self.ctx.snapshot.catalog, table, |_| true);
        hidden.rows = hidden.rows.or_else(|| self.find_indirect_cause(table.id, &origins));
        let masked = list_own_masked(self.ctx, table, self.reader).into_iter().filter_map(|id| table.column_by_id(id));
        hidden.columns.extend(masked.map(|c| (c.id, name_column(table, c))));
        self.known.insert(table.id, hidden.clone());
        hidden
    }
}

fn name_column(table: &TableDef, column: &ColumnDef) -> String {
    format!("column \"{}\" of \"{}\"", column.name, table.name)
}

pub(super) fn trace_derivation(ctx: &QueryContext, def: &Arc<ObjectDef>) -> Option<Arc<Derivation>> {
    if def.kind.is_relation() { (links::get().derivation_tracer.0)(ctx, def) } else { None }
}

pub(super) fn list_nearest_tables<'a>(catalog: &'a TenantCatalog, oids: &[u32]) -> Vec<&'a TableDef> {
    list_inputs(catalog, oids, |object| object.kind.is_relation() || is_published(catalog, object))
}

/// The routines, models and other objects that a query uses, also through views. Its plan does not show what they read.
pub(super) fn list_opaque_reads(catalog: &TenantCatalog, def: &ObjectDef) -> Vec<u32> {
    let (mut pending, mut seen, mut opaque) = (def.reads.clone(), HashSet::new(), Vec::new());
    while let Some(oid) = pending.pop() {
        match catalog.view(ViewId(oid)) {
            _ if !seen.insert(oid) || catalog.table(TableId(oid)).is_some() => {}
            Some(view) => pending.extend(&view.depends_on),
            None => opaque.push(oid),
        }
    }
    opaque
}

/// Masks that fail, for the columns of a segment or materialized view that would reveal something to one of the viewers.
pub(crate) fn plan_refusals(ctx: &QueryContext, table: &TableDef, viewers: &[&Identity]) -> Vec<ColumnMask> {
    let object = table.kind.is_materialized().then(|| ctx.snapshot.catalog.object(ObjectId(table.id.0)));
    let Some(def) = object.flatten() else { return Vec::new() };
    let hidden = viewers.iter().flat_map(|viewer| Inspector::new(ctx, viewer).inspect_object(def).columns);
    let build_mask = |(id, source): (ColumnId, String)| {
        let column = table.column_by_id(id)?;
        let detail = format!("Its column \"{}\" is computed from {source}, which the role may not see.", column.name);
        let error = refuse(def, detail, "give the column a mask or class of its own, or ");
        let fail = move |_: &[ArrayRef]| Err(to_datafusion(error.again()));
        let name = format!("mask_{}_{}", table.id, id.0);
        let function = Kernel::function(&name, column.ty.field_ref(&column.name), 1, Arc::new(fail));
        Some(ColumnMask { column: id, function: Arc::new(function), arguments: vec![id] })
    };
    hidden.collect::<BTreeMap<_, _>>().into_iter().filter_map(build_mask).collect()
}
