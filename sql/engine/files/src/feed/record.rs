//! Turns the cells of a CSV record or of a sheet's row into the values of a source's columns.

use sightline_types::codec::build::ColumnBuilder;
use sightline_types::codec::{Cells, DateOrder, Format, Style};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::{CsvRecord, WantedColumns};
use crate::call::Call;
use crate::convert::ColumnConverter;
use crate::detect::{FileColumn, Layout};
use crate::evidence::is_number_type;
use crate::moment::{Moment, Order, has_short_year};
use crate::row::{Cell, Kind, Row};
use crate::source::Options;

/// The columns of one file, and the values of its current row.
pub(super) struct RowConverter {
    path: String,
    options: Options,
    /// The number of fields of a record.
    width: usize,
    columns: Vec<Column>,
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

/// Validates the options of a format as the arguments of its `read_…` function.
pub(super) fn parse_options(format: &str, given: Vec<(String, String)>) -> Result<(Call, Options)> {
    let call = Call::of_format(format, "", given).map_err(reword_option_error)?;
    let options = Options::new(&call, 1).map_err(reword_option_error)?;
    Ok((call, options))
}

pub(super) fn reword_option_error(error: Error) -> Error {
    let message = error.message().replace("argument \"delim\"", "argument \"delimiter\"");
    Error::new(error.code(), message.replace("argument", "option").replace("read_", "FORMAT "))
}

/// Only a missing option (22023) concerns more than one record.
pub(super) fn catch_invalid(converted: Result<CsvRecord>) -> Result<CsvRecord> {
    match converted {
        Err(error) if error.code() != SqlState::INVALID_PARAMETER_VALUE => Ok(CsvRecord::Invalid(error)),
        other => other,
    }
}

pub(super) fn refuse_totals() -> CsvRecord {
    let error = Error::new(SqlState::BAD_COPY_FILE_FORMAT, "the last line is a row of totals");
    CsvRecord::Invalid(error.hint("Set detect_totals = false to read it as data."))
}

impl RowConverter {
    /// # Errors
    /// 42703 if the header lacks a column.
    pub(super) fn new(
        layout: &Layout,
        found: &[FileColumn],
        wanted: &WantedColumns,
        options: Options,
        path: &str,
    ) -> Result<RowConverter> {
        let (columns, width) = match_columns(layout, found, wanted, &options, path)?;
        Ok(RowConverter {
            path: path.to_string(),
            options,
            width,
            columns,
            values: Row::default(),
            value: String::new(),
        })
    }

    /// The values of the last row, in PostgreSQL's input syntax.
    pub(super) fn list_values(&self) -> impl Iterator<Item = Option<&str>> {
        self.values.cells().map(|cell| (cell.kind != Kind::Null).then_some(cell.text))
    }

    pub(super) fn convert(&mut self, row: &Row) -> Result<CsvRecord> {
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
    let columns: Vec<Column> = wanted.columns.iter().zip(indexes).map(build).collect();
    // The table of a sheet need not start in its first column.
    let end = columns.iter().filter_map(|column| column.field).max().map_or(0, |field| field + 1);
    Ok((columns, width.max(end)))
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
