//! `pg_size_bytes(text)`: the bytes of a size that people write, such as `1.5 GB`.

use std::sync::Arc;

use arrow::datatypes::Int64Type;
use datafusion_common::Result;
use sightline_types::function_error::FunctionError;

use crate::udf::{Form, Function, Type};

pub(super) const FUNCTION: Function = Function::new(
    "pg_size_bytes",
    "Converts a size with a unit, as pg_size_pretty writes it, to bytes.",
    &[Form::new(&[Type::Text], Type::Int8, |call| {
        let texts = call.text(0);
        Ok(Arc::new(call.map::<Int64Type>(|row| bytes(texts.value(row)).map(Some))?))
    })],
);

/// Units in small letters, and by how many bits each multiplies.
const UNITS: [(&str, u32); 6] = [("bytes", 0), ("kb", 10), ("mb", 20), ("gb", 30), ("tb", 40), ("pb", 50)];

fn bytes(text: &str) -> Result<i64> {
    let refuse = || FunctionError::new("22023", format!("invalid size: \"{text}\""));
    let trimmed = text.trim();
    let mark = |c: char| c.is_ascii_digit() || matches!(c, '.' | '+' | '-');
    let end = trimmed.find(|c: char| !mark(c)).unwrap_or(trimmed.len());
    let (number, unit) = (&trimmed[..end], trimmed[end..].trim());
    let number = number.parse::<f64>().map_err(|_| refuse())?;
    let shift = match UNITS.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit)) {
        Some((_, shift)) => *shift,
        None if unit.is_empty() => 0,
        None => {
            return Err(refuse()
                .detail(format!("Invalid size unit: \"{unit}\"."))
                .hint("Valid units are \"bytes\", \"kB\", \"MB\", \"GB\", \"TB\", and \"PB\".")
                .into());
        }
    };
    let bytes = (number * (1_i64 << shift) as f64).round();
    if bytes.abs() >= i64::MAX as f64 {
        return Err(FunctionError::new("22003", "bigint out of range").into());
    }
    Ok(bytes as i64)
}

#[cfg(test)]
mod tests {
    use super::bytes;

    #[test]
    fn sizes_are_postgresqls() {
        let cases = [("1GB", 1 << 30), ("1.5 kB", 1536), ("-5", -5), (" 3 TB ", 3 << 40), ("7 bytes", 7), ("0", 0)];
        for (text, expected) in cases {
            assert_eq!(bytes(text).expect("a size"), expected, "{text}");
        }
        for text in ["x", "1 nix", "", "GB", "9999999 PB"] {
            assert!(bytes(text).is_err(), "{text}");
        }
    }
}
