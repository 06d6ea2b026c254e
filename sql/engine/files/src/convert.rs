//! Converts rows of text cells to record batches.

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::datatypes::SchemaRef;
use sightline_context::answer::Notice;
use sightline_functions::json;
use sightline_types::codec::Style;
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::codec::round_trip::Faithful;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::function_error::from_function;
use sightline_types::sql_type::SqlType;

use crate::detect::{FileColumn, warn_of_totals};
use crate::evidence::{Format, columns_option, is_missing_marker, is_number_type};
use crate::moment::{Moment, format_duration};
use crate::row::{Cell, Kind, Row, abbreviate};
use crate::skipped::SkippedRows;
use crate::source::{Options, Source};
use crate::table::ReadContext;
use crate::{number, warning};

const BATCH_ROWS: usize = 8192;
/// A batch ends after this much text, however few rows it has.
const BATCH_BYTES: usize = 4 << 20;

/// Which conversions a column's type needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Family {
    /// Cells are taken as they are, including blank ones.
    Text,
    Json,
    Array,
    Integer,
    Fractional,
    Temporal,
    /// Booleans and UUIDs.
    Word,
}

/// Something that was done to a value and needs a warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    MarkerToNull,
    NotANumber,
    Rounded,
}

pub(crate) struct ColumnConverter {
    name: String,
    ty: SqlType,
    /// `None` if this file lacks the column.
    field: Option<usize>,
    family: Family,
    format: Format,
    inferred: bool,
    rule: Faithful,
    builder: ColumnBuilder,
    scratch: String,
    reported: Vec<Change>,
}

impl ColumnConverter {
    pub(crate) fn new(column: &FileColumn, field: Option<usize>, options: &Options) -> ColumnConverter {
        let ty = column.ty.base().plain();
        let family = match &ty {
            SqlType::SmallInt | SqlType::Integer | SqlType::BigInt => Family::Integer,
            ty if is_number_type(ty) => Family::Fractional,
            SqlType::Date | SqlType::Time | SqlType::Timestamp | SqlType::TimestampTz | SqlType::Interval => {
                Family::Temporal
            }
            SqlType::Boolean | SqlType::Uuid => Family::Word,
            SqlType::Json | SqlType::Jsonb => Family::Json,
            SqlType::Array(_) => Family::Array,
            _ => Family::Text,
        };
        let mut format = column.evidence.format();
        format.separator = options.locale.separator_option.or(format.separator);
        format.order = options.locale.order_option.or(format.order);
        ColumnConverter {
            name: column.name.clone(),
            ty: column.ty.clone(),
            field,
            family,
            format,
            inferred: column.inferred,
            rule: Faithful { ty, settled: false, days: format.digit_dates },
            builder: ColumnBuilder::new(&column.ty),
            scratch: String::new(),
            reported: Vec::new(),
        }
    }

    fn append(&mut self, cell: Cell<'_>, options: &Options, style: &Style) -> Result<Option<Change>> {
        self.convert(cell, options, |builder, text| match text {
            Some(text) => builder.append_text(text, style),
            None => {
                builder.append_null();
                Ok(())
            }
        })
    }

    /// Appends a cell to `out` in PostgreSQL's input syntax. Returns false for NULL.
    pub(crate) fn write_input(&mut self, cell: Cell<'_>, options: &Options, out: &mut String) -> Result<bool> {
        let mut is_value = false;
        self.convert(cell, options, |_, text| {
            is_value = text.is_some();
            out.push_str(text.unwrap_or_default());
            Ok(())
        })?;
        Ok(is_value)
    }

    /// Passes a cell to `put` in PostgreSQL's input syntax.
    fn convert(
        &mut self,
        cell: Cell<'_>,
        options: &Options,
        put: impl FnOnce(&mut ColumnBuilder, Option<&str>) -> Result<()>,
    ) -> Result<Option<Change>> {
        if self.family == Family::Text {
            let text = if options.trim { cell.text.trim() } else { cell.text };
            let is_null = options.is_null(Cell { text, ..cell });
            return put(&mut self.builder, (!is_null).then_some(text)).map(|()| None);
        }
        let text = cell.text.trim();
        if text.is_empty() || options.is_null_text(cell) {
            return put(&mut self.builder, None).map(|()| None);
        }
        // A `numeric` with a precision cannot hold NaN.
        let nan = self.family == Family::Fractional
            && number::is_nan(text)
            && !matches!(self.rule.ty, SqlType::Numeric(Some(_)));
        if !nan && self.family != Family::Json && is_missing_marker(text) {
            return put(&mut self.builder, None).map(|()| Some(Change::MarkerToNull));
        }
        let mut change = nan.then_some(Change::NotANumber);
        let (input, faithful) = match self.family {
            Family::Fractional if nan || number::is_infinity(text) => (text, true),
            Family::Integer | Family::Fractional => {
                let digits = normalize_number(text, cell.kind, self.format, &mut self.scratch);
                // Programs write an integer column with missing values as floats.
                let whole = digits.split_once('.').filter(|(whole, fraction)| {
                    self.family == Family::Integer && !whole.is_empty() && fraction.bytes().all(|b| b == b'0')
                });
                let digits = whole.map_or(digits, |(whole, _)| whole);
                (digits, !self.inferred || self.rule.keeps(digits))
            }
            Family::Temporal => match cell.kind {
                Kind::DateOrHours(milliseconds) if matches!(self.rule.ty, SqlType::Time | SqlType::Interval) => {
                    self.scratch = format_duration(milliseconds.into());
                    (self.scratch.as_str(), true)
                }
                _ if text.as_bytes().get(4) == Some(&b'-')
                    && self.rule.ty != SqlType::Interval
                    && self.rule.keeps(text) =>
                {
                    (text, true)
                }
                _ => match Moment::parse(text) {
                    Some(moment) if moment.write(self.format.order, &mut self.scratch) => {
                        change = moment.clock.filter(|clock| clock.needs_rounding()).map(|_| Change::Rounded);
                        (self.scratch.as_str(), has_type(&moment, &self.rule.ty))
                    }
                    // The session's DateStyle must not decide against the order of the column.
                    Some(_) if self.format.order.is_some() => {
                        let message = format!("date \"{text}\" has day and month in another order than the column");
                        return Err(Error::new(SqlState::DATETIME_FIELD_OVERFLOW, message));
                    }
                    _ => {
                        (text, self.format.digit_dates && Moment::parse_digits(text).is_some() && self.rule.keeps(text))
                    }
                },
            },
            Family::Array if cell.kind == Kind::Json => {
                self.scratch.clear();
                write_array_literal(text, 0, &mut self.scratch)?;
                (self.scratch.as_str(), true)
            }
            Family::Word => (text, self.rule.keeps(text)),
            Family::Text | Family::Json | Family::Array => (cell.text, true),
        };
        put(&mut self.builder, Some(input))?;
        if self.inferred && !faithful {
            let message = format!(
                "type {}, found from the values before, would change \"{}\"",
                self.rule.ty,
                abbreviate(cell.text)
            );
            return Err(Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message));
        }
        Ok(change)
    }

    fn describe(&self, change: Change, value: &str, place: &str) -> Notice {
        let (name, text) = (&self.name, columns_option(&self.name, "text"));
        let (effect, hint) = match change {
            Change::MarkerToNull => {
                ("NULL", format!("Use nullstr => '{value}' to confirm this, or {text} to keep the text."))
            }
            Change::NotANumber => {
                ("NaN, which makes sums and maxima NaN", format!("Use nullstr => '{value}' to read it as NULL."))
            }
            Change::Rounded => ("a time rounded to microseconds", format!("Use {text} to keep all digits.")),
        };
        warning(format!("\"{value}\" in column \"{name}\" is read as {effect}"), hint)
            .detail(format!("First seen in {place}."))
    }
}

/// The number in PostgreSQL's syntax, or the unchanged text if it is not in the column's notation.
fn normalize_number<'a>(text: &'a str, kind: Kind, format: Format, scratch: &'a mut String) -> &'a str {
    let points = format.separator != Some(number::Separator::Comma);
    let plain = text.strip_prefix('-').unwrap_or(text).bytes().all(|b| b.is_ascii_digit() || b == b'.' && points);
    if plain || kind == Kind::Number {
        return text;
    }
    match number::normalize(text, format.separator, scratch) {
        Some(notation) if notation.currency.is_none() || notation.currency == format.currency => scratch,
        _ => text,
    }
}

fn has_type(moment: &Moment<'_>, ty: &SqlType) -> bool {
    match ty {
        SqlType::Date => moment.clock.is_none(),
        SqlType::Timestamp => moment.date.is_some() && moment.zone.is_none(),
        SqlType::TimestampTz => moment.zone.is_some(),
        _ => moment.date.is_none(),
    }
}

/// Writes a JSON array as an array literal.
fn write_array_literal(text: &str, depth: usize, out: &mut String) -> Result<()> {
    let Some(items) = json::items(text).map_err(|e| from_function(&e))? else {
        match json::bare(text).map_err(|e| from_function(&e))? {
            Some(value) => out.extend(["\"", &value.replace('\\', "\\\\").replace('"', "\\\""), "\""]),
            None => out.push_str("NULL"),
        }
        return Ok(());
    };
    if depth == 6 {
        return Err(Error::new(
            SqlState::PROGRAM_LIMIT_EXCEEDED,
            "number of array dimensions exceeds the maximum allowed (6)",
        ));
    }
    out.push('{');
    for (n, item) in items.into_iter().enumerate() {
        out.push_str(if n > 0 { "," } else { "" });
        write_array_literal(item, depth + 1, out)?;
    }
    out.push('}');
    Ok(())
}

/// Builds the batches of one file.
pub(crate) struct Converter<'a> {
    source: &'a Source,
    /// What messages call the file, or its slice.
    label: &'a str,
    context: &'a ReadContext,
    style: Style,
    schema: SchemaRef,
    columns: Vec<ColumnConverter>,
    /// The fields before the end of the table that are not columns, and so must be blank.
    margins: Vec<usize>,
    width: usize,
    rows: usize,
    bytes: usize,
    has_short_rows: bool,
    /// The error for the previous row if it was the first with missing fields. It is raised if the file ends there.
    first_short_row: Option<Error>,
    /// The line of the previous row if it looked like a row of totals.
    totals_line: Option<u64>,
    /// If invalid rows are skipped, each row is tried on these first, because a builder cannot take a value back.
    trials: Vec<ColumnConverter>,
    skipped: SkippedRows,
}

impl<'a> Converter<'a> {
    pub(crate) fn new(
        source: &'a Source,
        label: &'a str,
        columns: &[FileColumn],
        schema: SchemaRef,
        context: &'a ReadContext,
    ) -> Converter<'a> {
        let converter = |column: &FileColumn| {
            ColumnConverter::new(column, source.column(&column.name).map(|own| own.field), &source.options)
        };
        let width = source.columns.iter().map(|column| column.field + 1).max().unwrap_or(0);
        let date_order = source.options.locale.order_option.unwrap_or(context.style.date_order);
        Converter {
            source,
            label,
            context,
            style: Style { date_order, ..context.style.clone() },
            schema,
            columns: columns.iter().map(converter).collect(),
            margins: (0..width).filter(|field| source.columns.iter().all(|column| column.field != *field)).collect(),
            width,
            rows: 0,
            bytes: 0,
            has_short_rows: false,
            first_short_row: None,
            totals_line: None,
            trials: columns.iter().filter(|_| source.options.skips_invalid).map(converter).collect(),
            skipped: SkippedRows::default(),
        }
    }

    /// Adds a row, and returns a batch when one is full.
    pub(crate) fn push(&mut self, row: &Row) -> Result<Option<RecordBatch>> {
        let source = self.source;
        if !source.options.skips_invalid {
            self.check_shape(row)?;
        } else if !self.try_row(row) {
            return (self.skipped.bytes >= BATCH_BYTES).then(|| self.take_batch()).transpose();
        }
        let place = || format!("{}, {} {}", self.label, source.unit(), row.line);
        self.totals_line = (source.may_have_totals() && row.has_totals_label()).then_some(row.line);
        for column in &mut self.columns {
            let cell = column.field.map_or(Cell { text: "", kind: Kind::Null }, |field| row.cell(field));
            match column.append(cell, &source.options, &self.style) {
                // Avro has NaN as a value, and not as a spelling.
                Ok(Some(Change::NotANumber)) if source.is_avro() => {}
                Ok(Some(change)) if !column.reported.contains(&change) => {
                    column.reported.push(change);
                    self.context.warn(column.describe(change, cell.text.trim(), &place()));
                }
                Ok(_) => {}
                Err(mut error) => {
                    if self.totals_line.is_some() {
                        error = error.hint("Use skip_footer => 1 to leave out a last row of totals.");
                    } else if column.inferred {
                        let option = columns_option(&column.name, "text");
                        error = error.hint(format!(
                            "Name the column's type, as in {option}, or let more be looked at by sample_bytes."
                        ));
                    }
                    return Err(error.context(format!(
                        "{}, column {}: \"{}\"",
                        place(),
                        column.name,
                        abbreviate(cell.text)
                    )));
                }
            }
        }
        self.rows += 1;
        self.bytes += row.text.len();
        if self.rows < BATCH_ROWS && self.bytes < BATCH_BYTES { Ok(None) } else { self.take_batch().map(Some) }
    }

    /// Returns whether the row is valid, and reports it otherwise.
    fn try_row(&mut self, row: &Row) -> bool {
        let source = self.source;
        if let Err(error) = self.check_shape(row) {
            self.skipped.add(self.context, source, row, None, &error);
            return false;
        }
        let failure = self.trials.iter_mut().find_map(|column| {
            let cell = column.field.map_or(Cell { text: "", kind: Kind::Null }, |field| row.cell(field));
            column.append(cell, &source.options, &self.style).err().map(|error| (column.name.clone(), error))
        });
        let Some((column, error)) = failure else { return true };
        self.skipped.add(self.context, source, row, Some(&column), &error);
        self.has_short_rows &= self.first_short_row.take().is_none();
        self.clear_trials();
        false
    }

    fn clear_trials(&mut self) {
        self.trials.iter_mut().for_each(|column| column.builder = ColumnBuilder::new(&column.ty));
    }

    fn check_shape(&mut self, row: &Row) -> Result<()> {
        let source = self.source;
        let malformed = |message: String| {
            let delimiter = char::from(source.dialect().map_or(b',', |dialect| dialect.delimiter)).to_string();
            let line = abbreviate(&row.cells().map(|cell| cell.text).collect::<Vec<_>>().join(&delimiter));
            let place = format!("{}, {} {}: \"{line}\"", self.label, source.unit(), row.line);
            Error::new(SqlState::BAD_COPY_FILE_FORMAT, message).context(place)
        };
        if let Some(short) = self.first_short_row.take() {
            let message = format!("{} has rows with too few fields; their last columns are NULL", source.label);
            let notice =
                warning(message, "Set null_padding => true to confirm this, or null_padding => false to reject them.");
            self.context.warn(notice.detail(format!("First seen in {}.", short.get_context().unwrap_or_default())));
        }
        if self.margins.iter().copied().chain(self.width..row.len()).any(|field| !row.cell(field).is_blank()) {
            return Err(malformed("extra data after last expected column".into()));
        }
        let short = row.len() < self.width && self.width > 1 && source.dialect().is_some();
        if short && source.options.null_padding != Some(true) && !std::mem::replace(&mut self.has_short_rows, true) {
            let missing =
                source.columns.iter().find(|column| column.field >= row.len()).map_or("", |column| &column.name);
            let error = malformed(format!("missing data for column \"{missing}\"")).hint(
                "The file may be cut off. Use null_padding => true to read missing fields as NULL, or skip_footer to leave \
                 out the last rows.",
            );
            if source.options.null_padding == Some(false) {
                self.has_short_rows = false;
                return Err(error);
            }
            self.first_short_row = Some(error);
        }
        Ok(())
    }

    /// Returns the last batch. A slice may end before the file.
    pub(crate) fn finish(&mut self, is_end_of_file: bool) -> Result<Option<RecordBatch>> {
        if let Some(error) = self.first_short_row.take() {
            return Err(error);
        }
        if let Some(line) = self.totals_line.filter(|_| is_end_of_file) {
            self.context.warn(warn_of_totals(line, self.label));
        }
        self.skipped.report_count(self.context);
        if self.rows == 0 { Ok(None) } else { self.take_batch().map(Some) }
    }

    fn take_batch(&mut self) -> Result<RecordBatch> {
        let columns = self.columns.iter_mut().map(|column| column.builder.finish()).collect::<Result<_>>()?;
        let options = RecordBatchOptions::new().with_row_count(Some(self.rows));
        (self.rows, self.bytes, self.skipped.bytes) = (0, 0, 0);
        self.clear_trials();
        Ok(RecordBatch::try_new_with_options(self.schema.clone(), columns, &options)?)
    }
}
