//! One table as CSV, without its sums.

use sightline_chart::write::csv_text;
use sightline_types::error::Result;

use super::{Output, Writer};
use crate::job::Job;
use crate::render::Panel;
use crate::table::{Kind, RowKind, Table};
use sightline_chart::markdown::Paragraph;

/// Without it Excel reads the file in the system's legacy encoding.
const BYTE_ORDER_MARK: &str = "\u{feff}";

pub(super) struct CsvWriter(Output);

impl CsvWriter {
    pub(super) fn new(job: &Job) -> CsvWriter {
        CsvWriter(Output::new(job))
    }

    fn write_line(&mut self, cells: impl Iterator<Item = String>) -> Result<()> {
        self.0.push(Vec::from_iter(cells).join(",") + "\r\n")
    }
}

impl Writer for CsvWriter {
    fn write_text(&mut self, _paragraphs: Vec<Paragraph>) -> Result<()> {
        Ok(())
    }

    fn write_charts(&mut self, _panels: Vec<Panel>) -> Result<()> {
        Ok(())
    }

    fn write_table(&mut self, mut table: Table<'_>) -> Result<()> {
        self.0.push(BYTE_ORDER_MARK)?;
        self.write_line(table.columns.iter().map(|column| csv_text(&column.name)))?;
        while let Some(row) = table.next_row()? {
            if matches!(row.kind, RowKind::Data { .. }) {
                self.write_line(row.cells.into_iter().zip(&table.columns).map(|(cell, column)| match cell {
                    None => String::new(),
                    Some(text) if text.is_empty() => "\"\"".to_string(),
                    Some(text) if column.kind == Kind::Boolean => (text == "t").to_string(),
                    Some(text) if column.kind.is_number() => text,
                    Some(text) => csv_text(&text),
                }))?;
            }
        }
        Ok(())
    }

    fn finish(self: Box<Self>) -> Result<Vec<u8>> {
        Ok(self.0.bytes)
    }
}
