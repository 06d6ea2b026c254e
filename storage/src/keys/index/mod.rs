//! Sorted indexes, which find rows by equality, by a range, or in order, and [`inverted`] ones, which find them by terms.
//!
//! Each part and each hot chunk has its own ([`sorted`]), in memory only. It is built when a query first wants it, so writes do
//! no work for it, and it never changes: readers leave out deleted rows. The indexes of parts are built in the background, and
//! queries scan until they are ready.

mod inverted;
mod probe;
mod search;
mod sorted;
#[cfg(test)]
mod tests;

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use arrow::array::RecordBatch;
use futures::TryStreamExt;
use sightline_macros::boxed;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

pub(crate) use self::inverted::InvertedIndex;
use self::inverted::TermList;
pub use self::inverted::{TermLister, TermProbe, Terms};
use self::probe::KeyColumns;
pub use self::probe::{ComputedKey, Condition, KeyFunction, Probe};
use self::search::{Deleted, Source, find_rows};
pub use self::search::{FirstRows, Hits};
use self::sorted::KeyList;
pub(crate) use self::sorted::SortedKeys;
use super::kept::{Keeper, Thing, What};
use crate::budget::Holder;
use crate::column_cache::CHUNK_ROWS;
use crate::error::{Error, Result};
use crate::parts::Part;
use crate::snapshot::TableSnapshot;
use crate::table::PartStore;
use crate::table::read::read_footer;
use sightline_parts::pick;

/// An index that was dropped, or did not fit, is built again after so many more requests: building costs as much as that many scans.
const REBUILD_REQUESTS: u32 = 128;

/// The indexes of a node. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Indexes {
    keeper: Arc<Keeper>,
    store: PartStore,
    /// One build runs at a time.
    builder: Arc<Semaphore>,
    searches: Arc<AtomicU64>,
}

/// The outcome of a search.
#[derive(Debug)]
pub enum Search<T> {
    Found(T),
    TooManyRows,
    /// An index is not in memory.
    Unavailable,
}

impl Indexes {
    pub(super) fn new(keeper: Arc<Keeper>, store: PartStore) -> Indexes {
        Indexes { keeper, store, builder: Arc::new(Semaphore::new(1)), searches: Arc::default() }
    }

    /// How many searches have been answered.
    pub fn count_searches(&self) -> u64 {
        self.searches.load(Ordering::Relaxed)
    }

    /// Finds at most `rows_max` rows in some parts of a table and in its hot rows. Missing indexes are [requested](Indexes::request).
    ///
    /// # Errors
    /// Those of converting hot rows to the types of their columns.
    #[boxed]
    pub async fn search_table(
        &self,
        table: &TableSnapshot,
        parts: &[&Arc<Part>],
        probe: &Probe,
        first: Option<FirstRows>,
        rows_max: usize,
    ) -> Result<Search<Hits>> {
        let Some(mut sources) = parts.iter().map(|part| open_part(part, probe)).collect::<Option<Vec<_>>>() else {
            self.request(parts, probe);
            return Ok(Search::Unavailable);
        };
        for (rows, known, deleted) in table.rows.list_live_chunks() {
            let keys = match known.find_index(probe.columns.signature) {
                Some(keys) => keys,
                None => {
                    tokio::task::yield_now().await;
                    let mut keys = KeyList::default();
                    keys.extend(&probe.columns.encode(rows)?)?;
                    let keys = Arc::new(keys.sort());
                    let Some(hold) = self.keeper.memory.try_hold(Holder::Keys, keys.bytes()) else {
                        return Ok(Search::Unavailable);
                    };
                    known.add_index(probe.columns.signature, keys.clone(), hold);
                    keys
                }
            };
            sources.push(Source { keys, deleted: Deleted::Chunk(deleted) });
        }
        let Some(mut hits) = find_rows(&sources, probe, first, rows_max) else { return Ok(Search::TooManyRows) };
        for (source, position) in &mut hits.rows {
            // Readers get hot chunks without their deleted rows.
            if let Deleted::Chunk(deleted) = sources[*source as usize].deleted {
                *position -= deleted.rank(*position) as u32;
            }
        }
        self.searches.fetch_add(1, Ordering::Relaxed);
        Ok(Search::Found(hits))
    }

    /// The ascending positions of at most `rows_max` rows of one part.
    pub fn search_part(&self, part: &Part, probe: &Probe, rows_max: usize) -> Search<Vec<u32>> {
        let Some(source) = open_part(part, probe) else { return Search::Unavailable };
        let Some(hits) = find_rows(&[source], probe, None, rows_max) else { return Search::TooManyRows };
        self.searches.fetch_add(1, Ordering::Relaxed);
        Search::Found(hits.rows.into_iter().map(|(_, position)| position).collect())
    }

    /// As [`search_part`](Indexes::search_part). Some of the rows may lack the terms.
    pub fn search_terms(&self, part: &Part, probe: &TermProbe, rows_max: usize) -> Search<Vec<u32>> {
        let Some(Thing::InvertedIndex(index)) = part.kept().get(What::Index(probe.column.signature)) else {
            return Search::Unavailable;
        };
        let Some(mut positions) = index.find(&probe.terms).filter(|found| found.len() <= rows_max) else {
            return Search::TooManyRows;
        };
        positions.retain(|position| part.deletion.as_ref().is_none_or(|deletion| !deletion.contains(*position)));
        self.searches.fetch_add(1, Ordering::Relaxed);
        Search::Found(positions)
    }

    /// As [`request`](Indexes::request).
    pub fn request_terms(&self, parts: &[&Arc<Part>], probe: &TermProbe) {
        self.start_builds(parts, &probe.column);
    }

    /// Starts to build the indexes that a probe needs of these parts, newest first and as many as fit. It does nothing while
    /// another build runs.
    pub fn request(&self, parts: &[&Arc<Part>], probe: &Probe) {
        self.start_builds(parts, &probe.columns);
    }

    fn start_builds(&self, parts: &[&Arc<Part>], columns: &KeyColumns) {
        let (Ok(permit), Ok(runtime)) = (self.builder.clone().try_acquire_owned(), Handle::try_current()) else {
            return;
        };
        let columns = columns.clone();
        let mut parts = parts.to_vec();
        parts.sort_by_key(|part| std::cmp::Reverse((part.meta.last, part.meta.row_base)));
        let (mut missing, mut bytes) = (Vec::new(), 0);
        for part in parts {
            let known = part.kept().get(What::Index(columns.signature)).and_then(|index| measure_index(&index));
            let estimate = part.meta.rows * (columns.estimate_bytes() + size_of::<u32>()) as u64;
            bytes += known.unwrap_or(estimate);
            if bytes > self.bytes_max() {
                break;
            }
            if known.is_none() && part.kept().admit_build(columns.signature, REBUILD_REQUESTS) {
                missing.push(part.clone());
            }
        }
        if missing.is_empty() {
            return;
        }
        let (indexes, handle) = (self.clone(), runtime.clone());
        runtime.spawn(async move {
            for part in missing {
                let (indexes, handle, columns) = (indexes.clone(), handle.clone(), columns.clone());
                // A thread of its own, or the scans that the index is to replace would hold it up at each step.
                let built = tokio::task::spawn_blocking(move || handle.block_on(indexes.build(&part, &columns))).await;
                if let Ok(Err(error)) = built {
                    // A query that reads the part reports what is wrong with it.
                    tracing::debug!(%error, "could not build an index");
                }
            }
            drop(permit);
        });
    }

    /// What one index of a table may take, so that it does not push out everything else.
    fn bytes_max(&self) -> u64 {
        self.keeper.limit() / 4 * 3
    }

    /// Builds the index of a part, unless memory is short. It blocks its thread.
    async fn build(&self, part: &Part, columns: &KeyColumns) -> Result<()> {
        let footer = read_footer(&self.store, &part.meta).await?;
        let names = columns.list_inputs().map(|column| column.stored_name.as_str()).collect::<Vec<_>>();
        let mut batches = pin!(pick::rows(&self.store, &part.meta, &footer, &names, 0..part.meta.rows, CHUNK_ROWS)?);
        let mut builder = match columns.list_terms {
            Some(list_terms) => Builder::Inverted(TermList::new(list_terms, part.meta.rows as usize)),
            None => Builder::Sorted(KeyList::default()),
        };
        let (mut holds, mut held) = (Vec::new(), 0);
        while let Some(batch) = batches.try_next().await? {
            let needed = builder.extend(columns, &batch)?.max(held);
            let fits = needed <= 2 * self.keeper.limit();
            let Some(hold) = fits.then(|| self.keeper.memory.try_hold(Holder::Keys, needed - held)).flatten() else {
                return Ok(());
            };
            holds.push(hold);
            held = needed;
        }
        let (rows, index) = builder.finish();
        drop(holds);
        if rows as u64 != part.meta.rows {
            return Err(Error::internal("a part has another number of rows than its manifest"));
        }
        if let Some(bytes) = measure_index(&index).filter(|bytes| *bytes <= self.bytes_max()) {
            self.keeper.keep(part.kept(), What::Index(columns.signature), index, bytes);
        }
        Ok(())
    }
}

/// The index of a part while its rows are read.
enum Builder {
    Sorted(KeyList),
    Inverted(TermList),
}

impl Builder {
    /// Returns the most memory that it needs for all rows so far.
    fn extend(&mut self, columns: &KeyColumns, rows: &RecordBatch) -> Result<u64> {
        match self {
            Builder::Sorted(keys) => keys.extend(&columns.encode(rows)?).map(|()| keys.estimate_sort_bytes()),
            Builder::Inverted(terms) => terms.extend(&columns.evaluate(rows)?[0]).map(|()| terms.bytes()),
        }
    }

    /// Also returns the number of rows.
    fn finish(self) -> (usize, Thing) {
        match self {
            Builder::Sorted(keys) => (keys.len(), Thing::Index(Arc::new(keys.sort()))),
            Builder::Inverted(terms) => (terms.rows(), Thing::InvertedIndex(Arc::new(terms.finish()))),
        }
    }
}

fn measure_index(index: &Thing) -> Option<u64> {
    match index {
        Thing::Index(keys) => Some(keys.bytes()),
        Thing::InvertedIndex(terms) => Some(terms.bytes()),
        _ => None,
    }
}

fn find_index(part: &Part, columns: &KeyColumns) -> Option<Arc<SortedKeys>> {
    match part.kept().get(What::Index(columns.signature))? {
        Thing::Index(keys) => Some(keys),
        _ => None,
    }
}

fn open_part<'a>(part: &'a Part, probe: &Probe) -> Option<Source<'a>> {
    Some(Source { keys: find_index(part, &probe.columns)?, deleted: Deleted::Part(part.deletion.as_ref()) })
}
