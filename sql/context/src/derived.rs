//! Who may read what a segment, materialized view, model or alert has computed from protected tables.
//!
//! Such an object runs as its owner, so its rows may hold what a row policy or mask hides from another role. The check is made
//! at each read, since a policy may be newer than the rows.

use std::collections::HashSet;

use sightline_storage::catalog::{ObjectDef, TableDef, TableKind};
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TableId, ViewId};
use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::privilege;

use crate::identity::Identity;
use crate::masking::{has_masks, list_masked};
use crate::object::Object;
use crate::protect::policy::{self, RowSecurity};
use crate::protect::{Readers, is_protected, may_protect};
use crate::query::QueryContext;

/// The protections of its inputs that an object's rows must still satisfy.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Open {
    rows: bool,
    masks: bool,
}

impl Open {
    const BOTH: Open = Open { rows: true, masks: true };

    /// An object's own policies or masks replace those of its inputs, and `policies = 'owner'` waives both.
    fn below(self, ctx: &QueryContext, def: &ObjectDef) -> Open {
        let catalog = &ctx.snapshot.catalog;
        let is_static = catalog.table(def.table()).is_some_and(|table| table.kind == TableKind::StaticSegment);
        // Most objects have no such option, and loading one parses its clauses.
        let stored = catalog.object(def.id).filter(|stored| stored.clauses.contains("policies"));
        let is_waived = is_static || stored.is_some_and(|d| Object::load(d).is_ok_and(|o| o.says("policies", "owner")));
        Open {
            rows: self.rows && !is_waived && !RowSecurity::of(catalog, def.id.0).enabled,
            masks: self.masks && !is_waived && !has_masks(catalog, def.id.0),
        }
    }
}

/// Finds a table below an object whose row policies bind one of `filtered`, or whose masks bind one of `masked`.
fn find_protected_input<'a>(
    ctx: &'a QueryContext,
    (def, open): (&ObjectDef, Open),
    filtered: &[&Identity],
    masked: &[&Identity],
) -> Option<&'a TableDef> {
    let (catalog, mut seen) = (&ctx.snapshot.catalog, HashSet::new());
    let mut pending = Vec::from_iter(def.reads.iter().map(|oid| (*oid, open)));
    while let Some((oid, open)) = pending.pop() {
        if !(open.rows || open.masks) || !seen.insert((oid, open)) {
            continue;
        }
        if let Some(table) = catalog.table(TableId(oid))
            && (open.rows && filtered.iter().any(|reader| policy::is_active(ctx, table, reader))
                || open.masks && masked.iter().any(|reader| !list_masked(ctx, table, reader).is_empty()))
        {
            return Some(table);
        }
        pending.extend(catalog.find_parent(TableId(oid)).map(|parent| (parent.0, open)));
        if let Some(object) = catalog.object(ObjectId(oid)) {
            let open = open.below(ctx, object);
            pending.extend(object.reads.iter().map(|oid| (*oid, open)));
        } else if let Some(view) = catalog.view(ViewId(oid)) {
            pending.extend(view.depends_on.iter().map(|oid| (*oid, open)));
        } else {
            pending.extend(crate::routine::list_possible_reads(catalog, oid).into_iter().map(|oid| (oid, open)));
        }
    }
    None
}

/// Refuses the rows of a segment, materialized view, model or alert if they may hold what is hidden from one of the readers. Any other
/// OID passes.
///
/// # Errors
/// 42501.
pub fn check_readable(ctx: &QueryContext, oid: u32, readers: &Readers) -> Result<()> {
    let is_derived = |kind: ObjectKind| kind.is_refreshed() || matches!(kind, ObjectKind::Alert | ObjectKind::Campaign);
    let found = may_protect(ctx).then(|| ctx.snapshot.catalog.object(ObjectId(oid))).flatten();
    let Some(def) = found.filter(|def| is_derived(def.kind)) else { return Ok(()) };
    let (mut filtered, mut masked) = (readers.list_filtered(), readers.list_masked());
    filtered.retain(|reader| !policy::is_owner(reader, def.owner));
    masked.retain(|reader| !policy::is_owner(reader, def.owner));
    let Some(input) = find_protected_input(ctx, (def, Open::BOTH.below(ctx, def)), &filtered, &masked) else {
        return Ok(());
    };
    let own = if def.kind.is_relation() { "give it policies and masks of its own, or " } else { "" };
    Err(privilege(&format!("permission denied for {} {}", def.kind.noun(), def.name))
        .detail(format!("It is computed from \"{}\", which has row policies or masks.", input.name))
        .hint(format!("Its owner can {own}publish it with the option policies = 'owner'.")))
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
    match ctx.snapshot.catalog.table(def.table()) {
        Some(table) if is_protected(ctx, table) => {
            let text = format!("permission denied for the history of {} {}", def.kind.noun(), def.name);
            Err(privilege(&text).detail("Its row policies and masks apply only to its current rows."))
        }
        _ => Ok(()),
    }
}

/// Whether the session's role, as the owner of an object, sees less of its inputs than is stored.
pub fn has_protected_input(ctx: &QueryContext, def: &ObjectDef) -> bool {
    may_protect(ctx) && find_protected_input(ctx, (def, Open::BOTH), &[&ctx.identity], &[&ctx.identity]).is_some()
}

/// Whether the statistics of a table would describe rows that the session's role may not see.
pub fn hides_rows(ctx: &QueryContext, table: &TableDef) -> bool {
    may_protect(ctx) && (policy::is_active(ctx, table, &ctx.identity) || check_session(ctx, table.id.0).is_err())
}
