//! Derived columns of hot rows. Snapshots share the arrays of hot chunks, so an array's address identifies its rows.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use arrow::array::{Array, ArrayRef};
use arrow::datatypes::DataType;

use super::intern::intern;
use super::{CHUNK_ROWS, ColumnCache, DerivedColumn, Values};
use crate::budget::Hold;
use crate::error::Result;
use crate::table::memory::held_by;

/// They take at most one part in so many of the cache.
const LIMIT_FRACTION: u64 = 4;
/// Fewer rows are soon merged into a larger chunk, and cost little to derive again.
const ROWS_MIN: usize = 512;
/// Values make room for others once they were not used for so long.
const IDLE: Duration = Duration::from_secs(60);
/// How often values of flushed rows are looked for.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct HotColumns {
    /// By the address of the source, the first row, and the name of the derivation.
    entries: HashMap<(usize, usize, Arc<str>), Entry>,
    bytes: u64,
    swept: Option<Instant>,
}

#[derive(Debug)]
struct Entry {
    /// Keeps the address from being used again.
    source: Weak<dyn Array>,
    values: Values,
    used: Instant,
    held: Hold,
}

impl HotColumns {
    /// Frees the values of rows that are no longer hot, and idle ones if there are more than `limit` bytes.
    pub(super) fn sweep(&mut self, limit: u64) {
        if self.swept.is_some_and(|at| at.elapsed() < SWEEP_INTERVAL) {
            return;
        }
        let is_full = self.bytes > limit;
        self.entries.retain(|_, entry| entry.source.strong_count() > 0 && !(is_full && entry.used.elapsed() > IDLE));
        self.bytes = self.entries.values().map(|entry| entry.held.bytes()).sum();
        self.swept = Some(Instant::now());
    }
}

impl ColumnCache {
    /// Whether [`derive_hot`](ColumnCache::derive_hot) may keep anything.
    pub fn keeps_hot(&self) -> bool {
        self.limit > 0 && !self.is_pressed()
    }

    /// A derived column for the [`CHUNK_ROWS`] rows of a hot array that begin at `from`, from memory or computed now.
    ///
    /// # Errors
    /// Those of the derivation.
    pub fn derive_hot(&self, column: &DerivedColumn, source: &ArrayRef, from: usize) -> Result<Values> {
        let key = (Arc::as_ptr(source).addr(), from, column.name.clone());
        if let Some(entry) = self.hot.lock().entries.get_mut(&key) {
            entry.used = Instant::now();
            return Ok(entry.values.clone());
        }
        let array = column.derivation.derive(&source.slice(from, CHUNK_ROWS.min(source.len() - from)))?;
        if source.len() < ROWS_MIN {
            return Ok(Values::Plain(array));
        }
        let values =
            if *array.data_type() == DataType::Utf8View { intern(&[array])?.remove(0) } else { Values::Plain(array) };
        let bytes = held_by(&values.arrays());
        let room = (self.limit / LIMIT_FRACTION).saturating_sub(bytes);
        let has_room = {
            let mut hot = self.hot.lock();
            hot.sweep(room);
            room > 0 && hot.bytes <= room
        };
        // It may push out any column of a part: deriving costs more than decoding.
        if let Some(held) = has_room.then(|| self.take(bytes, f64::INFINITY)).flatten() {
            let entry = Entry { source: Arc::downgrade(source), values: values.clone(), used: Instant::now(), held };
            let mut hot = self.hot.lock();
            if hot.entries.insert(key, entry).is_none() {
                hot.bytes += bytes;
            }
        }
        Ok(values)
    }
}
