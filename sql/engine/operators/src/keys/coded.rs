//! Text keys that arrive as codes in a dictionary.
//!
//! While the dictionaries stay the same, an array remembers the group of each combination of codes and integer keys.
//! Only rows with a new combination are expanded to strings and looked up in the table.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, UInt16Array};
use arrow::compute::take;
use arrow::datatypes::UInt16Type;
use datafusion::common::Result;

use super::column::{Column, Values, take_rows, with_integers};
use super::dense::DenseIndex;

/// Each new dictionary empties the array, so a larger one would not fill up in time.
const SLOTS_MAX: usize = 1 << 18;
/// Emptying this many slots costs as much as a row that is not found.
const SLOTS_PER_MISS: usize = 64;
/// The array pays while at most one row in this many is not found.
const ROWS_PER_MISS: usize = 4;
/// After this many misses beyond that share, it is left out for a while.
const DEBT_MAX: usize = 32_768;
const PAUSE_ROWS: usize = 2 << 20;

/// The keys of one batch.
pub(crate) struct Keys {
    /// For a key with a dictionary, the bits of its codes.
    pub(crate) columns: Vec<Column>,
    dictionaries: Vec<Option<ArrayRef>>,
}

impl Keys {
    pub(crate) fn new(arrays: &[ArrayRef]) -> Result<Keys> {
        let read = |array: &ArrayRef| -> Result<_> {
            Ok(match array.as_dictionary_opt::<UInt16Type>() {
                Some(coded) => (Column::new(&(Arc::new(coded.keys().clone()) as _))?, Some(coded.values().clone())),
                None => (Column::new(array)?, None),
            })
        };
        let (columns, dictionaries) = arrays.iter().map(read).collect::<Result<_>>()?;
        Ok(Keys { columns, dictionaries })
    }

    /// The keys of some rows, or of all, with strings in place of codes.
    pub(crate) fn expand(&self, rows: Option<&[u32]>) -> Result<Vec<Column>> {
        let mut columns = rows.map_or_else(|| Ok(self.columns.clone()), |rows| take_rows(&self.columns, rows))?;
        for (column, dictionary) in columns.iter_mut().zip(&self.dictionaries) {
            if let (Values::I16(bits), Some(dictionary)) = (&column.values, dictionary) {
                let codes = UInt16Array::new(bits.inner().clone().into(), column.nulls.clone());
                *column = Column::new(&take(dictionary, &codes, None)?)?;
            }
        }
        Ok(columns)
    }

    /// Whether some are codes, and the others are integers.
    fn is_coded(&self) -> bool {
        self.dictionaries.iter().any(Option::is_some)
            && self.columns.iter().all(|column| with_integers!(&column.values, _values => true, false))
    }
}

#[derive(Default)]
pub(super) struct CodeIndex {
    pub(super) array: DenseIndex,
    dictionaries: Vec<Option<ArrayRef>>,
    /// The misses beyond the tolerated share, plus the cost of emptying the array.
    debt: usize,
    pause_rows: usize,
}

impl CodeIndex {
    /// As [`DenseIndex::find`]. None if the array cannot help with these keys.
    pub(super) fn find(&mut self, keys: &Keys, rows: usize, groups: &mut Vec<usize>) -> Option<Vec<u32>> {
        self.pause_rows = self.pause_rows.saturating_sub(rows);
        if self.pause_rows > 0 || !keys.is_coded() {
            return None;
        }
        let mut missing = None;
        if self.has_dictionaries_of(keys) {
            missing = self.array.find(&keys.columns, rows, groups);
        }
        if missing.is_none() && self.restart(keys) {
            missing = self.array.find(&keys.columns, rows, groups);
        }
        self.debt = (self.debt + missing.as_ref().map_or(rows, Vec::len)).saturating_sub(rows / ROWS_PER_MISS);
        if self.debt > DEBT_MAX {
            (self.debt, self.pause_rows) = (0, PAUSE_ROWS);
        }
        missing
    }

    /// As [`DenseIndex::intern`], but a key gets a new group with each dictionary.
    pub(super) fn intern(
        &mut self,
        keys: &Keys,
        rows: usize,
        group_count: usize,
        groups: &mut Vec<usize>,
    ) -> Option<Vec<u32>> {
        if !keys.is_coded() {
            return None;
        }
        if self.has_dictionaries_of(keys)
            && let Some(new_rows) = self.array.intern(&keys.columns, rows, group_count, groups)
        {
            return Some(new_rows);
        }
        self.restart(keys).then(|| self.array.intern(&keys.columns, rows, group_count, groups))?
    }

    /// Compares addresses. That is safe because `self` keeps its dictionaries alive, so no other can have their
    /// address.
    fn has_dictionaries_of(&self, keys: &Keys) -> bool {
        let find_address = |dictionary: &Option<ArrayRef>| dictionary.as_ref().map(|array| Arc::as_ptr(array).addr());
        self.dictionaries.iter().map(find_address).eq(keys.dictionaries.iter().map(find_address))
    }

    /// Empties the array, and sizes it for these keys. Returns false if they have too many combinations.
    fn restart(&mut self, keys: &Keys) -> bool {
        let cover_codes = |(bounds, dictionary): (&Column, &Option<ArrayRef>)| match dictionary {
            Some(dictionary) => {
                let ends = i16::try_from(dictionary.len() - 1).map_or([i16::MIN, i16::MAX], |last| [0, last]);
                Column { values: Values::I16(ends.to_vec().into()), nulls: None }
            }
            None => bounds.clone(),
        };
        // The earlier ranges of integers are kept if they fit, or rare values would empty it again and again.
        let earlier = std::mem::take(&mut self.array).list_bounds();
        let fits = [&earlier, &keys.columns].into_iter().filter(|bounds| !bounds.is_empty()).any(|bounds| {
            let bounds: Vec<Column> = bounds.iter().zip(&keys.dictionaries).map(cover_codes).collect();
            self.array.rebuild(&bounds, 0, &keys.columns, SLOTS_MAX)
        });
        self.dictionaries.clone_from(&keys.dictionaries);
        self.debt += self.array.count_slots() / SLOTS_PER_MISS;
        fits
    }
}
