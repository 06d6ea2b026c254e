//! Repairs JSON whose escapes stand for characters that `jsonb` cannot hold. A sender would never send it any other way.

/// The length of `\uXXXX`.
const ESCAPE_BYTES: usize = 6;

/// Replaces each `\u0000` and each half of a surrogate pair that lacks the other with U+FFFD.
pub(super) fn replace_unstorable(mut json: &str) -> String {
    let mut repaired = String::with_capacity(json.len());
    while let Some(start) = json.find('\\') {
        let (before, rest) = json.split_at(start);
        let (length, is_valid) = match read_unit(rest) {
            Some(0xD800..0xDC00) if matches!(read_unit(&rest[ESCAPE_BYTES..]), Some(0xDC00..0xE000)) => {
                (2 * ESCAPE_BYTES, true)
            }
            Some(0 | 0xD800..0xE000) => (ESCAPE_BYTES, false),
            _ => (rest.ceil_char_boundary(2), true),
        };
        repaired.extend([before, if is_valid { &rest[..length] } else { "\u{fffd}" }]);
        json = &rest[length..];
    }
    repaired + json
}

fn read_unit(text: &str) -> Option<u16> {
    let digits = text.get(..ESCAPE_BYTES)?.strip_prefix("\\u").filter(|digits| !digits.starts_with('+'))?;
    u16::from_str_radix(digits, 16).ok()
}
