//! The latest statements that took at least `log_min_duration_statement`, in memory.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use sightline_credentials::login::UserKey;
use sightline_types::error::SqlState;
use sightline_types::ids::{RoleId, TenantId};

use crate::trace::Origin;

/// The most entries of one tenant.
const TENANT_MAX: usize = 500;
/// The most entries of a node. With texts of 4 KiB they take about 10 MB.
const NODE_MAX: usize = 2000;

#[derive(Debug)]
pub struct SlowQuery {
    /// Microseconds since 1970.
    pub ended_us: i64,
    pub duration: Duration,
    pub pid: i32,
    pub role: RoleId,
    pub role_name: String,
    pub user: UserKey,
    pub query_id: i64,
    /// Without constants and comments.
    pub text: String,
    /// The number of rows, or the error.
    pub outcome: Result<i64, SqlState>,
    pub origin: Origin,
}

/// The slow queries of a node, oldest first.
#[derive(Debug, Default)]
pub struct SlowQueries(Mutex<BTreeMap<TenantId, VecDeque<Arc<SlowQuery>>>>);

impl SlowQueries {
    /// Adds an entry. If the node is full, the tenant with the most entries loses its oldest, so a busy tenant evicts only its own.
    pub fn add(&self, tenant: TenantId, query: SlowQuery) {
        let mut tenants = self.0.lock();
        let own = tenants.entry(tenant).or_default();
        if own.len() >= TENANT_MAX {
            own.pop_front();
        }
        own.push_back(Arc::new(query));
        if tenants.values().map(VecDeque::len).sum::<usize>() > NODE_MAX {
            let rank = |queries: &&mut VecDeque<Arc<SlowQuery>>| (queries.len(), queries.front().map(|q| -q.ended_us));
            tenants.values_mut().max_by_key(rank).and_then(VecDeque::pop_front);
            tenants.retain(|_, queries| !queries.is_empty());
        }
    }

    pub fn list(&self, tenant: TenantId) -> Vec<Arc<SlowQuery>> {
        self.0.lock().get(&tenant).map(|queries| queries.iter().cloned().collect()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busy_tenants_do_not_evict_a_quiet_one() {
        let slow = SlowQueries::default();
        let add = |tenant, ended_us| {
            let (role_name, text, origin) = (String::new(), String::new(), Origin::default());
            let (duration, role, outcome) = (Duration::ZERO, RoleId(1), Ok(0));
            let query = SlowQuery {
                ended_us,
                duration,
                pid: 1,
                role,
                role_name,
                user: None,
                query_id: 0,
                text,
                outcome,
                origin,
            };
            slow.add(TenantId(tenant), query);
        };
        add(9, 0);
        (1..=1000).for_each(|time| add(1, time));
        assert_eq!(slow.list(TenantId(1)).len(), TENANT_MAX);
        assert_eq!(slow.list(TenantId(1))[0].ended_us, 501);
        (1001..2000).for_each(|time| (2..9).for_each(|tenant| add(tenant, time)));
        assert_eq!((1..=9).map(|tenant| slow.list(TenantId(tenant)).len()).sum::<usize>(), NODE_MAX);
        assert_eq!(slow.list(TenantId(9)).len(), 1);
    }
}
