//! GROUP BY under a LIMIT without ORDER BY, where any groups will do.
//!
//! The first thread that has many more groups than are wanted chooses its first ones. From then on, all threads drop the
//! rows of other groups. No row of a chosen group is ever dropped, so those are complete, and only they are emitted.

use arrow::array::{ArrayRef, AsArray, UInt32Array};
use arrow::compute::{take, take_arrays};
use datafusion::common::Result;

use super::grouping::Input;
use crate::keys::coded::Keys;
use crate::keys::column::{Column, Values, with_integers};
use crate::keys::hashed::{HashIndex, MISSING, MULTIPLIER};
use crate::keys::rows::{KeyRows, Layout};

/// Groups are chosen once a table has this many times as many as are wanted, and half a batch of them.
const SURPLUS_FACTOR: usize = 2;
const SCREEN_BITS: u32 = 14;

pub(crate) struct ChosenGroups {
    keys: KeyRows,
    index: HashIndex,
    screen: Option<Screen>,
}

/// Rejects most rows by one integer key, before all keys are packed and hashed.
struct Screen {
    key: usize,
    /// By hash, whether a chosen group has such a value.
    slots: Vec<bool>,
}

impl Screen {
    /// For the first key of 32 or 64 bits, if there is one.
    fn new(chosen: &[Column]) -> Option<Screen> {
        let key = chosen.iter().position(|column| matches!(column.values, Values::I32(_) | Values::I64(_)))?;
        let mut slots = vec![false; 1 << SCREEN_BITS];
        with_integers!(&chosen[key].values, values => values.iter().for_each(|v| slots[find_slot(*v)] = true), ());
        Some(Screen { key, slots })
    }

    /// The rows that may belong to the chosen groups, unless the key has NULLs.
    fn select_rows(&self, keys: &Keys) -> Option<Vec<u32>> {
        let column = Some(&keys.columns[self.key]).filter(|column| column.nulls.is_none())?;
        with_integers!(&column.values, values => {
            Some((0..).zip(values).filter_map(|(row, value)| self.slots[find_slot(*value)].then_some(row)).collect())
        }, None)
    }
}

fn find_slot(value: impl Into<i64>) -> usize {
    (value.into().cast_unsigned().wrapping_mul(MULTIPLIER) >> (u64::BITS - SCREEN_BITS)) as usize
}

impl ChosenGroups {
    /// None while aggregating all rows is about as cheap as testing them.
    pub(crate) fn choose(layout: &Layout, known: &KeyRows, wanted: usize, batch_rows: usize) -> Result<Option<Self>> {
        if known.len() < wanted.saturating_mul(SURPLUS_FACTOR).max(batch_rows / 2) {
            return Ok(None);
        }
        let first = Vec::from_iter(0..wanted as u32);
        let (keys, mut index) = (known.permute(&first), HashIndex::new(0));
        // In a sparse index, most other keys meet an empty slot at once.
        index.reserve(&keys, batch_rows);
        let screen = Screen::new(&Column::from_arrays(&layout.decode(known, &first)?)?);
        Ok(Some(ChosenGroups { keys, index, screen }))
    }

    /// The positions of the keys that are chosen.
    pub(crate) fn select_keys(&self, keys: &KeyRows) -> Vec<u32> {
        let mut found = Vec::new();
        self.index.find(&self.keys, keys, &mut found);
        (0..).zip(found).filter_map(|(row, number)| (number != MISSING).then_some(row)).collect()
    }

    /// The rows of a batch that belong to the chosen groups.
    pub(crate) fn select_rows(&self, layout: &Layout, keys: &[ArrayRef], rows: usize) -> Result<UInt32Array> {
        let keys = Keys::new(keys)?;
        let candidates = self.screen.as_ref().and_then(|screen| screen.select_rows(&keys));
        let rows = candidates.as_ref().map_or(rows, Vec::len);
        let mut encoded = KeyRows::with_capacity(layout.width(), rows);
        layout.encode(&keys.expand(candidates.as_deref())?, rows, &mut encoded)?;
        let mut selected = self.select_keys(&encoded);
        if let Some(candidates) = candidates {
            selected.iter_mut().for_each(|row| *row = candidates[*row as usize]);
        }
        Ok(selected.into())
    }
}

pub(crate) fn take_input(input: &Input, rows: &UInt32Array) -> Result<Input> {
    Ok(match input {
        Input::Rows(arguments, filter) => {
            let filter = filter.as_ref().map(|filter| take(filter, rows, None)).transpose()?;
            Input::Rows(take_arrays(arguments, rows, None)?, filter.map(|filter| filter.as_boolean().clone()))
        }
        Input::States(states) => Input::States(take_arrays(states, rows, None)?),
    })
}
