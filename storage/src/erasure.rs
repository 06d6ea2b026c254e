//! Erased rows: deleted rows that no past state shows, and that leave every file without waiting for the table's history.
//!
//! Until they are purged, records of their table list their `_row` numbers, which flushes, compactions and restores preserve.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt;
use roaring::{RoaringBitmap, RoaringTreemap};
use sightline_macros::boxed;
use sightline_parts::cluster::files::remove_empty_partitions;
use sightline_parts::cluster::name::is_part_path;
use sightline_parts::integrity::{extract_file_name, quarantine};

use crate::catalog::{ColumnDef, TableDef};
use crate::cluster::run_blocking;
use crate::command::Op;
use crate::engine::Engine;
use crate::error::Result;
use crate::ids::{GroupId, Index, ObjectId, TableId, TenantId};
use crate::kv::{damaged, key};
use crate::log::Log;
use crate::moves::{Move, in_transit, list_visited_groups};
use crate::objects::place::FOLDER;
use crate::parts::Part;
use crate::records::{RecordKey, RecordKind};
use crate::snapshot::{TableSnapshot, TenantSnapshot};
use crate::table::read::row_numbers;
use crate::table::store::object_path;
use crate::table::{Deletes, Deletion, PartStore};

/// A log is cut only as far as its members have reported it, which they do twice a second.
const REPORT_DELAY: Duration = Duration::from_millis(1500);

impl TenantSnapshot {
    /// The `_row` numbers of a table's erased rows that may still be stored.
    pub(crate) fn list_erased(&self, table: TableId) -> Result<RoaringTreemap> {
        self.records.of(RecordKind::Purge, ObjectId(table.0)).try_fold(RoaringTreemap::new(), |all, (_, record)| {
            Ok(all
                | RoaringTreemap::deserialize_from(&record.value[..]).map_err(|_| damaged("a set of erased rows"))?)
        })
    }
}

/// The positions of a part's erased rows.
pub(crate) async fn locate_erased(store: &PartStore, part: &Part, erased: &RoaringTreemap) -> Result<RoaringBitmap> {
    let Some(deletion) = part.deletion.as_ref().filter(|_| !erased.is_empty()) else { return Ok(RoaringBitmap::new()) };
    let (numbers, positions) = (row_numbers(store, &part.meta).await?, deletion.positions());
    Ok(positions.iter().filter(|at| numbers.get(*at as usize).is_some_and(|row| erased.contains(*row))).collect())
}

impl TableSnapshot {
    /// The table with all stored versions of its rows, or with these alone, deleted or not. It has no keys and no NOT NULL, since
    /// old versions need not satisfy them.
    #[must_use]
    pub fn select_versions(&self, wanted: Option<&Deletes>) -> TableSnapshot {
        let select_part = |part: &Arc<Part>| match wanted {
            Some(wanted) => Some(part.with_only(&Vec::from_iter(wanted.parts.get(&part.meta.path)?))),
            None => part.with_deleted(&RoaringBitmap::new()),
        };
        let parts = self.parts.iter().filter_map(select_part).map(Arc::new).collect();
        let mut rows = self.rows.as_of(self.next_row, &RoaringTreemap::new());
        if let Some(wanted) = wanted {
            rows = self.rows.as_of(self.next_row, &(RoaringTreemap::from_iter(rows.live_numbers()) - &wanted.hot));
        }
        let columns = self.def.columns.iter().map(|column| ColumnDef { not_null: false, ..column.clone() }).collect();
        let def = TableDef { columns, indexes: Vec::new(), ..TableDef::clone(&self.def) };
        self.with_rows(parts, rows, self.next_row).seen_as(&Arc::new(def))
    }

    /// All stored rows that are deleted.
    pub fn list_deleted(&self) -> Deletes {
        let list = |part: &Arc<Part>| Some((part.meta.path.clone(), part.deletion.as_ref().map(Deletion::positions)?));
        let (hot, parts) = (self.rows.deleted_through(Index(u64::MAX)), self.parts.iter().filter_map(list).collect());
        Deletes { hot, parts, ..Deletes::default() }
    }
}

impl Engine {
    /// Returns how many of these rows are not erased yet, and the operation that erases them; none if all are. Each must be
    /// deleted already, or by the same command.
    ///
    /// # Errors
    /// 58030 from the store; XX001 if a part is damaged.
    #[boxed]
    pub async fn plan_erasure(
        &self,
        tenant: &TenantSnapshot,
        table: &TableSnapshot,
        rows: &Deletes,
    ) -> Result<Option<(u64, Op)>> {
        let mut erased = rows.hot.clone();
        for part in table.parts.iter() {
            let Some(positions) = rows.parts.get(&part.meta.path) else { continue };
            let numbers = row_numbers(&self.parts, &part.meta).await?;
            erased.extend(positions.iter().filter_map(|at| numbers.get(at as usize)));
        }
        erased -= tenant.list_erased(table.def.id)?;
        let mut value = Vec::new();
        erased.serialize_into(&mut value)?;
        let name = uuid::Uuid::new_v4().simple().to_string();
        let key = RecordKey { kind: RecordKind::Purge, object: ObjectId(table.def.id.0), name };
        Ok((!erased.is_empty()).then(|| (erased.len(), Op::PutRecord(tenant.records.change(key, Some(value.into()))))))
    }

    /// The rows of a table that are erased and still stored.
    ///
    /// # Errors
    /// 58030 from the store; XX001 if a part is damaged.
    #[boxed]
    pub async fn list_erased_rows(&self, tenant: &TenantSnapshot, table: &TableSnapshot) -> Result<Deletes> {
        let erased = tenant.list_erased(table.def.id)?;
        let mut rows = Deletes { hot: table.rows.deleted_through(Index(u64::MAX)) & &erased, ..Deletes::default() };
        for part in table.parts.iter() {
            let positions = locate_erased(&self.parts, part, &erased).await?;
            rows.parts.extend((!positions.is_empty()).then(|| (part.meta.path.clone(), positions)));
        }
        Ok(rows)
    }

    /// The paths of a tenant's part files that its manifest does not list. For a bucket, only the tenant's home has any.
    ///
    /// # Errors
    /// 58030 from the store; 57P03 during a move, which may still copy a replaced part.
    #[boxed]
    pub async fn list_obsolete_parts(&self, tenant: TenantId) -> Result<Vec<String>> {
        if Move::find(&self.meta(), tenant).is_some() {
            return Err(in_transit());
        }
        if self.parts.bucket.is_some() && self.homes().tenure(self.group(tenant)?).is_none() {
            return Ok(Vec::new());
        }
        let files = self.parts.objects.list(Some(&object_path(&format!("{FOLDER}/{tenant}"))));
        let mut paths: Vec<String> = files.map_ok(|file| file.location.to_string()).try_collect().await?;
        let snapshot = self.published.tenant(tenant);
        paths.retain(|path| is_part_path(path) && snapshot.as_ref().is_none_or(|s| s.find_part(path).is_none()));
        Ok(paths)
    }

    /// Removes from this node's log, hot store, cache and damaged copies what a tenant had dropped by this entry of its group,
    /// and all that it has left in other groups.
    /// Returns false if a peer still needs the log, or a backup or raft snapshot is reading the hot store.
    ///
    /// # Errors
    /// 58030 or 53100 from the disk.
    #[boxed]
    pub async fn purge_stores(&self, tenant: TenantId, through: Index) -> Result<bool> {
        let (own, mut ends) = (self.group(tenant)?, BTreeMap::new());
        let is_shifted = self.log.call_async(move |w| w.store.group(own).index_offset > 0).await?;
        let visited = list_visited_groups(&self.meta(), tenant);
        // After a move, `through` says nothing about any log. Each is cut to its present end instead.
        for group in visited.into_iter().filter(|group| *group != own).chain(is_shifted.then_some(own)) {
            let end = if self.holds_group(group) { self.log.read_barrier(group).await? } else { Index(0) };
            if group != own && self.published.find_copy(group, tenant).is_some() {
                return Ok(false);
            }
            ends.insert(group, end);
        }
        if !ends.is_empty() {
            tokio::time::sleep(REPORT_DELAY).await;
        }
        ends.entry(own).or_insert(through);
        self.checkpoint().await?;
        for (group, end) in ends {
            if !self.purge_group(group, tenant, end).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// `through` is an index of the log.
    async fn purge_group(&self, group: GroupId, tenant: TenantId, through: Index) -> Result<bool> {
        let is_held = self.holds_group(group);
        let stores = self.log.call_async(move |w| {
            let is_cut = !is_held || w.store.raft.extent(group).truncated >= through;
            let is_ready = is_cut && w.store.written().is_some() && !w.store.hot.has_views();
            is_ready.then(|| (w.store.hot.clone(), w.store.raft.prepare_purge(group)))
        });
        let Some((hot, purge_log)) = stores.await? else { return Ok(false) };
        self.published.tenant(tenant).inspect(|snapshot| self.published.journal.retain_partitions(snapshot));
        let (tenants, cache) = (self.published.tenants(), self.parts.cache.clone());
        let (data_dir, root) = (self.temporary().with_file_name(""), self.parts.local_root.clone());
        run_blocking(move || {
            let parts = tenants.iter().flat_map(|tenant| tenant.tables.values()).flat_map(|table| table.parts.iter());
            let listed = parts.map(|part| extract_file_name(&part.meta.path).to_owned()).collect::<HashSet<_>>();
            drop(tenants);
            quarantine::retain_copies(&data_dir, &listed)?;
            root.map_or(Ok(()), |root| remove_empty_partitions(&root, tenant))?;
            cache.inspect(|cache| cache.retain_parts(&listed));
            hot.purge(&key::tenant(group, tenant))?;
            purge_log().map(|()| true)
        })
        .await
    }
}
