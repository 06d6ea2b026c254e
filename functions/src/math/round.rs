//! `round`, `trunc`, `ceil`, `floor`. A double goes to the nearest whole number, ties to the even one, as the processor
//! does it; a numeric's ties go away from zero, to any number of places.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, Float64Array};
use arrow::datatypes::{DataType, Float64Type, Int32Type};
use datafusion_common::{Result, ScalarValue};
use datafusion_expr::ColumnarValue;
use sightline_numeric::{Numeric, SCALE_MAX};

use crate::error::refused;
use crate::numeric::{Numbers, Rounding, drop_digits, encode_scaled, map, one, round_numerics};
use crate::simd::map_values;
use crate::udf::{Call, Form, Function, Type};

const ONE: &[Type] = &[Type::Numeric];
const PLACES: &[Type] = &[Type::Numeric, Type::Int4];

pub(super) const ROUND: Function = Function::new(
    "round",
    "Rounds to the nearest whole number, or to a number of decimal places with ties away from zero.",
    &[
        Form::new(&[Type::Float8], Type::Float8, |call| float(call, f64::round_ties_even)),
        Form::new(ONE, Type::Numeric, |call| one(call, |x| x.round(0))),
        Form::new(PLACES, Type::Numeric, |call| places(call, Numeric::round)),
        Form::new(&[Type::Float8, Type::Int4], Type::Float8, round_floats),
    ],
)
.with_fallback()
.with_fast_path(|args, _| round_decimals(args, Rounding::Nearest));
pub(super) const TRUNC: Function = Function::new(
    "trunc",
    "Cuts to a whole number, or a numeric to a number of decimal places.",
    &[
        Form::new(&[Type::Float8], Type::Float8, |call| float(call, f64::trunc)),
        Form::new(ONE, Type::Numeric, |call| one(call, |x| Ok(x.trunc(0)))),
        Form::new(PLACES, Type::Numeric, |call| places(call, |x, n| Ok(x.trunc(n)))),
    ],
)
.with_fast_path(|args, _| round_decimals(args, Rounding::TowardZero));
pub(super) const CEIL: Function = up("ceil");
pub(super) const CEILING: Function = up("ceiling");
pub(super) const FLOOR: Function = Function::new(
    "floor",
    "The nearest whole number that is not greater.",
    &[
        Form::new(&[Type::Float8], Type::Float8, |call| float(call, f64::floor)),
        Form::new(ONE, Type::Numeric, |call| one(call, |x| Ok(x.floor()))),
    ],
)
.with_fast_path(|args, _| round_decimals(args, Rounding::Down));

const UP: &[Form] = &[
    Form::new(&[Type::Float8], Type::Float8, |call| float(call, f64::ceil)),
    Form::new(ONE, Type::Numeric, |call| one(call, |x| Ok(x.ceil()))),
];

const fn up(name: &'static str) -> Function {
    Function::new(name, "The nearest whole number that is not less.", UP)
        .with_fast_path(|args, _| round_decimals(args, Rounding::Up))
}

fn float(call: &Call, f: impl Fn(f64) -> f64) -> Result<ArrayRef> {
    let floats = call.primitive::<Float64Type>(0);
    Ok(Arc::new(Float64Array::new(map_values(floats.values(), f).into(), floats.nulls().cloned())))
}

/// `round(double precision, integer)`, as DuckDB computes it.
fn round_floats(call: &Call) -> Result<ArrayRef> {
    let round = |value: f64, places: i32| {
        let factor = 10_f64.powf(f64::from(places).abs());
        match if places < 0 { (value / factor).round() * factor } else { (value * factor).round() / factor } {
            rounded if rounded.is_finite() => rounded,
            // The factor or the scaled value has overflowed.
            rounded if places < 0 && rounded.is_nan() && value.is_finite() => 0.0,
            _ => value,
        }
    };
    let (values, places) = (call.primitive::<Float64Type>(0), call.primitive::<Int32Type>(1));
    let rounded = values.iter().zip(places.iter()).map(|(value, places)| Some(round(value?, places?)));
    Ok(Arc::new(rounded.collect::<Float64Array>()))
}

/// Numerics to a constant number of places, and decimals to at most as many as they have.
fn round_decimals(args: &[ColumnarValue], rounding: Rounding) -> Option<ArrayRef> {
    let (decimals, places) = match args {
        [ColumnarValue::Array(decimals)] => (decimals, 0),
        [ColumnarValue::Array(decimals), ColumnarValue::Scalar(ScalarValue::Int32(Some(places)))] => {
            (decimals, u16::try_from(*places).ok()?)
        }
        _ => return None,
    };
    let DataType::Decimal128(_, scale) = decimals.data_type() else {
        let rounded = (i32::from(places) <= SCALE_MAX).then(|| round_numerics(decimals, places, rounding))??;
        return Some(encode_scaled(&rounded, places));
    };
    let digits = u32::try_from(*scale).ok()?.checked_sub(places.into())?;
    Some(encode_scaled(&drop_digits(decimals, digits, rounding)?, places))
}

fn places(call: &Call, f: fn(&Numeric, i32) -> sightline_numeric::Result<Numeric>) -> Result<ArrayRef> {
    let (values, places) = (Numbers::new(&call.args[0])?, call.primitive::<Int32Type>(1));
    map(&call.args, call.rows, |row| f(&values.value(row), places.value(row)).map(Some).map_err(refused))
}
