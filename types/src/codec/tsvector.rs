//! `tsvector`: the sorted lexemes of a document, each with its positions.
//!
//! A stored value is a sequence of entries. An entry is two byte strings, each after its length: the lexeme, and the
//! differences between its [`Position`]s. All numbers are LEB128. Equal values have equal bytes.

use std::collections::BTreeMap;

use super::INCORRECT_BINARY;
use super::scalar::{text_of, write_int};
use crate::error::{Error, Result, SqlState};

/// The most bytes of a lexeme.
pub const LEXEME_BYTES_MAX: usize = 2046;
/// PostgreSQL's greatest position. Greater ones become this, except in a value with Han characters.
pub const POSITION_MAX: u32 = 16383;
/// PostgreSQL's limit on the positions of a lexeme, with the same exception.
pub const POSITIONS_MAX: usize = 256;
/// PostgreSQL's limit on a value, counting the bytes of the lexemes and two for each position.
const BYTES_MAX: usize = (1 << 20) - 1;
/// The same limit for a value with Han characters.
const HAN_BYTES_MAX: usize = (8 << 20) - 1;
/// The letters of the weights 0 to 3.
pub const WEIGHTS: [char; 4] = ['D', 'C', 'B', 'A'];

/// Whether a character is a Han ideograph.
pub fn is_han(c: char) -> bool {
    matches!(c, '\u{3005}' | '\u{3007}' | '\u{3400}'..='\u{4dbf}' | '\u{4e00}'..='\u{9fff}' | '\u{f900}'..='\u{faff}')
        || ('\u{20000}'..='\u{323af}').contains(&c)
}

/// The weight that a letter of either case names.
pub fn parse_weight(letter: char) -> Option<u8> {
    WEIGHTS.iter().position(|known| known.eq_ignore_ascii_case(&letter)).map(|weight| weight as u8)
}

/// A word's number in its document, from 1, and its weight. It sorts by number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position(u32);

impl Position {
    pub fn new(number: u32, weight: u8) -> Position {
        Position((number.min(u32::MAX >> 2) << 2) | u32::from(weight & 3))
    }

    pub fn number(self) -> u32 {
        self.0 >> 2
    }

    /// An index into [`WEIGHTS`].
    pub fn weight(self) -> u8 {
        (self.0 & 3) as u8
    }

    fn cap(self) -> Position {
        Position::new(self.number().min(POSITION_MAX), self.weight())
    }
}

/// One lexeme of a stored value.
#[derive(Clone, Copy, Debug)]
pub struct Entry<'a> {
    /// UTF-8.
    pub lexeme: &'a [u8],
    positions: &'a [u8],
}

impl<'a> Entry<'a> {
    pub fn has_positions(self) -> bool {
        !self.positions.is_empty()
    }

    /// In ascending order.
    pub fn positions(self) -> impl Iterator<Item = Position> + 'a {
        let (mut rest, mut last) = (self.positions, 0_u32);
        std::iter::from_fn(move || {
            last = last.wrapping_add(read_varint(&mut rest)?);
            Some(Position(last))
        })
    }
}

/// The entries of a stored value, in the byte order of their lexemes.
pub fn entries(mut value: &[u8]) -> impl Iterator<Item = Entry<'_>> {
    std::iter::from_fn(move || Some(Entry { lexeme: read_bytes(&mut value)?, positions: read_bytes(&mut value)? }))
}

fn read_varint(rest: &mut &[u8]) -> Option<u32> {
    let mut value = 0;
    for shift in [0, 7, 14, 21, 28] {
        let byte = *rest.split_off_first()?;
        value |= u32::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

fn read_bytes<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = read_varint(rest)? as usize;
    rest.split_off(..length)
}

fn write_varint(out: &mut Vec<u8>, mut value: u32) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Collects lexemes in any order, and makes a stored value of them.
#[derive(Debug, Default)]
pub struct Builder {
    lexemes: BTreeMap<Vec<u8>, Vec<Position>>,
    bytes: usize,
}

impl Builder {
    /// Adds a lexeme, or more positions to it.
    ///
    /// # Errors
    /// 54000 if the lexeme or the value is too long.
    pub fn add(&mut self, lexeme: &[u8], positions: impl IntoIterator<Item = Position>) -> Result<()> {
        if lexeme.len() > LEXEME_BYTES_MAX {
            let text = format!("word is too long ({} bytes, max {LEXEME_BYTES_MAX} bytes)", lexeme.len());
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text));
        }
        match self.lexemes.get_mut(lexeme) {
            Some(known) => {
                let before = known.len();
                known.extend(positions);
                self.bytes += 2 * (known.len() - before);
            }
            None => {
                let positions = Vec::from_iter(positions);
                self.bytes += lexeme.len() + 2 * positions.len();
                self.lexemes.insert(lexeme.to_vec(), positions);
            }
        }
        check_size(self.bytes, HAN_BYTES_MAX)
    }

    /// Appends the value to `out`. Unless it has Han characters, a lexeme keeps its first `positions_max` positions.
    ///
    /// # Errors
    /// 54000 if the value is too long.
    pub fn finish(self, positions_max: usize, out: &mut Vec<u8>) -> Result<()> {
        let has_han = |lexeme: &Vec<u8>| !lexeme.is_ascii() && String::from_utf8_lossy(lexeme).chars().any(is_han);
        let is_capped = !self.lexemes.keys().any(has_han);
        let (mut bytes, mut encoded) = (0, Vec::new());
        for (lexeme, mut positions) in self.lexemes {
            if is_capped {
                positions.iter_mut().for_each(|p| *p = p.cap());
            }
            // Of equal numbers the greatest weight stays.
            positions.sort_unstable_by_key(|p| (p.number(), std::cmp::Reverse(p.weight())));
            positions.dedup_by_key(|p| p.number());
            if is_capped {
                positions.truncate(positions_max);
            }
            bytes += lexeme.len() + 2 * positions.len();
            encoded.clear();
            let mut last = 0;
            for position in positions {
                write_varint(&mut encoded, position.0 - last);
                last = position.0;
            }
            for part in [&lexeme, &encoded] {
                write_varint(out, part.len() as u32);
                out.extend_from_slice(part);
            }
        }
        check_size(bytes, if is_capped { BYTES_MAX } else { HAN_BYTES_MAX })
    }
}

fn check_size(bytes: usize, most: usize) -> Result<()> {
    if bytes <= most {
        return Ok(());
    }
    let text = format!("string is too long for tsvector ({bytes} bytes, max {most} bytes)");
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text))
}

/// Reads the text of a `tsvector` or a `tsquery`.
pub(super) struct Scanner<'a> {
    text: &'a str,
    pub(super) rest: &'a str,
    type_name: &'static str,
}

impl<'a> Scanner<'a> {
    pub(super) fn new(text: &'a str, type_name: &'static str) -> Scanner<'a> {
        Scanner { text, rest: text, type_name }
    }

    /// 42601 with the whole text.
    pub(super) fn error(&self, what: &str) -> Error {
        Error::new(SqlState::SYNTAX_ERROR, format!("{what} in {}: \"{}\"", self.type_name, self.text))
    }

    pub(super) fn peek(&self) -> Option<char> {
        self.rest.chars().next()
    }

    /// Consumes the next character if `f` makes something of it.
    pub(super) fn take<T>(&mut self, f: impl FnOnce(char) -> Option<T>) -> Option<T> {
        let next = self.peek()?;
        let found = f(next)?;
        self.rest = &self.rest[next.len_utf8()..];
        Some(found)
    }

    pub(super) fn accept(&mut self, wanted: char) -> bool {
        self.take(|c| (c == wanted).then_some(())).is_some()
    }

    /// Skips white space, and returns whether anything follows it.
    pub(super) fn skip_spaces(&mut self) -> bool {
        self.rest = self.rest.trim_start();
        !self.rest.is_empty()
    }

    /// Reads digits; a number that is too large saturates.
    pub(super) fn read_number(&mut self) -> Option<u32> {
        let mut number = self.take(|c| c.to_digit(10))?;
        while let Some(digit) = self.take(|c| c.to_digit(10)) {
            number = number.saturating_mul(10).saturating_add(digit);
        }
        Some(number)
    }

    /// Reads a quoted lexeme, or one that ends before a space or one of `delimiters`.
    pub(super) fn read_lexeme(&mut self, delimiters: &str) -> Result<String> {
        let is_quoted = self.accept('\'');
        let mut lexeme = String::new();
        loop {
            let ends = |c: char| c.is_whitespace() || delimiters.contains(c);
            if !is_quoted && !lexeme.is_empty() && self.peek().is_none_or(ends) {
                return Ok(lexeme);
            }
            match self.take(Some).ok_or_else(|| self.error("syntax error"))? {
                '\\' => lexeme.push(self.take(Some).ok_or_else(|| {
                    Error::new(SqlState::SYNTAX_ERROR, format!("there is no escaped character: \"{}\"", self.text))
                })?),
                '\'' if is_quoted && !self.accept('\'') => {
                    return if lexeme.is_empty() { Err(self.error("syntax error")) } else { Ok(lexeme) };
                }
                c => lexeme.push(c),
            }
        }
    }

    /// Reads a list such as `1,3A`.
    fn read_positions(&mut self) -> Result<Vec<Position>> {
        let mut positions = Vec::new();
        loop {
            let number = self.read_number().ok_or_else(|| self.error("syntax error"))?;
            if number == 0 {
                return Err(self.error("wrong position info"));
            }
            let weight = self.take(|c| if c == '*' { Some(3) } else { parse_weight(c) });
            positions.push(Position::new(number, weight.unwrap_or(0)));
            if self.peek().is_none_or(char::is_whitespace) {
                return Ok(positions);
            }
            if !self.accept(',') {
                return Err(self.error("syntax error"));
            }
        }
    }
}

/// Appends the value that a text such as `fat:2,4A 'the cat'` stands for.
///
/// # Errors
/// 42601, 54000.
pub fn parse_text(text: &str, out: &mut Vec<u8>) -> Result<()> {
    let (mut scanner, mut builder) = (Scanner::new(text, "tsvector"), Builder::default());
    while scanner.skip_spaces() {
        let lexeme = scanner.read_lexeme(":")?;
        let positions = if scanner.accept(':') { scanner.read_positions()? } else { Vec::new() };
        builder.add(lexeme.as_bytes(), positions)?;
    }
    builder.finish(POSITIONS_MAX, out)
}

pub(super) fn write_quoted(lexeme: &[u8], out: &mut Vec<u8>) {
    out.push(b'\'');
    for byte in lexeme {
        if matches!(byte, b'\'' | b'\\') {
            out.push(*byte);
        }
        out.push(*byte);
    }
    out.push(b'\'');
}

/// Appends the text of a stored value.
pub fn write_text(value: &[u8], out: &mut Vec<u8>) {
    for (n, entry) in entries(value).enumerate() {
        if n > 0 {
            out.push(b' ');
        }
        write_quoted(entry.lexeme, out);
        for (n, position) in entry.positions().enumerate() {
            out.push(if n == 0 { b':' } else { b',' });
            write_int(out, position.number().into());
            if position.weight() > 0 {
                out.push(WEIGHTS[usize::from(position.weight())] as u8);
            }
        }
    }
}

pub(super) fn invalid_binary() -> Error {
    Error::new(SqlState::INVALID_BINARY_REPRESENTATION, INCORRECT_BINARY)
}

pub(super) fn read_array<const N: usize>(rest: &mut &[u8]) -> Result<[u8; N]> {
    let (first, after) = rest.split_first_chunk::<N>().ok_or_else(invalid_binary)?;
    *rest = after;
    Ok(*first)
}

/// Reads a lexeme that ends with a zero byte.
pub(super) fn read_terminated<'a>(rest: &mut &'a [u8]) -> Result<&'a str> {
    let bytes = *rest;
    let end = memchr::memchr(0, bytes).filter(|end| (1..=LEXEME_BYTES_MAX).contains(end)).ok_or_else(invalid_binary)?;
    *rest = &bytes[end + 1..];
    text_of(&bytes[..end])
}

/// Appends the value that PostgreSQL's binary format stands for.
///
/// # Errors
/// 22P03, 22021, 54000.
pub fn parse_binary(mut bytes: &[u8], out: &mut Vec<u8>) -> Result<()> {
    let mut builder = Builder::default();
    for _ in 0..u32::from_be_bytes(read_array(&mut bytes)?) {
        let lexeme = read_terminated(&mut bytes)?;
        let mut positions = Vec::new();
        for _ in 0..u16::from_be_bytes(read_array(&mut bytes)?) {
            let packed = u16::from_be_bytes(read_array(&mut bytes)?);
            let number = Some(u32::from(packed) & POSITION_MAX).filter(|n| *n > 0).ok_or_else(invalid_binary)?;
            positions.push(Position::new(number, (packed >> 14) as u8));
        }
        builder.add(lexeme.as_bytes(), positions)?;
    }
    if bytes.is_empty() { builder.finish(POSITIONS_MAX, out) } else { Err(invalid_binary()) }
}

/// Appends a stored value in PostgreSQL's binary format. It cannot hold more than PostgreSQL does, so the limits on
/// positions apply even to a value with Han characters.
pub fn write_binary(value: &[u8], out: &mut Vec<u8>) {
    out.extend((entries(value).count() as u32).to_be_bytes());
    for entry in entries(value) {
        out.extend_from_slice(entry.lexeme);
        out.push(0);
        let mut positions = entry.positions().take(POSITIONS_MAX).map(Position::cap).collect::<Vec<_>>();
        positions.dedup_by_key(|p| p.number());
        out.extend((positions.len() as u16).to_be_bytes());
        for position in positions {
            out.extend(((u16::from(position.weight()) << 14) | position.number() as u16).to_be_bytes());
        }
    }
}
