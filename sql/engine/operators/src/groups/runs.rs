//! Runs of adjacent rows with equal keys, as in a table that is clustered by them.
//!
//! Only the first row of a run is looked up, and the common aggregates reduce each run with vector instructions.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Decimal128Array, Int64Array, UInt64Array};
use arrow::buffer::Buffer;
use arrow::datatypes::{ArrowNativeType, DataType, FieldRef, Int64Type};
use datafusion::common::Result;
use sightline_functions::simd::vectorized;

use crate::keys::changes::find_changes;
use crate::keys::column::{Column, build_array, reinterpret};

/// Values are combined in this many independent lanes.
const LANES: usize = 8;

pub(crate) struct Runs {
    /// The first row of each run, and then the number of rows.
    bounds: Vec<u32>,
}

impl Runs {
    /// None if the runs are shorter than `length_min` on average. Equal keys may be split into several runs.
    pub(crate) fn find(columns: &[Column], rows: usize, length_min: usize) -> Option<Runs> {
        let changes = find_changes(columns, rows);
        let count = 1 + changes.iter().map(|change| u32::from(*change)).sum::<u32>() as usize;
        if count * length_min > rows {
            return None;
        }
        let (mut bounds, mut next) = (vec![0; count + 1], 1);
        for (block, first) in changes.chunks(32).zip((1..).step_by(32)) {
            if block.iter().fold(0, |any, change| any | change) != 0 {
                for (change, row) in block.iter().zip(first..) {
                    // Without a branch: every row is written, but only a change keeps it from being overwritten.
                    bounds[next] = row;
                    next += usize::from(*change);
                }
            }
        }
        bounds[count] = rows as u32;
        Some(Runs { bounds })
    }

    pub(crate) fn first_rows(&self) -> &[u32] {
        &self.bounds[..self.bounds.len() - 1]
    }

    fn lengths(&self) -> impl Iterator<Item = u32> {
        self.bounds.windows(2).map(|pair| pair[1] - pair[0])
    }

    /// The group of each row, from that of each run.
    pub(crate) fn expand(&self, groups: &[usize]) -> Vec<usize> {
        let mut expanded = Vec::with_capacity(self.bounds.last().map_or(0, |rows| *rows as usize));
        for (group, end) in groups.iter().zip(&self.bounds[1..]) {
            expanded.resize(*end as usize, *group);
        }
        expanded
    }

    /// The state of an aggregate for each run. None if this aggregate has to read the rows itself.
    pub(crate) fn reduce(
        &self,
        name: &str,
        states: &[FieldRef],
        arguments: &[ArrayRef],
    ) -> Result<Option<Vec<ArrayRef>>> {
        let ([values], Some(state)) = (arguments, states.last()) else { return Ok(None) };
        if values.logical_null_count() > 0 {
            return Ok(None);
        }
        let (input, output) = (values.data_type(), state.data_type());
        let is_long = matches!(input, DataType::Int64 | DataType::Timestamp(..));
        let is_int = matches!(input, DataType::Int32 | DataType::Date32);
        let is_double = *input == DataType::Float64;
        let reduced = match (name, states.len()) {
            ("count", 1) => {
                return Ok(Some(vec![Arc::new(Int64Array::from_iter_values(self.lengths().map(i64::from)))]));
            }
            ("sum", 1) if *input == DataType::Int64 && matches!(output, DataType::Decimal128(_, 0)) => {
                let values = values.as_primitive::<Int64Type>().values();
                let sum =
                    |pair: &[u32]| values[pair[0] as usize..pair[1] as usize].iter().copied().map(i128::from).sum();
                let sums = Decimal128Array::from_iter_values(self.bounds.windows(2).map(sum));
                return Ok(Some(vec![Arc::new(sums.with_data_type(output.clone()))]));
            }
            _ if input != output => return Ok(None),
            ("sum", 1) if is_long => self.fold(values, Some(0), i64::wrapping_add),
            ("sum", 1) | ("avg", 2) if is_double => {
                let sums = self.fold(values, Some(0.0), |a: f64, b| a + b);
                // The accumulator tells an overflow from an infinite value.
                if !sums.typed_data::<f64>().iter().all(|sum| sum.is_finite()) {
                    return Ok(None);
                }
                sums
            }
            ("min", 1) if is_long => self.fold(values, None, i64::min),
            ("max", 1) if is_long => self.fold(values, None, i64::max),
            ("min", 1) if is_int => self.fold(values, None, i32::min),
            ("max", 1) if is_int => self.fold(values, None, i32::max),
            // NaN is greater than every number.
            ("min", 1) if is_double => self.fold(values, None, |a: f64, b| if b < a || a.is_nan() { b } else { a }),
            ("max", 1) if is_double => self.fold(values, None, |a: f64, b| if b > a || b.is_nan() { b } else { a }),
            _ => return Ok(None),
        };
        let mut columns = vec![build_array(output, reduced, self.first_rows().len(), None)?];
        if name == "avg" {
            columns.insert(0, Arc::new(UInt64Array::from_iter_values(self.lengths().map(u64::from))));
        }
        Ok(Some(columns))
    }

    /// Combines the values of each run. Without a neutral value, `combine` must be idempotent.
    fn fold<T: ArrowNativeType>(&self, array: &ArrayRef, neutral: Option<T>, combine: impl Fn(T, T) -> T) -> Buffer {
        let values = reinterpret::<T>(array, 1);
        let mut results = vec![T::default(); self.first_rows().len()];
        vectorized(
            #[inline(always)]
            || {
                for (result, pair) in results.iter_mut().zip(self.bounds.windows(2)) {
                    let run = &values[pair[0] as usize..pair[1] as usize];
                    let start = neutral.unwrap_or(run[0]);
                    let (blocks, rest) = run.as_chunks::<LANES>();
                    let mut lanes = [start; LANES];
                    for block in blocks {
                        for (lane, value) in lanes.iter_mut().zip(block) {
                            *lane = combine(*lane, *value);
                        }
                    }
                    *result = lanes.iter().chain(rest).fold(start, |total, value| combine(total, *value));
                }
            },
        );
        Buffer::from_vec(results)
    }
}
