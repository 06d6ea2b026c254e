//! Tables of dead letters. A letter is a copy of a whole row, so the protection of the tables that it came from or was meant for
//! closes the table, until that has row security of its own.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sightline_storage::catalog::level::SAFEGUARDS_LEVEL;
use sightline_storage::catalog::{ObjectDef, TableDef, TableKind, TenantCatalog};
use sightline_storage::command::Op;
use sightline_types::error::Result;
use sightline_types::privileges::privilege;

use super::exposure::list_exposed;
use super::find_hidden_source;
use super::mentions::list_all_tables;
use crate::identity::Identity;
use crate::object::Object;
use crate::partition::list_ancestors;
use crate::protect::policy::{RowSecurity, is_owner};
use crate::query::QueryContext;
use crate::stored::Stored;

/// The table of a schema that takes the rejected lines of pushed data.
const PUSHED_LETTERS: &str = "_dead_letters";

/// The origins of letters whose sender has been dropped or changed. Its subject is the table of dead letters.
#[derive(Default, Serialize, Deserialize)]
struct FormerOrigins {
    oids: BTreeSet<u32>,
}

impl Stored for FormerOrigins {
    const KIND: &'static str = "dead letter origins";
    const IS_RESTORED: bool = true;
}

/// A cheap test that rules out nearly all other tables. Every sender needs these columns, but old letters can lose them.
fn may_hold_letters(catalog: &TenantCatalog, table: &TableDef) -> bool {
    table.kind == TableKind::Ordinary
        && (["digest", "line"].into_iter().any(|name| table.column(name).is_some())
            || catalog.definitions.get(FormerOrigins::KIND, table.id.0, "").is_some())
}

fn list_senders<'a>(catalog: &'a TenantCatalog, table: &TableDef) -> impl Iterator<Item = &'a ObjectDef> + use<'a> {
    let oid = table.id.0;
    let candidates = catalog.objects.values().filter(move |def| def.kind.has_progress() && def.named.contains(&oid));
    let is_sender = move |object: Object| object.clauses.data.find_dead_letter_table().is_some_and(|t| t.oid == oid);
    candidates.filter(move |def| Object::load(def).map_or(true, is_sender)).map(|def| &**def)
}

/// What a pipeline, subscription or expectation reads and writes.
fn list_sender_origins(catalog: &TenantCatalog, sender: &ObjectDef) -> Vec<u32> {
    [sender.reads.clone(), sender.named.clone(), list_exposed(catalog, &sender.clauses, &sender.search_path)].concat()
}

fn load_former(catalog: &TenantCatalog, table: &TableDef) -> BTreeSet<u32> {
    match FormerOrigins::find(&catalog.definitions, table.id.0, "") {
        Ok(former) => former.unwrap_or_default().oids,
        Err(_) => list_all_tables(catalog).into_iter().collect(),
    }
}

/// The OIDs of what a table's letters come from, by the senders that `counts`. Empty for other tables.
fn collect_origins(catalog: &TenantCatalog, table: &TableDef, counts: impl Fn(&ObjectDef) -> bool) -> BTreeSet<u32> {
    if !may_hold_letters(catalog, table) {
        return BTreeSet::new();
    }
    let mut origins = load_former(catalog, table);
    let senders = list_senders(catalog, table).filter(|sender| counts(sender));
    origins.extend(senders.flat_map(|sender| list_sender_origins(catalog, sender)));
    origins.remove(&table.id.0);
    origins
}

/// As [`collect_origins`], for the check of a reader: with the tables that pushed data may go to, and empty if the table has row
/// security.
pub(super) fn list_origins(catalog: &TenantCatalog, table: &TableDef, counts: impl Fn(&ObjectDef) -> bool) -> Vec<u32> {
    if !may_hold_letters(catalog, table) || RowSecurity::of(catalog, table.id.0).enabled {
        return Vec::new();
    }
    let mut origins = Vec::from_iter(collect_origins(catalog, table, counts));
    if table.name == PUSHED_LETTERS {
        let has_key = |t: &TableDef, key: [&str; 2]| key.iter().all(|column| t.column(column).is_some());
        let keys = [["time", "_series"], ["at", "series"], ["received_at", "body"]];
        let pushed = catalog.tables_of(table.schema).filter(|t| keys.into_iter().any(|key| has_key(t, key)));
        origins.extend(pushed.map(|t| t.id.0));
    }
    origins
}

/// Refuses a table of dead letters that may hold what row policies hide from one of `filtered`, or other protection from one of
/// `masked`. Any other table passes.
///
/// # Errors
/// 42501.
pub(super) fn check_letters(
    ctx: &QueryContext,
    table: &TableDef,
    filtered: &[&Identity],
    masked: &[&Identity],
) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    for reader in masked.iter().filter(|reader| !is_owner(reader, table.owner)) {
        // A partition holds the letters of the tables above it.
        let holders = std::iter::once(table)
            .chain(list_ancestors(&ctx.snapshot, table.id).map(|above| &**above))
            .take_while(|holder| may_hold_letters(catalog, holder) && !RowSecurity::of(catalog, holder.id.0).enabled);
        let is_foreign = |sender: &ObjectDef| !is_owner(reader, sender.owner);
        let origins = Vec::from_iter(holders.flat_map(|holder| list_origins(catalog, holder, is_foreign)));
        if origins.is_empty() {
            continue;
        }
        let is_filtered = filtered.iter().any(|other| other.role == reader.role);
        if let Some(origin) = find_hidden_source(ctx, &origins, reader, is_filtered) {
            return Err(privilege(&format!("permission denied for table {}", table.name))
                .detail(format!("Its dead letters may hold hidden values of \"{}\".", origin.name))
                .hint("Its owner can enable row level security on it, and say in a policy who reads which letters."));
        }
    }
    Ok(())
}

/// The operations that keep the origins which tables of dead letters have in `before`, if `after` has lost some. `remains` tells
/// which senders of `after` stay.
fn record_lost_origins(before: &TenantCatalog, after: &QueryContext, remains: impl Fn(&ObjectDef) -> bool) -> Vec<Op> {
    let (catalog, mut ops) = (&after.snapshot.catalog, Vec::new());
    if !after.meta.supports(SAFEGUARDS_LEVEL) {
        return ops;
    }
    for old in before.tables.values().filter(|table| may_hold_letters(before, table)) {
        let Some(table) = catalog.table(old.id) else { continue };
        let lost = &collect_origins(before, old, |_| true) - &collect_origins(catalog, table, &remains);
        if !lost.is_empty() {
            let former = FormerOrigins { oids: &lost | &load_former(catalog, table) };
            ops.push(former.put(&catalog.definitions, table.id.0, ""));
        }
    }
    ops
}

pub(super) fn record_changed_senders(before: &QueryContext, after: &QueryContext) -> Vec<Op> {
    record_lost_origins(&before.snapshot.catalog, after, |_| true)
}

/// The operations that keep letters protected when `drops` removes their senders.
pub fn record_dropped_senders(ctx: &QueryContext, drops: &[Op]) -> Vec<Op> {
    let list_dropped = drops.iter().filter_map(|op| if let Op::DropObject(id) = op { Some(*id) } else { None });
    let dropped = BTreeSet::from_iter(list_dropped);
    if dropped.is_empty() {
        return Vec::new();
    }
    record_lost_origins(&ctx.snapshot.catalog, ctx, |sender| !dropped.contains(&sender.id))
}
