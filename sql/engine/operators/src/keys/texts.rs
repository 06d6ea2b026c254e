//! Numbers the values of a text key that has few, so that an array can index the groups.
//!
//! Equal strings usually have equal views: short ones always, and long ones if they come from a dictionary. So rows are
//! looked up by their views, and the bytes of a string are read once.

use arrow::array::BinaryViewArray;
use arrow::buffer::Buffer;
use datafusion::common::HashMap;

use super::column::{Column, Values};

/// With more views or bytes than this, a hash index over whole keys is as good.
const VIEWS_MAX: usize = 4096;
const TEXT_BYTES_MAX: usize = 1 << 20;
/// Few collisions mean few mispredicted branches.
const SLOTS_PER_VIEW: usize = 8;
const SLOTS_MIN: usize = 64;
const SLOTS_MAX: usize = 4 * VIEWS_MAX;
/// No view has this length.
const EMPTY: Slot = Slot { view: [u64::MAX; 2], code: 0 };

#[derive(Clone, Copy)]
struct Slot {
    view: [u64; 2],
    code: i32,
}

#[derive(Default)]
pub(crate) struct TextCodes {
    codes: HashMap<Vec<u8>, i32>,
    text_bytes: usize,
    /// A hash table with linear probing.
    slots: Vec<Slot>,
    views: usize,
    /// What the views of long strings in `slots` point into.
    buffers: Vec<Buffer>,
}

#[inline(always)]
fn hash_view([first, second]: [u64; 2]) -> usize {
    let product = u128::from(first ^ 0x243f_6a88_85a3_08d3) * u128::from(second ^ 0x9e37_79b9_7f4a_7c15);
    ((product as u64 ^ (product >> 64) as u64) >> 16) as usize
}

impl TextCodes {
    pub(crate) fn size(&self) -> usize {
        (self.slots.capacity() + self.codes.capacity()) * size_of::<Slot>() + self.text_bytes
    }

    /// A column of texts as integers, and any other as it is. None if there are too many texts.
    pub(crate) fn encode(&mut self, column: &Column) -> Option<Column> {
        let Values::Text(texts) = &column.values else { return Some(column.clone()) };
        let buffers = texts.data_buffers();
        let is_same = |(old, new): (&Buffer, &Buffer)| old.ptr_eq(new);
        let has_moved = buffers.len() != self.buffers.len() || !self.buffers.iter().zip(buffers).all(is_same);
        // The view of a long string is a position in the buffers, so with other buffers it means another string. Only
        // the views are forgotten: the codes must stay, since groups are indexed by them.
        if self.slots.is_empty() || (has_moved && !buffers.is_empty()) {
            self.slots = vec![EMPTY; self.slots.len().max(SLOTS_MIN)];
            (self.views, self.buffers) = (0, buffers.to_vec());
        }
        let (views, mut codes, mut row) = (column.pairs(), vec![0; column.pairs().len()], 0);
        while let Some(missing) = find_codes(&self.slots, &views[row..], &mut codes[row..]) {
            row += missing;
            self.add_view(views[row], texts, row)?;
        }
        Some(Column { values: Values::I32(codes.into()), nulls: column.nulls.clone() })
    }

    fn add_view(&mut self, view: [u64; 2], texts: &BinaryViewArray, row: usize) -> Option<()> {
        let (text, next) = (texts.value(row), self.codes.len());
        if self.views.max(next) >= VIEWS_MAX || self.text_bytes + text.len() > TEXT_BYTES_MAX {
            return None;
        }
        let code = *self.codes.entry_ref(text).or_insert_with(|| {
            self.text_bytes += text.len();
            next as i32
        });
        self.views += 1;
        if (self.views * SLOTS_PER_VIEW).min(SLOTS_MAX) > self.slots.len() {
            let larger = vec![EMPTY; 2 * self.slots.len()];
            let old = std::mem::replace(&mut self.slots, larger);
            old.into_iter().filter(|slot| slot.view != EMPTY.view).for_each(|slot| self.insert(slot));
        }
        self.insert(Slot { view, code });
        Some(())
    }

    fn insert(&mut self, slot: Slot) {
        let (mask, mut position) = (self.slots.len() - 1, hash_view(slot.view));
        while self.slots[position & mask].view != EMPTY.view {
            position += 1;
        }
        self.slots[position & mask] = slot;
    }
}

/// Sets the codes up to the first view that is not in the table, and returns its position.
fn find_codes(slots: &[Slot], views: &[[u64; 2]], codes: &mut [i32]) -> Option<usize> {
    let mask = slots.len().checked_sub(1)?;
    for (row, (view, code)) in views.iter().zip(codes).enumerate() {
        let mut position = hash_view(*view);
        *code = loop {
            let slot = &slots[position & mask];
            if (slot.view[0] ^ view[0]) | (slot.view[1] ^ view[1]) == 0 {
                break slot.code;
            }
            if slot.view[0] == EMPTY.view[0] {
                return Some(row);
            }
            position += 1;
        };
    }
    None
}
