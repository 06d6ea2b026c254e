//! The forms in which the cache stores a chunk of a column. The compact ones save memory, and filters read them directly.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, ArrowPrimitiveType, AsArray, PrimitiveArray, UInt16Array};
use arrow::compute::{FilterPredicate, interleave, take};
use arrow::datatypes::{DataType, Decimal128Type, Int16Type, Int32Type, Int64Type};
use arrow::error::ArrowError;

/// One chunk of a column. Cheap to clone.
#[derive(Clone, Debug)]
pub enum Values {
    /// An array of the column's type.
    Plain(ArrayRef),
    /// Values of `ty`, which is `Int64` or `Decimal128`, in a narrower type: `Int16`, `Int32` or `Int64`.
    Narrow { numbers: ArrayRef, ty: DataType },
    /// Positions in a dictionary of distinct strings that consecutive chunks share. NULL is an entry like any other.
    Coded { codes: UInt16Array, dictionary: ArrayRef },
}

impl Values {
    /// Stores integers and decimals in the narrowest type that holds them, and other arrays as they are.
    pub(super) fn narrow(array: ArrayRef) -> Values {
        let numbers = match array.data_type() {
            DataType::Int64 => narrow_numbers(array.as_primitive::<Int64Type>()),
            DataType::Decimal128(..) => narrow_numbers(array.as_primitive::<Decimal128Type>()),
            _ => None,
        };
        match numbers {
            Some(numbers) => Values::Narrow { numbers, ty: array.data_type().clone() },
            None => Values::Plain(array),
        }
    }

    /// The number of rows.
    pub fn len(&self) -> usize {
        match self {
            Values::Plain(array) | Values::Narrow { numbers: array, .. } => array.len(),
            Values::Coded { codes, .. } => codes.len(),
        }
    }

    /// Whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The type of [`to_array`](Values::to_array).
    pub fn data_type(&self) -> &DataType {
        match self {
            Values::Plain(array) | Values::Coded { dictionary: array, .. } => array.data_type(),
            Values::Narrow { ty, .. } => ty,
        }
    }

    /// The rows as an array of the column's type. Equal strings of one dictionary get equal views.
    ///
    /// # Errors
    /// Those of Arrow's `take`.
    pub fn to_array(&self) -> Result<ArrayRef, ArrowError> {
        match self {
            Values::Plain(array) => Ok(array.clone()),
            Values::Narrow { numbers, ty: DataType::Int64 } => Ok(Arc::new(widen::<Int64Type>(numbers))),
            Values::Narrow { numbers, ty } => Ok(Arc::new(widen::<Decimal128Type>(numbers).with_data_type(ty.clone()))),
            Values::Coded { codes, dictionary } => take(dictionary, codes, None),
        }
    }

    /// Consecutive rows, without a copy.
    #[must_use]
    pub fn slice(&self, from: usize, rows: usize) -> Values {
        match self {
            Values::Plain(array) => Values::Plain(array.slice(from, rows)),
            Values::Narrow { numbers, ty } => Values::Narrow { numbers: numbers.slice(from, rows), ty: ty.clone() },
            Values::Coded { codes, dictionary } => {
                Values::Coded { codes: codes.slice(from, rows), dictionary: dictionary.clone() }
            }
        }
    }

    /// The rows that a predicate selects, as an array of the column's type. Only those are expanded.
    ///
    /// # Errors
    /// Those of Arrow's `filter` and `take`.
    pub fn filter(&self, predicate: &FilterPredicate) -> Result<ArrayRef, ArrowError> {
        match self {
            Values::Plain(array) => predicate.filter(array),
            Values::Narrow { numbers, ty } => {
                Values::Narrow { numbers: predicate.filter(numbers)?, ty: ty.clone() }.to_array()
            }
            Values::Coded { codes, dictionary } => take(dictionary, &predicate.filter(codes)?, None),
        }
    }

    /// Scattered rows of one column, as an array of its type. Each place is a position in `chunks` and a row of that chunk.
    ///
    /// # Errors
    /// Those of Arrow's `interleave`.
    pub fn gather(chunks: &[Cow<'_, Values>], places: &[(usize, usize)]) -> Result<ArrayRef, ArrowError> {
        if let Some(narrow) = chunks.iter().find(|chunk| matches!(***chunk, Values::Narrow { .. })) {
            let numbers = places.iter().map(|(chunk, row)| chunks[*chunk].read_number(*row));
            return Ok(match narrow.data_type() {
                DataType::Int64 => {
                    Arc::new(numbers.map(|n| n.map(|n| n as i64)).collect::<PrimitiveArray<Int64Type>>())
                }
                ty => Arc::new(numbers.collect::<PrimitiveArray<Decimal128Type>>().with_data_type(ty.clone())),
            });
        }
        let locate = |&(chunk, row): &(usize, usize)| match chunks[chunk].as_ref() {
            Values::Coded { codes, .. } => (chunk, codes.value(row).into()),
            _ => (chunk, row),
        };
        let arrays = chunks.iter().map(|chunk| chunk.stored_values()).collect::<Vec<_>>();
        interleave(&arrays, &places.iter().map(locate).collect::<Vec<_>>())
    }

    fn stored_values(&self) -> &dyn Array {
        let (Values::Plain(array) | Values::Narrow { numbers: array, .. } | Values::Coded { dictionary: array, .. }) =
            self;
        array.as_ref()
    }

    /// A value of a column of integers or decimals.
    fn read_number(&self, row: usize) -> Option<i128> {
        let numbers = self.stored_values();
        numbers.is_valid(row).then(|| match numbers.data_type() {
            DataType::Int16 => numbers.as_primitive::<Int16Type>().value(row).into(),
            DataType::Int32 => numbers.as_primitive::<Int32Type>().value(row).into(),
            DataType::Int64 => numbers.as_primitive::<Int64Type>().value(row).into(),
            _ => numbers.as_primitive::<Decimal128Type>().value(row),
        })
    }

    /// The arrays that it holds in memory.
    pub(super) fn arrays(&self) -> Vec<ArrayRef> {
        match self {
            Values::Plain(array) | Values::Narrow { numbers: array, .. } => vec![array.clone()],
            Values::Coded { codes, dictionary } => vec![Arc::new(codes.clone()), dictionary.clone()],
        }
    }
}

fn narrow_numbers<T: ArrowPrimitiveType<Native: Into<i128>>>(array: &PrimitiveArray<T>) -> Option<ArrayRef> {
    // A negative number needs as many bits as its complement.
    let magnitudes = array.values().iter().map(|v| (*v).into()).fold(0, |all, v: i128| all | (v ^ (v >> 127)));
    if magnitudes <= i16::MAX.into() {
        Some(Arc::new(array.unary::<_, Int16Type>(|v| v.into() as i16)))
    } else if magnitudes <= i32::MAX.into() {
        Some(Arc::new(array.unary::<_, Int32Type>(|v| v.into() as i32)))
    } else if magnitudes <= i64::MAX.into() && size_of::<T::Native>() > size_of::<i64>() {
        Some(Arc::new(array.unary::<_, Int64Type>(|v| v.into() as i64)))
    } else {
        None
    }
}

fn widen<T: ArrowPrimitiveType<Native: From<i64>>>(numbers: &ArrayRef) -> PrimitiveArray<T> {
    match numbers.data_type() {
        DataType::Int16 => numbers.as_primitive::<Int16Type>().unary(|v| i64::from(v).into()),
        DataType::Int32 => numbers.as_primitive::<Int32Type>().unary(|v| i64::from(v).into()),
        _ => numbers.as_primitive::<Int64Type>().unary(Into::into),
    }
}
