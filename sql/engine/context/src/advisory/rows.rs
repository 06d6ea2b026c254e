//! The guard of a statement's priority at a table, and the released paths of row locks.

use std::sync::Arc;

pub use sightline_coordination::advisory::rows::*;
use sightline_types::ids::{TableId, TenantId};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::database::Database;

/// A statement's priority at a table, until this is dropped. It also expires, so it needs no deadlock detection.
pub struct Priority {
    database: Arc<Database>,
    table: (TenantId, TableId),
    pid: i32,
    done: CancellationToken,
}

impl Priority {
    /// Makes new writers of a table wait for a statement that keeps losing to them. None if another one has priority.
    pub fn take(database: &Arc<Database>, table: (TenantId, TableId), pid: i32, until: Instant) -> Option<Priority> {
        let done = database.advisory.take_priority(table, pid, until)?;
        Some(Priority { database: database.clone(), table, pid, done })
    }

    /// Extends it, unless another statement has taken over.
    pub fn extend(&self, until: Instant) -> bool {
        self.database.advisory.extend_priority(self.table, self.pid, until)
    }
}

impl Drop for Priority {
    fn drop(&mut self) {
        self.database.advisory.release_priority(self.table, self.pid);
        self.done.cancel();
    }
}
