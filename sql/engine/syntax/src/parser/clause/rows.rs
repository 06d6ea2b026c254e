//! Rows of plain values behind VALUES, read by hand.
//!
//! Applications send hundreds of rows in one VALUES list. sqlparser takes a microsecond for each value, most of it for what
//! a value could have been. So a statement is parsed with its first row only, which settles everything else about it, and of all rows it
//! is noted here where their values stand: numbers, strings, NULL, TRUE, FALSE, DEFAULT and parameters. Anything else among
//! them, and any mistake, leaves the whole text to sqlparser. A test holds both trees side by side.

use std::borrow::Cow;
use std::sync::Arc;

use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{self, Expr, Ident, Parens, UnaryOperator, ValueWithSpan};
use sqlparser::tokenizer::{Location, Span};

use crate::parser::split::{is_word, quoted_end};

/// Fewer rows in a shorter text are not worth the second look.
const TEXT_MIN: usize = 256;

/// Rows of plain values, all of one width.
#[derive(Clone, Debug)]
pub struct Rows {
    text: Arc<str>,
    width: usize,
    cells: Vec<Cell>,
    between: u64,
}

/// A plain value.
#[derive(Clone, Debug, PartialEq)]
pub enum Plain<'a> {
    Null,
    Boolean(bool),
    /// Digits with a point among them, and a minus before them.
    Number(&'a str),
    Text(Cow<'a, str>),
    /// The word DEFAULT.
    Default,
    /// Its number, from 0.
    Parameter(usize),
}

/// Where a value stands; a string without its quotes.
#[derive(Clone, Copy, Debug)]
struct Cell {
    start: u32,
    end: u32,
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Null,
    True,
    False,
    Number,
    Text,
    /// With quotes in it, which are written twice.
    Quoted,
    Default,
    Parameter,
}

impl Rows {
    /// How many there are.
    pub fn count(&self) -> usize {
        self.cells.len() / self.width
    }

    /// How many values each has.
    pub fn width(&self) -> usize {
        self.width
    }

    /// Whether there is a `$1` in them.
    pub fn have_parameters(&self) -> bool {
        self.cells.iter().any(|cell| cell.kind == Kind::Parameter)
    }

    /// The values of a column in some of the rows.
    pub fn column(&self, number: usize, rows: std::ops::Range<usize>) -> impl Iterator<Item = Plain<'_>> + Clone {
        let cells = self.cells.get(rows.start * self.width..rows.end * self.width).unwrap_or_default();
        cells.iter().skip(number).step_by(self.width).map(move |cell| self.value(*cell))
    }

    /// Equal if the same stands between the values.
    pub(crate) fn between(&self) -> u64 {
        self.between
    }

    fn value(&self, cell: Cell) -> Plain<'_> {
        let text = &self.text[cell.start as usize..cell.end as usize];
        match cell.kind {
            Kind::Null => Plain::Null,
            Kind::True => Plain::Boolean(true),
            Kind::False => Plain::Boolean(false),
            Kind::Number => Plain::Number(text),
            Kind::Text => Plain::Text(text.into()),
            Kind::Quoted => Plain::Text(text.replace("''", "'").into()),
            Kind::Default => Plain::Default,
            // It was read as a number when it was found.
            Kind::Parameter => Plain::Parameter(text[1..].parse::<usize>().unwrap_or(1) - 1),
        }
    }

    /// The trees that sqlparser makes of them, places included.
    pub(crate) fn trees(&self) -> Vec<Parens<Vec<Expr>>> {
        let mut places = Places { text: self.text.as_bytes(), seen: 0, place: Location { line: 1, column: 1 } };
        let row = |cells: &[Cell]| Parens {
            opening_token: AttachedToken::empty(),
            content: cells.iter().map(|cell| self.tree(*cell, &mut places)).collect(),
            closing_token: AttachedToken::empty(),
        };
        self.cells.chunks(self.width).map(row).collect()
    }

    fn tree(&self, cell: Cell, places: &mut Places<'_>) -> Expr {
        let (start, end) = (cell.start as usize, cell.end as usize);
        let mut of = |value: ast::Value, start, end| {
            Expr::Value(ValueWithSpan { value, span: Span { start: places.at(start), end: places.at(end) } })
        };
        match self.value(cell) {
            Plain::Null => of(ast::Value::Null, start, end),
            Plain::Boolean(value) => of(ast::Value::Boolean(value), start, end),
            Plain::Text(text) => of(ast::Value::SingleQuotedString(text.into_owned()), start - 1, end + 1),
            Plain::Parameter(_) => of(ast::Value::Placeholder(self.text[start..end].to_string()), start, end),
            Plain::Number(number) => match number.strip_prefix('-') {
                Some(digits) => {
                    let expr = Box::new(of(ast::Value::Number(digits.to_string(), false), start + 1, end));
                    Expr::UnaryOp { op: UnaryOperator::Minus, expr }
                }
                None => of(ast::Value::Number(number.to_string(), false), start, end),
            },
            Plain::Default => {
                let span = Span { start: places.at(start), end: places.at(end) };
                Expr::Identifier(Ident { value: self.text[start..end].to_string(), quote_style: None, span })
            }
        }
    }
}

/// Counts lines and characters for the places of values.
struct Places<'a> {
    text: &'a [u8],
    /// Up to where `place` counts.
    seen: usize,
    place: Location,
}

impl Places<'_> {
    /// The line and column of a byte that is not before the last one asked for.
    fn at(&mut self, at: usize) -> Location {
        for byte in &self.text[self.seen..at] {
            match byte {
                b'\n' => self.place = Location { line: self.place.line + 1, column: 1 },
                // What goes on with a character is none of its own.
                0x80..=0xbf => {}
                _ => self.place.column += 1,
            }
        }
        self.seen = at;
        self.place
    }
}

/// The rows in a text, before it is theirs.
pub(crate) struct Found {
    /// Behind the word VALUES.
    pub(crate) start: usize,
    /// Behind the first row, …
    pub(crate) first_end: usize,
    /// … and behind the last one.
    pub(crate) end: usize,
    width: usize,
    cells: Vec<Cell>,
    between: u64,
}

impl Found {
    /// Whether a statement that does not come again is worth to be read by hand.
    pub(crate) fn is_long(&self, text: &str) -> bool {
        text.len() >= TEXT_MIN && self.cells.len() > self.width
    }

    pub(crate) fn rows(self, text: Arc<str>) -> Rows {
        Rows { text, width: self.width, cells: self.cells, between: self.between }
    }

    /// The statement with its first row only: blanks of the same extent stand in place of the others, so that places stay right.
    pub(crate) fn with_one_row(&self, text: &str) -> String {
        let tail = text[self.end..].trim_end();
        let mut short = text[..self.first_end].to_string();
        if !tail.is_empty() {
            short.extend(filler(&text[self.first_end..self.end]));
            short.push_str(tail);
        }
        short
    }
}

/// The rows of a statement, if it is an INSERT and all its values are plain.
pub(crate) fn find(text: &str) -> Option<Found> {
    let bytes = text.as_bytes();
    let inserts = bytes.get(..6).is_some_and(|word| word.eq_ignore_ascii_case(b"INSERT"));
    // Places are kept in four bytes.
    if !inserts || u32::try_from(bytes.len()).is_err() {
        return None;
    }
    let start = first_row(bytes)?;
    // FNV-1a.
    let mut reader = Reader { bytes, at: start, cells: Vec::new(), taken: start, between: 0xcbf2_9ce4_8422_2325 };
    reader.row()?;
    let (width, first_end) = (reader.cells.len(), reader.at);
    let rows = (bytes.len() - first_end) / (first_end - start).max(1);
    reader.cells.reserve(rows * width);
    let mut end = first_end;
    while reader.next_is(b',') {
        let before = reader.cells.len();
        reader.row()?;
        if reader.cells.len() - before != width {
            return None;
        }
        end = reader.at;
    }
    reader.leave(end);
    let Reader { cells, between, .. } = reader;
    Some(Found { start, first_end, end, width, cells, between })
}

/// Blanks of the same extent, as a comment if they can be one: that is a single token.
fn filler(text: &str) -> Vec<char> {
    let mut blanks = text.chars().map(|c| if c == '\n' { '\n' } else { ' ' }).collect::<Vec<_>>();
    if let [a @ ' ', b @ ' ', .., y @ ' ', z @ ' '] = blanks.as_mut_slice() {
        (*a, *b, *y, *z) = ('/', '*', '*', '/');
    }
    blanks
}

/// Where the first row begins: behind the word VALUES that stands in no quotes, parentheses or comment.
fn first_row(bytes: &[u8]) -> Option<usize> {
    let mut at = 0;
    while at < bytes.len() {
        match bytes[at] {
            b'"' => at = quoted_end(bytes, at, false)?,
            b'(' => at += bytes[at..].iter().position(|b| *b == b')')? + 1,
            // Strings and comments are not expected here.
            b'\'' | b'$' | b'/' | b'-' | b')' | b'\\' => return None,
            b if is_word(b) => {
                let word = bytes[at..].iter().take_while(|b| is_word(**b)).count();
                if bytes[at..at + word].eq_ignore_ascii_case(b"VALUES") {
                    return Some(at + word);
                }
                at += word;
            }
            _ => at += 1,
        }
    }
    None
}

/// Reads rows.
struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
    cells: Vec<Cell>,
    /// Up to where `between` counts.
    taken: usize,
    /// A hash of all that is no constant.
    between: u64,
}

impl Reader<'_> {
    fn peek(&self) -> u8 {
        self.bytes.get(self.at).copied().unwrap_or_default()
    }

    fn skip_blanks(&mut self) {
        while matches!(self.peek(), b' ' | b'\t' | b'\n') {
            self.at += 1;
        }
    }

    /// Takes the byte if it comes next, blanks aside.
    fn next_is(&mut self, byte: u8) -> bool {
        self.skip_blanks();
        let found = self.peek() == byte;
        self.at += usize::from(found);
        found
    }

    /// Hashes what was not taken yet before a byte.
    fn leave(&mut self, at: usize) {
        for byte in &self.bytes[self.taken..at] {
            self.between = (self.between ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
        self.taken = at;
    }

    fn row(&mut self) -> Option<()> {
        if !self.next_is(b'(') {
            return None;
        }
        loop {
            self.value()?;
            if self.next_is(b')') {
                return Some(());
            }
            if !self.next_is(b',') {
                return None;
            }
        }
    }

    fn value(&mut self) -> Option<()> {
        self.skip_blanks();
        let start = self.at;
        let kind = match self.peek() {
            b'\'' => {
                self.at = quoted_end(self.bytes, start, false)?;
                let inside = &self.bytes[start + 1..self.at - 1];
                if inside.contains(&b'\'') { Kind::Quoted } else { Kind::Text }
            }
            b'0'..=b'9' => self.number()?,
            b'-' => {
                self.at += 1;
                self.number()?
            }
            b'$' => {
                self.at += 1;
                self.digits()?;
                let number = std::str::from_utf8(&self.bytes[start + 1..self.at]).ok()?;
                number.parse::<u16>().ok().filter(|n| *n > 0)?;
                Kind::Parameter
            }
            _ => {
                let word = self.bytes[start..].iter().take_while(|b| is_word(**b)).count();
                self.at += word;
                let word = &self.bytes[start..self.at];
                match word.len() {
                    4 if word.eq_ignore_ascii_case(b"NULL") => Kind::Null,
                    4 if word.eq_ignore_ascii_case(b"TRUE") => Kind::True,
                    5 if word.eq_ignore_ascii_case(b"FALSE") => Kind::False,
                    7 if word.eq_ignore_ascii_case(b"DEFAULT") => Kind::Default,
                    _ => return None,
                }
            }
        };
        if !matches!(kind, Kind::Default | Kind::Parameter) {
            self.leave(start);
            self.taken = self.at;
        }
        let quote = usize::from(matches!(kind, Kind::Text | Kind::Quoted));
        // The text is shorter than 4 GiB.
        self.cells.push(Cell { start: (start + quote) as u32, end: (self.at - quote) as u32, kind });
        Some(())
    }

    /// A number in plain digits; others have forms that sqlparser knows better.
    fn number(&mut self) -> Option<Kind> {
        self.digits()?;
        if self.peek() == b'.' {
            self.at += 1;
            self.digits()?;
        }
        (!is_word(self.peek()) && self.peek() != b'.').then_some(Kind::Number)
    }

    fn digits(&mut self) -> Option<()> {
        let digits = self.bytes[self.at..].iter().take_while(|b| b.is_ascii_digit()).count();
        self.at += digits;
        (digits > 0).then_some(())
    }
}
