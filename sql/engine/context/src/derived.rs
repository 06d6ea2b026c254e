//! Who may read what an object has computed from protected tables, or has copied from them into errors and dead letters.
//!
//! Such an object runs as its owner, so its rows may hold what a row policy or mask hides from another role. The check is made
//! at each read, since a policy may be newer than the rows. Row policies refuse a whole object, and masks single columns.

mod columns;
mod dead_letters;
mod exposure;
mod former;
mod job_errors;
mod mentions;

use std::collections::HashSet;

use sightline_storage::catalog::{ObjectDef, TableDef, TableKind, TenantCatalog, ViewDef};
use sightline_types::error::{Error, Result};
use sightline_types::ids::{ObjectId, TableId, ViewId};
use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::privilege;

use self::columns::Inspector;
pub(crate) use self::columns::plan_refusals;
pub use self::columns::{Derivation, DerivationTracer, Origins};
use self::dead_letters::check_letters;
pub use self::dead_letters::record_dropped_senders;
pub use self::exposure::{Exposure, FunctionExposure};
pub use self::former::record_former_lineage;
use crate::identity::Identity;
use crate::masking::{has_masks, list_own_masked};
use crate::object::Object;
use crate::protect::policy::{self, RowSecurity, ViewSecurity};
use crate::protect::privacy::{TablePrivacy, check_unbound, has_privacy_policies};
use crate::protect::{Readers, is_protected, may_protect};
use crate::query::QueryContext;

/// Whether an object waives the policies and masks of its inputs.
pub fn is_published(catalog: &TenantCatalog, def: &ObjectDef) -> bool {
    // Most objects have no such option, and loading one parses its clauses.
    let stored = catalog.object(def.id).filter(|stored| stored.clauses.contains("policies"));
    stored.is_some_and(|stored| Object::load(stored).is_ok_and(|object| object.says("policies", "owner")))
}

/// Whether the row policies of an object's inputs do not bind its readers.
pub fn replaces_row_policies(catalog: &TenantCatalog, def: &ObjectDef) -> bool {
    RowSecurity::of(catalog, def.id.0).enabled || is_published(catalog, def)
}

/// The tables that these relations, objects and routines are or read. It does not look below an object that `stops`.
pub fn list_inputs<'a>(
    catalog: &'a TenantCatalog,
    oids: &[u32],
    stops: impl Fn(&ObjectDef) -> bool,
) -> Vec<&'a TableDef> {
    collect_inputs(
        catalog,
        oids,
        Sources::Named,
        |object| if stops(object) { Vec::new() } else { object.reads.clone() },
    )
}

/// The tables whose values an object may hold, also through system relations and functions.
pub fn list_possible_inputs<'a>(catalog: &'a TenantCatalog, def: &ObjectDef) -> Vec<&'a TableDef> {
    let list_sources = |object: &ObjectDef| exposure::list_sources(catalog, object);
    collect_inputs(catalog, &list_sources(def), Sources::Exposed, list_sources)
}

/// Which sources of views and routines count.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sources {
    Named,
    /// Also the tables behind system relations and functions.
    Exposed,
}

fn collect_inputs<'a>(
    catalog: &'a TenantCatalog,
    oids: &[u32],
    sources: Sources,
    list_reads: impl Fn(&ObjectDef) -> Vec<u32>,
) -> Vec<&'a TableDef> {
    let (mut pending, mut seen, mut tables) = (oids.to_vec(), HashSet::new(), Vec::new());
    while let Some(oid) = pending.pop() {
        if !seen.insert(oid) {
            continue;
        }
        tables.extend(catalog.table(TableId(oid)).map(|table| &**table));
        pending.extend(catalog.find_parent(TableId(oid)).map(|parent| parent.0));
        pending
            .extend(catalog.table(TableId(oid)).iter().flat_map(|t| dead_letters::list_origins(catalog, t, |_| true)));
        match (catalog.object(ObjectId(oid)), catalog.view(ViewId(oid))) {
            (Some(object), _) => pending.extend(list_reads(object)),
            (None, Some(view)) => {
                pending.extend(crate::routine::list_view_reads(catalog, view));
                if sources == Sources::Exposed {
                    pending.extend(exposure::list_exposed(catalog, &view.query, &view.search_path));
                }
            }
            (None, None) => {
                pending.extend(crate::routine::list_possible_reads(catalog, oid));
                if sources == Sources::Exposed {
                    pending.extend(exposure::list_exposed_by_routine(catalog, oid));
                }
            }
        }
    }
    tables
}

/// The tables with row security that a view reads under its owner's policies instead of its reader's. Empty if the view has
/// `security_invoker`, even as false: its owner has then decided.
pub fn list_bypassed_tables<'a>(catalog: &'a TenantCatalog, view: &ViewDef) -> Vec<&'a TableDef> {
    let chooses_readers = ViewSecurity::of(catalog, view.id.0).is_ok_and(|security| security.invoker.is_some());
    if chooses_readers || catalog.is_metrics(view.id) {
        return Vec::new();
    }
    // Other views and routines choose their readers themselves.
    let named = Vec::from_iter(view.depends_on.iter().copied().filter(|oid| catalog.table(TableId(*oid)).is_some()));
    let mut tables = list_inputs(catalog, &named, |object| replaces_row_policies(catalog, object));
    tables.retain(|table| RowSecurity::of(catalog, table.id.0).enabled);
    tables
}

/// Finds a table below an object whose row policies bind the reader.
fn find_filtered_input<'a>(ctx: &'a QueryContext, def: &ObjectDef, reader: &Identity) -> Option<&'a TableDef> {
    list_all_inputs(ctx, def, replaces_row_policies).into_iter().find(|table| policy::is_active(ctx, table, reader))
}

/// The tables below an object, with those that replaced queries have read.
fn list_all_inputs<'a>(
    ctx: &'a QueryContext,
    def: &ObjectDef,
    stops: fn(&TenantCatalog, &ObjectDef) -> bool,
) -> Vec<&'a TableDef> {
    let catalog = &ctx.snapshot.catalog;
    let indirect = exposure::list_indirect_reads(catalog, def);
    let mut tables =
        list_tables_behind(ctx, &[def.reads.clone(), indirect, former::list_former_tables(ctx, def)].concat(), stops);
    // A relation that shows any table also shows this one.
    tables.retain(|table| table.id != def.table());
    tables
}

/// All tables whose values these OIDs may hold, in rows or in errors. It does not look below an object that `stops`.
fn list_tables_behind<'a>(
    ctx: &'a QueryContext,
    oids: &[u32],
    stops: fn(&TenantCatalog, &ObjectDef) -> bool,
) -> Vec<&'a TableDef> {
    let catalog = &ctx.snapshot.catalog;
    collect_inputs(catalog, oids, Sources::Exposed, |object| match stops(catalog, object) {
        true => job_errors::list_quoted(catalog, object),
        false => [exposure::list_sources(catalog, object), former::list_former_tables(ctx, object)].concat(),
    })
}

/// Finds a table behind these OIDs of which a policy, mask or class hides something from the reader. Row policies count only if
/// the reader `is_filtered`.
fn find_hidden_source<'a>(
    ctx: &'a QueryContext,
    oids: &[u32],
    reader: &Identity,
    is_filtered: bool,
) -> Option<&'a TableDef> {
    let is_private = |table: &TableDef| !matches!(TablePrivacy::find(ctx, table.id, &[reader]), Ok(None));
    let mut unpublished = list_tables_behind(ctx, oids, is_published).into_iter();
    unpublished.find(|table| is_private(table) || !list_own_masked(ctx, table, reader).is_empty()).or_else(|| {
        let mut tables = is_filtered.then(|| list_tables_behind(ctx, oids, replaces_row_policies))?.into_iter();
        tables.find(|table| policy::is_active(ctx, table, reader))
    })
}

/// Refuses an object that is computed from a table whose privacy policy binds one of the readers.
pub(crate) fn check_private_inputs(ctx: &QueryContext, def: &ObjectDef, readers: &[&Identity]) -> Result<()> {
    if !has_privacy_policies(ctx) || is_published(&ctx.snapshot.catalog, def) {
        return Ok(());
    }
    let readers = Vec::from_iter(readers.iter().copied().filter(|reader| !policy::is_owner(reader, def.owner)));
    for input in list_all_inputs(ctx, def, is_published) {
        if TablePrivacy::find(ctx, input.id, &readers)?.is_some() {
            return Err(refuse(
                def,
                format!("It is computed from \"{}\", which has a privacy policy.", input.name),
                "",
            ));
        }
    }
    Ok(())
}

/// Whether objects of a kind store what they have read as their owner, for other roles to read.
fn stores_rows(kind: ObjectKind) -> bool {
    use ObjectKind::*;
    // No wildcard, so that a new kind has to decide.
    match kind {
        Segment | MaterializedView | Model | Alert | Campaign => true,
        // These leave only errors and dead letters, besides what they write to tables.
        Schedule | Pipeline | Subscription | Expectation | Channel | Delivery | Sink => false,
        // These read under the protection that binds their caller, or read no table.
        Chart | Dashboard | Endpoint | Report | Entity | Probe | Template | Secret => false,
    }
}

/// Refuses the rows of a segment, materialized view, model, alert, campaign or table of dead letters if they may reveal what is hidden
/// from one of the readers, whichever columns are read. Any other OID passes.
///
/// # Errors
/// 42501.
pub fn check_readable(ctx: &QueryContext, oid: u32, readers: &Readers) -> Result<()> {
    if !may_protect(ctx) {
        return Ok(());
    }
    if let Some(table) = ctx.snapshot.catalog.table(TableId(oid)) {
        check_letters(ctx, table, &readers.list_filtered(), &readers.list_masked())?;
    }
    let Some(def) = ctx.snapshot.catalog.object(ObjectId(oid)).filter(|def| stores_rows(def.kind)) else {
        return Ok(());
    };
    check_private_inputs(ctx, def, &readers.list_masked())?;
    let mut filtered = readers.list_filtered().into_iter().filter(|reader| !policy::is_owner(reader, def.owner));
    if !replaces_row_policies(&ctx.snapshot.catalog, def)
        && let Some(input) = filtered.find_map(|reader| find_filtered_input(ctx, def, reader))
    {
        let remedy = if def.kind.is_relation() { "give it row policies of its own, or " } else { "" };
        return Err(refuse(def, format!("It is computed from \"{}\", which has row policies.", input.name), remedy));
    }
    match readers.list_masked().into_iter().find_map(|reader| Inspector::new(ctx, reader).inspect_object(def).rows) {
        Some(source) => Err(refuse(def, format!("Its rows may depend on {source}, which the role may not see."), "")),
        None => Ok(()),
    }
}

fn refuse(def: &ObjectDef, detail: String, remedy: &str) -> Error {
    privilege(&format!("permission denied for {} {}", def.kind.noun(), def.name))
        .detail(detail)
        .hint(format!("Its owner can {remedy}publish it with the option policies = 'owner'."))
}

/// As [`check_readable`], for the session's role.
///
/// # Errors
/// 42501.
pub fn check_session(ctx: &QueryContext, oid: u32) -> Result<()> {
    if may_protect(ctx) { check_readable(ctx, oid, &Readers::new(&ctx.identity)) } else { Ok(()) }
}

/// Refuses what an object stores beside its table, such as its changes and errors. The policies of that table do not cover it.
///
/// # Errors
/// 42501.
pub fn check_history(ctx: &QueryContext, def: &ObjectDef) -> Result<()> {
    check_session(ctx, def.id.0)?;
    // The history of a channel has only its tests. What its senders do shows in its last error.
    if def.kind != ObjectKind::Channel
        && let Some(table) = find_quotable_table(ctx, def)
    {
        let text = format!("permission denied for the history of {} {}", def.kind.noun(), def.name);
        return Err(privilege(&text).detail(format!("Its errors may quote hidden rows of \"{}\".", table.name)));
    }
    match ctx.snapshot.catalog.table(def.table()) {
        Some(table) if is_protected(ctx, table) => {
            let text = format!("permission denied for the history of {} {}", def.kind.noun(), def.name);
            Err(privilege(&text).detail("Its row policies and masks apply only to its current rows."))
        }
        // Earlier releases did not record what a replaced query had read.
        Some(_) if def.kind.is_relation() && has_masked_input(ctx, def) => {
            Err(refuse(def, "Its history is computed from a table with masks.".to_string(), ""))
        }
        _ => Ok(()),
    }
}

/// Finds a table that is protected from the session's role, and that the statements of another role's object may read or write.
fn find_quotable_table<'a>(ctx: &'a QueryContext, def: &ObjectDef) -> Option<&'a TableDef> {
    if !may_protect(ctx) || policy::is_owner(&ctx.identity, def.owner) {
        return None;
    }
    let catalog = &ctx.snapshot.catalog;
    let mut tables = list_tables_behind(ctx, &job_errors::list_quoted(catalog, def), |_, _| false);
    // For the others, these are the inputs of an earlier query, which the check of their rows covers or waives.
    if !def.kind.is_relation() && !is_published(catalog, def) {
        let former = former::list_former_tables(ctx, def).into_iter();
        tables.extend(former.filter_map(|oid| catalog.table(TableId(oid))).map(|table| &**table));
    }
    tables.into_iter().find(|table| is_protected(ctx, table))
}

/// Returns an object's error, or the reason for its pause, unless it may quote a row that is hidden from the session's role.
pub fn filter_message(ctx: &QueryContext, def: &ObjectDef, message: Option<String>) -> Option<String> {
    message.filter(|_| match def.kind {
        ObjectKind::Channel => find_quotable_table(ctx, def).is_none(),
        _ => check_history(ctx, def).is_ok(),
    })
}

/// Returns the reason for an object's pause, which may quote its last error, through [`filter_message`].
pub fn show_pause_reason(ctx: &QueryContext, def: &ObjectDef) -> Option<String> {
    filter_message(ctx, def, def.paused.as_ref()?.reason.clone())
}

fn has_masked_input(ctx: &QueryContext, def: &ObjectDef) -> bool {
    let catalog = &ctx.snapshot.catalog;
    let stops = |object: &ObjectDef| has_masks(catalog, object.id.0) || is_published(catalog, object);
    if policy::is_owner(&ctx.identity, def.owner) {
        return false;
    }
    // Its query never changes, and its history holds only keys, which `check_history` has found open.
    let is_static = catalog.table(def.table()).is_some_and(|table| table.kind == TableKind::StaticSegment);
    !is_static
        && list_inputs(catalog, &[def.id.0], stops).iter().any(|t| !list_own_masked(ctx, t, &ctx.identity).is_empty())
}

/// Whether the session's role, as the owner of an object, sees less of its inputs than is stored.
pub fn has_protected_input(ctx: &QueryContext, def: &ObjectDef) -> bool {
    may_protect(ctx)
        && (find_filtered_input(ctx, def, &ctx.identity).is_some()
            || !Inspector::new(ctx, &ctx.identity).list_hidden_inputs(&def.reads).is_empty())
}

/// Whether the statistics of a table would describe rows that the session's role may not see.
pub fn hides_rows(ctx: &QueryContext, table: &TableDef) -> bool {
    may_protect(ctx)
        && (policy::is_active(ctx, table, &ctx.identity)
            || check_unbound(ctx, table.id).is_err()
            || check_session(ctx, table.id.0).is_err())
}
