//! The values of one message while it is decoded, and numbers since 1970 as timestamps.

use std::ops::Range;

use sightline_connectors::chunk::ChunkBuilder;
use sightline_connectors::options::Options;
use sightline_types::codec::datetime::write_timestamp;
use sightline_types::codec::{Format, Style};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

/// A chunk cannot take a value back, so a row is collected here until all of it is valid.
pub(crate) struct Row {
    text: String,
    values: Vec<Option<Range<usize>>>,
}

impl Row {
    pub(crate) fn new(width: usize) -> Row {
        Row { text: String::new(), values: vec![None; width] }
    }

    pub(crate) fn clear(&mut self) {
        self.text.clear();
        self.values.fill(None);
    }

    pub(crate) fn has_values(&self) -> bool {
        self.values.iter().any(Option::is_some)
    }

    pub(crate) fn get(&self, column: usize) -> Option<&str> {
        self.values[column].clone().map(|range| &self.text[range])
    }

    /// Omits NULL.
    pub(crate) fn list_values(&self) -> impl Iterator<Item = &str> {
        (0..self.values.len()).filter_map(|column| self.get(column))
    }

    pub(crate) fn set(&mut self, column: usize, value: &str) {
        self.values[column] = Some(self.text.len()..self.text.len() + value.len());
        self.text.push_str(value);
    }

    pub(crate) fn set_key(&mut self, column: Option<usize>, value: &str) {
        if let Some(column) = column.filter(|column| *column < self.values.len()) {
            self.set(column, value);
        }
    }

    /// Sets a column to what `write` appends.
    pub(crate) fn write(&mut self, column: usize, write: impl FnOnce(&mut String) -> Result<()>) -> Result<()> {
        let start = self.text.len();
        write(&mut self.text)?;
        self.values[column] = Some(start..self.text.len());
        Ok(())
    }

    pub(crate) fn push_values(&self, hidden: &[Option<&str>], chunk: &mut ChunkBuilder) {
        for value in &self.values {
            chunk.push_value(value.clone().map(|range| &self.text[range]));
        }
        for value in hidden {
            chunk.push_value(*value);
        }
    }
}

pub(crate) fn has_date(ty: &SqlType) -> bool {
    matches!(ty.base().plain(), SqlType::Date | SqlType::Timestamp | SqlType::TimestampTz)
}

/// The option `epoch_unit`.
pub(crate) struct Epoch {
    /// The power of ten by which the unit exceeds a microsecond.
    exponent: i32,
    style: Style,
}

impl Epoch {
    pub(crate) fn from_options(options: &Options) -> Result<Option<Epoch>> {
        Ok(options.choose("epoch_unit", &["s", "ms", "us", "ns"])?.map(|unit| {
            let exponent = match unit {
                "s" => 6,
                "ms" => 3,
                "us" => 0,
                _ => -3,
            };
            Epoch { exponent, style: Style::new(&Format::default()) }
        }))
    }

    /// Appends a number as a timestamp in UTC, and any other text unchanged.
    pub(crate) fn write(&self, text: &str, out: &mut String) -> Result<()> {
        // Up to the year 9999, so that a wrong unit is noticed.
        const RANGE: Range<i64> = -62_135_596_800_000_000..253_402_300_800_000_000;
        if !text.ends_with(|c: char| c.is_ascii_digit()) || text.parse::<f64>().is_err() {
            out.push_str(text);
            return Ok(());
        }
        let Some(micros) = self.convert_to_micros(text).filter(|micros| RANGE.contains(micros)) else {
            let error = Error::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("timestamp out of range: \"{text}\""));
            return Err(error.hint("Check the option epoch_unit."));
        };
        let mut bytes = Vec::with_capacity(32);
        write_timestamp(&mut bytes, micros, true, &self.style);
        out.push_str(&String::from_utf8_lossy(&bytes));
        Ok(())
    }

    /// Exact, since a double has too few digits for microseconds. Smaller fractions are dropped.
    fn convert_to_micros(&self, number: &str) -> Option<i64> {
        let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits: i128 =
            if fraction.is_empty() { whole.parse() } else { format!("{whole}{fraction}").parse() }.ok()?;
        let shift = exponent.parse::<i32>().ok()?.checked_add(self.exponent - i32::try_from(fraction.len()).ok()?)?;
        let factor = 10_i128.checked_pow(shift.unsigned_abs())?;
        i64::try_from(if shift < 0 { digits.div_euclid(factor) } else { digits.checked_mul(factor)? }).ok()
    }
}
