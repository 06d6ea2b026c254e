//! GROUP BY under a LIMIT without ORDER BY, where any groups will do.
//!
//! The first thread that has many more groups than are wanted chooses its first ones. From then on, all threads drop the
//! rows of other groups. No row of a chosen group is ever dropped, so those are complete, and only they are emitted.

use arrow::array::{ArrayRef, AsArray, UInt32Array};
use arrow::compute::{take, take_arrays};
use datafusion::common::Result;

use super::grouping::Input;
use crate::keys::coded::Keys;
use crate::keys::hashed::{HashIndex, MISSING};
use crate::keys::rows::{KeyRows, Layout};

/// Groups are chosen once a table has this many times as many as are wanted, and half a batch of them.
const SURPLUS_FACTOR: usize = 2;

pub(crate) struct ChosenGroups {
    keys: KeyRows,
    index: HashIndex,
}

impl ChosenGroups {
    /// None while aggregating all rows is about as cheap as testing them.
    pub(crate) fn choose(known: &KeyRows, wanted: usize, batch_rows: usize) -> Option<ChosenGroups> {
        if known.len() < wanted.saturating_mul(SURPLUS_FACTOR).max(batch_rows / 2) {
            return None;
        }
        let (keys, mut index) = (known.permute(&Vec::from_iter(0..wanted as u32)), HashIndex::new(0));
        // In a sparse index, most other keys meet an empty slot at once.
        index.reserve(&keys, batch_rows);
        Some(ChosenGroups { keys, index })
    }

    /// The positions of the keys that are chosen.
    pub(crate) fn select_keys(&self, keys: &KeyRows) -> Vec<u32> {
        let mut found = Vec::new();
        self.index.find(&self.keys, keys, &mut found);
        (0..).zip(found).filter_map(|(row, number)| (number != MISSING).then_some(row)).collect()
    }

    /// The rows of a batch that belong to the chosen groups.
    pub(crate) fn select_rows(&self, layout: &Layout, keys: &[ArrayRef], rows: usize) -> Result<UInt32Array> {
        let mut encoded = KeyRows::with_capacity(layout.width(), rows);
        layout.encode(&Keys::new(keys)?.expand(None)?, rows, &mut encoded)?;
        Ok(self.select_keys(&encoded).into())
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
