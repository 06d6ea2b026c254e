//! The calls from pipelines to crates above. Each has one provider, which `sql/src/links.rs` names.

use std::sync::OnceLock;

use arrow::array::{BooleanArray, RecordBatch};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableDef;
use sightline_types::error::Result;

static INSTALLED: OnceLock<Links> = OnceLock::new();

/// The providers that this crate calls.
pub struct Links {
    pub erased_rows: ErasedRows,
}

/// Finds the rows of a pipeline's result that belong to erased entities.
pub struct ErasedRows(pub FindErased);

/// Takes the target, the positions of the columns that are filled, and the rows. Returns none if no row is erased.
pub type FindErased = fn(&QueryContext, &TableDef, &[usize], &RecordBatch) -> Result<Option<BooleanArray>>;

/// Installs the providers. Only the first call in a process has an effect.
pub fn install(links: Links) {
    INSTALLED.get_or_init(|| links);
}

pub(crate) fn get() -> &'static Links {
    INSTALLED.get().expect("the links are installed before a node starts")
}
