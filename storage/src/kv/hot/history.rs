//! What the hot store knows of the past of a table: when it changed, and which rows each entry deleted.

use std::collections::HashMap;
use std::ops::BitOrAssign;

use roaring::{RoaringBitmap, RoaringTreemap};
use rocksdb::{Direction, IteratorMode, ReadOptions};
use sightline_parts::sets;

use super::{HotStore, PRUNED_AT_ONCE};
use crate::error::Result;
use crate::format::decode;
use crate::format::state::ChangeMessage;
use crate::ids::{GroupId, Index, TableId, TenantId};
use crate::kv::{Effect, Family, damaged, key};
use crate::table::delete::decode_positions;

/// Where a table's keys are.
pub(crate) type Owned = (GroupId, TenantId, TableId);

/// Changes that are older than [`HotStore::thin_history`] is told are known to the second.
const SECOND_US: i64 = 1_000_000;

/// Deleted rows of the hot tier, or of one part.
#[derive(Debug, Default)]
pub(crate) struct Gone<T> {
    /// Those that were deleted up to an entry.
    pub(crate) then: T,
    /// Those that any entry deleted.
    pub(crate) ever: T,
}

impl<T: for<'a> BitOrAssign<&'a T>> Gone<T> {
    fn add(&mut self, rows: &T, then: bool) {
        self.ever |= rows;
        if then {
            self.then |= rows;
        }
    }
}

/// Deleted rows of a table as of an entry.
#[derive(Debug, Default)]
pub(crate) struct PastDeletes {
    /// By `_row`; some may be in parts since.
    pub(crate) hot: Gone<RoaringTreemap>,
    /// Positions, by the path of the part.
    pub(crate) parts: HashMap<String, Gone<RoaringBitmap>>,
}

impl HotStore {
    /// The last change of the table up to a time, in microseconds since 1970.
    pub(crate) fn last_change(&self, (group, tenant, table): Owned, at: i64) -> Result<Option<ChangeMessage>> {
        let mut options = ReadOptions::default();
        options.set_iterate_lower_bound(key::table(group, tenant, table));
        let last = key::change(group, tenant, table, at);
        let mode = IteratorMode::From(&last, Direction::Reverse);
        let found = self.db.iterator_cf_opt(self.family(Family::History), options, mode).next().transpose()?;
        found.map(|pair| decode(&self.decode_pair(Family::History, pair)?.1, "a change of a table")).transpose()
    }

    /// Which rows of the table were deleted after entry `index`.
    pub(crate) fn deleted_as_of(&self, (group, tenant, table): Owned, index: Index) -> Result<PastDeletes> {
        let prefix = key::table(group, tenant, table);
        let mut options = ReadOptions::default();
        options.set_iterate_upper_bound(key::end_of(&prefix));
        let mode = IteratorMode::From(&prefix, Direction::Forward);
        let mut found = PastDeletes::default();
        for item in self.db.iterator_cf_opt(self.family(Family::Deleted), options, mode) {
            let (k, v) = self.decode_pair(Family::Deleted, item?)?;
            let bad = || damaged("a key of deleted rows");
            let (kind, rest) = k[prefix.len()..].split_first().ok_or_else(bad)?;
            let (place, at) = rest.split_last_chunk::<8>().ok_or_else(bad)?;
            let at = Index(u64::from_be_bytes(*at));
            if *kind == key::DELETED_HOT {
                let (block, _) = key::split_u64(place).ok_or_else(bad)?;
                let rows = decode_positions(&v)?;
                let rows = rows.iter().map(|p| (block << key::BLOCK_BITS) | u64::from(p));
                found.hot.add(&rows.collect(), at <= index);
            } else {
                let path = place.strip_suffix(&[0]).and_then(|p| std::str::from_utf8(p).ok()).ok_or_else(bad)?;
                let gone = found.parts.entry(path.to_string()).or_default();
                sets::read(at, &v)?.iter().for_each(|(at, positions)| gone.add(positions, *at <= index));
            }
        }
        Ok(found)
    }

    /// Forgets changes of a table: those that none needs who asks for `oldest` or later, and of each second before `exact`
    /// all but the last. Nothing that apply reads, so it need not be a command.
    pub(crate) fn thin_history(&self, (group, tenant, table): Owned, oldest: i64, exact: i64) -> Result<()> {
        let mut options = ReadOptions::default();
        options.fill_cache(false);
        options.set_iterate_upper_bound(key::change(group, tenant, table, exact));
        let first = key::table(group, tenant, table);
        let mode = IteratorMode::From(&first, Direction::Forward);
        let mut old = Vec::new();
        let mut last: Option<(Box<[u8]>, i64)> = None;
        for item in self.db.iterator_cf_opt(self.family(Family::History), options, mode) {
            let (k, _) = item?;
            let at = key::changed_at(&k).ok_or_else(|| damaged("a key of a table's history"))?;
            let second = at.div_euclid(SECOND_US);
            if let Some((before, _)) = last.take().filter(|(_, t)| at <= oldest || t.div_euclid(SECOND_US) == second) {
                old.push(Effect::Delete(Family::History, before.into_vec()));
            }
            last = Some((k, at));
            if old.len() >= PRUNED_AT_ONCE {
                self.write(&std::mem::take(&mut old))?;
            }
        }
        self.write(&old)
    }
}
