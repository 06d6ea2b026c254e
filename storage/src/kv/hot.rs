//! The hot store: catalog, recent rows, manifests and state, written once an entry and never synced by itself.

mod cipher;
mod history;
pub(crate) mod snapshot;
pub(crate) mod view;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use roaring::{RoaringBitmap, RoaringTreemap};
use rocksdb::{
    Cache, ColumnFamily, ColumnFamilyDescriptor, DB, Direction, FlushOptions, IteratorMode, ReadOptions, WriteBatch,
    WriteOptions,
};
use sightline_parts::sets;

use super::{Effect, Family, damaged, family_options, key, memtable_bytes, open_error, options, purge_prefix};
use crate::budget::Sizes;
use crate::encryption::Encryption;
use crate::error::Result;
use crate::ids::{GroupId, Index, META_GROUP, TableId, TenantId};
use crate::table::delete::decode_positions;

pub(crate) use history::PastDeletes;

/// Keys deleted by one write.
const PRUNED_AT_ONCE: usize = 10_000;

/// The hot store of one data directory.
#[derive(Debug)]
pub(crate) struct HotStore {
    db: DB,
    pub(crate) encryption: Option<Arc<Encryption>>,
}

impl HotStore {
    /// Opens it, or makes it if `create`.
    ///
    /// # Errors
    /// XX001 if it is damaged or missing, 53100 if the disk is full.
    pub(crate) fn open(
        dir: &Path,
        create: bool,
        sizes: &Sizes,
        encryption: Option<Arc<Encryption>>,
    ) -> Result<HotStore> {
        let memtables = sizes.hot_memtables as usize;
        // RocksDB's manifest quotes keys of past files, such as the paths of parts. So that `purge` can remove them, each
        // change starts a new one.
        let renewal = "max_manifest_file_size=0;max_manifest_space_amp_pct=0;manifest_preallocation_size=0";
        let mut options = options(memtables, create).get_options_from_string(renewal)?;
        // All families flush together, so that what a crash leaves is the state after one entry.
        options.set_atomic_flush(true);
        // A directory may be older than a family.
        options.create_missing_column_families(true);
        let cache = Cache::new_lru_cache(sizes.hot_cache as usize);
        let family = |f: Family| ColumnFamilyDescriptor::new(f.name(), family_options(memtables / 2, &cache));
        let db = DB::open_cf_descriptors(&options, dir, Family::ALL.map(family));
        Ok(HotStore { db: db.map_err(|e| open_error("hot store", e))?, encryption })
    }

    /// Writes all of it or nothing. Durable only after [`flush`](HotStore::flush).
    pub(crate) fn write(&self, effects: &[Effect]) -> Result<()> {
        let mut batch = WriteBatch::default();
        for effect in effects {
            match effect {
                Effect::Put(f, key, value) => {
                    let [key, value] = self.encode_pair(*f, key, value);
                    batch.put_cf(self.family(*f), key, value);
                }
                Effect::Delete(f, key) => batch.delete_cf(self.family(*f), self.encode_key(*f, key)),
                Effect::DeleteRange(f, from, to) => {
                    batch.delete_range_cf(self.family(*f), self.encode_key(*f, from), self.encode_key(*f, to))
                }
            }
        }
        let mut options = WriteOptions::default();
        options.disable_wal(true);
        Ok(self.db.write_opt(batch, &options)?)
    }

    /// Makes everything written before durable.
    pub(crate) fn flush(&self) -> Result<()> {
        let families = Family::ALL.map(|f| self.family(f));
        let mut options = FlushOptions::default();
        options.set_wait(true);
        Ok(self.db.flush_cfs_opt(&families, &options)?)
    }

    /// Removes the old values of the keys with a prefix from all files, unless a [view](HotStore::has_views) shows them.
    pub(crate) fn purge(&self, prefix: &[u8]) -> Result<()> {
        self.flush()?;
        Family::ALL.iter().try_for_each(|family| purge_prefix(&self.db, self.family(*family), prefix))?;
        // A manifest starts with the files from before its change, so it takes one more.
        purge_prefix(&self.db, self.family(Family::State), &key::group_state(META_GROUP))
    }

    pub(crate) fn has_views(&self) -> bool {
        self.db.property_int_value(rocksdb::properties::NUM_SNAPSHOTS).ok().flatten() != Some(0)
    }

    /// Bytes in memory that have still to be written to disk.
    pub(crate) fn pending_bytes(&self) -> u64 {
        Family::ALL.iter().map(|f| memtable_bytes(&self.db, self.family(*f))).sum()
    }

    /// Calls `f` with each key and value of the family, or of one group in it, in order, until it fails.
    pub(crate) fn scan(
        &self,
        family: Family,
        group: Option<GroupId>,
        mut f: impl FnMut(&[u8], &[u8]) -> Result<()>,
    ) -> Result<()> {
        for item in self.db.iterator_cf_opt(self.family(family), scan_options(group), IteratorMode::Start) {
            let (key, value) = self.decode_pair(family, item?)?;
            f(&key, &value)?;
        }
        Ok(())
    }

    /// Calls `visit` with each key between `after` and `end` and its value, in stored order, until it returns false.
    pub(crate) fn scan_after(
        &self,
        family: Family,
        after: &[u8],
        end: Vec<u8>,
        visit: impl FnMut(&[u8], &[u8]) -> Result<bool>,
    ) -> Result<()> {
        let from = [&self.encode_key(family, after)[..], &[0]].concat();
        self.open_view().scan(family, (from, end), visit).map(drop)
    }

    /// The hot rows of a table that were deleted, by the entry that did it; some may be in parts since.
    pub(crate) fn deleted_hot(
        &self,
        group: GroupId,
        tenant: TenantId,
        table: TableId,
    ) -> Result<Vec<(Index, RoaringTreemap)>> {
        let mut prefix = key::table(group, tenant, table);
        prefix.push(key::DELETED_HOT);
        let mut options = ReadOptions::default();
        options.set_iterate_upper_bound(key::end_of(&prefix));
        let from = IteratorMode::From(&prefix, Direction::Forward);
        let mut found: BTreeMap<Index, RoaringTreemap> = BTreeMap::new();
        for item in self.db.iterator_cf_opt(self.family(Family::Deleted), options, from) {
            let (k, v) = self.decode_pair(Family::Deleted, item?)?;
            let bad = || damaged("a key of deleted rows");
            let (block, rest) = key::split_u64(&k[prefix.len()..]).ok_or_else(bad)?;
            let (index, _) = key::split_u64(rest).ok_or_else(bad)?;
            let rows = decode_positions(&v)?;
            let rows = rows.iter().map(|p| (block << key::BLOCK_BITS) | u64::from(p));
            found.entry(Index(index)).or_default().extend(rows);
        }
        Ok(found.into_iter().collect())
    }

    /// The rows of a part that were deleted, by the entry that did it.
    pub(crate) fn deleted_part(
        &self,
        group: GroupId,
        tenant: TenantId,
        table: TableId,
        path: &str,
    ) -> Result<Vec<(Index, RoaringBitmap)>> {
        let prefix = key::deleted_part(group, tenant, table, path);
        let (stored, mut options) = (self.encode_key(Family::Deleted, &prefix), ReadOptions::default());
        options.set_iterate_upper_bound(key::end_of(&stored));
        let from = IteratorMode::From(&stored, Direction::Forward);
        let mut found = Vec::new();
        for item in self.db.iterator_cf_opt(self.family(Family::Deleted), options, from) {
            let (k, v) = self.decode_pair(Family::Deleted, item?)?;
            let (index, _) = key::split_u64(&k[prefix.len()..]).ok_or_else(|| damaged("a key of deleted rows"))?;
            found.extend(sets::read(Index(index), &v)?);
        }
        Ok(found)
    }

    fn family(&self, family: Family) -> &ColumnFamily {
        self.db.cf_handle(family.name()).expect("all families were opened")
    }
}

fn scan_options(group: Option<GroupId>) -> ReadOptions {
    let mut options = ReadOptions::default();
    options.fill_cache(false);
    if let Some((from, to)) = group.map(key::group_range) {
        options.set_iterate_range(from..to);
    }
    options
}
