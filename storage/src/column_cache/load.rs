//! Columns that a scan decodes into the cache itself, instead of reading them from Parquet and having them decoded again later.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use sightline_macros::boxed;
use tokio::time::timeout;

use super::derived::{DerivedColumn, Wanted};
use super::{ColumnCache, EncodedColumn, Found, Urgency, Wish};
use crate::catalog::TableDef;
use crate::parts::Part;

/// A load waits at most so long for others, which may be much larger or belong to a suspended query.
const WAIT_MAX: Duration = Duration::from_millis(200);

/// Columns of one part that a scan is about to decode.
#[derive(Debug)]
pub struct Load {
    cache: Arc<ColumnCache>,
    def: Arc<TableDef>,
    derived: Vec<DerivedColumn>,
    part: Arc<Part>,
    positions: Vec<usize>,
    /// The missing ones, if they are used enough to be decoded in the background.
    warm: Vec<usize>,
}

impl ColumnCache {
    /// Claims the columns at these positions of `def` that are not in memory, and counts a use of all. `None`, without a use, if
    /// none is missing, or if they would push out others.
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
        let (cache, def, part) = (self.clone(), def.clone(), part.clone());
        let (derived, positions) = (derived.to_vec(), positions.to_vec());
        let mut load = Load { cache, def, derived, part, positions, warm: Vec::new() };
        if !load.is_due() {
            return None;
        }
        if let Found::Not(warm) = load.part.columns.use_all(&load.def, &load.derived, &load.positions, Instant::now()) {
            load.warm = warm;
        }
        self.misses.fetch_add(1, Ordering::Relaxed);
        Some(load)
    }
}

impl Load {
    /// Decodes the missing columns, and returns all that were asked for. `None` if there is no room, the wait for other loads is
    /// long, or the part cannot be read: the caller then reads Parquet, which reports any error.
    #[boxed]
    pub async fn run(self) -> Option<Vec<Arc<EncodedColumn>>> {
        let Load { cache, def, derived, part, positions, .. } = &self;
        let take_turn = async {
            let decoding = part.columns.decoding.lock().await;
            // The load before this one may have decoded the same columns.
            if self.is_due() { Some((decoding, cache.cores.acquire().await.ok()?)) } else { None }
        };
        if let Ok(Some(_turn)) = timeout(WAIT_MAX, take_turn).await {
            cache.decode_missing(def, derived, part, positions, Urgency::Awaited).await;
        }
        cache.peek_derived(def, derived, part, positions)
    }

    /// Gives up the claim. Columns that are used repeatedly are decoded in the background instead.
    pub fn postpone(self) {
        let Load { cache, def, derived, part, warm, .. } = self;
        if !warm.is_empty() {
            cache.wish(Wish { def, derived, part, positions: warm });
        }
    }

    /// Whether columns are missing, and fit without pushing out others.
    fn is_due(&self) -> bool {
        let Load { cache, def, derived, part, positions, .. } = self;
        let missing = Wanted::list(def, derived, &part.columns.list_missing(def, derived, positions));
        if missing.is_empty() || cache.limit == 0 || cache.is_pressed() {
            return false;
        }
        let known = part.columns.known(&missing, part.meta.rows, Instant::now());
        cache.over(known.iter().map(|(_, bytes)| bytes).sum()) == 0
    }
}
