//! The constraints of a catalog that are checked after a write.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use sightline_context::partition::{find_parent_index, list_ancestors};
use sightline_storage::catalog::{ColumnDef, ForeignKeyAction, ForeignKeyDef, IndexDef, TableDef, TenantCatalog};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::ids::{ColumnId, TableId};

/// An enforced foreign key, or a deferrable unique constraint.
#[derive(Debug)]
pub struct Constraint {
    pub name: String,
    pub table: Arc<TableDef>,
    /// The table that stores the rows of `table`.
    pub root: TableId,
    pub columns: Vec<ColumnDef>,
    pub is_deferrable: bool,
    pub is_deferred: bool,
    /// Another foreign key cascades updates to the same columns. Doing that twice would shift a key twice.
    pub(crate) repeats_cascade: bool,
    /// The constraint's own index, or the referenced one.
    pub index: IndexDef,
    /// Absent for a unique constraint.
    pub reference: Option<Reference>,
}

/// The referenced side of a foreign key.
#[derive(Debug)]
pub struct Reference {
    pub key: ForeignKeyDef,
    pub table: Arc<TableDef>,
    pub columns: Vec<ColumnDef>,
}

impl Constraint {
    /// Whether both state the same rule, whatever has been renamed.
    pub(crate) fn is_same(&self, other: &Constraint) -> bool {
        self.table.id == other.table.id
            && match (&self.reference, &other.reference) {
                (Some(Reference { key: a, .. }), Some(Reference { key: b, .. })) => {
                    (&a.columns, a.references, &a.referenced, a.match_full)
                        == (&b.columns, b.references, &b.referenced, b.match_full)
                }
                (None, None) => self.index.id == other.index.id,
                _ => false,
            }
    }

    /// False for NOT VALID.
    pub fn is_validated(&self) -> bool {
        self.reference.as_ref().is_none_or(|reference| reference.key.validated)
    }

    /// The columns of a key, in the order of the index.
    pub(crate) fn order_by_index<T: Clone>(&self, key: &[T]) -> Vec<T> {
        let columns = self.reference.as_ref().map_or(&self.columns, |reference| &reference.columns);
        let find = |id: Option<ColumnId>| columns.iter().position(|column| Some(column.id) == id);
        self.index.columns.iter().filter_map(|part| Some(key[find(part.column())?].clone())).collect()
    }
}

#[derive(Debug, Default)]
pub struct Constraints {
    by_root: BTreeMap<TableId, Vec<Arc<Constraint>>>,
    by_referenced: BTreeMap<TableId, Vec<Arc<Constraint>>>,
}

thread_local! {
    /// Every write needs the constraints, and finding them visits all tables.
    static LATEST: RefCell<(Weak<TenantCatalog>, Arc<Constraints>)> = RefCell::default();
}

impl Constraints {
    pub fn load(snapshot: &TenantSnapshot) -> Arc<Constraints> {
        LATEST.with_borrow_mut(|latest| {
            if latest.0.as_ptr() != Arc::as_ptr(&snapshot.catalog) {
                *latest = (Arc::downgrade(&snapshot.catalog), Arc::new(Constraints::collect(snapshot)));
            }
            latest.1.clone()
        })
    }

    fn collect(snapshot: &TenantSnapshot) -> Constraints {
        let mut all = Constraints::default();
        for table in snapshot.catalog.tables.values() {
            let is_own = |index: &&IndexDef| find_parent_index(snapshot, table, index).is_none();
            let unique = table.indexes.iter().filter(|index| index.deferrable).filter(is_own);
            let unique = unique.filter_map(|index| describe_unique(snapshot, table, index));
            let foreign = table.foreign_keys.iter().filter(|key| key.is_enforced());
            for constraint in unique.chain(foreign.filter_map(|key| describe_foreign(snapshot, table, key))) {
                let constraint = Arc::new(constraint);
                if let Some(reference) = &constraint.reference {
                    all.by_referenced.entry(reference.table.id).or_default().push(constraint.clone());
                }
                all.by_root.entry(constraint.root).or_default().push(constraint);
            }
        }
        // PostgreSQL reports the violation of the oldest key.
        all.by_referenced.values_mut().for_each(|keys| keys.sort_by_key(|key| key.table.id));
        all
    }

    pub fn is_empty(&self) -> bool {
        self.by_root.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<Constraint>> {
        self.by_root.values().flatten()
    }

    /// Those of a table and its partitions.
    pub(crate) fn list_own(&self, root: TableId) -> &[Arc<Constraint>] {
        self.by_root.get(&root).map_or(&[], Vec::as_slice)
    }

    pub fn list_referencing(&self, table: TableId) -> &[Arc<Constraint>] {
        self.by_referenced.get(&table).map_or(&[], Vec::as_slice)
    }

    /// The counterpart of a constraint of another catalog.
    pub fn find(&self, other: &Constraint) -> Option<&Arc<Constraint>> {
        let is_same = |own: &&Arc<Constraint>| own.is_same(other);
        let named = self.list_own(other.root).iter().filter(is_same).find(|own| own.name == other.name);
        named.or_else(|| self.iter().find(is_same))
    }
}

fn find_columns(table: &TableDef, ids: &[ColumnId]) -> Option<Vec<ColumnDef>> {
    ids.iter().map(|id| table.column_by_id(*id).cloned()).collect()
}

fn describe_unique(snapshot: &TenantSnapshot, table: &Arc<TableDef>, index: &IndexDef) -> Option<Constraint> {
    Some(Constraint {
        name: index.name.clone(),
        table: table.clone(),
        root: snapshot.catalog.find_root(table.id),
        columns: find_columns(table, &index.key_columns()?)?,
        is_deferrable: true,
        is_deferred: index.deferred,
        repeats_cascade: false,
        index: index.clone(),
        reference: None,
    })
}

fn repeats_cascade(snapshot: &TenantSnapshot, table: &Arc<TableDef>, key: &ForeignKeyDef) -> bool {
    let describe = |table: &TableDef, key: &ForeignKeyDef| {
        let names = key.columns.iter().map(|id| table.column_by_id(*id).map(|column| column.name.clone()));
        let cascades = key.is_enforced() && key.on_update == ForeignKeyAction::Cascade;
        cascades.then(|| (key.references, BTreeMap::from_iter(key.referenced.iter().copied().zip(names))))
    };
    let tables = list_ancestors(snapshot, table.id).chain([table]);
    let keys = tables.flat_map(|table| table.foreign_keys.iter().map(move |key| (table, key)));
    let (own, mut earlier) = (describe(table, key), keys.take_while(|(_, other)| !std::ptr::eq(*other, key)));
    own.is_some() && earlier.any(|(table, other)| describe(table, other) == own)
}

fn describe_foreign(snapshot: &TenantSnapshot, table: &Arc<TableDef>, key: &ForeignKeyDef) -> Option<Constraint> {
    let referenced = &snapshot.tables.get(&key.references)?.def;
    Some(Constraint {
        name: key.name.clone(),
        table: table.clone(),
        root: snapshot.catalog.find_root(table.id),
        columns: find_columns(table, &key.columns)?,
        is_deferrable: key.deferrable,
        is_deferred: key.deferred,
        repeats_cascade: repeats_cascade(snapshot, table, key),
        index: referenced.referable(&key.referenced)?.clone(),
        reference: Some(Reference {
            key: key.clone(),
            table: referenced.clone(),
            columns: find_columns(referenced, &key.referenced)?,
        }),
    })
}
