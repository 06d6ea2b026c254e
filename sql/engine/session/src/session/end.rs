//! What a transaction or a session leaves when it ends, however that comes.

use sightline_context::exported_snapshot::ExportedSnapshots;
use sightline_context::transaction_id::TransactionStatus;
use sightline_types::error::{Error, SqlState};

use super::transaction::{self, Transaction};
use super::{PendingWrite, Session};

impl Session {
    /// Ends the transaction for its sequences, its exported snapshots and its ID. `error` is that of its commit.
    pub(super) fn record_end(&self, is_committed: bool, error: Option<&Error>) {
        self.drawn.end(is_committed);
        *self.registered.snapshots.lock() = ExportedSnapshots::default();
        self.registered.transaction.lock().record_outcome(match error {
            _ if is_committed => TransactionStatus::Committed,
            Some(error) if error.code() == SqlState::TRANSACTION_RESOLUTION_UNKNOWN => TransactionStatus::Unknown,
            _ => TransactionStatus::Aborted,
        });
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.registered.running.lock().cancel.cancel();
        self.database.unregister(self.registered.pid);
        self.database.advisory.leave(self.registered.pid);
        self.database.notifier.leave(self.identity.tenant, self.registered.pid);
        self.leave_temporary();
        if self.transaction.is_some() {
            self.record_end(false, None);
        }
        // Parts of an unfinished transaction are deleted in the background, if there still is one.
        let transaction = self.transaction.take().filter(Transaction::has_ops);
        let arrived = std::mem::take(&mut *self.inbox.arrived.lock());
        if (transaction.is_some() || !arrived.is_empty())
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            let engine = self.database.engine.clone();
            drop(runtime.spawn(async move {
                for PendingWrite { ops, .. } in arrived {
                    transaction::discard_parts(&engine, &ops).await;
                }
                if let Some(transaction) = transaction {
                    transaction.rollback(&engine).await;
                }
            }));
        }
    }
}
