//! `parse_number(text [, decimal_mark])`: numbers as people and spreadsheets write them.

use arrow::array::ArrayRef;
use sightline_context::registry::Registry;
use sightline_passes::overload::{Call, Overload};
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::text::fold_text;

/// The codes of ISO 4217 for circulating currencies, and RMB.
const CURRENCIES: &str = "\
    AED AFN ALL AMD ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BOB BRL BSD BTN BWP BYN BZD CAD CDF CHF \
    CLP CNY COP CRC CUP CVE CZK DJF DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GNF GTQ GYD HKD HNL HTG \
    HUF IDR ILS INR IQD IRR ISK JMD JOD JPY KES KGS KHR KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD LSL LYD MAD MDL MGA \
    MKD MMK MNT MOP MRU MUR MVR MWK MXN MYR MZN NAD NGN NIO NOK NPR NZD OMR PAB PEN PGK PHP PKR PLN PYG QAR RMB RON \
    RSD RUB RWF SAR SBD SCR SDG SEK SGD SHP SLE SOS SRD SSP STN SVC SYP SZL THB TJS TMT TND TOP TRY TTD TWD TZS UAH \
    UGX USD UYU UZS VES VND VUV WST XAF XCD XCG XOF XPF YER ZAR ZMW ZWG";

pub(super) fn register(registry: &mut Registry) {
    for count in 1..=2 {
        let function =
            Overload::function("parse_number", vec![SqlType::Text; count], SqlType::Numeric(None), parse_rows);
        registry.add(function.describe(
            "Reads a number with group separators, a currency, a percent sign or parentheses. The decimal mark is `.` or `,`.",
        ));
    }
}

fn parse_rows(call: &Call) -> Result<ArrayRef> {
    let mut column = ColumnBuilder::with_capacity(&SqlType::Numeric(None), call.rows);
    for row in 0..call.rows {
        let is_null = (0..call.count()).any(|n| call.is_null(n, row));
        let plain = if is_null { None } else { write_plainly(&fold_text(call.text(0, row)), read_mark(call, row)?) };
        // A number may still be too large for `numeric`.
        if plain.is_none_or(|plain| column.append_text(&plain, call.style).is_err()) {
            column.append_null();
        }
    }
    column.finish()
}

fn read_mark(call: &Call, row: usize) -> Result<char> {
    match (call.count() > 1).then(|| call.text(1, row)) {
        None | Some(".") => Ok('.'),
        Some(",") => Ok(','),
        Some(_) => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "the decimal mark must be \".\" or \",\"")),
    }
}

/// Returns the number in the input format of `numeric`.
fn write_plainly(text: &str, mark: char) -> Option<String> {
    let start = text.find(|c: char| c.is_ascii_digit() || c == mark)?;
    let end = text.rfind(|c: char| c.is_ascii_digit() || c == mark)? + 1;
    let (is_negative, is_percent) = read_affixes(&text[..start], &text[end..])?;
    let (mantissa, exponent) = text[start..end].split_once(['e', 'E']).unwrap_or((&text[start..end], "0"));
    let exponent = exponent.parse::<i32>().ok()?.checked_sub(if is_percent { 2 } else { 0 })?;
    let (whole, fraction) = mantissa.split_once(mark).unwrap_or((mantissa, ""));
    let whole = join_groups(whole)?;
    let is_valid = is_digits(fraction) && !(whole.is_empty() && fraction.is_empty());
    is_valid.then(|| format!("{}0{whole}.{fraction}e{exponent}", if is_negative { "-" } else { "" }))
}

fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Removes the group separators. Groups of another length than 3, or 2 as in India, suggest another decimal mark.
fn join_groups(whole: &str) -> Option<String> {
    let Some(separator) = whole.chars().find(|c| !c.is_ascii_digit()) else { return Some(whole.to_string()) };
    let groups = Vec::from_iter(whole.split(separator));
    let [first, middle @ .., last] = groups.as_slice() else { return None };
    let is_grouped = matches!(separator, ',' | '.' | ' ' | '\'' | '_')
        && groups.iter().all(|group| is_digits(group))
        && (1..=3).contains(&first.len())
        && !first.starts_with('0')
        && [2, 3].iter().any(|length| middle.iter().all(|group| group.len() == *length))
        && last.len() == 3;
    is_grouped.then(|| groups.concat())
}

/// Returns whether the number is negative, and whether it is a percentage. Unknown text, such as a unit, may change its value.
fn read_affixes(before: &str, after: &str) -> Option<(bool, bool)> {
    let is_enclosed = before.contains('(') && after.contains(')');
    let count = |wanted: &[char]| before.matches(wanted).count() + after.matches(wanted).count();
    let (signs, percents) = (count(&['+', '-']) + usize::from(is_enclosed), count(&['%']));
    let is_valid = signs <= 1 && percents <= 1 && count(&['(', ')']) == 2 * usize::from(is_enclosed);
    let [before, after] = [before, after].map(|affix| affix.trim_matches([' ', '+', '-', '%', '(', ')']));
    let is_known = match (before, after) {
        ("", "") => true,
        ("", currency) | (currency, "") => percents == 0 && is_currency(currency),
        _ => percents == 0 && is_currency(before) && is_currency(after),
    };
    (is_valid && is_known).then_some((is_enclosed || count(&['-']) == 1, percents == 1))
}

/// A symbol, which may have a country as in `US$`, or a code.
fn is_currency(text: &str) -> bool {
    let symbol = text.trim_start_matches(|c: char| c.is_ascii_uppercase());
    let (capitals, mut chars) = (text.len() - symbol.len(), symbol.chars());
    match (chars.next(), chars.next()) {
        (None, _) => CURRENCIES.split(' ').any(|code| code == text),
        (Some('$' | '£' | '¥' | '￥' | '฿' | '元' | '円' | '\u{20a0}'..='\u{20c0}'), None) => capitals <= 2,
        _ => false,
    }
}
