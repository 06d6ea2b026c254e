//! The lineage by which masks reach segments and materialized views. It is traced once for each version of a catalog.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use datafusion::logical_expr::LogicalPlan;
use sightline_context::derived::{Derivation, DerivationTracer, Origins};
use sightline_context::error::from_datafusion;
use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_context::registry::{NodeState, Registry};
use sightline_plan::plan_for_inspection;
use sightline_storage::catalog::{ObjectDef, TableDef, TenantCatalog};
use sightline_syntax::column_names::unhide;
use sightline_syntax::parser;
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, ObjectId, TableId, TenantId};
use sightline_types::object_kind::ObjectKind;

use super::trace::trace_plan;
use super::{Origin, build_scope};

type Entry = (Weak<TenantCatalog>, Option<Arc<Derivation>>);

#[derive(Default)]
struct DerivationCache(Mutex<HashMap<(TenantId, ObjectId), Entry>>);

/// Traces the columns of a segment or materialized view to those of tables.
pub const DERIVATION_TRACER: DerivationTracer = DerivationTracer(find_derivation);

pub(super) fn register(registry: &mut Registry) {
    registry.add(NodeState::new(|_| Ok(DerivationCache::default())));
}

fn find_derivation(ctx: &QueryContext, def: &Arc<ObjectDef>) -> Option<Arc<Derivation>> {
    let lock = || ctx.database.extension::<DerivationCache>().0.lock().unwrap_or_else(PoisonError::into_inner);
    let (key, catalog) = ((ctx.identity.tenant, def.id), Arc::downgrade(&ctx.snapshot.catalog));
    if let Some((_, known)) = lock().get(&key).filter(|(traced_in, _)| traced_in.ptr_eq(&catalog)) {
        return known.clone();
    }
    // The cause of a failure may be transient, so neither it nor the statement's plan is cached.
    let traced = trace_object(ctx, def).inspect_err(|_| ctx.mark_uncacheable()).ok()?.map(Arc::new);
    let mut entries = lock();
    entries.retain(|_, (traced_in, _)| traced_in.strong_count() > 0);
    entries.insert(key, (catalog, traced.clone()));
    traced
}

fn trace_object(ctx: &QueryContext, def: &Arc<ObjectDef>) -> Result<Option<Derivation>> {
    let (catalog, object) = (&ctx.snapshot.catalog, Object::load(def)?);
    let Some((table, query)) = catalog.table(def.table()).zip(object.query(catalog)?) else { return Ok(None) };
    // Nothing of the reader's session may affect the result.
    let mut owner = as_owner(ctx, def)?.with_snapshot(ctx.snapshot.clone(), None);
    (owner.identity.superuser, owner.given) = (true, Vec::new());
    let scope = build_scope(def.owner, owner.search_path(), def.reads.clone());
    let plan = plan_for_inspection(&Arc::new(owner), &scope, parser::packed_query(&query)?, &[])?;
    let (lineage, targets) = (trace_plan(ctx, &plan).map_err(from_datafusion)?, list_targets(&object, table, &plan));
    if lineage.is_partial || lineage.influences.is_opaque || targets.len() != lineage.columns.len() {
        return Ok(None);
    }
    Ok(Some(Derivation {
        columns: targets.into_iter().map(ColumnId).zip(lineage.columns.iter().map(convert_origins)).collect(),
        filters: convert_origins(&lineage.influences.selecting),
        arrangements: convert_origins(&lineage.influences.arranging),
        tables: lineage.influences.tables,
    }))
}

fn convert_origins(origins: &BTreeSet<Origin>) -> Origins {
    origins.iter().map(|origin| (TableId(origin.table), ColumnId(origin.column))).collect()
}

/// The numbers of the table's columns that the plan's columns fill. A segment stores its key first.
pub(super) fn list_targets(object: &Object, table: &TableDef, plan: &LogicalPlan) -> Vec<u16> {
    let find_number = |name: &str| Some(table.column(name)?.id.0);
    match &object.clauses.data.columns {
        Some(names) => names.iter().map_while(|name| find_number(name)).collect(),
        None if object.def.kind == ObjectKind::Segment => {
            plan.schema().fields().iter().map_while(|field| find_number(unhide(field.name()))).collect()
        }
        None => table.columns.iter().map(|column| column.id.0).collect(),
    }
}
