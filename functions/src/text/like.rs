//! LIKE with a pattern for each row, which is not compiled: `textlike`, `texticlike` and `bytealike`
//! (<https://www.postgresql.org/docs/15/functions-matching.html#FUNCTIONS-LIKE>). The planner calls them.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, StringViewArray};
use datafusion_common::Result;
use memchr::memchr;

use super::case::lower;
use crate::error::refuse;
use crate::interrupt::check_stop;
use crate::udf::{Call, Form, Function, Type};

pub(super) const BYTES: Function = Function::new(
    "bytealike",
    "Whether a binary string matches a LIKE pattern.",
    &[Form::new(&[Type::Bytea, Type::Bytea], Type::Bool, like_bytes)],
);
pub(super) const TEXT: Function = Function::new(
    "textlike",
    "Whether a text matches a LIKE pattern.",
    &[Form::new(&[Type::Text, Type::Text], Type::Bool, |call| like_texts(call, false))],
);
pub(super) const TEXT_IGNORING_CASE: Function = Function::new(
    "texticlike",
    "Whether a text matches an ILIKE pattern.",
    &[Form::new(&[Type::Text, Type::Text], Type::Bool, |call| like_texts(call, true))],
);

fn like_bytes(call: &Call) -> Result<ArrayRef> {
    let (values, patterns) = (call.bytes(0), call.bytes(1));
    call.map_bool(|row| matches(values.value(row), patterns.value(row)))
}

fn like_texts(call: &Call, ignores_case: bool) -> Result<ArrayRef> {
    Ok(Arc::new(match_texts(call.text(0), call.text(1), ignores_case)?))
}

/// Whether each text matches its pattern.
pub(crate) fn match_texts(
    texts: &StringViewArray,
    patterns: &StringViewArray,
    ignores_case: bool,
) -> Result<BooleanArray> {
    let mut lowered = [String::new(), String::new()];
    let test = |(text, pattern): (Option<&str>, Option<&str>)| {
        let (Some(text), Some(pattern)) = (text, pattern) else { return Ok(None) };
        if !ignores_case {
            return search(text.as_bytes(), pattern.as_bytes(), measure_character).map(Some);
        }
        for (target, source) in lowered.iter_mut().zip([text, pattern]) {
            target.clear();
            target.extend(source.chars().map(lower));
        }
        search(lowered[0].as_bytes(), lowered[1].as_bytes(), measure_character).map(Some)
    };
    texts.iter().zip(patterns).map(test).collect()
}

/// The bytes of a character in UTF-8, from its first.
fn measure_character(first: u8) -> usize {
    (first.leading_ones() as usize).max(1)
}

/// For binary strings, where `_` is a byte.
pub(crate) fn matches(value: &[u8], pattern: &[u8]) -> Result<bool> {
    search(value, pattern, |_| 1)
}

/// Where the pattern does not fit, it goes on behind the last `%`, each time at least one character further.
fn search(value: &[u8], pattern: &[u8], measure: impl Fn(u8) -> usize) -> Result<bool> {
    let (mut v, mut p) = (0, 0);
    let mut again: Option<(usize, usize)> = None;
    loop {
        // The bytes that fit, of the value and of the pattern.
        let fits = match pattern.get(p) {
            Some(b'%') if p + 1 == pattern.len() => return Ok(true),
            Some(b'%') => {
                p += 1;
                again = Some((v, p));
                continue;
            }
            Some(b'_') => value.get(v).map(|first| (measure(*first), 1)),
            Some(b'\\') => match pattern.get(p + 1) {
                Some(byte) => (value.get(v) == Some(byte)).then_some((1, 2)),
                None if v < value.len() => return refuse("22025", "LIKE pattern must not end with escape character"),
                None => None,
            },
            Some(byte) => (value.get(v) == Some(byte)).then_some((1, 1)),
            None if v == value.len() => return Ok(true),
            None => None,
        };
        match (fits, again) {
            (Some((bytes, width)), _) => (v, p) = (v + bytes, p + width),
            // With the value at its end, a later start has even less of it.
            (None, Some((from, behind))) if v < value.len() => {
                check_stop()?;
                let mut next = from + measure(value[from]);
                if !b"_\\".contains(&pattern[behind]) {
                    let Some(distance) = memchr(pattern[behind], &value[next..]) else { return Ok(false) };
                    next += distance;
                }
                (v, p, again) = (next, behind, Some((next, behind)));
            }
            (None, _) => return Ok(false),
        }
    }
}

#[cfg(test)]
mod tests {
    use arrow::array::StringViewArray;

    use super::{match_texts, matches};

    #[test]
    fn texts_match_as_in_arrow() {
        let spell = |alphabet: &'static [&str], length: u32| {
            let word =
                move |n: usize| (0..length).map(|at| alphabet[n / alphabet.len().pow(at) % alphabet.len()]).collect();
            (0..alphabet.len().pow(length)).map(word)
        };
        let texts = StringViewArray::from_iter_values::<String, _>(spell(&["", "a", "中", "%"], 4));
        for pattern in spell(&["", "a", "中", "%", "_", "\\%"], 4) {
            let patterns = StringViewArray::from_iter_values(std::iter::repeat_n(&pattern, texts.views().len()));
            let expected = arrow::compute::like(&texts, &StringViewArray::new_scalar(&pattern)).unwrap();
            assert_eq!(match_texts(&texts, &patterns, false).unwrap(), expected, "{pattern}");
        }
    }

    #[test]
    fn bytes_match() {
        for (value, pattern, wanted) in [
            ("abc", "_b_", true),
            ("abc", "a%", true),
            ("abc", "%c", true),
            ("abcabd", "%ab_", true),
            ("abc", "ab", false),
            ("a%", "a\\%", true),
            ("", "%", true),
            ("", "_", false),
        ] {
            assert_eq!(matches(value.as_bytes(), pattern.as_bytes()).expect("a pattern"), wanted, "{value} {pattern}");
        }
        assert!(matches(b"ab", b"a\\").is_err());
    }
}
