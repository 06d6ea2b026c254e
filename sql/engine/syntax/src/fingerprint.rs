//! A statement's text without its values: `WHERE a = 5` and `WHERE a = 6` are one statement to whoever asks what statements cost,
//! and what somebody searched for or wrote is nobody's business but his.
//!
//! Constants become `$1`, `$2` … as in PostgreSQL's `pg_stat_statements`, by the tokens alone. What stands for a column of the
//! result (`ORDER BY 1`) and belongs to a type (`numeric(10,2)`) stays.

mod trace_comment;

use std::sync::Arc;

pub use self::trace_comment::TraceComment;
use crate::parser::{Body, Statement};

/// Only so much of a text is looked at: the rest of a longer one is rows that a program has written.
const LOOKED_AT_MAX: usize = 16 << 10;
/// The most bytes of a text that are kept.
const KEPT_MAX: usize = 4 << 10;
/// Types that numbers in brackets belong to.
const TYPES: [&str; 15] = [
    "bit",
    "bpchar",
    "char",
    "character",
    "dec",
    "decimal",
    "float",
    "interval",
    "numeric",
    "time",
    "timestamp",
    "timestamptz",
    "timetz",
    "varchar",
    "varying",
];
/// Words after which a minus is that of a number.
const BEFORE_VALUES: [&str; 17] = [
    "and",
    "between",
    "by",
    "case",
    "distinct",
    "else",
    "having",
    "limit",
    "not",
    "offset",
    "on",
    "or",
    "returning",
    "select",
    "then",
    "when",
    "where",
];
/// Words that end a list of ORDER BY or GROUP BY.
const BEHIND_LISTS: [&str; 12] =
    ["except", "fetch", "for", "having", "intersect", "limit", "offset", "select", "set", "union", "values", "window"];

/// What statements have in common that differ in their values.
#[derive(Debug)]
pub struct Shape {
    pub text: Arc<str>,
    /// `queryid`: equal texts have equal ones, however they are spaced, commented and capitalised.
    pub id: i64,
}

impl Shape {
    /// That of a statement. What only defines something keeps its text, which holds no password.
    pub fn of(statement: &Statement) -> Shape {
        let has_values = matches!(
            statement.body,
            Body::Query(_) | Body::Insert(_) | Body::Change(_) | Body::Merge(_) | Body::Chain(_) | Body::Execute { .. }
        );
        let mut shape = Pass::over(&statement.text, has_values);
        if shape.kept.len() > KEPT_MAX {
            shape.kept.truncate(shape.kept.floor_char_boundary(KEPT_MAX));
            shape.kept.push('…');
        }
        Shape { text: shape.kept.trim().into(), id: shape.hash.cast_signed() }
    }
}

/// A text without its values, whatever it says, for the log.
pub fn without_values(text: &str) -> String {
    Pass::over(text, true).kept
}

/// A text on one line, without comments, and with `$1` … for its values: what logs and traces show of a statement.
pub fn redact_text(text: &str) -> String {
    // A number that looks like a position may be a value, as in `ORDER BY 4711 - n`. Real positions are short.
    flatten(&without_values(text), 2)
}

/// A text on one line, without comments, and with `?` for each string and number, except for the name of an endpoint, chart,
/// dashboard or report that it reads.
pub fn strip_values(text: &str) -> String {
    flatten(text, 0)
}

/// Replaces blanks and comments with single spaces, and strings and numbers of more than `digits_max` characters with `?`.
fn flatten(text: &str, digits_max: usize) -> String {
    let mut rest = &text[..text.floor_char_boundary(LOOKED_AT_MAX)];
    let mut flat = String::new();
    while let Some((kind, length)) = token(rest) {
        match kind {
            Kind::Blank if flat.ends_with(' ') => {}
            Kind::Blank => flat.push(' '),
            Kind::Number if length <= digits_max => flat.push_str(&rest[..length]),
            Kind::Text if digits_max == 0 && is_object_name(&flat, &rest[..length]) => flat.push_str(&rest[..length]),
            Kind::Number | Kind::Text => flat.push('?'),
            Kind::Word | Kind::Other | Kind::Sign => flat.push_str(&rest[..length]),
        }
        rest = &rest[length..];
    }
    flat.trim().to_owned()
}

/// Whether a string names an object, judging by the text before it.
fn is_object_name(before: &str, string: &str) -> bool {
    let tail = before[before.floor_char_boundary(before.len().saturating_sub(24))..].to_lowercase();
    let tail = tail.replace("sys.", "").replace([' ', '"'], "");
    let mut calls = ["endpoint(", "chart(", "report("].into_iter().filter_map(|call| tail.strip_suffix(call));
    let is_expected =
        calls.any(|rest| rest.ends_with("from") || rest.ends_with("join")) || tail.ends_with(",dashboard=>");
    // A query in place of the name is a common mistake.
    is_expected && !string.to_lowercase().contains("select ")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// Blanks and comments.
    Blank,
    Word,
    Number,
    Text,
    /// `$1`, or a name in quotes.
    Other,
    /// One character.
    Sign,
}

/// A walk over the tokens.
struct Pass {
    kept: String,
    hash: u64,
    /// The number of the last parameter.
    last: usize,
    /// The tokens before: the last one, and the one before it, in small letters.
    before: [String; 2],
    /// The token before ends a value, so that a minus behind it is an operator.
    value: bool,
    /// For each bracket around: whether a list of ORDER BY or GROUP BY stands there, and whether it is that of a type.
    brackets: Vec<(bool, bool)>,
}

impl Pass {
    fn over(text: &str, values: bool) -> Pass {
        let text = &text[..text.floor_char_boundary(LOOKED_AT_MAX)];
        let mut pass = Pass {
            kept: String::with_capacity(text.len().min(KEPT_MAX)),
            // FNV-1a, which is the same after a restart.
            hash: 0xcbf2_9ce4_8422_2325,
            last: if values { last_parameter(text) } else { 0 },
            before: Default::default(),
            value: false,
            brackets: vec![(false, false)],
        };
        let mut rest = text;
        while let Some((kind, length)) = token(rest) {
            let (token, behind) = rest.split_at(length);
            rest = behind;
            if kind == Kind::Blank {
                pass.kept.push_str(token);
            } else if kind == Kind::Sign && token == "-" && values && !pass.value && starts_number(rest) {
                // It goes with the number.
            } else if values && pass.is_value(kind, token) {
                pass.last += 1;
                let placeholder = format!("${}", pass.last);
                pass.add(Kind::Number, &placeholder);
            } else {
                pass.add(kind, token);
            }
        }
        pass
    }

    /// Whether a token is a constant of the statement.
    fn is_value(&self, kind: Kind, token: &str) -> bool {
        let [before, earlier] = &self.before;
        let (in_list, in_type) = self.brackets.last().copied().unwrap_or_default();
        match kind {
            Kind::Text => true,
            Kind::Number => !(in_type || in_list && matches!(before.as_str(), "by" | ",")),
            Kind::Word => {
                let constant = ["true", "false", "null"].iter().any(|word| token.eq_ignore_ascii_case(word));
                constant && before != "is" && !(before == "not" && earlier == "is")
            }
            Kind::Blank | Kind::Other | Kind::Sign => false,
        }
    }

    fn add(&mut self, kind: Kind, token: &str) {
        self.kept.push_str(token);
        // The room of a token that nobody asks for any more.
        let mut known = std::mem::take(&mut self.before[1]);
        known.clear();
        match kind {
            Kind::Word => known.extend(token.chars().flat_map(char::to_lowercase)),
            _ => known.push_str(token),
        }
        for byte in known.bytes().chain([0]) {
            self.hash = (self.hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        }
        let word = known.as_str();
        match word {
            "(" => self.brackets.push((false, TYPES.contains(&self.before[0].as_str()))),
            ")" if self.brackets.len() > 1 => self.brackets.truncate(self.brackets.len() - 1),
            _ => {}
        }
        if kind == Kind::Word
            && let Some((in_list, _)) = self.brackets.last_mut()
        {
            let begins = word == "by" && matches!(self.before[0].as_str(), "order" | "group");
            *in_list = begins || (*in_list && !BEHIND_LISTS.contains(&word));
        }
        self.value = match kind {
            Kind::Word => !BEFORE_VALUES.contains(&word),
            Kind::Sign => matches!(word, ")" | "]"),
            Kind::Number | Kind::Text | Kind::Other | Kind::Blank => true,
        };
        self.before.swap(0, 1);
        self.before[0] = known;
    }
}

fn starts_number(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_digit() || c == '.')
}

/// The greatest number of a parameter in a text.
fn last_parameter(text: &str) -> usize {
    let mut last = 0;
    if !text.contains('$') {
        return last;
    }
    let mut rest = text;
    while let Some((kind, length)) = token(rest) {
        if kind == Kind::Other
            && let Some(number) = rest[..length].strip_prefix('$').and_then(|n| n.parse().ok())
        {
            last = last.max(number);
        }
        rest = &rest[length..];
    }
    last
}

/// The first token of a text, and its bytes.
fn token(text: &str) -> Option<(Kind, usize)> {
    let first = text.chars().next()?;
    let next = text[first.len_utf8()..].chars().next();
    let in_word = |c: char| c.is_alphanumeric() || matches!(c, '_' | '$') || !c.is_ascii();
    Some(match first {
        c if c.is_whitespace() => (Kind::Blank, ends(text, |c| !c.is_whitespace())),
        '-' if next == Some('-') => (Kind::Blank, ends(text, |c| c == '\n')),
        '/' if next == Some('*') => (Kind::Blank, comment(text)),
        '\'' => (Kind::Text, quoted(text, 0, false)),
        '"' => (Kind::Other, quoted(text, 0, false)),
        'e' | 'E' if next == Some('\'') => (Kind::Text, quoted(text, 1, true)),
        'b' | 'B' | 'x' | 'X' | 'n' | 'N' if next == Some('\'') => (Kind::Text, quoted(text, 1, false)),
        'u' | 'U' if text[1..].starts_with("&'") => (Kind::Text, quoted(text, 2, false)),
        'u' | 'U' if text[1..].starts_with("&\"") => (Kind::Other, quoted(text, 2, false)),
        '$' if next.is_some_and(|c| c.is_ascii_digit()) => (Kind::Other, 1 + ends(&text[1..], |c| !c.is_ascii_digit())),
        '$' => dollars(text).map_or((Kind::Sign, 1), |length| (Kind::Text, length)),
        c if c.is_ascii_digit() => (Kind::Number, number(text)),
        '.' if next.is_some_and(|c| c.is_ascii_digit()) => (Kind::Number, number(text)),
        c if in_word(c) => (Kind::Word, ends(text, |c| !in_word(c))),
        c => (Kind::Sign, c.len_utf8()),
    })
}

/// The bytes before the first character that ends something.
fn ends(text: &str, end: impl Fn(char) -> bool) -> usize {
    text.find(end).unwrap_or(text.len())
}

/// The length of a comment, others in it included.
fn comment(text: &str) -> usize {
    let (mut depth, mut at) = (0, 0);
    let bytes = text.as_bytes();
    while at + 1 < bytes.len() {
        match &bytes[at..at + 2] {
            b"/*" => (depth, at) = (depth + 1, at + 2),
            b"*/" => (depth, at) = (depth - 1, at + 2),
            _ => at += 1,
        }
        if depth == 0 {
            return at;
        }
    }
    text.len()
}

/// The length of what is in quotes from `start` on, with `escapes` by a backslash. The quote itself is written twice.
fn quoted(text: &str, start: usize, escapes: bool) -> usize {
    let bytes = text.as_bytes();
    let (quote, mut at) = (bytes[start], start + 1);
    while at < bytes.len() {
        match bytes[at] {
            b'\\' if escapes => at += 2,
            b if b == quote && bytes.get(at + 1) == Some(&quote) => at += 2,
            b if b == quote => return at + 1,
            _ => at += 1,
        }
    }
    text.len()
}

/// The length of a text between `$$` or `$tag$`; none if it is no such text.
fn dollars(text: &str) -> Option<usize> {
    let tag = text[1..].find('$')? + 2;
    let name = &text[1..tag - 1];
    if !name.chars().all(|c| c.is_alphanumeric() || c == '_') {
        return None;
    }
    let length = text[tag..].find(&text[..tag]).map(|end| tag + end + tag);
    Some(length.unwrap_or(text.len()))
}

/// The length of a number, an exponent included.
fn number(text: &str) -> usize {
    let end = ends(text, |c| !c.is_ascii_digit() && c != '.');
    let Some(exponent) = text[end..].strip_prefix(['e', 'E']) else { return end };
    let digits = exponent.strip_prefix(['+', '-']).unwrap_or(exponent);
    match ends(digits, |c| !c.is_ascii_digit()) {
        0 => end,
        length => text.len() - digits.len() + length,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shape(sql: &str) -> Shape {
        Shape::of(&crate::parser::parse(sql).unwrap()[0])
    }

    /// Each as PostgreSQL 15's pg_stat_statements has it.
    #[test]
    fn texts_are_postgresqls() {
        for (sql, expected) in [
            (
                "select * from t where a = 5 and b = 'x''y' -- comment\n  order by 1 limit 10",
                "select * from t where a = $1 and b = $2 -- comment\n  order by 1 limit $3",
            ),
            (
                "select a - 5, -5, true, null, date '2020-01-01', 1.5::numeric(10,2), 'x'::varchar(5), 1e5 from t group by a, 2",
                "select a - $1, $2, $3, $4, date $5, $6::numeric(10,2), $7::varchar(5), $8 from t group by a, 2",
            ),
            ("insert into t values (1,'a',2),(2,'b',3)", "insert into t values ($1,$2,$3),($4,$5,$6)"),
            ("select a from t where a = $1 and b = 'lit'", "select a from t where a = $1 and b = $2"),
            ("select 1 from t where a is not null and b is null", "select $1 from t where a is not null and b is null"),
            ("select a as \"x\" from t fetch first 5 rows only", "select a as \"x\" from t fetch first $1 rows only"),
            ("select E'a\\'b', $$it's$$, $q$x$q$", "select $1, $2, $3"),
            ("set work_mem = '5MB'", "set work_mem = '5MB'"),
            ("create table u (a int default 5)", "create table u (a int default 5)"),
        ] {
            assert_eq!(&*shape(sql).text, expected);
        }
    }

    #[test]
    fn values_blanks_comments_and_case_make_no_difference() {
        let id = |sql: &str| shape(sql).id;
        let one = id("SELECT a FROM t WHERE a = 1");
        assert_eq!(one, id("select  a\nfrom T where a = -22 /* no /* more */ */"));
        assert_ne!(one, id("SELECT a FROM t WHERE a > 1"));
        assert_ne!(id("SELECT \"A\" FROM t"), id("SELECT \"a\" FROM t"));
    }

    #[test]
    fn no_value_reaches_the_log() {
        let shown = without_values("SET my.password = 'geheim'; ALTER ROLE r PASSWORD E'geh\\'eim'");
        assert!(!shown.contains("geh"), "{shown}");
        assert!(shape("CREATE ROLE carl PASSWORD 'geheim'").text.find("geheim").is_none());
    }

    #[test]
    fn long_texts_are_cut_and_any_text_is_taken() {
        let many = format!("INSERT INTO t VALUES {}(1)", "(1), ".repeat(50_000));
        assert!(shape(&many).text.len() < KEPT_MAX + 8);
        for text in ["'", "$", "$a", "$$", "E'\\", "/*", "-", "--", "1e", ".", "ü'ß", "\"", "u&", "中", "$ü$ $ü$", ")("]
        {
            without_values(text);
        }
    }
}
