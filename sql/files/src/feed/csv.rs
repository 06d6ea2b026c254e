//! Reads a CSV file record by record, with the detection and the notations of `read_csv`. A bad record affects no other.

use memchr::memchr2;
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::codec::scalar::text_of;
use sightline_types::codec::{Cells, DateOrder, Format, Style};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::WantedColumns;
use crate::call::Call;
use crate::convert::ColumnConverter;
use crate::csv::{self, Dialect, END_OF_FILE, find_line_end, trim_padding};
use crate::detect::{FileColumn, Layout, Origin, detect_table};
use crate::evidence::is_number_type;
use crate::moment::{Moment, Order, has_short_year};
use crate::row::{Cell, Kind, Row};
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
        let reword = |error: Error| {
            let message = error.message().replace("argument \"delim\"", "argument \"delimiter\"");
            Error::new(error.code(), message.replace("argument", "option").replace("read_csv", "FORMAT csv"))
        };
        let call = Call::of_format("csv", "", given).map_err(reword)?;
        let options = Options::new(&call, 1).map_err(reword)?;
        Dialect::detect(b"", true, &call).map_err(reword)?;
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
    path: String,
    dialect: Dialect,
    options: Options,
    /// The first line that holds data.
    first_line: u64,
    totals_line: Option<u64>,
    /// The number of fields of a record.
    width: usize,
    columns: Vec<Column>,
    bytes: Vec<u8>,
    row: Row,
    values: Row,
    value: String,
}

struct Column {
    name: String,
    field: Option<usize>,
    converter: ColumnConverter,
    /// The type, if it has a date.
    dated: Option<SqlType>,
    order: Option<DateOrder>,
    has_ambiguous_numbers: bool,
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
        let (columns, width) = match_columns(&layout, &found, wanted, &options, path)?;
        // Without a header, a line that looks like a title may be a damaged record.
        let head_lines = if layout.header { layout.last_head_line } else { 0 };
        Ok(CsvReader {
            path: path.to_string(),
            first_line: head_lines.max(dialect.skip_lines) + 1,
            totals_line: (layout.footer_rows > 0).then_some(last_line),
            dialect,
            options,
            width,
            columns,
            bytes: Vec::new(),
            row: Row::default(),
            values: Row::default(),
            value: String::new(),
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
            let error = Error::new(SqlState::BAD_COPY_FILE_FORMAT, "the last line is a row of totals");
            let error = error.hint("Set detect_totals = false to read it as data.");
            return Ok(Some((length, lines, CsvRecord::Invalid(error))));
        }
        match self.convert_row() {
            Err(error) if error.code() != SqlState::INVALID_PARAMETER_VALUE => {
                Ok(Some((length, lines, CsvRecord::Invalid(error))))
            }
            record => Ok(Some((length, lines, record?))),
        }
    }

    /// The values of the last row, in PostgreSQL's input syntax.
    pub fn list_values(&self) -> impl Iterator<Item = Option<&str>> {
        self.values.cells().map(|cell| (cell.kind != Kind::Null).then_some(cell.text))
    }

    fn convert_row(&mut self) -> Result<CsvRecord> {
        self.row.text.push_str(text_of(&self.bytes).map_err(|e| e.hint("Set the option encoding."))?);
        if self.dialect.padded {
            trim_padding(&mut self.row);
        }
        let row = &self.row;
        if row.is_blank() {
            return Ok(CsvRecord::Skipped);
        }
        if row.cells().skip(self.width).any(|cell| !cell.is_blank()) {
            return Err(Error::new(SqlState::BAD_COPY_FILE_FORMAT, "extra data after last expected column"));
        }
        self.values.reset(row.line);
        for (index, column) in self.columns.iter_mut().enumerate() {
            if column.field.is_some_and(|field| field >= row.len()) && self.options.null_padding != Some(true) {
                let message = format!("missing data for column \"{}\"", column.name);
                let hint = "Set null_padding = true to read missing fields as NULL.";
                return Err(Error::new(SqlState::BAD_COPY_FILE_FORMAT, message).hint(hint));
            }
            let cell = column.field.map_or(Cell { text: "", kind: Kind::Null }, |field| row.cell(field));
            if let Some(option) = column.find_missing_option(cell.text.trim()) {
                let place = format!("column \"{}\" of file \"{}\", line {}", column.name, self.path, row.line);
                let message = format!("\"{}\" in {place} is ambiguous: set {option}", cell.text);
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
            }
            self.value.clear();
            let is_value = column.converter.write_input(cell, &self.options, &mut self.value)?;
            column.expand_short_year(&mut self.value)?;
            self.values.set(index, &self.value, if is_value { Kind::Plain } else { Kind::Null });
        }
        Ok(CsvRecord::Row)
    }
}

/// Finds the wanted columns by name, or without a header by position. Also returns the number of fields.
fn match_columns(
    layout: &Layout,
    found: &[FileColumn],
    wanted: &WantedColumns,
    options: &Options,
    path: &str,
) -> Result<(Vec<Column>, usize)> {
    let count = wanted.columns.len();
    let (indexes, width) = match layout.header && !found.is_empty() {
        true => {
            let names: Vec<&str> = found.iter().map(|column| column.name.as_str()).collect();
            (wanted.find_fields(&names, path)?, found.last().map_or(0, |column| column.field + 1))
        }
        false => ((0..count).map(Some).collect(), count),
    };
    let build = |((name, ty), index): (&(String, SqlType), Option<usize>)| {
        let own = index.and_then(|index| found.get(index));
        let field = own.map(|own| own.field).or(index);
        let evidence = own.map(|own| own.evidence.clone()).unwrap_or_default();
        let plain = ty.base().plain();
        Column {
            name: name.clone(),
            field,
            order: options.locale.order_option.or(evidence.format().order),
            has_ambiguous_numbers: is_number_type(&plain) && evidence.has_ambiguous_numbers(),
            dated: matches!(plain, SqlType::Date | SqlType::Timestamp | SqlType::TimestampTz).then_some(plain),
            converter: ColumnConverter::new(
                &FileColumn { evidence, ..FileColumn::declared(name, 0, ty) },
                field,
                options,
            ),
        }
    };
    Ok((wanted.columns.iter().zip(indexes).map(build).collect(), width))
}

impl Column {
    /// The option that is needed to read a value. A loader has nobody to warn of a guess.
    fn find_missing_option(&self, text: &str) -> Option<&'static str> {
        if self.has_ambiguous_numbers && text.contains(['.', ',']) {
            return Some("decimal_separator to '.' or ','");
        }
        let may_be_ambiguous = self.dated.is_some() && self.order.is_none() && text.as_bytes().get(4) != Some(&b'-');
        let has_two_readings = || Moment::parse(text).and_then(|m| m.date).is_some_and(|d| d.order == Order::Ambiguous);
        (may_be_ambiguous && has_two_readings()).then_some("date_order to 'dmy' or 'mdy'")
    }

    /// Rewrites a date such as `3/5/24`, whose reading would otherwise depend on DateStyle.
    fn expand_short_year(&self, value: &mut String) -> Result<()> {
        let Some(ty) = self.dated.as_ref().filter(|_| has_short_year(value)) else { return Ok(()) };
        let has_month_name = value.split(' ').next().is_some_and(|date| date.contains(char::is_alphabetic));
        let Some(date_order) = self.order.or(has_month_name.then_some(DateOrder::Dmy)) else {
            let message = format!("date \"{value}\" has no four-digit year");
            return Err(Error::new(SqlState::INVALID_DATETIME_FORMAT, message).hint("Set the option date_order."));
        };
        let style = Style { date_order, ..Style::new(&Format::default()) };
        let (mut builder, mut text) = (ColumnBuilder::new(ty), Vec::new());
        builder.append_text(value, &style)?;
        Cells::new(&builder.finish()?, ty)?.write_text(0, &style, &mut text);
        *value = String::from_utf8_lossy(&text).into_owned();
        Ok(())
    }
}
