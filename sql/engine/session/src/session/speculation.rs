//! Runs a plain INSERT in a cluster ahead of its read barrier.
//!
//! If it succeeds, the barrier only has to pass before its entry is appended ([`Premise`]); apply checks its keys and the
//! tenant's catalog. Any other outcome, an error included, counts only after a barrier has shown that the statement saw the
//! current state.

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use sightline_context::session_handle::SessionHandle;
use sightline_storage::catalog::MetaCatalog;
use sightline_storage::cluster::Premise;
use sightline_storage::engine::Engine;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::{Body, Statement};
use sightline_types::error::Result;
use sightline_types::ids::TenantId;

use super::transaction::{Committed, Transaction};
use super::{Prepared, Session};
use crate::answer::Answer;
use crate::statement::insert::is_plain;

/// A longer statement gains nothing, and would be costly to repeat.
const TEXT_BYTES_MAX: usize = 16 << 10;

/// What a transaction has assumed in place of a barrier.
pub(super) struct Speculation {
    barrier: u64,
    meta: Arc<MetaCatalog>,
    session: SessionHandle,
}

impl std::fmt::Debug for Speculation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.premise().fmt(f)
    }
}

impl Speculation {
    pub(super) fn premise(&self) -> Premise {
        Premise { barrier: self.barrier, meta_version: self.meta.version }
    }

    /// Passes a barrier after the premise was rejected. Returns whether the tenant and the operator roles are as assumed.
    pub(super) async fn confirm(self, engine: &Engine, tenant: TenantId) -> Result<bool> {
        self.session.race(engine.tenure_barrier(self.session.tenure())).await??;
        Ok(is_same_access(&self.meta, &engine.meta(), tenant))
    }
}

impl Session {
    /// Whether the statement runs before its barrier.
    pub(super) fn may_speculate(&self, statement: &Statement) -> bool {
        let is_alone = self.transaction.is_none() && !self.implicit && self.losses == 0;
        is_alone
            && statement.text.len() <= TEXT_BYTES_MAX
            && matches!(&statement.body, Body::Insert(insert) if is_plain(insert))
            && !self.is_covered()
            && !self.settings.restores_dump()
    }

    /// Runs and commits the statement. Returns none if it must run again, after a barrier.
    pub(super) async fn speculate(
        &mut self,
        prepared: &Prepared,
        parameters: Vec<ScalarValue>,
    ) -> Result<Option<Answer>> {
        let (engine, tenant) = (self.database.engine.clone(), self.identity.tenant);
        let (Some(barrier), meta, Ok(snapshot)) = (self.reserve_barrier(), engine.meta(), engine.snapshot(tenant))
        else {
            return Ok(None);
        };
        let notices = self.notices.len();
        self.transaction();
        let result = self.limited(prepared, parameters).await;
        let saw_meta = self.identity_as_of.as_ref().is_some_and(|(seen, ..)| Arc::ptr_eq(seen, &meta));
        let has_appended = result.is_ok() && self.transaction.as_ref().is_some_and(Transaction::only_appends);
        // The check of a foreign key moves on to a later snapshot.
        let base = self.transaction().last_base();
        let saw_one_catalog = base.is_some_and(|base| Arc::ptr_eq(&base.catalog, &snapshot.catalog));
        let holds = if has_appended && saw_meta && saw_one_catalog {
            self.transaction().speculation = Some(Speculation { barrier, meta, session: self.limits() });
            Ok(true)
        } else {
            // Appended rows do not depend on other rows, and running again would skip sequence numbers.
            let is_same = |now: Arc<TenantSnapshot>| {
                Arc::ptr_eq(&snapshot.catalog, &now.catalog) && (has_appended || has_same_rows(&snapshot, &now))
            };
            let is_current =
                || is_same_access(&meta, &engine.meta(), tenant) && engine.snapshot(tenant).is_ok_and(is_same);
            self.pass_barrier().await.map(|()| is_current())
        };
        drop(snapshot);
        match (holds, result) {
            (Ok(true), Ok(answer)) => match self.commit().await? {
                Committed::Yes => return Ok(Some(answer)),
                Committed::Lost => self.losses = 1,
            },
            (Ok(true), Err(e)) | (Err(e), _) => {
                self.roll_back().await;
                return Err(e);
            }
            (Ok(false), _) => self.roll_back().await,
        }
        self.notices.truncate(notices);
        Ok(None)
    }
}

fn is_same_access(before: &MetaCatalog, now: &MetaCatalog, tenant: TenantId) -> bool {
    before.roles == now.roles && before.tenant(tenant) == now.tenant(tenant)
}

/// Sequences do not count: the statement itself may have reserved numbers. Nor do internal tables, such as the audit log.
fn has_same_rows(before: &TenantSnapshot, now: &TenantSnapshot) -> bool {
    let mut tables = before.tables.iter().filter(|(_, table)| !table.def.is_internal());
    tables.all(|(id, table)| now.tables.get(id).is_some_and(|own| Arc::ptr_eq(own, table)))
}
