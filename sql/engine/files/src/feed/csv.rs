//! Reads a CSV file record by record, with the detection and the notations of `read_csv`. A bad record affects no other.

use memchr::memchr2;
use sightline_types::codec::scalar::text_of;
use sightline_types::error::{Error, Result};

use super::WantedColumns;
use super::record::{RowConverter, catch_invalid, parse_options, refuse_totals, reword_option_error};
use crate::call::Call;
use crate::csv::{self, Dialect, END_OF_FILE, find_line_end, trim_padding};
use crate::detect::{Origin, detect_table};
use crate::row::Row;
use crate::source::Options;

/// The options of `read_csv`, validated.
#[derive(Clone, Debug)]
pub struct CsvOptions {
    call: Call,
    options: Options,
}

impl CsvOptions {
    /// # Errors
    /// 22023.
    pub fn new(given: Vec<(String, String)>) -> Result<CsvOptions> {
        let (call, options) = parse_options("csv", given)?;
        Dialect::detect(b"", true, &call).map_err(reword_option_error)?;
        Ok(CsvOptions { call, options })
    }
}

/// What a record turned out to be.
#[derive(Debug)]
pub enum CsvRecord {
    /// A title, the header or a blank line.
    Skipped,
    /// Its values are in [`CsvReader::list_values`].
    Row,
    Invalid(Error),
}

/// The layout of one file, and the current record.
pub struct CsvReader {
    dialect: Dialect,
    /// The first line that holds data.
    first_line: u64,
    totals_line: Option<u64>,
    converter: RowConverter,
    bytes: Vec<u8>,
    row: Row,
}

impl CsvReader {
    /// Detects the layout from the start of a file, which `is_whole` if nothing follows.
    ///
    /// # Errors
    /// 42703 if the header lacks a column.
    pub fn detect(
        sample: &[u8],
        is_whole: bool,
        path: &str,
        given: &CsvOptions,
        wanted: &WantedColumns,
    ) -> Result<CsvReader> {
        let mut options = given.options.clone();
        options.expected = wanted.columns.iter().map(|(name, _)| name.clone()).collect();
        // Invalid characters and quotes are reported with their records.
        let sample = String::from_utf8_lossy(sample).replace('\0', " ");
        let (dialect, _) = Dialect::detect(sample.as_bytes(), is_whole, &given.call)?;
        let mut last_line = 0;
        let (layout, found) = detect_table(
            &mut |visit| {
                let read = csv::read_rows(sample.as_bytes(), &dialect, path, is_whole, usize::MAX, &mut |row| {
                    if !row.is_blank() {
                        last_line = last_line.max(row.line);
                    }
                    visit(row)
                });
                Ok(is_whole && read.is_ok())
            },
            Origin::Csv(dialect.delimiter),
            &options,
            path,
            &mut Vec::new(),
        )?;
        // Without a header, a line that looks like a title may be a damaged record.
        let head_lines = if layout.header { layout.last_head_line } else { 0 };
        Ok(CsvReader {
            first_line: head_lines.max(dialect.skip_lines) + 1,
            totals_line: (layout.footer_rows > 0).then_some(last_line),
            dialect,
            converter: RowConverter::new(&layout, &found, wanted, options, path)?,
            bytes: Vec::new(),
            row: Row::default(),
        })
    }

    /// Reads the first record of `data`, which starts in `line`, and `is_last` if nothing follows. Returns the record's
    /// length and number of lines, or none if more input is needed.
    ///
    /// # Errors
    /// 22023 for a number or date that can be read in two ways.
    pub fn read_record(&mut self, data: &[u8], line: u64, is_last: bool) -> Result<Option<(usize, u64, CsvRecord)>> {
        let data = match data.strip_suffix(&[END_OF_FILE]).filter(|_| is_last) {
            Some([]) => return Ok(Some((1, 0, CsvRecord::Skipped))),
            stripped => stripped.unwrap_or(data),
        };
        let find_line = || find_line_end(data, memchr2(b'\n', b'\r', data), is_last);
        if line < self.first_line {
            return Ok(find_line().map(|(_, next)| (next, 1, CsvRecord::Skipped)));
        }
        self.row.reset(line);
        self.bytes.clear();
        let split = if self.dialect.blanks {
            let Some((end, next)) = find_line() else { return Ok(None) };
            let fields: Vec<&[u8]> = data[..end].split(u8::is_ascii_whitespace).filter(|f| !f.is_empty()).collect();
            self.dialect
                .split(&fields.join(&b'\t'), true, &mut self.bytes, &mut self.row.spans)
                .map(|_| Some((next, 1)))
        } else {
            self.dialect.split(data, is_last, &mut self.bytes, &mut self.row.spans)
        };
        let (length, lines) = match split {
            Ok(Some(found)) => found,
            Ok(None) => return Ok(None),
            // The record's end is unknown, so reading continues with the next line.
            Err(error) => {
                let error =
                    error.hint("A quote inside a quoted field must be doubled, or set the option escape or quote.");
                return Ok(find_line().map(|(_, next)| (next, 1, CsvRecord::Invalid(error))));
            }
        };
        if self.totals_line == Some(line) {
            return Ok(Some((length, lines, refuse_totals())));
        }
        Ok(Some((length, lines, catch_invalid(self.convert_row())?)))
    }

    /// The values of the last row, in PostgreSQL's input syntax.
    pub fn list_values(&self) -> impl Iterator<Item = Option<&str>> {
        self.converter.list_values()
    }

    fn convert_row(&mut self) -> Result<CsvRecord> {
        self.row.text.push_str(text_of(&self.bytes).map_err(|e| e.hint("Set the option encoding."))?);
        if self.dialect.padded {
            trim_padding(&mut self.row);
        }
        self.converter.convert(&self.row)
    }
}
