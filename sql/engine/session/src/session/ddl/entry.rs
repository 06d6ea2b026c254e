//! The entries of a catalog in one form: their names, what they refer to, and which of them differ between two catalogs.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use sightline_context::collation::mentions;
use sightline_context::routine::{MODULE_KIND, Routine, is_routine};
use sightline_storage::catalog::{
    AccessDef, Definition, IndexKey, ObjectDef, RoleDef, SchemaDef, SequenceDef, TableDef, TenantCatalog, TypeBody,
    TypeDef, ViewDef,
};
use sightline_types::ids::{FIRST_TENANT_OID, HIDDEN_SCHEMA, RoleId, SchemaId};

#[derive(Clone, Copy)]
pub(super) enum Entry<'a> {
    Schema(&'a SchemaDef),
    Table(&'a TableDef),
    View(&'a ViewDef),
    Sequence(&'a SequenceDef),
    Type(&'a TypeDef),
    Object(&'a ObjectDef),
    Role(&'a RoleDef),
    Access(&'a AccessDef),
    Definition(&'a Definition),
}

/// A name that at most one entry has.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(in crate::session) struct Name {
    namespace: String,
    /// The OID of the schema or subject; 0 for none.
    pub(super) parent: u32,
    text: String,
}

/// An entry that was created, altered or dropped.
#[derive(Default)]
pub(super) struct Change<'a> {
    pub(super) old: Option<Entry<'a>>,
    pub(super) new: Option<Entry<'a>>,
}

pub(super) fn list_changes<'a>(old: &'a TenantCatalog, new: &'a TenantCatalog) -> Vec<Change<'a>> {
    let list_definitions = |catalog: &'a TenantCatalog| catalog.definitions.list().map(|def| (def.id, def));
    let changes = [
        compare_maps(&old.schemas, &new.schemas, Entry::Schema),
        compare_maps(&old.tables, &new.tables, Entry::Table),
        compare_maps(&old.views, &new.views, Entry::View),
        compare_maps(&old.sequences, &new.sequences, Entry::Sequence),
        compare_maps(&old.types, &new.types, Entry::Type),
        compare_maps(&old.objects, &new.objects, Entry::Object),
        compare_maps(&old.roles, &new.roles, Entry::Role),
        compare_maps(&*old.access, &*new.access, Entry::Access),
        compare_maps(list_definitions(old), list_definitions(new), Entry::Definition),
    ];
    changes.into_iter().flat_map(BTreeMap::into_values).collect()
}

/// Merges two maps that are sorted by key. The result is by OID, which pairs the two sides of a rename.
fn compare_maps<'a, K: Ord, T: PartialEq + 'a, M: IntoIterator<Item = (K, &'a Arc<T>)>>(
    old: M,
    new: M,
    wrap: fn(&'a T) -> Entry<'a>,
) -> BTreeMap<u32, Change<'a>> {
    let (mut old, mut new) = (old.into_iter().peekable(), new.into_iter().peekable());
    let mut changes = BTreeMap::<u32, Change<'a>>::new();
    loop {
        let order = match (old.peek(), new.peek()) {
            (Some((left, _)), Some((right, _))) => left.cmp(right),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (None, None) => return changes,
        };
        let before = old.next_if(|_| order.is_le()).map(|(_, def)| def);
        let after = new.next_if(|_| order.is_ge()).map(|(_, def)| def);
        if before.zip(after).is_some_and(|(before, after)| Arc::ptr_eq(before, after) || before == after) {
            continue;
        }
        if let Some(entry) = before.map(|def| wrap(def)) {
            changes.entry(entry.oid()).or_default().old = Some(entry);
        }
        if let Some(entry) = after.map(|def| wrap(def)) {
            changes.entry(entry.oid()).or_default().new = Some(entry);
        }
    }
}

impl<'a> Entry<'a> {
    pub(super) fn oid(self) -> u32 {
        match self {
            Entry::Schema(def) => def.id.0,
            Entry::Table(def) => def.id.0,
            Entry::View(def) => def.id.0,
            Entry::Sequence(def) => def.id.0,
            Entry::Type(def) => def.id.0,
            Entry::Object(def) => def.id.0,
            Entry::Role(def) => def.id.0,
            Entry::Access(def) => def.object,
            Entry::Definition(def) => def.id,
        }
    }

    pub(super) fn owner(self) -> Option<RoleId> {
        match self {
            Entry::Schema(def) => Some(def.owner),
            Entry::Table(def) => Some(def.owner),
            Entry::View(def) => Some(def.owner),
            Entry::Sequence(def) => Some(def.owner),
            Entry::Type(def) => Some(def.owner),
            Entry::Object(def) => Some(def.owner),
            Entry::Access(def) => def.default_for.map(|default| default.owner),
            Entry::Role(_) | Entry::Definition(_) => None,
        }
    }

    /// Its own name, and then those of its indexes.
    pub(super) fn list_names(self) -> Vec<Name> {
        let name =
            |namespace: &str, parent, text: &str| Name { namespace: namespace.into(), parent, text: text.into() };
        // Types count too, since each relation has a row type.
        let relation = |schema: SchemaId, text: &str| name("relation", schema.0, text);
        match self {
            Entry::Schema(def) => vec![name("schema", 0, &def.name)],
            Entry::Table(def) => {
                let indexes = def.indexes.iter().map(|index| &index.name);
                [&def.name].into_iter().chain(indexes).map(|text| relation(def.schema, text)).collect()
            }
            Entry::View(def) => vec![relation(def.schema, &def.name)],
            Entry::Sequence(def) => vec![relation(def.schema, &def.name)],
            Entry::Type(def) => vec![relation(def.schema, &def.name)],
            Entry::Object(def) => vec![name(def.kind.noun(), def.schema.0, &def.name)],
            Entry::Role(def) => vec![name("role", 0, &def.name)],
            Entry::Access(def) => Vec::from_iter(def.default_for.map(|default| {
                name("default privileges", default.schema.map_or(0, |schema| schema.0), &format!("{default:?}"))
            })),
            Entry::Definition(def) => vec![name(&def.kind, def.subject, &def.name)],
        }
    }

    /// The OIDs of what only has to exist for it, such as its schema and its owner.
    pub(super) fn list_parents(self, catalog: &TenantCatalog) -> Vec<u32> {
        let mut oids = match self {
            Entry::Access(def) => {
                let items = def.lists().flat_map(|acl| &acl.0);
                items.flat_map(|item| [item.grantee.0, item.grantor.0]).chain([def.object]).collect()
            }
            // Its name ends in the OID of its object.
            Entry::Table(def) if def.schema == HIDDEN_SCHEMA => find_oids(catalog, &def.name),
            _ => Vec::new(),
        };
        oids.extend(self.owner().map(|owner| owner.0));
        oids.extend(self.list_names().first().map(|name| name.parent));
        oids
    }

    /// The OIDs of what it was checked against, once for each use.
    pub(super) fn list_references(self, catalog: &TenantCatalog) -> Vec<u32> {
        let mut oids = match self {
            Entry::Table(def) => {
                let types = def.columns.iter().flat_map(|column| column.ty.users());
                let indexed = def.indexes.iter().flat_map(|index| mentions::list_in_index(catalog, index));
                let collations = def.columns.iter().filter_map(|column| column.collation).chain(indexed);
                types.chain(collations).chain(def.foreign_keys.iter().map(|key| key.references.0)).collect()
            }
            Entry::View(def) => {
                def.columns.iter().flat_map(|(_, ty)| ty.users()).chain(def.depends_on.clone()).collect()
            }
            Entry::Sequence(def) => Vec::from_iter(def.owned_by.map(|owner| owner.table.0)),
            Entry::Type(def) => def.uses().into_iter().chain(def.collation()).collect(),
            Entry::Object(def) => def.depends_on().collect(),
            Entry::Role(def) => def.member_of.iter().map(|role| role.0).collect(),
            Entry::Access(def) => def.columns.iter().map(|_| def.object).collect(),
            Entry::Schema(_) | Entry::Definition(_) => Vec::new(),
        };
        let texts = self.list_texts();
        oids.extend(texts.iter().flat_map(|text| find_oids(catalog, text)));
        oids.extend(texts.iter().flat_map(|text| mentions::list_in_text(catalog, &[], text)));
        // A routine lists all that it needs by OID.
        if !texts.is_empty() && !is_routine(catalog, self.oid()) {
            oids.extend(find_mentions(catalog, &texts));
        }
        oids
    }

    /// Its expressions and JSON. They have no list of dependencies and are searched instead; a false match costs only a wait.
    fn list_texts(self) -> Vec<&'a str> {
        match self {
            Entry::Table(def) => {
                let columns = def.columns.iter().flat_map(|column| [&column.default, &column.generated]);
                let optional = columns.chain(def.indexes.iter().map(|index| &index.predicate)).flatten();
                let keys = def.indexes.iter().flat_map(|index| &index.columns).filter_map(|column| match &column.key {
                    IndexKey::Expression { sql, .. } => Some(sql),
                    IndexKey::Column(_) => None,
                });
                optional.chain(keys).chain(def.checks.iter().map(|check| &check.expr)).map(String::as_str).collect()
            }
            Entry::Type(TypeDef { body: TypeBody::Domain(domain), .. }) => {
                domain.checks.iter().map(|check| &check.expr).chain(&domain.default).map(String::as_str).collect()
            }
            Entry::Definition(def) if def.kind != MODULE_KIND => Vec::from_iter(std::str::from_utf8(&def.value).ok()),
            _ => Vec::new(),
        }
    }
}

fn is_word_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The numbers in a text that could be OIDs.
fn find_oids(catalog: &TenantCatalog, text: &str) -> Vec<u32> {
    let numbers = text.split(|c| !is_word_char(c)).filter_map(|word| word.parse().ok());
    numbers.filter(|number| (FIRST_TENANT_OID..catalog.next_oid).contains(number)).collect()
}

/// The types and routines whose names occur in these texts.
fn find_mentions(catalog: &TenantCatalog, texts: &[&str]) -> Vec<u32> {
    let text = texts.join(" ").to_lowercase();
    // Stored expressions call routines with their schema. Whoever uses a damaged one reports it.
    let routines = if text.contains('.') { Routine::list(catalog).unwrap_or_default() } else { Vec::new() };
    let types = catalog.types.values().map(|def| (def.id.0, &def.name));
    let is_word = |(at, found): (usize, &str)| {
        !text[..at].ends_with(is_word_char) && !text[at + found.len()..].starts_with(is_word_char)
    };
    let named = types.chain(routines.iter().map(|routine| (routine.id, &routine.name)));
    named.filter(|(_, name)| text.match_indices(&name.to_lowercase()).any(is_word)).map(|(oid, _)| oid).collect()
}
