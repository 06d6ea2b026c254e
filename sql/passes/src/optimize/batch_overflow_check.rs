//! Sums and differences of integers and products of decimals, computed for all rows and then looked at once: a check of each
//! keeps the processor from computing several at a time, and for products it costs more than they do.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Decimal128Array, PrimitiveArray};
use arrow::buffer::NullBuffer;
use arrow::compute::kernels::numeric::mul;
use arrow::datatypes::{
    DECIMAL128_MAX_PRECISION, DECIMAL128_MAX_SCALE, DataType, Decimal128Type, Int16Type, Int32Type, Int64Type,
};
use arrow::error::ArrowError;
use datafusion::logical_expr::Operator;

/// The result, unless one of them may have left its type, or others are asked for. Places of NULLs may look so, too: so who gets
/// none looks at each.
pub fn computed(op: Operator, left: &ArrayRef, right: &ArrayRef) -> Option<ArrayRef> {
    // A sum is too far where its sign is that of neither side, a difference where the signs differ and the result's is not the
    // left one's.
    macro_rules! all {
        ($t:ty) => {{
            let (a, b) = (left.as_primitive::<$t>(), right.as_primitive::<$t>());
            let pairs = a.values().iter().zip(b.values());
            let mut over = 0;
            let values = match op {
                Operator::Plus => pairs
                    .map(|(a, b)| {
                        let sum = a.wrapping_add(*b);
                        over |= (a ^ sum) & (b ^ sum);
                        sum
                    })
                    .collect::<Vec<_>>(),
                Operator::Minus => pairs
                    .map(|(a, b)| {
                        let difference = a.wrapping_sub(*b);
                        over |= (a ^ b) & (a ^ difference);
                        difference
                    })
                    .collect::<Vec<_>>(),
                _ => return None,
            };
            let nulls = NullBuffer::union(a.nulls(), b.nulls());
            (over >= 0).then(|| Arc::new(PrimitiveArray::<$t>::new(values.into(), nulls)) as ArrayRef)
        }};
    }
    match left.data_type() {
        DataType::Int16 => all!(Int16Type),
        DataType::Int32 => all!(Int32Type),
        DataType::Int64 => all!(Int64Type),
        _ => None,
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

/// The type of a product of decimals, if `product` can make it.
pub fn product_type(left: &DataType, right: &DataType) -> Option<DataType> {
    let (DataType::Decimal128(p1, s1), DataType::Decimal128(p2, s2)) = (left, right) else { return None };
    let (precision, scale) = ((p1 + p2 + 1).min(DECIMAL128_MAX_PRECISION), s1 + s2);
    (scale <= DECIMAL128_MAX_SCALE).then_some(DataType::Decimal128(precision, scale))
}
