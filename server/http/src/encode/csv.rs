//! CSV with a header, for spreadsheets. NULL is an empty cell, and an empty text is `""`.

use arrow::array::RecordBatch;
use sightline_sql::answer::Column;
use sightline_sql::codec::Style;
use sightline_storage::error::Result;
use sightline_storage::types::SqlType;

use super::{CHUNK_BYTES, Encoder, prepare_cells};

pub(super) struct CsvEncoder {
    columns: Vec<Column>,
    style: Style,
    has_header: bool,
}

impl CsvEncoder {
    pub(super) fn new(columns: Vec<Column>, style: Style) -> CsvEncoder {
        CsvEncoder { columns, style, has_header: false }
    }

    fn write_header(&mut self, out: &mut Vec<u8>) {
        if std::mem::replace(&mut self.has_header, true) {
            return;
        }
        for (n, column) in self.columns.iter().enumerate() {
            out.extend_from_slice(if n > 0 { b"," } else { b"" });
            write_cell(&column.name, out);
        }
        out.push(b'\n');
    }
}

impl Encoder for CsvEncoder {
    fn write(&mut self, batch: &RecordBatch, out: &mut Vec<u8>) -> Result<usize> {
        self.write_header(out);
        let (cells, mut text) = (prepare_cells(batch, &self.columns)?, Vec::new());
        for row in 0..batch.num_rows() {
            for (n, (cells, column)) in cells.iter().zip(&self.columns).enumerate() {
                out.extend_from_slice(if n > 0 { b"," } else { b"" });
                if cells.is_null(row) {
                    continue;
                }
                if is_number(&column.ty) {
                    cells.write_text(row, &self.style, out);
                } else {
                    text.clear();
                    cells.write_text(row, &self.style, &mut text);
                    write_cell(&String::from_utf8_lossy(&text), out);
                }
            }
            out.push(b'\n');
            if out.len() >= CHUNK_BYTES {
                return Ok(row + 1);
            }
        }
        Ok(batch.num_rows())
    }

    fn finish(&mut self, out: &mut Vec<u8>) -> Result<()> {
        self.write_header(out);
        Ok(())
    }
}

fn is_number(ty: &SqlType) -> bool {
    use SqlType::{BigInt, Double, Integer, Numeric, Real, SmallInt};
    matches!(ty.base(), SmallInt | Integer | BigInt | Real | Double | Numeric(_))
}

/// The rule of the CSV of charts: a leading apostrophe stops a spreadsheet from evaluating a text.
fn is_formula(text: &str) -> bool {
    let is_digits = |digits: &str| digits.starts_with(|c: char| c.is_ascii_digit()) && digits.parse::<f64>().is_ok();
    // Spreadsheets skip leading blanks, and East Asian ones accept the full-width signs.
    let visible = text.trim_start_matches(|c: char| c.is_whitespace() || c.is_control() || c == '\u{feff}');
    (visible.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']) || text.starts_with(['\t', '\r']))
        && !text.strip_prefix('-').is_some_and(is_digits)
}

fn write_cell(text: &str, out: &mut Vec<u8>) {
    let is_quoted = text.is_empty() || text.contains([',', ';', '"', '\t', '\r', '\n']);
    out.extend(is_quoted.then_some(b'"'));
    out.extend(is_formula(text).then_some(b'\''));
    for byte in text.bytes() {
        out.extend((byte == b'"').then_some(b'"'));
        out.push(byte);
    }
    out.extend(is_quoted.then_some(b'"'));
}
