//! Who may read what a segment, materialized view, model or alert has computed from protected tables.
//!
//! Such an object runs as its owner, so its rows may hold what a row policy or mask hides from another role. The check is made
//! at each read, since a policy may be newer than the rows. Row policies refuse a whole object, and masks single columns.

mod columns;
mod former;
mod job_errors;

use std::collections::HashSet;

use sightline_storage::catalog::{ObjectDef, TableDef, TableKind, TenantCatalog, ViewDef};
use sightline_types::error::{Error, Result};
use sightline_types::ids::{ObjectId, TableId, ViewId};
use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::privilege;

use self::columns::Inspector;
pub(crate) use self::columns::plan_refusals;
pub use self::columns::{Derivation, DerivationTracer, Origins};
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
    let is_static = catalog.table(def.table()).is_some_and(|table| table.kind == TableKind::StaticSegment);
    // Most objects have no such option, and loading one parses its clauses.
    let stored = catalog.object(def.id).filter(|stored| stored.clauses.contains("policies"));
    is_static || stored.is_some_and(|stored| Object::load(stored).is_ok_and(|object| object.says("policies", "owner")))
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
    collect_inputs(catalog, oids, |object| if stops(object) { Vec::new() } else { object.reads.clone() })
}

fn collect_inputs<'a>(
    catalog: &'a TenantCatalog,
    oids: &[u32],
    list_reads: impl Fn(&ObjectDef) -> Vec<u32>,
) -> Vec<&'a TableDef> {
    let (mut pending, mut seen, mut tables) = (oids.to_vec(), HashSet::new(), Vec::new());
    while let Some(oid) = pending.pop() {
        if !seen.insert(oid) {
            continue;
        }
        tables.extend(catalog.table(TableId(oid)).map(|table| &**table));
        pending.extend(catalog.find_parent(TableId(oid)).map(|parent| parent.0));
        match (catalog.object(ObjectId(oid)), catalog.view(ViewId(oid))) {
            (Some(object), _) => pending.extend(list_reads(object)),
            (None, Some(view)) => pending.extend(&view.depends_on),
            (None, None) => pending.extend(crate::routine::list_possible_reads(catalog, oid)),
        }
    }
    tables
}

/// The tables with row security that a view reads under its owner's policies instead of its reader's. Empty if the view has
/// `security_invoker`, even as false: its owner has then decided.
pub fn list_bypassed_tables<'a>(catalog: &'a TenantCatalog, view: &ViewDef) -> Vec<&'a TableDef> {
    if ViewSecurity::of(catalog, view.id.0).is_ok_and(|security| security.invoker.is_some()) {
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
    let list_reads = |object: &ObjectDef| [object.reads.clone(), former::list_former_tables(ctx, object)].concat();
    collect_inputs(
        catalog,
        &list_reads(def),
        |object| if stops(catalog, object) { Vec::new() } else { list_reads(object) },
    )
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

/// Refuses the rows of a segment, materialized view, model or alert if they may reveal what is hidden from one of the readers, whichever
/// columns are read. Any other OID passes.
///
/// # Errors
/// 42501.
pub fn check_readable(ctx: &QueryContext, oid: u32, readers: &Readers) -> Result<()> {
    let is_derived = |kind: ObjectKind| kind.is_refreshed() || matches!(kind, ObjectKind::Alert | ObjectKind::Campaign);
    let found = may_protect(ctx).then(|| ctx.snapshot.catalog.object(ObjectId(oid))).flatten();
    let Some(def) = found.filter(|def| is_derived(def.kind)) else { return Ok(()) };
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
    if let Some(table) = job_errors::find_quotable_table(ctx, def)? {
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

/// Returns an object's error, or the reason for its pause, unless it may quote a row that is hidden from the session's role.
pub fn filter_message(ctx: &QueryContext, def: &ObjectDef, message: Option<String>) -> Option<String> {
    message.filter(|_| check_history(ctx, def).is_ok())
}

/// Returns the reason for an object's pause, which may quote its last error, through [`filter_message`].
pub fn show_pause_reason(ctx: &QueryContext, def: &ObjectDef) -> Option<String> {
    filter_message(ctx, def, def.paused.as_ref()?.reason.clone())
}

fn has_masked_input(ctx: &QueryContext, def: &ObjectDef) -> bool {
    let catalog = &ctx.snapshot.catalog;
    let stops = |object: &ObjectDef| has_masks(catalog, object.id.0) || is_published(catalog, object);
    !policy::is_owner(&ctx.identity, def.owner)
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
