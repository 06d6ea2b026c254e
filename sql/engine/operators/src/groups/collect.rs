//! The first phase: one thread reads its rows into a table that fits the CPU's cache, and moves full tables into
//! chunks.
//!
//! The thread adapts to the data that it has seen:
//!
//! - With few groups, the table never fills, and nothing is flushed before the end.
//! - With nearly unique keys, lookups find nothing. Rows bypass the table, which is tried again from time to time.
//! - If most repeats are adjacent or share a dictionary, lookups find little more. Tables then go without an index.
//! - With many groups that recur at long distances, chunks would repeat the same keys without end. A sample of the
//!   hashes detects that, and the table is allowed to grow beyond the cache.
//!
//! The same code reads spill files back. Their rows are then states instead of arguments.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, RecordBatch};
use arrow::compute::{concat, take_arrays};
use datafusion::common::{HashSet, Result};
use datafusion::execution::SpillFile;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::physical_plan::SpillManager;
use sightline_functions::aggregate::size::{ARRAY_BYTES, copied_bytes, shared_bytes};

use super::chosen::{ChosenGroups, take_input};
use super::chunk::{BUCKETS, Chunk};
use super::exec::Run;
use super::grouping::Input;
use super::table::Table;
use crate::build_batch;
use crate::keys::Backoff;
use crate::keys::coded::Keys;
use crate::keys::column::Column;
use crate::keys::hashed::hash_rows;
use crate::keys::rows::KeyRows;
use crate::node::WORKING_BYTES;

/// Chunks are spilled to this many files, by bucket.
pub(crate) const FILES: usize = 16;
/// How many times the same groups may be spilled.
const DEPTH_MAX: u64 = 5;
/// A table with a hash index is flushed at this many batches of groups. With 16, the next batch would double the index.
const TABLE_BATCHES: usize = 15;
/// Rows that bypass the table are sorted at this many batches, or bytes.
const PENDING_BATCHES: usize = 8;
const PENDING_BYTES: usize = 4 << 20;
/// A table that has read fewer rows than this for each group is not worth its lookups.
const REDUCTION_MIN: usize = 2;
/// That is decided earlier if at most one row in this many has found its group in the table.
const UNIQUE_FRACTION: usize = 16;
/// Then this many times its rows bypass it, before it is tried again.
const BYPASS_FACTOR: usize = 32;
/// Tables without an index are tried after one that has read fewer rows than this for each group.
const UNINDEXED_REDUCTION_MAX: f64 = 16.0;
/// They stay while they leave at most this many times the groups, and read at least this many rows for each.
const UNINDEXED_GROUPS_FACTOR: f64 = 1.5;
const UNINDEXED_REDUCTION_MIN: f64 = 1.25;
/// One key in this many is sampled, to estimate the number of groups.
const SAMPLE_RATE: u64 = 1024;
/// With this many batches of rows in chunks, and this many for each group, the table grows to hold all groups.
const GROWTH_BATCHES: usize = 1024;
const GROWTH_REPEATS: usize = 8;

/// Rows that have bypassed the table.
struct Pending {
    keys: KeyRows,
    /// The state columns of each batch.
    states: Vec<Vec<ArrayRef>>,
    state_bytes: usize,
}

/// A time in which tables have no index.
#[derive(Clone, Copy)]
struct Unindexed {
    /// The rows for each group of the last table that had one.
    indexed_reduction: f64,
    rows_left: usize,
}

/// Appends a batch to a file, or finishes the file if there is none.
pub(crate) type FileWriter = Box<dyn FnMut(Option<&RecordBatch>) -> Result<Option<Arc<dyn SpillFile>>> + Send>;

pub(crate) fn create_writer(spills: &SpillManager, purpose: &str) -> Result<FileWriter> {
    let mut file = spills.create_in_progress_file(purpose)?;
    Ok(Box::new(move |batch| match batch {
        Some(batch) => file.append_batch(batch).map(|_| None),
        None => file.finish(),
    }))
}

pub(crate) struct Collector {
    run: Arc<Run>,
    /// How often these rows have been spilled before.
    depth: u64,
    table: Table,
    groups_max: usize,
    /// How many more rows bypass the table.
    bypass_rows: usize,
    pending: Pending,
    /// Changes only while the table is empty.
    unindexed: Option<Unindexed>,
    unindexed_trials: Backoff,
    chunks: Vec<Chunk>,
    chunk_bytes: usize,
    /// The rows of all chunks so far, and a sample of their hashes.
    flushed_rows: usize,
    sample: HashSet<u64>,
    files: Vec<FileWriter>,
    reservation: MemoryReservation,
}

/// The keys of one file agree in the highest bits of their hash, so dividing them again takes another seed.
pub(crate) fn derive_seed(depth: u64) -> u64 {
    (depth + 1).wrapping_mul(0xd6e8_feb8_6659_fd93)
}

impl Collector {
    pub(crate) fn new(run: &Arc<Run>, depth: u64) -> Result<Collector> {
        let keys = KeyRows::with_capacity(run.grouping.layout.width(), 0);
        Ok(Collector {
            run: run.clone(),
            depth,
            table: Table::new(&run.grouping, derive_seed(depth))?,
            groups_max: TABLE_BATCHES * run.batch_rows,
            bypass_rows: 0,
            pending: Pending { keys, states: Vec::new(), state_bytes: 0 },
            unindexed: None,
            unindexed_trials: Backoff::default(),
            chunks: Vec::new(),
            chunk_bytes: 0,
            flushed_rows: 0,
            sample: HashSet::default(),
            files: Vec::new(),
            reservation: MemoryConsumer::new("GROUP BY").with_can_spill(true).register(run.context.memory_pool()),
        })
    }

    /// Adds a batch of the operator's input, or of a file if the depth is not 0.
    pub(crate) fn add_batch(&mut self, batch: &RecordBatch) -> Result<()> {
        let (grouping, rows) = (self.run.grouping.clone(), batch.num_rows());
        if rows == 0 {
            return Ok(());
        }
        if self.depth == 0 {
            return grouping.read(batch, |keys, inputs| self.add_wanted(keys, inputs, rows));
        }
        let (keys, states) = batch.columns().split_at(grouping.key_count());
        self.add(keys, &grouping.split_states(states), rows)
    }

    fn add_wanted(&mut self, keys: &[ArrayRef], inputs: &[Input], rows: usize) -> Result<()> {
        let Some(chosen) = self.run.chosen.get() else { return self.add(keys, inputs, rows) };
        let selected = chosen.select_rows(&self.run.grouping.layout, keys, rows)?;
        if selected.is_empty() {
            return Ok(());
        }
        let inputs = inputs.iter().map(|input| take_input(input, &selected)).collect::<Result<Vec<_>>>()?;
        self.add(&take_arrays(keys, &selected, None)?, &inputs, selected.len())
    }

    fn choose_groups(&mut self) -> Result<()> {
        // Groups from a file may come after others have been emitted. An array is faster than the test would be.
        let is_open = self.depth == 0 && self.run.chosen.get().is_none() && !self.table.keys().is_dense();
        let (layout, known) = (&self.run.grouping.layout, self.table.keys().stored());
        if let Some(wanted) = self.run.wanted.limit.filter(|_| is_open)
            && let Some(chosen) = ChosenGroups::choose(layout, known, wanted, self.run.batch_rows)?
        {
            self.run.chosen.get_or_init(|| chosen);
        }
        Ok(())
    }

    fn add(&mut self, keys: &[ArrayRef], inputs: &[Input], rows: usize) -> Result<()> {
        let keys = Keys::new(keys)?;
        if self.bypass_rows > 0 {
            self.bypass(&keys.expand(None)?, inputs, rows)?;
            return self.reserve();
        }
        debug_assert!(self.pending.states.is_empty(), "pending rows are flushed when a bypass ends");
        if let Some(unindexed) = self.unindexed {
            self.append(unindexed, &keys, inputs, rows)?;
            return self.reserve();
        }
        if !self.table.add(&keys, inputs, rows, self.groups_max / 4)? {
            self.flush_table()?;
            // The keys have outgrown the table's array, and no row was added. A new table can choose new ranges.
            let is_added = self.table.add(&keys, inputs, rows, usize::MAX)?;
            debug_assert!(is_added, "a table without a flush threshold takes every batch");
        }
        self.choose_groups()?;
        let groups = self.table.group_count();
        let rows_read = self.table.rows_read();
        let is_nearly_unique = groups >= self.groups_max / 4 && rows_read < groups + groups / UNIQUE_FRACTION;
        // A table that is indexed by an array has a bounded number of groups and cheap lookups, so it is never full.
        if (groups >= self.groups_max || is_nearly_unique) && !self.table.keys().is_dense() {
            // Without a groups accumulator, turning a row into a state would create an accumulator for that row.
            let may_bypass = self.run.grouping.aggregates.iter().all(|a| a.function.groups_accumulator_supported());
            let indexed_reduction = rows_read as f64 / groups as f64;
            if may_bypass
                && (UNINDEXED_REDUCTION_MIN..UNINDEXED_REDUCTION_MAX).contains(&indexed_reduction)
                && self.unindexed_trials.is_due()
            {
                self.unindexed = Some(Unindexed { indexed_reduction, rows_left: BYPASS_FACTOR * rows_read });
            } else if may_bypass && rows_read < REDUCTION_MIN * groups {
                self.bypass_rows = BYPASS_FACTOR * rows_read;
            }
            let text_bytes = self.table.keys().text_bytes();
            self.flush_table()?;
            if self.bypass_rows == 0 && self.unindexed.is_none() {
                // The next table will probably be as large, so this saves rehashing it as it grows.
                self.table.keys().reserve(groups, text_bytes);
            }
        }
        self.reserve()
    }

    fn append(&mut self, unindexed: Unindexed, keys: &Keys, inputs: &[Input], rows: usize) -> Result<()> {
        debug_assert!(!self.is_whole(), "a table without an index is never the result");
        self.table.append(keys, inputs, rows)?;
        let (groups, rows_read) = (self.table.group_count(), self.table.rows_read());
        if groups < PENDING_BATCHES * self.run.batch_rows && self.table.keys().stored().used_bytes() < PENDING_BYTES {
            return Ok(());
        }
        let rows_left = unindexed.rows_left.saturating_sub(rows_read);
        let needed = (unindexed.indexed_reduction / UNINDEXED_GROUPS_FACTOR).max(UNINDEXED_REDUCTION_MIN);
        let has_paid = rows_read as f64 >= needed * groups as f64;
        self.unindexed = (has_paid && rows_left > 0).then_some(Unindexed { rows_left, ..unindexed });
        if !has_paid {
            self.unindexed_trials.pause();
            if unindexed.indexed_reduction < REDUCTION_MIN as f64 {
                self.bypass_rows = rows_left;
            }
        }
        let text_bytes = self.table.keys().text_bytes();
        self.flush_table()?;
        if self.unindexed.is_some() {
            // The next table will be about as large, so this saves copying its keys as it grows.
            self.table.keys().reserve_unindexed(groups + groups / 4, text_bytes + text_bytes / 4);
        }
        Ok(())
    }

    fn bypass(&mut self, columns: &[Column], inputs: &[Input], rows: usize) -> Result<()> {
        self.bypass_rows = self.bypass_rows.saturating_sub(rows);
        let (states, pending) = (self.table.convert_to_states(inputs)?, &mut self.pending);
        self.run.grouping.layout.encode(columns, rows, &mut pending.keys)?;
        pending.state_bytes += states.iter().map(|s| ARRAY_BYTES + copied_bytes(s) + shared_bytes(s)).sum::<usize>();
        pending.states.push(states);
        let is_full = pending.keys.len() >= PENDING_BATCHES * self.run.batch_rows
            || pending.keys.used_bytes() + pending.state_bytes >= PENDING_BYTES;
        if is_full || self.bypass_rows == 0 {
            self.flush_pending()?;
        }
        Ok(())
    }

    fn flush_pending(&mut self) -> Result<()> {
        let batches = std::mem::take(&mut self.pending.states);
        let Some(first) = batches.first() else { return Ok(()) };
        let merge = |n: usize| concat(&batches.iter().map(|batch| batch[n].as_ref()).collect::<Vec<&dyn Array>>());
        let states = (0..first.len()).map(merge).collect::<Result<Vec<_>, _>>()?;
        let mut keys = std::mem::replace(&mut self.pending.keys, KeyRows::with_capacity(1, 0));
        self.push_chunk(&keys, &states)?;
        keys.clear();
        (self.pending.keys, self.pending.state_bytes) = (keys, 0);
        Ok(())
    }

    fn take_table(&mut self) -> Result<Table> {
        Ok(std::mem::replace(&mut self.table, Table::new(&self.run.grouping, derive_seed(self.depth))?))
    }

    fn flush_table(&mut self) -> Result<()> {
        if self.table.group_count() == 0 {
            return Ok(());
        }
        let (keys, states) = self.take_table()?.finish(true)?;
        self.push_chunk(&keys, &states)
    }

    fn push_chunk(&mut self, keys: &KeyRows, states: &[ArrayRef]) -> Result<()> {
        let hashes = hash_rows(keys, derive_seed(self.depth));
        // Sampling by hash picks a key either every time or never, so the sample counts keys and not rows.
        self.sample.extend(hashes.iter().filter(|hash| (*hash >> 32).is_multiple_of(SAMPLE_RATE)));
        self.flushed_rows += hashes.len();
        self.run.flushed_rows.add(hashes.len());
        let chunk = Chunk::sort(keys, states, &hashes)?;
        self.chunk_bytes += chunk.size();
        self.chunks.push(chunk);
        // Otherwise memory would grow with the rows, however few groups they have.
        let groups = self.sample.len() * SAMPLE_RATE as usize;
        if self.flushed_rows >= (GROWTH_BATCHES * self.run.batch_rows).max(GROWTH_REPEATS * groups) {
            (self.groups_max, self.bypass_rows, self.unindexed) = (self.groups_max.max(2 * groups), 0, None);
        }
        Ok(())
    }

    /// Reserves what the thread holds, or spills it.
    fn reserve(&mut self) -> Result<()> {
        // The table and the pending rows are copied when they are flushed.
        let size = self.chunk_bytes + 2 * (self.table.size() + self.pending.keys.size() + self.pending.state_bytes);
        let may_spill = self.depth < DEPTH_MAX;
        if size > self.run.share.max(WORKING_BYTES) && may_spill {
            return self.spill();
        }
        match self.reservation.try_resize(size) {
            Err(_) if size <= WORKING_BYTES => Ok(()),
            Err(_) if may_spill => self.spill(),
            result => result,
        }
    }

    fn spill(&mut self) -> Result<()> {
        self.flush_pending()?;
        self.flush_table()?;
        self.pending.keys = KeyRows::with_capacity(self.run.grouping.layout.width(), 0);
        while self.files.len() < FILES {
            self.files.push(create_writer(&self.run.spills, "GROUP BY")?);
        }
        self.sort_chunks()?;
        // Files hold Arrow batches, so the keys are unpacked here and packed again when they are read.
        let grouping = &self.run.grouping;
        for chunk in std::mem::take(&mut self.chunks) {
            for (n, write) in self.files.iter_mut().enumerate() {
                let rows = chunk.rows(&(n * BUCKETS / FILES..(n + 1) * BUCKETS / FILES));
                for start in rows.clone().step_by(self.run.batch_rows) {
                    let count = self.run.batch_rows.min(rows.end - start);
                    let numbers: Vec<u32> = (start as u32..(start + count) as u32).collect();
                    let mut columns = grouping.layout.decode(&chunk.keys, &numbers)?;
                    columns.extend(chunk.states.iter().map(|state| state.slice(start, count)));
                    write(Some(&build_batch(&grouping.state_schema, columns, count)?))?;
                }
            }
        }
        self.chunk_bytes = 0;
        self.reservation.free();
        Ok(())
    }

    /// Whether all groups are in the table, so that they are complete unless another thread has some too.
    pub(crate) fn is_whole(&self) -> bool {
        self.flushed_rows == 0 && self.chunks.is_empty()
    }

    pub(crate) fn has_spilled(&self) -> bool {
        !self.files.is_empty()
    }

    pub(crate) fn chunks(&self) -> &[Chunk] {
        &self.chunks
    }

    /// Moves all groups into chunks. At most a batch of groups is left unsorted: if no thread has more, one job merges
    /// all.
    pub(crate) fn flush(&mut self) -> Result<()> {
        if self.is_whole() && (1..=self.run.batch_rows).contains(&self.table.group_count()) {
            let (keys, states) = self.take_table()?.finish(true)?;
            self.chunks.push(Chunk::new(keys, states));
            return Ok(());
        }
        self.flush_pending()?;
        self.flush_table()?;
        self.pending.keys = KeyRows::with_capacity(self.run.grouping.layout.width(), 0);
        self.reserve()
    }

    pub(crate) fn sort_chunks(&mut self) -> Result<()> {
        for chunk in self.chunks.iter_mut().filter(|chunk| !chunk.is_sorted()) {
            *chunk = Chunk::sort(&chunk.keys, &chunk.states, &hash_rows(&chunk.keys, derive_seed(self.depth)))?;
        }
        Ok(())
    }

    pub(crate) fn into_table(self) -> (Table, MemoryReservation) {
        (self.table, self.reservation)
    }

    pub(crate) fn into_chunks(self) -> (Vec<Chunk>, MemoryReservation) {
        (self.chunks, self.reservation)
    }

    /// Spills the rest. A file without rows is None.
    pub(crate) fn into_files(mut self) -> Result<Vec<Option<Arc<dyn SpillFile>>>> {
        self.spill()?;
        self.files.iter_mut().map(|write| write(None)).collect()
    }
}
