//! Writes parts anew.
//!
//! 1. What is left of the parts in a snapshot is [rewritten](super::rewrite), here or [on another node](super::remote). Rows
//!    that were deleted so lately that the table's history still shows them go to parts of their own, in which all is deleted.
//! 2. A `Replace` command is proposed. Apply accepts it iff the old parts are still listed with the deletes that the command
//!    was worked out for. Deletes that came meanwhile are looked up by `_row` in the new parts, and it is proposed again.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use roaring::{RoaringBitmap, RoaringTreemap};
use sightline_parts::Cancel;
use tokio_util::sync::CancellationToken;

use super::Ager;
use super::choice::{Group, Why};
use super::rewrite::Rewrite;
use crate::cluster::{NodeId, Tenure};
use crate::command::{Command, Op, Outcome};
use crate::directory::disk_full;
use crate::erasure::locate_erased;
use crate::error::{Error, Result};
use crate::flush::{OPEN_TRIES, placed};
use crate::ids::{Index, TableId};
use crate::log::Log;
use crate::parts::Part;
use crate::snapshot::{TableSnapshot, TenantSnapshot};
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
    /// What sets `cancel`, unless the tenure ends.
    pub(super) withdrawn: &'a CancellationToken,
    /// The node that merges the parts, unless it is this one.
    pub(super) worker: Option<NodeId>,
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
        let mut written = Arc::new(written);
        let outcome = match done {
            Ok(true) => self.publish(&mut written).await,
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

    /// Writes the new parts; false if an old one is gone.
    async fn write(&self, written: &mut Vec<WrittenPart>) -> Result<bool> {
        let (ager, old, def) = (self.ager, &self.group.parts, self.table.def.clone());
        ager.store.check_room(old.iter().map(|p| p.meta.size).sum())?;
        if self.group.why == Why::Key {
            return self.copy_part(&old[0].meta, written).await.map(|()| true);
        }
        let (mut parts, erased) = (Vec::with_capacity(old.len()), self.tenant.list_erased(def.id)?);
        for part in old {
            let Some(lately) = self.lately(part).await? else { return Ok(false) };
            parts.push((part.clone(), lately - locate_erased(&ager.store, part, &erased).await?));
        }
        let is_dense = old.iter().all(|p| p.meta.created_at <= ager.clock.now_us().saturating_sub(DENSE_AGE_US));
        let rewrite = Rewrite { tenant: self.tenant.tenant, def, parts, part_bytes: ager.part_bytes, is_dense };
        match self.worker {
            None => rewrite.run(&self.store, &ager.pace, &self.cancel, written).await?,
            Some(node) => {
                let metas = ager.rewrite_on(node, self.tenure, rewrite, self.withdrawn).await?;
                written.extend(metas.into_iter().map(|meta| WrittenPart { meta, numbers: Vec::new() }));
            }
        }
        Ok(true)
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
    async fn publish(&self, written: &mut Arc<Vec<WrittenPart>>) -> Result<Outcome> {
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
        written: &mut Arc<Vec<WrittenPart>>,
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
        // Another node does not send the numbers, since only deleted rows need them.
        for part in Arc::make_mut(written).iter_mut().filter(|part| part.numbers.is_empty()) {
            part.numbers = row_numbers(&self.ager.store, &part.meta).await?;
        }
        let (stored, written) = (stored.into_iter().collect::<Vec<_>>(), written.clone());
        let found = tokio::task::spawn_blocking(move || placed(&gone, &stored, &written)).await;
        found.map_err(|e| Error::internal("finding deleted rows failed").source(e))
    }
}
