//! A workbook whose tables are streamed to temporary files, one sheet each. The library cannot encrypt those, so an encrypted
//! node keeps the sheets in memory.

use std::collections::HashSet;
use std::io::Write;

use rust_xlsxwriter::utility::column_number_to_name;
use rust_xlsxwriter::{Format, FormatAlign, FormatBorder, Formula, Workbook, Worksheet, XlsxError};
use sightline_types::error::{Error, Result, SqlState};
use unicode_width::UnicodeWidthStr;

use super::cells::{Cell, Formats, Look};
use crate::job::Job;
use crate::table::{Kind, Row, RowKind, Table};

const SHEET_ROWS: u32 = 1_048_576;
const SHEET_NAME_MAX: usize = 31;
/// Column widths, in characters.
const WIDTHS: (usize, usize) = (8, 60);
/// The XML around a value.
const CELL_BYTES: u64 = 48;
/// A sheet in memory takes about so many times the size of its XML.
const MEMORY_FACTOR: usize = 5;
/// What the library's map of a row takes, however few cells it has.
const ROW_MEMORY_BYTES: usize = 640;
/// The disk is checked after so many bytes.
const CHECK_BYTES: u64 = 1 << 20;
/// The buffers of the files and of compression.
const BUFFER_BYTES: usize = 2 << 20;

pub(crate) struct Book<'a> {
    job: &'a Job,
    pub(super) workbook: Workbook,
    /// In lower case, as Excel compares them.
    names: HashSet<String>,
    formats: Formats,
    /// An estimate of the temporary files, and its value at the last check.
    written_bytes: u64,
    checked_bytes: u64,
}

/// A table's current sheet.
struct Sheet {
    worksheet: Worksheet,
    next_row: u32,
    /// The last row that the filter covers.
    last_filtered: u32,
    widths: Vec<usize>,
    /// For each level, the first row of its open group; none if that is on an earlier sheet.
    starts: Vec<Option<u32>>,
    /// For each column, the last row with a number that is stored as text, which SUBTOTAL would skip.
    last_text: Vec<Option<u32>>,
}

pub(super) fn to_error(error: XlsxError) -> Error {
    match error {
        XlsxError::MaxStringLengthExceeded => {
            Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "a cell of a workbook can have at most 32767 characters")
                .hint("Shorten the value with left(), or use the format csv.")
        }
        XlsxError::IoError(error) => error.into(),
        other => Error::internal(format!("the workbook could not be written: {other}")),
    }
}

impl<'a> Book<'a> {
    pub(crate) fn new(job: &'a Job) -> Result<Book<'a>> {
        job.reserve(BUFFER_BYTES)?;
        let mut workbook = Workbook::new();
        workbook.set_tempdir(job.ctx.database.engine.temporary()).map_err(to_error)?;
        // Excel reserves this name.
        let names = HashSet::from(["history".to_string()]);
        Ok(Book { job, workbook, names, formats: Formats::default(), written_bytes: 0, checked_bytes: 0 })
    }

    /// The nearest name that Excel allows and no other sheet has.
    pub(super) fn claim_name(&mut self, wanted: &str) -> String {
        let allowed = wanted.replace(|c: char| c.is_control() || "[]:*?/\\".contains(c), "_");
        let build = |number: usize| {
            let suffix = if number == 1 { String::new() } else { format!(" ({number})") };
            let mut length = suffix.len();
            let fitting = String::from_iter(allowed.chars().take_while(|c| {
                length += c.len_utf16();
                length <= SHEET_NAME_MAX
            }));
            let stem = fitting.trim_matches(['\'', ' ']);
            format!("{}{suffix}", if stem.is_empty() { "Sheet" } else { stem })
        };
        (1..).map(build).find(|name| self.names.insert(name.to_lowercase())).expect("the numbers do not end")
    }

    /// Returns the number of data rows.
    pub(crate) fn add_table(&mut self, mut table: Table<'_>, name: &str, has_header: bool) -> Result<u64> {
        let (mut sheet, mut count) = (self.open_sheet(&table, name, has_header)?, 0);
        sheet.starts[0] = Some(sheet.next_row);
        while let Some(row) = table.next_row()? {
            if sheet.next_row == SHEET_ROWS {
                let next = self.open_sheet(&table, name, has_header)?;
                self.close_sheet(std::mem::replace(&mut sheet, next), has_header)?;
            }
            if let RowKind::Data { repeated } = row.kind {
                sheet.starts[repeated + 1..].fill(Some(sheet.next_row));
                count += 1;
            }
            self.write_row(&mut sheet, &table, &row)?;
            self.check_room()?;
        }
        self.close_sheet(sheet, has_header)?;
        Ok(count)
    }

    pub(crate) fn save(mut self, sink: impl Write + Send) -> Result<()> {
        // A sheet of 4 GB needs ZIP64, which some readers lack.
        self.workbook.use_zip_large_file(self.written_bytes > 1 << 30);
        self.workbook.save_to_writer(sink).map_err(to_error)
    }

    fn is_in_memory(&self) -> bool {
        self.job.ctx.database.engine.encryption().is_some()
    }

    /// Accounts for the last row.
    fn check_room(&mut self) -> Result<()> {
        if self.is_in_memory() {
            let added = self.written_bytes - std::mem::replace(&mut self.checked_bytes, self.written_bytes);
            return self.job.reserve(ROW_MEMORY_BYTES + MEMORY_FACTOR * added as usize);
        }
        if self.written_bytes - self.checked_bytes >= CHECK_BYTES {
            self.checked_bytes = self.written_bytes;
            self.job.ctx.memory.check_temporary_bytes(self.written_bytes)?;
            self.job.ctx.database.engine.check_room(4 * CHECK_BYTES)?;
        }
        Ok(())
    }

    fn open_sheet(&mut self, table: &Table<'_>, name: &str, has_header: bool) -> Result<Sheet> {
        let mut worksheet = match self.is_in_memory() {
            true => Worksheet::new(),
            false => self.workbook.new_worksheet_with_constant_memory().map_err(to_error)?,
        };
        worksheet.set_name(self.claim_name(name)).map_err(to_error)?.set_print_fit_to_pages(1, 0);
        let mut widths = vec![0; table.columns.len()];
        if has_header {
            let format = Format::new().set_bold().set_background_color(0xeaf1f7).set_border_bottom(FormatBorder::Thin);
            for (at, column) in table.columns.iter().enumerate() {
                // The filter's button covers the end of the cell.
                let format = match column.kind {
                    Kind::Exact | Kind::Float => format.clone().set_align(FormatAlign::Right).set_indent(2),
                    Kind::Text => format.clone(),
                    _ => format.clone().set_align(FormatAlign::Center),
                };
                worksheet.write_string_with_format(0, at as u16, &column.name, &format).map_err(to_error)?;
                widths[at] = column.name.width() + 3;
            }
            worksheet.set_freeze_panes(1, 0).and_then(|sheet| sheet.set_repeat_rows(0, 0)).map_err(to_error)?;
        }
        let (starts, last_text) = (vec![None; table.groups.len() + 1], vec![None; widths.len()]);
        Ok(Sheet { worksheet, next_row: has_header.into(), last_filtered: 0, widths, starts, last_text })
    }

    fn close_sheet(&mut self, sheet: Sheet, has_header: bool) -> Result<()> {
        let Sheet { mut worksheet, widths, last_filtered, .. } = sheet;
        for (at, width) in widths.iter().enumerate() {
            worksheet.set_column_width(at as u16, (width + 2).clamp(WIDTHS.0, WIDTHS.1) as f64).map_err(to_error)?;
        }
        if has_header && !widths.is_empty() {
            worksheet.autofilter(0, 0, last_filtered, widths.len() as u16 - 1).map_err(to_error)?;
        }
        self.workbook.push_worksheet(worksheet);
        Ok(())
    }

    fn write_row(&mut self, sheet: &mut Sheet, table: &Table<'_>, row: &Row) -> Result<()> {
        let (number, level) = (sheet.next_row, if let RowKind::Sum { level } = row.kind { Some(level) } else { None });
        let label = level.and_then(|level| table.label_sums(level, row, self.job.language));
        for (at, (column, text)) in table.columns.iter().zip(&row.cells).enumerate() {
            let (text, cell) = match (label.as_ref().filter(|(place, _)| *place == at), text) {
                (Some((_, label)), _) => (label.as_str(), Cell::of_text(label)),
                (None, Some(text)) => (text.as_str(), Cell::parse(column, text)),
                (None, None) if level.is_some() => ("", Cell::of_text("")),
                (None, None) => continue,
            };
            let (worksheet, place, is_sum) = (&mut sheet.worksheet, at as u16, level.is_some());
            let start = level.filter(|_| column.is_summed).and_then(|level| sheet.starts[level]);
            let start = start.filter(|start| sheet.last_text[at].is_none_or(|last| last < *start));
            let written = match (cell, start) {
                (Cell::Number(_, look), Some(start)) => {
                    let name = column_number_to_name(place);
                    let formula = Formula::new(format!("=SUBTOTAL(9,{name}{}:{name}{number})", start + 1));
                    worksheet.write_formula_with_format(
                        number,
                        place,
                        formula.set_result(text),
                        self.formats.get(look, true),
                    )
                }
                (Cell::Number(value, look), None) => {
                    // SUBTOTAL skips only its own kind, so it would count this sum twice.
                    sheet.last_text[at] = if is_sum { Some(number) } else { sheet.last_text[at] };
                    worksheet.write_number_with_format(number, place, value, self.formats.get(look, is_sum))
                }
                (Cell::Boolean(value), _) => worksheet.write_boolean(number, place, value),
                (Cell::Text(text, Look::General), _) if !is_sum && !column.is_summed => {
                    worksheet.write_string(number, place, text)
                }
                (Cell::Text(text, look), _) => {
                    if look == Look::LongNumber {
                        self.job.warn(format!(
                            "column \"{}\" has numbers of more than 15 digits, written as text",
                            column.name
                        ));
                    }
                    sheet.last_text[at] = if text.is_empty() { sheet.last_text[at] } else { Some(number) };
                    worksheet.write_string_with_format(number, place, text, self.formats.get(look, is_sum))
                }
            };
            written.map_err(to_error)?;
            sheet.widths[at] = sheet.widths[at].max(measure_cell(cell, text) + usize::from(is_sum));
            self.written_bytes += CELL_BYTES + text.len() as u64;
        }
        if level != Some(0) {
            sheet.last_filtered = number;
        }
        sheet.next_row += 1;
        Ok(())
    }
}

/// In characters, of which a Chinese one counts as two.
fn measure_cell(cell: Cell<'_>, text: &str) -> usize {
    match cell {
        Cell::Number(_, Look::Timestamp) => 19,
        Cell::Number(_, Look::Decimals(_)) => text.len() + text.len() / 3,
        Cell::Number(..) => text.len(),
        Cell::Boolean(_) => 5,
        Cell::Text(..) => text.width(),
    }
}
