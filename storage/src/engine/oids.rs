//! Reserves OIDs for definitions that have not been committed yet.
//!
//! A transaction's later operations refer to what its earlier ones created, so an OID must not depend on who commits first.
//! Reservations are in the memory of the tenant's home. They need not be durable, since a transaction ends with its tenure.

use std::collections::HashMap;

use parking_lot::Mutex;

use super::Engine;
use crate::catalog::TableDef;
use crate::cluster::CONCURRENT_DDL_LEVEL;
use crate::command::Op;
use crate::error::{Error, Result, SqlState};
use crate::ids::TenantId;
use crate::snapshot::TenantSnapshot;

/// The OID after the last reserved one, by tenant.
pub(super) type ReservedOids = Mutex<HashMap<TenantId, u32>>;

impl Engine {
    /// Reserves consecutive OIDs, and returns the first. `seen` may be a transaction's own view.
    ///
    /// # Errors
    /// 54000 if none are left; 3D000 if the tenant is gone.
    pub fn reserve_oids(&self, seen: &TenantSnapshot, count: u32) -> Result<u32> {
        let unused = seen.catalog.next_oid.max(self.snapshot(seen.tenant)?.catalog.next_oid);
        let mut reserved = self.reserved_oids.lock();
        let next = reserved.entry(seen.tenant).or_default();
        let first = unused.max(*next);
        let exhausted = || Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "the database has given out all OIDs");
        *next = first.checked_add(count).ok_or_else(exhausted)?;
        Ok(first)
    }

    /// Puts an [`Op::UseOids`] before operations that need new OIDs. Returns false if the cluster cannot apply one yet.
    ///
    /// # Errors
    /// As for [`reserve_oids`](Engine::reserve_oids).
    pub fn assign_oids(&self, tenant: TenantId, ops: &mut Vec<Op>) -> Result<bool> {
        let count = ops.iter().map(count_new_oids).sum();
        if count == 0 {
            return Ok(true);
        }
        if !self.meta().supports(CONCURRENT_DDL_LEVEL) || matches!(ops[0], Op::InitTenant { .. }) {
            return Ok(false);
        }
        ops.insert(0, Op::UseOids { first: self.reserve_oids(&*self.snapshot(tenant)?, count)?, count });
        Ok(true)
    }
}

/// Apply refuses an operation that takes more OIDs than this.
fn count_new_oids(op: &Op) -> u32 {
    let count = |oid: u32| u32::from(oid == 0);
    let count_indexes = |def: &TableDef| def.indexes.iter().map(|index| count(index.id.0)).sum::<u32>();
    match op {
        Op::CreateRole(def) => count(def.id.0),
        Op::CreateSchema(def) => count(def.id.0),
        Op::CreateTable(def) => count(def.id.0) + count_indexes(def),
        Op::PutTable(def) => count_indexes(def),
        Op::CreateView(def) => count(def.id.0),
        Op::CreateSequence(def) => count(def.id.0),
        Op::CreateType(def) => count(def.id.0) + count(def.array.0),
        Op::CreateObject(def) => count(def.id.0),
        Op::PutAccess(def) => count(def.object),
        Op::PutDefinition(def) => count(def.id),
        _ => 0,
    }
}
