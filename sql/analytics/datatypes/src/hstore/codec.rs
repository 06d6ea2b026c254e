//! The text and binary formats of `hstore`, and its order.

use sightline_types::codec::scalar::text_of;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::hstore::{read_pairs, take_string, write_pairs};
use sightline_types::extension::{Codec, ExtensionType};
use sightline_types::json::value::Value;

use super::refuse_null_key;
use crate::refuse_binary;

pub(super) const CODEC: Codec = Codec {
    ty: ExtensionType::Hstore,
    parse: |text, _, out| parse_hstore(text, out),
    format: |stored, _, out| format_hstore(stored, out),
    receive: receive_hstore,
    send: |stored, out| out.extend_from_slice(stored),
    key: Some(write_key),
    modifier: None,
};

type OwnedPair = (String, Option<String>);

pub(super) fn parse_hstore(text: &str, out: &mut Vec<u8>) -> Result<()> {
    // JSON exports and the HTTP API write an object, and must be able to read it back.
    let pairs = match parse_json_object(text) {
        Some(pairs) => pairs,
        None => Scanner { text, rest: text }.read_pairs()?,
    };
    write_pairs(pairs.iter().map(|(key, value)| (key.as_str(), value.as_deref())), out);
    Ok(())
}

fn parse_json_object(text: &str) -> Option<Vec<OwnedPair>> {
    let Value::Object(members) = text.starts_with('{').then(|| Value::parse(text).ok())?? else { return None };
    let convert = |value| match value {
        Value::Null => None,
        Value::Text(text) => Some(text),
        other => Some(other.shown()),
    };
    Some(members.into_iter().map(|(key, value)| (key, convert(value))).collect())
}

struct Scanner<'a> {
    text: &'a str,
    rest: &'a str,
}

impl Scanner<'_> {
    fn read_pairs(mut self) -> Result<Vec<OwnedPair>> {
        let mut pairs = Vec::new();
        while self.skip_spaces() {
            if self.rest.starts_with('=') {
                return Err(self.refuse_next());
            }
            let key = self.read_string('=')?;
            self.skip_spaces();
            self.expect_char('=')?;
            self.expect_char('>')?;
            self.skip_spaces();
            let (is_quoted, value) = (self.rest.starts_with('"'), self.read_string(',')?);
            pairs.push((key, Some(value).filter(|value| is_quoted || !value.eq_ignore_ascii_case("null"))));
            if self.skip_spaces() {
                self.expect_char(',')?;
            }
        }
        Ok(pairs)
    }

    /// Without quotes, a string has at least one character, and ends before a space or `delimiter`.
    fn read_string(&mut self, delimiter: char) -> Result<String> {
        let (is_quoted, mut string) = (self.skip_char('"'), String::new());
        loop {
            let is_complete = match is_quoted {
                true => self.skip_char('"'),
                false => {
                    !string.is_empty()
                        && self.rest.chars().next().is_none_or(|c| c == delimiter || c.is_ascii_whitespace())
                }
            };
            if is_complete {
                return Ok(string);
            }
            self.skip_char('\\');
            let next = self.rest.chars().next().ok_or_else(|| self.refuse_next())?;
            self.skip_char(next);
            string.push(next);
        }
    }

    /// Returns whether anything follows them.
    fn skip_spaces(&mut self) -> bool {
        self.rest = self.rest.trim_ascii_start();
        !self.rest.is_empty()
    }

    fn skip_char(&mut self, wanted: char) -> bool {
        self.rest.strip_prefix(wanted).map(|rest| self.rest = rest).is_some()
    }

    fn expect_char(&mut self, wanted: char) -> Result<()> {
        if self.skip_char(wanted) { Ok(()) } else { Err(self.refuse_next()) }
    }

    /// PostgreSQL 15 reports XX000, which a load here would not treat as a bad row.
    fn refuse_next(&self) -> Error {
        let detail = match self.rest.chars().next() {
            Some(next) => format!("Unexpected \"{next}\" at position {}.", self.text.len() - self.rest.len()),
            None => "The text ends too early.".to_string(),
        };
        let message = format!("invalid input syntax for type hstore: \"{}\"", self.text);
        Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message).detail(detail)
    }
}

fn format_hstore(stored: &[u8], out: &mut Vec<u8>) {
    for (n, (key, value)) in read_pairs(stored).enumerate() {
        out.extend_from_slice(if n > 0 { b", " } else { b"" });
        write_quoted(key, out);
        out.extend_from_slice(b"=>");
        match value {
            Some(value) => write_quoted(value, out),
            None => out.extend_from_slice(b"NULL"),
        }
    }
}

fn write_quoted(text: &str, out: &mut Vec<u8>) {
    out.push(b'"');
    for byte in text.bytes() {
        out.extend(matches!(byte, b'"' | b'\\').then_some(b'\\'));
        out.push(byte);
    }
    out.push(b'"');
}

fn receive_hstore(data: &[u8], out: &mut Vec<u8>) -> Result<()> {
    let (count, mut rest) = data.split_first_chunk().ok_or_else(refuse_binary)?;
    let mut take_text = || take_string(&mut rest).ok_or_else(refuse_binary)?.map(text_of).transpose();
    let mut pairs = Vec::new();
    for _ in 0..u32::from_be_bytes(*count) {
        pairs.push((take_text()?.ok_or_else(refuse_null_key)?, take_text()?));
    }
    if !rest.is_empty() {
        return Err(refuse_binary());
    }
    write_pairs(pairs, out);
    Ok(())
}

/// PostgreSQL compares all strings joined together, then the number of pairs, then where each string ends.
pub(super) fn write_key(stored: &[u8], out: &mut Vec<u8>) {
    let list_strings = || read_pairs(stored).flat_map(|(key, value)| [Some(key), value]);
    list_strings().flatten().for_each(|text| out.extend_from_slice(text.as_bytes()));
    out.push(0);
    out.extend(stored.iter().take(4));
    for text in list_strings() {
        out.extend((text.map_or(0, str::len) as u32).to_be_bytes());
        out.push(text.is_none().into());
    }
}
