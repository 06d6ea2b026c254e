//! Tables that a transaction changes: others who want to lock one wait for its end.

use sightline_context::advisory::{Key, LockScope, Request};
use sightline_context::query::acquire_lock;
use sightline_macros::boxed;
use sightline_types::error::Result;
use sightline_types::ids::TableId;

use super::Session;

impl Session {
    /// Before a table is changed: waits if somebody has locked it, and in a block keeps others from doing so until its end. A
    /// statement by itself is over soon.
    ///
    /// # Errors
    /// 40P01 if it would wait for itself, 55P03 after `lock_timeout`, 53200.
    pub(crate) async fn share_table(&mut self, table: TableId) -> Result<()> {
        let (pid, tenant, key) = (self.registered.pid, self.identity.tenant, Key::Table(table.0));
        let request = Request { pid, tenant, key, shared: true, lasts: LockScope::Transaction };
        let database = self.database.clone();
        let locks = &database.advisory;
        if locks.holds(&request) || (!self.in_explicit_block() && !locks.is_taken(&request)) {
            return Ok(());
        }
        acquire_lock(&database, &self.limits(), request, self.settings.lock_timeout()).await
    }

    /// Waits for the blocks that change a table, and keeps all other writers out until the transaction ends. What the statement
    /// sees is to be asked for afterwards.
    ///
    /// # Errors
    /// 40P01, 55P03, 53200.
    pub(crate) async fn lock_table(&mut self, table: TableId) -> Result<()> {
        let (pid, tenant, key) = (self.registered.pid, self.identity.tenant, Key::Table(table.0));
        let request = Request { pid, tenant, key, shared: false, lasts: LockScope::Transaction };
        if !self.database.advisory.holds(&request) {
            // Deadlock detection does not see turns.
            self.turn = None;
            acquire_lock(&self.database, &self.limits(), request, self.settings.lock_timeout()).await?;
        }
        Box::pin(self.settle()).await
    }

    /// As [`take_turn`](Session::take_turn), but other writers of the table wait until this statement has committed. Returns
    /// false if the statement already has a turn, or is in a block.
    ///
    /// # Errors
    /// As for [`take_turn`](Session::take_turn).
    #[boxed]
    pub async fn take_exclusive_turn(&mut self, table: TableId) -> Result<bool> {
        self.share_table(table).await?;
        if self.in_explicit_block() || self.turn.is_some() {
            return Ok(false);
        }
        let turns = self.database.turns.clone();
        self.turn = turns.take(self.identity.tenant, table, true).await;
        Ok(true)
    }
}
