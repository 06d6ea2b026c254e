//! What every entry preserves. Builds with debug assertions check it before the entry takes effect, also during a replay or a
//! restore. Release builds do not: the check visits all tables of a tenant, and a panic would stop every replica at that entry.

use std::sync::Arc;

use super::{Finished, GroupState};
use crate::command::Outcome;
use crate::entry::Entry;
use crate::ids::{Index, META_GROUP};
use crate::snapshot::{TableSnapshot, TenantSnapshot};

pub(super) fn assert_entry(old: &GroupState, entry: &Entry, new: &Finished) {
    assert_eq!(entry.group, old.group, "an entry is applied to its own group");
    assert_eq!(new.applied.results.len(), entry.commands.len(), "each command has one result");
    let mut latest_at = old.last_at;
    for result in &new.applied.results {
        if let Ok(Outcome::Applied(applied)) = result {
            assert!(applied.index <= entry.index, "a repeated command reports the entry that first applied it");
            latest_at = latest_at.max(applied.at);
        }
    }
    assert!(latest_at <= new.last_at, "the group's time never falls, whatever the clocks of its nodes say");
    if let Some(meta) = &new.meta {
        assert_eq!(old.group, META_GROUP, "only the meta group changes the meta catalog");
        assert!(old.meta.version <= meta.version, "the meta catalog's version never falls");
    }
    let mut hot_rows = 0;
    for (id, tenant) in &new.tenants {
        let before = old.tenants.get(id).map(Arc::as_ref);
        hot_rows += tenant.as_ref().map_or(0, count_hot_rows) - before.map_or(0, count_hot_rows);
        if let Some(tenant) = tenant {
            assert_eq!((tenant.tenant, tenant.group, tenant.index), (*id, old.group, entry.index));
            assert_tenant(before, tenant);
        }
    }
    // Only the tables that are marked as touched are counted, and only their state is stored.
    assert_eq!(hot_rows, new.applied.hot_rows, "hot rows change only in touched tables");
}

fn count_hot_rows(tenant: &TenantSnapshot) -> i64 {
    tenant.tables.values().map(|table| table.hot_rows().cast_signed()).sum()
}

fn assert_tenant(old: Option<&TenantSnapshot>, new: &TenantSnapshot) {
    assert!(old.is_none_or(|old| old.catalog.version <= new.catalog.version), "the catalog's version never falls");
    assert!(new.own_over.is_none(), "a transaction's private view is never published");
    for (id, table) in &new.tables {
        let before = old.and_then(|old| old.tables.get(id));
        if before.is_none_or(|before| !Arc::ptr_eq(before, table)) {
            assert_eq!(table.def.id, *id, "a table is listed under its own id");
            assert_table(before.map(Arc::as_ref), table, new.index);
        }
    }
}

fn assert_table(old: Option<&TableSnapshot>, new: &TableSnapshot, index: Index) {
    // Deletes name hot rows by their numbers.
    assert!(old.is_none_or(|old| old.next_row <= new.next_row), "a row number is never used twice");
    assert!(new.changed.max(new.since) <= index, "a table refers to no later entry");
    let earlier = old.map(|old| old.parts.clone()).unwrap_or_default();
    if !earlier.is_same(&new.parts) {
        assert!(new.parts.is_sorted_since(&earlier), "parts are listed once, sorted by path");
    }
}
