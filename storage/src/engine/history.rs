//! Tables as they were: `FOR SYSTEM_TIME AS OF`.
//!
//! Nothing is kept twice for it. A row's `_row` only grows, what is deleted is remembered by the entry that did it, and each
//! change of a table is noted with its time, its entry and the `_row` that came next. So the state as of a time is made out
//! of the present one: rows with a later `_row` are left out, and rows that were deleted later are there again.
//!
//! The store may be ahead of the snapshot: a flush may have moved what is looked for. Then not all that is deleted in the
//! snapshot is found, and it is tried again with a newer one.

use std::sync::Arc;

use roaring::RoaringTreemap;
use sightline_macros::boxed;

use super::{Engine, TenantSnapshot};
use crate::catalog::TableDef;
use crate::directory::disk_full;
use crate::erasure::locate_erased;
use crate::error::{Error, Result, SqlState};
use crate::ids::{Index, TenantId};
use crate::kv::damaged;
use crate::kv::hot::PastDeletes;
use crate::parts::Part;
use crate::snapshot::TableSnapshot;
use crate::table::Deletion;
use crate::table::read::rows_from;

/// How often it is tried while others change the table.
const TRIES: usize = 20;

impl Engine {
    /// The rows that a table had at a time, in microseconds since 1970, in the columns of `def`: with what was committed by
    /// then, all entries whole. A time to come is now.
    ///
    /// # Errors
    /// 72000 for a time before the table's history, or before its last TRUNCATE; 3D000; those of the store.
    #[boxed]
    pub async fn as_of(&self, tenant: TenantId, def: &Arc<TableDef>, at_us: i64) -> Result<Arc<TableSnapshot>> {
        for _ in 0..TRIES {
            let snapshot = self.snapshot(tenant)?;
            let Some(table) = snapshot.tables.get(&def.id) else { return Err(not_yet(def)) };
            if at_us >= table.touched_at {
                let same = Arc::ptr_eq(&table.def, def);
                return Ok(if same { table.clone() } else { Arc::new(table.seen_as(def)) });
            }
            if at_us < table.def.history.begins_us(self.clock.now_us()) {
                let hint = "A longer one begins with ALTER TABLE … SET (history = '7 days').";
                return Err(
                    too_old(format!("The history of table \"{}\" does not go back as far.", def.name)).hint(hint)
                );
            }
            if let Some(past) = self.past(&snapshot, table, at_us).await? {
                return Ok(Arc::new(past.seen_as(def)));
            }
        }
        let text = "could not read the table as it was due to concurrent changes";
        Err(Error::new(SqlState::SERIALIZATION_FAILURE, text))
    }

    /// None if the store is ahead of the snapshot.
    async fn past(
        &self,
        snapshot: &TenantSnapshot,
        table: &TableSnapshot,
        at_us: i64,
    ) -> Result<Option<TableSnapshot>> {
        let owned = (snapshot.group, snapshot.tenant, table.def.id);
        // Asked on the writer's thread: what the snapshot shows is written by then, unless the disk is full.
        let hot = self.log.call_async(|w| w.store.written().map(|_| w.store.hot.clone())).await?;
        let hot = hot.ok_or_else(disk_full)?;
        let read = move || {
            let Some(change) = hot.last_change(owned, at_us)? else { return Ok(None) };
            Ok::<_, Error>(Some((change, hot.deleted_as_of(owned, Index(change.index))?)))
        };
        let read = tokio::task::spawn_blocking(read).await;
        let found = read.map_err(|e| Error::internal("reading the history failed").source(e))??;
        let Some((change, deleted)) = found.filter(|(change, _)| change.index >= table.since.0) else {
            return Err(not_yet(&table.def));
        };
        if change.index > snapshot.index.0 {
            return Ok(None);
        }
        self.rewind(snapshot, table, Index(change.index), change.next_row, deleted).await
    }

    /// The table as of entry `index`, after which `next_row` came next, as far as its history still has the deleted rows. None
    /// if the store is ahead of the snapshot.
    pub(super) async fn rewind(
        &self,
        snapshot: &TenantSnapshot,
        table: &TableSnapshot,
        index: Index,
        next_row: u64,
        mut deleted: PastDeletes,
    ) -> Result<Option<TableSnapshot>> {
        if !table.rows.deleted_through(Index(u64::MAX)).is_subset(&deleted.hot.ever) {
            return Ok(None);
        }
        let erased = snapshot.list_erased(table.def.id)?;
        let rows = table.rows.as_of(next_row, &(&deleted.hot.then | &erased));
        let Some(parts) = self.past_parts(table, index, next_row, &mut deleted, &erased).await? else {
            return Ok(None);
        };
        Ok(Some(table.with_rows(parts, rows, next_row)))
    }

    async fn past_parts(
        &self,
        table: &TableSnapshot,
        index: Index,
        next_row: u64,
        deleted: &mut PastDeletes,
        erased: &RoaringTreemap,
    ) -> Result<Option<Vec<Arc<Part>>>> {
        let mut parts = Vec::with_capacity(table.parts.len());
        for part in table.parts.iter().filter(|p| p.meta.first <= index) {
            let gone = deleted.parts.remove(&part.meta.path).unwrap_or_default();
            let now = part.deletion.as_ref().map(Deletion::positions).unwrap_or_default();
            if !now.is_subset(&gone.ever) {
                return Ok(None);
            }
            let mut then = gone.then | locate_erased(&self.parts, part, erased).await?;
            if part.meta.last > index {
                then |= rows_from(&self.parts, &part.meta, next_row).await?;
            }
            let past = part.with_deleted(&then).ok_or_else(|| damaged("a set of deleted rows"))?;
            parts.push(Arc::new(past));
        }
        Ok(Some(parts))
    }
}

fn too_old(detail: String) -> Error {
    Error::new(SqlState::SNAPSHOT_TOO_OLD, "snapshot too old").detail(detail)
}

fn not_yet(def: &TableDef) -> Error {
    too_old(format!("Table \"{}\" was made, truncated or written anew after that time.", def.name))
}
