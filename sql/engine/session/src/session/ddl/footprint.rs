//! The footprint of a change to the catalog: what it writes, and what it relies on. Two changes can commit in either order unless
//! one writes something in the other's footprint.
//!
//! A footprint is derived from the catalogs before and after, so it includes all side effects, and no statement has to declare it.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use sightline_context::advisory::Key;
use sightline_storage::catalog::TenantCatalog;
use sightline_storage::command::Op;
use sightline_types::ids::{ObjectId, RoleId, SchemaId, TableId, TypeId, ViewId};

use super::entry::{Change, Entry, Name, list_changes};

/// What two transactions can conflict over. The numbers are OIDs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(in crate::session) enum Resource {
    /// The rows of a table, which its writers share.
    Rows(u32),
    /// That an entry exists, with its name and owner.
    Identity(u32),
    /// All of an entry's definition.
    Content(u32),
    Privileges(u32),
    /// Whether a name is taken, and by what.
    Name(Name),
}

/// One element of a footprint.
#[derive(Clone, Debug)]
pub(in crate::session) struct Claim {
    pub(super) resource: Resource,
    pub(super) is_shared: bool,
}

impl Resource {
    pub(super) fn read(self) -> Claim {
        Claim { resource: self, is_shared: true }
    }

    pub(super) fn write(self) -> Claim {
        Claim { resource: self, is_shared: false }
    }

    /// The entry that it belongs to.
    pub(super) fn oid(&self) -> u32 {
        match self {
            Resource::Rows(oid) | Resource::Identity(oid) | Resource::Content(oid) | Resource::Privileges(oid) => *oid,
            Resource::Name(name) => name.parent,
        }
    }

    pub(super) fn to_key(&self) -> Key {
        if let Resource::Rows(table) = self {
            return Key::Table(*table);
        }
        let mut hasher = DefaultHasher::new();
        self.hash(&mut hasher);
        Key::Catalog(hasher.finish())
    }
}

/// The footprint of the change from `old` to `new`.
pub(in crate::session) fn list_claims(old: &TenantCatalog, new: &TenantCatalog) -> Vec<Claim> {
    let mut claims = Vec::new();
    for change in list_changes(old, new) {
        claims.extend(list_writes(&change, old).into_iter().map(Resource::write));
        claims.extend(list_reads(&change, new).into_iter().map(Resource::read));
    }
    claims
}

/// What an operation overwrites. If it changes nothing, the catalogs do not show it, but it would still undo another's change.
pub(in crate::session) fn find_overwritten(op: &Op) -> Option<Claim> {
    let resource = match op {
        Op::PutRole(def) => Resource::Content(def.id.0),
        Op::PutSchema(def) => Resource::Content(def.id.0),
        Op::PutTable(def) => Resource::Content(def.id.0),
        Op::PutView(def) => Resource::Content(def.id.0),
        Op::PutSequence(def) => Resource::Content(def.id.0),
        Op::PutType(def) => Resource::Content(def.id.0),
        Op::PutObject(def) => Resource::Content(def.id.0),
        Op::PutAccess(def) if def.object != 0 => Resource::Privileges(def.object),
        _ => return None,
    };
    Some(resource.write())
}

/// Whether what was committed between `old` and `new` conflicts with a footprint.
pub(in crate::session) fn has_conflict(claims: &[Claim], old: &TenantCatalog, new: &TenantCatalog) -> bool {
    if old.version == new.version {
        return false;
    }
    let committed = list_claims(old, new);
    let committed = committed.iter().map(|claim| (&claim.resource, claim.is_shared)).collect::<HashSet<_>>();
    claims.iter().any(|Claim { resource, is_shared }| {
        committed.contains(&(resource, false)) || (!is_shared && committed.contains(&(resource, true)))
    })
}

fn list_writes(Change { old, new }: &Change<'_>, before: &TenantCatalog) -> Vec<Resource> {
    let Some(entry) = old.or(*new) else { return Vec::new() };
    let [old_names, new_names] = [old, new].map(|entry| entry.map(Entry::list_names).unwrap_or_default());
    let names = old_names.iter().chain(&new_names).filter(|name| old_names.contains(name) != new_names.contains(name));
    let (oid, mut writes) = (entry.oid(), names.cloned().map(Resource::Name).collect::<Vec<_>>());
    if let Entry::Access(_) = entry {
        writes.push(Resource::Privileges(oid));
        return writes;
    }
    let keeps_identity = old_names.first() == new_names.first() && old.map(Entry::owner) == new.map(Entry::owner);
    writes.push(Resource::Content(oid));
    writes.extend((!keeps_identity).then_some(Resource::Identity(oid)));
    match (entry, new) {
        // A comment does not disturb writers.
        (Entry::Table(old), Some(Entry::Table(new))) if keeps_identity && old.version == new.version => {}
        (Entry::Table(def), _) if old.is_some() => writes.push(Resource::Rows(before.find_root(def.id).0)),
        // The policies, masks and partition bounds of a relation are checked against it and against each other.
        (Entry::Definition(def), _) if find_schema(before, def.subject).is_some() => {
            writes.push(Resource::Content(def.subject));
        }
        _ => {}
    }
    writes
}

fn list_reads(Change { old, new }: &Change<'_>, after: &TenantCatalog) -> Vec<Resource> {
    let Some(new) = *new else { return Vec::new() };
    let mut reads = new.list_parents(after).into_iter().map(Resource::Identity).collect::<Vec<_>>();
    let (all, former) = (new.list_references(after), old.map(|old| old.list_references(after)).unwrap_or_default());
    let count = |oids: &[u32], oid: u32| oids.iter().filter(|other| **other == oid).count();
    let added = all.iter().copied().filter(|oid| count(&all, *oid) > count(&former, *oid));
    let mut references = add_indirect(after, added.collect());
    if has_new_uses(*old, new) {
        references.extend(all);
    }
    for oid in references {
        let is_grantee = after.role(RoleId(oid)).is_some() && !matches!(new, Entry::Role(_));
        let is_only_named = is_grantee || after.schema(SchemaId(oid)).is_some();
        reads.push(if is_only_named { Resource::Identity(oid) } else { Resource::Content(oid) });
        // Stored SQL names the schema too.
        reads.extend(find_schema(after, oid).map(|schema| Resource::Identity(schema.0)));
    }
    reads
}

/// Whether an entry may use other columns of the same relations than before.
fn has_new_uses(old: Option<Entry<'_>>, new: Entry<'_>) -> bool {
    match (old, new) {
        (Some(Entry::Table(old)), Entry::Table(new)) => {
            new.foreign_keys.iter().any(|key| !old.foreign_keys.contains(key))
        }
        (Some(Entry::View(old)), Entry::View(new)) => old.query != new.query,
        (Some(Entry::Object(old)), Entry::Object(new)) => old.clauses != new.clauses,
        (_, Entry::Role(_)) => false,
        _ => true,
    }
}

/// Adds what these entries are built on. Otherwise two transactions could each add one half of a cycle.
fn add_indirect(catalog: &TenantCatalog, mut pending: Vec<u32>) -> HashSet<u32> {
    let mut found = HashSet::new();
    while let Some(oid) = pending.pop() {
        if found.insert(oid) {
            let entries = [
                catalog.view(ViewId(oid)).map(|def| Entry::View(def)),
                catalog.user_type(TypeId(oid)).map(|def| Entry::Type(def)),
                catalog.object(ObjectId(oid)).map(|def| Entry::Object(def)),
                catalog.role(RoleId(oid)).map(|def| Entry::Role(def)),
                catalog.definitions.get_by_id(oid).map(|def| Entry::Definition(def)),
            ];
            pending.extend(entries.into_iter().flatten().flat_map(|entry| entry.list_references(catalog)));
        }
    }
    found
}

/// The schema of a table or view; none for any other OID.
fn find_schema(catalog: &TenantCatalog, oid: u32) -> Option<SchemaId> {
    let of_table = catalog.table(TableId(oid)).map(|def| def.schema);
    of_table.or_else(|| catalog.view(ViewId(oid)).map(|def| def.schema))
}
