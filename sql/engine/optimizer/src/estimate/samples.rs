//! The node's cache of column samples. A sample is read when a plan first needs it, and again after its table has changed by
//! a tenth.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use arrow::array::{Array, ArrayRef};
use datafusion::common::HashMap;
use parking_lot::Mutex;
use sightline_context::database::Database;
use sightline_context::query::QueryContext;
use sightline_plan::PlannerRuntime;
use sightline_scan::PartReaders;
use sightline_scan::table::Table;
use sightline_storage::budget::{Budget, Hold, Holder};
use sightline_storage::snapshot::TableSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, TableId, TenantId};

use super::distribution::Quantiles;
use super::read::{count_stored_rows, hash_layout, read_column};

/// The cache takes at most this fraction of `memory_limit`, and at most [`BYTES_MAX`].
const MEMORY_FRACTION: u64 = 64;
const BYTES_MAX: u64 = 64 << 20;
/// The size of an entry without its values.
const ENTRY_BYTES: u64 = 512;
/// A sample is stale once one row in so many has been added or removed.
const STALE_FRACTION: u64 = 10;

/// A sample of a column.
pub(super) struct Sample {
    pub(super) values: ArrayRef,
    /// The estimated number of distinct values in the table.
    pub(super) distinct: f64,
    pub(super) quantiles: Option<Quantiles>,
    /// Samples with the same layout describe the same rows.
    pub(super) layout: u64,
}

/// The last number is the version of the table's definition.
type Key = (TenantId, TableId, ColumnId, u32);

struct Entry {
    /// `None` if the column cannot be sampled.
    sample: Option<Arc<Sample>>,
    stored_rows: u64,
    next_row: u64,
    last_use: u64,
    memory: Hold,
}

impl Entry {
    fn is_fresh(&self, snapshot: &TableSnapshot) -> bool {
        let change =
            self.next_row.abs_diff(snapshot.next_row()).max(self.stored_rows.abs_diff(count_stored_rows(snapshot)));
        change <= self.stored_rows / STALE_FRACTION
    }
}

pub(crate) struct SampleCache {
    entries: Mutex<HashMap<Key, Entry>>,
    uses: AtomicU64,
    budget: Arc<Budget>,
}

impl SampleCache {
    pub(crate) fn new(database: &Database) -> Result<SampleCache> {
        Ok(SampleCache { entries: Mutex::default(), uses: AtomicU64::new(0), budget: database.memory.budget().clone() })
    }

    fn insert(&self, key: Key, snapshot: &TableSnapshot, sample: Option<Arc<Sample>>) {
        let bytes = ENTRY_BYTES + sample.as_ref().map_or(0, |sample| sample.values.get_array_memory_size() as u64);
        let limit = BYTES_MAX.min(self.budget.limit() / MEMORY_FRACTION);
        let mut entries = self.entries.lock();
        entries.remove(&key);
        let mut total = bytes + entries.values().map(|entry| entry.memory.bytes()).sum::<u64>();
        while total > limit {
            let Some(oldest) = entries.iter().min_by_key(|(_, entry)| entry.last_use).map(|(key, _)| *key) else {
                return;
            };
            total -= entries.remove(&oldest).map_or(0, |entry| entry.memory.bytes());
        }
        let entry = Entry {
            sample,
            stored_rows: count_stored_rows(snapshot),
            next_row: snapshot.next_row(),
            last_use: self.uses.fetch_add(1, Ordering::Relaxed),
            memory: self.budget.hold(Holder::Caches, bytes),
        };
        entries.insert(key, entry);
    }
}

/// Returns samples of the columns at `positions` that describe the same rows.
pub(super) fn find_aligned_samples(ctx: &QueryContext, table: &Table, positions: &[usize]) -> Option<Vec<Arc<Sample>>> {
    let samples = positions.iter().map(|position| find_sample(ctx, table, *position)).collect::<Option<Vec<_>>>()?;
    if samples.windows(2).all(|pair| pair[0].layout == pair[1].layout) {
        return Some(samples);
    }
    let layout = hash_layout(table.snapshot());
    let align = |(sample, position): (Arc<Sample>, &usize)| match sample.layout == layout {
        true => Some(sample),
        false => load_sample(ctx, table, *position),
    };
    samples.into_iter().zip(positions).map(align).collect()
}

/// Returns a sample of the column at `position`, if it can be sampled.
pub(super) fn find_sample(ctx: &QueryContext, table: &Table, position: usize) -> Option<Arc<Sample>> {
    let cache = ctx.database.extension::<SampleCache>();
    let key = make_key(table, position)?;
    if let Some(entry) = cache.entries.lock().get_mut(&key).filter(|entry| entry.is_fresh(table.snapshot())) {
        entry.last_use = cache.uses.fetch_add(1, Ordering::Relaxed);
        return entry.sample.clone();
    }
    load_sample(ctx, table, position)
}

fn make_key(table: &Table, position: usize) -> Option<Key> {
    let def = &table.snapshot().def;
    let column = def.columns.get(position).filter(|column| !column.ty.arrow().is_nested())?;
    Some((table.tenant(), def.id, column.id, def.version))
}

/// A failed read only costs the estimate: the scan itself reports a damaged part, and the caller checks for cancellation.
fn load_sample(ctx: &QueryContext, table: &Table, position: usize) -> Option<Arc<Sample>> {
    let (key, snapshot) = (make_key(table, position)?, table.snapshot());
    let footers = PlannerRuntime::of(&ctx.database).runtime().cache_manager.get_file_metadata_cache();
    let readers = PartReaders::new(table.part_store(), footers);
    let read = async { Ok(read_column(snapshot, position, &readers).await) };
    let rows = ctx.wait_for(tokio::task::unconstrained(read)).ok()?.ok()?;
    let sample = rows.map(|rows| {
        let quantiles = Quantiles::of_array(&rows.values);
        let range = quantiles.map(|found| found.bounds()).map_or(f64::MAX, |(min, max)| max - min + 1.0);
        Arc::new(Sample {
            values: rows.values,
            distinct: rows.distinct.min(range),
            quantiles,
            layout: hash_layout(snapshot),
        })
    });
    // Other sessions must not plan with rows that may never be committed.
    if !snapshot.is_uncommitted() {
        ctx.database.extension::<SampleCache>().insert(key, snapshot, sample.clone());
    }
    sample
}
