//! The foreign keys and `on_erase` attributes that an erasure obeys.
//!
//! The ledger stores them, because a backup may be older than they are. Partitions count as their root, which stores
//! the rows.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sightline_context::masking::{ColumnRules, OnErase};
use sightline_context::resolve::is_temporary;
use sightline_storage::catalog::{TableDef, TableKind, TenantCatalog};
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::object_kind::ForeignKeyAction;

use crate::names::Names;

/// Tables are given by OID and columns by number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rules {
    pub(crate) table: u32,
    pub(crate) key: Vec<u16>,
    /// Stands for `table` and `key` in the HMACs, since a restore can change those.
    pub(crate) domain: usize,
    /// The key of the HMACs, if the entries came from the ledger of another tenant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) secret: Option<[u8; 32]>,
    /// The columns of `table` whose values identify an entity in free text.
    pub(crate) contacts: BTreeSet<u16>,
    pub(crate) references: Vec<Reference>,
    /// For each table that is reached, its columns with `on_erase = 'null'`. If it has none, its rows are deleted.
    pub(crate) nulled: BTreeMap<u32, BTreeSet<u16>>,
    pub(crate) names: BTreeMap<u32, Names>,
}

/// A foreign key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reference {
    pub(crate) table: u32,
    pub(crate) columns: Vec<u16>,
    pub(crate) parent: u32,
    pub(crate) parent_columns: Vec<u16>,
    pub(crate) action: Action,
}

/// What becomes of the rows that refer to an erased row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Action {
    /// They are erased too.
    Follow,
    /// They stay, and these columns become NULL.
    Clear(BTreeSet<u16>),
    Keep,
}

impl Rules {
    /// Adds the rules that only the catalog has, and drops those whose columns it lacks. Also returns the tables whose
    /// rows are erased, each after those that it refers to.
    pub(crate) fn complete(mut self, catalog: &TenantCatalog) -> Result<(Rules, Vec<u32>)> {
        let has_columns = |table: u32, ids: &[u16]| {
            catalog
                .table(TableId(table))
                .is_some_and(|def| ids.iter().all(|id| def.column_by_id(ColumnId(*id)).is_some()))
        };
        self.references.retain(|r| has_columns(r.table, &r.columns) && has_columns(r.parent, &r.parent_columns));
        // Where the erasure deleted rows, repeating it deletes them too, whatever `on_erase` says in this catalog.
        let deleted =
            BTreeSet::from_iter(self.nulled.iter().filter(|(_, ids)| ids.is_empty()).map(|(table, _)| *table));
        let is_temporary_table = |table: &TableDef| catalog.schema(table.schema).is_none_or(|s| is_temporary(&s.name));
        for table in catalog.tables.values().filter(|t| t.kind == TableKind::Ordinary && !is_temporary_table(t)) {
            self.add_table(catalog, table, &deleted)?;
        }
        let mut order = self.order_tables();
        order.reverse();
        self.references.retain(|reference| order.contains(&reference.parent));
        let place = |table: u32| order.iter().position(|other| *other == table);
        debug_assert_eq!(place(self.table), Some(0), "the search starts at the entity's table");
        debug_assert!(
            self.references.iter().all(|r| r.action != Action::Follow || place(r.parent) < place(r.table)),
            "a table is searched after those that it refers to"
        );
        let reached = BTreeSet::from_iter(self.references.iter().map(|r| r.table).chain([self.table]));
        self.nulled.retain(|table, _| reached.contains(table));
        Ok((self, order))
    }

    fn add_table(&mut self, catalog: &TenantCatalog, table: &TableDef, deleted: &BTreeSet<u32>) -> Result<()> {
        let (root, attributes) = (catalog.find_root(table.id).0, ColumnRules::load(catalog, table)?.columns);
        let list_marked = |action| {
            let marked = attributes.iter().filter(|rule| rule.on_erase == Some(action));
            map_to_root(catalog, table.id, &Vec::from_iter(marked.map(|rule| ColumnId(rule.column))))
        };
        let (nulled, kept) = (list_marked(OnErase::Null), list_marked(OnErase::Keep));
        if !deleted.contains(&root) {
            self.nulled.entry(root).or_default().extend(&nulled);
        }
        if root == self.table {
            let contacts = attributes.iter().filter(|rule| matches!(rule.pii.as_deref(), Some("email" | "phone")));
            let contacts = Vec::from_iter(contacts.map(|rule| ColumnId(rule.column)));
            self.contacts.extend(map_to_root(catalog, table.id, &contacts));
        }
        for key in &table.foreign_keys {
            let (columns, parent) = (map_to_root(catalog, table.id, &key.columns), catalog.find_root(key.references).0);
            // A stored rule takes precedence: it is the one that held when the erasure ran.
            if self.references.iter().any(|r| (r.table, &r.columns, r.parent) == (root, &columns, parent)) {
                continue;
            }
            let action = match key.on_delete {
                _ if columns.iter().any(|column| kept.contains(column)) => Action::Keep,
                ForeignKeyAction::SetNull | ForeignKeyAction::SetDefault => {
                    let listed = if key.set_columns.is_empty() { &key.columns } else { &key.set_columns };
                    Action::Clear(map_to_root(catalog, table.id, listed).into_iter().collect())
                }
                ForeignKeyAction::NoAction | ForeignKeyAction::Restrict | ForeignKeyAction::Cascade => Action::Follow,
            };
            let parent_columns = map_to_root(catalog, key.references, &key.referenced);
            self.references.push(Reference { table: root, columns, parent, parent_columns, action });
        }
        Ok(())
    }

    /// A depth-first search, which returns each table after those that refer to it. A foreign key that closes a cycle
    /// leads to the rows of others, such as the customers whom this one has referred, so it is only cleared.
    fn order_tables(&mut self) -> Vec<u32> {
        // Each table on the path has the position of the next reference to look at.
        let (mut path, mut finished) = (vec![(self.table, 0)], Vec::new());
        while let Some((table, next)) = path.pop() {
            let is_followed = |r: &Reference| r.parent == table && r.action == Action::Follow;
            let Some(at) = (next..self.references.len()).find(|at| is_followed(&self.references[*at])) else {
                finished.push(table);
                continue;
            };
            path.push((table, at + 1));
            let reference = &mut self.references[at];
            if path.iter().any(|(ancestor, _)| *ancestor == reference.table) {
                reference.action = Action::Clear(reference.columns.iter().copied().collect());
            } else if !finished.contains(&reference.table) {
                path.push((reference.table, 0));
            }
        }
        finished
    }
}

/// The numbers that these columns have in the table that stores their rows.
pub(crate) fn map_to_root(catalog: &TenantCatalog, table: TableId, columns: &[ColumnId]) -> Vec<u16> {
    let find = |id: &ColumnId| {
        let name = &catalog.table(table)?.column_by_id(*id)?.name;
        Some(catalog.table(catalog.find_root(table))?.column(name)?.id.0)
    };
    columns.iter().filter_map(find).collect()
}
