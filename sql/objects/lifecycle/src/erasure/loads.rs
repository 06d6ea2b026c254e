//! Keeps erased people out of what pipelines and subscriptions load. Their sources may still have them.

use std::collections::BTreeMap;

use arrow::array::{Array, ArrayRef, BooleanArray};
use arrow::compute::{filter, nullif};
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use super::links;

/// The values for one column of a table. They may still be texts.
#[derive(Debug)]
pub struct LoadedColumn<'a> {
    pub name: &'a str,
    pub values: ArrayRef,
    /// The type that the values have now.
    pub ty: &'a SqlType,
}

/// What ERASE would do to some rows. Each list has a flag for each row.
#[derive(Debug)]
pub struct ErasedRows {
    pub skipped: Vec<bool>,
    /// Where a column becomes NULL, by its position among the loaded ones.
    pub cleared: BTreeMap<usize, Vec<bool>>,
}

impl ErasedRows {
    /// Whether a row is skipped or loses a value.
    pub fn has_row(&self, row: usize) -> bool {
        self.skipped[row] || self.cleared.values().any(|rows| rows[row])
    }

    /// Leaves out the values of the skipped rows.
    ///
    /// # Errors
    /// XX000 for another number of rows.
    pub fn drop_skipped(&self, values: &dyn Array) -> Result<ArrayRef> {
        Ok(filter(values, &BooleanArray::from_iter(self.skipped.iter().map(|is_skipped| Some(!is_skipped))))?)
    }

    /// Sets the erased values of a column to NULL.
    ///
    /// # Errors
    /// XX000 for another number of rows.
    pub fn clear_column(&self, position: usize, values: &ArrayRef) -> Result<ArrayRef> {
        match self.cleared.get(&position) {
            Some(rows) => Ok(nullif(values, &BooleanArray::from(rows.clone()))?),
            None => Ok(values.clone()),
        }
    }
}

/// Replaces the error of an erased person's row, which may quote the row.
pub fn hide_error(error: &Error) -> Error {
    Error::new(error.code(), "a row of an erased person cannot be stored")
}

/// Marks the rejected inputs whose dead letters ERASE has removed before.
///
/// # Errors
/// Those of reading a table.
#[boxed]
pub async fn mark_erased_letters(session: &mut Session, inputs: &[&[u8]]) -> Result<Vec<bool>> {
    if inputs.is_empty() {
        return Ok(Vec::new());
    }
    let ctx = session.write_context()?;
    (links::get().erased_letters)(&ctx, inputs).await
}
