//! `upper`, `lower`, `initcap`: character by character, as C's `towupper` does, so that `ß` stays what it is
//! (<https://www.postgresql.org/docs/15/functions-string.html>).

use std::ops::RangeInclusive;

use arrow::array::ArrayRef;
use datafusion_common::Result;

use crate::udf::{Call, Form, Function, Type};

pub(super) const UPPER: Function = Function::new(
    "upper",
    "The text in upper case.",
    &[Form::new(&[Type::Text], Type::Text, |call| convert(call, str::make_ascii_uppercase, upper))],
);
pub(super) const LOWER: Function = Function::new(
    "lower",
    "The text in lower case.",
    &[Form::new(&[Type::Text], Type::Text, |call| convert(call, str::make_ascii_lowercase, lower))],
);
pub(super) const INITCAP: Function = Function::new(
    "initcap",
    "The first letter of each word in upper case, the others in lower case.",
    &[Form::new(&[Type::Text], Type::Text, initcap)],
);

/// Han, kana and their punctuation have no case. In UTF-8 they start with the bytes E3 to E9.
const CASELESS: RangeInclusive<char> = '\u{3000}'..='\u{9fff}';

fn convert(call: &Call, convert_ascii: impl Fn(&mut str), convert_char: impl Fn(char) -> char) -> Result<ArrayRef> {
    let texts = call.text(0);
    call.write_text(|row, out| {
        let text = texts.value(row);
        // Without an early exit, the loop is vectorised.
        if text.bytes().fold(false, |found, byte| found | matches!(byte, 0xc0..0xe3 | 0xea..)) {
            out.extend(text.chars().map(&convert_char));
        } else {
            out.push_str(text);
            convert_ascii(out);
        }
        Ok(())
    })
}

/// The one character that this one is in upper case; itself if it would be several.
fn upper(c: char) -> char {
    if c.is_ascii() || CASELESS.contains(&c) {
        return c.to_ascii_uppercase();
    }
    let mut mapped = c.to_uppercase();
    match (mapped.next(), mapped.next()) {
        (Some(one), None) => one,
        _ => c,
    }
}

/// The first of what this one is in lower case.
pub(super) fn lower(c: char) -> char {
    if c.is_ascii() || CASELESS.contains(&c) { c.to_ascii_lowercase() } else { c.to_lowercase().next().unwrap_or(c) }
}

fn initcap(call: &Call) -> Result<ArrayRef> {
    let texts = call.text(0);
    call.write_text(|row, out| {
        let mut is_inside = false;
        for c in texts.value(row).chars() {
            out.push(if is_inside { lower(c) } else { upper(c) });
            is_inside = c.is_alphanumeric();
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::CASELESS;

    #[test]
    fn the_skipped_characters_have_no_case() {
        for c in CASELESS {
            assert!(c.to_uppercase().eq([c]) && c.to_lowercase().eq([c]), "{c} has a case");
        }
    }
}
