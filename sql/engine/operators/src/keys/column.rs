//! A key column of a batch, reduced to one of six physical forms.

use std::sync::Arc;

use arrow::array::{Array, ArrayData, ArrayRef, AsArray, BinaryViewArray, UInt32Array, make_array};
use arrow::buffer::{Buffer, NullBuffer, ScalarBuffer};
use arrow::compute::{cast, take};
use arrow::datatypes::{ArrowNativeType, DataType, Float32Type, Float64Type};
use datafusion::common::{Result, internal_err};
use sightline_functions::simd::find_bounds;

/// How the values of a type are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// By this many bits: 8, 16, 32, 64 or 128.
    Bits(u32),
    /// As strings of bytes.
    Text,
}

impl Form {
    /// None if the type cannot be a key.
    pub(crate) fn of(data_type: &DataType) -> Option<Form> {
        match data_type {
            DataType::Boolean => Some(Form::Bits(8)),
            DataType::FixedSizeBinary(16) => Some(Form::Bits(128)),
            DataType::Utf8 | DataType::Utf8View | DataType::Binary | DataType::BinaryView => Some(Form::Text),
            DataType::Float16 | DataType::Interval(_) => None,
            other => other.primitive_width().filter(|bytes| *bytes <= 16).map(|bytes| Form::Bits(8 * bytes as u32)),
        }
    }
}

#[derive(Clone)]
pub(crate) enum Values {
    I8(ScalarBuffer<i8>),
    I16(ScalarBuffer<i16>),
    I32(ScalarBuffer<i32>),
    I64(ScalarBuffer<i64>),
    /// Two words for each value.
    Wide(ScalarBuffer<u64>),
    Text(BinaryViewArray),
}

/// Evaluates `$narrow` with the values of a column of up to 64 bits, and `$other` for the rest.
macro_rules! with_integers {
    ($values:expr, $name:ident => $narrow:expr, $other:expr) => {
        match $values {
            $crate::keys::column::Values::I8($name) => $narrow,
            $crate::keys::column::Values::I16($name) => $narrow,
            $crate::keys::column::Values::I32($name) => $narrow,
            $crate::keys::column::Values::I64($name) => $narrow,
            _ => $other,
        }
    };
}
pub(crate) use with_integers;

#[derive(Clone)]
pub(crate) struct Column {
    pub(crate) values: Values,
    /// The values in rows that are NULL are arbitrary.
    pub(crate) nulls: Option<NullBuffer>,
}

impl Column {
    pub(crate) fn new(array: &ArrayRef) -> Result<Column> {
        let nulls = array.nulls().filter(|nulls| nulls.null_count() > 0).cloned();
        // Adding zero turns -0 into 0.
        let array = match array.data_type() {
            DataType::Boolean => cast(array, &DataType::Int8)?,
            DataType::Float32 => Arc::new(array.as_primitive::<Float32Type>().unary::<_, Float32Type>(|v| v + 0.0)),
            DataType::Float64 => Arc::new(array.as_primitive::<Float64Type>().unary::<_, Float64Type>(|v| v + 0.0)),
            DataType::Utf8 => cast(array, &DataType::Utf8View)?,
            DataType::Binary => cast(array, &DataType::BinaryView)?,
            _ => array.clone(),
        };
        let values = match (Form::of(array.data_type()), array.data_type()) {
            (_, DataType::Utf8View) => Values::Text(array.as_string_view().clone().to_binary_view()),
            (_, DataType::BinaryView) => Values::Text(array.as_binary_view().clone()),
            (Some(Form::Bits(8)), _) => Values::I8(reinterpret(&array, 1)),
            (Some(Form::Bits(16)), _) => Values::I16(reinterpret(&array, 1)),
            (Some(Form::Bits(32)), _) => Values::I32(reinterpret(&array, 1)),
            (Some(Form::Bits(64)), _) => Values::I64(reinterpret(&array, 1)),
            (Some(Form::Bits(128)), _) => Values::Wide(reinterpret(&array, 2)),
            (_, other) => return internal_err!("{other} is not a type of keys"),
        };
        Ok(Column { values, nulls })
    }

    /// The two words of each wide value, or of each view. Empty for other columns.
    pub(crate) fn pairs(&self) -> &[[u64; 2]] {
        let words: &[u64] = match &self.values {
            Values::Wide(words) => words,
            Values::Text(views) => views.views().inner().typed_data(),
            _ => &[],
        };
        words.as_chunks().0
    }

    /// The strings, if some may be too long to be stored in their views.
    pub(crate) fn long_strings(&self) -> Option<&BinaryViewArray> {
        match &self.values {
            Values::Text(views) if !views.data_buffers().is_empty() => Some(views),
            _ => None,
        }
    }

    pub(crate) fn from_arrays(arrays: &[ArrayRef]) -> Result<Vec<Column>> {
        arrays.iter().map(Column::new).collect()
    }

    pub(crate) fn slice(&self, start: usize, rows: usize) -> Column {
        let values = match &self.values {
            Values::I8(values) => Values::I8(values.slice(start, rows)),
            Values::I16(values) => Values::I16(values.slice(start, rows)),
            Values::I32(values) => Values::I32(values.slice(start, rows)),
            Values::I64(values) => Values::I64(values.slice(start, rows)),
            Values::Wide(words) => Values::Wide(words.slice(2 * start, 2 * rows)),
            Values::Text(views) => Values::Text(views.slice(start, rows)),
        };
        Column { values, nulls: self.nulls.as_ref().map(|nulls| nulls.slice(start, rows)) }
    }

    fn take(&self, rows: &[u32]) -> Result<Column> {
        let nulls = self.nulls.as_ref().map(|nulls| rows.iter().map(|row| nulls.is_valid(*row as usize)).collect());
        let values = match &self.values {
            Values::I8(values) => Values::I8(gather(values, rows)),
            Values::I16(values) => Values::I16(gather(values, rows)),
            Values::I32(values) => Values::I32(gather(values, rows)),
            Values::I64(values) => Values::I64(gather(values, rows)),
            Values::Wide(_) => {
                let pairs = self.pairs();
                Values::Wide(rows.iter().flat_map(|row| pairs[*row as usize]).collect())
            }
            Values::Text(views) => {
                Values::Text(take(views, &UInt32Array::from(rows.to_vec()), None)?.as_binary_view().clone())
            }
        };
        Ok(Column { values, nulls })
    }
}

pub(crate) fn take_rows(columns: &[Column], rows: &[u32]) -> Result<Vec<Column>> {
    columns.iter().map(|column| column.take(rows)).collect()
}

fn gather<T: ArrowNativeType>(values: &[T], rows: &[u32]) -> ScalarBuffer<T> {
    rows.iter().map(|row| values[*row as usize]).collect()
}

/// The bits of an array of fixed width, as `items` numbers for each value.
pub(crate) fn reinterpret<T: ArrowNativeType>(array: &ArrayRef, items: usize) -> ScalarBuffer<T> {
    let data = array.to_data();
    let mut buffer = data.buffers()[0].clone();
    if buffer.as_ptr().align_offset(align_of::<T>()) != 0 {
        buffer = Buffer::from_slice_ref(buffer.as_slice());
    }
    ScalarBuffer::new(buffer, data.offset() * items, data.len() * items)
}

/// The reverse of [`reinterpret`].
pub(crate) fn build_array(
    data_type: &DataType,
    values: Buffer,
    rows: usize,
    nulls: Option<NullBuffer>,
) -> Result<ArrayRef> {
    let data = ArrayData::builder(data_type.clone()).len(rows).add_buffer(values).nulls(nulls).align_buffers(true);
    Ok(make_array(data.build()?))
}

/// The least and greatest value that is not NULL, in a column of integers.
pub(crate) fn find_range(column: &Column) -> Option<(i64, i64)> {
    fn find<T: Copy + Ord + Into<i64>>(values: &[T], nulls: Option<&NullBuffer>) -> Option<(i64, i64)> {
        let (least, greatest) = match nulls {
            None => find_bounds(values)?,
            Some(nulls) => find_bounds(&nulls.valid_indices().map(|row| values[row]).collect::<Vec<_>>())?,
        };
        Some((least.into(), greatest.into()))
    }
    with_integers!(&column.values, values => find(values, column.nulls.as_ref()), None)
}
