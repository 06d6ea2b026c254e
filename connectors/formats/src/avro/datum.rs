//! Writes Avro's binary encoding as JSON. The library's decoder builds a tree, and does not bound its depth.
//!
//! A union is its value, bytes are `bytea` text, and logical types are numbers or strings in SQL's input syntax.

use std::collections::HashMap;
use std::fmt::{Display, Write};

use apache_avro::Schema;
use apache_avro::schema::{DecimalSchema, InnerDecimalSchema, Name, UuidSchema};
use num_bigint::BigInt;
use sightline_connectors::memory::MESSAGE_BYTES_MAX;
use sightline_types::codec::datetime::{write_date, write_time, write_timestamp};
use sightline_types::codec::scalar::{write_bytea, write_uuid};
use sightline_types::codec::{Format, Style};
use sightline_types::error::{Error, Result};
use sightline_types::json::value::write_text;

use crate::refuse_message;

const DEPTH_MAX: usize = 128;
const SCHEMA_BYTES_MAX: usize = 1 << 20;
/// Enough for `numeric(1000)`. Converting a decimal takes quadratic time.
const DECIMAL_BYTES_MAX: usize = 512;
const SCALE_MAX: u64 = 16_383;
const MICROS_PER_DAY: i64 = 86_400_000_000;
/// The largest number of days whose microseconds do not overflow, rounded.
const DAYS_MAX: i64 = 100_000_000;

/// The schema with which data was written.
pub(crate) struct WriterSchema {
    pub(super) root: Schema,
    pub(super) named: HashMap<Name, Schema>,
    style: Style,
}

impl WriterSchema {
    /// `references` define the named types that the schema uses.
    pub(crate) fn parse(text: &str, references: &[String]) -> Result<WriterSchema> {
        if text.len() + references.iter().map(String::len).sum::<usize>() > SCHEMA_BYTES_MAX {
            return Err(refuse_message(format!("the Avro schema is longer than {SCHEMA_BYTES_MAX} bytes")));
        }
        let parsed = match references {
            [] => Schema::parse_str(text).map(|root| (root, Vec::new())),
            _ => Schema::parse_str_with_list(text, references),
        };
        let (root, others) = parsed.map_err(|error| refuse_message(format!("invalid Avro schema: {error}")))?;
        let mut named = HashMap::new();
        others.iter().chain([&root]).for_each(|schema| collect_names(schema, &mut named));
        Ok(WriterSchema { root, named, style: Style::new(&Format::default()) })
    }

    /// Consumes one value, and appends it to `out`.
    pub(crate) fn write_json(&self, input: &mut Input<'_>, out: &mut String) -> Result<()> {
        self.write_value(&self.root, input, 0, out)
    }

    fn write_value(&self, schema: &Schema, input: &mut Input<'_>, depth: usize, out: &mut String) -> Result<()> {
        // Values such as null take no bytes, so only the output bounds their number.
        if depth > DEPTH_MAX || out.len() > MESSAGE_BYTES_MAX {
            return Err(refuse_data("the value is nested too deeply or too large"));
        }
        let (open, close) = if matches!(schema, Schema::Array(_)) { ('[', ']') } else { ('{', '}') };
        let mut write_child = |key: Option<&str>, schema: &Schema, input: &mut Input<'_>, is_first: bool| {
            out.push(if is_first { open } else { ',' });
            if let Some(key) = key {
                write_text(out, key);
                out.push(':');
            }
            self.write_value(schema, input, depth + 1, out)
        };
        let count = match schema {
            Schema::Record(record) => {
                for (index, field) in record.fields.iter().enumerate() {
                    write_child(Some(&field.name), &field.schema, input, index == 0)?;
                }
                record.fields.len()
            }
            Schema::Array(array) => {
                input.read_items(|input, index| write_child(None, &array.items, input, index == 0))?
            }
            Schema::Map(map) => input.read_items(|input, index| {
                let key = input.read_string()?;
                write_child(Some(key), &map.types, input, index == 0)
            })?,
            Schema::Union(union) => {
                return self.write_value(input.choose(union.variants())?, input, depth + 1, out);
            }
            Schema::Ref { name } => {
                let schema = self.named.get(name).ok_or_else(|| refuse_data("the schema uses an undefined name"))?;
                return self.write_value(schema, input, depth + 1, out);
            }
            scalar => return self.write_scalar(scalar, input, out),
        };
        out.extend((count == 0).then_some(open).into_iter().chain([close]));
        Ok(())
    }

    fn write_scalar(&self, schema: &Schema, input: &mut Input<'_>, out: &mut String) -> Result<()> {
        match schema {
            Schema::Null => out.push_str("null"),
            Schema::Boolean => out.push_str(match input.take(1)? {
                [0] => "false",
                [1] => "true",
                _ => return Err(refuse_data("invalid boolean")),
            }),
            Schema::Int | Schema::Long => write_display(out, input.read_long()?),
            Schema::Float => {
                let value = f32::from_le_bytes(input.take_array()?);
                write_float(out, value.into(), format_args!("{value:?}"));
            }
            Schema::Double => {
                let value = f64::from_le_bytes(input.take_array()?);
                write_float(out, value, format_args!("{value:?}"));
            }
            Schema::String | Schema::Uuid(UuidSchema::String) => write_text(out, input.read_string()?),
            Schema::Enum(symbols) => write_text(out, input.choose::<String>(&symbols.symbols)?),
            Schema::Decimal(DecimalSchema { scale, inner, .. }) => {
                let digits = match inner {
                    InnerDecimalSchema::Bytes => input.read_bytes()?,
                    InnerDecimalSchema::Fixed(fixed) => input.take(fixed.size)?,
                };
                write_decimal(out, digits, i64::try_from(*scale).unwrap_or(i64::MAX))?;
            }
            Schema::BigDecimal => {
                let mut parts = Input(input.read_bytes()?);
                write_decimal(out, parts.read_bytes()?, parts.read_long()?)?;
            }
            Schema::Duration(_) => {
                let mut read = || input.take_array().map(u32::from_le_bytes);
                write_display(out, format_args!("\"{} months {} days {} milliseconds\"", read()?, read()?, read()?));
            }
            other => write_text(out, &String::from_utf8_lossy(&self.format_as_sql(other, input)?)),
        }
        Ok(())
    }

    /// Consumes a value that has a text form in SQL.
    fn format_as_sql(&self, schema: &Schema, input: &mut Input<'_>) -> Result<Vec<u8>> {
        let (mut text, style) = (Vec::new(), &self.style);
        let mut read_micros = |factor: i64, divisor: i64, range: std::ops::RangeInclusive<i64>| -> Result<i64> {
            let micros = input.read_long()?.checked_mul(factor).map(|value| value.div_euclid(divisor));
            micros.filter(|micros| range.contains(micros)).ok_or_else(|| refuse_data("date or time out of range"))
        };
        let (day, ever) = (0..=MICROS_PER_DAY, -DAYS_MAX * MICROS_PER_DAY..=DAYS_MAX * MICROS_PER_DAY);
        match schema {
            Schema::Date => write_date(&mut text, read_micros(1, 1, -DAYS_MAX..=DAYS_MAX)? as i32, style),
            Schema::TimeMillis => write_time(&mut text, read_micros(1000, 1, day)?),
            Schema::TimeMicros => write_time(&mut text, read_micros(1, 1, day)?),
            Schema::TimestampMillis => write_timestamp(&mut text, read_micros(1000, 1, ever)?, true, style),
            Schema::TimestampMicros => write_timestamp(&mut text, read_micros(1, 1, ever)?, true, style),
            Schema::TimestampNanos => write_timestamp(&mut text, read_micros(1, 1000, ever)?, true, style),
            Schema::LocalTimestampMillis => write_timestamp(&mut text, read_micros(1000, 1, ever)?, false, style),
            Schema::LocalTimestampMicros => write_timestamp(&mut text, read_micros(1, 1, ever)?, false, style),
            Schema::LocalTimestampNanos => write_timestamp(&mut text, read_micros(1, 1000, ever)?, false, style),
            Schema::Uuid(UuidSchema::Fixed(_)) => write_uuid(&mut text, input.take(16)?),
            Schema::Uuid(_) => match input.read_bytes()? {
                bytes if bytes.len() == 16 => write_uuid(&mut text, bytes),
                _ => return Err(refuse_data("a UUID does not have 16 bytes")),
            },
            Schema::Fixed(fixed) => write_bytea(&mut text, input.take(fixed.size)?, true),
            _ => write_bytea(&mut text, input.read_bytes()?, true),
        }
        Ok(text)
    }
}

fn collect_names(schema: &Schema, named: &mut HashMap<Name, Schema>) {
    let name = match schema {
        Schema::Array(array) => return collect_names(&array.items, named),
        Schema::Map(map) => return collect_names(&map.types, named),
        Schema::Union(union) => return union.variants().iter().for_each(|variant| collect_names(variant, named)),
        Schema::Record(record) => {
            record.fields.iter().for_each(|field| collect_names(&field.schema, named));
            &record.name
        }
        Schema::Enum(symbols) => &symbols.name,
        Schema::Fixed(fixed)
        | Schema::Duration(fixed)
        | Schema::Uuid(UuidSchema::Fixed(fixed))
        | Schema::Decimal(DecimalSchema { inner: InnerDecimalSchema::Fixed(fixed), .. }) => &fixed.name,
        _ => return,
    };
    named.insert(name.clone(), schema.clone());
}

fn write_display(out: &mut String, value: impl Display) {
    write!(out, "{value}").expect("writing to a string cannot fail");
}

/// JSON has no numbers for NaN and the infinities.
fn write_float(out: &mut String, value: f64, shortest: impl Display) {
    match value {
        f64::INFINITY => out.push_str("\"Infinity\""),
        f64::NEG_INFINITY => out.push_str("\"-Infinity\""),
        _ if value.is_nan() => out.push_str("\"NaN\""),
        _ => write_display(out, shortest),
    }
}

fn write_decimal(out: &mut String, bytes: &[u8], scale: i64) -> Result<()> {
    if bytes.len() > DECIMAL_BYTES_MAX || scale.unsigned_abs() > SCALE_MAX {
        return Err(refuse_data("decimal out of range"));
    }
    let number = BigInt::from_signed_bytes_be(bytes).to_string();
    let (sign, digits) = number.split_at(usize::from(number.starts_with('-')));
    match usize::try_from(scale) {
        Ok(0) => out.push_str(&number),
        Ok(scale) => {
            let padded = format!("{digits:0>width$}", width = scale + 1);
            let (whole, fraction) = padded.split_at(padded.len() - scale);
            out.extend([sign, whole, ".", fraction]);
        }
        Err(_) => write_display(out, format_args!("{number}e{}", -scale)),
    }
    Ok(())
}

const TRUNCATED: &str = "invalid Avro data: it ends within a value";

pub(crate) fn refuse_data(problem: &str) -> Error {
    refuse_message(format!("invalid Avro data: {problem}"))
}

/// Whether more input may resolve an error.
pub(crate) fn is_truncation(error: &Error) -> bool {
    error.message() == TRUNCATED
}

/// The bytes that remain to be decoded.
pub(crate) struct Input<'a>(pub(crate) &'a [u8]);

impl<'a> Input<'a> {
    pub(crate) fn take(&mut self, length: usize) -> Result<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(length).ok_or_else(|| refuse_message(TRUNCATED))?;
        self.0 = rest;
        Ok(taken)
    }

    pub(crate) fn take_array<const N: usize>(&mut self) -> Result<[u8; N]> {
        Ok(self.take(N)?.try_into().expect("take returns the requested length"))
    }

    pub(crate) fn read_long(&mut self) -> Result<i64> {
        let mut zigzag = 0_u64;
        for shift in (0..64).step_by(7) {
            let [byte] = self.take_array()?;
            zigzag |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok((zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed());
            }
        }
        Err(refuse_data("an integer is too long"))
    }

    pub(crate) fn read_bytes(&mut self) -> Result<&'a [u8]> {
        let length = usize::try_from(self.read_long()?).ok().filter(|length| *length <= MESSAGE_BYTES_MAX);
        self.take(length.ok_or_else(|| refuse_data("invalid length"))?)
    }

    pub(crate) fn read_string(&mut self) -> Result<&'a str> {
        str::from_utf8(self.read_bytes()?).map_err(|_| refuse_data("a string is not UTF-8"))
    }

    /// Reads the index of a union's branch or an enum's symbol.
    fn choose<'c, T>(&mut self, choices: &'c [T]) -> Result<&'c T> {
        let index = usize::try_from(self.read_long()?).ok();
        index.and_then(|index| choices.get(index)).ok_or_else(|| refuse_data("invalid index of a union or enum"))
    }

    /// Reads the blocks of an array or map, and returns the number of items.
    pub(crate) fn read_items(&mut self, mut read: impl FnMut(&mut Input<'a>, usize) -> Result<()>) -> Result<usize> {
        let mut index = 0;
        loop {
            let count = self.read_long()?;
            match count {
                0 => return Ok(index),
                // The block's size in bytes follows.
                ..0 => drop(self.read_long()?),
                _ => {}
            }
            for _ in 0..count.unsigned_abs() {
                read(self, index)?;
                index += 1;
            }
        }
    }
}
