//! `normalize_phone(text [, calling_code])`: phone numbers in the format of E.164. It does not validate them.

use std::ops::RangeInclusive;

use arrow::array::{ArrayRef, StringViewArray};
use arrow::datatypes::Int32Type;
use sightline_context::registry::Registry;
use sightline_passes::overload::{Call, Overload};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::text::fold_text;

/// With the calling code.
const DIGITS: RangeInclusive<usize> = 7..=15;
const NATIONAL_DIGITS_MIN: usize = 6;

pub(super) fn register(registry: &mut Registry) {
    for arguments in [vec![SqlType::Text], vec![SqlType::Text, SqlType::Integer]] {
        registry.add(Overload::function("normalize_phone", arguments, SqlType::Text, normalize_rows).describe(
            "A phone number as `+` and digits. The second argument is the calling code of numbers that have none.",
        ));
    }
}

fn normalize_rows(call: &Call) -> Result<ArrayRef> {
    call.map::<StringViewArray, String>(|row| {
        let code = (call.count() > 1).then(|| call.value::<Int32Type>(1, row));
        if code.is_some_and(|code| !(1..=999).contains(&code)) {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "a calling code must be between 1 and 999"));
        }
        Ok(normalize_phone(&fold_text(call.text(0, row)), code))
    })
}

fn normalize_phone(text: &str, code: Option<i32>) -> Option<String> {
    // `+44 (0)20 …` shows a digit that is dialled only within the country.
    let compact = text.replace("(0)", "").replace([' ', '-', '.', '/', '(', ')'], "");
    let exits: &[&str] = if code == Some(1) { &["+", "011", "00"] } else { &["+", "00"] };
    let digits = match exits.iter().find_map(|exit| compact.strip_prefix(*exit)) {
        Some(international) => international.to_string(),
        None => format!("{}{}", code?, find_national_number(&compact, code?)?),
    };
    let is_valid = DIGITS.contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit());
    (is_valid && !digits.starts_with('0')).then(|| format!("+{digits}"))
}

/// Removes the digits that are dialled only within the country, or a calling code that is written without `+`.
fn find_national_number(number: &str, code: i32) -> Option<&str> {
    let national = match code {
        1 => Some(number.strip_prefix('1').unwrap_or(number)).filter(|rest| rest.len() == 10)?,
        _ if let Some(rest) = number.strip_prefix(&code.to_string()) => match includes_code(number.len(), code)? {
            true => rest,
            false => number,
        },
        7 if number.len() == 11 => number.strip_prefix('8')?,
        36 => number.strip_prefix("06").unwrap_or(number),
        // In Italy, Côte d'Ivoire, Benin, the Congo and San Marino the zero is part of the number.
        39 | 225 | 229 | 242 | 378 => number,
        _ => number.strip_prefix('0').unwrap_or(number),
    };
    (national.len() >= NATIONAL_DIGITS_MIN).then_some(national)
}

/// Whether a number that starts like its calling code is too long to be a national one. None if that is uncertain.
fn includes_code(digits: usize, code: i32) -> Option<bool> {
    let national_digits_max = match code {
        45 | 47 | 65 | 852 | 853 => 8,
        31 | 32 | 33 | 34 | 41 | 48 | 61 | 351 => 9,
        7 | 39 | 44 | 52 | 90 | 91 => 10,
        55 | 86 => 11,
        _ => return (digits > 11).then_some(true),
    };
    Some(digits > national_digits_max)
}
