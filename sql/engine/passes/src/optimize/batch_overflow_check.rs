//! Arithmetic that computes all rows and then checks for overflow once. A check for each row keeps the processor from computing
//! several at a time, and for products it costs more than they do.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, ArrowPrimitiveType, AsArray, Decimal128Array, PrimitiveArray};
use arrow::buffer::NullBuffer;
use arrow::compute::kernels::numeric::{add, mul, sub};
use arrow::datatypes::{
    DECIMAL128_MAX_PRECISION, DECIMAL128_MAX_SCALE, DataType, Decimal128Type, Field, Float32Type, Float64Type,
    Int16Type, Int32Type, Int64Type,
};
use arrow::error::ArrowError;
use datafusion::common::DFSchema;
use datafusion::logical_expr::{Expr, ExprSchemable, Operator};
use sightline_functions::numeric::to_decimal;
use sightline_functions::simd::vectorized;

use crate::inline_udf::Kernel;

/// Applies an operation that also says whether its result is suspect. Returns `None` if any is.
#[inline]
fn compute_all<T: ArrowPrimitiveType>(
    left: &ArrayRef,
    right: &ArrayRef,
    operation: impl Fn(T::Native, T::Native) -> (T::Native, bool),
) -> Option<PrimitiveArray<T>> {
    let (left, right) = (left.as_primitive::<T>(), right.as_primitive::<T>());
    let mut results = vec![T::Native::default(); left.len()];
    let is_suspect = vectorized(
        #[inline(always)]
        || {
            let mut any = false;
            for (slot, (a, b)) in results.iter_mut().zip(left.values().iter().zip(right.values().iter())) {
                let (result, is_suspect) = operation(*a, *b);
                *slot = result;
                any |= is_suspect;
            }
            any
        },
    );
    (!is_suspect).then(|| PrimitiveArray::new(results.into(), NullBuffer::union(left.nulls(), right.nulls())))
}

/// The result for integers or floats, unless a row may have left the range of its type. The places of NULLs can look like that
/// too, so a caller that gets `None` checks row by row.
pub fn computed(op: Operator, left: &ArrayRef, right: &ArrayRef) -> Option<ArrayRef> {
    macro_rules! apply {
        ($t:ty, $operation:expr) => {
            compute_all::<$t>(left, right, $operation).map(|array| Arc::new(array) as ArrayRef)
        };
    }
    // A sum has overflowed where its sign is that of neither side, and a difference where the signs differ and the result's is
    // not the left one's.
    macro_rules! integers {
        ($t:ty, $product:expr) => {
            match op {
                Operator::Plus => {
                    apply!($t, |a, b| (a.wrapping_add(b), (a ^ a.wrapping_add(b)) & (b ^ a.wrapping_add(b)) < 0))
                }
                Operator::Minus => apply!($t, |a, b| (a.wrapping_sub(b), (a ^ b) & (a ^ a.wrapping_sub(b)) < 0)),
                Operator::Multiply => apply!($t, $product),
                _ => None,
            }
        };
    }
    macro_rules! floats {
        ($t:ty) => {
            match op {
                Operator::Plus => apply!($t, |a, b| (a + b, !(a + b).is_finite())),
                Operator::Minus => apply!($t, |a, b| (a - b, !(a - b).is_finite())),
                Operator::Multiply => {
                    apply!($t, |a, b| (a * b, !(a * b).is_finite() | ((a * b == 0.0) & (a != 0.0) & (b != 0.0))))
                }
                Operator::Divide => apply!($t, |a, b| (a / b, !(a / b).is_finite() | ((a / b == 0.0) & (a != 0.0)))),
                _ => None,
            }
        };
    }
    match left.data_type() {
        DataType::Int16 => integers!(Int16Type, |a, b| (
            a.wrapping_mul(b),
            i32::from(a) * i32::from(b) != i32::from(a.wrapping_mul(b))
        )),
        DataType::Int32 => integers!(Int32Type, |a, b| (
            a.wrapping_mul(b),
            i64::from(a) * i64::from(b) != i64::from(a.wrapping_mul(b))
        )),
        DataType::Int64 => integers!(Int64Type, i64::overflowing_mul),
        DataType::Float32 => floats!(Float32Type),
        DataType::Float64 => floats!(Float64Type),
        _ => None,
    }
}

/// The sum or difference of decimals, of which nearly all have 64 bits at most; `to` is the type that Arrow gives it.
///
/// # Errors
/// Arrow's for a result of too many digits.
pub(crate) fn add_decimals(
    left: &ArrayRef,
    op: Operator,
    right: &ArrayRef,
    to: &DataType,
) -> Result<ArrayRef, ArrowError> {
    let find_factor = |side: &ArrayRef| match (side.data_type(), to) {
        (DataType::Decimal128(_, own), DataType::Decimal128(_, scale)) => {
            10_i64.checked_pow(u32::try_from(scale - own).ok()?)
        }
        _ => None,
    };
    let fast = find_factor(left).zip(find_factor(right)).and_then(|(of_left, of_right)| {
        let of_right = if op == Operator::Minus { -of_right } else { of_right };
        compute_all::<Decimal128Type>(left, right, |a, b| {
            let (short_a, short_b) = (i128::from(a as i64), i128::from(b as i64));
            (short_a * i128::from(of_left) + short_b * i128::from(of_right), (short_a != a) | (short_b != b))
        })
    });
    match fast {
        Some(results) => Ok(Arc::new(results.with_data_type(to.clone()))),
        None if op == Operator::Minus => sub(left, right),
        None => add(left, right),
    }
}

/// The product of decimals, of which nearly all have 64 bits at most; `to` is the type that Arrow gives it.
///
/// # Errors
/// Arrow's for a product of too many digits.
pub fn product(left: &ArrayRef, right: &ArrayRef, to: &DataType) -> Result<ArrayRef, ArrowError> {
    let (a, b) = (left.as_primitive::<Decimal128Type>(), right.as_primitive::<Decimal128Type>());
    let mut long = false;
    let product = |(a, b): (&i128, &i128)| {
        let (short_a, short_b) = (*a as i64, *b as i64);
        long |= i128::from(short_a) != *a || i128::from(short_b) != *b;
        i128::from(short_a) * i128::from(short_b)
    };
    let values = a.values().iter().zip(b.values()).map(product).collect::<Vec<_>>();
    if long {
        return mul(left, right);
    }
    let nulls = NullBuffer::union(a.nulls(), b.nulls());
    Ok(Arc::new(Decimal128Array::new(values.into(), nulls).with_data_type(to.clone())))
}

/// Replaces the cast of an integer column to a decimal by a kernel that checks all rows at once.
pub(crate) fn speed_up_cast(expr: Expr, schema: &DFSchema) -> Expr {
    let Expr::Cast(cast) = &expr else { return expr };
    let (to, is_integer) =
        (cast.field.data_type().clone(), cast.expr.get_type(schema).is_ok_and(|ty| ty.is_signed_integer()));
    if !is_integer || !matches!(to, DataType::Decimal128(..)) || !cast.expr.any_column_refs() {
        return expr;
    }
    let field = Arc::new(Field::new("", to.clone(), false));
    Kernel::call(
        "numeric",
        field,
        vec![cast.expr.as_ref().clone()],
        Arc::new(move |arrays| to_decimal(&arrays[0], &to)),
    )
}

/// The type of a product of decimals, if `product` can make it.
pub fn product_type(left: &DataType, right: &DataType) -> Option<DataType> {
    let (DataType::Decimal128(p1, s1), DataType::Decimal128(p2, s2)) = (left, right) else { return None };
    let (precision, scale) = ((p1 + p2 + 1).min(DECIMAL128_MAX_PRECISION), s1 + s2);
    (scale <= DECIMAL128_MAX_SCALE).then_some(DataType::Decimal128(precision, scale))
}
