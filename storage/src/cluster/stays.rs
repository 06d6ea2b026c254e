//! A tenant's *stay* is its share of a tenure. It ends with the tenure, or earlier if the tenant [moves](crate::moves).

use std::collections::HashMap;

use parking_lot::Mutex;

use super::{Homes, Tenure};
use crate::ids::{GroupId, TenantId};

#[derive(Debug, Default)]
pub(super) struct Stays(Mutex<HashMap<(GroupId, TenantId), Stay>>);

#[derive(Debug)]
struct Stay {
    /// Its token is a child of the group's.
    tenure: Tenure,
    is_leaving: bool,
}

/// Keeps new work of a tenant from starting until it is dropped.
pub(crate) struct Departure<'a> {
    homes: &'a Homes,
    tenant: TenantId,
    tenure: Tenure,
}

impl Homes {
    /// As [`open_tenure`](Homes::open_tenure), for new work of one tenant. It also closes when the tenant leaves the group.
    pub fn open_stay(&self, group: GroupId, tenant: TenantId) -> Option<Tenure> {
        self.with_stay(&self.open_tenure(group)?, tenant, |stay| (!stay.is_leaving).then(|| stay.tenure.clone()))?
    }

    /// The tenant's share of a tenure, for work that continues while the tenant is leaving.
    pub fn find_stay(&self, tenure: &Tenure, tenant: TenantId) -> Option<Tenure> {
        self.with_stay(tenure, tenant, |stay| stay.tenure.clone())
    }

    /// Whether a tenant of the group is being drained for a move.
    pub fn has_departure(&self, group: GroupId) -> bool {
        self.stays.0.lock().values().any(|stay| stay.is_leaving && stay.tenure.group == group)
    }

    /// None if the tenure has closed, or the tenant is leaving already.
    pub(crate) fn begin_departure(&self, tenure: &Tenure, tenant: TenantId) -> Option<Departure<'_>> {
        let begin = |stay: &mut Stay| (!std::mem::replace(&mut stay.is_leaving, true)).then(|| stay.tenure.clone());
        Some(Departure { homes: self, tenant, tenure: self.with_stay(tenure, tenant, begin)?? })
    }

    /// Closes a tenant's stay. Its next work begins a new one.
    pub(crate) fn close_stay(&self, group: GroupId, tenant: TenantId) {
        let mut stays = self.stays.0.lock();
        if let Some(stay) = stays.remove(&(group, tenant)) {
            stay.tenure.closed.cancel();
        }
        drop(stays);
        self.changes.send_replace(());
    }

    pub(crate) fn forget_stay(&self, group: GroupId, tenant: TenantId) {
        self.stays.0.lock().remove(&(group, tenant));
    }

    /// None if a later tenure has begun.
    fn with_stay<T>(&self, tenure: &Tenure, tenant: TenantId, f: impl FnOnce(&mut Stay) -> T) -> Option<T> {
        let begin =
            || Stay { tenure: Tenure { closed: tenure.closed.child_token(), ..tenure.clone() }, is_leaving: false };
        let mut stays = self.stays.0.lock();
        let stay = stays.entry((tenure.group, tenant)).or_insert_with(begin);
        if stay.tenure.term < tenure.term || (stay.tenure.closed.is_cancelled() && !stay.is_leaving) {
            *stay = begin();
        }
        (stay.tenure.term == tenure.term).then(|| f(stay))
    }
}

impl Departure<'_> {
    /// Stops whatever still works for the tenant.
    pub(crate) fn close(&self) {
        self.tenure.closed.cancel();
    }
}

impl Drop for Departure<'_> {
    fn drop(&mut self) {
        let mut stays = self.homes.stays.0.lock();
        let stay = stays.get_mut(&(self.tenure.group, self.tenant));
        stay.filter(|stay| stay.tenure.term == self.tenure.term).into_iter().for_each(|stay| stay.is_leaving = false);
        drop(stays);
        self.homes.changes.send_replace(());
    }
}
