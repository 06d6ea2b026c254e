//! The tokens of line protocol: `measurement[,tag=value…] field=value[,field=value…] [timestamp]`.

use std::borrow::Cow;

use memchr::{memchr, memchr2};
use sightline_types::error::{Error, Result, SqlState};

/// Characters of a token that a message quotes.
const QUOTED_CHARS_MAX: usize = 64;

/// Classes of bytes.
const COMMA_OR_SPACE: u8 = 1;
const EQUALS: u8 = 2;
const LINE_END: u8 = 4;
const BACKSLASH: u8 = 8;

static CLASSES: [u8; 256] = {
    let mut classes = [0; 256];
    classes[b',' as usize] = COMMA_OR_SPACE;
    classes[b' ' as usize] = COMMA_OR_SPACE;
    classes[b'=' as usize] = EQUALS;
    classes[b'\n' as usize] = LINE_END;
    classes[b'\r' as usize] = LINE_END;
    classes[b'\\' as usize] = BACKSLASH;
    classes
};

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Value<'a> {
    Float(f64),
    Integer(i64),
    Unsigned(u64),
    Boolean(bool),
    Text(Cow<'a, str>),
}

pub(super) fn refuse(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
}

pub(super) fn quote(token: &str) -> String {
    let end = token.char_indices().nth(QUOTED_CHARS_MAX).map_or(token.len(), |(at, _)| at);
    format!("\"{}{}\"", token[..end].replace('\0', "\u{fffd}"), if end < token.len() { "…" } else { "" })
}

pub(super) struct Scanner<'a> {
    text: &'a str,
    pub(super) at: usize,
}

impl<'a> Scanner<'a> {
    pub(super) fn new(text: &'a str) -> Scanner<'a> {
        Scanner { text, at: 0 }
    }

    #[inline]
    pub(super) fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    pub(super) fn slice_from(&self, start: usize) -> &'a str {
        &self.text[start..self.at]
    }

    #[inline]
    pub(super) fn consume(&mut self, byte: u8) -> bool {
        let is_next = self.peek() == Some(byte);
        self.at += usize::from(is_next);
        is_next
    }

    #[inline]
    pub(super) fn consume_text(&mut self, text: &str) -> bool {
        let is_next = self.text.as_bytes()[self.at..].starts_with(text.as_bytes());
        self.at += if is_next { text.len() } else { 0 };
        is_next
    }

    #[inline]
    pub(super) fn skip_blanks(&mut self) {
        while matches!(self.peek(), Some(b' ' | b'\t' | b'\r')) {
            self.at += 1;
        }
    }

    #[inline]
    pub(super) fn is_at_line_end(&self) -> bool {
        matches!(self.peek(), None | Some(b'\n'))
    }

    fn is_at_field_end(&self) -> bool {
        matches!(self.peek(), None | Some(b',' | b' ' | b'\t' | b'\r' | b'\n'))
    }

    pub(super) fn skip_to_newline(&mut self) {
        self.at = memchr(b'\n', &self.text.as_bytes()[self.at..]).map_or(self.text.len(), |length| self.at + length);
    }

    /// Moves from the start of an invalid line to its end. The newlines in a quoted string do not end it, so that the string's
    /// content is never read as points.
    pub(super) fn skip_line(&mut self) {
        let mut is_in_fields = false;
        while !self.is_at_line_end() {
            if self.consume(b'\\') {
                self.at += usize::from(matches!(self.peek(), Some(b' ' | b'=')));
            } else if is_in_fields && self.consume_text("=\"") {
                let start = self.at;
                // A quote that does not end a field is likely to open a string of a later line.
                if self.read_string().is_err() || !self.is_at_field_end() {
                    self.at = start;
                }
            } else {
                is_in_fields |= self.peek() == Some(b' ');
                self.at += 1;
            }
        }
    }

    #[inline]
    fn skip_until(&mut self, classes: u8) {
        let rest = &self.text.as_bytes()[self.at..];
        self.at += rest.iter().position(|byte| CLASSES[usize::from(*byte)] & classes != 0).unwrap_or(rest.len());
    }

    /// Reads up to an unescaped delimiter. A backslash before any other character stands for itself.
    #[inline]
    fn read_escaped(&mut self, delimiters: u8, escapable: u8) -> Cow<'a, str> {
        let mut start = self.at;
        self.skip_until(delimiters | LINE_END | BACKSLASH);
        if self.peek() != Some(b'\\') {
            return Cow::Borrowed(self.slice_from(start));
        }
        let mut token = String::new();
        while self.peek() == Some(b'\\') {
            token.push_str(self.slice_from(start));
            start = self.at;
            self.at += 1;
            if self.peek().is_some_and(|byte| CLASSES[usize::from(byte)] & escapable != 0) {
                start = self.at;
                self.at += 1;
            }
            self.skip_until(delimiters | LINE_END | BACKSLASH);
        }
        Cow::Owned(token + self.slice_from(start))
    }

    #[inline]
    pub(super) fn read_measurement(&mut self) -> Cow<'a, str> {
        self.read_escaped(COMMA_OR_SPACE, COMMA_OR_SPACE)
    }

    pub(super) fn read_key(&mut self) -> Cow<'a, str> {
        self.read_escaped(COMMA_OR_SPACE | EQUALS, COMMA_OR_SPACE | EQUALS)
    }

    #[inline]
    pub(super) fn read_tag_value(&mut self) -> Cow<'a, str> {
        self.read_escaped(COMMA_OR_SPACE, COMMA_OR_SPACE | EQUALS)
    }

    #[inline]
    pub(super) fn read_word(&mut self) -> &'a str {
        let start = self.at;
        self.skip_until(COMMA_OR_SPACE | LINE_END);
        self.slice_from(start)
    }

    /// Reads what follows an opening quote. Does not move if there is no closing one.
    fn read_string(&mut self) -> Result<Cow<'a, str>> {
        let bytes = self.text.as_bytes();
        let (mut unescaped, mut start, mut at) = (String::new(), self.at, self.at);
        loop {
            at += memchr2(b'"', b'\\', &bytes[at..]).ok_or_else(|| refuse("a string has no closing quote"))?;
            if bytes[at] == b'"' {
                let (rest, is_plain) = (&self.text[start..at], start == self.at);
                self.at = at + 1;
                return Ok(if is_plain { Cow::Borrowed(rest) } else { Cow::Owned(unescaped + rest) });
            }
            at += 1;
            if matches!(bytes.get(at), Some(b'"' | b'\\')) {
                unescaped.push_str(&self.text[start..at - 1]);
                (start, at) = (at, at + 1);
            }
        }
    }

    #[inline]
    pub(super) fn read_field_value(&mut self) -> Result<Value<'a>> {
        if self.consume(b'"') {
            return self.read_string().map(Value::Text);
        }
        let word = self.read_word();
        let value = match word.as_bytes().last() {
            Some(b'0'..=b'9' | b'.') => word.parse().ok().filter(|value: &f64| value.is_finite()).map(Value::Float),
            Some(b'i') => word[..word.len() - 1].parse().ok().map(Value::Integer),
            Some(b'u') => word[..word.len() - 1].parse().ok().map(Value::Unsigned),
            _ => match word {
                "t" | "T" | "true" | "True" | "TRUE" => Some(Value::Boolean(true)),
                "f" | "F" | "false" | "False" | "FALSE" => Some(Value::Boolean(false)),
                _ => None,
            },
        };
        value.ok_or_else(|| refuse(format!("invalid field value {}", quote(word))))
    }
}
