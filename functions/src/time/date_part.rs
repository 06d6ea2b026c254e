//! `date_part(unit, time)` and `extract(unit from time)`
//! (<https://www.postgresql.org/docs/15/functions-datetime.html#FUNCTIONS-DATETIME-EXTRACT>).

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::{
    Date32Type, Float64Type, Int64Type, IntervalMonthDayNano, IntervalMonthDayNanoType, Time64MicrosecondType,
    TimestampMicrosecondType,
};
use datafusion_common::{DataFusionError, Result, internal_err};
use sightline_numeric::{Numeric, Short};
use sightline_types::civil::{DAY_US, civil_from_days, days_from_civil, iso_week};
use sightline_types::zone::is_infinite;

use super::bulk::Times;
use super::fast_paths;
use super::unit::{Unit, unsupported};
use crate::error::{refuse, refused};
use crate::numeric::{Packing, map, map_short, unpack_scaled};
use crate::udf::{Call, Form, Function, Type};

pub(super) const FUNCTION: Function = Function::new(
    "date_part",
    "A field of a date, a time or an interval, e.g. year, dow or epoch.",
    &[
        Form::new(&[Type::Text, Type::Timestamp], Type::Float8, |call| timestamp(call, floats)),
        Form::new(&[Type::Text, Type::TimestampTz], Type::Float8, |call| timestamptz(call, floats)),
        Form::new(&[Type::Text, Type::Date], Type::Float8, |call| midnight(call, floats)),
        Form::new(&[Type::Text, Type::Time], Type::Float8, |call| time(call, floats)),
        Form::new(&[Type::Text, Type::Interval], Type::Float8, |call| interval(call, floats)),
    ],
)
.stable()
.with_fast_path(fast_paths::date_part);

pub(super) const EXTRACT: Function = Function::new(
    "extract",
    "A field of a date, a time or an interval: what EXTRACT (field FROM value) is planned as.",
    &[
        Form::new(&[Type::Text, Type::Timestamp], Type::Numeric, |call| timestamp(call, numerics)),
        Form::new(&[Type::Text, Type::TimestampTz], Type::Numeric, |call| timestamptz(call, numerics)),
        Form::new(&[Type::Text, Type::Date], Type::Numeric, |call| date(call, numerics)),
        Form::new(&[Type::Text, Type::Time], Type::Numeric, |call| time(call, numerics)),
        Form::new(&[Type::Text, Type::Interval], Type::Numeric, |call| interval(call, numerics)),
    ],
)
.stable()
.with_fast_path(fast_paths::extract);

/// The same of fields that are whole numbers, for who groups by them; no name that SQL can say. The infinite are the ends of
/// `bigint`, which no field reaches.
pub const WHOLE: &str = "extract whole";

/// Whether a field of a date or timestamp is a whole number.
pub fn is_whole(field: &str) -> bool {
    is_cyclic(field) || matches!(field, "year" | "isoyear" | "decade" | "century" | "millennium")
}

/// Whether a whole field is NULL, and not infinite, for an infinite date or timestamp.
pub fn is_cyclic(field: &str) -> bool {
    matches!(field, "minute" | "hour" | "day" | "dow" | "isodow" | "doy" | "week" | "month" | "quarter")
}

/// What [`WHOLE`] has made as the numerics that EXTRACT makes.
///
/// # Errors
/// An internal one for other arrays than those of `bigint`.
pub fn numerics_of_wholes(array: &ArrayRef) -> Result<ArrayRef> {
    let Some(fields) = array.as_primitive_opt::<Int64Type>() else {
        return internal_err!("fields of {}", array.data_type());
    };
    let numeric = |row| match fields.value(row) {
        i64::MAX => Numeric::Infinity,
        i64::MIN => Numeric::NegativeInfinity,
        field => Numeric::new(field.into(), 0),
    };
    map(std::slice::from_ref(array), array.len(), |row| Ok(Some(numeric(row))))
}

/// `floor(extract(epoch FROM time) / width) * factor` in the form of [`WHOLE`]. The width is at most the seconds of
/// [`BIN_US_MAX`](super::bulk::BIN_US_MAX), and the factor is from 1 to 1000 times the width.
///
/// # Errors
/// An internal one for other arrays than those of timestamps.
pub fn bucket_epochs(array: &ArrayRef, width: i64, factor: i64) -> Result<ArrayRef> {
    // In these years the numeric quotient has enough digits never to be rounded to a whole number.
    if let Some(times) = Times::new(array) {
        let buckets = times.map_bins(width * 1_000_000, 0, |number, _| number * factor);
        return Ok(Arc::new(times.build::<Int64Type>(buckets)));
    }
    let Some(times) = array.as_primitive_opt::<TimestampMicrosecondType>() else {
        return internal_err!("epochs of {}", array.data_type());
    };
    let bucket = |us: i64| {
        if is_infinite(us) {
            return Ok(us);
        }
        let quotient = Numeric::new(us.into(), 6).divide(&Numeric::new(width.into(), 0)).map_err(refused)?;
        Ok(quotient.floor().to_integer(i64::MIN, i64::MAX, "bigint").map_err(refused)? * factor)
    };
    Ok(Arc::new(times.try_unary::<_, Int64Type, DataFusionError>(bucket)?))
}

/// `extract(epoch FROM …)` of timestamps or intervals, as [unpacked](Packing::Unpacked) numerics.
///
/// # Errors
/// An internal one for other arrays.
pub fn unpack_epochs(array: &ArrayRef) -> Result<ArrayRef> {
    if let Some(times) = array.as_primitive_opt::<TimestampMicrosecondType>() {
        return Ok(unpack_scaled(&times.reinterpret_cast(), 6));
    }
    let Some(intervals) = array.as_primitive_opt::<IntervalMonthDayNanoType>() else {
        return internal_err!("epochs of {}", array.data_type());
    };
    let read_epoch = |row| Some(Short { int: count_microseconds(&intervals.value(row)), scale: 6 });
    map_short(Packing::Unpacked, std::slice::from_ref(array), array.len(), read_epoch, |_| Ok(None))
}

/// A year has 365.25 days, and a month 30.
#[inline]
fn count_microseconds(interval: &IntervalMonthDayNano) -> i128 {
    let (years, months) = (i64::from(interval.months / 12), i64::from(interval.months % 12));
    let quarter_days = 1461 * years + 120 * months + 4 * i64::from(interval.days);
    i128::from(quarter_days) * i128::from(DAY_US / 4) + i128::from(interval.nanoseconds / 1000)
}

/// The parts are added in PostgreSQL's order, which decides the last digit.
#[inline]
pub(super) fn count_seconds(interval: IntervalMonthDayNano) -> f64 {
    let days = [365.25 * f64::from(interval.months / 12), 30.0 * f64::from(interval.months % 12), interval.days.into()];
    days.into_iter().fold((interval.nanoseconds / 1000) as f64 / 1e6, |seconds, days| seconds + days * 86_400.0)
}

pub(super) const EXTRACT_WHOLE: Function = Function::new(
    WHOLE,
    "As extract, of fields that are whole numbers.",
    &[
        Form::new(&[Type::Text, Type::Timestamp], Type::Int8, |call| timestamp(call, wholes)),
        Form::new(&[Type::Text, Type::TimestampTz], Type::Int8, |call| timestamptz(call, wholes)),
        Form::new(&[Type::Text, Type::Date], Type::Int8, |call| date(call, wholes)),
    ],
)
.stable()
.with_fast_path(fast_paths::extract_whole);

/// The value of a field.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Part {
    Whole(i64),
    /// So many of 10^-scale.
    Decimal(i128, u16),
    /// The length of an interval.
    Seconds(IntervalMonthDayNano),
    /// A Julian day and the microseconds of the day after it.
    Julian(i64, i64),
    /// Infinity, or minus infinity.
    Infinite(bool),
    /// NULL: what an infinite time has no number for.
    None,
}

impl Part {
    fn float(self) -> Option<f64> {
        Some(match self {
            Part::Whole(n) => n as f64,
            Part::Decimal(n, scale) => n as f64 / 10_f64.powi(scale.into()),
            Part::Seconds(interval) => count_seconds(interval),
            Part::Julian(days, us) => days as f64 + us as f64 / DAY_US as f64,
            Part::Infinite(false) => f64::INFINITY,
            Part::Infinite(true) => f64::NEG_INFINITY,
            Part::None => return None,
        })
    }
}

impl Part {
    /// The exact value: a Julian day with the digits of a quotient.
    fn numeric(self) -> sightline_numeric::Result<Option<Numeric>> {
        Ok(Some(match self {
            Part::Whole(n) => Numeric::new(n.into(), 0),
            Part::Decimal(n, scale) => Numeric::new(n, scale),
            Part::Seconds(interval) => Numeric::new(count_microseconds(&interval), 6),
            Part::Julian(days, us) => {
                let fraction = Numeric::new(us.into(), 0).divide(&Numeric::new(DAY_US.into(), 0))?;
                Numeric::new(days.into(), 0).add(&fraction)?
            }
            Part::Infinite(false) => Numeric::Infinity,
            Part::Infinite(true) => Numeric::NegativeInfinity,
            Part::None => return Ok(None),
        }))
    }
}

/// How the fields of a batch become an array.
type Collect = fn(&Call, &dyn Fn(usize) -> Result<Part>) -> Result<ArrayRef>;

fn floats(call: &Call, part: &dyn Fn(usize) -> Result<Part>) -> Result<ArrayRef> {
    Ok(Arc::new(call.map::<Float64Type>(|row| part(row).map(Part::float))?))
}

fn wholes(call: &Call, part: &dyn Fn(usize) -> Result<Part>) -> Result<ArrayRef> {
    Ok(Arc::new(call.map::<Int64Type>(|row| match part(row)? {
        Part::Whole(n) => Ok(Some(n)),
        Part::Infinite(negative) => Ok(Some(if negative { i64::MIN } else { i64::MAX })),
        Part::None => Ok(None),
        other => internal_err!("{other:?} is no whole number"),
    })?))
}

fn numerics(call: &Call, part: &dyn Fn(usize) -> Result<Part>) -> Result<ArrayRef> {
    map(&call.args, call.rows, |row| part(row)?.numeric().map_err(refused))
}

/// Applies `f` to each row with its unit, which is read once if it is the same for all.
fn each(call: &Call, of: &str, collect: Collect, f: impl Fn(Unit, &str, usize) -> Result<Part>) -> Result<ArrayRef> {
    if let Some(name) = call.constant(0) {
        let unit = Unit::parse(name, of)?;
        return collect(call, &|row| f(unit, name, row));
    }
    let names = call.text(0);
    let last = std::cell::RefCell::new(None::<(String, Unit)>);
    collect(call, &|row| {
        let name = names.value(row);
        let known = last.borrow().as_ref().filter(|(n, _)| n == name).map(|(_, u)| *u);
        let unit = match known {
            Some(unit) => unit,
            None => {
                let unit = Unit::parse(name, of)?;
                *last.borrow_mut() = Some((name.to_string(), unit));
                unit
            }
        };
        f(unit, name, row)
    })
}

const TIMESTAMP: &str = "timestamp without time zone";
const TIMESTAMPTZ: &str = "timestamp with time zone";

fn timestamp(call: &Call, collect: Collect) -> Result<ArrayRef> {
    let times = call.primitive::<TimestampMicrosecondType>(1);
    each(call, TIMESTAMP, collect, |unit, name, row| match unit {
        Unit::Timezone | Unit::TimezoneHour | Unit::TimezoneMinute if !is_infinite(times.value(row)) => {
            Err(unsupported(name, TIMESTAMP).into())
        }
        unit => Ok(of_local(unit, times.value(row))),
    })
}

/// A date as its midnight: unlike EXTRACT, `date_part` knows the hour of a date.
fn midnight(call: &Call, collect: Collect) -> Result<ArrayRef> {
    let dates = call.primitive::<Date32Type>(1);
    each(call, TIMESTAMP, collect, |unit, name, row| match (unit, dates.value(row)) {
        (Unit::Timezone | Unit::TimezoneHour | Unit::TimezoneMinute, _) => Err(unsupported(name, TIMESTAMP).into()),
        (unit, i32::MAX) => Ok(infinite(unit, false)),
        (unit, i32::MIN) => Ok(infinite(unit, true)),
        (unit, days) => match i64::from(days).checked_mul(DAY_US) {
            Some(us) => Ok(of_local(unit, us)),
            None => refuse("22008", "date out of range for timestamp"),
        },
    })
}

fn timestamptz(call: &Call, collect: Collect) -> Result<ArrayRef> {
    let times = call.primitive::<TimestampMicrosecondType>(1);
    let zone = call.zone();
    each(call, TIMESTAMPTZ, collect, |unit, _, row| {
        let utc = times.value(row);
        if is_infinite(utc) {
            return Ok(of_local(unit, utc));
        }
        let offset = zone.offset_at(utc);
        Ok(match unit {
            Unit::Timezone => Part::Whole(offset.into()),
            Unit::TimezoneHour => Part::Whole((offset / 3600).into()),
            Unit::TimezoneMinute => Part::Whole((offset / 60 % 60).into()),
            Unit::Epoch => Part::Decimal(utc.into(), 6),
            unit => of_local(unit, zone.local(utc)?),
        })
    })
}

fn date(call: &Call, collect: Collect) -> Result<ArrayRef> {
    let dates = call.primitive::<Date32Type>(1);
    each(call, "date", collect, |unit, name, row| match unit {
        Unit::Hour
        | Unit::Minute
        | Unit::Second
        | Unit::Millisecond
        | Unit::Microsecond
        | Unit::Timezone
        | Unit::TimezoneHour
        | Unit::TimezoneMinute => Err(unsupported(name, "date").into()),
        unit => Ok(match (dates.value(row), unit) {
            (i32::MAX, _) => infinite(unit, false),
            (i32::MIN, _) => infinite(unit, true),
            (days, Unit::Epoch) => Part::Whole(i64::from(days) * 86_400),
            (days, Unit::Julian) => Part::Whole(i64::from(days) + JULIAN_OF_1970),
            (days, unit) => of_day(unit, days.into()),
        }),
    })
}

fn time(call: &Call, collect: Collect) -> Result<ArrayRef> {
    const TIME: &str = "time without time zone";
    let times = call.args[1].as_primitive::<Time64MicrosecondType>();
    each(call, TIME, collect, |unit, name, row| match (unit, of_clock(unit, times.value(row))) {
        (Unit::Epoch, _) => Ok(Part::Decimal(times.value(row).into(), 6)),
        (_, Some(part)) => Ok(part),
        (_, None) => Err(unsupported(name, TIME).into()),
    })
}

/// A field of an infinite time: those that only grow are infinite, the others unknown.
fn infinite(unit: Unit, negative: bool) -> Part {
    match unit {
        Unit::Year | Unit::IsoYear | Unit::Decade | Unit::Century | Unit::Millennium | Unit::Julian | Unit::Epoch => {
            Part::Infinite(negative)
        }
        _ => Part::None,
    }
}

/// Days from 24 November 4714 BC, Julian day 0, to 1970.
const JULIAN_OF_1970: i64 = 2_440_588;

fn of_local(unit: Unit, us: i64) -> Part {
    if is_infinite(us) {
        return infinite(unit, us < 0);
    }
    let (day, in_day) = (us.div_euclid(DAY_US), us.rem_euclid(DAY_US));
    match unit {
        Unit::Epoch => Part::Decimal(us.into(), 6),
        Unit::Julian => Part::Julian(day + JULIAN_OF_1970, in_day),
        unit => of_clock(unit, in_day).unwrap_or_else(|| of_day(unit, day)),
    }
}

/// A field of a time of day, or of an interval's time.
fn of_clock(unit: Unit, us: i64) -> Option<Part> {
    Some(match unit {
        Unit::Hour => Part::Whole(us / 3_600_000_000),
        Unit::Minute => Part::Whole(us / 60_000_000 % 60),
        Unit::Second => Part::Decimal((us % 60_000_000).into(), 6),
        Unit::Millisecond => Part::Decimal((us % 60_000_000).into(), 3),
        Unit::Microsecond => Part::Whole(us % 60_000_000),
        _ => return None,
    })
}

/// A field of the calendar as an integer; none for other units.
pub(super) fn whole_of_day(unit: Unit, day: i64) -> Option<i64> {
    if let Part::Whole(field) = of_day(unit, day) { Some(field) } else { None }
}

/// A field of the calendar.
fn of_day(unit: Unit, day: i64) -> Part {
    let (year, month, day_of_month) = civil_from_days(day);
    Part::Whole(match unit {
        Unit::Year => historic(year),
        Unit::Month => month.into(),
        Unit::Day => day_of_month.into(),
        Unit::Quarter => i64::from((month - 1) / 3 + 1),
        Unit::Week => iso_week(day).1,
        Unit::DayOfYear => day - days_from_civil(year, 1, 1) + 1,
        Unit::IsoYear => historic(iso_week(day).0),
        Unit::Decade => year.div_euclid(10),
        Unit::Century => era(year, 100),
        Unit::Millennium => era(year, 1000),
        // 1 January 1970 was a Thursday.
        Unit::DayOfWeek => (day + 4).rem_euclid(7),
        Unit::IsoDayOfWeek => (day + 3).rem_euclid(7) + 1,
        Unit::Epoch
        | Unit::Julian
        | Unit::Hour
        | Unit::Minute
        | Unit::Second
        | Unit::Millisecond
        | Unit::Microsecond
        | Unit::Timezone
        | Unit::TimezoneHour
        | Unit::TimezoneMinute => return Part::None,
    })
}

/// There is no year 0: 1 BC is -1.
fn historic(year: i64) -> i64 {
    if year <= 0 { year - 1 } else { year }
}

/// Centuries and millennia begin with year 1, and there is no number 0 of them.
fn era(year: i64, length: i64) -> i64 {
    if year > 0 { (year - 1) / length + 1 } else { -((-year) / length) - 1 }
}

fn interval(call: &Call, collect: Collect) -> Result<ArrayRef> {
    let intervals = call.primitive::<IntervalMonthDayNanoType>(1);
    each(call, "interval", collect, |unit, name, row| {
        of_interval(unit, &intervals.value(row)).ok_or_else(|| unsupported(name, "interval").into())
    })
}

fn of_interval(unit: Unit, i: &IntervalMonthDayNano) -> Option<Part> {
    let us = i.nanoseconds / 1000;
    let (year, month) = (i64::from(i.months / 12), i64::from(i.months % 12));
    Some(Part::Whole(match unit {
        Unit::Epoch => return Some(Part::Seconds(*i)),
        Unit::Millennium => year / 1000,
        Unit::Century => year / 100,
        Unit::Decade => year / 10,
        Unit::Year => year,
        Unit::Quarter => month / 3 + 1,
        Unit::Month => month,
        Unit::Day => i.days.into(),
        unit => return of_clock(unit, us),
    }))
}

#[cfg(test)]
mod tests {
    use arrow::array::{Array, AsArray, Int64Array, TimestampMicrosecondArray};
    use arrow::datatypes::{DataType, Field, Int64Type};
    use datafusion_common::ScalarValue;
    use datafusion_expr::{ColumnarValue, ScalarFunctionArgs};

    use super::{EXTRACT_WHOLE, Part, era, of_local};
    use crate::time::unit::Unit;
    use crate::udf::Function;

    #[test]
    fn fields_in_bulk_are_those_of_each() {
        let config = std::sync::Arc::new(datafusion_common::config::ConfigOptions::default());
        let function: &'static Function = &EXTRACT_WHOLE;
        let udf = function.udf();
        let day = 86_400_000_000;
        let times = [Some(0), Some(-1), None, Some(1_609_677_296_789_000), Some(-day), Some(day - 1), Some(-day - 1)];
        for infinite in [None, Some(i64::MAX)] {
            let times = times.iter().copied().chain([infinite]).collect::<TimestampMicrosecondArray>();
            for (field, unit) in [("minute", Unit::Minute), ("hour", Unit::Hour), ("year", Unit::Year)] {
                let args = vec![
                    ColumnarValue::Scalar(ScalarValue::Utf8View(Some(field.to_string()))),
                    ColumnarValue::Array(std::sync::Arc::new(times.clone())),
                ];
                let fields = |t: DataType| std::sync::Arc::new(Field::new("", t, true));
                let arg_fields = vec![fields(DataType::Utf8View), fields(times.data_type().clone())];
                let (number_rows, return_field) = (times.len(), fields(DataType::Int64));
                let config_options = config.clone();
                let call = ScalarFunctionArgs { args, arg_fields, number_rows, return_field, config_options };
                let done = udf.invoke_with_args(call).unwrap().into_array(number_rows).unwrap();
                let wanted = times.iter().map(|us| match of_local(unit, us?) {
                    Part::Whole(n) => Some(n),
                    Part::Infinite(false) => Some(i64::MAX),
                    _ => None,
                });
                assert_eq!(done.as_primitive::<Int64Type>(), &wanted.collect::<Int64Array>(), "{field}");
            }
        }
    }

    #[test]
    fn fields_are_postgresqls() {
        // 2021-01-03 12:34:56.789
        let us = 1_609_677_296_789_000;
        let cases = [
            (Unit::Year, Part::Whole(2021)),
            (Unit::IsoYear, Part::Whole(2020)),
            (Unit::Week, Part::Whole(53)),
            (Unit::DayOfWeek, Part::Whole(0)),
            (Unit::IsoDayOfWeek, Part::Whole(7)),
            (Unit::DayOfYear, Part::Whole(3)),
            (Unit::Second, Part::Decimal(56_789_000, 6)),
            (Unit::Millisecond, Part::Decimal(56_789_000, 3)),
            (Unit::Quarter, Part::Whole(1)),
            (Unit::Century, Part::Whole(21)),
            (Unit::Decade, Part::Whole(202)),
            (Unit::Millennium, Part::Whole(3)),
        ];
        for (unit, expected) in cases {
            assert_eq!(of_local(unit, us), expected, "{unit:?}");
        }
        assert_eq!((era(2000, 100), era(2001, 100), era(0, 100), era(-99, 100), era(-100, 100)), (20, 21, -1, -1, -2));
    }
}
