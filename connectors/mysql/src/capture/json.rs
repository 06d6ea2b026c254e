//! Converts MySQL's binary JSON to the text that a query returns, apart from white space.
//!
//! A container has its count and size, then for an object an entry for each key (offset and length), then an entry for
//! each value (type and offset). Offsets count from the container's start, and take two bytes in a small container and
//! four in a large one. A value that fits is stored in place of its offset.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sightline_connectors::failure::report_bad_response;
use sightline_connectors::memory::MESSAGE_BYTES_MAX;
use sightline_types::error::{Error, Result, SqlState};

use super::image::{push_decimal, push_packed_date, push_packed_datetime, push_packed_time};
use crate::reader::Reader;
use crate::values::{code, parse_utf8, push_display};

/// MySQL's own limit.
const DEPTH_MAX: usize = 100;

const SMALL_OBJECT: u8 = 0;
const LARGE_OBJECT: u8 = 1;
const LARGE_ARRAY: u8 = 3;
const LITERAL: u8 = 4;
const INT16: u8 = 5;
const UINT16: u8 = 6;
const INT32: u8 = 7;
const UINT32: u8 = 8;
const INT64: u8 = 9;
const UINT64: u8 = 10;
const DOUBLE: u8 = 11;
const STRING: u8 = 12;
const OPAQUE: u8 = 15;

pub(super) fn push_json(out: &mut String, bytes: &[u8]) -> Result<()> {
    // An empty value is JSON's null.
    let (kind, data) = bytes.split_first().unwrap_or((&LITERAL, &[0]));
    push_value(out, *kind, Reader(data), 0)
}

fn push_value(out: &mut String, kind: u8, mut data: Reader<'_>, depth: usize) -> Result<()> {
    // Offsets may overlap, so the size of the input does not bound the output.
    if depth > DEPTH_MAX || out.len() > MESSAGE_BYTES_MAX {
        return Err(Error::new(SqlState::INVALID_BINARY_REPRESENTATION, "a JSON value is too large or too deep"));
    }
    match kind {
        ..=LARGE_ARRAY => push_container(out, kind, data, depth)?,
        LITERAL => out.push_str(["null", "true", "false"][data.read_size(1)?.min(2)]),
        INT16 | INT32 | INT64 => push_display(out, data.read_signed(2 << ((kind - INT16) / 2))?),
        UINT16 | UINT32 | UINT64 => push_display(out, data.read_unsigned(2 << ((kind - UINT16) / 2))?),
        DOUBLE => push_double(out, f64::from_bits(data.read_unsigned(8)?)),
        STRING => push_string(out, parse_utf8(read_variable(&mut data)?)?),
        OPAQUE => push_opaque(out, data.read_byte()?, read_variable(&mut data)?)?,
        _ => return Err(report_bad_response("a JSON value has an unknown type")),
    }
    Ok(())
}

fn push_container(out: &mut String, kind: u8, data: Reader<'_>, depth: usize) -> Result<()> {
    let is_object = matches!(kind, SMALL_OBJECT | LARGE_OBJECT);
    let width = if matches!(kind, LARGE_OBJECT | LARGE_ARRAY) { 4 } else { 2 };
    let seek = |offset: usize| {
        let mut reader = data;
        reader.take(offset).map(|_| reader)
    };
    let count = seek(0)?.read_size(width)?;
    let mut keys = seek(2 * width)?;
    let mut values = seek(2 * width + if is_object { count * (width + 2) } else { 0 })?;
    out.push(if is_object { '{' } else { '[' });
    for index in 0..count {
        out.push_str(if index == 0 { "" } else { "," });
        if is_object {
            push_string(out, parse_utf8(seek(keys.read_size(width)?)?.take(keys.read_size(2)?)?)?);
            out.push(':');
        }
        let (kind, mut entry) = (values.read_byte()?, Reader(values.take(width)?));
        let is_inline = matches!(kind, LITERAL | INT16 | UINT16) || (width == 4 && matches!(kind, INT32 | UINT32));
        push_value(out, kind, if is_inline { entry } else { seek(entry.read_size(width)?)? }, depth + 1)?;
    }
    out.push(if is_object { '}' } else { ']' });
    Ok(())
}

/// Uses an exponent where MySQL does, since `jsonb` keeps the scale: `1e15` and `1000000000000000.0` print differently.
fn push_double(out: &mut String, number: f64) {
    let is_whole = number.fract() == 0.0;
    match number.abs() {
        ..1e15 if is_whole => push_display(out, format_args!("{number:.1}")),
        1e-15.. if !is_whole => push_display(out, number),
        _ => push_display(out, format_args!("{number:e}")),
    }
}

/// A value of an SQL type.
fn push_opaque(out: &mut String, ty: u8, bytes: &[u8]) -> Result<()> {
    let (mut reader, mut text) = (Reader(bytes), String::new());
    match ty {
        code::DECIMAL => {
            let (precision, scale) = (reader.read_size(1)?, reader.read_size(1)?);
            return push_decimal(out, reader.0, precision, scale);
        }
        code::DATE => push_packed_date(&mut text, reader.read_signed(8)?),
        code::TIME => push_packed_time(&mut text, reader.read_signed(8)?),
        code::DATETIME | code::TIMESTAMP => push_packed_datetime(&mut text, reader.read_signed(8)?),
        _ => {
            // MySQL breaks lines after 76 characters.
            let lines: Vec<String> = bytes.chunks(57).map(|line| STANDARD.encode(line)).collect();
            text = format!("base64:type{ty}:{}", lines.join("\n"));
        }
    }
    if matches!(ty, code::TIME | code::DATETIME | code::TIMESTAMP) && !text.contains('.') {
        text.push_str(".000000");
    }
    push_string(out, &text);
    Ok(())
}

fn push_string(out: &mut String, text: &str) {
    push_display(out, serde_json::Value::from(text));
}

/// Bytes whose length has seven bits in each byte.
fn read_variable<'a>(reader: &mut Reader<'a>) -> Result<&'a [u8]> {
    let mut length = 0;
    for shift in [0, 7, 14, 21, 28] {
        let byte = reader.read_size(1)?;
        length |= (byte & 0x7f) << shift;
        if byte < 0x80 {
            break;
        }
    }
    reader.take(length)
}
