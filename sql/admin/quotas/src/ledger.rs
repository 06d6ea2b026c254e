//! What a node knows of one tenant: its counters, its query slots, and usage that is not saved yet.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sightline_storage::cluster::{Phase, Tenure};
use sightline_storage::engine::Engine;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::ids::{GroupId, TenantId};
use tokio::sync::Semaphore;

use crate::book::{find_book_version, load_record, name_windows};
use crate::client::Client;
use crate::counters::{Counters, list_pages};
use crate::definition::{Totals, add_totals};
use crate::rules::{BudgetKey, LimitRule};

/// Whose usage it is, and of when. Keys sort by time, and so do the lines of a statement.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct UsageKey {
    pub(crate) hour_us: i64,
    /// When the price list began that was in force.
    pub(crate) priced_us: i64,
    pub(crate) role: String,
    #[serde(default)]
    pub(crate) client: Option<Client>,
}

pub(crate) type Entries = Vec<(UsageKey, Totals)>;

#[derive(Debug)]
pub(crate) struct Ledger {
    pub(crate) engine: Arc<Engine>,
    pub(crate) tenant: TenantId,
    /// With the tenant's stay for which they were loaded.
    counters: Mutex<Option<(Tenure, Counters)>>,
    slots: Mutex<BTreeMap<(BudgetKey, u64), Arc<Semaphore>>>,
    usage: Mutex<Usage>,
    /// Bytes when last measured, plus what has been written since; the maximum if unknown.
    pub(crate) storage_estimate: AtomicU64,
    /// The next round saves it, even without new usage.
    pub(crate) is_due: AtomicBool,
    pub(crate) saving: tokio::sync::Mutex<()>,
    pub(crate) refusals: AtomicU64,
}

#[derive(Debug, Default)]
struct Usage {
    unsaved: BTreeMap<UsageKey, Totals>,
    /// The entries of the last save, and the version of the book that lacks them.
    last_save: Option<(u64, Entries)>,
    /// On this node, since its start.
    totals: Totals,
}

impl Ledger {
    pub(crate) fn new(engine: Arc<Engine>, tenant: TenantId) -> Ledger {
        Ledger {
            engine,
            tenant,
            counters: Mutex::default(),
            slots: Mutex::default(),
            usage: Mutex::default(),
            storage_estimate: AtomicU64::new(u64::MAX),
            is_due: AtomicBool::new(false),
            saving: tokio::sync::Mutex::default(),
            refusals: AtomicU64::new(0),
        }
    }

    pub(crate) fn now_us(&self) -> i64 {
        self.engine.clock().now_us()
    }

    /// None if the tenant is gone.
    pub(crate) fn find_group(&self) -> Option<GroupId> {
        self.engine.group(self.tenant).ok()
    }

    /// None unless this node is the tenant's home.
    pub(crate) fn find_tenure(&self) -> Option<Tenure> {
        self.engine.homes().find_stay(&find_tenure(&self.engine, self.find_group()?)?, self.tenant)
    }

    /// Works on the counters; none unless this node is the home. A new home starts from the saved ones.
    pub(crate) fn with_counters<T>(&self, work: impl FnOnce(&mut Counters, i64) -> T) -> Option<T> {
        let mut counters = self.counters.lock();
        if counters.as_ref().is_none_or(|(loaded, _)| loaded.closed.is_cancelled()) {
            let (tenure, snapshot) = (self.find_tenure()?, self.engine.snapshot(self.tenant).ok()?);
            let load = |page| {
                load_record::<Vec<_>>(&snapshot, &name_windows(page)).unwrap_or_else(|error| {
                    tracing::error!(tenant = %self.tenant, %error, "the windows of quotas start anew");
                    None
                })
            };
            *counters = Some((tenure, Counters::new(list_pages().filter_map(load).flatten().collect())));
        }
        counters.as_mut().map(|(_, counters)| work(counters, self.now_us()))
    }

    pub(crate) fn find_slots(&self, rule: &LimitRule) -> Arc<Semaphore> {
        let create = || Arc::new(Semaphore::new(count_permits(rule)));
        self.slots.lock().entry((rule.budget, rule.max)).or_insert_with(create).clone()
    }

    pub(crate) fn count_running(&self, rule: &LimitRule) -> usize {
        count_permits(rule) - self.find_slots(rule).available_permits()
    }

    /// Adds what was used on this node.
    pub(crate) fn add_usage(&self, key: UsageKey, totals: &Totals) {
        let mut usage = self.usage.lock();
        add_totals(&mut usage.totals, totals);
        add_totals(usage.unsaved.entry(key).or_default(), totals);
    }

    /// Adds what another node has reported, or what could not be saved or reported.
    pub(crate) fn add_entries(&self, entries: Entries) {
        let mut usage = self.usage.lock();
        entries.into_iter().for_each(|(key, totals)| add_totals(usage.unsaved.entry(key).or_default(), &totals));
    }

    pub(crate) fn has_unsaved(&self) -> bool {
        !self.usage.lock().unsaved.is_empty()
    }

    pub(crate) fn take_unsaved(&self) -> Entries {
        std::mem::take(&mut self.usage.lock().unsaved).into_iter().collect()
    }

    /// Takes the unsaved usage for the book of this snapshot. Readers of that version still see it.
    pub(crate) fn begin_save(&self, snapshot: &TenantSnapshot) -> Entries {
        let mut usage = self.usage.lock();
        let entries = Entries::from_iter(std::mem::take(&mut usage.unsaved));
        usage.last_save = Some((find_book_version(snapshot), entries.clone()));
        entries
    }

    /// Puts the usage of a save back that is known not to have happened.
    pub(crate) fn undo_save(&self) {
        let mut usage = self.usage.lock();
        let entries = usage.last_save.take().into_iter().flat_map(|(_, entries)| entries);
        entries.for_each(|(key, totals)| add_totals(usage.unsaved.entry(key).or_default(), &totals));
    }

    /// The usage on this node that the book of a snapshot lacks.
    pub(crate) fn list_missing(&self, snapshot: &TenantSnapshot) -> Entries {
        let usage = self.usage.lock();
        let saved = usage.last_save.iter().filter(|(version, _)| *version >= find_book_version(snapshot));
        let unsaved = usage.unsaved.iter().map(|(key, totals)| (key.clone(), *totals));
        saved.flat_map(|(_, entries)| entries.iter().cloned()).chain(unsaved).collect()
    }

    pub(crate) fn read_totals(&self) -> Totals {
        self.usage.lock().totals
    }

    /// Frees what no statement needs any more.
    pub(crate) fn remove_unused(&self) {
        self.slots.lock().retain(|_, slots| Arc::strong_count(slots) > 1);
        if let Some((_, counters)) = &mut *self.counters.lock() {
            counters.remove_expired(self.now_us());
        }
    }

    pub(crate) fn forget_storage_estimate(&self) {
        self.storage_estimate.store(u64::MAX, Ordering::Relaxed);
    }
}

/// This node's tenure of a group, once it has applied all earlier entries.
pub(crate) fn find_tenure(engine: &Engine, group: GroupId) -> Option<Tenure> {
    engine.homes().get(group).tenure.filter(|(_, phase)| *phase != Phase::Opening).map(|(tenure, _)| tenure)
}

fn count_permits(rule: &LimitRule) -> usize {
    usize::try_from(rule.max).unwrap_or(usize::MAX).min(Semaphore::MAX_PERMITS)
}
