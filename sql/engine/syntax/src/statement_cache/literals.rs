//! Finds the literals of a query text without parsing it.
//!
//! Only the plainest forms are understood. A text with anything else, such as an escape string, a parameter or a second statement,
//! is not scanned at all.

use std::borrow::Cow;
use std::fmt::Write;
use std::ops::Range;

use sightline_types::sql_type::SqlType;

/// A text with more literals is a list of values that a program has written.
const LITERALS_MAX: usize = 128;
/// A decimal with so many digits converts exactly to `double precision`.
const DECIMAL_DIGITS_MAX: usize = 15;
/// Types whose name may precede a string, as in `date '2026-01-01'`.
const TYPE_NAMES: [&str; 6] =
    ["timestamp with time zone", "timestamp without time zone", "timestamptz", "timestamp", "date", "interval"];

/// What decides the type of a literal. In a key, the discriminant stands for the literal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
enum Class {
    String = 1,
    Integer,
    BigInt,
    Decimal,
}

#[derive(Clone, Debug)]
pub(super) struct Literal {
    /// Its bytes in the text, with quotes.
    pub(super) range: Range<usize>,
    class: Class,
}

impl Literal {
    /// The type of a parameter in its place; none where the context decides.
    pub(super) fn declared_type(&self) -> Option<SqlType> {
        match self.class {
            Class::String => None,
            Class::Integer => Some(SqlType::Integer),
            Class::BigInt => Some(SqlType::BigInt),
            Class::Decimal => Some(SqlType::Numeric(None)),
        }
    }

    /// Its value as the text of a parameter.
    pub(super) fn value<'a>(&self, sql: &'a str) -> Cow<'a, str> {
        let written = &sql[self.range.clone()];
        if self.class != Class::String {
            return written.into();
        }
        let inner = &written[1..written.len() - 1];
        if inner.contains('\'') { inner.replace("''", "'").into() } else { inner.into() }
    }
}

/// A text of one statement that begins with SELECT or WITH.
#[derive(Debug)]
pub(super) struct Scanned<'a> {
    pub(super) sql: &'a str,
    /// The statement without the blanks, comments and semicolons around it.
    pub(super) statement: Range<usize>,
    pub(super) literals: Vec<Literal>,
}

impl<'a> Scanned<'a> {
    /// None if the text has no literals, or anything that is not understood.
    pub(super) fn new(sql: &'a str) -> Option<Scanned<'a>> {
        let bytes = sql.as_bytes();
        let (mut literals, mut statement, mut has_ended) = (Vec::new(), None::<Range<usize>>, false);
        let mut at = 0;
        while let Some(&byte) = bytes.get(at) {
            let start = at;
            let before = || start.checked_sub(1).map_or(b' ', |n| bytes[n]);
            match (byte, bytes.get(at + 1)) {
                (b' ' | b'\t' | b'\n' | b'\r' | b';', _) => {
                    has_ended |= byte == b';';
                    at += 1;
                    continue;
                }
                (b'-', Some(b'-')) | (b'/', Some(b'*')) => {
                    at += comment_length(&sql[at..])?;
                    continue;
                }
                _ if has_ended || byte < b' ' || byte == b'$' => return None,
                (b'\'', _) if is_word(before()) || before() == b'&' => return None,
                (b'\'', _) => {
                    at = quoted_end(bytes, at)?;
                    literals.push(Literal { range: start..at, class: Class::String });
                }
                (b'"', _) => at = quoted_end(bytes, at)?,
                (b'0'..=b'9', _) if before() == b'.' => return None,
                (b'0'..=b'9', _) => {
                    at += bytes[at..].iter().take_while(|b| is_word(**b) || **b == b'.').count();
                    literals.extend(classify_number(&sql[start..at])?.map(|class| Literal { range: start..at, class }));
                }
                _ if is_word(byte) => at += bytes[at..].iter().take_while(|b| is_word(**b)).count(),
                _ => at += 1,
            }
            let is_query = || [&b"select"[..], b"with"].iter().any(|word| bytes[start..at].eq_ignore_ascii_case(word));
            if literals.len() > LITERALS_MAX || statement.is_none() && !is_query() {
                return None;
            }
            statement.get_or_insert(start..at).end = at;
        }
        Some(Scanned { sql, statement: statement.filter(|_| !literals.is_empty())?, literals })
    }

    /// The statement with its classes in the place of the literals that `is_masked` selects by position.
    pub(super) fn build_key(&self, prefix: char, is_masked: impl Fn(usize) -> bool) -> String {
        let (mut key, mut copied) = (String::with_capacity(self.statement.len() + 1), self.statement.start);
        key.push(prefix);
        for (_, literal) in self.literals.iter().enumerate().filter(|(n, _)| is_masked(*n)) {
            key.push_str(&self.sql[copied..literal.range.start]);
            key.push(char::from(literal.class as u8));
            copied = literal.range.end;
        }
        key.push_str(&self.sql[copied..self.statement.end]);
        key
    }

    /// The statement with `$1` … in the place of the literals at these positions, which are in ascending order.
    pub(super) fn parameterize(&self, positions: &[usize]) -> String {
        let (mut text, mut copied) = (String::new(), self.statement.start);
        for (number, literal) in (1_usize..).zip(positions.iter().map(|n| &self.literals[*n])) {
            let before = &self.sql[copied..literal.range.start];
            // Writing to a string cannot fail.
            let _ = match split_type_name(before).filter(|_| literal.class == Class::String) {
                Some((rest, name)) => write!(text, "{rest} CAST(${number} AS {name}) "),
                None => write!(text, "{before} ${number} "),
            };
            copied = literal.range.end;
        }
        text + &self.sql[copied..self.statement.end]
    }
}

fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii()
}

/// None for a comment about whose end tokenizers might disagree.
fn comment_length(text: &str) -> Option<usize> {
    if text.starts_with("--") {
        let line = text.split('\n').next()?;
        return (!line.trim_end_matches('\r').contains('\r')).then_some(line.len());
    }
    let end = text[2..].find("*/")? + 4;
    (!text[2..end].contains("/*")).then_some(end)
}

/// The position behind a string or a quoted name, in which a doubled quote stands for one.
fn quoted_end(bytes: &[u8], start: usize) -> Option<usize> {
    let (quote, mut at) = (bytes[start], start);
    while bytes.get(at) == Some(&quote) {
        at += 2 + bytes[at + 1..].iter().position(|byte| *byte == quote)?;
    }
    Some(at)
}

/// None for what is not a plain number; no class for a number whose type depends on more than a class.
fn classify_number(text: &str) -> Option<Option<Class>> {
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    if let Some((whole, fraction)) = text.split_once('.') {
        let class = (text.len() <= DECIMAL_DIGITS_MAX + 1).then_some(Class::Decimal);
        return (is_digits(whole) && is_digits(fraction)).then_some(class);
    }
    is_digits(text).then(|| match text.parse::<i64>() {
        Ok(..=0x7fff_ffff) => Some(Class::Integer),
        // With a minus before it, 2147483648 is an `integer`.
        Ok(0x8000_0000) | Err(_) => None,
        Ok(_) => Some(Class::BigInt),
    })
}

/// The text without the type name that ends it, and that name.
fn split_type_name(text: &str) -> Option<(&str, &'static str)> {
    let text = text.trim_end();
    TYPE_NAMES.into_iter().find_map(|name| {
        let (rest, last) = text.split_at_checked(text.len().checked_sub(name.len())?)?;
        (last.eq_ignore_ascii_case(name) && !rest.bytes().last().is_some_and(is_word)).then_some((rest, name))
    })
}
