//! Parses InfluxDB's line protocol straight into Arrow columns.

mod columns;
mod scan;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::sync::Arc;

use hashbrown::HashMap;
use memchr::{memchr, memchr_iter};
use sightline_storage::catalog::TableDef;
use sightline_types::error::{Error, Result, SqlState};

use self::columns::{Measurement, Point};
use self::scan::{Scanner, Value, quote, refuse};
use crate::batch::{Batch, Origin, Rejects, hash_label};
use crate::dead_letters;
use crate::payload::Allowance;
use crate::schema::{check_name, shorten_name};

/// The most measurements of one request.
const MEASUREMENTS_MAX: usize = 1000;
/// How often the parser looks for a cancellation.
const CHECKED_LINES: u32 = 4096;

/// The unit of timestamps, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Precision(i64);

impl Precision {
    /// Accepts the names of both versions of the API.
    ///
    /// # Errors
    /// 22023.
    pub fn parse(name: &str) -> Result<Precision> {
        Ok(Precision(match name {
            "" | "ns" | "n" => 1,
            "us" | "u" | "µ" => 1_000,
            "ms" => 1_000_000,
            "s" => 1_000_000_000,
            "m" => 60_000_000_000,
            "h" => 3_600_000_000_000,
            _ => {
                let error = Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid precision {}", quote(name)));
                return Err(error.hint("Use ns, us, ms, s, m or h."));
            }
        }))
    }
}

/// Finds the table of a measurement.
type TableFinder<'a> = &'a dyn Fn(&str) -> Option<Arc<TableDef>>;

struct Parser<'a> {
    find_table: TableFinder<'a>,
    scanner: Scanner<'a>,
    precision: Precision,
    now_ns: i64,
    measurements: Vec<Measurement<'a>>,
    numbers: HashMap<Cow<'a, str>, usize>,
    /// The measurement of the line at hand, or else of the last one.
    current: usize,
    point: Point<'a>,
}

/// Returns one batch for each measurement. A line without a timestamp gets `now_us`.
///
/// # Errors
/// 53200, 54000 for too many invalid lines, and those of `check`.
pub(crate) fn parse_lines(
    body: &[u8],
    (precision, now_us): (Precision, i64),
    memory: &mut Allowance,
    rejects: &mut Rejects,
    find_table: TableFinder,
    check: &dyn Fn() -> Result<()>,
) -> Result<Vec<Batch>> {
    let text = read_text(body, memory)?;
    let (has_nul, has_quotes) = (memchr(0, text.as_bytes()).is_some(), memchr(b'"', body).is_some());
    let mut parser = Parser {
        find_table,
        scanner: Scanner::new(&text),
        precision,
        now_ns: now_us.saturating_mul(1000),
        measurements: Vec::new(),
        numbers: HashMap::new(),
        current: 0,
        point: Point::default(),
    };
    parser.scanner.consume_text("\u{feff}");
    let mut number = 0_u32;
    while parser.scanner.peek().is_some() {
        number += 1;
        if number.is_multiple_of(CHECKED_LINES) {
            check()?;
        }
        parser.scanner.skip_blanks();
        let start = parser.scanner.at;
        if parser.scanner.is_at_line_end() || parser.scanner.peek() == Some(b'#') {
            parser.scanner.skip_to_newline();
        } else {
            let mut parsed = parser.parse_line(number);
            if parsed.is_err() {
                parser.scanner.at = start;
                parser.scanner.skip_line();
            }
            let end = parser.scanner.at;
            if has_nul && memchr(0, &text.as_bytes()[start..end]).is_some() {
                let message = "the line is not valid UTF-8, or has a zero byte";
                parsed = Err(Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, message));
            }
            match parsed {
                Ok(()) => {
                    let origin = Origin { number, start: start as u32, end: end as u32 };
                    parser.measurements[parser.current].append(&parser.point, origin, memory)?;
                }
                Err(error) => {
                    parser.discard_line();
                    memory.add(end - start)?;
                    rejects.add(number, &body[start..end], &error)?;
                }
            }
            if has_quotes {
                number += memchr_iter(b'\n', &body[start..end]).count() as u32;
            }
        }
        parser.scanner.consume(b'\n');
    }
    Ok(parser.measurements.into_iter().map(Measurement::finish).collect())
}

/// The body as text of the same length, with zeros in place of invalid bytes.
fn read_text<'a>(body: &'a [u8], memory: &mut Allowance) -> Result<Cow<'a, str>> {
    if let Ok(text) = std::str::from_utf8(body) {
        return Ok(Cow::Borrowed(text));
    }
    memory.add(body.len())?;
    let mut text = String::with_capacity(body.len());
    for chunk in body.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().map(|_| '\0'));
    }
    Ok(Cow::Owned(text))
}

impl<'a> Parser<'a> {
    /// Fills `point`, and stops at the end of the line.
    fn parse_line(&mut self, number: u32) -> Result<()> {
        let name = shorten_name(self.scanner.read_measurement());
        if self.measurements.get(self.current).is_none_or(|last| last.name != name) {
            self.current = self.find_measurement(name)?;
        }
        let (scanner, measurement, point) = (&mut self.scanner, &mut self.measurements[self.current], &mut self.point);
        point.values.clear();
        point.series = 0;
        while scanner.consume(b',') {
            let key = measurement.read_key(scanner, point.values.len(), number, true)?;
            let value = scanner.read_tag_value();
            if value.is_empty() {
                return Err(refuse(format!("tag {} has no value", quote(&measurement.keys[key].name))));
            }
            point.series = point.series.wrapping_add(hash_label(measurement.keys[key].hash, &value));
            point.values.push((key, Value::Text(value)));
        }
        scanner.skip_blanks();
        if scanner.is_at_line_end() {
            return Err(refuse("the line has no fields"));
        }
        loop {
            let key = measurement.read_key(scanner, point.values.len(), number, false)?;
            point.values.push((key, scanner.read_field_value()?));
            if !scanner.consume(b',') {
                break;
            }
        }
        let has_space = scanner.consume(b' ');
        scanner.skip_blanks();
        point.time_ns = self.now_ns;
        if has_space && !scanner.is_at_line_end() {
            point.time_ns = parse_timestamp(scanner.read_word(), self.precision)?;
            scanner.skip_blanks();
        }
        if !scanner.is_at_line_end() {
            let start = scanner.at;
            scanner.skip_to_newline();
            return Err(refuse(format!("unexpected text {} at the end of the line", quote(scanner.slice_from(start)))));
        }
        Ok(())
    }

    fn find_measurement(&mut self, name: Cow<'a, str>) -> Result<usize> {
        if let Some(number) = self.numbers.get(&name) {
            return Ok(*number);
        }
        check_name(&name)?;
        if name == dead_letters::TABLE {
            return Err(Error::new(SqlState::RESERVED_NAME, format!("measurement \"{name}\" is reserved")));
        }
        if self.measurements.len() >= MEASUREMENTS_MAX {
            let message = format!("a request may have at most {MEASUREMENTS_MAX} measurements");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        self.numbers.insert(name.clone(), self.measurements.len());
        let table = (self.find_table)(&name);
        self.measurements.push(Measurement::new(name, table));
        Ok(self.measurements.len() - 1)
    }

    /// Forgets the names that only the invalid line had.
    fn discard_line(&mut self) {
        if let Some(measurement) = self.measurements.pop_if(|last| last.is_empty()) {
            self.numbers.remove(&measurement.name);
        } else if let Some(measurement) = self.measurements.get_mut(self.current) {
            measurement.discard_line();
        }
    }
}

#[inline]
fn parse_timestamp(word: &str, precision: Precision) -> Result<i64> {
    let units = word.parse::<i64>().map_err(|_| refuse(format!("invalid timestamp {}", quote(word))))?;
    units.checked_mul(precision.0).ok_or_else(|| {
        Error::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("timestamp {units} is out of range for its precision"))
    })
}
