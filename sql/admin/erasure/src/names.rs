//! Applies rules to a state from before their tables or columns were created, such as a table that was later rebuilt.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_storage::catalog::{TableDef, TableKind, TenantCatalog};
use sightline_types::ids::{ColumnId, TableId};

use crate::rules::{Action, Rules};
use crate::scope::qualify;

/// Stands for a table that a restored state lacks. Its own OID would be given to an unrelated table.
pub(crate) const NO_TABLE: u32 = 0;

/// What a table and those of its columns that rules use were called.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Names {
    table: String,
    /// With the OID, it identifies the table in a related tenant.
    #[serde(default)]
    created_at: Option<i64>,
    columns: BTreeMap<u16, String>,
}

impl Rules {
    fn list_columns(&self) -> Vec<(u32, u16)> {
        let own = self.key.iter().chain(&self.contacts).map(|id| (self.table, *id));
        let references = self.references.iter().flat_map(|r| {
            r.columns.iter().map(|id| (r.table, *id)).chain(r.parent_columns.iter().map(|id| (r.parent, *id)))
        });
        let nulled = self.nulled.iter().flat_map(|(table, ids)| ids.iter().map(|id| (*table, *id)));
        own.chain(references).chain(nulled).collect()
    }

    pub(crate) fn record_names(&mut self, catalog: &TenantCatalog) {
        for (table, id) in self.list_columns() {
            let Some(def) = catalog.table(TableId(table)) else { continue };
            let names = self.names.entry(table).or_default();
            (names.table, names.created_at) = (qualify(catalog, def.schema, &def.name), Some(def.created_at));
            names.columns.extend(def.column_by_id(ColumnId(id)).map(|column| (id, column.name.clone())));
        }
    }

    /// Replaces each table and column that the catalog lacks by the one with its name. Unless the catalog `is_ancestor` of
    /// the one that the rules were made for, the two may have given one number to different things. Names then come first, and a
    /// number counts only for a table that both have inherited, and for the columns of its primary key.
    pub(crate) fn adapt_to(&mut self, catalog: &TenantCatalog, is_ancestor: bool) {
        let names = std::mem::take(&mut self.names);
        let is_inherited = |oid: u32, def: &TableDef| def.id.0 == oid && names[&oid].created_at == Some(def.created_at);
        let find_table = |oid: u32| -> Option<&TableDef> {
            let has_name = |def: &&Arc<TableDef>| {
                def.kind == TableKind::Ordinary
                    && names.get(&oid).is_some_and(|names| names.table == qualify(catalog, def.schema, &def.name))
            };
            let same = catalog.table(TableId(oid));
            let found = same.filter(|_| is_ancestor).or_else(|| catalog.tables.values().find(has_name));
            Some(found.or(same.filter(|def| is_inherited(oid, def)))?)
        };
        let tables = BTreeMap::from_iter(names.keys().filter_map(|oid| Some((*oid, find_table(*oid)?))));
        let map_table = |oid: u32| tables.get(&oid).map_or(NO_TABLE, |def| def.id.0);
        let find_column = |oid: u32, id: u16| {
            let def = tables.get(&oid)?;
            let same = def.column_by_id(ColumnId(id)).filter(|_| is_ancestor && def.id.0 == oid);
            let is_key =
                def.primary_key().and_then(|key| key.key_columns()).is_some_and(|key| key.contains(&ColumnId(id)));
            let found = same.or_else(|| def.column(names[&oid].columns.get(&id)?)).map(|column| column.id.0);
            found.or((is_key && is_inherited(oid, def)).then_some(id))
        };
        // A missing column stays as a number that no table has, so that a set of them does not become empty.
        let map_column = |oid: u32, id: &u16| find_column(oid, *id).unwrap_or(u16::MAX);
        for r in &mut self.references {
            if let Action::Clear(ids) = &mut r.action {
                *ids = ids.iter().map(|id| map_column(r.table, id)).collect();
            }
            r.columns = r.columns.iter().map(|id| map_column(r.table, id)).collect();
            r.parent_columns = r.parent_columns.iter().map(|id| map_column(r.parent, id)).collect();
            (r.table, r.parent) = (map_table(r.table), map_table(r.parent));
        }
        for (table, ids) in std::mem::take(&mut self.nulled) {
            self.nulled.entry(map_table(table)).or_default().extend(ids.iter().map(|id| map_column(table, id)));
        }
        self.contacts = self.contacts.iter().filter_map(|id| find_column(self.table, *id)).collect();
        match self.key.iter().map(|id| find_column(self.table, *id)).collect() {
            Some(key) => (self.table, self.key) = (map_table(self.table), key),
            None => self.table = NO_TABLE,
        }
        self.record_names(catalog);
    }
}
