//! Rewrites numbers as people write them (`1.234,5`, `$19.99`, `(12)`) in PostgreSQL's input syntax.

use std::borrow::Cow;

use sightline_types::codec::round_trip::Number;

const CURRENCIES: [char; 12] = ['$', '€', '£', '¥', '￥', '元', '円', '₩', '₹', '₽', '₺', '฿'];
const MINUS_SIGNS: [char; 2] = ['-', '\u{2212}'];

/// The decimal separator. The other one may group thousands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Separator {
    Point,
    Comma,
}

/// How a number was written.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Notation {
    pub(crate) number: Number,
    pub(crate) currency: Option<char>,
    /// Other things are written this way too: `(030)`, `138 001 380`, `10.100.100.100`.
    pub(crate) doubtful: bool,
}

/// Writes the number that `text` stands for to `out`. Without a separator, points are decimal and commas are rejected.
pub(crate) fn normalize(text: &str, separator: Option<Separator>, out: &mut String) -> Option<Notation> {
    let text = to_half_width(text);
    let mut rest = text.as_ref();
    let (mut signs, mut doubtful, mut currency) = (0, false, None);
    // The sign and the currency symbol may come in either order.
    for _ in 0..2 {
        if let Some(inner) = rest.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')) {
            (rest, signs, doubtful) = (inner, signs + 1, true);
        } else if let Some(inner) = rest.strip_prefix(MINUS_SIGNS) {
            (rest, signs) = (inner, signs + 1);
        } else if let Some(inner) = rest.strip_suffix(MINUS_SIGNS) {
            (rest, signs, doubtful) = (inner, signs + 1, true);
        }
        if currency.is_none()
            && let Some(inner) = rest.strip_prefix(CURRENCIES).or_else(|| rest.strip_suffix(CURRENCIES))
        {
            currency = rest.chars().find(|c| CURRENCIES.contains(c));
            rest = inner.trim();
        }
    }
    let (decimal, group) = match separator {
        Some(Separator::Comma) => (',', Some('.')),
        Some(Separator::Point) => ('.', Some(',')),
        None => ('.', None),
    };
    if signs > 1 || !rest.starts_with(|c: char| c.is_ascii_digit() || c == decimal) {
        return None;
    }
    let (whole, fraction) = rest.split_once(decimal).map_or((rest, None), |(whole, fraction)| (whole, Some(fraction)));
    out.clear();
    out.extend((signs == 1).then_some('-'));
    let is_group_mark =
        |c: &char| Some(*c) == group || matches!(c, ' ' | '\u{a0}' | '\u{202f}' | '\u{2009}' | '\'' | '’');
    match whole.chars().find(is_group_mark) {
        Some(mark) => {
            let groups = whole.split(mark).count();
            for (n, digits) in whole.split(mark).enumerate() {
                let length_fits = match n {
                    0 => (1..=3).contains(&digits.len()) && !digits.starts_with('0'),
                    // India groups by two digits above the thousands: 12,34,567.
                    _ => digits.len() == 3 || digits.len() == 2 && mark == ',' && n + 1 < groups,
                };
                if !length_fits || !digits.bytes().all(|b| b.is_ascii_digit()) {
                    return None;
                }
                out.push_str(digits);
            }
            doubtful |= mark == ' ' || mark == '.' && groups > 2;
        }
        None if whole.contains('.') => return None,
        None => out.push_str(whole),
    }
    if let Some(fraction) = fraction {
        out.push('.');
        out.push_str(fraction);
    }
    let doubtful = doubtful && fraction.is_none() && currency.is_none();
    Some(Notation { number: Number::of(out)?, currency, doubtful })
}

/// Replaces the full-width forms of ASCII characters, which East Asian input methods produce.
pub(crate) fn to_half_width(text: &str) -> Cow<'_, str> {
    let narrow = |c: char| match c {
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(c) - 0xfee0).unwrap_or(c),
        _ => c,
    };
    if text.is_ascii() { Cow::Borrowed(text) } else { Cow::Owned(text.chars().map(narrow).collect()) }
}

/// Whether a valid number could also be a code, such as `2E10`. Programs write exponents as `2e10` or `2E+10`.
pub(crate) fn is_exponent_code(text: &str) -> bool {
    text.bytes().all(|b| b.is_ascii_alphanumeric()) && (text.contains('E') || text.find('e').is_some_and(|at| at > 1))
}

pub(crate) fn is_nan(text: &str) -> bool {
    matches!(text, "NaN" | "nan" | "NAN")
}

pub(crate) fn is_infinity(text: &str) -> bool {
    matches!(text.strip_prefix('-').unwrap_or(text), "inf" | "Inf" | "INF" | "Infinity")
}

/// Whether the text is a number followed by a unit, such as `12 kg` or `5%`.
pub(crate) fn has_unit(text: &str) -> bool {
    let unit = text.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, '.' | ',' | '-'));
    let number = &text[..text.len() - unit.len()];
    let attached =
        matches!(unit, "%" | "‰" | "kg" | "g" | "km" | "m" | "cm" | "mm" | "ms" | "s" | "h" | "k" | "万" | "亿");
    let separate = unit.starts_with([' ', '\u{a0}', '°', '℃']) && unit.chars().count() <= 4;
    number.ends_with(|c: char| c.is_ascii_digit())
        && (attached || separate && !unit.contains(|c: char| c.is_ascii_digit()))
}
