//! Splits CSV text into rows, and detects its dialect.
//!
//! This is not COPY's parser, because these files were not written for COPY: a quote is special only at the start of a field,
//! `\.` is a value, and each line may end in its own way.

use std::io::Read;

use memchr::{memchr, memchr_iter, memchr2, memchr3};
use sightline_types::codec::scalar::text_of;
use sightline_types::error::{Error, Result, SqlState};

use crate::bytes::BlankRuns;
use crate::call::Call;
use crate::evidence::is_typed;
use crate::row::{Kind, Row, Visitor, abbreviate};

const BLOCK_BYTES: usize = 256 << 10;
/// The rows from which the dialect is detected.
const DIALECT_ROWS: usize = 500;
/// DOS programs end a text file with Ctrl-Z.
pub(crate) const END_OF_FILE: u8 = 0x1a;
/// The quote of a dialect without quoting. Valid text does not contain it.
pub(crate) const NO_QUOTE: u8 = 0;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Dialect {
    pub(crate) delimiter: u8,
    /// Any run of blanks is one delimiter, which [`BlankRuns`] turns into a tab.
    pub(crate) blanks: bool,
    pub(crate) quote: u8,
    escape: u8,
    /// Spaces around unquoted fields are padding.
    pub(crate) padded: bool,
    pub(crate) skip_lines: u64,
}

/// Reads rows until `visit` declines. Unless the input is `complete`, an unfinished last row is ignored.
pub(crate) fn read_rows(
    input: impl Read,
    dialect: &Dialect,
    name: &str,
    complete: bool,
    line_max: usize,
    visit: Visitor<'_>,
) -> Result<()> {
    let mut input: Box<dyn Read> = if dialect.blanks { Box::new(BlankRuns::new(input)) } else { Box::new(input) };
    let (mut buffer, mut start, mut ended) = (Vec::new(), 0, false);
    let (mut row, mut text, mut line, mut first) = (Row::default(), Vec::new(), 1, true);
    loop {
        let rest = &buffer[start..];
        if ended && rest.is_empty() {
            return Ok(());
        }
        row.reset(line);
        text.clear();
        let place = || format!("file \"{name}\", line {line}");
        let last = ended && (complete || first);
        let record = if line <= dialect.skip_lines {
            find_line_end(rest, memchr2(b'\n', b'\r', rest), last).map(|(_, next)| (next, 1))
        } else {
            match dialect.split(rest, last, &mut text, &mut row.spans) {
                Err(_) if ended && !complete => return Ok(()),
                record => record.map_err(|e| e.context(format!("{}: \"{}\"", place(), first_line(rest))))?,
            }
        };
        let Some((length, lines)) = record else {
            if ended {
                return Ok(());
            }
            if rest.len() > line_max {
                let message = format!("a line of COPY data is longer than {} MB", line_max >> 20);
                let hint = "A line may use a sixteenth of the statement's memory limit, and at most 256 MB.";
                return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint(hint).context(place()));
            }
            buffer.drain(..std::mem::take(&mut start));
            // Doubling keeps the repeated scans of a long row linear.
            let wanted = buffer.len().min(line_max - buffer.len()).max(BLOCK_BYTES);
            let read =
                input.by_ref().take(wanted as u64).read_to_end(&mut buffer).map_err(crate::chunks::cannot_read)?;
            ended = read < wanted;
            while ended && buffer.last() == Some(&END_OF_FILE) {
                buffer.pop();
            }
            continue;
        };
        if line > dialect.skip_lines {
            match text_of(&text) {
                Ok(text) => row.text.push_str(text),
                Err(_) if last && !complete => return Ok(()),
                Err(e) => return Err(e.hint(crate::encoding::HINT).context(place())),
            }
            if dialect.padded {
                trim_padding(&mut row);
            }
            first = false;
            if !visit(&mut row)? {
                return Ok(());
            }
        }
        start += length;
        line += lines;
    }
}

fn first_line(data: &[u8]) -> String {
    let end = memchr2(b'\n', b'\r', data).unwrap_or(data.len()).min(200);
    abbreviate(&String::from_utf8_lossy(&data[..end]))
}

pub(crate) fn trim_padding(row: &mut Row) {
    for (start, end, _) in row.spans.iter_mut().filter(|span| span.2 == Kind::Plain) {
        *end = *start + row.text[*start..*end].trim_end_matches(' ').len();
        *start = *end - row.text[*start..*end].trim_start_matches(' ').len();
    }
}

/// Given the position of a line break, returns the end of the line and the start of the next, or `None` if more input is needed.
pub(crate) fn find_line_end(data: &[u8], at: Option<usize>, last: bool) -> Option<(usize, usize)> {
    let Some(at) = at else { return last.then_some((data.len(), data.len())) };
    match (data[at], data.get(at + 1)) {
        (b'\r', Some(b'\n')) => Some((at, at + 2)),
        (b'\r', None) if !last => None,
        _ => Some((at, at + 1)),
    }
}

impl Dialect {
    /// For rows from the middle of a file.
    pub(crate) fn without_skip(&self) -> Dialect {
        Dialect { skip_lines: 0, ..self.clone() }
    }

    /// Splits the first record of `data`. Returns its length and its number of lines, or `None` if more input is needed.
    pub(crate) fn split(
        &self,
        data: &[u8],
        last: bool,
        text: &mut Vec<u8>,
        spans: &mut Vec<(usize, usize, Kind)>,
    ) -> Result<Option<(usize, u64)>> {
        let special = memchr3(b'\n', b'\r', self.quote, data);
        if special.is_none_or(|at| data[at] != self.quote) {
            let Some((end, next)) = find_line_end(data, special, last) else { return Ok(None) };
            text.extend_from_slice(&data[..end]);
            let mut start = 0;
            for at in memchr_iter(self.delimiter, &data[..end]).chain([end]) {
                spans.push((start, at, Kind::Plain));
                start = at + 1;
            }
            return Ok(Some((next, 1)));
        }
        let (mut at, mut lines) = (0, 1);
        loop {
            let start = text.len();
            let Some((length, kind)) = self.read_field(&data[at..], last, text)? else { return Ok(None) };
            spans.push((start, text.len(), kind));
            if kind == Kind::Quoted {
                lines += memchr_iter(b'\n', &text[start..]).count() as u64;
            }
            // Keeps the halves of a broken character in neighbouring fields apart.
            text.push(self.delimiter);
            at += length;
            if data.get(at) != Some(&self.delimiter) {
                return Ok(find_line_end(data, (at < data.len()).then_some(at), last).map(|(_, next)| (next, lines)));
            }
            at += 1;
        }
    }

    /// Appends the value of the first field of `data`, and returns the field's length.
    fn read_field(&self, data: &[u8], last: bool, text: &mut Vec<u8>) -> Result<Option<(usize, Kind)>> {
        let spaces = |from: usize| data[from..].iter().take_while(|b| **b == b' ' && self.delimiter != b' ').count();
        let unquoted_end = || memchr3(self.delimiter, b'\n', b'\r', data).or(last.then_some(data.len()));
        let open = spaces(0);
        if self.quote == NO_QUOTE || data.get(open) != Some(&self.quote) {
            let Some(end) = unquoted_end() else { return Ok(None) };
            text.extend_from_slice(&data[..end]);
            return Ok(Some((end, Kind::Plain)));
        }
        let (start, mut at) = (text.len(), open + 1);
        loop {
            let Some(found) = memchr2(self.quote, self.escape, &data[at..]) else {
                let error =
                    || Error::new(SqlState::BAD_COPY_FILE_FORMAT, "unterminated CSV quoted field").hint(QUOTE_HINT);
                return if last { Err(error()) } else { Ok(None) };
            };
            text.extend_from_slice(&data[at..at + found]);
            let byte = data[at + found];
            at += found + 1;
            match data.get(at) {
                None if !last => return Ok(None),
                Some(&next) if byte == self.escape && (next == self.quote || next == self.escape) => {
                    text.push(next);
                    at += 1;
                }
                _ if byte == self.quote => break,
                _ => text.push(byte),
            }
        }
        let end = at + spaces(at);
        match data.get(end) {
            None => return Ok(last.then_some((end, Kind::Quoted))),
            Some(&next) if next == self.delimiter || matches!(next, b'\n' | b'\r') => {
                return Ok(Some((end, Kind::Quoted)));
            }
            Some(_) => {}
        }
        // The quotes are part of the value, as in `"Big" monitor`, provided that they hide no field or line boundary.
        let Some(end) = unquoted_end() else { return Ok(None) };
        if end < at || data[at - 2] == b'\\' {
            let message = "unexpected text after the closing quote of a CSV field";
            return Err(Error::new(SqlState::BAD_COPY_FILE_FORMAT, message).hint(QUOTE_HINT));
        }
        text.truncate(start);
        // Only in `"Monitor 27" black"` and `"say "hi" twice"`, not in `"A" and "B"`, do the outer quotes enclose the value.
        let odd = memchr_iter(self.quote, &data[..end]).count() % 2 == 1;
        let enclosed = data[end - 1] == self.quote && (odd || data[at] != b' ');
        text.extend_from_slice(if enclosed { &data[open + 1..end - 1] } else { &data[..end] });
        Ok(Some((end, Kind::Quoted)))
    }

    /// Detects what the call's options leave open. Also returns whether splitting at blanks is only a guess.
    pub(crate) fn detect(sample: &[u8], complete: bool, call: &Call) -> Result<(Dialect, bool)> {
        let quote = if call.option("quote") == Some("") { NO_QUOTE } else { call.byte("quote")?.unwrap_or(b'"') };
        let declared = find_declared_delimiter(sample);
        let mut dialect = Dialect {
            delimiter: b',',
            blanks: false,
            quote,
            escape: call.byte("escape")?.unwrap_or(quote),
            padded: false,
            skip_lines: call.count("skip", u32::MAX.into())?.unwrap_or(0).max(u64::from(declared.is_some())),
        };
        let mut guessed = false;
        match call.byte("delim")?.or(declared) {
            Some(delimiter) => dialect.delimiter = delimiter,
            None => (dialect, guessed) = dialect.choose_delimiter(sample, complete),
        }
        dialect.check(call.option("nullstr").unwrap_or_default())?;
        dialect.padded = call.option("trim_spaces").is_none() && is_padded(&dialect.head(sample, complete).0);
        Ok((dialect, guessed))
    }

    fn check(&self, null: &str) -> Result<()> {
        let message = if self.delimiter == self.quote {
            "delimiter and quote must be different"
        } else if null.as_bytes().contains(&self.delimiter) {
            "the delimiter must not appear in nullstr"
        } else if null.as_bytes().contains(&self.quote) {
            "the quote must not appear in nullstr"
        } else {
            return Ok(());
        };
        Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
    }

    /// The first rows that are not blank, and whether they ended in an error.
    fn head(&self, sample: &[u8], complete: bool) -> (Vec<Row>, bool) {
        let mut rows = Vec::new();
        let read = read_rows(sample, self, "", complete, usize::MAX, &mut |row| {
            if !row.is_blank() {
                rows.push(std::mem::take(row));
            }
            Ok(rows.len() < DIALECT_ROWS)
        });
        (rows, read.is_err())
    }

    fn choose_delimiter(self, sample: &[u8], complete: bool) -> (Dialect, bool) {
        let with = |delimiter| Dialect { delimiter, ..self.clone() };
        let mut best = (0.0, self.clone());
        for delimiter in *b",\t;|" {
            if memchr(delimiter, sample).is_some() {
                let (rows, failed) = with(delimiter).head(sample, complete);
                let score = score_rows(&rows) * if failed { 0.4 } else { 1.0 };
                if score > best.0 {
                    best = (score, with(delimiter));
                }
            }
        }
        if best.0 >= 2.0 {
            return (best.1, false);
        }
        // One column of values such as `19,99` or `14 Mar 2024` below a name.
        let (lines, _) = with(b';').head(sample, complete);
        if lines.len() > 1
            && lines.iter().all(|line| line.len() == 1)
            && !lines[0].text.contains([',', '\t', '|'])
            && lines[1..].iter().all(|line| is_typed(line.cell(0)))
        {
            let has_commas = lines.iter().any(|line| line.text.contains(','));
            return (if has_commas { with(b';') } else { self }, false);
        }
        if best.0 > 0.0 {
            return (best.1, false);
        }
        // Names and prose contain blanks too, so equal counts are not enough: there must be alignment or a typed column.
        let blanks = Dialect { blanks: true, ..with(b'\t') };
        let (rows, _) = blanks.head(sample, complete);
        let width = rows.first().map_or(0, Row::len);
        let body = &rows[usize::from(rows.len() > 1)..];
        let typed = (0..width).filter(|field| body.iter().all(|row| is_typed(row.cell(*field)))).count();
        let aligned = lines.iter().filter(|line| line.text.trim().contains("  ")).count() * 2 >= lines.len();
        if width > 1 && rows.iter().all(|row| row.len() == width) && (aligned || typed > 0) {
            return (blanks, !aligned && typed == 1);
        }
        (self, false)
    }
}

const QUOTE_HINT: &str = "A quote inside a quoted field must be doubled. Use escape => '\\' if the file escapes quotes with \
                          a backslash, or quote => '' if it does not quote fields.";

/// The delimiter in Excel's first line `sep=;`.
fn find_declared_delimiter(sample: &[u8]) -> Option<u8> {
    let line = &sample[..memchr2(b'\n', b'\r', sample)?];
    let line = line.strip_prefix(b"\"").and_then(|line| line.strip_suffix(b"\"")).unwrap_or(line);
    let (keyword, rest) = line.split_at_checked(4)?;
    let delimiter = *rest.first().filter(|byte| byte.is_ascii() && rest.iter().all(|other| other == *byte))?;
    keyword.eq_ignore_ascii_case(b"sep=").then_some(delimiter)
}

/// Whether every delimiter in the data is followed by a space.
fn is_padded(rows: &[Row]) -> bool {
    let fields = rows.iter().skip(usize::from(rows.len() > 1)).filter(|row| !row.text.starts_with('#'));
    let fields = fields.flat_map(|row| row.cells().skip(1));
    let mut fields = fields.filter(|cell| cell.kind == Kind::Plain && !cell.text.is_empty()).peekable();
    fields.peek().is_some() && fields.all(|cell| cell.text.starts_with(' '))
}

/// How well a delimiter fits: 0 if it does not, and at least 2 if all rows have the same number of fields.
fn score_rows(rows: &[Row]) -> f64 {
    let mut widths: Vec<usize> = rows.iter().map(Row::len).filter(|width| *width > 1).collect();
    widths.sort_unstable();
    let Some(usual) = widths.chunk_by(|a, b| a == b).max_by_key(|same| same.len()) else { return 0.0 };
    let share = usual.len() as f64 / rows.len() as f64;
    // Breaks ties such as `1;19,99`, where the right delimiter leaves more values intact.
    let (cells, typed) = (rows.iter().rev().take(20).flat_map(Row::cells))
        .fold((0.0, 0.0), |(cells, typed), cell| (cells + 1.0, typed + f64::from(u8::from(is_typed(cell)))));
    let bonus = typed / cells / 500.0 + usual[0].min(100) as f64 / 1e6;
    let below_title =
        usual.len() > 1 && typed > 0.0 && rows[rows.len() - usual.len()..].iter().all(|row| row.len() > 1);
    let ragged = widths.last() == Some(&rows[0].len()) && widths.len() * 2 >= rows.len();
    match share {
        0.5.. => share * 2.0 + bonus,
        _ if below_title || ragged => 0.5 + share,
        _ => 0.0,
    }
}
