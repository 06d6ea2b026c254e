//! `time_bucket(width, time)`: as `date_bin`, but with an origin by default and with months, as TimescaleDB has it, whose name
//! dashboards send (<https://docs.timescale.com/api/latest/hyperfunctions/time_bucket/>).

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, PrimitiveArray};
use arrow::datatypes::{
    DataType, Date32Type, Int64Type, IntervalMonthDayNano, IntervalMonthDayNanoType, TimestampMicrosecondType,
};
use datafusion_common::Result;
use sightline_types::civil::{DAY_US, civil_from_days, days_from_civil};
use sightline_types::zone::is_infinite;

use super::shift::{in_range, shift};
use crate::error::refuse;
use crate::udf::{Call, Form, Function, Type};

const I: Type = Type::Interval;
const T: Type = Type::Timestamp;
const Z: Type = Type::TimestampTz;
const D: Type = Type::Date;
const N: Type = Type::Int8;

pub(super) const FUNCTION: Function = Function::new(
    "time_bucket",
    "The start of the bucket that a time falls into; buckets are counted from an origin, or moved by an offset.",
    &[
        Form::new(&[I, T], T, times),
        Form::new(&[I, Z], Z, moments),
        Form::new(&[I, D], D, dates),
        Form::new(&[I, T, T], T, times),
        Form::new(&[I, Z, Z], Z, moments),
        Form::new(&[I, T, I], T, times),
        Form::new(&[I, Z, I], Z, moments),
        Form::new(&[N, N], N, numbers),
        Form::new(&[N, N, N], N, numbers),
    ],
);

/// Days since 1970 of 1 January 2000, which buckets of months count from, and of the Monday after it.
const MONTHS_ORIGIN: i64 = 10_957;
const ORIGIN: i64 = MONTHS_ORIGIN + 2;

fn times(call: &Call) -> Result<ArrayRef> {
    Ok(Arc::new(starts(call)?))
}

fn moments(call: &Call) -> Result<ArrayRef> {
    Ok(Arc::new(starts(call)?.with_timezone("UTC")))
}

fn starts(call: &Call) -> Result<PrimitiveArray<TimestampMicrosecondType>> {
    let widths = call.primitive::<IntervalMonthDayNanoType>(0);
    let times = call.primitive::<TimestampMicrosecondType>(1);
    let offsets = call.args.get(2).is_some_and(|a| matches!(a.data_type(), DataType::Interval(_)));
    call.map(|row| {
        let (width, time) = (widths.value(row), times.value(row));
        if offsets {
            let by = call.primitive::<IntervalMonthDayNanoType>(2).value(row);
            let Some(moved) = shift(None, time, by, -1) else { return out_of_range() };
            return match shift(None, start(width, moved, None)?, by, 1) {
                Some(start) => Ok(Some(start)),
                None => out_of_range(),
            };
        }
        let origin = call.args.get(2).map(|_| call.primitive::<TimestampMicrosecondType>(2).value(row));
        start(width, time, origin).map(Some)
    })
}

fn dates(call: &Call) -> Result<ArrayRef> {
    let widths = call.primitive::<IntervalMonthDayNanoType>(0);
    let days = call.primitive::<Date32Type>(1);
    let start_of = |row| {
        let start = start(widths.value(row), i64::from(days.value(row)) * DAY_US, None)?;
        Ok(i32::try_from(start.div_euclid(DAY_US)).ok())
    };
    Ok(Arc::new(call.map::<Date32Type>(start_of)?))
}

fn numbers(call: &Call) -> Result<ArrayRef> {
    let (widths, values) = (call.primitive::<Int64Type>(0), call.primitive::<Int64Type>(1));
    let start_of = |row| {
        let (width, value) = (widths.value(row), values.value(row));
        if width <= 0 {
            return refuse("22023", "period must be greater than 0");
        }
        let offset = call.args.get(2).map_or(0, |_| call.primitive::<Int64Type>(2).value(row)) % width;
        match value.checked_sub(offset).and_then(|v| value.checked_sub(v.rem_euclid(width))) {
            Some(start) => Ok(Some(start)),
            None => refuse("22003", "bigint out of range"),
        }
    };
    Ok(Arc::new(call.map::<Int64Type>(start_of)?))
}

fn out_of_range<T>() -> Result<T> {
    refuse("22008", "timestamp out of range")
}

/// The start of the bucket that a time falls into.
fn start(width: IntervalMonthDayNano, time: i64, origin: Option<i64>) -> Result<i64> {
    if is_infinite(time) {
        return Ok(time);
    }
    if width.months != 0 {
        return start_of_months(width, time, origin.unwrap_or(MONTHS_ORIGIN * DAY_US));
    }
    let length = i64::from(width.days).checked_mul(DAY_US).and_then(|d| d.checked_add(width.nanoseconds / 1000));
    let Some(length) = length.filter(|length| *length > 0) else {
        return refuse("22023", "period must be greater than 0");
    };
    let since = time.checked_sub(origin.unwrap_or(ORIGIN * DAY_US)).map(|s| s.rem_euclid(length));
    match since.and_then(|s| time.checked_sub(s)).filter(|us| in_range(*us)) {
        Some(start) => Ok(start),
        None => out_of_range(),
    }
}

fn start_of_months(width: IntervalMonthDayNano, time: i64, origin: i64) -> Result<i64> {
    if width.days != 0 || width.nanoseconds != 0 {
        return refuse("0A000", "month intervals cannot have day or time component");
    }
    if width.months < 0 {
        return refuse("22023", "period must be greater than 0");
    }
    let month = |us: i64| {
        let (year, month, _) = civil_from_days(us.div_euclid(DAY_US));
        year * 12 + i64::from(month) - 1
    };
    let (first, width) = (month(origin), i64::from(width.months));
    let start = first + (month(time) - first).div_euclid(width) * width;
    let day = days_from_civil(start.div_euclid(12), start.rem_euclid(12) as u32 + 1, 1);
    match day.checked_mul(DAY_US).filter(|us| in_range(*us)) {
        Some(start) => Ok(start),
        None => out_of_range(),
    }
}
