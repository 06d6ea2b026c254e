//! Turns one open file into rows and rejects, from any cursor on. An error of class 22 means that the rest cannot be read.

use std::ops::Range;
use std::sync::Arc;

use memchr::{memchr, memchr_iter, memrchr};
use sightline_connectors::Context;
use sightline_connectors::chunk::ChunkBuilder;
use sightline_connectors::memory::{MESSAGE_BYTES_MAX, Reservation};
use sightline_connectors::stream::{SourceColumn, SourceSpec};
use sightline_files::feed::{
    CsvOptions, CsvReader, CsvRecord, ParquetReader, SheetOptions, SheetReader, WantedColumns,
};
use sightline_formats::{AvroBlock, AvroContainer, Decoder, Plugin, PluginDecoder, check_format, find_field_name};
use sightline_types::error::{Error, Result, SqlState};

use super::input::Input;
use super::json::{Piece, RowsPath, has_json_lines, split_document, split_line};
use super::settings::{refuse_definition, splits_lines};
use super::tracker::{Cursor, DueFile, Files, Outcome};

/// The layout of a file is detected from so many bytes. That of a log is detected each time it has grown.
const SAMPLE_BYTES: usize = 1 << 20;
const LOG_SAMPLE_BYTES: usize = 64 << 10;
/// A reject has only the start of a record that is too long.
const EXCERPT_BYTES: usize = 4096;
/// A file must fit into the memory of the function that decodes it.
const PLUGIN_FILE_BYTES_MAX: usize = 16 << 20;

/// The format of a source's files, with its validated options.
pub(super) enum Format {
    Json(Decoder, Option<RowsPath>),
    Pattern(Decoder),
    Csv(Box<CsvOptions>, WantedColumns),
    /// The decoder of the records, which are first written as JSON.
    Avro(Decoder),
    Parquet(WantedColumns),
    Sheet(Box<SheetOptions>, WantedColumns),
    /// A function that gets each line.
    PluginLines(PluginDecoder),
    /// A function that gets the whole file.
    PluginFile(PluginDecoder),
}

pub(super) enum OpenFile {
    Text(Box<TextFile>),
    Avro(Box<AvroFile>),
    Parquet(Box<ParquetFile>),
    Sheet(Box<SheetFile>),
    Whole(Box<WholeFile>),
}

/// The file and cursor from which the origins of rows are written.
struct Place {
    path: String,
    cursor: Cursor,
}

pub(super) struct TextFile {
    place: Place,
    input: Input,
    is_complete: bool,
    /// Old Mac programs end lines with a carriage return.
    line_break: u8,
    has_json_lines: bool,
    csv: Option<CsvReader>,
    /// The rows of the JSON document at the start of the window, and its length.
    document: Option<(Vec<Range<usize>>, usize)>,
}

pub(super) struct AvroFile {
    place: Place,
    input: Input,
    container: AvroContainer,
    /// The block at the cursor, and how many of its records are decoded.
    block: Option<(AvroBlock, u64)>,
    block_memory: Box<dyn Reservation>,
}

pub(super) struct ParquetFile {
    place: Place,
    reader: ParquetReader,
}

pub(super) struct SheetFile {
    place: Place,
    reader: SheetReader,
}

pub(super) struct WholeFile {
    place: Place,
    input: Input,
}

impl Format {
    pub(super) fn new(spec: &SourceSpec, plugin: Option<Arc<dyn Plugin>>) -> Result<Format> {
        if let Some(plugin) = plugin {
            let decoder = PluginDecoder::new(spec, plugin)?;
            return Ok(if splits_lines(spec)? { Format::PluginLines(decoder) } else { Format::PluginFile(decoder) });
        }
        let options = &spec.format_options;
        Ok(match check_format(spec)? {
            "json" => Format::Json(Decoder::new(spec)?, spec.options.get("rows").map(RowsPath::parse).transpose()?),
            "csv" => Format::Csv(Box::new(CsvOptions::new(list_arguments(spec)?)?), list_wanted(spec)?),
            "xlsx" => Format::Sheet(Box::new(SheetOptions::new(list_arguments(spec)?)?), list_wanted(spec)?),
            "avro" => {
                if let Some((name, _)) = options.iter().find(|(name, _)| !matches!(*name, "epoch_unit" | "date_order"))
                {
                    let message =
                        format!("option \"{name}\" is not available for Avro files, which contain their schema");
                    return Err(refuse_definition(message));
                }
                Format::Avro(Decoder::new(&SourceSpec { format: None, ..spec.clone() })?)
            }
            "parquet" => Format::Parquet(list_wanted(spec)?),
            _ => Format::Pattern(Decoder::new(spec)?),
        })
    }
}

/// The format's options as arguments of its `read_…` function.
fn list_arguments(spec: &SourceSpec) -> Result<Vec<(String, String)>> {
    let options = &spec.format_options;
    let given = options.iter().filter(|(name, _)| *name != "detect_totals");
    let footer = (options.parse_flag("detect_totals")? == Some(false)).then_some(("skip_footer", "0"));
    Ok(given.chain(footer).map(|(name, value)| (name.to_string(), value.to_string())).collect())
}

fn list_wanted(spec: &SourceSpec) -> Result<WantedColumns> {
    let describe = |column: &SourceColumn| find_field_name(column).map(|name| (name, column.ty.clone()));
    let columns = spec.columns.iter().map(describe).collect::<Result<_>>()?;
    Ok(WantedColumns { columns, allows_missing: spec.options.parse_flag("allow_missing_columns")?.unwrap_or(false) })
}

impl OpenFile {
    pub(super) fn new(
        files: &Files,
        context: &Context,
        format: &mut Format,
        due: &DueFile,
        cursor: Cursor,
    ) -> Result<OpenFile> {
        let (root, path) = (&files.root, due.status.path.as_str());
        let place = Place { path: path.to_string(), cursor };
        let (memory, cancellation) = (context.memory.open_reservation(), files.cancellation.clone());
        Ok(match format {
            Format::Parquet(wanted) => {
                let reader = ParquetReader::open(root, path, wanted, cursor.line as usize)?;
                OpenFile::Parquet(Box::new(ParquetFile { place, reader }))
            }
            Format::Sheet(options, wanted) => {
                let reader = SheetReader::open(root, path, options, wanted, cursor.line)?;
                OpenFile::Sheet(Box::new(SheetFile { place, reader }))
            }
            Format::PluginFile(_) => {
                let input = Input::new(Box::new(root.open(path)?), Some(0), memory, cancellation);
                OpenFile::Whole(Box::new(WholeFile { place, input }))
            }
            Format::Avro(decoder) => {
                let mut input = Input::new(Box::new(root.open(path)?), Some(0), memory, cancellation);
                let container = read_avro_part(&mut input, AvroContainer::read_header)?;
                decoder.follow_aliases(&container);
                input.skip_to(cursor.offset, root, path)?;
                let block_memory = context.memory.open_reservation();
                OpenFile::Avro(Box::new(AvroFile { place, input, container, block: None, block_memory }))
            }
            _ => {
                // A guess could change as a log grows, and the offsets with it.
                let guesses_legacy = matches!(format, Format::Csv(..)) && !files.settings.is_tail;
                let text = root.open_text(path, files.settings.encoding.as_deref(), guesses_legacy)?;
                let mut input = Input::new(text.reader, text.stored_at, memory, cancellation);
                if files.settings.is_tail {
                    input.start_log(due.hole, root, path)?;
                }
                let mut file = TextFile::detect(place, input, format, files.settings.is_tail, due.is_complete)?;
                file.input.skip_to(cursor.offset, root, path)?;
                OpenFile::Text(Box::new(file))
            }
        })
    }

    pub(super) fn get_cursor(&self) -> Cursor {
        match self {
            OpenFile::Text(file) => file.place.cursor,
            OpenFile::Avro(file) => file.place.cursor,
            OpenFile::Parquet(file) => file.place.cursor,
            OpenFile::Sheet(file) => file.place.cursor,
            OpenFile::Whole(file) => file.place.cursor,
        }
    }

    /// Reads until the file ends or the chunk is full.
    pub(super) fn read_rows(&mut self, format: &mut Format, chunk: &mut ChunkBuilder) -> Result<Outcome> {
        while !chunk.is_full() {
            let end = match (&mut *self, &mut *format) {
                (OpenFile::Text(file), format) => file.read_next(format, chunk)?,
                (OpenFile::Avro(file), Format::Avro(decoder)) => file.read_next(decoder, chunk)?,
                (OpenFile::Parquet(file), _) => file.read_next(chunk)?,
                (OpenFile::Sheet(file), _) => file.read_next(chunk)?,
                (OpenFile::Whole(file), Format::PluginFile(decoder)) => Some(file.read_all(decoder, chunk)?),
                (OpenFile::Avro(_) | OpenFile::Whole(_), _) => {
                    return Err(Error::internal("the format of an open file has changed"));
                }
            };
            if let Some(outcome) = end {
                return Ok(outcome);
            }
        }
        Ok(Outcome::ChunkFull)
    }
}

impl Place {
    /// The origin of the record at the cursor. `unit` is `line` or `row`.
    fn describe(&self, unit: &str) -> String {
        format!("file \"{}\", {unit} {}", self.path, self.cursor.line + 1)
    }

    fn decode(&self, decoder: &mut Decoder, record: &[u8], origin: &str, chunk: &mut ChunkBuilder) {
        let line = (self.cursor.line + 1).to_string();
        decoder.decode(record, origin, &[Some(self.path.as_str()), Some(line.as_str())], chunk);
    }

    fn push_row<'a>(
        &self,
        values: impl Iterator<Item = Option<&'a str>>,
        unit: &str,
        raw: &[u8],
        chunk: &mut ChunkBuilder,
    ) {
        values.for_each(|value| chunk.push_value(value));
        chunk.push_value(Some(&self.path));
        chunk.push_value(Some(&(self.cursor.line + 1).to_string()));
        chunk.end_message(&self.describe(unit), raw);
    }
}

impl TextFile {
    fn detect(place: Place, mut input: Input, format: &Format, is_log: bool, is_complete: bool) -> Result<TextFile> {
        let sample_bytes = if is_log { LOG_SAMPLE_BYTES } else { SAMPLE_BYTES };
        input.fill_to(sample_bytes)?;
        let window = input.get_window();
        let is_whole = !is_log && input.has_ended() && window.len() <= sample_bytes;
        let mut sample = &window[..window.len().min(sample_bytes)];
        if !is_whole && let Some(end) = memrchr(b'\n', sample) {
            sample = &sample[..=end];
        }
        let has_line = memchr(b'\n', sample).is_some();
        let line_break = if !has_line && !is_log && memchr(b'\r', sample).is_some() { b'\r' } else { b'\n' };
        let csv = match format {
            // The header of a log may be incomplete.
            Format::Csv(options, wanted) if has_line || is_complete || window.len() > sample_bytes => {
                Some(CsvReader::detect(sample, is_whole, &place.path, options, wanted)?)
            }
            _ => None,
        };
        let has_json_lines = matches!(format, Format::Json(..)) && (is_log || has_json_lines(sample));
        Ok(TextFile { place, input, is_complete, line_break, has_json_lines, csv, document: None })
    }

    /// Reads one record or more input. Returns the outcome at the end of the file.
    fn read_next(&mut self, format: &mut Format, chunk: &mut ChunkBuilder) -> Result<Option<Outcome>> {
        let is_empty = self.input.get_window().is_empty();
        let is_last = self.input.has_ended() && self.is_complete;
        let has_read = match format {
            _ if is_empty => false,
            Format::Json(decoder, rows) => self.read_json(decoder, rows.as_ref(), is_last, chunk),
            Format::Pattern(decoder) => self.read_line(is_last, |place, line| {
                place.decode(decoder, line, &place.describe("line"), chunk);
                Ok(())
            })?,
            Format::PluginLines(decoder) => self.read_line(is_last, |place, line| {
                let number = (place.cursor.line + 1).to_string();
                decoder.decode(line, &place.describe("line"), &[Some(&place.path), Some(&number)], chunk).map(drop)
            })?,
            _ => self.read_csv(is_last, chunk)?,
        };
        if has_read {
            return Ok(None);
        }
        if !self.input.has_ended() {
            let read = if self.input.is_full() { self.reject_long_record(chunk) } else { self.input.fill() };
            return match read {
                Err(error) if !self.is_complete && is_cut_character(&error) => Ok(Some(Outcome::EndedInRecord)),
                read => read.map(|()| None),
            };
        }
        if self.place.cursor.is_in_array {
            return Err(refuse_file("the file ends inside a JSON array"));
        }
        Ok(Some(if is_empty { Outcome::Ended } else { Outcome::EndedInRecord }))
    }

    fn consume(&mut self, length: usize) {
        let lines = memchr_iter(self.line_break, &self.input.get_window()[..length]).count();
        self.consume_lines(length, lines as u64);
    }

    fn consume_lines(&mut self, length: usize, lines: u64) {
        self.input.consume(length);
        let cursor = &mut self.place.cursor;
        (cursor.offset, cursor.line, cursor.taken) = (self.input.get_offset(), cursor.line + lines, 0);
    }

    /// Rejects the first line of a record that does not fit, as after a quote that is never closed.
    fn reject_long_record(&mut self, chunk: &mut ChunkBuilder) -> Result<()> {
        let error = refuse_file(&format!("a record is longer than {} MB", MESSAGE_BYTES_MAX >> 20));
        if self.csv.is_none() && !self.has_json_lines && self.input.get_window().starts_with(b"{") {
            return Err(error.hint("Write the rows as JSON Lines, or as one array that is the whole file."));
        }
        let excerpt = &self.input.get_window()[..EXCERPT_BYTES];
        let excerpt = &excerpt[..memchr(self.line_break, excerpt).unwrap_or(EXCERPT_BYTES)];
        chunk.reject(&self.place.describe("line"), excerpt, error);
        loop {
            let window = self.input.get_window();
            let (end, length) = (memchr(self.line_break, window), window.len());
            self.consume(end.map_or(length, |end| end + 1));
            if end.is_some() || self.input.has_ended() {
                return Ok(());
            }
            self.input.fill()?;
        }
    }

    fn read_line(&mut self, is_last: bool, decode: impl FnOnce(&Place, &[u8]) -> Result<()>) -> Result<bool> {
        let window = self.input.get_window();
        let end = memchr(self.line_break, window).map(|end| end + 1);
        let Some(length) = end.or(is_last.then_some(window.len())) else { return Ok(false) };
        let line = trim_line_end(&window[..length]);
        if !line.trim_ascii().is_empty() {
            decode(&self.place, line)?;
        }
        self.consume(length);
        Ok(true)
    }

    fn read_csv(&mut self, is_last: bool, chunk: &mut ChunkBuilder) -> Result<bool> {
        let (Some(csv), window) = (&mut self.csv, self.input.get_window()) else { return Ok(false) };
        let Some((length, lines, record)) = csv.read_record(window, self.place.cursor.line + 1, is_last)? else {
            return Ok(false);
        };
        let raw = trim_line_end(&window[..length]);
        match record {
            CsvRecord::Skipped => {}
            CsvRecord::Row => self.place.push_row(csv.list_values(), "line", raw, chunk),
            CsvRecord::Invalid(error) => chunk.reject(&self.place.describe("line"), raw, error),
        }
        self.consume_lines(length, lines);
        Ok(true)
    }

    fn read_json(
        &mut self,
        decoder: &mut Decoder,
        rows: Option<&RowsPath>,
        is_last: bool,
        chunk: &mut ChunkBuilder,
    ) -> bool {
        let (window, cursor) = (self.input.get_window(), self.place.cursor);
        if let Some((ranges, length)) = &self.document {
            match ranges.get(cursor.taken as usize) {
                Some(range) => {
                    let origin = format!("{}, element {}", self.describe_value(), cursor.taken + 1);
                    self.place.decode(decoder, &window[range.clone()], &origin, chunk);
                    self.place.cursor.taken += 1;
                }
                None => {
                    self.consume(*length);
                    self.document = None;
                }
            }
            return true;
        }
        let piece = match self.has_json_lines {
            true => split_line(window, is_last),
            false => split_document(window, cursor.is_in_array, rows.is_none(), is_last),
        };
        match piece {
            None => return false,
            Some(Piece::Gap(length)) => self.consume(length),
            Some(Piece::ArrayStart | Piece::ArrayEnd) => {
                self.place.cursor.is_in_array = !cursor.is_in_array;
                self.consume(1);
            }
            Some(Piece::Value(length)) => {
                let value = &window[..length];
                match rows.map(|rows| rows.locate_rows(value)) {
                    None => self.place.decode(decoder, value, &self.describe_value(), chunk),
                    Some(Err(error)) => chunk.reject(&self.describe_value(), value, error),
                    Some(Ok(ranges)) => {
                        self.document = Some((ranges, length));
                        return true;
                    }
                }
                self.consume(length);
            }
        }
        true
    }

    /// Many values may share a line.
    fn describe_value(&self) -> String {
        let line = self.place.describe("line");
        if self.has_json_lines { line } else { format!("{line}, byte {}", self.place.cursor.offset + 1) }
    }
}

impl AvroFile {
    fn read_next(&mut self, decoder: &mut Decoder, chunk: &mut ChunkBuilder) -> Result<Option<Outcome>> {
        let Some((block, decoded)) = &mut self.block else {
            self.input.fill_to(1)?;
            if self.input.get_window().is_empty() && self.input.has_ended() {
                return Ok(Some(Outcome::Ended));
            }
            let block = read_avro_part(&mut self.input, |data| self.container.read_block(data))?;
            self.block_memory.resize(block.count_bytes())?;
            self.block = Some((block, 0));
            return Ok(None);
        };
        let mut json = String::new();
        if !self.container.read_record(block, &mut json)? {
            (self.place.cursor.offset, self.place.cursor.taken) = (self.input.get_offset(), 0);
            self.block = None;
            return Ok(None);
        }
        *decoded += 1;
        if *decoded > self.place.cursor.taken {
            self.place.decode(decoder, json.as_bytes(), &self.place.describe("row"), chunk);
            self.place.cursor.taken += 1;
            self.place.cursor.line += 1;
        }
        Ok(None)
    }
}

/// Consumes the header or a block.
fn read_avro_part<T>(input: &mut Input, read: impl Fn(&[u8]) -> Result<Option<(T, usize)>>) -> Result<T> {
    loop {
        if let Some((part, length)) = read(input.get_window())? {
            input.consume(length);
            return Ok(part);
        }
        if input.has_ended() || input.is_full() {
            return Err(refuse_file("the Avro file is truncated, or has a block that is too large"));
        }
        input.fill()?;
    }
}

impl ParquetFile {
    fn read_next(&mut self, chunk: &mut ChunkBuilder) -> Result<Option<Outcome>> {
        let place = &mut self.place;
        let has_read = self.reader.read_rows(&mut |values, error| {
            let raw = serde_json::to_vec(values).unwrap_or_default();
            match error {
                None => place.push_row(values.iter().copied(), "row", &raw, chunk),
                Some(error) => chunk.reject(&place.describe("row"), &raw, error),
            }
            place.cursor.line += 1;
        })?;
        Ok((!has_read).then_some(Outcome::Ended))
    }
}

impl SheetFile {
    fn read_next(&mut self, chunk: &mut ChunkBuilder) -> Result<Option<Outcome>> {
        let Some((number, record)) = self.reader.read_row()? else { return Ok(Some(Outcome::Ended)) };
        let cells = self.reader.write_cells();
        self.place.cursor.line = number - 1;
        match record {
            CsvRecord::Skipped => {}
            CsvRecord::Row => self.place.push_row(self.reader.list_values(), "row", cells.as_bytes(), chunk),
            CsvRecord::Invalid(error) => chunk.reject(&self.place.describe("row"), cells.as_bytes(), error),
        }
        self.place.cursor.line = number;
        Ok(None)
    }
}

impl WholeFile {
    /// All rows are in one chunk, so that no position depends on what the function returns.
    fn read_all(&mut self, decoder: &mut PluginDecoder, chunk: &mut ChunkBuilder) -> Result<Outcome> {
        while !self.input.has_ended() {
            if self.input.get_window().len() > PLUGIN_FILE_BYTES_MAX {
                let message =
                    format!("the file is larger than the {} MiB that a function can take", PLUGIN_FILE_BYTES_MAX >> 20);
                return Err(
                    refuse_file(&message).hint("Write smaller files, or give the format the option split = 'lines'.")
                );
            }
            self.input.fill()?;
        }
        let path = self.place.path.as_str();
        decoder.add_rows(self.input.get_window(), &format!("file \"{path}\""), &[Some(path), Some("1")], chunk)?;
        Ok(Outcome::Ended)
    }
}

/// A writer with a buffer stops at any byte.
fn is_cut_character(error: &Error) -> bool {
    error.message().starts_with("the file ends within a character")
}

/// Ctrl-Z ends a DOS file.
fn trim_line_end(line: &[u8]) -> &[u8] {
    &line[..line.iter().rposition(|byte| !matches!(byte, b'\r' | b'\n' | 0x1a)).map_or(0, |at| at + 1)]
}

fn refuse_file(message: &str) -> Error {
    Error::new(SqlState::BAD_COPY_FILE_FORMAT, message)
}
