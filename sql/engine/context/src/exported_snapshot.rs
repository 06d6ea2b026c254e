//! `pg_export_snapshot()`: lets other sessions read the state that a transaction sees, for as long as it is open.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;

use crate::database::Database;
use crate::identity::Identity;
use crate::query::QueryContext;

static NEXT_NUMBER: AtomicU64 = AtomicU64::new(1);

/// The snapshots of a session's transaction.
#[derive(Debug, Default)]
pub struct ExportedSnapshots {
    /// What the latest statement sees, without the transaction's own writes.
    pub base: Weak<TenantSnapshot>,
    exported: Vec<Export>,
}

#[derive(Debug)]
struct Export {
    name: String,
    role: RoleId,
    snapshot: Arc<TenantSnapshot>,
}

/// Returns the snapshot's identifier.
pub fn export_snapshot(ctx: &QueryContext) -> String {
    let (mut snapshots, role) = (ctx.limits.0.snapshots.lock(), ctx.identity.role);
    let name = format!("{:08X}-{:08X}-1", ctx.pid, NEXT_NUMBER.fetch_add(1, Ordering::Relaxed));
    // Outside a block, the transaction may have ended already.
    let Some(snapshot) = snapshots.base.upgrade() else { return name };
    if let Some(last) =
        snapshots.exported.last().filter(|last| last.role == role && Arc::ptr_eq(&last.snapshot, &snapshot))
    {
        return last.name.clone();
    }
    snapshots.exported.push(Export { name: name.clone(), role, snapshot });
    name
}

/// A snapshot includes the privileges and policies of its time, so only the exporting role finds it.
///
/// # Errors
/// 22023 if no open transaction of this role and tenant has exported it.
pub fn find_snapshot(database: &Database, identity: &Identity, name: &str) -> Result<Arc<TenantSnapshot>> {
    let matches = |export: &&Export| {
        export.name == name && export.role == identity.role && export.snapshot.tenant == identity.tenant
    };
    let sessions = database.list_sessions();
    let found = sessions
        .iter()
        .find_map(|session| Some(session.snapshots.lock().exported.iter().find(matches)?.snapshot.clone()));
    found.ok_or_else(|| {
        Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid snapshot identifier: \"{name}\""))
    })
}
