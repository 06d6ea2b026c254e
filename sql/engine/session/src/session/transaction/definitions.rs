//! A transaction's changes to the catalog, and whether they still hold after others have changed it. See
//! [`ddl`](crate::session::ddl).

use std::sync::Arc;

use sightline_storage::catalog::TenantCatalog;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::engine::Engine;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Result, SqlState};
use sightline_types::ids::TenantId;

use super::Transaction;
use crate::session::TRIES_MAX;
use crate::session::ddl::footprint::{Claim, find_overwritten, has_conflict};

/// A savepoint restores all of this.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct DdlState {
    /// It has changed the catalog, so only [`Transaction::settle`] may replace its snapshot.
    pub(super) is_active: bool,
    /// A definition is being built in several steps, so nothing may.
    pub(super) is_pinned: bool,
    /// The footprint lacks the latest operations. [`Transaction::view`] adds them.
    pub(super) is_untraced: bool,
    /// Its new OIDs could not be reserved, so they hold for one version of the catalog only.
    has_unreserved_oids: bool,
    /// How much of the footprint has been locked.
    locked: usize,
}

impl Transaction {
    /// Prepares operations that change the catalog for being added.
    pub(super) fn admit_definitions(&mut self, ops: &mut Vec<Op>) -> Result<()> {
        self.ddl.has_unreserved_oids = match &self.home {
            Some((engine, tenant)) if !self.ddl.has_unreserved_oids => !engine.assign_oids(*tenant, ops)?,
            _ => true,
        };
        self.footprint.extend(ops.iter().filter_map(find_overwritten));
        self.ddl.is_untraced = true;
        self.keep_catalog();
        Ok(())
    }

    /// Keeps the snapshot until the running statement ends, or for good if none runs: a definition is built in several steps.
    pub fn keep_catalog(&mut self) {
        (self.ddl.is_active, self.ddl.is_pinned) = (true, true);
    }

    pub(in crate::session) fn keeps_catalog(&self) -> bool {
        self.ddl.is_pinned
    }

    /// Starts a run of a statement that can be undone. Returns the committed catalog that it sees.
    pub(in crate::session) fn begin_attempt(
        &mut self,
        engine: &Engine,
        tenant: TenantId,
        keep: bool,
    ) -> Result<Arc<TenantCatalog>> {
        debug_assert!(self.attempt.is_none(), "attempts are not nested");
        let catalog = self.base(engine, tenant, keep)?.catalog.clone();
        self.attempt = Some(self.mark_position());
        Ok(catalog)
    }

    pub(in crate::session) fn is_in_attempt(&self) -> bool {
        self.attempt.is_some()
    }

    pub(in crate::session) fn end_attempt(&mut self) {
        if let Some(start) = self.attempt.take() {
            self.ddl.is_pinned = start.ddl.is_pinned;
        }
    }

    pub(in crate::session) async fn undo_attempt(&mut self, engine: &Engine) {
        if let Some(start) = self.attempt.take() {
            self.return_to(engine, start).await;
        }
    }

    /// Cleans up after a statement, which may have been cancelled at any point. The arguments are from its start.
    pub(in crate::session) fn end_statement(&mut self, kept_catalog: bool, was_in_attempt: bool) {
        if !was_in_attempt {
            (self.attempt, self.ddl.is_pinned) = (None, kept_catalog);
        }
    }

    pub(in crate::session) fn has_new_claims(&self) -> bool {
        self.ddl.is_untraced || self.ddl.locked < self.footprint.len()
    }

    /// The part of the footprint that has yet to be locked; none if it cannot be found.
    pub(in crate::session) fn take_new_claims(
        &mut self,
        engine: &Engine,
        tenant: TenantId,
    ) -> Result<Option<Vec<Claim>>> {
        if !self.complete_footprint(engine, tenant)? {
            return Ok(None);
        }
        let locked = std::mem::replace(&mut self.ddl.locked, self.footprint.len());
        Ok(Some(self.footprint[locked..].to_vec()))
    }

    /// Returns false if an operation needs a later snapshot, as that of ALTER SEQUENCE can.
    fn complete_footprint(&mut self, engine: &Engine, tenant: TenantId) -> Result<bool> {
        match self.ddl.is_untraced.then(|| self.view(engine, tenant, true)) {
            Some(Err(error)) if error.code() != SqlState::SERIALIZATION_FAILURE => Err(error),
            _ => Ok(!self.ddl.is_untraced),
        }
    }

    /// Whether its definitions mean the same in a later state.
    fn holds_in(&mut self, engine: &Engine, later: &TenantSnapshot) -> Result<bool> {
        let base = self.base(engine, later.tenant, true)?;
        Ok(base.catalog.version == later.catalog.version
            || (!self.ddl.has_unreserved_oids
                && self.complete_footprint(engine, later.tenant)?
                && !has_conflict(&self.footprint, &base.catalog, &later.catalog)))
    }

    /// Whether a later state can become its snapshot.
    pub(super) fn can_rebase(&mut self, engine: &Engine, later: &TenantSnapshot) -> Result<bool> {
        let base = self.base(engine, later.tenant, true)?;
        // The session counts a restarted sequence from the version of its state, and would begin again with another.
        let is_moved = |op: &Op| match op {
            Op::SetSequence { sequence, .. } => base.sequences.get(sequence) != later.sequences.get(sequence),
            _ => false,
        };
        Ok(!self.ops.iter().any(is_moved) && self.holds_in(engine, later)?)
    }

    /// Proposes a command with definitions for the latest catalog.
    pub(super) async fn propose_definitions(
        &mut self,
        engine: &Engine,
        tenant: TenantId,
        command: Command,
    ) -> Result<Outcome> {
        let mut tried = None;
        for _ in 0..TRIES_MAX {
            let now = engine.snapshot(tenant)?;
            if tried.replace(now.catalog.version) == Some(now.catalog.version) {
                break;
            }
            if !self.holds_in(engine, &now).map_err(|error| error.refusal())? {
                return Ok(Outcome::Conflict);
            }
            // The log would answer a known id with its earlier outcome.
            let id = Command::new(command.tenant, command.at, command.base, Vec::new()).id;
            match engine.propose(Command { id, catalog_version: tried, ..command.clone() }).await? {
                Outcome::Stale => {}
                outcome => return Ok(outcome),
            }
        }
        Ok(Outcome::Stale)
    }
}
