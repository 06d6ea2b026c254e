//! `@>`, `<@` and `?` on the text of a `jsonb` value, without parsing the parts that they do not ask about.

use memchr::memmem::Finder;
use sightline_types::json::lexer::Result;
use sightline_types::json::number;
use sightline_types::json::value::Value;
use sightline_types::json::walk::{Keys, find_member, is_string, list_items};

/// A document is read once for each part of a pattern. For a longer pattern it is parsed instead.
const PATTERN_BYTES_MAX: usize = 512;

/// The operand of `@>` that is to be contained.
pub(super) struct Pattern {
    value: Value,
    is_short: bool,
    /// Its longest string, which a document without escapes must have somewhere.
    needle: Option<Finder<'static>>,
}

impl Pattern {
    pub(super) fn parse(text: &str) -> Result<Pattern> {
        let value = Value::parse(text)?;
        let needle = find_longest_string(&value).map(|string| Finder::new(&format!("\"{string}\"")).into_owned());
        Ok(Pattern { value, is_short: text.len() <= PATTERN_BYTES_MAX, needle })
    }

    pub(super) fn is_in(&self, document: &str) -> Result<bool> {
        let lacks_needle = self.needle.as_ref().is_some_and(|needle| needle.find(document.as_bytes()).is_none());
        if lacks_needle && memchr::memchr(b'\\', document.as_bytes()).is_none() {
            return Ok(false);
        }
        if !self.is_short {
            return Ok(Value::parse(document)?.contains(&self.value));
        }
        match list_items(document) {
            // Only at the top can an array contain a scalar.
            Some(items) if self.value.is_scalar() => test_any(items, |item| contains(item, &self.value)),
            _ => contains(document.trim_ascii(), &self.value),
        }
    }
}

fn find_longest_string(value: &Value) -> Option<&str> {
    match value {
        Value::Text(text) => Some(text),
        Value::List(items) => items.iter().filter_map(find_longest_string).max_by_key(|text| text.len()),
        Value::Object(members) => {
            members.iter().filter_map(|(_, value)| find_longest_string(value)).max_by_key(|text| text.len())
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => None,
    }
}

fn contains(text: &str, wanted: &Value) -> Result<bool> {
    match wanted {
        Value::Object(_) if !text.starts_with('{') => Ok(false),
        Value::Object(members) => test_all(members, |(key, wanted)| {
            find_member(text, key, Keys::Unique)?.map_or(Ok(false), |found| contains(found, wanted))
        }),
        Value::List(_) if !text.starts_with('[') => Ok(false),
        Value::List(items) => {
            test_all(items, |wanted| test_any(list_items(text).into_iter().flatten(), |item| contains(item, wanted)))
        }
        Value::Text(string) => is_string(text, string),
        Value::Number(wanted) => Ok(is_number(text, wanted)),
        Value::Bool(wanted) => Ok(text == if *wanted { "true" } else { "false" }),
        Value::Null => Ok(text == "null"),
    }
}

fn is_number(text: &str, wanted: &str) -> bool {
    let is_natural = |number: &str| number.bytes().all(|byte| byte.is_ascii_digit());
    if is_natural(text) && is_natural(wanted) {
        return text == wanted;
    }
    text.starts_with(|first: char| first == '-' || first.is_ascii_digit()) && number::compare(text, wanted).is_eq()
}

/// `?`: whether it is a key of an object, a string of an array, or the string itself.
pub(super) fn has_key(document: &str, key: &str) -> Result<bool> {
    match list_items(document) {
        Some(items) => test_any(items, |item| is_string(item, key)),
        None => Ok(find_member(document, key, Keys::Unique)?.is_some() || is_string(document.trim_ascii(), key)?),
    }
}

pub(super) fn test_any<T>(items: impl IntoIterator<Item = T>, test: impl Fn(T) -> Result<bool>) -> Result<bool> {
    for item in items {
        if test(item)? {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(super) fn test_all<T>(items: impl IntoIterator<Item = T>, test: impl Fn(T) -> Result<bool>) -> Result<bool> {
    Ok(!test_any(items, |item| Ok(!test(item)?))?)
}
