//! How a transaction ends: with all that belongs to it besides its operations.

use sightline_integrity::ledger::Due;
use sightline_macros::boxed;
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result, SqlState};

use super::spans::CommitTimer;
use super::transaction::{self, Committed, Transaction};
use super::{PendingWrite, Repeatable, Session};
use crate::hooks;

impl Session {
    /// Commits the implicit transaction in one command with operations of the server, even if it is read-only. Returns false if it
    /// lost a race. No statement runs again, because the operations describe this attempt.
    ///
    /// # Errors
    /// 25001 in a transaction block; those of a commit.
    #[boxed]
    pub async fn commit_with(&mut self, ops: Vec<Op>) -> Result<bool> {
        (self.implicit, self.repeatable) = (false, Repeatable::Nothing);
        let added = match self.in_explicit_block() {
            true => Err(Error::new(SqlState::new("25001"), "the request has left a transaction block open")),
            false => self.take_arrived().and_then(|()| self.transaction().push(ops, 0, None)),
        };
        if let Err(e) = added {
            self.roll_back().await;
            return Err(e);
        }
        let is_committed = Box::pin(self.commit()).await? == Committed::Yes;
        // The next attempt queues for its table instead of racing again.
        self.losses = usize::from(!is_committed);
        Ok(is_committed)
    }

    /// Commits the running transaction, if there is one.
    ///
    /// # Errors
    /// What an operation does wrong, 54000, and errors of the disk. Losing a race is no error.
    pub(super) async fn commit(&mut self) -> Result<Committed> {
        // What WITH HOLD keeps is read before tables are emptied ON COMMIT.
        let mut ready = self.take_arrived();
        if ready.is_ok() {
            ready = self.enforce_constraints(Due::All).await;
        }
        if ready.is_ok() && self.has_new_claims() {
            ready = self.limits().race(Box::pin(self.lock_definitions())).await.flatten();
        }
        if ready.is_ok() {
            ready = self.hold_portals().await;
        }
        if ready.is_ok() && self.transaction.as_ref().is_some_and(Transaction::changes_static_segments) {
            ready = Box::pin(self.version_segments()).await;
        }
        if let Err(e) = ready
            .and_then(|()| self.temporary_at_commit())
            .and_then(|()| self.sequences_at_commit())
            .and_then(|()| self.check_said())
            .and_then(|()| self.check_unpinned_writes())
            .and_then(|()| self.transaction.as_ref().map_or(Ok(()), |t| self.meter().admit_commit(&t.ops)))
        {
            self.roll_back().await;
            return Err(e);
        }
        if self.transaction.as_ref().is_some_and(Transaction::has_rows) {
            let engine = self.database.engine.clone();
            if let Err(e) = self.limits().race(engine.room()).await.flatten() {
                self.roll_back().await;
                return Err(e);
            }
        }
        self.transaction.iter_mut().for_each(|t| t.holds_rows |= t.ledger.is_guarded());
        let asking = match self.transaction.as_ref().is_some_and(Transaction::may_check_again) {
            true => match self.write_context() {
                Ok(ctx) => Some(ctx),
                Err(e) => {
                    self.roll_back().await;
                    return Err(e);
                }
            },
            false => None,
        };
        let turn = self.turn.take();
        let Some(transaction) = self.transaction.take() else { return Ok(Committed::Yes) };
        let (jobs, notifications, around) =
            (transaction.has_jobs(), transaction.has_notifications(), transaction.goes_around);
        let (kept, before) = (transaction.settings_kept.clone(), transaction.settings_before.clone());
        let (database, said) = (self.database.clone(), self.take_said());
        let order = database.notifier.order(self.identity.tenant, &said).await;
        let timer = transaction.has_ops().then(|| CommitTimer::start(&database, &self.registered));
        let committed = match transaction.commit(&database, self.tenure(), self.identity.tenant, asking.as_ref()).await
        {
            Err(e) if around && e.code() == SqlState::new("23505") => Ok(Committed::Lost),
            committed => committed,
        };
        if let Some(timer) = timer {
            timer.finish(&database, &committed);
        }
        drop(turn);
        self.end_locks();
        let done = matches!(committed, Ok(Committed::Yes));
        if jobs {
            self.database.jobs_changed.notify_one();
        }
        if notifications {
            self.database.outbox_changed.notify_one();
        }
        if done {
            self.send(said);
        }
        drop(order);
        self.settings = if done { kept } else { before };
        self.record_end(done, committed.as_ref().err());
        self.end_portals(done);
        committed
    }

    /// Checks the writes of a transaction that had no snapshot when it took them, as after a long COPY.
    fn check_unpinned_writes(&self) -> Result<()> {
        match self.transaction.as_ref().filter(|t| t.has_ops() && t.last_base().is_none() && !t.applies_subscription) {
            Some(transaction) => {
                let snapshot = self.database.engine.snapshot(self.identity.tenant)?;
                super::subscribed::check_writes(&snapshot.catalog, &transaction.ops)
            }
            None => Ok(()),
        }
    }

    async fn version_segments(&mut self) -> Result<()> {
        self.transaction().holds_rows = true;
        let ctx = self.write_context()?;
        hooks::prepare_static_segments(&ctx, self.transaction()).await
    }

    /// Undoes the running transaction, if there is one.
    pub(super) async fn roll_back(&mut self) {
        self.turn = None;
        let arrived = std::mem::take(&mut *self.inbox.arrived.lock());
        for PendingWrite { ops, .. } in arrived {
            transaction::discard_parts(&self.database.engine, &ops).await;
        }
        self.drop_transaction().await;
        self.end_portals(false);
    }

    /// Rolls back what has done nothing that anybody holds on to.
    pub(super) async fn drop_transaction(&mut self) {
        if let Some(transaction) = self.transaction.take() {
            self.settings = transaction.settings_before.clone();
            self.record_end(false, None);
            self.end_locks();
            drop(self.take_said());
            transaction.rollback(&self.database.engine).await;
        }
    }
}
