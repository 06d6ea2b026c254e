//! Rows of the largest relations of the system, kept for the next statement: a client that describes one table reads `pg_class`
//! ten times over, and its rows change only with the tenant's state.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};

use arrow::array::RecordBatch;
use parking_lot::Mutex;
use sightline_storage::catalog::MetaCatalog;
use sightline_storage::engine::TenantSnapshot;
use sightline_storage::error::Result;

use super::relation::Relation;
use crate::plan::QueryContext;

/// Relations whose rows hang on the tenant's state and the operators' roles, and on nothing that a session has.
const KEPT: [&str; 5] = ["pg_attribute", "pg_class", "pg_constraint", "pg_index", "pg_type"];
/// Four clients that browse four tenants.
const ENTRIES_MAX: usize = 20;
/// Of all entries together: some ten thousand tables.
const BYTES_MAX: usize = 24 << 20;

/// What a node keeps.
#[derive(Debug, Default)]
pub(crate) struct KeptRows {
    entries: Mutex<VecDeque<Entry>>,
}

#[derive(Debug)]
struct Entry {
    snapshot: Weak<TenantSnapshot>,
    meta: Weak<MetaCatalog>,
    relation: u32,
    rows: RecordBatch,
}

impl Entry {
    fn is_of(&self, ctx: &QueryContext, relation: &Relation) -> bool {
        self.relation == relation.oid
            && std::ptr::eq(self.snapshot.as_ptr(), Arc::as_ptr(&ctx.snapshot))
            && std::ptr::eq(self.meta.as_ptr(), Arc::as_ptr(&ctx.meta))
    }
}

impl KeptRows {
    /// The rows of a relation, made if they are not there.
    ///
    /// # Errors
    /// Those of making them.
    pub(super) fn of(
        &self,
        ctx: &QueryContext,
        relation: &'static Relation,
        make: impl FnOnce() -> Result<RecordBatch>,
    ) -> Result<RecordBatch> {
        if relation.schema != "pg_catalog" || !KEPT.contains(&relation.name) {
            return make();
        }
        if let Some(entry) = self.entries.lock().iter().find(|entry| entry.is_of(ctx, relation)) {
            return Ok(entry.rows.clone());
        }
        let rows = make()?;
        if rows.get_array_memory_size() <= BYTES_MAX {
            let (snapshot, meta) = (Arc::downgrade(&ctx.snapshot), Arc::downgrade(&ctx.meta));
            let mut entries = self.entries.lock();
            // A state that nobody has any more does not come back.
            entries.retain(|entry| entry.snapshot.strong_count() > 0 && entry.meta.strong_count() > 0);
            entries.push_back(Entry { snapshot, meta, relation: relation.oid, rows: rows.clone() });
            while entries.len() > ENTRIES_MAX
                || entries.iter().map(|entry| entry.rows.get_array_memory_size()).sum::<usize>() > BYTES_MAX
            {
                entries.pop_front();
            }
        }
        Ok(rows)
    }
}
