//! What a session leaves when it ends, however that comes.

use super::transaction::{self, Transaction};
use super::{PendingWrite, Session};

impl Drop for Session {
    fn drop(&mut self) {
        self.registered.running.lock().cancel.cancel();
        self.database.unregister(self.registered.pid);
        self.database.advisory.leave(self.registered.pid);
        self.database.notifier.leave(self.identity.tenant, self.registered.pid);
        self.leave_temporary();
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
