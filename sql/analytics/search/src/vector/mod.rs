//! The type `vector`, with the functions, operators and casts of pgvector.

mod aggregate;
mod codec;
mod distance;

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Float32Builder, Float64Array, Int32Array, ListBuilder};
use arrow::datatypes::{DataType, Float32Type, Float64Type, Int32Type};
use sightline_context::error::from_datafusion;
use sightline_context::registry::Registry;
use sightline_functions::numeric::cast_array;
use sightline_passes::overload::{Call, CastContext, Overload};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType::{self, Double, Integer, Real};

use self::codec::{count_dimensions, data_exception, elements, encode};

const VECTOR: SqlType = ExtensionType::Vector.sql();

type Distance = fn(&[u8], &[u8]) -> f64;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(codec::CODEC);
    let distances: [(Option<&'static str>, &'static str, Distance, &'static str); 6] = [
        (Some("<->"), "l2_distance", |a, b| distance::squared_l2(a, b).sqrt(), "The Euclidean distance."),
        (Some("<=>"), "cosine_distance", distance::cosine, "One minus the cosine of the angle; NaN for a zero vector."),
        (Some("<+>"), "l1_distance", distance::l1, "The sum of the absolute differences."),
        (Some("<#>"), "vector_negative_inner_product", |a, b| -distance::inner_product(a, b), ""),
        (None, "inner_product", distance::inner_product, "The inner product."),
        (None, "vector_l2_squared_distance", distance::squared_l2, ""),
    ];
    for (symbol, name, measure, description) in distances {
        let body = move |call: &Call| {
            call.map::<Float64Array, _>(|row| read_pair(call, row).map(|(a, b)| Some(measure(a, b))))
        };
        registry.add(Overload::function(name, [VECTOR, VECTOR], Double, body).describe(description));
        if let Some(symbol) = symbol {
            registry.add(Overload::operator(symbol, [VECTOR, VECTOR], Double, body));
        }
    }
    registry.add(Overload::operator("+", [VECTOR, VECTOR], VECTOR, |call| combine(call, |a, b| Ok(a + b))));
    registry.add(Overload::operator("-", [VECTOR, VECTOR], VECTOR, |call| combine(call, |a, b| Ok(a - b))));
    registry.add(Overload::operator("*", [VECTOR, VECTOR], VECTOR, |call| combine(call, multiply)));
    registry.add(Overload::operator("||", [VECTOR, VECTOR], VECTOR, |call| {
        map_vectors(call, |row, out| encode(elements(call.bytes(0, row)).chain(elements(call.bytes(1, row))), out))
    }));
    let mut add = |name, arguments: &[SqlType], result, body: fn(&Call) -> Result<ArrayRef>, description| {
        registry.add(Overload::function(name, arguments, result, body).describe(description));
    };
    add("vector_dims", &[VECTOR], Integer, count_elements, "The number of dimensions.");
    add("vector_norm", &[VECTOR], Double, measure_norms, "The Euclidean length.");
    add("l2_normalize", &[VECTOR], VECTOR, normalize, "The vector scaled to length 1; a zero vector stays as it is.");
    add("subvector", &[VECTOR, Integer, Integer], VECTOR, slice, "So many elements from a start, which counts from 1.");
    for item in [Real, Double, Integer, SqlType::Numeric(None)] {
        registry.add(Overload::cast(SqlType::Array(Box::new(item)), VECTOR, CastContext::Assignment, read_arrays));
    }
    registry.add(Overload::cast(VECTOR, SqlType::Array(Box::new(Real)), CastContext::Implicit, write_arrays));
    aggregate::register(registry);
}

fn map_vectors(call: &Call, compute: impl Fn(usize, &mut Vec<u8>) -> Result<()>) -> Result<ArrayRef> {
    call.map_values(ExtensionType::Vector, |row, out| compute(row, out).map(|()| true))
}

fn check_same_dimensions(left: usize, right: usize) -> Result<()> {
    if left == right { Ok(()) } else { Err(data_exception(format!("different vector dimensions {left} and {right}"))) }
}

fn read_pair<'a>(call: &'a Call, row: usize) -> Result<(&'a [u8], &'a [u8])> {
    let (left, right) = (call.bytes(0, row), call.bytes(1, row));
    check_same_dimensions(count_dimensions(left), count_dimensions(right)).map(|()| (left, right))
}

fn out_of_range(what: &str) -> Error {
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("value out of range: {what}"))
}

fn check_overflow(element: f32) -> Result<f32> {
    if element.is_infinite() { Err(out_of_range("overflow")) } else { Ok(element) }
}

fn multiply(a: f32, b: f32) -> Result<f32> {
    if a * b == 0.0 && a != 0.0 && b != 0.0 { Err(out_of_range("underflow")) } else { Ok(a * b) }
}

/// Applies an operator element by element.
fn combine(call: &Call, operator: fn(f32, f32) -> Result<f32>) -> Result<ArrayRef> {
    map_vectors(call, |row, out| {
        let (left, right) = read_pair(call, row)?;
        let results = elements(left).zip(elements(right)).map(|(a, b)| check_overflow(operator(a, b)?));
        encode(results.collect::<Result<Vec<_>>>()?, out)
    })
}

fn count_elements(call: &Call) -> Result<ArrayRef> {
    call.map::<Int32Array, _>(|row| Ok(Some(count_dimensions(call.bytes(0, row)) as i32)))
}

fn measure_norms(call: &Call) -> Result<ArrayRef> {
    call.map::<Float64Array, _>(|row| Ok(Some(distance::norm(call.bytes(0, row)))))
}

fn normalize(call: &Call) -> Result<ArrayRef> {
    map_vectors(call, |row, out| {
        let value = call.bytes(0, row);
        let norm = distance::norm(value);
        encode(elements(value).map(|x| if norm > 0.0 { (f64::from(x) / norm) as f32 } else { 0.0 }), out)
    })
}

fn slice(call: &Call) -> Result<ArrayRef> {
    map_vectors(call, |row, out| {
        let [start, count] = [1, 2].map(|n| i64::from(call.value::<Int32Type>(n, row)));
        let chosen = (1_i64..).zip(elements(call.bytes(0, row))).filter(|(n, _)| (start..start + count).contains(n));
        encode(chosen.map(|(_, element)| element), out)
    })
}

fn read_arrays(call: &Call) -> Result<ArrayRef> {
    map_vectors(call, |row, out| {
        let items = call.list(0, row);
        if items.null_count() > 0 {
            return Err(Error::new(SqlState::new("22004"), "array must not contain nulls"));
        }
        if let Some(reals) = items.as_primitive_opt::<Float32Type>() {
            return encode(reals.values().iter().copied(), out);
        }
        let doubles = cast_array(&items, &DataType::Float64).map_err(from_datafusion)?;
        encode(doubles.as_primitive::<Float64Type>().values().iter().map(|x| *x as f32), out)
    })
}

fn write_arrays(call: &Call) -> Result<ArrayRef> {
    let mut lists = ListBuilder::new(Float32Builder::new());
    for row in 0..call.rows {
        lists.append_option((!call.is_null(0, row)).then(|| elements(call.bytes(0, row)).map(Some)));
    }
    Ok(Arc::new(lists.finish()))
}
