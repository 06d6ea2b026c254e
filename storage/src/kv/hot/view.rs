//! Reads the hot store as it was at one moment, while apply goes on.

use rocksdb::{IteratorMode, Snapshot};

use super::{HotStore, scan_options};
use crate::error::Result;
use crate::kv::Family;

pub(crate) struct View<'a> {
    store: &'a HotStore,
    snapshot: Snapshot<'a>,
}

impl HotStore {
    pub(crate) fn open_view(&self) -> View<'_> {
        View { store: self, snapshot: self.db.snapshot() }
    }
}

impl View<'_> {
    /// Calls `visit` with each key in `from..to` and its value, until it returns false. Returns whether it saw them all.
    pub(crate) fn scan(
        &self,
        family: Family,
        (from, to): (Vec<u8>, Vec<u8>),
        mut visit: impl FnMut(&[u8], &[u8]) -> Result<bool>,
    ) -> Result<bool> {
        let mut options = scan_options(None);
        options.set_iterate_range(from..to);
        for item in self.snapshot.iterator_cf_opt(self.store.family(family), options, IteratorMode::Start) {
            let (key, value) = self.store.decode_pair(family, item?)?;
            if !visit(&key, &value)? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
