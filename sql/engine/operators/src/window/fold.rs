//! `count`, `sum`, `avg`, `min` and `max` over frames, in amortised constant time for each row however long the frames
//! are.
//!
//! A moving sum usually subtracts the row that leaves the frame. That loses the precision of floats, never recovers
//! from an infinity, and does not work for `min` and `max`. So this is the two-stack algorithm for sliding windows,
//! which only combines values. Only counts are differences of prefix sums.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, ArrowNativeTypeOp, Float64Array, Int64Array};
use arrow::buffer::{BooleanBuffer, Buffer, NullBuffer, ScalarBuffer};
use arrow::datatypes::{DECIMAL128_MAX_PRECISION, DataType};
use datafusion::common::{Result, internal_err};
use sightline_functions::comparable::one_nan;
use sightline_functions::error::to_datafusion;
use sightline_types::error::{Error, SqlState};

use crate::keys::column::{build_array, reinterpret};

/// Floats in frames up to this length are added from the first row, as PostgreSQL does. That decides their last digits.
const ORDERED_ROWS: usize = 128;
/// A sum of fewer than 2^32 rows has at most this many digits more than they have.
const SUM_DIGITS: u8 = 10;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Fold {
    Count,
    Sum,
    Average,
    Least,
    Greatest,
}

impl Fold {
    pub(super) fn of(name: &str, input: &DataType, result: &DataType) -> Option<Fold> {
        let is_ordered = input.is_signed_integer() && *input != DataType::Int8
            || matches!(input, DataType::Float32 | DataType::Float64 | DataType::Decimal128(..))
            || matches!(input, DataType::Date32 | DataType::Time64(_) | DataType::Timestamp(..));
        match (name, input, result) {
            ("count", _, DataType::Int64) => Some(Fold::Count),
            ("sum", DataType::Int64, DataType::Int64) | ("sum", DataType::Float64, DataType::Float64) => {
                Some(Fold::Sum)
            }
            ("sum", DataType::Decimal128(digits, scale), DataType::Decimal128(_, same)) => {
                (digits + SUM_DIGITS <= DECIMAL128_MAX_PRECISION && scale == same).then_some(Fold::Sum)
            }
            ("avg", DataType::Float64, DataType::Float64) => Some(Fold::Average),
            ("min", ..) if is_ordered && input == result => Some(Fold::Least),
            ("max", ..) if is_ordered && input == result => Some(Fold::Greatest),
            _ => None,
        }
    }

    /// The result for each frame, from the rows that are `valid`. Neither end of a frame may be before that of the
    /// previous frame.
    pub(super) fn evaluate(
        self,
        values: &ArrayRef,
        valid: Option<&NullBuffer>,
        frames: &[Range<usize>],
        result: &DataType,
    ) -> Result<ArrayRef> {
        debug_assert!(frames.is_sorted_by(|a, b| a.start <= b.start && a.end <= b.end), "frames only move forward");
        let rows = Rows { values, valid, frames };
        let counts = count_rows(valid.map(NullBuffer::inner), frames);
        let is_filled = BooleanBuffer::collect_bool(frames.len(), |n| counts[n] > 0);
        let nulls = Some(NullBuffer::new(is_filled)).filter(|nulls| nulls.null_count() > 0);
        let results = match (self, values.data_type()) {
            (Fold::Count, _) => return Ok(Arc::new(Int64Array::from_iter_values(counts.into_iter().map(i64::from)))),
            (Fold::Sum | Fold::Average, DataType::Float64) => {
                let mut sums = rows.add_floats()?;
                if self == Fold::Average {
                    sums.iter_mut().zip(counts).for_each(|(sum, count)| *sum /= f64::from(count.max(1)));
                }
                return Ok(one_nan(Arc::new(Float64Array::new(sums.into(), nulls))));
            }
            (Fold::Sum, DataType::Int64) => Buffer::from_vec(rows.fold(0, i64::wrapping_add, 0)),
            (Fold::Sum, _) => Buffer::from_vec(rows.fold(0, i128::wrapping_add, 0)),
            (_, DataType::Float32) => rows.find_extremes::<f32>(self),
            (_, DataType::Float64) => rows.find_extremes::<f64>(self),
            (_, ty) => match ty.primitive_width() {
                Some(2) => rows.find_extremes::<i16>(self),
                Some(4) => rows.find_extremes::<i32>(self),
                Some(8) => rows.find_extremes::<i64>(self),
                Some(16) => rows.find_extremes::<i128>(self),
                _ => return internal_err!("{ty} has no moving extreme"),
            },
        };
        build_array(result, results, frames.len(), nulls)
    }
}

/// For each frame, how many of its rows are selected. Without a selection all are.
fn count_rows(selected: Option<&BooleanBuffer>, frames: &[Range<usize>]) -> Vec<u32> {
    let Some(selected) = selected else { return frames.iter().map(|frame| frame.len() as u32).collect() };
    let (mut before, mut total) = (vec![0; selected.len() + 1], 0);
    for (slot, is_selected) in before[1..].iter_mut().zip(selected) {
        total += u32::from(is_selected);
        *slot = total;
    }
    frames.iter().map(|frame| before[frame.end] - before[frame.start]).collect()
}

struct Rows<'a> {
    values: &'a ArrayRef,
    valid: Option<&'a NullBuffer>,
    frames: &'a [Range<usize>],
}

impl Rows<'_> {
    /// The values, with `neutral` in the rows that are not valid.
    fn read_values<T: ArrowNativeTypeOp>(&self, neutral: T) -> ScalarBuffer<T> {
        let values = reinterpret::<T>(self.values, 1);
        let Some(valid) = self.valid else { return values };
        let mut values = values.to_vec();
        (!valid.inner()).set_indices().for_each(|row| values[row] = neutral);
        values.into()
    }

    fn add_floats(&self) -> Result<Vec<f64>> {
        let sums = self.fold(0.0, |a: f64, b| a + b, ORDERED_ROWS);
        if !sums.iter().fold(true, |all, sum| all & sum.is_finite()) {
            // A sum that is not finite is an overflow only if all values of its frame are finite.
            let values = self.read_values(0.0_f64);
            let special = BooleanBuffer::collect_bool(values.len(), |row| !values[row].is_finite());
            if sums
                .iter()
                .zip(count_rows(Some(&special), self.frames))
                .any(|(sum, count)| count == 0 && !sum.is_finite())
            {
                return Err(to_datafusion(Error::new(SqlState::new("22003"), "value out of range: overflow")));
            }
        }
        Ok(sums)
    }

    fn find_extremes<T: ArrowNativeTypeOp>(&self, fold: Fold) -> Buffer {
        Buffer::from_vec(match fold {
            Fold::Least => self.fold(T::MAX_TOTAL_ORDER, |a: T, b| if b.is_lt(a) { b } else { a }, 0),
            _ => self.fold(T::MIN_TOTAL_ORDER, |a: T, b| if b.is_gt(a) { b } else { a }, 0),
        })
    }

    /// Combines the values of each frame; those of at most `ordered_rows` rows from left to right.
    ///
    /// A frame is split at a pivot. `tail` combines the rows from the pivot on, as they enter. For each row before the
    /// pivot, `heads` has the result from that row up to the pivot, so a frame's result is one head combined with the
    /// tail. When the frame's start passes the pivot, the pivot moves to the frame's end and the heads are rebuilt.
    /// That takes a step for each row of the frame, and is not needed again until all those rows have left it.
    fn fold<T: ArrowNativeTypeOp>(&self, neutral: T, combine: impl Fn(T, T) -> T, ordered_rows: usize) -> Vec<T> {
        let values = self.read_values(neutral);
        let values: &[T] = &values;
        // The results up to the pivot, the nearest row's first.
        let mut heads = Vec::new();
        let (mut pivot, mut end, mut tail) = (0, 0, neutral);
        let compute = |frame: &Range<usize>| {
            if frame.start >= end || (frame.start != pivot && frame.len() <= ordered_rows) {
                // Nothing can be reused, or the frame is short and must be combined in order: it all goes to the tail.
                (pivot, end, tail) = (frame.start, frame.start, neutral);
            } else if frame.start > pivot {
                let mut head = neutral;
                heads.clear();
                heads.extend(values[frame.clone()].iter().rev().map(|value| {
                    head = combine(*value, head);
                    head
                }));
                (pivot, end, tail) = (frame.end, frame.end, neutral);
            }
            tail = values[end..frame.end].iter().fold(tail, |total, value| combine(total, *value));
            end = frame.end;
            if frame.start < pivot { combine(heads[pivot - 1 - frame.start], tail) } else { tail }
        };
        self.frames.iter().map(compute).collect()
    }
}
