//! Finds the rows in JSON text: JSON Lines, a sequence of documents, or the elements of arrays. It validates nothing.

use std::ops::Range;

use memchr::memchr;
use sightline_formats::{JsonPath, quote_special_numbers};
use sightline_types::codec::scalar::text_of;
use sightline_types::error::{Error, Result, SqlState};

/// The lines from which the layout is detected.
const SAMPLE_LINES: usize = 100;

/// The start of some text.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Piece {
    /// Space or punctuation of this length.
    Gap(usize),
    ArrayStart,
    ArrayEnd,
    Value(usize),
}

/// The option `rows`.
pub(super) struct RowsPath {
    text: String,
    /// Selects the arrays of rows.
    arrays: JsonPath,
    elements: JsonPath,
}

/// Whether a file has one value in each line, so that a broken value ends with its line.
pub(super) fn has_json_lines(sample: &[u8]) -> bool {
    let lines = sample.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end).filter(|line| !line.is_empty());
    let is_value = |line: &[u8]| matches!(line, [b'{', .., b'}'] | [b'[', .., b']']);
    // The elements of an array may have a line each.
    let (start, first_line) = (sample.trim_ascii_start(), lines.clone().next().unwrap_or_default());
    let spans_lines = start.starts_with(b"{") && find_value_end(start, false).is_some_and(|end| end > first_line.len());
    let is_document = spans_lines || matches!(first_line, [.., b'{' | b'[']) || starts_list(start);
    !is_document
        && lines.take(SAMPLE_LINES).any(|line| is_value(line) && find_value_end(line, true) == Some(line.len()))
}

/// Whether text starts with an array of rows, rather than with a row that is an array of values.
fn starts_list(data: &[u8]) -> bool {
    let rest = data.strip_prefix(b"[").map(<[u8]>::trim_ascii_start);
    rest.is_some_and(|rest| matches!(rest.first(), None | Some(b'{' | b'[' | b']')))
}

/// Splits JSON Lines. Returns none if more input is needed.
pub(super) fn split_line(data: &[u8], is_last: bool) -> Option<Piece> {
    if let Some(gap) = find_gap(data, false) {
        return Some(gap);
    }
    let line = data[..memchr(b'\n', data).or(is_last.then_some(data.len()))?].trim_ascii_end();
    let line = line.strip_suffix(b"\x1a").unwrap_or(line);
    // Two writers may have appended to one line.
    let first = find_value_end(line, true).filter(|end| line[*end..].trim_ascii_start().starts_with(b"{"));
    Some(Piece::Value(first.filter(|_| line.starts_with(b"{")).unwrap_or(line.len())))
}

/// Splits documents, and with `splits_lists` the arrays among them. Returns none if more input is needed.
pub(super) fn split_document(data: &[u8], is_in_array: bool, splits_lists: bool, is_last: bool) -> Option<Piece> {
    match data.first()? {
        _ if let Some(gap) = find_gap(data, is_in_array) => Some(gap),
        b']' if is_in_array => Some(Piece::ArrayEnd),
        b'[' if !is_last && data[1..].trim_ascii_start().is_empty() => None,
        b'[' if !is_in_array && splits_lists && starts_list(data) => Some(Piece::ArrayStart),
        b'{' | b'[' | b'"' => find_value_end(data, is_last).map(Piece::Value),
        _ => {
            let is_end = |byte: &u8| *byte == b'\n' || is_in_array && matches!(byte, b',' | b']');
            data.iter().position(is_end).or(is_last.then_some(data.len())).map(Piece::Value)
        }
    }
}

/// Ctrl-Z ends a DOS file, a record separator starts each value of a JSON text sequence, and joined files have several marks.
fn find_gap(data: &[u8], is_in_array: bool) -> Option<Piece> {
    let is_gap =
        |byte: &&u8| byte.is_ascii_whitespace() || matches!(byte, 0x1a | 0x1e) || is_in_array && **byte == b',';
    let length = if data.starts_with("\u{feff}".as_bytes()) { 3 } else { data.iter().take_while(is_gap).count() };
    (length > 0).then_some(Piece::Gap(length))
}

/// Returns the length of the object, array or string that `data` starts with. An open string ends with its line.
fn find_value_end(data: &[u8], is_last: bool) -> Option<usize> {
    let (mut depth, mut is_in_string, mut bytes) = (0_usize, false, data.iter().enumerate());
    while let Some((at, byte)) = bytes.next() {
        match (is_in_string, byte) {
            (true, b'\\') => drop(bytes.next()),
            (true, b'"' | b'\n') => is_in_string = false,
            (false, b'"') => is_in_string = true,
            (false, b'{' | b'[') => depth += 1,
            (false, b'}' | b']') => depth = depth.saturating_sub(1),
            _ => continue,
        }
        if depth == 0 && !is_in_string {
            return Some(at + 1);
        }
    }
    is_last.then_some(data.len())
}

impl RowsPath {
    pub(super) fn parse(text: &str) -> Result<RowsPath> {
        let arrays = JsonPath::parse(text.strip_suffix("[*]").unwrap_or(text))?;
        Ok(RowsPath { text: text.to_string(), arrays, elements: JsonPath::parse("$[*]")? })
    }

    /// Returns where the rows of a document are.
    pub(super) fn locate_rows(&self, document: &[u8]) -> Result<Vec<Range<usize>>> {
        let text = text_of(document)?;
        // The decoder reads these words, which are not JSON. Numbers of their length keep the rows in place.
        let is_plain = quote_special_numbers(text).len() == text.len();
        let masked = (!is_plain).then(|| text.replace("NaN", "0.0").replace("Infinity", "0.000000"));
        let text = masked.as_deref().unwrap_or(text);
        let (matches, mut rows) = (self.arrays.select(text)?, Vec::new());
        if matches.is_empty() && !self.arrays.has_wildcard() {
            let message = format!("the JSON document has nothing at \"{}\"", self.text);
            return Err(Error::new(SqlState::BAD_COPY_FILE_FORMAT, message).hint("Check the option rows."));
        }
        for value in matches.into_iter().filter(|value| *value != "null") {
            for row in if value.starts_with('[') { self.elements.select(value)? } else { vec![value] } {
                let start = row.as_ptr().addr() - text.as_ptr().addr();
                rows.push(start..start + row.len());
            }
        }
        Ok(rows)
    }
}
