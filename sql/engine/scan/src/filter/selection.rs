//! A block of rows, and the mask of those that are still wanted.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BooleanArray, BooleanBufferBuilder, RecordBatch};
use arrow::buffer::BooleanBuffer;
use arrow::compute::{FilterBuilder, FilterPredicate};
use datafusion::common::Result;
use sightline_functions::simd::vectorized;
use sightline_storage::column_cache::Values;

/// Strings are copied if their buffers are more than so many times as large as they are …
const WASTE_FACTOR: usize = 3;
/// … plus so many bytes.
const WASTE_BYTES: usize = 64 << 10;

/// Consecutive rows of some columns.
#[derive(Debug)]
pub(crate) struct Block {
    pub(crate) columns: Vec<Values>,
    pub(crate) rows: usize,
    /// The rows that are not deleted; none if all are live.
    pub(crate) live: Option<BooleanBuffer>,
}

impl Block {
    pub(crate) fn from_batch(batch: &RecordBatch) -> Block {
        Block {
            columns: batch.columns().iter().cloned().map(Values::Plain).collect(),
            rows: batch.num_rows(),
            live: None,
        }
    }
}

/// Some rows of a block.
#[derive(Clone, Debug)]
pub(crate) struct Selection {
    /// None if all rows are selected.
    mask: Option<BooleanBuffer>,
    count: usize,
}

impl Selection {
    /// The rows of the mask, or all of them.
    pub(crate) fn new(rows: usize, mask: Option<BooleanBuffer>) -> Selection {
        let count = mask.as_ref().map_or(rows, BooleanBuffer::count_set_bits);
        Selection { mask: mask.filter(|_| count < rows), count }
    }

    pub(crate) fn count(&self) -> usize {
        self.count
    }

    pub(crate) fn is_all(&self) -> bool {
        self.mask.is_none()
    }

    /// The selected rows that are also set in `passed`, which has a bit for each row of the block.
    pub(super) fn intersect(&self, passed: &BooleanBuffer) -> Selection {
        Selection::new(passed.len(), Some(self.mask.as_ref().map_or_else(|| passed.clone(), |mask| mask & passed)))
    }

    /// Turns a bit for each selected row into a bit for each row of the block.
    pub(super) fn scatter(&self, passed: BooleanBuffer) -> BooleanBuffer {
        let Some(mask) = &self.mask else { return passed };
        let mut bits = BooleanBufferBuilder::new(mask.len());
        bits.append_n(mask.len(), false);
        let (bytes, mut position) = (bits.as_slice_mut(), 0);
        for row in mask.set_indices() {
            bytes[row / 8] |= u8::from(passed.value(position)) << (row % 8);
            position += 1;
        }
        bits.finish()
    }

    /// The selected rows of the columns at these positions.
    pub(crate) fn gather(&self, columns: &[Values], positions: &[usize]) -> Result<Vec<ArrayRef>> {
        let predicate =
            self.mask.as_ref().filter(|_| !positions.is_empty()).map(|m| build_predicate(m, positions.len()));
        let gather = |position: &usize| match &predicate {
            Some(predicate) => columns[*position].filter(predicate),
            None => columns[*position].to_array(),
        };
        Ok(positions.iter().map(gather).collect::<Result<_, _>>()?)
    }

    /// As [`gather`](Selection::gather), for the output of a scan: a few strings must not hold large buffers in memory, or be
    /// charged for them. With `shares_dictionaries`, encoded strings still reference their dictionary.
    pub(crate) fn output(
        &self,
        block: &Block,
        positions: &[usize],
        shares_dictionaries: bool,
    ) -> Result<Vec<ArrayRef>> {
        let mut arrays = self.gather(&block.columns, positions)?;
        for (array, position) in arrays.iter_mut().zip(positions) {
            let may_waste = match block.columns[*position] {
                Values::Coded { .. } => !shares_dictionaries,
                _ => !self.is_all(),
            };
            if let Some(strings) = array.as_string_view_opt().filter(|_| may_waste) {
                let held = strings.data_buffers().iter().map(|buffer| buffer.len()).sum::<usize>();
                if held > WASTE_BYTES && held > strings.total_buffer_bytes_used() * WASTE_FACTOR + WASTE_BYTES {
                    *array = Arc::new(strings.gc());
                }
            }
        }
        Ok(arrays)
    }
}

fn build_predicate(mask: &BooleanBuffer, columns: usize) -> FilterPredicate {
    let builder = FilterBuilder::new(&BooleanArray::new(mask.clone(), None));
    if columns > 1 { builder.optimize().build() } else { builder.build() }
}

/// A bit for each value, computed with vector instructions.
#[inline]
pub(super) fn test_values<T: Copy>(values: &[T], test: impl Fn(T) -> bool) -> BooleanBuffer {
    /// Multiplying eight bytes of 0 or 1 by this collects them as bits in the highest byte.
    const COLLECT: u64 = 0x0102_0408_1020_4080;
    let mut words = vec![0_u64; values.len().div_ceil(64)];
    let (blocks, rest) = values.as_chunks::<64>();
    vectorized(
        #[inline(always)]
        || {
            for (word, block) in words.iter_mut().zip(blocks) {
                let mut flags = [0_u8; 64];
                for (flag, value) in flags.iter_mut().zip(block) {
                    *flag = u8::from(test(*value));
                }
                let mut bytes = [0_u8; 8];
                for (byte, eight) in bytes.iter_mut().zip(flags.as_chunks::<8>().0) {
                    *byte = (u64::from_le_bytes(*eight).wrapping_mul(COLLECT) >> 56) as u8;
                }
                *word = u64::from_ne_bytes(bytes);
            }
        },
    );
    for (bit, value) in rest.iter().enumerate() {
        words[blocks.len()] |= (u64::from(test(*value)) << bit).to_le();
    }
    BooleanBuffer::new(words.into(), 0, values.len())
}
