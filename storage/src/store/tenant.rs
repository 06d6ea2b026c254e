//! Loads one tenant, or a meta catalog, from keys and values that are in no hot store.

use super::{LoadedTenant, Loader, load_meta};
use crate::catalog::MetaCatalog;
use crate::error::Result;
use crate::format::backup::PairMessage;
use crate::ids::{GroupId, Index, TenantId};
use crate::kv::key::{self, Kind};
use crate::kv::{Effect, Family, damaged};
use crate::parts::Deleter;
use crate::snapshot::TenantSnapshot;

/// Takes the catalog first, then state, manifest, hot rows and deletions.
pub(crate) struct TenantLoader {
    loader: Loader,
    group: GroupId,
    tenant: TenantId,
    has_tables: bool,
    takes_history: bool,
}

impl TenantLoader {
    /// For a backup. It never deletes the files of parts.
    pub(crate) fn new(group: GroupId, tenant: TenantId) -> TenantLoader {
        TenantLoader { loader: Loader::new(None), group, tenant, has_tables: false, takes_history: false }
    }

    /// For a tenant that comes from another group, with its history. The deleter looks after the files of its parts.
    pub(crate) fn for_move(group: GroupId, tenant: TenantId, deleter: Option<Deleter>) -> TenantLoader {
        TenantLoader { loader: Loader::new(deleter), takes_history: true, ..TenantLoader::new(group, tenant) }
    }

    /// Loads a pair, and returns the effect that would store it.
    pub(crate) fn add(&mut self, pair: PairMessage) -> Result<Effect> {
        let family = pair.find_family()?;
        let key = [key::tenant(self.group, self.tenant), pair.key].concat();
        if family != Family::Catalog {
            self.make_tables();
        }
        match family {
            Family::Catalog if !self.has_tables => self.loader.definition(&key, &pair.value)?,
            Family::State => self.loader.state(&key, &pair.value)?,
            Family::Manifest => self.loader.part(&key, &pair.value)?,
            Family::Hot => self.loader.rows(&key, &pair.value)?,
            Family::Deleted => self.loader.deleted(&key, &pair.value)?,
            Family::History if self.takes_history => {}
            Family::Catalog | Family::History => return Err(damaged("a backup")),
        }
        Ok(Effect::Put(family, key, pair.value))
    }

    pub(crate) fn count_hot_bytes(&self) -> u64 {
        self.loader.tenants.values().flat_map(|tenant| tenant.tables.values()).map(|table| table.hot_bytes()).sum()
    }

    pub(crate) fn finish(mut self, index: Index) -> Result<TenantSnapshot> {
        self.make_tables();
        let loaded = self.loader.tenants.remove(&(self.group, self.tenant)).ok_or_else(|| damaged("a backup"))?;
        Ok(LoadedTenant { archive: None, ..loaded }.into_snapshot(self.group, self.tenant, index, None))
    }

    fn make_tables(&mut self) {
        if !std::mem::replace(&mut self.has_tables, true) {
            self.loader.tenants.values_mut().for_each(LoadedTenant::make_tables);
        }
    }
}

pub(crate) fn load_meta_pairs(pairs: &[PairMessage]) -> Result<MetaCatalog> {
    let mut meta = MetaCatalog::default();
    for pair in pairs {
        let kind = pair.key.first().copied().and_then(Kind::of).ok_or_else(|| damaged("a backup"))?;
        load_meta(&mut meta, kind, &pair.value)?;
    }
    Ok(meta)
}
