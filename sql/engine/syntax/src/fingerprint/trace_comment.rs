//! The trace context in a comment at the start or end of a query string, as sqlcommenter writes it:
//! `SELECT 1 /*route='home',traceparent='00-…-01'*/`.

use std::ops::Range;

use super::{Kind, token};

/// The keys whose values differ from one request to the next.
const KEYS: [&str; 2] = ["traceparent='", "tracestate='"];

/// A comment that has a `traceparent`.
#[derive(Debug)]
pub struct TraceComment<'a> {
    sql: &'a str,
    /// With its delimiters.
    range: Range<usize>,
    pub traceparent: &'a str,
}

impl<'a> TraceComment<'a> {
    /// Looks only at the ends of a text that has no comment there.
    pub fn find(sql: &'a str) -> Option<TraceComment<'a>> {
        let read = |range: Range<usize>| {
            let comment = Some(&sql[range.clone()]).filter(|text| text.starts_with("/*") && text.ends_with("*/"))?;
            let pair = find_pair(comment, KEYS[0])?;
            Some(TraceComment { sql, range, traceparent: &comment[pair.start + KEYS[0].len()..pair.end - 1] })
        };
        let start = sql.len() - sql.trim_ascii_start().len();
        let leading = sql[start..].starts_with("/*").then(|| read(start..start + token(&sql[start..])?.1));
        leading.flatten().or_else(|| read(find_last_comment(sql)?))
    }

    /// The query string with spaces in place of the trace context, so that it is the same for each request. Error positions
    /// do not change.
    pub fn erase(&self) -> String {
        let mut comment = self.sql[self.range.clone()].to_owned();
        for key in KEYS {
            if let Some(pair) = find_pair(&comment, key) {
                comment.replace_range(pair.clone(), &" ".repeat(pair.len()));
            }
        }
        // An INSERT without a comment can skip the parser.
        if comment.bytes().all(|byte| b"/*, ".contains(&byte)) {
            comment = " ".repeat(comment.len());
        }
        [&self.sql[..self.range.start], &comment, &self.sql[self.range.end..]].concat()
    }
}

/// The range of `key='value'`. The value is URL-encoded, so it cannot open or close a comment.
fn find_pair(comment: &str, key: &str) -> Option<Range<usize>> {
    let start = comment.find(key)?;
    let value = &comment[start + key.len()..];
    let length = value.find(|c: char| !c.is_ascii_graphic() || matches!(c, '\'' | '*' | '/'))?;
    value[length..].starts_with('\'').then(|| start..start + key.len() + length + 1)
}

/// The token that ends the text, if that may be a trace comment.
fn find_last_comment(sql: &str) -> Option<Range<usize>> {
    let text = sql.trim_end_matches(|c: char| c == ';' || c.is_ascii_whitespace());
    if !text.ends_with("*/") || !text[text.rfind("/*")?..].contains(KEYS[0]) {
        return None;
    }
    // Only a scan from the start shows that it is not part of a string.
    let mut start = 0;
    loop {
        let (kind, length) = token(&text[start..])?;
        if start + length >= text.len() {
            return (kind == Kind::Blank).then_some(start..text.len());
        }
        start += length;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn erase(sql: &str) -> Option<(&str, String)> {
        TraceComment::find(sql).map(|comment| (comment.traceparent, comment.erase()))
    }

    #[test]
    fn the_context_is_replaced_by_spaces() {
        let spaces = |count| " ".repeat(count);
        assert_eq!(erase("/*traceparent='a'*/ SELECT 1"), Some(("a", format!("{} SELECT 1", spaces(19)))));
        let tagged = "SELECT '中' /*route='x',traceparent='a',tracestate='b%3D1'*/; ";
        assert_eq!(erase(tagged), Some(("a", format!("SELECT '中' /*route='x',{},{}*/; ", spaces(15), spaces(18)))));
    }

    #[test]
    fn strings_and_broken_comments_are_left_alone() {
        for sql in [
            "SELECT $$/*traceparent='a'*/$$",
            "SELECT $$/*traceparent='a'$$ -- */",
            "SELECT $$ /*traceparent='a'*/",
            "SELECT 1 /*traceparent='a*/",
            "/*traceparent='",
            "/*/",
            "*/",
            "",
        ] {
            assert_eq!(erase(sql), None, "{sql}");
        }
    }
}
