//! The rows that an upload with `on_error=ignore` or `reject_table` leaves out.

use std::sync::Arc;

use parking_lot::Mutex;
use sightline_context::answer::Notice;
use sightline_types::codec::copy::Reject;
use sightline_types::error::{Error, SqlState};
use sightline_types::json::value::write_text;

use crate::row::{Kind, Row, abbreviate};
use crate::source::Source;
use crate::table::ReadContext;

/// Later rows get no warning.
const REPORTED_MAX: u64 = 100;

/// The skipped rows that nobody has taken yet. The reader ends a batch early when many accumulate, so take them after each.
#[derive(Clone, Debug, Default)]
pub struct RejectedRows(Arc<Mutex<Vec<Reject>>>);

impl RejectedRows {
    pub fn take(&self) -> Vec<Reject> {
        std::mem::take(&mut self.0.lock())
    }
}

#[derive(Debug, Default)]
pub(crate) struct SkippedRows {
    count: u64,
    /// The size of the rejected rows since the last batch.
    pub(crate) bytes: usize,
}

impl SkippedRows {
    /// The warning has the SQLSTATE of the error, and the row as its detail.
    pub(crate) fn add(
        &mut self,
        context: &ReadContext,
        source: &Source,
        row: &Row,
        column: Option<&str>,
        error: &Error,
    ) {
        self.count += 1;
        if self.count <= REPORTED_MAX {
            let column = column.map(|name| format!(", column \"{name}\"")).unwrap_or_default();
            let message = format!("skipped {} {}{column}: {}", source.unit(), row.line, abbreviate(error.message()));
            let cells = row.cells().map(|cell| cell.text).collect::<Vec<_>>();
            context.warn(Notice::warning(error.code(), message).detail(abbreviate(&cells.join(", "))));
        }
        if let Some(rejected) = &source.options.rejected {
            let delimiter = source.dialect().map_or(',', |dialect| dialect.delimiter.into());
            let line = source.get_keys().map_or_else(|| write_record(row, delimiter), |keys| write_object(row, keys));
            let (column, reason) = (column.map(str::to_owned), error.message().to_owned());
            self.bytes += size_of::<Reject>() + line.len() + reason.len();
            rejected.0.lock().push(Reject { line_number: row.line, line, column, reason });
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

/// Writes a row as a CSV record.
pub(crate) fn write_record(row: &Row, delimiter: char) -> String {
    let fields =
        row.cells().map(|cell| match cell.kind == Kind::Quoted || cell.text.contains([delimiter, '"', '\r', '\n']) {
            true => format!("\"{}\"", cell.text.replace('"', "\"\"")),
            false => cell.text.to_owned(),
        });
    fields.collect::<Vec<_>>().join(&delimiter.to_string())
}

/// Writes a row as a JSON object, without its NULLs.
fn write_object(row: &Row, keys: &[String]) -> String {
    let mut object = String::from("{");
    for (key, cell) in keys.iter().zip(row.cells()).filter(|(_, cell)| cell.kind != Kind::Null) {
        object.push_str(if object.len() > 1 { ", " } else { "" });
        write_text(&mut object, key);
        object.push_str(": ");
        match cell.kind {
            Kind::JsonString => write_text(&mut object, cell.text),
            _ => object.push_str(cell.text),
        }
    }
    object + "}"
}
