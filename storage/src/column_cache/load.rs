//! Columns that a scan decodes into the cache itself, instead of reading them from Parquet and having them decoded again later.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use sightline_macros::boxed;
use tokio::sync::OwnedSemaphorePermit;

use super::derived::{DerivedColumn, Wanted};
use super::{ColumnCache, EncodedColumn};
use crate::catalog::TableDef;
use crate::parts::Part;

/// The exclusive right to decode columns of one part. Dropping it gives the right up.
#[derive(Debug)]
pub struct Load {
    cache: Arc<ColumnCache>,
    def: Arc<TableDef>,
    derived: Vec<DerivedColumn>,
    part: Arc<Part>,
    positions: Vec<usize>,
    missing: Vec<usize>,
    _permit: OwnedSemaphorePermit,
}

impl ColumnCache {
    /// Claims the columns at these positions of `def` that are not in memory, and counts a use of all. `None`, without a use, if
    /// none is missing, if they would push out others, or if the part is being decoded already.
    pub fn claim(self: &Arc<Self>, def: &Arc<TableDef>, part: &Arc<Part>, positions: &[usize]) -> Option<Load> {
        self.claim_derived(def, &[], part, positions)
    }

    /// As [`claim`](ColumnCache::claim), for a table with derived columns.
    pub fn claim_derived(
        self: &Arc<Self>,
        def: &Arc<TableDef>,
        derived: &[DerivedColumn],
        part: &Arc<Part>,
        positions: &[usize],
    ) -> Option<Load> {
        let missing = part.columns.list_missing(def, derived, positions);
        if missing.is_empty() || self.limit == 0 || self.is_pressed() {
            return None;
        }
        let now = Instant::now();
        let known = part.columns.known(&Wanted::list(def, derived, &missing), part.meta.rows, now);
        if self.over(known.iter().map(|(_, bytes)| bytes).sum()) > 0 {
            return None;
        }
        let _permit = self.loads.clone().try_acquire_owned().ok()?;
        if !part.columns.begin() {
            return None;
        }
        part.columns.use_all(def, derived, positions, now);
        self.misses.fetch_add(1, Ordering::Relaxed);
        Some(Load {
            cache: self.clone(),
            def: def.clone(),
            derived: derived.to_vec(),
            part: part.clone(),
            positions: positions.to_vec(),
            missing,
            _permit,
        })
    }
}

impl Load {
    /// Decodes the missing columns, and returns all that were asked for. `None` if there is no room or the part cannot be read:
    /// the caller then reads Parquet, which reports any error.
    #[boxed]
    pub async fn run(self) -> Option<Vec<Arc<EncodedColumn>>> {
        let missing = Wanted::list(&self.def, &self.derived, &self.missing);
        if let Err(e) = self.cache.decode_columns(&self.part, missing).await {
            tracing::debug!(part = self.part.meta.path, error = %e, "could not decode columns");
        }
        self.cache.peek_derived(&self.def, &self.derived, &self.part, &self.positions)
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.part.columns.end();
    }
}
