//! Formats a result as lines of aligned text.

use futures::TryStreamExt;
use sightline_sql::answer::{Column, RowStream};
use sightline_sql::codec::{Cells, Style};
use sightline_storage::error::Result;
use unicode_width::UnicodeWidthStr;

/// Reads all rows, and returns a header, a rule and one line for each row. NULL is an empty cell.
pub(super) async fn format_rows(columns: &[Column], mut stream: RowStream, style: &Style) -> Result<Vec<String>> {
    let mut rows = vec![Vec::from_iter(columns.iter().map(|column| column.name.clone()))];
    while let Some(batch) = stream.try_next().await? {
        let arrays = batch.columns().iter().zip(columns);
        let cells = arrays.map(|(array, column)| Cells::new(array, &column.ty)).collect::<Result<Vec<_>>>()?;
        rows.extend((0..batch.num_rows()).map(|row| cells.iter().map(|of| format_cell(of, row, style)).collect()));
    }
    let widest = |column: usize| rows.iter().map(|row| row[column].width()).max().unwrap_or(0);
    let widths = Vec::from_iter((0..columns.len()).map(widest));
    rows.insert(1, widths.iter().map(|width| "-".repeat(*width)).collect());
    let pad = |(cell, width): (&String, &usize)| format!("{cell}{}", " ".repeat(width - cell.width() + 2));
    Ok(rows.iter().map(|row| String::from_iter(row.iter().zip(&widths).map(pad)).trim_end().to_string()).collect())
}

fn format_cell(cells: &Cells, row: usize, style: &Style) -> String {
    let mut text = Vec::new();
    if !cells.is_null(row) {
        cells.write_text(row, style, &mut text);
    }
    String::from_utf8_lossy(&text).into_owned()
}
