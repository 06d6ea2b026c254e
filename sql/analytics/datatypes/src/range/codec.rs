//! The text and binary formats of ranges (<https://www.postgresql.org/docs/15/rangetypes.html#RANGETYPES-IO>).

use datafusion::scalar::ScalarValue;
use sightline_functions::input::{parse_binary, parse_text_styled};
use sightline_numeric::{bytes, wire};
use sightline_types::codec::Style;
use sightline_types::codec::binary::with_length;
use sightline_types::codec::datetime::{PG_EPOCH_DAYS, PG_EPOCH_US, write_date, write_timestamp};
use sightline_types::codec::scalar::write_int;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::{Codec, Convert, ExtensionType};
use sightline_types::zone::is_infinite;

use super::value::{Element, build_range, read_range, write_range};
use super::{RANGES, find_subtype};
use crate::refuse_binary;

/// The flags of the binary format; each pair is for the lower and the upper bound.
const EMPTY: u8 = 1;
const INCLUSIVE: [u8; 2] = [2, 4];
const INFINITE: [u8; 2] = [8, 16];

/// The codec of the N-th of [`RANGES`].
pub(super) fn build_codec<const N: usize>() -> Codec {
    let key: Convert = |stored, out| write_range(read_range(RANGES[N], stored), true, out);
    Codec {
        ty: RANGES[N],
        parse: |text, style, out| parse(RANGES[N], text, style, out),
        format: |stored, style, out| format(RANGES[N], stored, style, out),
        receive: |data, out| receive(RANGES[N], data, out),
        send: |stored, out| send(RANGES[N], stored, out),
        key: (RANGES[N] == ExtensionType::NumRange).then_some(key),
        modifier: None,
    }
}

fn convert_scalar(value: &ScalarValue) -> Option<Element<'_>> {
    match value {
        ScalarValue::Int32(value) | ScalarValue::Date32(value) => value.map(|value| Element::Integer(value.into())),
        ScalarValue::Int64(value) | ScalarValue::TimestampMicrosecond(value, _) => value.map(Element::Integer),
        ScalarValue::LargeBinary(value) => value.as_deref().map(Element::Numeric),
        _ => None,
    }
}

fn encode_bounds(ty: ExtensionType, values: &[ScalarValue; 2], inclusive: [bool; 2], out: &mut Vec<u8>) -> Result<()> {
    write_range(build_range(ty, [0, 1].map(|n| (convert_scalar(&values[n]), inclusive[n])))?, false, out);
    Ok(())
}

/// The text of each bound, none for an infinite one, and whether it is inclusive.
type Literal = ([Option<String>; 2], [bool; 2]);

/// None for `empty`. The error is the detail of the message.
fn split_literal(text: &str) -> Result<Option<Literal>, &'static str> {
    let text = text.trim_ascii_start();
    if let Some((word, rest)) = text.split_at_checked(5)
        && word.eq_ignore_ascii_case("empty")
    {
        return if rest.trim_ascii().is_empty() { Ok(None) } else { Err("Junk after \"empty\" key word.") };
    }
    let mut rest = text.chars().peekable();
    let opening = rest.next_if(|c| matches!(c, '[' | '(')).ok_or("Missing left parenthesis or bracket.")?;
    let (lower, separator) = read_bound(&mut rest)?;
    if separator != ',' {
        return Err("Missing comma after lower bound.");
    }
    let (upper, closing) = read_bound(&mut rest)?;
    if closing == ',' {
        return Err("Too many commas.");
    }
    if !rest.all(|c| c.is_ascii_whitespace()) {
        return Err("Junk after right parenthesis or bracket.");
    }
    Ok(Some(([lower, upper], [opening == '[', closing == ']'])))
}

/// A bound without its quotes, and the character that ends it.
fn read_bound(rest: &mut std::iter::Peekable<std::str::Chars>) -> Result<(Option<String>, char), &'static str> {
    const CUT: &str = "Unexpected end of input.";
    let (mut bound, mut is_quoted) = (None::<String>, false);
    loop {
        let next = rest.next().ok_or(CUT)?;
        if !is_quoted && matches!(next, ',' | ')' | ']') {
            return Ok((bound, next));
        }
        let bound = bound.get_or_insert_default();
        match next {
            '\\' => bound.push(rest.next().ok_or(CUT)?),
            '"' if is_quoted && rest.next_if_eq(&'"').is_some() => bound.push('"'),
            '"' => is_quoted = !is_quoted,
            other => bound.push(other),
        }
    }
}

fn parse(ty: ExtensionType, text: &str, style: &Style, out: &mut Vec<u8>) -> Result<()> {
    let literal = split_literal(text).map_err(|detail| {
        Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("malformed range literal: \"{text}\"")).detail(detail)
    })?;
    let Some((texts, inclusive)) = literal else {
        write_range(None, false, out);
        return Ok(());
    };
    let [lower, upper] =
        texts.map(|text| text.map_or(Ok(ScalarValue::Null), |text| parse_text_styled(&find_subtype(ty), &text, style)));
    encode_bounds(ty, &[lower?, upper?], inclusive, out)
}

fn format_element(ty: ExtensionType, element: Element, style: &Style, out: &mut Vec<u8>) {
    let start = out.len();
    match (element, ty) {
        (Element::Numeric(value), _) => bytes::decode(value).write(out),
        (Element::Integer(day), ExtensionType::DateRange) => write_date(out, day as i32, style),
        (Element::Integer(us), ExtensionType::TsRange) => write_timestamp(out, us, false, style),
        (Element::Integer(us), ExtensionType::TsTzRange) => write_timestamp(out, us, true, style),
        (Element::Integer(value), _) => write_int(out, value),
    }
    if out[start..].contains(&b' ') {
        out.insert(start, b'"');
        out.push(b'"');
    }
}

fn format(ty: ExtensionType, stored: &[u8], style: &Style, out: &mut Vec<u8>) {
    let Some(span) = read_range(ty, stored) else { return out.extend_from_slice(b"empty") };
    out.push(if span.lower.is_inclusive { b'[' } else { b'(' });
    for (bound, end) in [(span.lower, b','), (span.upper, if span.upper.is_inclusive { b']' } else { b')' })] {
        if let Some(value) = bound.value {
            format_element(ty, value, style, out);
        }
        out.push(end);
    }
}

fn receive(ty: ExtensionType, mut data: &[u8], out: &mut Vec<u8>) -> Result<()> {
    let flags = *data.split_off_first().ok_or_else(refuse_binary)?;
    let mut values = [ScalarValue::Null, ScalarValue::Null];
    for (value, _) in values.iter_mut().zip(INFINITE).filter(|(_, infinite)| flags & (EMPTY | infinite) == 0) {
        let length = data.split_off(..4).and_then(|length| length.try_into().ok()).map(u32::from_be_bytes);
        let bound = length.and_then(|length| data.split_off(..length as usize)).ok_or_else(refuse_binary)?;
        *value = parse_binary(&find_subtype(ty), bound)?;
    }
    if !data.is_empty() {
        return Err(refuse_binary());
    }
    if flags & EMPTY != 0 {
        write_range(None, false, out);
        return Ok(());
    }
    encode_bounds(ty, &values, INCLUSIVE.map(|flag| flags & flag != 0), out)
}

fn send_element(ty: ExtensionType, element: Element, out: &mut Vec<u8>) {
    match (element, ty) {
        (Element::Numeric(value), _) => wire::write(&bytes::decode(value), out),
        (Element::Integer(value), ExtensionType::Int4Range) => out.extend((value as i32).to_be_bytes()),
        (Element::Integer(day), ExtensionType::DateRange) => out.extend(match day as i32 {
            infinite @ (i32::MIN | i32::MAX) => infinite.to_be_bytes(),
            day => day.saturating_sub(PG_EPOCH_DAYS).to_be_bytes(),
        }),
        (Element::Integer(us), ExtensionType::TsRange | ExtensionType::TsTzRange) if !is_infinite(us) => {
            out.extend(us.saturating_sub(PG_EPOCH_US).to_be_bytes());
        }
        (Element::Integer(value), _) => out.extend(value.to_be_bytes()),
    }
}

fn send(ty: ExtensionType, stored: &[u8], out: &mut Vec<u8>) {
    let Some(span) = read_range(ty, stored) else { return out.push(EMPTY) };
    let (bounds, flags_at) = ([span.lower, span.upper], out.len());
    out.push(0);
    for (n, bound) in bounds.into_iter().enumerate() {
        match bound.value {
            Some(value) => with_length(out, |out| send_element(ty, value, out)),
            None => out[flags_at] |= INFINITE[n],
        }
        if bound.is_inclusive {
            out[flags_at] |= INCLUSIVE[n];
        }
    }
}
