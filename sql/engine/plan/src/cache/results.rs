//! Results of queries that come again, and would answer the same: the plan is one that is kept (`plans`), so nothing
//! in it hangs on the statement, the parameters are equal, and every table is still the one that was read. A commit makes a new
//! [`TableSnapshot`] of each table that it changes, so what was written is always seen.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use arrow::array::RecordBatch;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::LogicalPlan;
use datafusion::scalar::ScalarValue;
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use sightline_context::answer::RowStream;
use sightline_passes::walk::WalkNested;
use sightline_scan::table::Table;
use sightline_storage::budget::{Budget, Hold, Holder};
use sightline_storage::snapshot::TableSnapshot;
use sightline_storage::table::memory::{compacted, held_bytes};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A result may be one part in so many of all.
const RESULT_FRACTION: u64 = 8;

/// What an entry takes without its rows, roughly: empty results must not accumulate.
const ENTRY_BYTES: u64 = 256;

/// The results of a node.
#[derive(Debug)]
pub(crate) struct Results {
    memory: Arc<Budget>,
    /// The most bytes of all of them; 0 for none.
    limit: u64,
    known: Mutex<Known>,
    /// KiB for results that are on their way, `limit` for all together.
    room: Arc<Semaphore>,
    hits: AtomicU64,
}

#[derive(Debug, Default)]
struct Known {
    by_question: HashMap<Question, Entry>,
    bytes: u64,
    /// Counts what is asked.
    now: u64,
}

/// A kept plan's number, and the values of its parameters.
type Question = (u64, Vec<ScalarValue>);

#[derive(Debug)]
struct Entry {
    tables: Vec<Weak<TableSnapshot>>,
    rows: Arc<[RecordBatch]>,
    used: u64,
    held: Hold,
}

/// A result that may be kept once all of it has been read.
pub(crate) struct Gathering {
    question: Question,
    tables: Vec<Weak<TableSnapshot>>,
    rows: Vec<RecordBatch>,
    held: Hold,
    /// A part of [`Results::room`] for each batch.
    room: Vec<OwnedSemaphorePermit>,
}

impl Results {
    pub(crate) fn new(memory: Arc<Budget>, limit: u64) -> Arc<Results> {
        let room = usize::try_from(limit >> 10).unwrap_or(Semaphore::MAX_PERMITS).min(Semaphore::MAX_PERMITS);
        let room = Arc::new(Semaphore::new(room));
        Arc::new(Results { memory, limit, known: Mutex::default(), room, hits: AtomicU64::new(0) })
    }

    /// The rows of a plan that is kept under a number, if they are known, or what is needed to keep them.
    pub(crate) fn find(
        &self,
        number: Option<u64>,
        list_tables: impl FnOnce() -> Option<Vec<Weak<TableSnapshot>>>,
        parameters: &[ScalarValue],
    ) -> Result<RowStream, Option<Gathering>> {
        let Some(number) = number.filter(|_| self.limit > 0) else { return Err(None) };
        let Some(tables) = list_tables() else { return Err(None) };
        let question = (number, parameters.to_vec());
        match self.known.lock().find(&question, &tables) {
            Some(rows) => {
                self.hits.fetch_add(1, Ordering::Relaxed);
                let rows = (0..rows.len()).map(move |n| Ok(rows[n].clone()));
                Ok(stream::iter(rows).boxed())
            }
            None => {
                let values = parameters.iter().map(|value| value.size() as u64).sum::<u64>();
                let held = self.memory.hold(Holder::Caches, ENTRY_BYTES + values);
                Err(Some(Gathering { question, tables, rows: Vec::new(), held, room: Vec::new() }))
            }
        }
    }

    /// How many queries were answered from here.
    pub(crate) fn hits(&self) -> u64 {
        self.hits.load(Ordering::Relaxed)
    }

    /// The same rows, kept when the last of them has been read.
    pub(crate) fn gathered(self: &Arc<Self>, gathering: Option<Gathering>, rows: RowStream) -> RowStream {
        if gathering.is_none() {
            return rows;
        }
        let results = self.clone();
        let state = (rows, gathering);
        Box::pin(stream::unfold(state, move |(mut rows, mut gathering)| {
            let results = results.clone();
            async move {
                let next = rows.next().await;
                gathering = match (&next, gathering) {
                    (Some(Ok(batch)), Some(gathering)) => results.add(gathering, batch),
                    (None, Some(gathering)) => {
                        results.keep(gathering);
                        None
                    }
                    _ => None,
                };
                next.map(|next| (next, (rows, gathering)))
            }
        }))
    }

    /// With a batch more; none if the result becomes too large, or there is no room for so many at a time.
    fn add(&self, mut gathering: Gathering, batch: &RecordBatch) -> Option<Gathering> {
        // It may show a few rows of much larger arrays.
        let batch = compacted(batch.clone()).ok()?;
        let bytes = held_bytes(&batch);
        let all = gathering.held.bytes() + bytes;
        if all > self.limit / RESULT_FRACTION {
            return None;
        }
        let room = u32::try_from(bytes.div_ceil(1 << 10)).ok()?;
        gathering.room.push(self.room.clone().try_acquire_many_owned(room).ok()?);
        gathering.held.resize(all);
        gathering.rows.push(batch);
        Some(gathering)
    }

    fn keep(&self, gathering: Gathering) {
        let Gathering { question, tables, rows, held, room: _room } = gathering;
        let bytes = held.bytes();
        let mut known = self.known.lock();
        let entry = Entry { tables, rows: rows.into(), used: known.now, held };
        known.bytes += bytes;
        if let Some(before) = known.by_question.insert(question, entry) {
            known.bytes -= before.held.bytes();
        }
        if known.bytes > self.limit {
            known.shrink(self.limit / 4 * 3);
        }
    }
}

impl Known {
    fn find(&mut self, question: &Question, tables: &[Weak<TableSnapshot>]) -> Option<Arc<[RecordBatch]>> {
        self.now += 1;
        let entry = self.by_question.get_mut(question)?;
        let same = entry.tables.len() == tables.len() && entry.tables.iter().zip(tables).all(|(a, b)| a.ptr_eq(b));
        if !same {
            return None;
        }
        entry.used = self.now;
        Some(entry.rows.clone())
    }

    /// Forgets results of tables that have changed, and then those that nobody has asked for longest.
    fn shrink(&mut self, limit: u64) {
        self.by_question.retain(|_, entry| entry.tables.iter().all(|t| t.strong_count() > 0));
        self.bytes = self.by_question.values().map(|entry| entry.held.bytes()).sum();
        let mut oldest = self.by_question.values().map(|entry| (entry.used, entry.held.bytes())).collect::<Vec<_>>();
        oldest.sort_unstable();
        let (mut bytes, mut before) = (self.bytes, 0);
        for (used, held) in oldest {
            if bytes <= limit {
                break;
            }
            bytes -= held;
            before = used + 1;
        }
        self.by_question.retain(|_, entry| entry.used >= before);
        self.bytes = self.by_question.values().map(|entry| entry.held.bytes()).sum();
    }
}

impl crate::Planned {
    /// How often each table that it reads has changed, and a hash of the session values that its policies read. None if its rows
    /// depend on more than those and the catalog.
    pub fn data_version(&self) -> Option<Vec<u64>> {
        let (tables, hidden) = (self.optimized.and(list_tables(&self.plan))?, self.with_hidden(Vec::new()));
        let session = (!hidden.is_empty()).then(|| Some(BuildHasherDefault::<DefaultHasher>::new().hash_one(&hidden)));
        tables.iter().map(|table| Some(table.upgrade()?.changes())).chain(session).collect()
    }
}

/// The tables that a plan reads, in its order; none if it reads something else as well.
pub(crate) fn list_tables(plan: &LogicalPlan) -> Option<Vec<Weak<TableSnapshot>>> {
    let (mut tables, mut others) = (Vec::new(), false);
    let looked = plan.apply_nested(|node| {
        if let LogicalPlan::TableScan(scan) = node {
            match source_as_provider(&scan.source)?.downcast_ref::<Table>() {
                Some(table) => tables.push(Arc::downgrade(table.snapshot())),
                None => others = true,
            }
        }
        Ok(TreeNodeRecursion::Continue)
    });
    (looked.is_ok() && !others).then_some(tables)
}
