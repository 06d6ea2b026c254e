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
    /// The columns are persisted, and must not change.
    pub columns: &'static [(&'static str, SqlType)],
    /// The noun for its rows in messages.
    pub noun: &'static str,
    /// The parenthesized suffix of its carrier's name. Dumps contain it, so it must not change.
    pub carrier_suffix: &'static str,
    /// Whether a refresh computes it from the object's query. If so, any role that may read the object may dump it, and
    /// a restore discards the carrier if the table already has rows. Otherwise it holds records that are visible only
    /// to roles that may read the owner's tables.
    pub is_derived: bool,
}

impl HiddenTable {
    /// A non-derived table that uses `name` as its purpose, noun and carrier suffix.
    pub const fn of_records(name: &'static str, columns: &'static [(&'static str, SqlType)]) -> HiddenTable {
        HiddenTable { purpose: name, columns, noun: name, carrier_suffix: name, is_derived: false }
    }

    /// The hidden tables that an object can have.
    pub fn list(def: &ObjectDef) -> impl Iterator<Item = &'static HiddenTable> + use<> {
        find_handler(def.kind).spec().hidden_tables.iter().copied()
    }

    pub fn find<'a>(&self, catalog: &'a TenantCatalog, def: &ObjectDef) -> Option<&'a Arc<TableDef>> {
        catalog.hidden_table(&def.hidden_name(self.purpose))
    }

    /// The row count, or 0 if the table does not exist.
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
