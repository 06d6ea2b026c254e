//! Regular expressions that find whole values in CSV, JSON, line protocol and prose.

use std::collections::BTreeSet;

use regex::bytes::{Regex, RegexBuilder};
use sightline_context::query::run_blocking;
use sightline_types::error::{Error, Result, SqlState};

const PATTERN_BYTES_MAX: usize = 64 << 20;

/// What separates a value from the text around it.
#[derive(Clone, Copy)]
pub(crate) enum Boundary {
    /// `li@example.cn` is in neither `ali@example.cn` nor `li@example.cn.test`. Chinese may touch it, since prose has
    /// no spaces.
    Ascii,
    /// No letter of any script may touch it: `王芳` is not in `王芳华`.
    Word,
}

impl Boundary {
    fn write_separator(self) -> &'static str {
        match self {
            Boundary::Ascii => r"(?-u:[^A-Za-z0-9_.@+-])",
            Boundary::Word => r"[^\w.@+·-]",
        }
    }

    /// JSON writes a tab or newline as a backslash and a letter.
    fn write_start(self) -> String {
        format!(r"(?:^|{}|\\[nrt])", self.write_separator())
    }

    fn write_end(self) -> String {
        format!(r"\.?(?:$|{})", self.write_separator())
    }
}

/// The patterns of some values, grouped by the boundary that they need.
#[derive(Default)]
pub(crate) struct Terms {
    ascii: Vec<String>,
    unicode: Vec<String>,
}

impl Terms {
    pub(crate) fn new(texts: &BTreeSet<String>, ignores_case: impl Fn(&str) -> bool) -> Terms {
        let mut terms = Terms::default();
        for text in texts.iter().filter(|text| !text.is_empty()) {
            let literal = regex::escape(text);
            let literal = if ignores_case(text) { format!("(?i-u:{literal})") } else { literal };
            if text.is_ascii() {
                terms.ascii.push(literal);
            } else {
                terms.unicode.push(literal);
                terms.ascii.push(write_escaped_string(text));
            }
        }
        terms
    }

    /// Matches a value by itself. `boundary` applies to those that are not ASCII.
    pub(crate) fn write_alone(&self, boundary: Boundary) -> Option<String> {
        self.write_groups(boundary, |value, around| format!("{}{value}{}", around.write_start(), around.write_end()))
    }

    /// Matches a value that is a whole cell of CSV, or of a JSON array.
    pub(crate) fn write_cell(&self) -> Option<String> {
        self.write_groups(Boundary::Word, |value, _| format!(r#"(?:^|[\[,\n]) ?"?{value}"?(?:$|[\],\r\n])"#))
    }

    /// Matches `"name": 42` of JSON, also inside a string, `name=42i` of line protocol and `name = '42'` of SQL.
    pub(crate) fn write_pair(&self, names: &BTreeSet<String>) -> Option<String> {
        let mut terms = Terms::new(&names.iter().filter(|name| !name.is_ascii()).cloned().collect(), |_| false);
        terms.ascii.extend(names.iter().filter(|name| name.is_ascii()).map(|name| write_name(name)));
        let name = terms.write_groups(Boundary::Word, |name, before| before.write_start() + name)?;
        let value = self.write_groups(Boundary::Word, |value, after| format!("{value}[iu]?{}", after.write_end()))?;
        Some(format!(r#"{name}\\?"?\s*[:=]\s*\\?["']?{value}"#))
    }

    fn write_groups(&self, boundary: Boundary, write: impl Fn(&str, Boundary) -> String) -> Option<String> {
        let groups = [(&self.ascii, Boundary::Ascii), (&self.unicode, boundary)].into_iter();
        write_choice(&Vec::from_iter(
            groups.filter_map(|(terms, boundary)| Some(write(&write_choice(terms)?, boundary))),
        ))
    }
}

/// As [`Terms::write_pair`], for any value. The first group captures one in quotes, and the second any other.
pub(crate) fn write_named_value(name: &str) -> String {
    let start = if name.is_ascii() { Boundary::Ascii } else { Boundary::Word }.write_start();
    let value = r#"(?-u:\\?["']([^"'\\]*)|([^\s,;"'\\}\]]+))"#;
    format!(r#"{start}{}\\?"? *[:=] *{value}"#, write_name(name))
}

/// Matches a column's name as a source does: `user_id` is also `userId` and `User-ID`.
fn write_name(name: &str) -> String {
    format!("(?i-u:{})", Vec::from_iter(name.split('_').map(regex::escape)).join("[-_]?"))
}

/// Matches a whole JSON string with `\u` escapes, which many encoders write by default.
fn write_escaped_string(text: &str) -> String {
    let units = text.encode_utf16().map(|unit| match unit {
        ..0x80 => format!(r"\x{unit:02x}"),
        _ => format!(r"\\u(?i-u:{unit:04x})"),
    });
    format!(r#""{}""#, units.collect::<String>())
}

fn write_choice(patterns: &[String]) -> Option<String> {
    (!patterns.is_empty()).then(|| format!("(?:{})", patterns.join("|")))
}

pub(crate) fn compile_patterns(patterns: impl IntoIterator<Item = Option<String>>) -> Result<Option<Regex>> {
    let Some(pattern) = write_choice(&Vec::from_iter(patterns.into_iter().flatten())) else { return Ok(None) };
    // The library's error would quote the values.
    let too_long =
        |_| Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "the keys and contacts of the erasure are too long");
    run_blocking(true, || RegexBuilder::new(&pattern).size_limit(PATTERN_BYTES_MAX).build()).map(Some).map_err(too_long)
}
