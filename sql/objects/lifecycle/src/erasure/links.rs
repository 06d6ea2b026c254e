//! The calls from objects to the ledger of erasures. Each has one provider, which `sql/src/links.rs` names.

use std::sync::OnceLock;

use futures::future::BoxFuture;
use sightline_context::query::QueryContext;
use sightline_session::session::Session;
use sightline_storage::catalog::TableDef;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, TableId};

use super::loads::{ErasedRows, LoadedColumn};

static INSTALLED: OnceLock<Links> = OnceLock::new();

/// The providers that objects call.
pub struct Links {
    pub erased_rows: FindErasedRows,
    pub erased_letters: FindErasedLetters,
    pub erased_keys: FindErasedKeys,
    /// Whether `erased_rows` can find any for the table that stores the rows.
    pub has_erasures: fn(&TenantSnapshot, TableId) -> Result<bool>,
}

/// Finds what ERASE would do to rows on their way into a table; none if nothing. What it has to remember about them is added to
/// the session's transaction.
pub type FindErasedRows =
    for<'a> fn(&'a mut Session, &'a TableDef, &'a [LoadedColumn<'a>]) -> BoxFuture<'a, Result<Option<ErasedRows>>>;

/// Marks the inputs whose dead letters ERASE has removed.
pub type FindErasedLetters = for<'a> fn(&'a QueryContext, &'a [&'a [u8]]) -> BoxFuture<'a, Result<Vec<bool>>>;

/// Marks the values of an entity's key column whose rows ERASE has reached. They are given as a cast to text writes them.
pub type FindErasedKeys =
    for<'a> fn(&'a QueryContext, &'a TableDef, ColumnId, &'a [String]) -> BoxFuture<'a, Result<Vec<bool>>>;

/// Installs the providers. Only the first call in a process has an effect.
pub fn install(links: Links) {
    INSTALLED.get_or_init(|| links);
}

pub fn get() -> &'static Links {
    INSTALLED.get().expect("the links are installed before a node starts")
}
