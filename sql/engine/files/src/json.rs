//! Reads JSON files as rows: an array of objects, a sequence of objects (JSON Lines), or one array of cells on each line.
//!
//! Values are found by their brackets while the file streams, and then checked as PostgreSQL's `json` is. Nested values stay
//! JSON, in a `jsonb` column.

use std::collections::HashMap;
use std::io::Read;

use sightline_context::answer::Notice;
use sightline_formats::quote_special_numbers;
use sightline_functions::json;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::function_error::from_function;

use crate::detect::{FileColumn, Layout, Origin, detect_table, infer_columns, make_unique};
use crate::evidence::Evidence;
use crate::row::{Kind, Row, Visitor};
use crate::source::Options;

/// A value longer than this is refused: it has to be in memory whole.
const VALUE_BYTES_MAX: usize = 64 << 20;
/// Bytes read at a time.
const BLOCK_BYTES: usize = 64 << 10;
/// The column of values that are no objects.
const SCALARS: &str = "json";

/// The values of a file, one after another.
struct Values<R> {
    inner: R,
    name: String,
    buffer: Vec<u8>,
    start: usize,
    /// The whole file is one list.
    list: Option<bool>,
    /// In a list: a value came, and a comma has to.
    behind: bool,
    ended: bool,
    /// The current list has no value yet.
    opened: bool,
    count: u64,
    /// Bytes of a value.
    most: usize,
}

impl<R: Read> Values<R> {
    fn new(inner: R, name: &str, shape: &Shape, most: usize) -> Values<R> {
        let (name, most) = (name.to_string(), most.min(VALUE_BYTES_MAX));
        let list = matches!(shape, Shape::Arrays).then_some(false);
        Values {
            inner,
            name,
            buffer: Vec::new(),
            start: 0,
            list,
            behind: false,
            ended: false,
            opened: false,
            count: 0,
            most,
        }
    }

    /// Visits the text and the number of each value. Unless the input is `complete`, the last value may be cut and is ignored.
    fn visit(&mut self, complete: bool, mut visit: impl FnMut(&str, u64) -> Result<bool>) -> Result<()> {
        loop {
            let (from, to) = match self.find() {
                Err(_) if !complete && self.ended => return Ok(()),
                Ok(Some((_, to))) if !complete && self.ended && to == self.buffer.len() => return Ok(()),
                Ok(Some(span)) => span,
                other => return other.map(drop),
            };
            let at = |e: Error| {
                if e.get_context().is_some_and(|place| place.starts_with("file ")) { e } else { self.at(e, self.count) }
            };
            let text = std::str::from_utf8(&self.buffer[from..to]).map_err(|_| {
                let message = "invalid byte sequence for encoding \"UTF8\"";
                at(Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, message).hint(crate::encoding::HINT))
            })?;
            if !visit(&quote_special_numbers(text), self.count).map_err(at)? {
                return Ok(());
            }
        }
    }

    /// Where the next value lies in the buffer; none at the end.
    fn find(&mut self) -> Result<Option<(usize, usize)>> {
        loop {
            let Some(byte) = self.peek()? else {
                return if self.list == Some(true) { Err(self.broken("the list is not closed")) } else { Ok(None) };
            };
            match (byte, self.list) {
                // Ctrl-Z ends a DOS file, and the record separator starts each value of a JSON text sequence.
                (b' ' | b'\t' | b'\r' | b'\n' | 0x1a | 0x1e, _) => self.start += 1,
                (b'[', None) => {
                    (self.list, self.opened, self.behind) = (Some(true), true, false);
                    self.start += 1;
                }
                (b',', Some(true)) if self.behind => {
                    self.behind = false;
                    self.start += 1;
                }
                (b']', Some(true)) if self.behind || self.opened => {
                    // Another list may follow, as when the pages of an API are appended to one file.
                    self.list = None;
                    self.start += 1;
                }
                (b']', Some(true)) => return Err(self.broken("a comma follows the last value of the list")),
                (b'/' | b'#', _) => return Err(self.broken("there is a comment, which JSON does not allow")),
                (_, None) if self.opened || self.count > 0 => return Err(self.broken("something follows the list")),
                (_, Some(true)) if self.behind => return Err(self.broken("a comma is missing")),
                _ => {
                    self.list.get_or_insert(false);
                    let end = self.end()?;
                    let from = std::mem::replace(&mut self.start, end);
                    (self.behind, self.opened) = (true, false);
                    self.count += 1;
                    return Ok(Some((from, end)));
                }
            }
        }
    }

    fn peek(&mut self) -> Result<Option<u8>> {
        if self.start == self.buffer.len() && !self.more()? {
            return Ok(None);
        }
        Ok(self.buffer.get(self.start).copied())
    }

    /// Reads on; false at the end.
    fn more(&mut self) -> Result<bool> {
        if self.ended {
            return Ok(false);
        }
        if self.start > 0 {
            self.buffer.drain(..self.start);
            self.start = 0;
        }
        if self.buffer.len() > self.most {
            let text = format!("a value of JSON is longer than {} MB", self.most >> 20);
            return Err(self.placed(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text)));
        }
        let before = self.buffer.len();
        self.buffer.resize(before + BLOCK_BYTES, 0);
        let read = self.inner.read(&mut self.buffer[before..]);
        self.buffer.truncate(before + *read.as_ref().unwrap_or(&0));
        self.ended = read.map_err(crate::chunks::cannot_read)? == 0;
        Ok(!self.ended)
    }

    /// Where the value that begins at `start` ends.
    fn end(&mut self) -> Result<usize> {
        let (mut depth, mut inside, mut escaped) = (0_usize, false, false);
        let mut at = 0;
        loop {
            let Some(byte) = self.buffer.get(self.start + at).copied() else {
                if self.more()? {
                    continue;
                }
                // A number may end with the file; what is open is for the check of the value to tell.
                return Ok(self.start + at);
            };
            at += 1;
            if inside {
                match byte {
                    _ if escaped => escaped = false,
                    b'\\' => escaped = true,
                    b'"' => inside = false,
                    _ => {}
                }
                if !inside && depth == 0 {
                    return Ok(self.start + at);
                }
                continue;
            }
            match byte {
                b'"' => inside = true,
                b'{' | b'[' => depth += 1,
                b'}' | b']' if depth > 1 => depth -= 1,
                b'}' | b']' if depth == 1 => return Ok(self.start + at),
                b'}' | b']' | b',' | b' ' | b'\t' | b'\r' | b'\n' if depth == 0 => {
                    // A scalar ends before it; what begins with one is wrong and is taken alone.
                    return Ok(self.start + (at - 1).max(1));
                }
                _ => {}
            }
        }
    }

    fn broken(&self, what: &str) -> Error {
        let error = Error::new(SqlState::INVALID_TEXT_REPRESENTATION, "invalid input syntax for type json");
        self.placed(error.detail(format!("In file \"{}\" {what}.", self.name)))
    }

    /// Adds to an error about what follows the values found where it is.
    fn placed(&self, e: Error) -> Error {
        self.at(e, self.count + 1)
    }

    fn at(&self, e: Error, value: u64) -> Error {
        e.context(format!("file \"{}\", value {value}", self.name))
    }
}

/// What the rows of a file are.
#[derive(Debug)]
pub(crate) enum Shape {
    /// With the key of each field.
    Objects {
        keys: Vec<String>,
        ignore_others: bool,
    },
    Arrays,
}

/// Sets a cell to a JSON value. With `raw`, a string keeps its quotes.
fn set_cell(row: &mut Row, field: usize, value: &str, raw: bool) -> Result<()> {
    match value.as_bytes().first() {
        Some(b'n') => row.set(field, "", Kind::Null),
        Some(b'{' | b'[') => row.set(field, value, Kind::Json),
        _ if raw => row.set(field, value, Kind::Json),
        Some(b'"') => {
            row.set(field, &json::bare(value).map_err(|e| from_function(&e))?.unwrap_or_default(), Kind::JsonString);
        }
        Some(b't' | b'f') => row.set(field, value, Kind::Plain),
        _ => row.set(field, value, Kind::Number),
    }
    Ok(())
}

/// Fills a row from an object. `locate` returns the field of a key and whether it is raw JSON, or `None` to ignore the key.
fn read_object(text: &str, row: &mut Row, mut locate: impl FnMut(&str) -> Result<Option<(usize, bool)>>) -> Result<()> {
    let Some(members) = json::members(text).map_err(|e| from_function(&e))? else {
        sightline_types::json::check(text).map_err(|e| from_function(&e))?;
        return match locate(SCALARS)? {
            Some((field, raw)) => set_cell(row, field, text, raw),
            None => Ok(()),
        };
    };
    for (key, value) in members {
        if let Some((field, raw)) = locate(&key)? {
            set_cell(row, field, value, raw)?;
        }
    }
    Ok(())
}

fn read_array(text: &str, row: &mut Row, raw: &[usize]) -> Result<()> {
    let items = json::items(text).map_err(|e| from_function(&e))?;
    let items = items
        .ok_or_else(|| Error::new(SqlState::BAD_COPY_FILE_FORMAT, "expected a JSON array, as in the first line"))?;
    items.into_iter().enumerate().try_for_each(|(field, item)| set_cell(row, field, item, raw.contains(&field)))
}

/// Whether the file starts with an array of cells, and continues after it.
fn has_array_rows(sample: &[u8]) -> bool {
    let mut values = Values::new(sample, "", &Shape::Arrays, usize::MAX);
    let first = sample.trim_ascii_start().strip_prefix(b"[").map(<[u8]>::trim_ascii_start);
    first.is_some_and(|first| !first.starts_with(b"{") && !first.starts_with(b"]"))
        && (0..2).all(|_| matches!(values.find(), Ok(Some((from, _))) if values.buffer[from] == b'['))
}

/// Detects the columns from the beginning of a file. There are none in a file without values. If the columns are `declared`,
/// the sample only shows how their values are written.
pub(crate) fn detect(
    sample: &[u8],
    whole: bool,
    name: &str,
    options: &Options,
    declared: bool,
    warnings: &mut Vec<Notice>,
) -> Result<(Shape, (Layout, Vec<FileColumn>))> {
    let (label, mut row) = (format!("file \"{name}\""), Row::default());
    if has_array_rows(sample) {
        let mut read_sample = |visit: Visitor<'_>| {
            let read = Values::new(sample, name, &Shape::Arrays, usize::MAX).visit(whole, |text, number| {
                row.reset(number);
                read_array(text, &mut row, &[])?;
                visit(&mut row)
            });
            read.map(|()| whole)
        };
        return Ok((Shape::Arrays, detect_table(&mut read_sample, Origin::JsonArrays, options, &label, warnings)?));
    }
    let (mut keys, mut columns) = (Vec::<String>::new(), Vec::<Evidence>::new());
    let mut fields: HashMap<String, usize> = HashMap::new();
    let shape = Shape::Objects { keys: Vec::new(), ignore_others: false };
    let read = Values::new(sample, name, &shape, usize::MAX).visit(whole, |text, number| {
        row.reset(number);
        let scalar = !text.starts_with('{');
        read_object(text, &mut row, |key| {
            let field = fields.get(key).copied().unwrap_or_else(|| {
                fields.insert(key.to_string(), keys.len());
                keys.push(key.to_string());
                columns.push(Evidence::default());
                keys.len() - 1
            });
            Ok(Some((field, scalar)))
        })?;
        for (column, cell) in columns.iter_mut().zip(row.cells()).filter(|(_, cell)| !options.is_null_text(*cell)) {
            column.add(cell, number);
        }
        Ok(true)
    });
    if !declared {
        read?;
    }
    if keys.is_empty() && !whole && !declared {
        let message = format!("the first value of {label} is longer than the {} bytes looked at", sample.len());
        return Err(Error::new(SqlState::BAD_COPY_FILE_FORMAT, message).hint(COLUMNS_HINT));
    }
    let columns = infer_columns(make_unique(&keys, &label, warnings), columns, options.locale);
    Ok((Shape::Objects { keys, ignore_others: false }, (Layout::PLAIN, columns)))
}

const COLUMNS_HINT: &str =
    "Name the columns, as in columns => 'id bigint, name text', or let more be looked at by sample_bytes.";

/// Reads rows until `visit` declines. The fields in `raw` stay JSON.
pub(crate) fn read_rows(
    input: impl Read,
    shape: &Shape,
    name: &str,
    raw: &[usize],
    value_max: usize,
    visit: Visitor<'_>,
) -> Result<()> {
    let (mut values, mut row) = (Values::new(input, name, shape, value_max), Row::default());
    let Shape::Objects { keys, ignore_others } = shape else {
        return values.visit(true, |text, number| {
            row.reset(number);
            read_array(text, &mut row, raw)?;
            visit(&mut row)
        });
    };
    let fields: HashMap<&str, (usize, bool)> =
        keys.iter().enumerate().map(|(field, key)| (key.as_str(), (field, raw.contains(&field)))).collect();
    values.visit(true, |text, number| {
        row.reset(number);
        read_object(text, &mut row, |key| match fields.get(key) {
            None if !ignore_others => {
                let message = format!("member \"{key}\" is not among the columns that the beginning of the file has");
                Err(Error::new(SqlState::BAD_COPY_FILE_FORMAT, message).hint(COLUMNS_HINT))
            }
            found => Ok(found.copied()),
        })?;
        visit(&mut row)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn detect_types(text: &str) -> Result<Vec<(String, String)>> {
        let (_, (_, columns)) = detect(text.as_bytes(), true, "f", &Options::default(), false, &mut Vec::new())?;
        Ok(columns.into_iter().map(|column| (column.name, column.ty.to_string())).collect())
    }

    fn read(text: &str, keys: &[&str]) -> Result<Vec<String>> {
        let shape = Shape::Objects { keys: keys.iter().map(ToString::to_string).collect(), ignore_others: false };
        let mut rows = Vec::new();
        read_rows(text.as_bytes(), &shape, "f", &[], usize::MAX, &mut |row| {
            rows.push(row.cells().map(|cell| cell.text).collect::<Vec<_>>().join("|"));
            Ok(true)
        })?;
        Ok(rows)
    }

    #[test]
    fn lists_and_lines_are_rows() {
        let list = r#"[{"a": 1, "b": "x, \"y\""}, {"b": null, "a": 2.5, "c": {"d": [1]}}]"#;
        let lines = "{\"a\": 1, \"b\": \"x, \\\"y\\\"\"}\n{\"b\": null, \"a\": 2.5, \"c\": {\"d\": [1]}}\n";
        for text in [list, lines] {
            let columns = detect_types(text).unwrap();
            assert_eq!(columns.iter().map(|c| c.1.as_str()).collect::<Vec<_>>(), ["double precision", "text", "jsonb"]);
            assert_eq!(read(text, &["a", "b", "c"]).unwrap(), ["1|x, \"y\"", "2.5||{\"d\": [1]}"]);
        }
    }

    #[test]
    fn types_of_members() {
        for (values, ty) in [
            ("1 2", "bigint"),
            ("1 null", "bigint"),
            ("true false", "boolean"),
            ("\"1\" \"2\"", "text"),
            ("\"2024-01-01\" \"2024-01-02\"", "date"),
            ("1 \"x\"", "text"),
            ("[] 1", "jsonb"),
            ("null null", "text"),
        ] {
            let text = values.split(' ').map(|v| format!("{{\"x\": {v}}}")).collect::<Vec<_>>().join("\n");
            assert_eq!(detect_types(&text).unwrap(), [("x".to_string(), ty.to_string())], "{values}");
        }
        assert_eq!(detect_types("[1, [2]]").unwrap(), [("json".to_string(), "jsonb".to_string())]);
    }

    #[test]
    fn malformed_input_is_rejected() {
        for text in
            ["[{\"a\": 1}", "[{\"a\": 1} {\"a\": 2}]", "{\"a\": }", "{\"a\": 1", "[{\"a\": 1}] x", "}", "{\"a\": 1}]"]
        {
            assert_eq!(read(text, &["a"]).unwrap_err().code(), SqlState::INVALID_TEXT_REPRESENTATION, "{text}");
        }
        assert_eq!(read("{\"b\": 1}", &["a"]).unwrap_err().code(), SqlState::BAD_COPY_FILE_FORMAT);
    }
}
