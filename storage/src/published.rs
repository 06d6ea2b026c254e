//! What the writer shows to everybody else: the newest snapshots, positions and counters.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::RwLock;
use sightline_parts::encryption::CatalogSource;
use tokio::sync::{Notify, watch};

use crate::ageing::journal::Journal;
use crate::apply::{EntryApplied, GroupState};
use crate::budget::{Budget, Holder};
use crate::catalog::MetaCatalog;
use crate::cluster::parts::PartSharing;
use crate::cluster::{Agreement, Homes, Identity};
use crate::encryption::find_generation;
use crate::error::{Error, Result, SqlState};
use crate::ids::{GroupId, Index, META_GROUP, TenantId};
use crate::metrics::{Counters, TenantMetrics};
use crate::snapshot::TenantSnapshot;
use crate::writer::intake::Intake;

/// The newest state. Readers hold a lock only to copy an `Arc`.
#[derive(Debug)]
pub(crate) struct Published {
    meta: RwLock<Arc<MetaCatalog>>,
    tenants: RwLock<Copies>,
    applied: Vec<watch::Sender<Index>>,
    pub(crate) counters: Counters,
    pub(crate) memory: Arc<Budget>,
    /// Set when nothing can be written until a restart.
    pub(crate) read_only: AtomicBool,
    /// Wakes the flush.
    pub(crate) flush_wanted: Notify,
    /// Wakes maintenance: there are new parts.
    pub(crate) ageing_wanted: Notify,
    pub(crate) journal: Journal,
    /// Wakes writes that wait for room in the hot tier.
    pub(crate) room: Notify,
    pub(crate) homes: Arc<Homes>,
    /// None on a node without peers.
    pub(crate) identity: Option<Identity>,
    /// Set when replication starts.
    pub(crate) agreement: OnceLock<Arc<dyn Agreement>>,
    pub(crate) sharing: PartSharing,
    pub(crate) intake: Intake,
}

/// The tenants of all groups. A node applies each group at its own pace, so it can have two copies of one that has moved.
#[derive(Debug, Default)]
struct Copies {
    visible: HashMap<TenantId, Arc<TenantSnapshot>>,
    in_transit: HashMap<(TenantId, GroupId), Arc<TenantSnapshot>>,
}

impl Copies {
    /// Returns the copy of the same group that it replaces.
    fn insert(&mut self, copy: Arc<TenantSnapshot>) -> Option<Arc<TenantSnapshot>> {
        let old = self.remove(copy.group, copy.tenant);
        if copy.transit.is_some() {
            self.in_transit.insert((copy.tenant, copy.group), copy);
        } else if self.visible.get(&copy.tenant).is_none_or(|other| other.index < copy.index) {
            // A tenant's index rises with each move.
            self.visible.insert(copy.tenant, copy);
        }
        old
    }

    fn remove(&mut self, group: GroupId, id: TenantId) -> Option<Arc<TenantSnapshot>> {
        match self.visible.entry(id) {
            Entry::Occupied(visible) if visible.get().group == group => Some(visible.remove()),
            Entry::Occupied(_) | Entry::Vacant(_) => self.in_transit.remove(&(id, group)),
        }
    }
}

impl Published {
    /// What a store that was just opened holds.
    pub(crate) fn new(groups: &[GroupState], memory: Arc<Budget>, identity: Option<Identity>) -> Published {
        let mut tenants = Copies::default();
        groups.iter().flat_map(|group| group.tenants.values()).for_each(|copy| drop(tenants.insert(copy.clone())));
        let published = Published {
            meta: RwLock::new(groups[META_GROUP.0 as usize].meta.clone()),
            tenants: RwLock::new(tenants),
            applied: groups.iter().map(|g| watch::Sender::new(g.applied)).collect(),
            counters: Counters::default(),
            memory,
            read_only: AtomicBool::new(false),
            flush_wanted: Notify::new(),
            ageing_wanted: Notify::new(),
            journal: Journal::default(),
            room: Notify::new(),
            homes: Arc::new(Homes::new(identity.is_some())),
            identity,
            agreement: OnceLock::new(),
            sharing: PartSharing::default(),
            intake: Intake::default(),
        };
        groups.iter().for_each(|group| published.count_group(group, 1));
        published
    }

    pub(crate) fn meta(&self) -> Arc<MetaCatalog> {
        self.meta.read().clone()
    }

    pub(crate) fn tenant(&self, id: TenantId) -> Option<Arc<TenantSnapshot>> {
        self.tenants.read().visible.get(&id).cloned()
    }

    pub(crate) fn tenants(&self) -> Vec<Arc<TenantSnapshot>> {
        self.tenants.read().visible.values().cloned().collect()
    }

    /// The tenant's copy in one group, in transit or not.
    pub(crate) fn find_copy(&self, group: GroupId, id: TenantId) -> Option<Arc<TenantSnapshot>> {
        let tenants = self.tenants.read();
        tenants.in_transit.get(&(id, group)).or(tenants.visible.get(&id)).filter(|copy| copy.group == group).cloned()
    }

    /// The group and tenant of each copy in transit, and the id of its move.
    pub(crate) fn list_transits(&self) -> Vec<(GroupId, TenantId, u32)> {
        let tenants = self.tenants.read();
        tenants.in_transit.values().filter_map(|copy| Some((copy.group, copy.tenant, copy.transit?))).collect()
    }

    pub(crate) fn is_in_transit(&self, id: TenantId) -> bool {
        self.tenants.read().in_transit.keys().any(|(tenant, _)| *tenant == id)
    }

    /// Where the tenant lives: a tenant that was dropped is there until it is purged.
    pub(crate) fn group(&self, id: TenantId) -> Result<GroupId> {
        if let Some(tenant) = self.tenant(id) {
            return Ok(tenant.group);
        }
        self.meta().tenant(id).map(|t| t.group).ok_or_else(|| no_tenant(id))
    }

    pub(crate) fn applied(&self, group: GroupId) -> Result<&watch::Sender<Index>> {
        self.applied.get(group.0 as usize).ok_or_else(|| Error::internal(format!("there is no group {group}")))
    }

    /// Shows what an entry changed.
    pub(crate) fn publish(&self, state: &GroupState, applied: &EntryApplied) {
        if applied.meta_changed {
            *self.meta.write() = state.meta.clone();
        }
        if !applied.changed.is_empty() || !applied.purged.is_empty() {
            let changed = applied.changed.iter().filter_map(|id| state.tenants.get(id));
            // Old snapshots are dropped after the lock: the last holder of many chunks may take its time.
            let mut old = Vec::new();
            let mut tenants = self.tenants.write();
            old.extend(changed.clone().filter_map(|copy| tenants.insert(copy.clone())));
            old.extend(applied.purged.iter().filter_map(|id| tenants.remove(state.group, *id)));
            // Under the lock, so that no work sees a resumed tenant in the stay that ends here.
            for copy in old.iter().chain(changed).filter(|copy| copy.transit.is_some()) {
                self.homes.close_stay(copy.group, copy.tenant);
            }
            drop(tenants);
            applied.purged.iter().for_each(|id| self.homes.forget_stay(state.group, *id));
        }
        self.count(state.group, applied.hot_bytes, applied.hot_rows, applied.key_bytes);
        self.counters.commands.fetch_add(applied.results.len() as u64, Ordering::Relaxed);
        self.applied[state.group.0 as usize].send_replace(state.applied);
    }

    /// Shows a group that a snapshot has replaced.
    pub(crate) fn replace_group(&self, old: &GroupState, new: &GroupState) {
        if new.group == META_GROUP {
            *self.meta.write() = new.meta.clone();
        }
        let mut tenants = self.tenants.write();
        old.tenants.keys().for_each(|id| drop(tenants.remove(old.group, *id)));
        new.tenants.values().for_each(|copy| drop(tenants.insert(copy.clone())));
        drop(tenants);
        self.count_group(old, -1);
        self.count_group(new, 1);
        self.applied[new.group.0 as usize].send_replace(new.applied);
    }

    /// On a compute node: shows a member's meta catalog.
    pub(crate) fn replace_meta(&self, meta: MetaCatalog) {
        let mut tenants = self.tenants.write();
        for def in meta.tenants.values() {
            if let Some(moved) = tenants.visible.get_mut(&def.id).filter(|copy| copy.group != def.group) {
                Arc::make_mut(moved).group = def.group;
            }
        }
        drop(tenants);
        *self.meta.write() = Arc::new(meta);
        self.applied[META_GROUP.0 as usize].send_modify(|applied| applied.0 += 1);
    }

    /// On a compute node: shows a tenant that has no rows.
    pub(crate) fn insert_tenant(&self, snapshot: Arc<TenantSnapshot>) {
        self.tenants.write().visible.insert(snapshot.tenant, snapshot);
    }

    /// On a compute node: forgets such a tenant.
    pub(crate) fn remove_tenant(&self, id: TenantId) {
        self.tenants.write().visible.remove(&id);
    }

    /// Adds a whole group to the counts of memory, or with `sign` -1 subtracts it.
    fn count_group(&self, group: &GroupState, sign: i64) {
        let tables = || group.tenants.values().flat_map(|tenant| tenant.tables.values());
        let (bytes, rows) = (tables().map(|t| t.hot_bytes()).sum(), tables().map(|t| t.hot_rows()).sum());
        let signed = |count: u64| sign * count.cast_signed();
        self.count(group.group, signed(bytes), signed(rows), signed(group.keys.bytes()));
    }

    fn count(&self, group: GroupId, hot_bytes: i64, hot_rows: i64, key_bytes: i64) {
        self.counters.group_hot_bytes[group.0 as usize].fetch_add(hot_bytes, Ordering::Relaxed);
        self.counters.hot_bytes.fetch_add(hot_bytes, Ordering::Relaxed);
        self.counters.hot_rows.fetch_add(hot_rows, Ordering::Relaxed);
        for (holder, grown) in [(Holder::HotRows, hot_bytes), (Holder::Keys, key_bytes)] {
            if grown < 0 {
                self.memory.give(holder, grown.unsigned_abs());
            } else {
                self.memory.take(holder, grown.unsigned_abs());
            }
        }
        if hot_bytes < 0 {
            self.room.notify_waiters();
        }
    }

    pub(crate) fn tenant_metrics(&self) -> Vec<TenantMetrics> {
        let meta = self.meta();
        let mut metrics =
            self.tenants().iter().map(|t| tenant_metrics(t, find_generation(&meta, t.tenant))).collect::<Vec<_>>();
        metrics.sort_by_key(|m| m.tenant);
        metrics
    }
}

impl CatalogSource for Published {
    fn read_meta(&self) -> Arc<MetaCatalog> {
        self.meta()
    }
}

pub(crate) fn no_tenant(id: TenantId) -> Error {
    Error::new(SqlState::INVALID_CATALOG_NAME, format!("database with OID {id} does not exist"))
}

fn tenant_metrics(tenant: &TenantSnapshot, generation: u64) -> TenantMetrics {
    let mut metrics = TenantMetrics { tenant: tenant.tenant, ..TenantMetrics::default() };
    for table in tenant.tables.values() {
        metrics.hot_rows += table.hot_rows();
        metrics.hot_bytes += table.hot_bytes();
        metrics.parts += table.parts.len() as u64;
        metrics.cold_bytes += table.cold_bytes();
        metrics.parts_without_current_key +=
            table.parts.iter().filter(|part| part.meta.needs_key(generation)).count() as u64;
    }
    metrics
}
