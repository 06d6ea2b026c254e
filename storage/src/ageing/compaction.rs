//! Writes parts anew.
//!
//! 1. What is left of the parts is read from a snapshot, a bounded number of rows at a time, and written as new parts. Rows
//!    that were deleted so lately that the table's history still shows them go to parts of their own, in which all is deleted.
//! 2. A `Replace` command is proposed. Apply accepts it iff the old parts are still listed with the deletes that the command
//!    was worked out for. Deletes that came meanwhile are looked up by `_row` in the new parts, and it is proposed again.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use arrow::array::RecordBatch;
use roaring::{RoaringBitmap, RoaringTreemap};
use sightline_parts::Cancel;
use tokio::runtime::Handle;

use super::choice::{Group, Why, estimate_reader_bytes};
use super::{Ager, canceled};
use crate::catalog::{ColumnDef, TableDef};
use crate::cluster::Tenure;
use crate::command::{Command, Op, Outcome};
use crate::directory::disk_full;
use crate::erasure::locate_erased;
use crate::error::{Error, Result};
use crate::flush::{OPEN_TRIES, placed};
use crate::ids::{Index, TableId};
use crate::log::Log;
use crate::parts::Part;
use crate::snapshot::{TableSnapshot, TenantSnapshot};
use crate::table::leftover::Leftover;
use crate::table::memory::{compacted, used_by_rows};
use crate::table::merge::Merge;
use crate::table::part::PartJob;
use crate::table::partition::Partitioner;
use crate::table::read::row_numbers;
use crate::table::{PartDeletes, PartMeta, PartStore, WrittenPart};

/// Parts are packed more tightly once their youngest row is so old, in microseconds.
const DENSE_AGE_US: i64 = 86_400_000_000;

/// Sets of deleted rows of a part, by the entry that deleted them.
type Sets = Vec<(Index, RoaringBitmap)>;

/// One group of parts on its way.
pub(super) struct Compaction<'a> {
    pub(super) ager: &'a Ager,
    pub(super) tenure: &'a Tenure,
    /// Names the new parts for the tenure.
    pub(super) store: PartStore,
    pub(super) tenant: Arc<TenantSnapshot>,
    pub(super) table: Arc<TableSnapshot>,
    pub(super) group: Group,
    /// Rows that were deleted by this entry or an earlier one are not kept.
    pub(super) forgotten: Index,
    /// Ends it before its time; what it has written by then is deleted.
    pub(super) cancel: Cancel,
}

impl Drop for Compaction<'_> {
    /// What still runs on blocking threads has nobody who waits for it.
    fn drop(&mut self) {
        self.cancel.store(true, Ordering::Relaxed);
    }
}

impl Compaction<'_> {
    /// Does it. The answer is what apply said, and the new parts.
    ///
    /// # Errors
    /// 57014 if it was cancelled, 58030 or 53100 from the store; nothing has changed then.
    pub(super) async fn run(&self) -> Result<(Outcome, Vec<PartMeta>)> {
        let mut written = Vec::new();
        let done = self.write(&mut written).await;
        let written = Arc::new(written);
        let outcome = match done {
            Ok(true) => self.publish(&written).await,
            Ok(false) => Ok(Outcome::Stale),
            Err(e) => Err(e.refusal()),
        };
        let parts = written.iter().map(|p| p.meta.clone()).collect::<Vec<_>>();
        match outcome {
            Ok(Outcome::Applied(applied)) => Ok((Outcome::Applied(applied), parts)),
            Ok(lost) => {
                self.ager.store.discard(parts).await;
                Ok((lost, Vec::new()))
            }
            Err(e) => {
                // Else the command may be in the log all the same: the parts stay, and a later sweep decides.
                if e.is_refusal() {
                    self.ager.store.discard(parts).await;
                }
                Err(e)
            }
        }
    }

    /// What it holds in memory beside the rows of a new part: a row group and a batch of each part, and `_row` of the new
    /// rows, and of the old ones where some are deleted.
    pub(super) fn bytes(&self) -> u64 {
        let parts = self.group.parts.iter();
        let groups = parts.clone().map(|p| estimate_reader_bytes(p)).sum::<u64>();
        let numbers = parts.map(|p| p.rows() + if p.deletion.is_some() { p.meta.rows } else { 0 }).sum::<u64>();
        groups + numbers * size_of::<u64>() as u64
    }

    /// Writes the new parts; false if an old one is gone.
    async fn write(&self, written: &mut Vec<WrittenPart>) -> Result<bool> {
        let parts = &self.group.parts;
        // Deleted rows may hold a NULL where a column takes none by now.
        let nullable = |c: &ColumnDef| ColumnDef { not_null: false, ..c.clone() };
        let columns = self.table.def.columns.iter().map(nullable).collect();
        let def = Arc::new(TableDef { columns, ..TableDef::clone(&self.table.def) });
        self.ager.store.check_room(parts.iter().map(|p| p.meta.size).sum())?;
        if self.group.why == Why::Key {
            return self.copy_part(&parts[0].meta, written).await.map(|()| true);
        }
        let (mut leftovers, erased) = (Vec::with_capacity(parts.len()), self.tenant.list_erased(def.id)?);
        for part in parts {
            let Some(mut lately) = self.lately(part).await? else { return Ok(false) };
            lately -= locate_erased(&self.ager.store, part, &erased).await?;
            leftovers.push(Leftover::open(&self.ager.store, part.clone(), lately, def.clone()).await?);
        }
        let job = self.job();
        let mut rows = Rows { merge: Merge::new(&def, leftovers)?, live: Taken::default(), dead: Taken::default() };
        let mut end = false;
        while !end {
            (rows, end) = self.fill(rows).await?;
            for taken in [&mut rows.live, &mut rows.dead] {
                if end || taken.bytes >= self.ager.part_bytes {
                    let batches = std::mem::take(taken).batches;
                    written.extend(job.write(batches, Partitioner::unlimited(&def)?).await?.0);
                }
            }
        }
        Ok(true)
    }

    /// Reads until there are enough rows for a part; true at the end. On a blocking thread, as decoding is work.
    async fn fill(&self, mut rows: Rows) -> Result<(Rows, bool)> {
        // A little more than a part is meant to have, so that little more does not make a part of its own.
        let most = self.ager.part_bytes / 4 * 5;
        let (pace, cancel, runtime) = (self.ager.pace.clone(), self.cancel.clone(), Handle::current());
        let read = async move {
            while rows.live.bytes < most && rows.dead.bytes < most {
                if cancel.load(Ordering::Relaxed) {
                    return Err(canceled());
                }
                let mut dead = Vec::new();
                let live = rows.merge.next(&mut dead).await?;
                let before = rows.live.bytes + rows.dead.bytes;
                dead.into_iter().try_for_each(|batch| rows.dead.take(batch))?;
                let Some(live) = live else { return Ok((rows, true)) };
                rows.live.take(live)?;
                pace.spend(rows.live.bytes + rows.dead.bytes - before);
            }
            Ok((rows, false))
        };
        let read = tokio::task::spawn_blocking(move || runtime.block_on(read)).await;
        read.map_err(|e| Error::internal("reading of parts failed").source(e))?
    }

    fn job(&self) -> PartJob {
        let metas = || self.group.parts.iter().map(|p| &p.meta);
        let created_at = metas().map(|m| m.created_at).max().unwrap_or_default();
        PartJob {
            store: self.store.clone(),
            tenant: self.tenant.tenant,
            def: self.table.def.clone(),
            first: metas().map(|m| m.first).min().unwrap_or_default(),
            last: metas().map(|m| m.last).max().unwrap_or_default(),
            created_at,
            cancel: self.cancel.clone(),
            counted: self.ager.store.memory().cloned(),
            pace: Some(self.ager.pace.clone()),
            dense: created_at <= self.ager.clock.now_us().saturating_sub(DENSE_AGE_US),
        }
    }

    /// Positions of rows that were deleted, but not longer ago than the table's history reaches; none if the part is gone.
    async fn lately(&self, part: &Part) -> Result<Option<RoaringBitmap>> {
        let Some(deletion) = &part.deletion else { return Ok(Some(RoaringBitmap::new())) };
        let deleted = deletion.positions();
        let (mut known, mut lately) = (RoaringBitmap::new(), RoaringBitmap::new());
        for (at, positions) in self.sets(part).await? {
            if at > self.forgotten {
                lately |= &positions;
            }
            known |= positions;
        }
        if !deleted.is_subset(&known) {
            // A TRUNCATE or DROP is in the store before it is shown: the writer shows it before it answers the next.
            self.ager.hot().await?;
            let now = self.ager.published.tenant(self.tenant.tenant);
            if now.and_then(|now| self.current(&now, self.table.def.id)).is_none() {
                return Ok(None);
            }
            return Err(Error::internal(format!("deleted rows of part {} are not known", part.meta.path)));
        }
        // The store may know of some that came after the snapshot.
        Ok(Some(lately & deleted))
    }

    pub(super) async fn sets(&self, part: &Part) -> Result<Sets> {
        let (group, tenant, table) = (self.tenant.group, self.tenant.tenant, self.table.def.id);
        let path = part.meta.path.clone();
        // Asked on the writer's thread: what a snapshot shows is written by then, unless the disk is full.
        let hot = self.ager.log.call_async(|w| w.store.written().map(|_| w.store.hot.clone())).await?;
        let hot = hot.ok_or_else(disk_full)?;
        let read = tokio::task::spawn_blocking(move || hot.deleted_part(group, tenant, table, &path)).await;
        read.map_err(|e| Error::internal("reading deleted rows failed").source(e))?
    }

    /// Proposes the parts, again as long as only deletes came in between.
    async fn publish(&self, written: &Arc<Vec<WrittenPart>>) -> Result<Outcome> {
        let (tenant, table) = (self.tenant.tenant, self.table.def.id);
        let mut numbers = HashMap::new();
        for attempt in 0.. {
            // Deletes that come faster than this is worked out have to wait for once.
            let gate = self.ager.log.gate();
            let _closed = if attempt >= OPEN_TRIES { Some(gate.write().await) } else { None };
            let Some(now) = self.ager.published.tenant(tenant) else { return Ok(Outcome::Stale) };
            let Some(current) = self.current(&now, table) else { return Ok(Outcome::Stale) };
            let deleted = self.deleted(&current, written, &mut numbers).await.map_err(Error::refusal)?;
            let remove = current.iter().map(|p| (p.meta.path.clone(), p.deleted_rows())).collect();
            let add = written.iter().map(|p| p.meta.clone()).collect();
            let replace = Op::Replace { table, remove, add, deleted };
            let command = Command::new(Some(tenant), self.ager.clock.now_us(), now.index, vec![replace]);
            match self.ager.log.propose(self.tenant.group, command.within(Some(self.tenure))).await? {
                Outcome::Moved if attempt <= OPEN_TRIES => {}
                outcome => return Ok(outcome),
            }
        }
        Ok(Outcome::Stale)
    }

    /// The old parts as they are now; none if one of them is gone.
    fn current(&self, now: &TenantSnapshot, table: TableId) -> Option<Vec<Arc<Part>>> {
        let listed = &now.tables.get(&table)?.parts;
        self.group.parts.iter().map(|old| listed.find(&old.meta.path).cloned()).collect()
    }

    /// Where the deleted rows of the old parts are in the new ones, as far as they are kept. `numbers` are the `_row`s of old
    /// parts, once they were read.
    async fn deleted(
        &self,
        parts: &[Arc<Part>],
        written: &Arc<Vec<WrittenPart>>,
        numbers: &mut HashMap<String, Vec<u64>>,
    ) -> Result<Vec<PartDeletes>> {
        if self.group.why == Why::Key {
            return self.copy_deletes(&parts[0], &written[0].meta.path).await;
        }
        let mut gone = RoaringTreemap::new();
        let mut stored: BTreeMap<Index, RoaringTreemap> = BTreeMap::new();
        for part in parts {
            let Some(deletion) = &part.deletion else { continue };
            if !numbers.contains_key(&part.meta.path) {
                numbers.insert(part.meta.path.clone(), row_numbers(&self.ager.store, &part.meta).await?);
            }
            let (numbers, positions) = (&numbers[&part.meta.path], deletion.positions());
            let number = |position: u32| numbers.get(position as usize).copied();
            gone.extend(positions.iter().filter_map(number));
            for (at, set) in self.sets(part).await? {
                stored.entry(at).or_default().extend((set & &positions).iter().filter_map(number));
            }
        }
        if gone.is_empty() {
            return Ok(Vec::new());
        }
        let (stored, written) = (stored.into_iter().collect::<Vec<_>>(), written.clone());
        let found = tokio::task::spawn_blocking(move || placed(&gone, &stored, &written)).await;
        found.map_err(|e| Error::internal("finding deleted rows failed").source(e))
    }
}

/// Rows that are being gathered.
struct Rows {
    merge: Merge,
    live: Taken,
    /// Deleted, but to be kept.
    dead: Taken,
}

#[derive(Default)]
struct Taken {
    batches: Vec<RecordBatch>,
    bytes: u64,
}

impl Taken {
    fn take(&mut self, batch: RecordBatch) -> Result<()> {
        let batch = compacted(batch)?;
        self.bytes += used_by_rows(&batch);
        self.batches.push(batch);
        Ok(())
    }
}
