//! When a session [checks its writes](sightline_integrity) against foreign keys and deferrable constraints.

use std::sync::Arc;

use sightline_context::authorize::Allowed;
use sightline_integrity::changes::KeyChanges;
use sightline_integrity::constraint::Constraints;
use sightline_integrity::ledger::{Due, checks_references};
use sightline_integrity::locks;
use sightline_macros::boxed;
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result};

use super::Session;
use super::transaction::discard_parts;
use crate::exec::write::Written;
use crate::integrity::run_actions;

/// No client can name it.
const SAVEPOINT: &str = "\0constraints";

impl Session {
    /// Hands a write to the transaction. [`enforce_constraints`](Session::enforce_constraints) must follow.
    ///
    /// # Errors
    /// 25006, 53400. The write's parts are deleted then.
    pub(crate) async fn stage_write(&mut self, allowed: Allowed, written: Written) -> Result<()> {
        let Written { arrived, keys, .. } = written;
        let ops = arrived.ops.clone();
        match self.load_constraints().and_then(|found| self.apply_rows(allowed, arrived).map(|()| found)) {
            Ok(constraints) => {
                self.note_write(&constraints, &ops, keys);
                Ok(())
            }
            Err(error) => {
                discard_parts(&self.database.engine, &ops).await;
                Err(error)
            }
        }
    }

    /// Stages a write and checks it at once. After a violation the transaction can go on without it.
    pub(crate) async fn try_write(&mut self, allowed: Allowed, written: Written) -> Result<()> {
        let (engine, settings) = (self.database.engine.clone(), self.settings.clone());
        let transaction = self.transaction();
        transaction.savepoint(SAVEPOINT.to_string(), &settings, transaction.locks_mark(), transaction.said_mark());
        let mut result = self.stage_write(allowed, written).await;
        if result.is_ok() {
            result = self.enforce_constraints(Due::All).await;
        }
        if result.is_err() {
            self.transaction().rollback_to(&engine, SAVEPOINT).await?;
        }
        self.transaction().release(SAVEPOINT).and(result)
    }

    pub(super) fn load_constraints(&mut self) -> Result<Arc<Constraints>> {
        let (engine, tenant) = (self.database.engine.clone(), self.identity.tenant);
        Ok(Constraints::load(&*self.transaction().catalog_view(&engine, tenant, true)?))
    }

    pub(super) fn note_write(&mut self, constraints: &Constraints, ops: &[Op], keys: KeyChanges) {
        if !constraints.is_empty() {
            let references = checks_references(&self.settings) && !self.transaction().applies_subscription;
            self.transaction().ledger.note_write(constraints, ops, keys, references);
        }
    }

    /// The committed state below the latest context.
    pub(crate) fn find_base(&mut self) -> Result<Arc<TenantSnapshot>> {
        self.transaction().last_base().cloned().ok_or_else(|| Error::internal("the transaction has no snapshot"))
    }

    /// Runs the referential actions of the staged writes, and the checks that are due.
    ///
    /// # Errors
    /// 23503, 23505; 40P01, 55P03, 57014; those of an action.
    pub(crate) async fn enforce_constraints(&mut self, due: Due) -> Result<()> {
        match self.transaction.as_ref().is_some_and(|t| !t.failed && t.ledger.has_work(due)) {
            true => self.limits().race(self.run_checks(due)).await?,
            false => Ok(()),
        }
    }

    #[boxed]
    async fn run_checks(&mut self, due: Due) -> Result<()> {
        run_actions(self).await?;
        self.settle().await?;
        let ctx = self.write_context()?;
        let keys = self.transaction().ledger.select_due(&ctx, due).await?;
        if !self.transaction().ledger.has_work(due) {
            return Ok(());
        }
        let savepoint = self.transaction().locks_mark();
        locks::share_keys(&ctx, &keys, savepoint, &mut self.turn).await?;
        // A snapshot taken after the locks shows every removal of these keys.
        self.settle().await?;
        let (ctx, base) = (self.renewed(ctx, false)?, self.find_base()?);
        self.transaction().ledger.verify(&ctx, &base).await
    }

    /// The wire layer calls it after a COPY FROM, so that a violated key fails that statement and not the next.
    ///
    /// # Errors
    /// 23503, 23505, 53400.
    #[boxed]
    pub async fn end_copy(&mut self) -> Result<()> {
        self.collect_arrived().await
    }

    /// Takes what COPYs have left into the transaction. If that fails outside a block, there is none afterwards.
    pub(super) async fn collect_arrived(&mut self) -> Result<()> {
        if self.inbox.arrived.lock().is_empty() {
            return Ok(());
        }
        let mut taken = self.take_arrived();
        if taken.is_ok() {
            taken = self.enforce_constraints(Due::Immediate).await;
        }
        if taken.is_err() && !self.in_block() {
            self.roll_back().await;
        }
        taken
    }

    pub(super) fn take_arrived(&mut self) -> Result<()> {
        // What is not taken stays where a rollback finds it.
        while !self.inbox.arrived.lock().is_empty() {
            let constraints = self.load_constraints()?;
            let write = self.inbox.arrived.lock().remove(0);
            self.transaction().push(write.ops.clone(), write.bytes, write.reservation)?;
            self.note_write(&constraints, &write.ops, KeyChanges::default());
        }
        Ok(())
    }
}
