//! Which of a tenant's objects there is something to decide about. With thousands of them, a look costs only as much as has happened.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use sightline_sql::trigger::Times;
use sightline_storage::catalog::{ObjectDef, TenantCatalog, Trigger};
use sightline_storage::engine::TenantSnapshot;
use sightline_storage::ids::{ObjectId, TableId};
use sightline_storage::jobs::Jobs;
use tracing::warn;

/// Who gets room first: the higher priority, then who has waited longest.
type Turn = (Reverse<u32>, i64, ObjectId);

/// A tenant as it was when it was last looked at.
#[derive(Default)]
pub(super) struct Agenda {
    catalog: Arc<TenantCatalog>,
    jobs: Jobs,
    /// Tables with their count of changes, and who watches them.
    watched: HashMap<TableId, (Option<u64>, Vec<ObjectId>)>,
    /// Who waits for the runs of whom.
    followers: HashMap<ObjectId, Vec<ObjectId>>,
    times: HashMap<ObjectId, Times>,
    /// Where each stands in `due` and in `waiting`.
    places: HashMap<ObjectId, (Option<i64>, Option<Turn>)>,
    due: BTreeSet<(i64, ObjectId)>,
    /// Those with a run that lacks only room.
    waiting: BTreeSet<Turn>,
    noted: BTreeSet<ObjectId>,
}

impl Agenda {
    /// The objects to decide about now, in the order in which they get of the room.
    pub(super) fn take_due(&mut self, snapshot: &TenantSnapshot, now_us: i64, room: usize) -> Vec<Arc<ObjectDef>> {
        self.see_definitions(&snapshot.catalog);
        for id in changed(&std::mem::replace(&mut self.jobs, snapshot.jobs.clone()), &snapshot.jobs).map(ObjectId) {
            self.noted.extend(self.followers.get(&id).into_iter().flatten().chain([&id]));
        }
        for (table, (seen, watchers)) in &mut self.watched {
            let now = snapshot.tables.get(table).map(|table| table.changes());
            if std::mem::replace(seen, now) != now {
                self.noted.extend(watchers.iter());
            }
        }
        self.noted.extend(self.due.iter().take_while(|(at, _)| *at <= now_us).map(|(_, id)| id));
        self.noted.extend(self.waiting.iter().take(room).map(|(.., id)| id));
        let noted = std::mem::take(&mut self.noted).into_iter().filter_map(|id| snapshot.catalog.object(id));
        let mut all = noted.filter(|def| def.kind.runs()).cloned().collect::<Vec<_>>();
        all.sort_by_cached_key(|def| {
            self.places.get(&def.id).and_then(|(_, turn)| *turn).unwrap_or_else(|| turn(def, now_us))
        });
        all
    }

    /// Notes when an object is due next, and since when a run of it waits for room.
    pub(super) fn plan(&mut self, def: &ObjectDef, due: Option<i64>, waits_since: Option<i64>) {
        self.strike(def.id);
        let turn = waits_since.map(|since| turn(def, since));
        self.due.extend(due.map(|at| (at, def.id)));
        self.waiting.extend(turn);
        self.places.insert(def.id, (due, turn));
    }

    /// It is to be looked at next time, whatever has happened.
    pub(super) fn note(&mut self, id: ObjectId) {
        self.noted.insert(id);
    }

    /// When there is something to do even if nothing changes.
    pub(super) fn next(&self) -> Option<i64> {
        self.due.first().map(|(at, _)| *at)
    }

    pub(super) fn waits_for_changes(&self) -> bool {
        !self.watched.is_empty()
    }

    /// The moments of an object. A zone may be gone since it was made: then it runs only when it is asked to.
    pub(super) fn times(&mut self, def: &ObjectDef) -> &Times {
        self.times.entry(def.id).or_insert_with(|| {
            Times::of(&def.trigger).unwrap_or_else(|error| {
                warn!(%error, kind = def.kind.noun(), name = def.name, "never due");
                Times::of(&Trigger::Manual).expect("that has no zone")
            })
        })
    }

    pub(super) fn has_times(&self, id: ObjectId) -> bool {
        self.times.contains_key(&id)
    }

    /// Overrides the moments of an object until its definition changes.
    pub(super) fn set_times(&mut self, id: ObjectId, times: Times) {
        self.times.insert(id, times);
    }

    fn see_definitions(&mut self, catalog: &Arc<TenantCatalog>) {
        if Arc::ptr_eq(&self.catalog, catalog) {
            return;
        }
        for id in changed(&std::mem::replace(&mut self.catalog, catalog.clone()).objects, &catalog.objects) {
            self.times.remove(&id);
            self.strike(id);
            self.note(id);
        }
        (self.watched, self.followers) = Default::default();
        for def in catalog.objects.values() {
            catalog.watched_by(def).into_iter().for_each(|table| self.watched.entry(table).or_default().1.push(def.id));
            def.trigger.parents().iter().for_each(|parent| self.followers.entry(*parent).or_default().push(def.id));
        }
    }

    fn strike(&mut self, id: ObjectId) {
        let (due, turn) = self.places.remove(&id).unwrap_or_default();
        if let Some(at) = due {
            self.due.remove(&(at, id));
        }
        if let Some(turn) = turn {
            self.waiting.remove(&turn);
        }
    }
}

fn turn(def: &ObjectDef, since: i64) -> Turn {
    /// What follows changes goes before all that has not waited so much longer, microseconds: it neither lags nor starves the others.
    const HEAD_START_US: i64 = 60_000_000;
    let head_start = if matches!(def.trigger, Trigger::Change { .. }) { HEAD_START_US } else { 0 };
    (Reverse(def.options.priority), since - head_start, def.id)
}

/// The keys whose values differ; what both maps share is not looked at.
fn changed<K: Ord + Copy, V: Clone + PartialEq>(
    before: &OrdMap<K, V>,
    after: &OrdMap<K, V>,
) -> impl Iterator<Item = K> {
    before
        .diff(after)
        .map(|(DiffItem::Add(key, _) | DiffItem::Remove(key, _) | DiffItem::Update { new: (key, _), .. })| *key)
}
