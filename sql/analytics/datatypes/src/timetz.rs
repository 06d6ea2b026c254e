//! `time with time zone`: a time of day and an offset.
//!
//! The stored bytes are the time in UTC, then the offset, so that they sort as PostgreSQL sorts the values.

use std::io::Write;

use arrow::array::{ArrayRef, Float64Array, LargeBinaryArray, Time64MicrosecondArray, TimestampMicrosecondArray};
use arrow::datatypes::{Date32Type, IntervalMonthDayNanoType, Time64MicrosecondType, TimestampMicrosecondType};
use datafusion::logical_expr::ColumnarValue;
use sightline_context::registry::Registry;
use sightline_numeric::{Numeric, bytes};
use sightline_passes::overload::{Call, CastContext, Overload};
use sightline_storage::clock::{Clock, SystemClock};
use sightline_types::codec::datetime::{END_DAY_OF_TIMESTAMP, US_PER_DAY, US_PER_SECOND, write_date, write_time};
use sightline_types::codec::datetime_input::{parse_time, parse_timestamp, parse_timestamptz};
use sightline_types::codec::{DateForm, Style, precise};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::{Codec, ExtensionType, Modifier};
use sightline_types::sql_type::Precise;
use sightline_types::sql_type::SqlType::{self, Date, Double, Interval, Text, Time, TimestampTz};
use sightline_types::zone::{Zone, is_infinite};

use crate::delegate::call_builtin;
use crate::refuse_binary;

const TIMETZ: SqlType = ExtensionType::TimeTz.sql();
/// Offsets are less than 16 hours.
const OFFSET_LIMIT: u32 = 16 * 3600;

#[derive(Clone, Copy, Debug, Default)]
struct ZonedTime {
    local_us: i64,
    /// Seconds east of Greenwich.
    offset: i32,
}

impl ZonedTime {
    /// May lie outside one day.
    fn utc_us(self) -> i64 {
        self.local_us - i64::from(self.offset) * US_PER_SECOND
    }

    fn encode(self, out: &mut Vec<u8>) {
        out.extend((self.utc_us() ^ i64::MIN).to_be_bytes());
        out.extend((-self.offset ^ i32::MIN).to_be_bytes());
    }

    fn decode(stored: &[u8]) -> ZonedTime {
        let decoded = split_fields(stored).and_then(|(utc_us, west)| {
            let offset = (west ^ i32::MIN).checked_neg()?;
            let local_us = (utc_us ^ i64::MIN).checked_add(i64::from(offset) * US_PER_SECOND)?;
            (0..=US_PER_DAY).contains(&local_us).then_some(ZonedTime { local_us, offset })
        });
        decoded.unwrap_or_default()
    }

    /// The same instant with another offset.
    fn shift_to(self, offset: i32) -> ZonedTime {
        ZonedTime { local_us: (self.utc_us() + i64::from(offset) * US_PER_SECOND).rem_euclid(US_PER_DAY), offset }
    }
}

fn split_fields(bytes: &[u8]) -> Option<(i64, i32)> {
    let (time, offset) = bytes.split_first_chunk()?;
    Some((i64::from_be_bytes(*time), i32::from_be_bytes(offset.try_into().ok()?)))
}

/// A time without a date has the offset that its zone has today. Casts get no statement time, so they read the clock.
fn find_now(style: &Style) -> i64 {
    style.now_us.unwrap_or_else(|| SystemClock.now_us())
}

fn find_today(style: &Style) -> i64 {
    style.zone.to_local(find_now(style)).unwrap_or_default().div_euclid(US_PER_DAY)
}

fn parse(text: &str, style: &Style, out: &mut Vec<u8>) -> Result<()> {
    let style = &Style { now_us: Some(find_now(style)), date_form: DateForm::Iso, ..style.clone() };
    let local_us = parse_time(text, style).map_err(|error| match error.code() {
        SqlState::INVALID_DATETIME_FORMAT => refuse_syntax(text),
        _ => error,
    })?;
    // The offset is the difference between two readings of a timestamp.
    let find_offset = |text: &str| Some(parse_timestamp(text, style).ok()? - parse_timestamptz(text, style).ok()?);
    let mut today = Vec::new();
    write_date(&mut today, find_today(style) as i32, style);
    let offset_us = find_offset(&format!("{} {text}", String::from_utf8_lossy(&today))).or_else(|| find_offset(text));
    let offset = (offset_us.ok_or_else(|| refuse_syntax(text))? / US_PER_SECOND) as i32;
    ZonedTime { local_us, offset }.encode(out);
    Ok(())
}

fn refuse_syntax(text: &str) -> Error {
    Error::new(SqlState::INVALID_DATETIME_FORMAT, format!("invalid input syntax for type {TIMETZ}: \"{text}\""))
}

fn format(stored: &[u8], _: &Style, out: &mut Vec<u8>) {
    let ZonedTime { local_us, offset } = ZonedTime::decode(stored);
    write_time(out, local_us);
    let (sign, seconds) = (if offset < 0 { '-' } else { '+' }, offset.unsigned_abs());
    let (hours, minutes, seconds) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    let written = match (minutes, seconds) {
        (0, 0) => write!(out, "{sign}{hours:02}"),
        (_, 0) => write!(out, "{sign}{hours:02}:{minutes:02}"),
        _ => write!(out, "{sign}{hours:02}:{minutes:02}:{seconds:02}"),
    };
    written.expect("a vector accepts all bytes");
}

fn receive(data: &[u8], out: &mut Vec<u8>) -> Result<()> {
    let (local_us, west) = split_fields(data).ok_or_else(refuse_binary)?;
    if !(0..=US_PER_DAY).contains(&local_us) {
        return Err(Error::new(SqlState::DATETIME_FIELD_OVERFLOW, "time out of range"));
    }
    if west.unsigned_abs() >= OFFSET_LIMIT {
        return Err(Error::new(SqlState::INVALID_TIME_ZONE_DISPLACEMENT, "time zone displacement out of range"));
    }
    ZonedTime { local_us, offset: -west }.encode(out);
    Ok(())
}

fn send(stored: &[u8], out: &mut Vec<u8>) {
    let time = ZonedTime::decode(stored);
    out.extend(time.local_us.to_be_bytes());
    out.extend((-time.offset).to_be_bytes());
}

fn parse_precision(arguments: &[String]) -> Result<i32> {
    let digits = if let [digits] = arguments { digits.parse::<u16>().ok() } else { None };
    let digits = digits.ok_or_else(|| Error::new(SqlState::INVALID_PARAMETER_VALUE, "invalid type modifier"))?;
    Ok(digits.min(6).into())
}

fn round_seconds(stored: &mut Vec<u8>, digits: i32) -> Result<()> {
    let time = ZonedTime::decode(stored);
    stored.clear();
    ZonedTime { local_us: precise::time(&SqlType::Precise(Precise::Time(digits as u8)), time.local_us), ..time }
        .encode(stored);
    Ok(())
}

pub(crate) fn register(registry: &mut Registry) {
    let modifier = Some(Modifier { parse: parse_precision, apply: round_seconds });
    registry.add(Codec { ty: ExtensionType::TimeTz, parse, format, receive, send, key: None, modifier });
    let extracts = "A field of the time, or of its offset: `timezone`, `timezone_hour` or `timezone_minute`.";
    let shifts = "The same instant in another zone, as `AT TIME ZONE` computes it.";
    let overloads = [
        Overload::cast(Time, TIMETZ, CastContext::Implicit, attach_session_zone).stable(),
        Overload::cast(TimestampTz, TIMETZ, CastContext::Assignment, take_time_of_day).stable(),
        Overload::cast(TIMETZ, Time, CastContext::Assignment, drop_offset),
        Overload::operator("+", [TIMETZ, Interval], TIMETZ, |call| add_interval(call, 0, 1)),
        Overload::operator("+", [Interval, TIMETZ], TIMETZ, |call| add_interval(call, 1, 1)),
        Overload::operator("-", [TIMETZ, Interval], TIMETZ, |call| add_interval(call, 0, -1)),
        Overload::operator("+", [TIMETZ, Date], TimestampTz, |call| add_date(call, 0)),
        Overload::operator("+", [Date, TIMETZ], TimestampTz, |call| add_date(call, 1)),
        Overload::function("timezone", [Text, TIMETZ], TIMETZ, shift_to_zone).stable().describe(shifts),
        Overload::function("timezone", [Interval, TIMETZ], TIMETZ, shift_to_offset).describe(shifts),
        Overload::function("extract", [Text, TIMETZ], SqlType::Numeric(None), extract_numerics).describe(extracts),
        Overload::function("date_part", [Text, TIMETZ], Double, extract_floats).describe(extracts),
    ];
    overloads.into_iter().for_each(|overload| registry.add(overload));
}

fn read(call: &Call, n: usize, row: usize) -> ZonedTime {
    ZonedTime::decode(call.bytes(n, row))
}

fn map_times(call: &Call, compute: impl Fn(usize) -> Result<Option<ZonedTime>>) -> Result<ArrayRef> {
    call.map_values(ExtensionType::TimeTz, |row, out| Ok(compute(row)?.map(|time| time.encode(out)).is_some()))
}

fn attach_session_zone(call: &Call) -> Result<ArrayRef> {
    let midnight = find_today(call.style) * US_PER_DAY;
    map_times(call, |row| {
        let local_us = call.value::<Time64MicrosecondType>(0, row);
        let utc_us = call.style.zone.to_utc(midnight + local_us);
        Ok(utc_us.map(|utc_us| ZonedTime { local_us, offset: ((midnight + local_us - utc_us) / US_PER_SECOND) as i32 }))
    })
}

fn take_time_of_day(call: &Call) -> Result<ArrayRef> {
    map_times(call, |row| {
        let moment = Some(call.value::<TimestampMicrosecondType>(0, row)).filter(|us| !is_infinite(*us));
        Ok(moment.map(|us| ZonedTime { local_us: us % US_PER_DAY, offset: 0 }.shift_to(call.style.zone.offset_at(us))))
    })
}

fn drop_offset(call: &Call) -> Result<ArrayRef> {
    call.map::<Time64MicrosecondArray, _>(|row| Ok(Some(read(call, 0, row).local_us)))
}

/// `n` is the argument that is a time.
fn add_interval(call: &Call, n: usize, sign: i64) -> Result<ArrayRef> {
    map_times(call, |row| {
        let (time, interval) = (read(call, n, row), call.value::<IntervalMonthDayNanoType>(1 - n, row));
        let local_us = (time.local_us + sign * (interval.nanoseconds / 1000)).rem_euclid(US_PER_DAY);
        Ok(Some(ZonedTime { local_us, ..time }))
    })
}

fn add_date(call: &Call, n: usize) -> Result<ArrayRef> {
    call.map::<TimestampMicrosecondArray, _>(|row| match call.value::<Date32Type>(1 - n, row) {
        i32::MAX => Ok(Some(i64::MAX)),
        i32::MIN => Ok(Some(i64::MIN)),
        day if i64::from(day) < END_DAY_OF_TIMESTAMP - 2 => {
            Ok(Some(i64::from(day) * US_PER_DAY + read(call, n, row).utc_us()))
        }
        _ => Err(Error::new(SqlState::DATETIME_FIELD_OVERFLOW, "date out of range for timestamp")),
    })
}

fn shift_to_zone(call: &Call) -> Result<ArrayRef> {
    let now = find_now(call.style);
    map_times(call, |row| {
        let name = call.text(0, row);
        let refuse = || Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("time zone \"{name}\" not recognized"));
        Ok(Some(read(call, 1, row).shift_to(Zone::of_literal(name).ok_or_else(refuse)?.offset_at(now))))
    })
}

fn shift_to_offset(call: &Call) -> Result<ArrayRef> {
    map_times(call, |row| {
        let interval = call.value::<IntervalMonthDayNanoType>(0, row);
        let offset = i32::try_from(interval.nanoseconds / 1_000_000_000).ok();
        match offset.filter(|offset| interval.months == 0 && interval.days == 0 && *offset != i32::MIN) {
            Some(offset) => Ok(Some(read(call, 1, row).shift_to(offset))),
            None => {
                Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "interval time zone must not include months or days"))
            }
        }
    })
}

/// A field as digits and a scale, if it depends on the offset.
fn extract_zoned_field(name: &str, time: ZonedTime) -> Option<(i64, u16)> {
    Some(match name.to_lowercase().as_str() {
        "timezone" => (time.offset.into(), 0),
        "timezone_h" | "timezone_hour" => ((time.offset / 3600).into(), 0),
        "timezone_m" | "timezone_minute" => ((time.offset / 60 % 60).into(), 0),
        "epoch" => (time.utc_us(), 6),
        _ => return None,
    })
}

/// Computes the fields that depend on the offset, and leaves the others to the function for `time`.
fn extract_fields(call: &Call, function: &str, result: &SqlType, zoned: &ArrayRef) -> Result<ArrayRef> {
    let is_zoned = arrow::compute::is_not_null(zoned)?;
    let names =
        call.map::<arrow::array::StringViewArray, _>(|row| Ok((!is_zoned.value(row)).then(|| call.text(0, row))))?;
    let times = call.map::<Time64MicrosecondArray, _>(|row| Ok(Some(read(call, 1, row).local_us)))?;
    let local =
        call_builtin(function, vec![ColumnarValue::Array(names), ColumnarValue::Array(times)], call.rows, result);
    let local = local.map_err(|error| Error::new(error.code(), error.message().replace("without", "with")))?;
    Ok(arrow::compute::kernels::zip::zip(&is_zoned, zoned, &local)?)
}

fn extract_numerics(call: &Call) -> Result<ArrayRef> {
    let zoned = call.map::<LargeBinaryArray, _>(|row| {
        Ok(extract_zoned_field(call.text(0, row), read(call, 1, row)).map(|(digits, scale)| {
            let mut encoded = Vec::new();
            bytes::encode(&Numeric::new(digits.into(), scale), &mut encoded);
            encoded
        }))
    })?;
    extract_fields(call, "extract", &SqlType::Numeric(None), &zoned)
}

fn extract_floats(call: &Call) -> Result<ArrayRef> {
    let zoned = call.map::<Float64Array, _>(|row| {
        let field = extract_zoned_field(call.text(0, row), read(call, 1, row));
        Ok(field.map(|(digits, scale)| digits as f64 / 10_f64.powi(scale.into())))
    })?;
    extract_fields(call, "date_part", &Double, &zoned)
}
