//! Amounts as text, in the C locale.

use sightline_types::error::{Error, Result, SqlState};

const SMALL_NUMBERS: [&str; 20] = [
    "zero",
    "one",
    "two",
    "three",
    "four",
    "five",
    "six",
    "seven",
    "eight",
    "nine",
    "ten",
    "eleven",
    "twelve",
    "thirteen",
    "fourteen",
    "fifteen",
    "sixteen",
    "seventeen",
    "eighteen",
    "nineteen",
];
const TENS: [&str; 8] = ["twenty", "thirty", "forty", "fifty", "sixty", "seventy", "eighty", "ninety"];
const SCALES: [&str; 6] = ["", " thousand ", " million ", " billion ", " trillion ", " quadrillion "];

fn skip_currency(text: &str) -> &str {
    let text = text.trim_ascii_start();
    text.strip_prefix('$').unwrap_or(text).trim_ascii_start()
}

/// Reads forms such as `-$1,234.50`, `(12)` and `12-`. A third decimal rounds the cents.
pub(super) fn parse_cents(text: &str) -> Result<i64> {
    let signed = skip_currency(text);
    let mut rest = skip_currency(signed.strip_prefix(['-', '(', '+']).unwrap_or(signed)).as_bytes();
    let (mut cents, mut decimals) = (0_i128, None);
    while let [next, after @ ..] = rest {
        match next {
            b'0'..=b'9' if decimals != Some(2) => {
                cents = cents.saturating_mul(10).saturating_add((next - b'0').into());
                decimals = decimals.map(|count| count + 1);
            }
            b'.' if decimals.is_none() => decimals = Some(0),
            b',' => {}
            _ => break,
        }
        rest = after;
    }
    let mut suffix = rest.iter().skip_while(|byte| byte.is_ascii_digit());
    if !suffix.all(|byte| byte.is_ascii_whitespace() || b")-+$".contains(byte)) {
        let message = format!("invalid input syntax for type money: \"{text}\"");
        return Err(Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message));
    }
    let rounding = i128::from(matches!(rest, [b'5'..=b'9', ..]));
    let cents = cents.saturating_mul(10_i128.pow(2 - decimals.unwrap_or(0))).saturating_add(rounding);
    let is_negative = signed.starts_with(['-', '(']) || rest.contains(&b'-');
    i64::try_from(if is_negative { -cents } else { cents }).map_err(|_| {
        Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("value \"{text}\" is out of range for type money"))
    })
}

pub(super) fn format_cents(cents: i64, out: &mut Vec<u8>) {
    out.extend_from_slice(if cents < 0 { b"-$" } else { b"$" });
    let digits = format!("{:03}", cents.unsigned_abs());
    let (dollars, fraction) = digits.as_bytes().split_at(digits.len() - 2);
    for (n, group) in dollars.rchunks(3).rev().enumerate() {
        out.extend((n > 0).then_some(b','));
        out.extend_from_slice(group);
    }
    out.push(b'.');
    out.extend_from_slice(fraction);
}

/// The text of `cash_words`, with PostgreSQL's spacing.
pub(super) fn spell_cents(amount: i64) -> String {
    let (dollars, cents) = (amount.unsigned_abs() / 100, amount.unsigned_abs() % 100);
    let mut words = String::from(if amount < 0 { "minus " } else { "" });
    for (power, scale) in SCALES.iter().enumerate().rev() {
        let group = dollars / 1000_u64.pow(power as u32) % 1000;
        if group > 0 || (power == 0 && dollars == 0) {
            words.extend([spell_group(group as usize).as_str(), scale]);
        }
    }
    words[..1].make_ascii_uppercase();
    let plural = |count: u64| if count == 1 { "" } else { "s" };
    format!("{words} dollar{} and {} cent{}", plural(dollars), spell_group(cents as usize), plural(cents))
}

/// Spells a number below 1,000.
fn spell_group(number: usize) -> String {
    match (number / 100, number % 100) {
        (0, rest @ ..20) => SMALL_NUMBERS[rest].to_string(),
        (0, rest) if rest.is_multiple_of(10) => TENS[rest / 10 - 2].to_string(),
        (0, rest) => format!("{} {}", TENS[rest / 10 - 2], SMALL_NUMBERS[rest % 10]),
        (hundreds, 0) => format!("{} hundred", SMALL_NUMBERS[hundreds]),
        (hundreds, rest @ ..20) => format!("{} hundred and {}", SMALL_NUMBERS[hundreds], SMALL_NUMBERS[rest]),
        (hundreds, rest) => format!("{} hundred {}", SMALL_NUMBERS[hundreds], spell_group(rest)),
    }
}
