//! Reads a sheet of a workbook row by row, with the detection and the notations of `read_xlsx`. A bad row affects no other.

use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use sightline_types::error::{Error, Result};

use super::record::{RowConverter, catch_invalid, parse_options, refuse_totals};
use super::{CsvRecord, WantedColumns};
use crate::row::{BlankRows, DataRows, Row};
use crate::skipped::write_record;
use crate::source::Options;
use crate::xlsx::Workbook;
use crate::{Opened, Root};

/// The rows that may wait to be taken.
const ROWS_AHEAD: usize = 64;

/// The options of `read_xlsx`, validated.
#[derive(Clone, Debug)]
pub struct SheetOptions {
    sheet: Option<String>,
    options: Options,
}

impl SheetOptions {
    /// # Errors
    /// 22023.
    pub fn new(given: Vec<(String, String)>) -> Result<SheetOptions> {
        let (call, options) = parse_options("xlsx", given)?;
        // A sheet does not store the empty cells at the end of a row.
        let options = Options { null_padding: Some(true), ..options };
        Ok(SheetOptions { sheet: call.option("sheet").map(str::to_string), options })
    }
}

/// One open workbook. Its cells can be read only in one pass, so a thread reads them until this is dropped.
pub struct SheetReader {
    rows: Receiver<Result<Message>>,
    converter: RowConverter,
    row: Row,
}

enum Message {
    Data(Row),
    Totals(Row),
    End,
}

impl SheetReader {
    /// Opens a workbook after the row with the number `skipped`.
    ///
    /// # Errors
    /// 22P04 for a damaged file, 54000 for one that unpacks to too much, 22023 without the sheet, 42703 if it lacks a column.
    pub fn open(
        root: &Root,
        path: &str,
        given: &SheetOptions,
        wanted: &WantedColumns,
        skipped: u64,
    ) -> Result<SheetReader> {
        let expected = wanted.columns.iter().map(|(name, _)| name.clone()).collect();
        let options = Options { expected, ..given.options.clone() };
        let (sheet, layout, found) =
            Workbook::open(root.open(path)?, path, true)?.detect(given.sheet.as_deref(), &options, &mut Vec::new())?;
        // Without a header, a row that looks like a title may be a damaged record.
        let head_rows = if layout.header { layout.last_head_line } else { options.skip.unwrap_or(0) };
        let data = DataRows::new(head_rows.max(skipped), layout.footer_rows, BlankRows::Skip);
        let converter = RowConverter::new(&layout, &found, wanted, options, path)?;
        let ((sender, rows), file, path) = (sync_channel(ROWS_AHEAD), root.open(path)?, path.to_string());
        let read = move || drop(sender.send(send_rows(file, &path, &sheet, data, &sender).map(|()| Message::End)));
        std::thread::Builder::new().name("sheet".into()).spawn(read)?;
        Ok(SheetReader { rows, converter, row: Row::default() })
    }

    /// Returns the number of the next row and what it is; none at the end of the sheet.
    ///
    /// # Errors
    /// 22P04 for a damaged file; 22023 for a number or date that can be read in two ways.
    pub fn read_row(&mut self) -> Result<Option<(u64, CsvRecord)>> {
        let (record, row) = match self.rows.recv().map_err(|_| Error::internal("reading a sheet ended early"))?? {
            Message::Data(row) => (catch_invalid(self.converter.convert(&row))?, row),
            Message::Totals(row) => (refuse_totals(), row),
            Message::End => return Ok(None),
        };
        self.row = row;
        Ok(Some((self.row.line, record)))
    }

    /// The values of the last row, in PostgreSQL's input syntax.
    pub fn list_values(&self) -> impl Iterator<Item = Option<&str>> {
        self.converter.list_values()
    }

    /// The cells of the last row as a CSV record.
    pub fn write_cells(&self) -> String {
        write_record(&self.row, ',')
    }
}

fn send_rows(
    file: Opened,
    path: &str,
    sheet: &str,
    mut data: DataRows,
    sender: &SyncSender<Result<Message>>,
) -> Result<()> {
    let mut send = |row: &mut Row| Ok(sender.send(Ok(Message::Data(std::mem::take(row)))).is_ok());
    Workbook::open(file, path, false)?.read_rows(sheet, &mut |row| data.push(row, &mut send))?;
    data.footer.into_iter().for_each(|row| drop(sender.send(Ok(Message::Totals(row)))));
    Ok(())
}
