//! Columns that are computed from a stored one, such as a path of a document. They are cached without their source.

use std::fmt;
use std::sync::Arc;

use arrow::array::ArrayRef;
use sightline_types::sql_type::SqlType;

use crate::catalog::{ColumnDef, TableDef};
use crate::error::Result;
use crate::ids::ColumnId;
use crate::table::shredding::{ShreddedColumn, Source};

/// Computes a column from another.
pub trait Derivation: Send + Sync {
    /// A value for each row, deleted ones included. The same rows must always give the same values.
    fn derive(&self, source: &ArrayRef) -> Result<ArrayRef>;

    /// What has to be read of shredded documents for the same values, and what remains to be done with that.
    fn narrow(&self, source: &ShreddedColumn<'_>) -> (Source, Option<Arc<dyn Derivation>>);
}

/// A function of one column. In a list of positions, derived columns are numbered after the table's own.
#[derive(Clone)]
pub struct DerivedColumn {
    /// The position of the column that it is computed from.
    pub source: usize,
    /// Identifies the derivation.
    pub name: Arc<str>,
    pub ty: SqlType,
    pub derivation: Arc<dyn Derivation>,
}

impl fmt::Debug for DerivedColumn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DerivedColumn").field("source", &self.source).finish_non_exhaustive()
    }
}

/// Identifies a cached column among those of its part.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) column: ColumnId,
    pub(super) derivation: Option<Arc<str>>,
}

/// A column that is asked for: `stored` itself, or one that is derived from it.
#[derive(Clone, Copy)]
pub(super) struct Wanted<'a> {
    pub(super) stored: &'a ColumnDef,
    pub(super) derived: Option<&'a DerivedColumn>,
}

impl<'a> Wanted<'a> {
    pub(super) fn of(stored: &'a ColumnDef) -> Wanted<'a> {
        Wanted { stored, derived: None }
    }

    /// None for a position beyond all columns.
    pub(super) fn find(def: &'a TableDef, derived: &'a [DerivedColumn], position: usize) -> Option<Wanted<'a>> {
        let Some(position) = position.checked_sub(def.columns.len()) else {
            return Some(Wanted::of(&def.columns[position]));
        };
        let derived = derived.get(position)?;
        Some(Wanted { stored: def.columns.get(derived.source)?, derived: Some(derived) })
    }

    pub(super) fn list(def: &'a TableDef, derived: &'a [DerivedColumn], positions: &[usize]) -> Vec<Wanted<'a>> {
        positions.iter().filter_map(|position| Wanted::find(def, derived, *position)).collect()
    }

    pub(super) fn key(&self) -> Key {
        Key { column: self.stored.id, derivation: self.derived.map(|derived| derived.name.clone()) }
    }

    pub(super) fn ty(&self) -> &'a SqlType {
        self.derived.map_or(&self.stored.ty, |derived| &derived.ty)
    }
}
