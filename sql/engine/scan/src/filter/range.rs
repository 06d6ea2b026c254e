//! Comparisons of a column with constants, as one range of integers. They read narrowed columns without widening them.

use arrow::array::{Array, ArrayRef};
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::{ArrowNativeType, DataType, Schema};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::expressions::{BinaryExpr, Column, Literal};
use sightline_storage::column_cache::Values;

use super::Expr;
use super::selection::test_values;

/// The cost for each row, which is the unit for other tests.
pub(super) const COST: f32 = 1.0;

/// `column BETWEEN least AND greatest`, or its negation, over the [keys](to_key) of values. NULL passes neither.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ValueRange {
    pub(crate) column: usize,
    pub(crate) least: i128,
    pub(crate) greatest: i128,
    pub(crate) negated: bool,
}

/// Separates the conjuncts that are ranges, merged by column, from the others.
pub(crate) fn extract_ranges(conjuncts: Vec<Expr>, schema: &Schema) -> (Vec<ValueRange>, Vec<Expr>) {
    let (mut ranges, mut others) = (Vec::<ValueRange>::new(), Vec::new());
    for conjunct in conjuncts {
        let Some(range) = ValueRange::from_comparison(&conjunct, schema) else {
            others.push(conjunct);
            continue;
        };
        let is_mergeable = |known: &&mut ValueRange| known.column == range.column && !known.negated;
        match if range.negated { None } else { ranges.iter_mut().find(is_mergeable) } {
            Some(known) => {
                (known.least, known.greatest) = (known.least.max(range.least), known.greatest.min(range.greatest));
            }
            None => ranges.push(range),
        }
    }
    (ranges, others)
}

/// An integer that compares as the value does, for the types that ranges support.
pub(crate) fn to_key(value: &ScalarValue) -> Option<i128> {
    use ScalarValue as V;
    match value {
        V::Int16(v) => v.map(i128::from),
        V::Int32(v) | V::Date32(v) => v.map(i128::from),
        V::Int64(v) | V::TimestampMicrosecond(v, _) | V::Time64Microsecond(v) => v.map(i128::from),
        V::Decimal128(v, ..) => *v,
        V::Float64(v) => v.map(|v| float_key(v).into()),
        _ => None,
    }
}

/// DataFusion's order of floats: the total order of IEEE 754, except that the two zeros are equal.
#[inline(always)]
fn float_key(value: f64) -> i64 {
    let bits = if value == 0.0 { 0 } else { value.to_bits().cast_signed() };
    bits ^ ((bits >> 63) & i64::MAX)
}

impl ValueRange {
    fn from_comparison(expr: &Expr, schema: &Schema) -> Option<ValueRange> {
        let binary = expr.downcast_ref::<BinaryExpr>()?;
        let (column, op, literal) = match binary.left().downcast_ref::<Column>() {
            Some(column) => (column, *binary.op(), binary.right()),
            None => (binary.right().downcast_ref::<Column>()?, binary.op().swap()?, binary.left()),
        };
        let (column, value) = (column.index(), literal.downcast_ref::<Literal>()?.value());
        let key = to_key(value)?;
        if *schema.fields().get(column)?.data_type() != value.data_type() {
            return None;
        }
        let (least, greatest) = match op {
            Operator::Eq | Operator::NotEq => (key, key),
            Operator::Lt => (i128::MIN, key.checked_sub(1)?),
            Operator::LtEq => (i128::MIN, key),
            Operator::Gt => (key.checked_add(1)?, i128::MAX),
            Operator::GtEq => (key, i128::MAX),
            _ => return None,
        };
        Some(ValueRange { column, least, greatest, negated: op == Operator::NotEq })
    }

    /// A bit for each row.
    pub(super) fn evaluate(&self, values: &Values) -> BooleanBuffer {
        let array = stored_numbers(values);
        let inside = match (array.data_type(), array.data_type().primitive_width()) {
            (DataType::Float64, _) => self.test(array, (i64::MIN, i64::MAX), float_key),
            (_, Some(2)) => self.test(array, (i16::MIN, i16::MAX), |v: i16| v),
            (_, Some(4)) => self.test(array, (i32::MIN, i32::MAX), |v: i32| v),
            (_, Some(8)) => self.test(array, (i64::MIN, i64::MAX), |v: i64| v),
            _ => self.test(array, (i128::MIN, i128::MAX), |v: i128| v),
        };
        without_nulls(if self.negated { !&inside } else { inside }, array)
    }

    fn test<T: ArrowNativeType, K>(&self, array: &ArrayRef, limits: (K, K), key: impl Fn(T) -> K) -> BooleanBuffer
    where
        K: Copy + Ord + Into<i128> + TryFrom<i128>,
    {
        let least = K::try_from(self.least.max(limits.0.into()));
        let greatest = K::try_from(self.greatest.min(limits.1.into()));
        let (Ok(least), Ok(greatest)) = (least, greatest) else { return BooleanBuffer::new_unset(array.len()) };
        test_numbers(array, |value| (least <= key(value)) & (key(value) <= greatest))
    }
}

/// The array that holds the values of a numeric column.
pub(super) fn stored_numbers(values: &Values) -> &ArrayRef {
    match values {
        Values::Plain(array) | Values::Narrow { numbers: array, .. } => array,
        Values::Coded { .. } => unreachable!("only text has a dictionary"),
    }
}

/// Tests each value of a primitive array whose native type is `T`.
pub(super) fn test_numbers<T: ArrowNativeType>(array: &ArrayRef, test: impl Fn(T) -> bool) -> BooleanBuffer {
    test_values(&array.to_data().buffer::<T>(0)[..array.len()], test)
}

pub(super) fn without_nulls(passed: BooleanBuffer, array: &ArrayRef) -> BooleanBuffer {
    match array.nulls() {
        Some(nulls) => &passed & nulls.inner(),
        None => passed,
    }
}
