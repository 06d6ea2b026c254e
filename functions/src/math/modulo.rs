//! `mod(a, b)`: what a division leaves, with the sign of `a`.

use std::sync::Arc;

use arrow::array::ArrayRef;
use arrow::datatypes::{ArrowNativeTypeOp, ArrowPrimitiveType, Int16Type, Int32Type, Int64Type};
use datafusion_common::Result;
use sightline_numeric::Numeric;

use crate::error::refuse;
use crate::numeric::two;
use crate::udf::{Call, Form, Function, Type};

pub(super) const FUNCTION: Function = Function::new(
    "mod",
    "The remainder of a division, with the sign of the dividend.",
    &[
        Form::new(&[Type::Int2, Type::Int2], Type::Int2, of_integers::<Int16Type>),
        Form::new(&[Type::Int4, Type::Int4], Type::Int4, of_integers::<Int32Type>),
        Form::new(&[Type::Int8, Type::Int8], Type::Int8, of_integers::<Int64Type>),
        Form::new(&[Type::Numeric, Type::Numeric], Type::Numeric, |call| two(call, Numeric::modulo)),
    ],
);

fn of_integers<T: ArrowPrimitiveType>(call: &Call) -> Result<ArrayRef> {
    let (a, b) = (call.primitive::<T>(0), call.primitive::<T>(1));
    Ok(Arc::new(call.map::<T>(|row| match b.value(row) {
        b if b.is_zero() => refuse("22012", "division by zero"),
        b => Ok(Some(a.value(row).mod_wrapping(b))),
    })?))
}
