//! An array of groups, indexed by integer keys that lie in small ranges.
//!
//! Each key has a range whose size is a power of two. A value's *code* is its distance from the start of that range,
//! and a row's slot is the codes of its keys side by side in one integer. No hashing or comparing is needed. A batch
//! with a value out of range changes nothing; the caller then rebuilds the array or gives it up.

use arrow::buffer::NullBuffer;
use sightline_functions::simd::vectorized;

use super::column::{Column, Values, find_range, with_integers};

/// The array has at most 2 to the power of this many slots.
const BITS_MAX: u32 = 21;
/// Group numbers have at most 31 bits, so the bitwise OR of some slots equals this only if one of them is empty.
const EMPTY: u32 = u32::MAX;
/// Rows are looked up in blocks, with one test for new groups.
const BLOCK_ROWS: usize = 16;

/// The values of one key that have a slot. The code of a value is its distance from `base`.
#[derive(Clone, Copy, Debug, Default)]
struct KeyRange {
    base: i64,
    bits: u32,
    /// Then the code 0 stands for NULL, and `base` itself is out of range.
    has_nulls: bool,
}

#[derive(Default)]
pub(crate) struct DenseIndex {
    ranges: Vec<KeyRange>,
    /// The numbers of groups. Its length is a power of two.
    slots: Vec<u32>,
    /// The slot of each row of the last batch.
    codes: Vec<u32>,
    /// How many slots the last rebuild needed, if it failed only because it was allowed fewer.
    pub(super) wanted_slots: Option<usize>,
}

impl DenseIndex {
    pub(crate) fn size(&self) -> usize {
        (self.slots.capacity() + self.codes.capacity()) * size_of::<u32>()
    }

    pub(super) fn count_slots(&self) -> usize {
        self.slots.len()
    }

    /// For each key, the least and the greatest value that has a slot.
    pub(super) fn list_bounds(&self) -> Vec<Column> {
        let find_bounds = |range: &KeyRange| {
            let ends = [i64::from(range.has_nulls), (1 << range.bits) - 1].map(|code| range.base.saturating_add(code));
            Column {
                values: Values::I64(ends.to_vec().into()),
                nulls: range.has_nulls.then(|| NullBuffer::new_valid(2)),
            }
        };
        self.ranges.iter().map(find_bounds).collect()
    }

    /// Chooses ranges that cover the stored groups and a batch. Returns false if they would need more than `slots_max`
    /// slots.
    pub(crate) fn rebuild(
        &mut self,
        stored: &[Column],
        group_count: usize,
        batch: &[Column],
        slots_max: usize,
    ) -> bool {
        self.wanted_slots = None;
        let mut ranges = Vec::new();
        for (old, new) in stored.iter().zip(batch) {
            let has_nulls = old.nulls.is_some() || new.nulls.is_some();
            let (old, new) = (find_range(old), find_range(new));
            let least = old.into_iter().chain(new).map(|(least, _)| least).min().unwrap_or(0);
            let greatest = old.into_iter().chain(new).map(|(_, greatest)| greatest).max().unwrap_or(0);
            let last_code = greatest.abs_diff(least).saturating_add(u64::from(has_nulls));
            let bits = u64::BITS - last_code.leading_zeros();
            if bits > BITS_MAX {
                return false;
            }
            // Spare codes go to the side on which the range has grown.
            let is_descending = old.is_some_and(|(old_least, _)| least < old_least);
            let base = match is_descending {
                true => greatest.wrapping_sub((1 << bits) - 1),
                false => least.wrapping_sub(i64::from(has_nulls)),
            };
            ranges.push(KeyRange { base, bits, has_nulls });
        }
        let bits: u32 = ranges.iter().map(|range| range.bits).sum();
        if bits > BITS_MAX || 1 << bits > slots_max {
            self.wanted_slots = (bits <= BITS_MAX).then(|| 1 << bits);
            return false;
        }
        (self.ranges, self.slots) = (ranges, vec![EMPTY; 1 << bits]);
        if !self.compute_codes(stored, group_count) {
            return false;
        }
        for (group, code) in self.codes.iter().enumerate() {
            self.slots[*code as usize] = group as u32;
        }
        true
    }

    /// Sets `groups`, and returns the first row of each new group. Returns None, and changes nothing, if a key is out
    /// of range.
    pub(crate) fn intern(
        &mut self,
        columns: &[Column],
        rows: usize,
        group_count: usize,
        groups: &mut Vec<usize>,
    ) -> Option<Vec<u32>> {
        let mut new_rows = Vec::new();
        let add_group = |slot: &mut u32, row| {
            *slot = (group_count + new_rows.len()) as u32;
            new_rows.push(row);
        };
        self.look_up(columns, rows, groups, add_group).then_some(new_rows)
    }

    fn look_up(
        &mut self,
        columns: &[Column],
        rows: usize,
        groups: &mut Vec<usize>,
        mut handle_empty: impl FnMut(&mut u32, u32),
    ) -> bool {
        if self.slots.is_empty() || !self.compute_codes(columns, rows) {
            return false;
        }
        groups.resize(rows, 0);
        let mut start = 0;
        while start < rows {
            // The fast loop stops at a block with an empty slot. That block is redone row by row, since a new group may
            // occur in it twice.
            start += find_groups(&self.slots, &self.codes[start..], &mut groups[start..]);
            let end = rows.min(start + BLOCK_ROWS);
            for ((group, code), row) in groups[start..end].iter_mut().zip(&self.codes[start..end]).zip(start as u32..) {
                let slot = &mut self.slots[*code as usize];
                if *slot == EMPTY {
                    handle_empty(slot, row);
                }
                *group = *slot as usize;
            }
            start = end;
        }
        true
    }

    /// Sets `groups` for the rows that have a slot with a group, and returns the other rows. None if a key is out of
    /// range.
    pub(super) fn find(&mut self, columns: &[Column], rows: usize, groups: &mut Vec<usize>) -> Option<Vec<u32>> {
        let mut missing = Vec::new();
        self.look_up(columns, rows, groups, |_, row| missing.push(row)).then_some(missing)
    }

    /// Stores the group of a row of the last batch.
    pub(super) fn insert(&mut self, row: usize, group: usize) {
        self.slots[self.codes[row] as usize] = group as u32;
    }

    fn compute_codes(&mut self, columns: &[Column], rows: usize) -> bool {
        self.codes.clear();
        self.codes.resize(rows, 0);
        let mut shift = 0;
        self.ranges.iter().zip(columns).all(|(range, column)| {
            let (codes, nulls) = (&mut self.codes, column.nulls.as_ref());
            let fits = with_integers!(&column.values, values => add_codes(codes, values, nulls, *range, shift), false);
            shift += range.bits;
            fits
        })
    }
}

/// Sets the groups up to the first block that has an empty slot or is incomplete, and returns its position.
fn find_groups(slots: &[u32], codes: &[u32], groups: &mut [usize]) -> usize {
    let Some(mask) = slots.len().checked_sub(1) else { return 0 };
    let mut found = 0;
    for (groups, codes) in groups.as_chunks_mut::<BLOCK_ROWS>().0.iter_mut().zip(codes.as_chunks::<BLOCK_ROWS>().0) {
        let mut union = 0;
        for (group, code) in groups.iter_mut().zip(codes) {
            // The mask changes no code. It lets the compiler drop the bounds check.
            let slot = slots[*code as usize & mask];
            union |= slot;
            *group = slot as usize;
        }
        if union == EMPTY {
            break;
        }
        found += BLOCK_ROWS;
    }
    found
}

fn add_codes<T: Copy + Into<i64>>(
    codes: &mut [u32],
    values: &[T],
    nulls: Option<&NullBuffer>,
    range: KeyRange,
    shift: u32,
) -> bool {
    let first = u64::from(range.has_nulls);
    // A code that is too large, or reserved for NULL, sets a high bit in `seen`.
    let mut seen = 0;
    match nulls {
        None => vectorized(
            #[inline(always)]
            || {
                let mut bits = 0;
                for (code, value) in codes.iter_mut().zip(values) {
                    let own = (*value).into().wrapping_sub(range.base).cast_unsigned();
                    bits |= own | own.wrapping_sub(first);
                    *code |= (own as u32) << shift;
                }
                seen = bits;
            },
        ),
        Some(_) if !range.has_nulls => return false,
        Some(nulls) => {
            for ((code, value), is_valid) in codes.iter_mut().zip(values).zip(nulls) {
                let own = (*value).into().wrapping_sub(range.base).cast_unsigned();
                let mask = u64::from(is_valid).wrapping_neg();
                seen |= (own | own.wrapping_sub(1)) & mask;
                *code |= ((own & mask) as u32) << shift;
            }
        }
    }
    seen >> range.bits == 0
}
