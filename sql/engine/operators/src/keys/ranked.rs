//! A set of integers as a bitmap, which numbers them in ascending order. It is far smaller than a hash table or an
//! array.
//!
//! Each block of 32 bits also stores how many members come before it. A value's number is that count plus the set bits
//! below its own, so a lookup reads one block and has no branch.

use arrow::buffer::BooleanBuffer;
use sightline_functions::simd::vectorized;

use super::column::{Column, find_range, with_integers};
use super::hashed::MISSING;

#[derive(Clone, Copy, Debug, Default)]
struct Block {
    bits: u32,
    /// The members in earlier blocks.
    rank: u32,
}

#[derive(Debug)]
pub(crate) struct RankedSet {
    least: i64,
    /// The last one is empty, and stands for all integers out of range.
    blocks: Vec<Block>,
}

impl RankedSet {
    /// None unless the column has integers that need fewer than `bits_max` bits. It must have no NULLs.
    pub(crate) fn new(column: &Column, bits_max: usize) -> Option<RankedSet> {
        debug_assert!(column.nulls.is_none(), "the arbitrary value under a NULL would become a member");
        let (least, greatest) = find_range(column)?;
        let span = Some(greatest.abs_diff(least)).filter(|span| *span < bits_max as u64)?;
        let mut blocks = vec![Block::default(); (span / 32) as usize + 2];
        let mut insert = |value: i64| {
            let offset = value.abs_diff(least);
            blocks[(offset / 32) as usize].bits |= 1 << (offset % 32);
        };
        with_integers!(&column.values, values => for_each(values, &mut insert), return None);
        vectorized(
            #[inline(always)]
            || {
                let mut members = 0;
                for block in &mut blocks {
                    block.rank = members;
                    members += block.bits.count_ones();
                }
            },
        );
        Some(RankedSet { least, blocks })
    }

    pub(crate) fn count(&self) -> usize {
        self.blocks.last().map_or(0, |block| block.rank as usize)
    }

    pub(crate) fn size(&self) -> usize {
        self.blocks.capacity() * size_of::<Block>()
    }

    /// The block of a value, shifted so that the value's bit is the highest, and the rank of the block.
    #[inline(always)]
    fn locate(&self, value: impl Into<i64>) -> (u32, u32) {
        // A value below the least one wraps to an offset beyond the members, where no bit is set.
        let offset = value.into().wrapping_sub(self.least).cast_unsigned();
        let block = self.blocks[(offset / 32).min(self.blocks.len() as u64 - 1) as usize];
        (block.bits << (31 - offset % 32), block.rank)
    }

    /// Sets `found` to the number of each value, or to [`MISSING`]. The result for a NULL is arbitrary.
    pub(crate) fn find(&self, column: &Column, found: &mut Vec<u32>) {
        with_integers!(&column.values, values => self.find_values(values, found), found.clear());
    }

    fn find_values<T: Copy + Into<i64>>(&self, values: &[T], found: &mut Vec<u32>) {
        found.resize(values.len(), 0);
        vectorized(
            #[inline(always)]
            || {
                for (number, value) in found.iter_mut().zip(values) {
                    let (bits, rank) = self.locate(*value);
                    // `MISSING` has all bits set, so it overrides the number if the value's own bit is clear.
                    let missing = (bits >> 31 ^ 1) * MISSING;
                    *number = (rank + bits.count_ones()).wrapping_sub(1) | missing;
                }
            },
        );
    }

    /// The result for a NULL is arbitrary.
    pub(crate) fn contains(&self, column: &Column) -> BooleanBuffer {
        with_integers!(
            &column.values,
            values => BooleanBuffer::collect_bool(values.len(), |row| self.locate(values[row]).0 >> 31 == 1),
            BooleanBuffer::new_unset(0)
        )
    }
}

fn for_each<T: Copy + Into<i64>>(values: &[T], visit: &mut impl FnMut(i64)) {
    values.iter().for_each(|value| visit((*value).into()));
}
