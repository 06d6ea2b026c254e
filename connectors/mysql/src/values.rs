//! MySQL's types, and the text of their values. Queries and the binary log share it.

use std::fmt::Write;

use sightline_types::error::{Error, Result, SqlState};
use sightline_types::hex::push_hex;
use sightline_types::sql_type::SqlType;

/// The type codes of the protocol.
pub(crate) mod code {
    pub(crate) const TINY: u8 = 1;
    pub(crate) const SHORT: u8 = 2;
    pub(crate) const LONG: u8 = 3;
    pub(crate) const FLOAT: u8 = 4;
    pub(crate) const DOUBLE: u8 = 5;
    pub(crate) const NULL: u8 = 6;
    pub(crate) const TIMESTAMP: u8 = 7;
    pub(crate) const LONGLONG: u8 = 8;
    pub(crate) const INT24: u8 = 9;
    pub(crate) const DATE: u8 = 10;
    pub(crate) const TIME: u8 = 11;
    pub(crate) const DATETIME: u8 = 12;
    pub(crate) const YEAR: u8 = 13;
    pub(crate) const VARCHAR: u8 = 15;
    pub(crate) const BIT: u8 = 16;
    pub(crate) const TIMESTAMP2: u8 = 17;
    pub(crate) const DATETIME2: u8 = 18;
    pub(crate) const TIME2: u8 = 19;
    pub(crate) const VECTOR: u8 = 242;
    pub(crate) const JSON: u8 = 245;
    pub(crate) const DECIMAL: u8 = 246;
    pub(crate) const ENUM: u8 = 247;
    pub(crate) const SET: u8 = 248;
    pub(crate) const TINY_BLOB: u8 = 249;
    pub(crate) const BLOB: u8 = 252;
    pub(crate) const STRING: u8 = 254;
    pub(crate) const GEOMETRY: u8 = 255;
}

/// The smallest type for integers of `bits` bits.
pub(crate) fn choose_integer_type(bits: u32, is_unsigned: bool) -> SqlType {
    match bits.saturating_add(u32::from(is_unsigned)) {
        ..=16 => SqlType::SmallInt,
        17..=32 => SqlType::Integer,
        33..=64 => SqlType::BigInt,
        _ => SqlType::Numeric(Some((20, 0))),
    }
}

pub(crate) fn choose_bit_type(bits: u32) -> SqlType {
    if bits == 1 { SqlType::Boolean } else { choose_integer_type(bits, true) }
}

pub(crate) fn push_display(out: &mut String, value: impl std::fmt::Display) {
    write!(out, "{value}").expect("a string accepts any text");
}

pub(crate) fn push_bytea(out: &mut String, bytes: &[u8]) {
    out.push_str("\\x");
    push_hex(out, bytes);
}

/// A zero date is written as it is, so the conversion makes its row a bad row.
pub(crate) fn push_date(out: &mut String, year: u64, month: u64, day: u64) {
    push_display(out, format_args!("{year:04}-{month:02}-{day:02}"));
}

pub(crate) fn push_time(out: &mut String, hour: u64, minute: u64, second: u64, microsecond: u64) {
    push_display(out, format_args!("{hour:02}:{minute:02}:{second:02}"));
    if microsecond != 0 {
        push_display(out, format_args!(".{microsecond:06}"));
    }
}

pub(crate) fn parse_utf8(bytes: &[u8]) -> Result<&str> {
    std::str::from_utf8(bytes).map_err(|_| report_bad_text("utf8mb4"))
}

pub(crate) fn report_bad_text(character_set: &str) -> Error {
    let message = format!("invalid byte sequence for character set \"{character_set}\"");
    Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, message)
}
