//! Tables that a transaction changes: others who want to lock one wait for its end.

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use sightline_context::advisory::{Key, LockScope, Request};
use sightline_context::database::Database;
use sightline_context::query::acquire_lock;
use sightline_macros::boxed;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use super::transaction::Transaction;
use super::{Prepared, Session};
use crate::answer::Answer;
use crate::statement;

/// A share of a table that lasts until it is dropped.
pub(crate) struct TableShare(Arc<Database>, Request);

impl Drop for TableShare {
    fn drop(&mut self) {
        self.0.advisory.unlock(&self.1);
    }
}

impl Session {
    /// Runs a statement, and locks what it has changed in the catalog, as a function in a query can.
    pub(super) async fn run_with_locks(&mut self, prepared: &Prepared, parameters: Vec<ScalarValue>) -> Result<Answer> {
        // Two writers that both go on to add a column deadlock. The one that gave way now takes that lock first.
        if let Some(request) = self.refused_lock.take() {
            Box::pin(self.wait_for_lock(request)).await?;
        }
        let answer = statement::run(self, prepared, parameters).await?;
        if self.has_new_claims() {
            Box::pin(self.lock_definitions()).await?;
        }
        Ok(answer)
    }

    pub(super) fn build_request(&self, key: Key, shared: bool) -> Request {
        Request { pid: self.registered.pid, tenant: self.identity.tenant, key, shared, lasts: LockScope::Transaction }
    }

    pub(super) async fn wait_for_lock(&mut self, request: Request) -> Result<()> {
        let held_by = |pid| Request { pid, shared: !request.shared, ..request };
        if self.caller.is_some_and(|pid| self.database.advisory.holds(&held_by(pid))) {
            return Err(Error::new(SqlState::DEADLOCK_DETECTED, "deadlock detected")
                .detail("The function commits by itself, and needs an object that this transaction has locked.")
                .hint("Call it after COMMIT."));
        }
        // Deadlock detection does not see turns.
        self.turn = None;
        let result = acquire_lock(&self.database, &self.limits(), request, self.settings.lock_timeout()).await;
        self.refused_lock = result.as_ref().is_err_and(|e| e.code() == SqlState::DEADLOCK_DETECTED).then_some(request);
        result
    }

    /// Before a table's rows are changed: waits if somebody has locked it, and keeps others from doing so until the transaction
    /// ends. The table's name is to be resolved again afterwards.
    ///
    /// # Errors
    /// 40P01 if it would wait for itself, 55P03 after `lock_timeout`, 53200.
    pub(crate) async fn share_table(&mut self, mut table: TableId) -> Result<()> {
        let seen = self.transaction.as_ref().and_then(Transaction::last_base);
        let seen = seen.and_then(|seen| Some((seen.catalog.version, seen.tables.get(&table)?.def.clone())));
        loop {
            let (request, locks) = (self.build_request(Key::Table(table.0), true), &self.database.advisory);
            // DDL does not wait for a job, which may be long and can run again.
            let is_job = !self.is_client() && !self.in_explicit_block();
            if locks.holds(&request) || (is_job && !locks.is_taken(&request)) {
                return Ok(());
            }
            let must_wait = !locks.try_lock(request)?;
            if must_wait {
                Box::pin(self.wait_for_lock(request)).await?;
            }
            let now = self.database.engine.snapshot(self.identity.tenant)?;
            let Some((_, def)) = seen.as_ref().filter(|(version, _)| must_wait || *version != now.catalog.version)
            else {
                return Ok(());
            };
            // After a swap, the rows go to the table that has the name now.
            table = now.catalog.tables.get(&(def.schema, def.name.clone())).map_or(table, |new| new.id);
            Box::pin(self.settle()).await?;
        }
    }

    /// Keeps a shared table beyond the statement's transaction, for a COPY that reads its rows and commits later.
    pub(crate) fn retain_share(&self, table: TableId) -> Result<Option<TableShare>> {
        let request = Request { lasts: LockScope::Session, ..self.build_request(Key::Table(table.0), true) };
        let is_held = self.database.advisory.holds(&request) && self.database.advisory.try_lock(request)?;
        Ok(is_held.then(|| TableShare(self.database.clone(), request)))
    }

    /// Waits for the blocks that change a table, and keeps all other writers out until the transaction ends. What the statement
    /// sees is to be asked for afterwards.
    ///
    /// # Errors
    /// 40P01, 55P03, 53200.
    pub(crate) async fn lock_table(&mut self, table: TableId) -> Result<()> {
        let request = self.build_request(Key::Table(table.0), false);
        if !self.database.advisory.holds(&request) {
            self.wait_for_lock(request).await?;
        }
        Box::pin(self.settle()).await
    }

    /// Waits for who has locked a table, and for the statement's turn to change it, if it must. What it sees is to be asked for
    /// afterwards.
    ///
    /// # Errors
    /// 40P01, 55P03, 53200.
    #[boxed]
    pub async fn take_turn(&mut self, table: TableId) -> Result<()> {
        self.share_table(table).await?;
        if self.in_explicit_block() || self.turn.is_some() {
            return Ok(());
        }
        let (turns, tenant) = (self.database.turns.clone(), self.identity.tenant);
        self.turn = turns.take(tenant, table, self.losses > 0).await;
        Ok(())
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
