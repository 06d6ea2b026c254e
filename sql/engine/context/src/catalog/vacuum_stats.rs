//! When VACUUM and ANALYZE were said of each table since the server started, for `pg_stat_all_tables`.

use std::collections::HashMap;

use parking_lot::Mutex;
use sightline_types::ids::{TableId, TenantId};

use crate::query::QueryContext;

/// How often one of them was, and when last.
#[derive(Clone, Copy, Debug, Default)]
pub struct Times {
    pub count: i64,
    pub last_us: Option<i64>,
}

/// No table stands for those of the catalog.
type Key = (TenantId, Option<TableId>);

/// Those of VACUUM and of ANALYZE.
#[derive(Debug, Default)]
pub struct VacuumStats(Mutex<HashMap<Key, [Times; 2]>>);

impl VacuumStats {
    pub fn of(&self, tenant: TenantId, table: Option<TableId>) -> [Times; 2] {
        self.0.lock().get(&(tenant, table)).copied().unwrap_or_default()
    }

    pub(crate) fn forget_tenants(&self, tenants: &[TenantId]) {
        self.0.lock().retain(|(tenant, _), _| !tenants.contains(tenant));
    }

    /// Notes which of the two was done to these tables; `whole`: to the catalog as well.
    pub fn note(&self, ctx: &QueryContext, tables: &[TableId], whole: bool, done: [bool; 2]) {
        let (mut all, own) = (self.0.lock(), ctx.identity.tenant);
        all.retain(|(tenant, table), _| *tenant != own || table.is_none_or(|id| ctx.snapshot.tables.contains_key(&id)));
        for table in tables.iter().copied().map(Some).chain(whole.then_some(None)) {
            for (times, _) in all.entry((own, table)).or_default().iter_mut().zip(done).filter(|(_, done)| *done) {
                *times = Times { count: times.count + 1, last_us: Some(ctx.now_us) };
            }
        }
    }
}
