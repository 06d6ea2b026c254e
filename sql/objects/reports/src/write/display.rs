//! A whole table with its values as people read them, for PDF and HTML.

use sightline_types::error::{Error, Result, SqlState};

use crate::job::Job;
use crate::table::{Kind, Row, RowKind, Table, TableColumn, count_decimals, group_digits, strip_offset};

/// The rows of all tables of one document.
const ROWS_MAX: usize = 50_000;
/// Numbers are padded to their column's decimals if it has no more than this.
const PADDED_DECIMALS_MAX: usize = 4;
/// What a cell takes beside its text, here and once it is laid out.
const CELL_BYTES: usize = 160;

pub(super) struct DisplayTable {
    pub(super) title: Option<String>,
    pub(super) columns: Vec<TableColumn>,
    pub(super) groups: Vec<usize>,
    pub(super) rows: Vec<Row>,
}

impl DisplayTable {
    /// `count` is the number of rows that the document has so far.
    pub(super) fn collect(job: &Job, mut table: Table<'_>, count: &mut usize) -> Result<DisplayTable> {
        let mut rows = Vec::new();
        while let Some(row) = table.next_row()? {
            *count += usize::from(matches!(row.kind, RowKind::Data { .. }));
            if *count > ROWS_MAX {
                let message = format!("a PDF or HTML report can have at most {ROWS_MAX} rows");
                return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint("Use the format xlsx."));
            }
            job.reserve(row.cells.iter().map(|cell| CELL_BYTES + 3 * cell.as_ref().map_or(0, String::len)).sum())?;
            rows.push(row);
        }
        let label = |row: &Row| match row.kind {
            RowKind::Sum { level } => table.label_sums(level, row, job.language),
            RowKind::Data { .. } => None,
        };
        let labels = Vec::from_iter(rows.iter().map(label));
        for (at, column) in table.columns.iter().enumerate() {
            format_column(job, column, rows.iter_mut().filter_map(|row| row.cells[at].as_mut()).collect());
        }
        for (row, label) in rows.iter_mut().zip(labels) {
            if let Some((at, label)) = label {
                table.groups.iter().for_each(|at| row.cells[*at] = None);
                row.cells[at] = Some(label);
            }
        }
        Ok(DisplayTable { title: table.title, columns: table.columns, groups: table.groups, rows })
    }

    /// Whether a cell only repeats the group of the row above.
    pub(super) fn is_repeated(&self, row: &Row, at: usize) -> bool {
        matches!(row.kind, RowKind::Data { repeated } if self.groups[..repeated].contains(&at))
    }

    pub(super) fn is_right_aligned(&self, at: usize) -> bool {
        self.columns[at].kind.is_number() && !self.groups.contains(&at)
    }
}

fn format_column(job: &Job, column: &TableColumn, cells: Vec<&mut String>) {
    let numbers = cells.iter().filter(|_| column.kind.is_number());
    let decimals = numbers.filter_map(|text| count_decimals(text)).max().unwrap_or(0);
    for text in cells {
        match column.kind {
            Kind::Boolean => *text = job.language.label_boolean(text == "t").to_string(),
            Kind::Timestamp => text.truncate(strip_offset(text).len()),
            // Whole numbers that are not summed may be years or ids.
            Kind::Exact | Kind::Float if column.is_summed || decimals > 0 => {
                if let Some(own) = count_decimals(text).filter(|own| *own < decimals && decimals <= PADDED_DECIMALS_MAX)
                {
                    *text += &format!("{}{}", if own == 0 { "." } else { "" }, "0".repeat(decimals - own));
                }
                *text = group_digits(text);
            }
            _ => {}
        }
    }
}
