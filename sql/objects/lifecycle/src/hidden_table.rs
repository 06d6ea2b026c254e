//! Tables that belong to an object, are dropped with it, and have no name in SQL.

use std::sync::Arc;

use sightline_context::catalog::history;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{ObjectDef, TableDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::kind::find_handler;

/// A hidden table that each object of a kind can have. A dump shows it as an ordinary table, its *carrier*.
#[derive(Debug)]
pub struct HiddenTable {
    /// Part of its stored name.
    pub purpose: &'static str,
    /// They are stored, and must not change.
    pub columns: &'static [(&'static str, SqlType)],
    /// What messages call its rows.
    pub noun: &'static str,
    /// What the name of its carrier ends with, in parentheses. Dumps contain it, so it must not change.
    pub carrier_suffix: &'static str,
    /// Whether a refresh computes it from the object's query. Whoever may read the object may then dump it, and a restore
    /// discards its carrier if it has rows already. Otherwise it is a record that only the owner's readers see.
    pub is_derived: bool,
}

impl HiddenTable {
    /// A table that is not derived, and that has one name everywhere.
    pub const fn of_records(name: &'static str, columns: &'static [(&'static str, SqlType)]) -> HiddenTable {
        HiddenTable { purpose: name, columns, noun: name, carrier_suffix: name, is_derived: false }
    }

    /// Those that an object can have.
    pub fn list(def: &ObjectDef) -> impl Iterator<Item = &'static HiddenTable> + use<> {
        find_handler(def.kind).spec().hidden_tables.iter().copied()
    }

    pub fn find<'a>(&self, catalog: &'a TenantCatalog, def: &ObjectDef) -> Option<&'a Arc<TableDef>> {
        catalog.hidden_table(&def.hidden_name(self.purpose))
    }

    /// 0 if it does not exist.
    pub fn count_rows(&self, snapshot: &TenantSnapshot, def: &ObjectDef) -> u64 {
        let stored = self.find(&snapshot.catalog, def).and_then(|table| snapshot.tables.get(&table.id));
        stored.map_or(0, |table| table.rows())
    }

    /// The operation that creates it, unless it exists.
    ///
    /// # Errors
    /// 42701 if two of its columns have the same name.
    pub fn create(&self, ctx: &QueryContext, def: &ObjectDef) -> Result<Option<Op>> {
        if self.find(&ctx.snapshot.catalog, def).is_some() {
            return Ok(None);
        }
        let table = history::hidden_table(&def.hidden_name(self.purpose), self.list_columns(), None, ctx.now_us)?;
        Ok(Some(Op::CreateTable(table)))
    }

    pub fn list_columns(&self) -> impl Iterator<Item = (String, SqlType)> {
        self.columns.iter().map(|(name, ty)| ((*name).to_string(), ty.clone()))
    }
}
