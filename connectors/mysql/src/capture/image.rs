//! Decodes the values of the binary log, which are in the storage format and in the column's character set.

use std::sync::Arc;

use encoding_rs::Encoding;
use sightline_connectors::failure::report_bad_response;
use sightline_types::civil::civil_from_days;
use sightline_types::error::{Error, Result};
use sightline_types::hex::push_hex;
use sightline_types::sql_type::SqlType;

use super::codes::{ASKED_CHARACTER_SETS, Codes};
use super::json::push_json;
use crate::catalog::Column;
use crate::reader::Reader;
use crate::values::{code, push_bytea, push_date, push_display, push_time, report_bad_text};

/// How a column is stored, from the log's table map.
#[derive(Clone, Copy)]
pub(super) struct Format {
    code: u8,
    /// The bytes of a value, or of its length if `has_length`.
    width: usize,
    has_length: bool,
    /// The digits of a decimal, or the bytes of a BINARY.
    size: usize,
    scale: usize,
}

pub(super) fn read_formats(codes: &[u8], mut metadata: Reader<'_>) -> Result<Vec<Format>> {
    codes.iter().map(|code| Format::read(*code, &mut metadata)).collect()
}

impl Format {
    fn read(code: u8, metadata: &mut Reader<'_>) -> Result<Format> {
        let fixed = |width| Format { code, width, has_length: false, size: 0, scale: 0 };
        let variable = |width| Format { has_length: true, ..fixed(width) };
        let string = |size: usize| Format { size, ..variable(if size < 256 { 1 } else { 2 }) };
        Ok(match code {
            code::TINY | code::YEAR => fixed(1),
            code::SHORT => fixed(2),
            code::INT24 | code::DATE => fixed(3),
            code::LONG => fixed(4),
            code::LONGLONG => fixed(8),
            code::FLOAT | code::DOUBLE => fixed(metadata.read_size(1)?),
            code::TIME2 => fixed(3 + metadata.read_size(1)?.min(6).div_ceil(2)),
            code::TIMESTAMP2 => fixed(4 + metadata.read_size(1)?.min(6).div_ceil(2)),
            code::DATETIME2 => fixed(5 + metadata.read_size(1)?.min(6).div_ceil(2)),
            // The metadata has the bits beyond whole bytes, then the whole bytes.
            code::BIT => fixed(metadata.read_size(1)?.div_ceil(8) + metadata.read_size(1)?),
            code::DECIMAL => {
                let (size, scale) = (metadata.read_size(1)?, metadata.read_size(1)?);
                Format {
                    size,
                    scale,
                    ..fixed(count_decimal_bytes(size.saturating_sub(scale)) + count_decimal_bytes(scale))
                }
            }
            code::BLOB | code::GEOMETRY | code::JSON | code::VECTOR => variable(metadata.read_size(1)?),
            code::VARCHAR => string(metadata.read_size(2)?),
            // CHAR, BINARY, ENUM and SET share this code. The first byte of the metadata has the real type.
            code::STRING => match (metadata.read_byte()?, metadata.read_size(1)?) {
                (real @ (code::ENUM | code::SET), width) => Format { code: real, ..fixed(width) },
                // Two bits of the real type hold the high bits of the length, inverted.
                (real, low) => string(low | (usize::from(!real & 0x30) << 4)),
            },
            _ => {
                let error =
                    Error::unsupported(format!("the binary log has a column of type {code}, which cannot be decoded"));
                return Err(
                    error.hint("Rebuild tables with old date and time formats, and do not use compressed columns.")
                );
            }
        })
    }

    pub(super) fn take_value<'a>(&self, body: &mut Reader<'a>) -> Result<&'a [u8]> {
        if self.has_length { body.read_prefixed(self.width) } else { body.take(self.width) }
    }
}

/// Converts the values of one column to text.
pub(super) struct Decoder {
    pub(super) column: Column,
    /// None if the server has to be asked for `codes`.
    encoding: Option<&'static Encoding>,
    pub(super) codes: Option<Arc<Codes>>,
}

impl Decoder {
    pub(super) fn new(column: &Column) -> Result<Decoder> {
        let refuse = |what: String| Error::unsupported(format!("column `{}` cannot be captured: {what}", column.name));
        let encoding = match column.character_set.as_str() {
            "" if column.ty == SqlType::Text => {
                return Err(refuse(format!("type {} is not supported", column.type_name)));
            }
            "" | "binary" | "utf8mb4" | "utf8mb3" | "utf8" | "ascii" => encoding_rs::UTF_8,
            // The labels come from the catalog. It shows a character outside the BMP as a question mark.
            _ if !column.labels.is_empty() => encoding_rs::UTF_8,
            "latin1" => encoding_rs::WINDOWS_1252,
            "latin2" => encoding_rs::ISO_8859_2,
            "cp1250" => encoding_rs::WINDOWS_1250,
            "cp1251" => encoding_rs::WINDOWS_1251,
            "koi8r" => encoding_rs::KOI8_R,
            "gbk" | "gb18030" => encoding_rs::GB18030,
            "euckr" => encoding_rs::EUC_KR,
            "cp932" => encoding_rs::SHIFT_JIS,
            "ucs2" | "utf16" => encoding_rs::UTF_16BE,
            name if ASKED_CHARACTER_SETS.contains(&name) => {
                return Ok(Decoder { column: column.clone(), encoding: None, codes: None });
            }
            other => return Err(refuse(format!("character set {other} is not supported"))),
        };
        Ok(Decoder { column: column.clone(), encoding: Some(encoding), codes: None })
    }

    pub(super) fn needs_codes(&self) -> bool {
        self.encoding.is_none()
    }

    pub(super) fn decode(&self, format: Format, bytes: &[u8]) -> Result<String> {
        let (mut text, mut reader) = (String::new(), Reader(bytes));
        let out = &mut text;
        match format.code {
            code::TINY | code::SHORT | code::INT24 | code::LONG | code::LONGLONG => {
                // The type code is the same for both, so the sign comes from the catalog.
                if self.column.is_unsigned {
                    push_display(out, reader.read_unsigned(bytes.len())?);
                } else {
                    push_display(out, reader.read_signed(bytes.len())?);
                }
            }
            code::YEAR => {
                push_display(out, reader.read_unsigned(1).map(|year| if year == 0 { 0 } else { 1900 + year })?)
            }
            code::BIT => push_display(out, reader.read_big_endian(bytes.len())?),
            code::FLOAT => push_display(out, f32::from_bits(reader.read_unsigned(4)? as u32)),
            code::DOUBLE => push_display(out, f64::from_bits(reader.read_unsigned(8)?)),
            code::DECIMAL => push_decimal(out, bytes, format.size, format.scale)?,
            code::DATE => {
                let date = reader.read_unsigned(3)?;
                push_date(out, date >> 9, (date >> 5) & 15, date & 31);
            }
            code::TIME2 => push_packed_time(out, unpack_temporal(bytes, 3)?),
            code::DATETIME2 => push_packed_datetime(out, unpack_temporal(bytes, 5)?),
            code::TIMESTAMP2 => push_timestamp(out, reader)?,
            code::ENUM => {
                // 0 is the empty string that replaces an invalid value.
                if let Some(index) = reader.read_size(bytes.len())?.checked_sub(1) {
                    out.push_str(self.get_label(index)?);
                }
            }
            code::SET => {
                let bits = reader.read_unsigned(bytes.len())?;
                let labels = (0..64).filter(|index| (bits >> index) & 1 == 1).map(|index| self.get_label(index));
                out.push_str(&labels.collect::<Result<Vec<_>>>()?.join(","));
            }
            code::JSON => push_json(out, bytes)?,
            _ => self.push_string(out, format, bytes)?,
        }
        Ok(text)
    }

    fn get_label(&self, index: usize) -> Result<&str> {
        self.column
            .labels
            .get(index)
            .map(String::as_str)
            .ok_or_else(|| report_bad_response("an enum or set has no such member"))
    }

    fn push_string(&self, out: &mut String, format: Format, bytes: &[u8]) -> Result<()> {
        // The log omits the trailing zeros of a value of fixed length.
        let padding = if format.code == code::STRING { format.size.saturating_sub(bytes.len()) } else { 0 };
        match self.column.ty {
            SqlType::Bytea => {
                push_bytea(out, bytes);
                out.push_str(&"00".repeat(padding));
            }
            SqlType::Uuid => {
                push_hex(out, bytes);
                out.push_str(&"00".repeat(padding));
                for position in [8, 13, 18, 23] {
                    out.insert(position.min(out.len()), '-');
                }
            }
            _ => {
                let text = match self.encoding {
                    Some(encoding) => encoding.decode_without_bom_handling_and_without_replacement(bytes),
                    None => self.codes.as_ref().and_then(|codes| codes.decode(bytes)).map(Into::into),
                };
                let text = text.ok_or_else(|| report_bad_text(&self.column.character_set))?;
                if self.column.character_set == "gb18030" {
                    push_gb18030(out, bytes, &text);
                } else {
                    out.push_str(&text);
                }
            }
        }
        Ok(())
    }
}

/// `text` is what encoding_rs made of the bytes. It follows the standard of 2022, whereas MySQL still maps 19 codes to
/// private use, such as A6D9 to U+E78D instead of U+FE10. Changes must have the same text as the first copy.
fn push_gb18030(out: &mut String, mut bytes: &[u8], text: &str) {
    for decoded in text.chars() {
        let (width, private) = match *bytes {
            [0x81..=0xfe, b'0'..=b'9', ..] => (4, None),
            [0xa3, 0xa0, ..] => (2, Some(0xe5e5)),
            [0xa6, low @ 0xd9..=0xdf, ..] => (2, Some(0xe78d + u32::from(low - 0xd9))),
            [0xa6, low @ 0xec..=0xed, ..] => (2, Some(0xe794 + u32::from(low - 0xec))),
            [0xa6, 0xf3, ..] => (2, Some(0xe796)),
            [0xfe, low @ (0x59 | 0x61 | 0x66 | 0x67 | 0x6d | 0x7e), ..] => (2, Some(0xe81e + u32::from(low - 0x59))),
            [0xfe, low @ (0x90 | 0xa0), ..] => (2, Some(0xe854 + u32::from(low - 0x90))),
            [0x81..=0xfe, ..] => (2, None),
            _ => (1, None),
        };
        out.push(private.and_then(char::from_u32).unwrap_or(decoded));
        bytes = bytes.get(width..).unwrap_or_default();
    }
}

/// Nine digits take four bytes.
fn count_decimal_bytes(digits: usize) -> usize {
    digits / 9 * 4 + (digits % 9).div_ceil(2)
}

/// The digits are in big-endian groups of nine, counted from the point. A negative number has all bits inverted.
pub(super) fn push_decimal(out: &mut String, bytes: &[u8], precision: usize, scale: usize) -> Result<()> {
    let is_negative = Reader(bytes).read_byte()? & 0x80 == 0;
    let mut plain: Vec<u8> = bytes.iter().take(128).map(|byte| if is_negative { !byte } else { *byte }).collect();
    // The top bit is stored flipped, so that the bytes sort as the numbers do.
    plain[0] ^= 0x80;
    let whole = precision.saturating_sub(scale);
    let nines = std::iter::repeat_n(9, whole / 9 + scale / 9);
    let (mut reader, mut digits) = (Reader(&plain), String::new());
    for width in std::iter::once(whole % 9).chain(nines).chain([scale % 9]).filter(|width| *width > 0) {
        let group = reader.read_big_endian(count_decimal_bytes(width))?;
        push_display(&mut digits, format_args!("{group:0width$}"));
    }
    let (integer, fraction) = digits.split_at(whole);
    let integer = integer.trim_start_matches('0');
    out.push_str(if is_negative { "-" } else { "" });
    out.push_str(if integer.is_empty() { "0" } else { integer });
    out.push_str(if scale > 0 { "." } else { "" });
    out.push_str(fraction);
    Ok(())
}

/// A fraction of 1, 2 or 3 bytes has 2, 4 or 6 digits.
fn scale_fraction(fraction: u64, width: usize) -> u64 {
    debug_assert!(width <= 3, "`Format::read` limits a fraction to six digits");
    fraction * 100u64.pow(3 - width as u32)
}

/// Converts a stored TIME or DATETIME to MySQL's packed form: the fields, then 24 bits of microseconds, with a sign.
fn unpack_temporal(bytes: &[u8], whole_bytes: usize) -> Result<i64> {
    let fraction_bytes = bytes.len() - whole_bytes;
    // The value is stored with half of its range added, so that the bytes sort as the times do.
    let signed = Reader(bytes).read_big_endian(bytes.len())?.wrapping_sub(1 << (8 * bytes.len() - 1)) as i64;
    let (magnitude, bits) = (signed.unsigned_abs(), 8 * fraction_bytes);
    let packed = ((magnitude >> bits) << 24) + scale_fraction(magnitude & ((1 << bits) - 1), fraction_bytes);
    Ok((packed as i64).wrapping_mul(signed.signum()))
}

pub(super) fn push_packed_time(out: &mut String, packed: i64) {
    out.push_str(if packed < 0 { "-" } else { "" });
    let (time, microsecond) = (packed.unsigned_abs() >> 24, packed.unsigned_abs() & 0xff_ffff);
    push_time(out, time >> 12, (time >> 6) & 63, time & 63, microsecond);
}

pub(super) fn push_packed_date(out: &mut String, packed: i64) {
    let date = packed.unsigned_abs() >> 41;
    // The year and month are stored as `year * 13 + month`, since the month can be 0.
    push_date(out, (date >> 5) / 13, (date >> 5) % 13, date & 31);
}

pub(super) fn push_packed_datetime(out: &mut String, packed: i64) {
    push_packed_date(out, packed);
    out.push(' ');
    push_packed_time(out, packed & ((1 << 41) - 1));
}

fn push_timestamp(out: &mut String, mut reader: Reader<'_>) -> Result<()> {
    let (seconds, width) = (reader.read_big_endian(4)?, reader.0.len());
    let microsecond = scale_fraction(reader.read_big_endian(width)?, width);
    // Zero stands for '0000-00-00 00:00:00', not for the start of 1970.
    let is_zero = seconds == 0 && microsecond == 0;
    let (year, month, day) = if is_zero { (0, 0, 0) } else { civil_from_days((seconds / 86_400) as i64) };
    push_date(out, year as u64, u64::from(month), u64::from(day));
    out.push(' ');
    push_time(out, seconds / 3600 % 24, seconds / 60 % 60, seconds % 60, microsecond);
    out.push_str("+00");
    Ok(())
}
