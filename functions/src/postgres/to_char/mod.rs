//! `to_char(value, template)`: numbers, times and intervals as text.

mod datetime;
mod number;
mod periods;

use arrow::array::{ArrayRef, AsArray, PrimitiveArray};
use arrow::datatypes::{
    Float32Type, Float64Type, Int64Type, IntervalMonthDayNano, IntervalMonthDayNanoType, Time64MicrosecondType,
    TimestampMicrosecondType,
};
use datafusion_common::Result;
use sightline_types::zone::{Zone, is_infinite};

use self::number::{Format, Input};
use super::template::cache_templates;
use crate::last_parsed::LastParsed;
use crate::numeric::Numbers;
use crate::udf::{Call, Form, Function, Type};

pub(super) const FUNCTION: Function = Function::new(
    "to_char",
    "Converts a number, a time or an interval to text by a template.",
    &[
        Form::new(&[Type::Timestamp, Type::Text], Type::Text, |call| print_timestamps(call, None)),
        Form::new(&[Type::TimestampTz, Type::Text], Type::Text, |call| print_timestamps(call, Some(call.zone()))),
        Form::new(&[Type::Interval, Type::Text], Type::Text, interval),
        Form::new(&[Type::Time, Type::Text], Type::Text, |call| {
            let times = call.args[0].as_primitive::<Time64MicrosecondType>();
            let of = |us: i64| IntervalMonthDayNano::new(0, 0, us * 1000);
            of_intervals(call, &times.unary::<_, IntervalMonthDayNanoType>(of))
        }),
        Form::new(&[Type::Int8, Type::Text], Type::Text, integer),
        Form::new(&[Type::Numeric, Type::Text], Type::Text, numeric),
        Form::new(&[Type::Float8, Type::Text], Type::Text, |call| float(call, call.primitive(0), f64::DIGITS)),
        Form::new(&[Type::Float4, Type::Text], Type::Text, |call| {
            float(call, &call.primitive::<Float32Type>(0).unary(f64::from), f32::DIGITS)
        }),
    ],
)
.stable()
.with_fast_path(periods::print_periods);

/// `zone` is that of a `timestamptz`.
fn print_timestamps(call: &Call, zone: Option<Zone>) -> Result<ArrayRef> {
    let (times, formats, templates) = (call.primitive::<TimestampMicrosecondType>(0), call.text(1), cache_templates());
    call.map_text(|row| match times.value(row) {
        us if is_infinite(us) => Ok(None),
        us => datetime::print(&datetime::Time::of_timestamp(us, zone), &templates.get(formats.value(row))?),
    })
}

fn interval(call: &Call) -> Result<ArrayRef> {
    of_intervals(call, call.primitive(0))
}

fn of_intervals(call: &Call, intervals: &PrimitiveArray<IntervalMonthDayNanoType>) -> Result<ArrayRef> {
    let (formats, templates) = (call.text(1), cache_templates());
    call.map_text(|row| {
        datetime::print(&datetime::Time::of_interval(&intervals.value(row)), &templates.get(formats.value(row))?)
    })
}

fn print_numbers(call: &Call, print: impl Fn(usize, &Format) -> Result<String>) -> Result<ArrayRef> {
    let (templates, formats) = (call.text(1), LastParsed::new(Format::parse));
    call.map_text(|row| print(row, &*formats.get(templates.value(row))?).map(Some))
}

fn integer(call: &Call) -> Result<ArrayRef> {
    let numbers = call.primitive::<Int64Type>(0);
    print_numbers(call, |row, format| number::to_char(&Input::Exact(&numbers.value(row).to_string()), format))
}

fn float(call: &Call, numbers: &PrimitiveArray<Float64Type>, digits: u32) -> Result<ArrayRef> {
    print_numbers(call, |row, format| number::to_char(&Input::Float(numbers.value(row), digits), format))
}

fn numeric(call: &Call) -> Result<ArrayRef> {
    let numbers = Numbers::new(&call.args[0])?;
    print_numbers(call, |row, format| {
        let value = numbers.value(row);
        let input = match value.decimal() {
            Some(_) => Input::Exact(&value.to_string()),
            None => Input::Float(value.to_f64().unwrap_or(f64::NAN), u32::MAX),
        };
        number::to_char(&input, format)
    })
}

#[cfg(test)]
mod tests;
