//! The date and time functions for the usual call: one array of times, and constants for the other arguments. Each returns `None`
//! for any other call, and for any that may fail, which the function's general form then computes.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, TimestampMicrosecondArray};
use arrow::datatypes::{DataType, Float64Type, Int64Type, IntervalMonthDayNanoType, TimestampMicrosecondType};
use datafusion_common::ScalarValue;
use datafusion_common::config::ConfigOptions;
use datafusion_expr::ColumnarValue::{self, Array, Scalar};
use sightline_types::civil::DAY_US;
use sightline_types::zone::Zone;

use super::bulk::Times;
use super::date_part::{count_seconds, whole_of_day};
use super::date_trunc::truncated;
use super::shift::in_range;
use super::time_bucket::ORIGIN;
use super::unit::Unit;
use crate::numeric::encode_scaled;
use crate::simd::map_values;
use crate::udf::session_zone;

const SECOND_US: i64 = 1_000_000;
const MINUTE_US: i64 = 60 * SECOND_US;
const HOUR_US: i64 = 60 * MINUTE_US;

fn read_unit(name: &ScalarValue) -> Option<Unit> {
    Unit::parse(name.try_as_str()??, "").ok()
}

fn read_zone(name: &ScalarValue) -> Option<Zone> {
    Zone::of_operator(name.try_as_str()??).ok()
}

fn read_length(interval: &ScalarValue) -> Option<i64> {
    let ScalarValue::IntervalMonthDayNano(Some(interval)) = interval else { return None };
    i64::from(interval.days)
        .checked_mul(DAY_US)?
        .checked_add(interval.nanoseconds / 1000)
        .filter(|_| interval.months == 0)
}

/// An origin so near that no difference from it overflows.
fn read_origin(origin: &ScalarValue) -> Option<i64> {
    let ScalarValue::TimestampMicrosecond(Some(us), _) = origin else { return None };
    (in_range(*us) && *us < i64::MAX / 2).then_some(*us)
}

fn has_zone(array: &ArrayRef) -> bool {
    matches!(array.data_type(), DataType::Timestamp(_, Some(_)))
}

/// Timestamps of the same type as `like`, if that is a timestamp type.
fn build_timestamps(times: &Times, values: Vec<i64>, like: &ArrayRef) -> Option<ArrayRef> {
    let DataType::Timestamp(_, zone) = like.data_type() else { return None };
    let array = times.build::<TimestampMicrosecondType>(values);
    Some(Arc::new(if zone.is_some() { array.with_timezone("UTC") } else { array }))
}

/// The times, each one's field as an integer, and the number of decimal places in that integer.
fn find_fields(args: &[ColumnarValue], config: &ConfigOptions) -> Option<(Times, Vec<i64>, u16)> {
    let [Scalar(unit), Array(array)] = args else { return None };
    let (unit, mut times) = (read_unit(unit)?, Times::new(array)?);
    let is_date = *array.data_type() == DataType::Date32;
    if unit == Unit::Epoch && !is_date {
        let values = times.values().to_vec();
        return Some((times, values, 6));
    }
    if has_zone(array) {
        times = times.to_local(session_zone(config))?;
    }
    let fields = match unit {
        Unit::Hour if !is_date => times.find_places(HOUR_US, 24),
        Unit::Minute if !is_date => times.find_places(MINUTE_US, 60),
        Unit::Year => times.map_dates_rising(|_, date| date.year.into()),
        Unit::Quarter => times.map_dates(|_, date| date.month.div_ceil(3).into()),
        Unit::Month => times.map_dates(|_, date| date.month.into()),
        Unit::Day => times.map_dates(|_, date| date.day.into()),
        Unit::DayOfYear => times.map_dates(|_, date| date.day_of_year.into()),
        _ if whole_of_day(unit, 0).is_some() => times.map_days(|day| whole_of_day(unit, day).unwrap_or_default()),
        _ => return None,
    };
    Some((times, fields, 0))
}

pub(super) fn date_part(args: &[ColumnarValue], config: &ConfigOptions) -> Option<ArrayRef> {
    if let [Scalar(unit), Array(array)] = args
        && let Some(intervals) = array.as_primitive_opt::<IntervalMonthDayNanoType>()
    {
        return (read_unit(unit)? == Unit::Epoch)
            .then(|| Arc::new(intervals.unary::<_, Float64Type>(count_seconds)) as _);
    }
    let (times, fields, scale) = find_fields(args, config)?;
    let divisor = 10_f64.powi(scale.into());
    Some(Arc::new(times.build::<Float64Type>(map_values(&fields, |field| field as f64 / divisor))))
}

pub(super) fn extract(args: &[ColumnarValue], config: &ConfigOptions) -> Option<ArrayRef> {
    let (times, fields, scale) = find_fields(args, config)?;
    Some(encode_scaled(&times.build::<Int64Type>(fields), scale))
}

pub(super) fn extract_whole(args: &[ColumnarValue], config: &ConfigOptions) -> Option<ArrayRef> {
    let (times, fields, 0) = find_fields(args, config)? else { return None };
    Some(Arc::new(times.build::<Int64Type>(fields)))
}

pub(super) fn date_trunc(args: &[ColumnarValue], config: &ConfigOptions) -> Option<ArrayRef> {
    let (unit, array, zone) = match args {
        [Scalar(unit), Array(array)] => (unit, array, if has_zone(array) { session_zone(config) } else { Zone::UTC }),
        [Scalar(unit), Array(array), Scalar(zone)] => (unit, array, read_zone(zone)?),
        _ => return None,
    };
    let (unit, times) = (read_unit(unit)?, Times::new(array)?);
    let (local, is_utc) = (times.to_local(zone)?, zone.constant_offset() == Some(0));
    let cut_clock = |length| {
        let mut starts = local.floor(length, 0)?;
        if !is_utc {
            // Each row keeps its offset: an hour that occurs twice is cut to its own start.
            let offsets = local.values().iter().zip(times.values()).map(|(local, utc)| local - utc);
            starts.iter_mut().zip(offsets).for_each(|(start, offset)| *start -= offset);
        }
        Some(starts)
    };
    let starts = match unit {
        Unit::Millisecond => cut_clock(1000)?,
        Unit::Second => cut_clock(SECOND_US)?,
        Unit::Minute => cut_clock(MINUTE_US)?,
        Unit::Hour => cut_clock(HOUR_US)?,
        Unit::Day if is_utc => local.floor(DAY_US, 0)?,
        Unit::Week if is_utc => local.floor(7 * DAY_US, ORIGIN * DAY_US)?,
        Unit::Month if is_utc => local.map_dates_rising(|day, date| (day + 1 - i64::from(date.day)) * DAY_US),
        Unit::Year if is_utc => local.map_dates_rising(|day, date| (day + 1 - i64::from(date.day_of_year)) * DAY_US),
        Unit::Day | Unit::Week | Unit::Month | Unit::Quarter | Unit::Year => local.map_days(|day| {
            let start = truncated(unit, day * DAY_US, "", "").expect("a date can be cut to this unit");
            zone.to_utc(start).expect("the time is far from the ends of its range")
        }),
        _ => return None,
    };
    build_timestamps(&times, starts, array)
}

pub(super) fn date_bin(args: &[ColumnarValue], _: &ConfigOptions) -> Option<ArrayRef> {
    let (stride, array, origin) = match args {
        // Only `time_bucket` has a default origin.
        [Scalar(stride), Array(array)] => (stride, array, ORIGIN * DAY_US),
        [Scalar(stride), Array(array), Scalar(origin)] => (stride, array, read_origin(origin)?),
        _ => return None,
    };
    let (length, times) = (read_length(stride)?, Times::new(array)?);
    build_timestamps(&times, times.floor(length, origin)?, array)
}

pub(super) fn timezone(args: &[ColumnarValue], _: &ConfigOptions) -> Option<ArrayRef> {
    let [Scalar(zone), Array(array)] = args else { return None };
    let local = has_zone(array).then(|| Times::new(array))??.to_local(read_zone(zone)?)?;
    let converted: TimestampMicrosecondArray = local.build(local.values().to_vec());
    Some(Arc::new(converted))
}
