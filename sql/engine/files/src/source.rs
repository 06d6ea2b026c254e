//! One file: its detected format and columns, and how its rows are read.

use std::io::Read;

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use encoding_rs::Encoding;
use sightline_context::answer::Notice;
use sightline_syntax::file_call::Function;
use sightline_types::codec::DateOrder;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use crate::avro::AvroFile;
use crate::call::Call;
use crate::convert::Converter;
use crate::csv::{self, Dialect};
use crate::cut::{RowStart, UNIT_BYTES, open_slice, report_bad_cut};
use crate::detect::{FileColumn, Layout, Origin, detect_table};
use crate::evidence::Locale;
use crate::number::Separator;
use crate::row::{Cell, DataRows, Kind, Row};
use crate::share::Slice;
use crate::skipped::RejectedRows;
use crate::table::ReadContext;
use crate::xlsx::Workbook;
use crate::{Root, bytes, json, parquet, warning};

/// The default sample of one file, of all files together, and the least of one file among many.
const SAMPLE_BYTES: usize = 4 << 20;
const SAMPLE_BYTES_ALL: usize = 64 << 20;
const SAMPLE_BYTES_MIN: usize = 64 << 10;
const SAMPLE_BYTES_MAX: usize = 256 << 20;
/// Footer rows are held in memory until the file ends.
const FOOTER_ROWS_MAX: u64 = 100;

/// The options of a call that apply to all text formats.
#[derive(Clone, Debug, Default)]
pub(crate) struct Options {
    pub(crate) header: Option<bool>,
    pub(crate) skip: Option<u64>,
    pub(crate) skip_footer: Option<usize>,
    pub(crate) null_padding: Option<bool>,
    pub(crate) trim: bool,
    pub(crate) null: Option<String>,
    pub(crate) locale: Locale,
    pub(crate) sample_bytes: usize,
    /// The columns of the table that receives the file, if there is one.
    pub(crate) expected: Vec<String>,
    /// Whether a row that cannot be converted is left out, instead of failing the read.
    pub(crate) skips_invalid: bool,
    /// Receives the rows that are left out.
    pub(crate) rejected: Option<RejectedRows>,
}

impl Options {
    /// The options of a call that reads `files` files.
    pub(crate) fn new(call: &Call, files: usize) -> Result<Options> {
        let separator_option = match call.option("decimal_separator") {
            None => None,
            Some(".") => Some(Separator::Point),
            Some(",") => Some(Separator::Comma),
            Some(_) => return Err(call.invalid("decimal_separator", "takes '.' or ','")),
        };
        let order_option = match call.option("date_order").map(str::to_ascii_lowercase).as_deref() {
            None => None,
            Some("dmy") => Some(DateOrder::Dmy),
            Some("mdy") => Some(DateOrder::Mdy),
            Some("ymd") => Some(DateOrder::Ymd),
            Some(_) => return Err(call.invalid("date_order", "takes 'dmy', 'mdy' or 'ymd'")),
        };
        let sample_bytes = match call.option("sample_bytes") {
            None => (SAMPLE_BYTES_ALL / files.max(1)).clamp(SAMPLE_BYTES_MIN, SAMPLE_BYTES),
            Some(text) => (text.parse().ok().filter(|bytes| (1..=SAMPLE_BYTES_MAX).contains(bytes)))
                .ok_or_else(|| call.invalid("sample_bytes", &format!("takes a number from 1 to {SAMPLE_BYTES_MAX}")))?,
        };
        Ok(Options {
            header: call.boolean("header")?,
            skip: call.count("skip", u32::MAX.into())?,
            skip_footer: call.count("skip_footer", FOOTER_ROWS_MAX)?.map(|rows| rows as usize),
            null_padding: call.boolean("null_padding")?,
            trim: call.boolean("trim_spaces")?.unwrap_or(false),
            null: call.option("nullstr").map(str::to_string),
            locale: Locale { separator_option, order_option, ..Locale::default() },
            sample_bytes,
            expected: Vec::new(),
            skips_invalid: false,
            rejected: None,
        })
    }

    /// Whether a cell is NULL in a text column.
    pub(crate) fn is_null(&self, cell: Cell<'_>) -> bool {
        match cell.kind {
            Kind::Null => true,
            Kind::Quoted => false,
            Kind::Plain => cell.text == self.null.as_deref().unwrap_or_default(),
            _ => self.null.as_deref() == Some(cell.text),
        }
    }

    /// Whether a cell has the text of `nullstr`. In a column that is not text, quotes and spaces make no difference.
    pub(crate) fn is_null_text(&self, cell: Cell<'_>) -> bool {
        self.null.as_deref().is_some_and(|null| null == cell.text.trim())
    }
}

#[derive(Debug)]
enum Format {
    Csv(Dialect),
    Json(json::Shape),
    /// With the name of the sheet.
    Xlsx(String),
    Parquet,
    Avro(json::Shape),
}

#[derive(Debug)]
pub(crate) struct Source {
    pub(crate) path: String,
    /// What messages call it.
    pub(crate) label: String,
    /// Its size as stored.
    pub(crate) bytes: u64,
    /// The entity tag of an object.
    pub(crate) tag: String,
    /// Of a Parquet file; 0 for others.
    pub(crate) row_groups: usize,
    /// Whether it is JSON whose objects are not in a list.
    has_bare_objects: bool,
    format: Format,
    layout: Layout,
    pub(crate) options: Options,
    /// Empty if the file has no rows.
    pub(crate) columns: Vec<FileColumn>,
    pub(crate) encoding: Option<&'static Encoding>,
    pub(crate) compression: Option<&'static str>,
    /// The guesses that detection made about the file as a whole.
    pub(crate) warnings: Vec<Notice>,
}

impl Source {
    /// Detects the format and the columns from the beginning of a file.
    pub(crate) fn detect(root: &Root, path: &str, call: &Call, options: &Options) -> Result<Source> {
        let mut source = Source {
            path: path.to_string(),
            label: format!("file \"{path}\""),
            bytes: 0,
            tag: String::new(),
            row_groups: 0,
            has_bare_objects: false,
            format: Format::Parquet,
            layout: Layout::PLAIN,
            options: options.clone(),
            columns: Vec::new(),
            encoding: None,
            compression: None,
            warnings: Vec::new(),
        };
        let named = call.option("encoding").map(bytes::encoding).transpose()?;
        let (file, function) = (root.open(path)?, choose_reader(call.function, path));
        (source.bytes, source.tag) = (file.size()?, file.tag().to_owned());
        let Source { label, warnings, .. } = &mut source;
        if function == Function::Parquet {
            (source.columns, source.row_groups) = parquet::detect(file, path, warnings)?;
            return Ok(source);
        }
        if function == Function::Avro {
            let (shape, columns) = AvroFile::open(file, path)?.describe(label, warnings);
            return Ok(Source { format: Format::Avro(shape), columns, ..source });
        }
        if function == Function::Xlsx {
            let (sheet, layout, columns) =
                Workbook::open(file, path, true)?.detect(call.option("sheet"), options, warnings)?;
            return Ok(Source { format: Format::Xlsx(sheet), layout, columns, ..source });
        }
        let text = bytes::text(file, path, named)?;
        if !text.reliable {
            let message = format!("the encoding of {label} is guessed to be {}", bytes::encoding_name(text.encoding));
            warnings.push(warning(message, crate::encoding::HINT));
        }
        let mut sample = Vec::new();
        text.reader.take(options.sample_bytes as u64).read_to_end(&mut sample).map_err(crate::chunks::cannot_read)?;
        let whole = sample.len() < options.sample_bytes;
        if named.is_some() && std::str::from_utf8(&sample).is_err_and(|e| e.error_len().is_some()) {
            let error = Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, format!("{label} is not valid UTF-8"));
            return Err(error.hint(crate::encoding::HINT));
        }
        let (format, (layout, columns)) = if function == Function::Json {
            let (shape, table) =
                json::detect(&sample, whole, path, options, call.option("columns").is_some(), warnings)?;
            (Format::Json(shape), table)
        } else {
            let (dialect, guessed) = Dialect::detect(&sample, whole, call)?;
            if guessed {
                let hint = "Use delim => ' ' to confirm this, or delim => ',' to read each line as one value.";
                warnings.push(warning(format!("{label} is split into columns at spaces"), hint));
            }
            let table = detect_table(
                &mut |visit| csv::read_rows(&sample[..], &dialect, path, whole, usize::MAX, visit).map(|()| whole),
                Origin::Csv(dialect.delimiter),
                options,
                label,
                warnings,
            )?;
            (Format::Csv(dialect), table)
        };
        source.has_bare_objects = function == Function::Json && sample.trim_ascii_start().starts_with(b"{");
        Ok(Source { format, layout, columns, encoding: Some(text.encoding), compression: text.compression, ..source })
    }

    pub(crate) fn dialect(&self) -> Option<&Dialect> {
        if let Format::Csv(dialect) = &self.format { Some(dialect) } else { None }
    }

    /// None unless it is text whose slices, each read by itself, have the rows of the whole.
    fn find_row_start(&self) -> Option<RowStart<'_>> {
        let is_stored =
            self.compression.is_none() && self.encoding.is_some_and(|encoding| encoding.is_ascii_compatible());
        let width = self.columns.iter().map(|column| column.field + 1).max()?;
        match &self.format {
            _ if !is_stored => None,
            Format::Csv(dialect) if !dialect.blanks => Some(RowStart::Csv(dialect, width)),
            Format::Json(json::Shape::Objects { .. }) if self.has_bare_objects => Some(RowStart::JsonObject),
            _ => None,
        }
    }

    /// Into how many slices it can be divided at most.
    pub(crate) fn count_units(&self) -> usize {
        self.find_row_start().map_or(self.row_groups, |_| (self.bytes / UNIT_BYTES) as usize).max(1)
    }

    /// Whether it has a header row. `None` for formats that name their columns in another way.
    pub(crate) fn header(&self) -> Option<bool> {
        let tabular = matches!(self.format, Format::Csv(_) | Format::Xlsx(_) | Format::Json(json::Shape::Arrays));
        tabular.then_some(self.layout.header)
    }

    /// Whether the file declares the types of its columns.
    pub(crate) fn is_typed(&self) -> bool {
        matches!(self.format, Format::Parquet)
    }

    pub(crate) fn is_avro(&self) -> bool {
        matches!(self.format, Format::Avro(_))
    }

    /// The key of each field, if its rows are objects.
    pub(crate) fn get_keys(&self) -> Option<&[String]> {
        match &self.format {
            Format::Json(json::Shape::Objects { keys, .. }) | Format::Avro(json::Shape::Objects { keys, .. }) => {
                Some(keys)
            }
            _ => None,
        }
    }

    /// The word for a position in the file.
    pub(crate) fn unit(&self) -> &'static str {
        if matches!(self.format, Format::Json(_) | Format::Avro(_)) { "value" } else { "line" }
    }

    pub(crate) fn may_have_totals(&self) -> bool {
        let undecided = self.options.skip_footer.is_none() && self.layout.footer_rows == 0;
        undecided && self.columns.len() > 1 && matches!(self.format, Format::Csv(_) | Format::Xlsx(_))
    }

    pub(crate) fn column(&self, name: &str) -> Option<&FileColumn> {
        self.columns.iter().find(|column| column.name == name)
    }

    /// The error for a file without rows, whose columns are unknown.
    pub(crate) fn empty_error(&self) -> Error {
        Error::new(SqlState::BAD_COPY_FILE_FORMAT, format!("{} is empty: its columns cannot be told", self.label))
    }

    /// Applies the `columns` option: by name if the file has a header, otherwise as the list of all columns.
    pub(crate) fn declare(&mut self, declared: &[(String, SqlType)], call: &Call) -> Result<()> {
        if self.header() == Some(true) && !self.columns.is_empty() {
            for (name, ty) in declared {
                let Some(column) = self.columns.iter_mut().find(|column| column.name == *name) else {
                    let message = format!("column \"{name}\" does not exist in {}", self.label);
                    return Err(Error::new(SqlState::UNDEFINED_COLUMN, message));
                };
                column.declare(ty);
            }
        } else if let Format::Json(json::Shape::Objects { keys, ignore_others }) = &mut self.format {
            let detected = std::mem::take(&mut self.columns);
            let detected_keys = std::mem::take(keys);
            for (field, (name, ty)) in declared.iter().enumerate() {
                let found = detected.iter().find(|column| column.name == *name);
                keys.push(found.map_or(name, |column| &detected_keys[column.field]).clone());
                let evidence = found.map(|column| column.evidence.clone()).unwrap_or_default();
                self.columns.push(FileColumn { evidence, ..FileColumn::declared(name, field, ty) });
            }
            *ignore_others = true;
        } else if self.columns.is_empty() {
            self.columns =
                declared.iter().enumerate().map(|(field, (name, ty))| FileColumn::declared(name, field, ty)).collect();
        } else {
            self.drop_empty_columns_after(declared.len());
            if self.columns.len() != declared.len() {
                let text = format!("names {} columns, but {} has {}", declared.len(), self.label, self.columns.len());
                return Err(call.invalid("columns", &text));
            }
            for (column, (name, ty)) in self.columns.iter_mut().zip(declared) {
                column.name.clone_from(name);
                column.declare(ty);
            }
        }
        Ok(())
    }

    /// Drops the empty last columns beyond `count`, which a delimiter at the end of each line produces.
    pub(crate) fn drop_empty_columns_after(&mut self, count: usize) {
        while self.columns.len() > count && self.columns.pop_if(|column| column.empty).is_some() {}
    }

    /// Reads the given columns until `send` returns false. Those that the file lacks are NULL. It blocks.
    pub(crate) fn read(
        &self,
        (root, slice): (&Root, Option<&Slice>),
        columns: &[FileColumn],
        schema: SchemaRef,
        context: &ReadContext,
        send: &mut dyn FnMut(RecordBatch) -> bool,
    ) -> Result<()> {
        let (mut file, path) = (root.open(&self.path)?, self.path.as_str());
        let (mut offset, mut is_last) = (0, true);
        if let Some(slice) = slice.filter(|_| !self.is_typed()) {
            let (rows, count) = (self.find_row_start().ok_or_else(report_bad_cut)?, self.count_units());
            let units = slice.select_units(&file, path, count)?;
            is_last = units.end == count;
            (offset, file) = open_slice(&file, rows, units, count)?;
        }
        // The lines before a slice are not counted.
        let label = if offset == 0 { self.label.clone() } else { format!("{} after byte {offset}", self.label) };
        let last_head_line = if offset == 0 { self.layout.last_head_line } else { 0 };
        let mut converter = Converter::new(self, &label, columns, schema.clone(), context);
        let footer_rows = if is_last { self.layout.footer_rows } else { 0 };
        let mut data = DataRows::new(last_head_line, footer_rows, self.layout.blank_rows);
        let (mut wanted, mut is_past_head) = (true, false);
        let mut visit = |row: &mut Row| {
            is_past_head |= row.line > last_head_line;
            data.push(row, &mut |row| {
                wanted = converter.push(row)?.is_none_or(&mut *send);
                Ok(wanted)
            })
        };
        match &self.format {
            Format::Parquet => return parquet::read(file, (self, slice), columns, &schema, &context.style, send),
            Format::Xlsx(sheet) => Workbook::open(file, path, false)?.read_rows(sheet, &mut visit)?,
            Format::Csv(dialect) => {
                let text = bytes::text(file, path, self.encoding)?;
                let dialect = if offset == 0 { dialect.clone() } else { dialect.without_skip() };
                csv::read_rows(text.reader, &dialect, path, true, context.line_max, &mut visit)?;
            }
            Format::Json(shape) | Format::Avro(shape) => {
                let text: Box<dyn Read> = match self.is_avro() {
                    true => Box::new(AvroFile::open(file, path)?),
                    false => bytes::text(file, path, self.encoding)?.reader,
                };
                let is_json = |column: &&FileColumn| matches!(column.ty.base(), SqlType::Json | SqlType::Jsonb);
                let raw = columns.iter().filter(is_json).filter_map(|column| Some(self.column(&column.name)?.field));
                json::read_rows(text, shape, path, &raw.collect::<Vec<_>>(), context.line_max, &mut visit)?;
            }
        }
        // The head and the footer must each lie in one slice, and the meaning of empty lines depends on what follows.
        let needs_next = !is_last && (!is_past_head || data.has_empty_lines());
        if wanted && (needs_next || (offset > 0 && data.footer.len() < footer_rows)) {
            return Err(report_bad_cut());
        }
        if let Some(line) = data.skipped_line.filter(|_| self.dialect().is_some()) {
            let message = format!("rows without any value in {label} are skipped, the first in line {line}");
            context.warn(warning(message, "COPY FROM loads such rows as NULLs."));
        }
        if wanted && let Some(batch) = converter.finish(is_last)? {
            send(batch);
        }
        Ok(())
    }
}

/// `sys.detect` chooses the reader by the file's extension.
fn choose_reader(function: Function, path: &str) -> Function {
    let path = path.to_ascii_lowercase();
    let unpacked = path.strip_suffix(".gz").or_else(|| path.strip_suffix(".zst")).unwrap_or(&path);
    match function {
        Function::Detect if path.ends_with(".parquet") => Function::Parquet,
        Function::Detect if path.ends_with(".avro") => Function::Avro,
        Function::Detect if path.ends_with(".xlsx") => Function::Xlsx,
        Function::Detect if [".json", ".ndjson", ".jsonl"].iter().any(|end| unpacked.ends_with(end)) => Function::Json,
        Function::Detect => Function::Csv,
        other => other,
    }
}
