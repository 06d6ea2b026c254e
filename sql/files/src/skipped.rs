//! The rows that an upload with `on_error=ignore` leaves out.

use sightline_context::answer::Notice;
use sightline_types::error::{Error, SqlState};

use crate::row::{Row, abbreviate};
use crate::table::ReadContext;

/// Later rows are only counted.
const REPORTED_MAX: u64 = 100;

#[derive(Debug, Default)]
pub(crate) struct SkippedRows {
    count: u64,
}

impl SkippedRows {
    /// The warning has the SQLSTATE of the error, and the row as its detail.
    pub(crate) fn add(&mut self, context: &ReadContext, unit: &str, row: &Row, column: Option<&str>, error: &Error) {
        self.count += 1;
        if self.count <= REPORTED_MAX {
            let column = column.map(|name| format!(", column \"{name}\"")).unwrap_or_default();
            let message = format!("skipped {unit} {}{column}: {}", row.line, abbreviate(error.message()));
            let cells = row.cells().map(|cell| cell.text).collect::<Vec<_>>();
            context.warn(Notice::warning(error.code(), message).detail(abbreviate(&cells.join(", "))));
        }
    }

    pub(crate) fn report_count(&self, context: &ReadContext) {
        let rows = match self.count {
            0 => return,
            1 => "1 row was".to_string(),
            count => format!("{count} rows were"),
        };
        context.warn(Notice::new(SqlState::new("00000"), format!("{rows} skipped due to data type incompatibility")));
    }
}
