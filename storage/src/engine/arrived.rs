//! What came to a table and what left it since a state of it. A load that was held against all rows of that state has to be held
//! against the new ones only, and an incremental refresh looks at nothing else. Flushes and compactions are no changes.

use roaring::RoaringBitmap;
use sightline_macros::boxed;

use super::Engine;
use crate::directory::disk_full;
use crate::error::{Error, Result};
use crate::ids::Index;
use crate::kv::damaged;
use crate::kv::hot::PastDeletes;
use crate::parts::Part;
use crate::snapshot::{TableSnapshot, TenantSnapshot};
use crate::table::Deletion;
use crate::table::read::rows_from;

impl Engine {
    /// The table with those of its rows alone that came after a state of it: `since` is the last entry that the state shows,
    /// `first` the `_row` that came next.
    ///
    /// # Errors
    /// 58030 from the store; XX001 if a part is damaged.
    #[boxed]
    pub async fn arrived(&self, table: &TableSnapshot, since: Index, first: u64) -> Result<TableSnapshot> {
        let mut parts = Vec::new();
        for part in
            table.parts.narrow(|meta| meta.last > since).into_iter().filter(|p| p.meta.last > since && p.rows() > 0)
        {
            let mut gone = all_rows(part) - rows_from(&self.parts, &part.meta, first).await?;
            gone |= part.deletion.as_ref().map(Deletion::positions).unwrap_or_default();
            let left = part.with_deleted(&gone).ok_or_else(|| damaged("a set of deleted rows"))?;
            if left.rows() > 0 {
                parts.push(left.into());
            }
        }
        Ok(table.with_rows(parts, table.rows.starting_at(first), table.next_row))
    }

    /// The table with those rows alone that it had in such a state and that were deleted since, as far as its history still has them.
    /// Who needs all of them counts: rows that TRUNCATE or retention took are not among them. None if maintenance has moved rows since
    /// the snapshot.
    ///
    /// # Errors
    /// As for [`arrived`](Engine::arrived).
    #[boxed]
    pub async fn departed(
        &self,
        tenant: &TenantSnapshot,
        table: &TableSnapshot,
        since: Index,
        first: u64,
    ) -> Result<Option<TableSnapshot>> {
        self.read_deleted(tenant, table, since, Some(first)).await
    }

    /// As [`departed`](Engine::departed), and with the rows that were both inserted and deleted after entry `since`.
    ///
    /// # Errors
    /// As for [`arrived`](Engine::arrived).
    #[boxed]
    pub async fn read_all_deleted(
        &self,
        tenant: &TenantSnapshot,
        table: &TableSnapshot,
        since: Index,
    ) -> Result<Option<TableSnapshot>> {
        self.read_deleted(tenant, table, since, None).await
    }

    /// The rows deleted after entry `since`. With `end`, only those with a lower `_row`, which that entry already showed.
    async fn read_deleted(
        &self,
        tenant: &TenantSnapshot,
        table: &TableSnapshot,
        since: Index,
        end: Option<u64>,
    ) -> Result<Option<TableSnapshot>> {
        let mut deleted = self.read_deletes(tenant, table, since).await?;
        let mut parts = Vec::new();
        for part in table.parts.iter().filter(|p| (end.is_none() || p.meta.first <= since) && p.deleted_rows() > 0) {
            let known = deleted.parts.remove(&part.meta.path).unwrap_or_default();
            let now = part.deletion.as_ref().map(Deletion::positions).unwrap_or_default();
            if !now.is_subset(&known.ever) {
                return Ok(None);
            }
            let mut left = now - known.then;
            if let Some(end) = end.filter(|_| !left.is_empty() && part.meta.last > since) {
                left -= rows_from(&self.parts, &part.meta, end).await?;
            }
            if !left.is_empty() {
                let part = part.with_deleted(&(all_rows(part) - left));
                parts.push(part.ok_or_else(|| damaged("a set of deleted rows"))?.into());
            }
        }
        let now = table.rows.deleted_through(Index(u64::MAX));
        let end = end.unwrap_or(u64::MAX);
        let rows = now.is_subset(&deleted.hot.ever).then(|| table.rows.only(end, &(now - deleted.hot.then)));
        Ok(rows.map(|rows| table.with_rows(parts, rows, table.next_row)))
    }

    /// The table with all rows that it had in such a state. What is said of [`departed`](Engine::departed) holds here too, and
    /// erased rows are left out.
    ///
    /// # Errors
    /// As for [`arrived`](Engine::arrived).
    #[boxed]
    pub async fn read_earlier(
        &self,
        tenant: &TenantSnapshot,
        table: &TableSnapshot,
        since: Index,
        first: u64,
    ) -> Result<Option<TableSnapshot>> {
        let deleted = self.read_deletes(tenant, table, since).await?;
        self.rewind(tenant, table, since, first, deleted).await
    }

    async fn read_deletes(&self, tenant: &TenantSnapshot, table: &TableSnapshot, since: Index) -> Result<PastDeletes> {
        let owned = (tenant.group, tenant.tenant, table.def.id);
        // Asked on the writer's thread: what the snapshot shows is written by then.
        let hot =
            self.log.call_async(|w| w.store.written().map(|_| w.store.hot.clone())).await?.ok_or_else(disk_full)?;
        let read = tokio::task::spawn_blocking(move || hot.deleted_as_of(owned, since)).await;
        read.map_err(|e| Error::internal("reading the history failed").source(e))?
    }
}

fn all_rows(part: &Part) -> RoaringBitmap {
    let mut all = RoaringBitmap::new();
    all.insert_range(0..u32::try_from(part.meta.rows).unwrap_or(u32::MAX));
    all
}
