//! Finds the members and items of a text that is known to be JSON, as slices of it.
//!
//! Unlike the lexer, it checks nothing: it only looks for the quotes and brackets that end a value, and reads strings eight
//! bytes at a time. For a text that is not JSON the results are arbitrary.

use super::lexer::{Result, unescape};

/// Which member counts if an object has a key twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keys {
    /// As in `json`, where the last one counts.
    Repeated,
    /// As in `jsonb`, so that a search can stop at its key.
    Unique,
}

/// A position in the text of an object or an array.
struct Cursor<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> Cursor<'a> {
    /// None unless the text starts with this bracket.
    #[inline]
    fn open(text: &'a str, bracket: u8) -> Option<Cursor<'a>> {
        let at = text.bytes().position(|byte| byte > b' ')?;
        (text.as_bytes()[at] == bracket).then_some(Cursor { text, at: at + 1 })
    }

    /// The next key or value as it is written. None at the closing bracket.
    #[inline]
    fn next(&mut self) -> Option<&'a str> {
        let bytes = self.text.as_bytes();
        let mut start = self.at;
        while matches!(*bytes.get(start)?, 0..=b' ' | b',' | b':') {
            start += 1;
        }
        self.at = match bytes[start] {
            b'}' | b']' => return None,
            b'"' => skip_string(bytes, start + 1),
            b'{' | b'[' => skip_container(bytes, start + 1),
            _ => {
                start + bytes[start..].iter().take_while(|byte| !matches!(byte, 0..=b' ' | b',' | b'}' | b']')).count()
            }
        };
        self.text.get(start..self.at)
    }
}

/// The position after the closing quote of a string that is open at `at`.
#[inline]
pub fn skip_string(bytes: &[u8], mut at: usize) -> usize {
    const ONES: u64 = u64::from_ne_bytes([1; 8]);
    // Only the lowest flag is sure to mark a byte that is zero.
    let flag_zeros = |word: u64| word.wrapping_sub(ONES) & !word & (ONES << 7);
    loop {
        if let Some(word) = bytes.get(at..).and_then(<[u8]>::first_chunk) {
            let word = u64::from_le_bytes(*word);
            let flags = flag_zeros(word ^ (ONES * u64::from(b'"'))) | flag_zeros(word ^ (ONES * u64::from(b'\\')));
            at += flags.trailing_zeros() as usize / 8;
            if flags == 0 {
                continue;
            }
        }
        match bytes.get(at) {
            Some(b'"') => return at + 1,
            Some(b'\\') => at += 2,
            Some(_) => at += 1,
            None => return bytes.len(),
        }
    }
}

/// The position after the closing bracket of an object or array that is open at `at`.
fn skip_container(bytes: &[u8], mut at: usize) -> usize {
    let mut depth = 1_usize;
    while let Some(byte) = bytes.get(at) {
        at += 1;
        match byte {
            b'"' => at = skip_string(bytes, at),
            b'{' | b'[' => depth += 1,
            b'}' | b']' if depth == 1 => break,
            b'}' | b']' => depth -= 1,
            _ => {}
        }
    }
    at
}

/// The keys, in their quotes, and the values of an object. None for any other value.
#[inline]
pub fn list_members(text: &str) -> Option<impl Iterator<Item = (&str, &str)>> {
    let mut cursor = Cursor::open(text, b'{')?;
    Some(std::iter::from_fn(move || Some((cursor.next()?, cursor.next()?))))
}

/// The items of an array. None for any other value.
#[inline]
pub fn list_items(text: &str) -> Option<impl Iterator<Item = &str>> {
    let mut cursor = Cursor::open(text, b'[')?;
    Some(std::iter::from_fn(move || cursor.next()))
}

/// Whether a value as it is written is this string.
///
/// # Errors
/// 22P02 or 22P05 for an escape of `json` that stands for no character.
#[inline]
pub fn is_string(written: &str, string: &str) -> Result<bool> {
    let [b'"', inner @ .., _] = written.as_bytes() else { return Ok(false) };
    // An escape is longer than its character, so the first difference must be at one.
    match inner.iter().zip(string.bytes()).find(|(written, wanted)| **written != *wanted || **written == b'\\') {
        Some((b'\\', _)) => Ok(unescape(written)? == string),
        Some(_) => Ok(false),
        None => Ok(inner.len() == string.len()),
    }
}

/// # Errors
/// As [`is_string`].
pub fn find_member<'a>(text: &'a str, key: &str, keys: Keys) -> Result<Option<&'a str>> {
    let Some(members) = list_members(text) else { return Ok(None) };
    let mut found = None;
    for (written, value) in members {
        if is_string(written, key)? {
            found = Some(value);
            if keys == Keys::Unique {
                break;
            }
        }
    }
    Ok(found)
}

/// The item at this position, from the end if it is negative.
pub fn find_item(text: &str, position: i64) -> Option<&str> {
    let from_start = if position < 0 { position + list_items(text)?.count() as i64 } else { position };
    list_items(text)?.nth(usize::try_from(from_start).ok()?)
}

/// As [`find_item`], where a scalar stands for an array of one item.
pub fn find_jsonb_item(text: &str, position: i32) -> Option<&str> {
    if text.starts_with(['{', '[']) {
        find_item(text, position.into())
    } else {
        matches!(position, 0 | -1).then_some(text)
    }
}

/// The value at the end of a path of keys and positions.
///
/// # Errors
/// As [`is_string`].
pub fn follow_path<'a, 'p>(
    text: &'a str,
    path: impl Iterator<Item = Option<&'p str>>,
    keys: Keys,
) -> Result<Option<&'a str>> {
    let mut here = text.trim_ascii();
    for step in path {
        let Some(step) = step else { return Ok(None) };
        let next = match here.starts_with('[') {
            true => parse_position(step).and_then(|position| find_item(here, position)),
            false => find_member(here, step, keys)?,
        };
        let Some(next) = next else { return Ok(None) };
        here = next;
    }
    Ok(Some(here))
}

/// A position in an array as C's `strtoint` reads it.
pub fn parse_position(step: &str) -> Option<i64> {
    let step = step.trim_start_matches([' ', '\t', '\n', '\r', '\u{b}', '\u{c}']);
    step.parse::<i32>().ok().map(i64::from)
}
