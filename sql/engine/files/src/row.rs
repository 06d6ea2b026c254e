//! The row of text cells that the CSV, JSON and xlsx readers produce, and the filter that selects the data rows.

use std::collections::VecDeque;

use sightline_types::error::Result;

/// How the file stores a cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Null,
    /// An unquoted CSV field, or a typed value whose text is unambiguous.
    Plain,
    /// A quoted CSV field. It is never NULL in a text column.
    Quoted,
    /// A text cell of a sheet.
    SheetText,
    JsonString,
    /// A JSON array or object.
    Json,
    /// A typed number, always written with a decimal point.
    Number,
    Duration,
    /// A sheet's serial number from 1 to 2, in milliseconds. It is either the first date or a time from 24:00 on, and the
    /// rest of the column decides which. The text is the date.
    DateOrHours(u32),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Cell<'a> {
    pub(crate) text: &'a str,
    pub(crate) kind: Kind,
}

impl Cell<'_> {
    pub(crate) fn is_blank(self) -> bool {
        self.text.trim_start().is_empty()
    }
}

/// A reusable buffer for one row.
#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    /// Its first line in a CSV file, its number in a sheet, or its position among JSON values. Counted from 1.
    pub(crate) line: u64,
    pub(crate) text: String,
    /// The start and end of each cell in `text`.
    pub(crate) spans: Vec<(usize, usize, Kind)>,
}

impl Row {
    pub(crate) fn reset(&mut self, line: u64) {
        self.line = line;
        self.text.clear();
        self.spans.clear();
    }

    pub(crate) fn len(&self) -> usize {
        self.spans.len()
    }

    /// Sets a cell. Cells before it that were not set are NULL.
    pub(crate) fn set(&mut self, field: usize, text: &str, kind: Kind) {
        if self.spans.len() <= field {
            self.spans.resize(field + 1, (0, 0, Kind::Null));
        }
        self.spans[field] = (self.text.len(), self.text.len() + text.len(), kind);
        self.text.push_str(text);
    }

    /// A cell, which is NULL beyond the end of the row.
    pub(crate) fn cell(&self, field: usize) -> Cell<'_> {
        match self.spans.get(field) {
            Some(&(start, end, kind)) => Cell { text: &self.text[start..end], kind },
            None => Cell { text: "", kind: Kind::Null },
        }
    }

    pub(crate) fn cells(&self) -> impl Iterator<Item = Cell<'_>> {
        (0..self.len()).map(|field| self.cell(field))
    }

    /// The cells that are not blank, with their positions.
    pub(crate) fn filled(&self) -> impl Iterator<Item = (usize, Cell<'_>)> {
        self.cells().enumerate().filter(|(_, cell)| !cell.is_blank())
    }

    pub(crate) fn is_blank(&self) -> bool {
        self.cell(0).is_blank() && self.cells().all(Cell::is_blank)
    }

    /// Whether the first filled cell is a word for "total".
    pub(crate) fn has_totals_label(&self) -> bool {
        const LABELS: [&str; 14] = [
            "total",
            "totals",
            "grand total",
            "sum",
            "summe",
            "gesamt",
            "totaal",
            "totale",
            "合计",
            "总计",
            "合計",
            "總計",
            "합계",
            "Итого",
        ];
        if matches!(self.cell(0).text.as_bytes(), [b'0'..=b'9', ..]) {
            return false;
        }
        self.filled().next().is_some_and(|(_, cell)| {
            let text = cell.text.trim().trim_end_matches([':', '：']);
            LABELS.iter().any(|label| text.eq_ignore_ascii_case(label))
        })
    }
}

/// Receives rows, and returns whether to continue. It may swap the row for another buffer.
pub(crate) type Visitor<'a> = &'a mut dyn FnMut(&mut Row) -> Result<bool>;

/// What a row without values means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BlankRows {
    Skip,
    /// In a CSV file of one column an empty line is a NULL, unless only empty lines follow.
    Null,
    Keep,
}

/// Removes the rows above the data, blank rows and the footer.
#[derive(Debug)]
pub(crate) struct DataRows {
    last_head_line: u64,
    footer_rows: usize,
    blank_rows: BlankRows,
    /// The last rows so far, which are the footer if nothing follows.
    pub(crate) footer: VecDeque<Row>,
    empty_lines: u64,
    last_separator_line: Option<u64>,
    /// The first skipped line of bare delimiters that had data after it.
    pub(crate) skipped_line: Option<u64>,
}

impl DataRows {
    pub(crate) fn new(last_head_line: u64, footer_rows: usize, blank_rows: BlankRows) -> DataRows {
        let footer = VecDeque::new();
        DataRows {
            last_head_line,
            footer_rows,
            blank_rows,
            footer,
            empty_lines: 0,
            last_separator_line: None,
            skipped_line: None,
        }
    }

    pub(crate) fn push(&mut self, row: &mut Row, visit: Visitor<'_>) -> Result<bool> {
        if row.line <= self.last_head_line {
            return Ok(true);
        }
        match self.blank_rows {
            BlankRows::Skip if row.is_blank() => {
                if row.len() > 1 {
                    self.last_separator_line.get_or_insert(row.line);
                }
                return Ok(true);
            }
            BlankRows::Null if row.len() == 1 && row.cell(0).kind == Kind::Plain && row.cell(0).text.is_empty() => {
                self.empty_lines += 1;
                return Ok(true);
            }
            _ => {}
        }
        self.skipped_line = self.last_separator_line;
        for before in (1..=std::mem::take(&mut self.empty_lines)).rev() {
            if !self.delay(&mut Row { line: row.line - before, ..Row::default() }, visit)? {
                return Ok(false);
            }
        }
        self.delay(row, visit)
    }

    /// Whether the last lines were empty, and would be NULLs if a row followed.
    pub(crate) fn has_empty_lines(&self) -> bool {
        self.empty_lines > 0
    }

    fn delay(&mut self, row: &mut Row, visit: Visitor<'_>) -> Result<bool> {
        if self.footer_rows == 0 {
            return visit(row);
        }
        self.footer.push_back(std::mem::take(row));
        if self.footer.len() <= self.footer_rows {
            return Ok(true);
        }
        *row = self.footer.pop_front().unwrap_or_default();
        visit(row)
    }
}

/// The beginning of a value, for a message.
pub(crate) fn abbreviate(text: &str) -> String {
    const BYTES_MAX: usize = 100;
    if text.len() <= BYTES_MAX {
        text.to_string()
    } else {
        format!("{}...", &text[..text.floor_char_boundary(BYTES_MAX)])
    }
}
