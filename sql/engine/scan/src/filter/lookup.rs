//! The precomputed results of a condition on one column: for each entry of a dictionary, or for each integer of a small range.
//!
//! A table is built only once the rows that it would have served have cost about as much as building it.

use std::sync::{Arc, Weak};

use arrow::array::{Array, ArrayRef, BooleanBufferBuilder, Int64Array, UInt16Array};
use arrow::buffer::BooleanBuffer;
use arrow::compute::cast;
use arrow::datatypes::DataType;
use datafusion::common::Result;
use sightline_storage::column_cache::{CHUNK_ROWS, Values};

use super::range::{stored_numbers, test_numbers, without_nulls};
use super::selection::test_values;

/// The most integers of a bitmap, which then takes 256 KiB.
const SPAN_MAX: i128 = 1 << 21;
/// A bitmap is built after one row for so many of its integers.
const INTEGERS_PER_ROW: usize = 2;

/// The condition, over an array of its column.
pub(super) type Evaluate<'a> = &'a dyn Fn(ArrayRef) -> Result<BooleanBuffer>;

#[derive(Debug)]
enum Table<T> {
    /// Not worth building until so much more credit is earned.
    Pending(usize),
    Built(T),
    /// The condition fails for some value, which the wanted rows may not have.
    Failed,
}

impl<T> Table<T> {
    fn earn(&mut self, credit: usize) {
        if let Table::Pending(missing) = self {
            *missing = missing.saturating_sub(credit);
        }
    }

    fn get_or_build(&mut self, build: impl FnOnce() -> Result<T>) -> Option<&T> {
        if matches!(self, Table::Pending(0)) {
            *self = build().map_or(Table::Failed, Table::Built);
        }
        if let Table::Built(table) = self { Some(table) } else { None }
    }
}

/// The results for the dictionary that was seen last.
#[derive(Debug, Default)]
pub(super) struct DictionaryLookup(Option<(Weak<dyn Array>, Table<Verdicts>)>);

#[derive(Debug)]
enum Verdicts {
    /// The codes of a range pass, or all the others do.
    Range {
        first: u16,
        last: u16,
        inside: bool,
    },
    ByCode(Vec<bool>),
}

impl DictionaryLookup {
    /// A bit for each code; none if the condition should be evaluated on the rows, which would cost as much as `credit` entries.
    pub(super) fn evaluate(
        &mut self,
        codes: &UInt16Array,
        dictionary: &ArrayRef,
        credit: usize,
        evaluate: Evaluate<'_>,
    ) -> Option<BooleanBuffer> {
        // The weak reference prevents the address from being reused.
        self.0.take_if(|(known, _)| !std::ptr::addr_eq(known.as_ptr(), Arc::as_ptr(dictionary)));
        let (_, table) = self.0.get_or_insert_with(|| (Arc::downgrade(dictionary), Table::Pending(dictionary.len())));
        table.earn(credit);
        Some(match table.get_or_build(|| Ok(Verdicts::new(&evaluate(dictionary.clone())?)))? {
            &Verdicts::Range { first, last, inside } => {
                test_values(codes.values(), |code| ((first <= code) & (code <= last)) == inside)
            }
            Verdicts::ByCode(verdicts) => test_values(codes.values(), |code| verdicts[usize::from(code)]),
        })
    }
}

impl Verdicts {
    fn new(passed: &BooleanBuffer) -> Verdicts {
        for (bits, inside) in [(passed.clone(), true), (!passed, false)] {
            let mut runs = bits.set_slices();
            if let (Some((first, end)), None) = (runs.next(), runs.next()) {
                return Verdicts::Range { first: first as u16, last: (end - 1) as u16, inside };
            }
        }
        Verdicts::ByCode(passed.iter().collect())
    }
}

/// The results for the integers from `least` on. NULL and all other integers are rejected.
#[derive(Debug)]
pub(super) struct IntegerLookup {
    ty: DataType,
    least: i64,
    span: usize,
    /// One bit for each integer, and an unset one after them.
    bitmap: Table<Vec<u8>>,
}

impl IntegerLookup {
    /// For a column whose rows are wanted only between two bounds; none for other types or large ranges.
    pub(super) fn new(ty: &DataType, (least, greatest): (i128, i128)) -> Option<IntegerLookup> {
        let limit = match ty {
            DataType::Int16 => i16::MAX.into(),
            DataType::Int32 | DataType::Date32 => i32::MAX.into(),
            DataType::Int64 => i128::from(i64::MAX),
            _ => return None,
        };
        let (least, greatest) = (least.max(-limit - 1), greatest.min(limit));
        let span = usize::try_from(greatest.checked_sub(least).filter(|gap| (0..SPAN_MAX).contains(gap))? + 1).ok()?;
        Some(IntegerLookup { ty: ty.clone(), least: least.try_into().ok()?, span, bitmap: Table::Pending(span) })
    }

    pub(super) fn count_rows(&mut self, rows: usize) {
        self.bitmap.earn(rows * INTEGERS_PER_ROW);
    }

    /// Whether the bitmap exists, or the next call will build it.
    pub(super) fn is_ready(&self) -> bool {
        matches!(self.bitmap, Table::Built(_) | Table::Pending(0))
    }

    /// A bit for each row; none if the condition should be evaluated on the rows.
    pub(super) fn evaluate(&mut self, values: &Values, evaluate: Evaluate<'_>) -> Option<BooleanBuffer> {
        let (least, span) = (self.least, self.span);
        let bitmap = self.bitmap.get_or_build(|| {
            let mut bits = BooleanBufferBuilder::new(span + 1);
            for from in (0..span).step_by(CHUNK_ROWS) {
                let integers = (from..span.min(from + CHUNK_ROWS)).map(|offset| least + offset as i64);
                bits.append_buffer(&evaluate(cast(&Int64Array::from_iter_values(integers), &self.ty)?)?);
            }
            bits.append(false);
            Ok(bits.as_slice().to_vec())
        })?;
        let contains = |value: i64| {
            let bit = value.wrapping_sub(least).cast_unsigned().min(span as u64) as usize;
            (bitmap[bit / 8] >> (bit % 8)) & 1 == 1
        };
        let array = stored_numbers(values);
        let passed = match array.data_type().primitive_width() {
            Some(2) => test_numbers(array, |value: i16| contains(value.into())),
            Some(4) => test_numbers(array, |value: i32| contains(value.into())),
            _ => test_numbers(array, contains),
        };
        Some(without_nulls(passed, array))
    }
}
