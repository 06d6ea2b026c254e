//! What a statement of a session sees, and as whom: the state of its transaction, the role at hand, the settings.

use sightline_context::catalog::dump::DumpCatalog;
use sightline_context::identity::Identity;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use sightline_context::catalog::by_oid::ByOid;
use sightline_context::database::identity_of;
use sightline_context::exported_snapshot::find_snapshot;
use sightline_context::memory::{Owner, StatementMemory};
use sightline_context::query::{LONG_BYTES, QueryContext, run_blocking};
use sightline_context::resolve::TEMPORARY;
use sightline_context::settings::Acting;
use sightline_context::user::narrow_identity;
use sightline_storage::catalog::{MetaCatalog, TenantCatalog};
use sightline_storage::engine::Engine;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, TenantId};

use super::Session;
use super::transaction::Transaction;
use crate::links;

/// The dump catalog of a transaction, with the state and the role that it was built for.
#[derive(Debug)]
pub(super) struct CachedDump {
    base: Arc<TenantSnapshot>,
    role: RoleId,
    catalog: Option<Arc<DumpCatalog>>,
}

impl Session {
    /// What a statement sees: made once it starts, and again after it has changed something.
    ///
    /// # Errors
    /// 3D000 if the tenant is gone; 40001.
    pub fn context(&mut self) -> Result<Arc<QueryContext>> {
        self.context_of(|t, engine, tenant, keep| t.view(engine, tenant, keep))
    }

    /// As [`context`](Session::context), but rows that the transaction has written itself may be missing: for
    /// statements that only write.
    pub fn write_context(&mut self) -> Result<Arc<QueryContext>> {
        self.context_of(|t, engine, tenant, keep| t.catalog_view(engine, tenant, keep))
    }

    /// As [`context`](Session::context), or with only `writes` as [`write_context`](Session::write_context), after a wait of the
    /// statement: what it had is good if it would see the same.
    ///
    /// # Errors
    /// As for [`context`](Session::context).
    pub(crate) fn renewed(&mut self, ctx: Arc<QueryContext>, writes: bool) -> Result<Arc<QueryContext>> {
        let (meta, snapshot) = match writes {
            true => self.seen_by(|t, engine, tenant, keep| t.catalog_view(engine, tenant, keep))?,
            false => self.seen()?,
        };
        let same = Arc::ptr_eq(&snapshot, &ctx.snapshot) && Arc::ptr_eq(&meta, &ctx.meta);
        Ok(if same { ctx } else { self.context_with(meta, snapshot) })
    }

    fn context_of(
        &mut self,
        view: impl FnOnce(&mut Transaction, &Engine, TenantId, bool) -> Result<Arc<TenantSnapshot>>,
    ) -> Result<Arc<QueryContext>> {
        let (meta, snapshot) = self.seen_by(view)?;
        Ok(self.context_with(meta, snapshot))
    }

    fn context_with(&mut self, meta: Arc<MetaCatalog>, snapshot: Arc<TenantSnapshot>) -> Arc<QueryContext> {
        let (database, room) = (self.database.clone(), self.transaction().room());
        let now_us = self.transaction().started_us;
        let has_written = self.transaction().has_ops();
        self.registered.transaction.lock().note_statement(has_written);
        let base = self.transaction().last_base().map(Arc::downgrade);
        self.registered.snapshots.lock().base = base.unwrap_or_default();
        let memory = self.statement_memory(&meta);
        self.running_pool = Arc::downgrade(&memory.pool());
        Arc::new(QueryContext {
            meta,
            database,
            snapshot,
            identity: Identity { refreshes: self.loads_members, ..self.identity.clone() },
            settings: self.settings.clone(),
            pid: self.registered.pid,
            now_us,
            limits: self.limits(),
            memory,
            write_budget_bytes: room,
            drawn: self.drawn.clone(),
            long: self.text_bytes > LONG_BYTES,
            view_bytes: Arc::default(),
            written: None,
            given: Vec::new(),
            done: None,
            timed: AtomicBool::new(false),
            opened_files: Vec::new(),
            by_oid: ByOid::default(),
        })
    }

    /// What a statement sees, without all else that a plan needs.
    ///
    /// # Errors
    /// As for [`context`](Session::context).
    pub fn seen(&mut self) -> Result<(Arc<MetaCatalog>, Arc<TenantSnapshot>)> {
        self.seen_by(|t, engine, tenant, keep| t.view(engine, tenant, keep))
    }

    /// What a statement sees that runs without a transaction.
    pub(crate) fn seen_alone(&mut self) -> Result<(Arc<MetaCatalog>, Arc<TenantSnapshot>)> {
        let snapshot = self.database.engine.snapshot(self.identity.tenant)?;
        let meta = self.database.engine.meta();
        self.refresh_identity(&meta, &snapshot)?;
        Ok((meta, snapshot))
    }

    /// Whether the session has a schema for temporary relations.
    pub(crate) fn has_temporary_schema(&self, snapshot: &TenantSnapshot) -> bool {
        let mut pids =
            snapshot.catalog.schemas.keys().filter_map(|name| name.strip_prefix(TEMPORARY)?.strip_prefix('_'));
        pids.any(|pid| pid.parse() == Ok(self.registered.pid))
    }

    fn seen_by(
        &mut self,
        view: impl FnOnce(&mut Transaction, &Engine, TenantId, bool) -> Result<Arc<TenantSnapshot>>,
    ) -> Result<(Arc<MetaCatalog>, Arc<TenantSnapshot>)> {
        let keep = self.keeps_snapshot();
        let (database, tenant) = (self.database.clone(), self.identity.tenant);
        let transaction = self.transaction();
        transaction.used = true;
        let snapshot = view(transaction, &database.engine, tenant, keep)?;
        let meta = database.engine.meta();
        self.refresh_identity(&meta, &snapshot)?;
        if keep && self.settings.takes_dump() {
            let dump = self.load_dump_catalog(&meta, &snapshot)?;
            return Ok((meta, dump.map_or(snapshot, |dump| dump.snapshot.clone())));
        }
        Ok((meta, snapshot))
    }

    /// Returns the transaction's dump catalog, and builds it on first use.
    fn load_dump_catalog(
        &mut self,
        meta: &Arc<MetaCatalog>,
        base: &Arc<TenantSnapshot>,
    ) -> Result<Option<Arc<DumpCatalog>>> {
        let role = self.identity.role;
        let cached = self.transaction().dump.as_ref();
        if let Some(cached) = cached.filter(|cached| Arc::ptr_eq(&cached.base, base) && cached.role == role) {
            return Ok(cached.catalog.clone());
        }
        let builder = &links::get().dump_catalog_builder;
        let (ctx, mut warnings) = (self.context_with(meta.clone(), base.clone()), Vec::new());
        let catalog = run_blocking(true, || (builder.0)(&ctx, &mut warnings))?.map(|dump| dump.publish(&ctx));
        warnings.into_iter().for_each(|warning| self.notice(warning));
        self.transaction().dump = Some(CachedDump { base: base.clone(), role, catalog: catalog.clone() });
        Ok(catalog)
    }

    /// SET TRANSACTION SNAPSHOT.
    pub(crate) fn import_snapshot(&mut self, name: &str) -> Result<()> {
        if self.transaction().used || self.transaction().depth() > 0 {
            let text = "SET TRANSACTION SNAPSHOT must be called before any query";
            return Err(Error::new(SqlState::ACTIVE_SQL_TRANSACTION, text));
        }
        if !self.keeps_snapshot() {
            let text = "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ";
            return Err(Error::unsupported(text));
        }
        // The identity may still be the one from before a SET ROLE.
        self.seen_alone()?;
        let snapshot = find_snapshot(&self.database, &self.identity, name)?;
        let transaction = self.transaction();
        transaction.see(snapshot);
        (transaction.used, transaction.is_confirmed) = (true, true);
        Ok(())
    }

    /// Whether all statements of a transaction see the same state.
    pub(super) fn keeps_snapshot(&self) -> bool {
        self.transaction.as_ref().is_some_and(|t| t.holds_rows)
            || !matches!(self.settings.get("transaction_isolation"), Some("read committed" | "read uncommitted"))
    }

    /// Memory for a statement that begins now.
    pub(super) fn statement_memory(&self, meta: &MetaCatalog) -> Arc<StatementMemory> {
        let owner = Owner::statement(self.registered.pid, self.identity.tenant, meta, &self.settings);
        self.database.memory.statement(owner).with_meter(self.meter())
    }

    /// Looks up again who the session's role is, if a role or a tenant has changed since.
    ///
    /// # Errors
    /// 28000 if the role was dropped, 3D000 if the tenant was.
    fn refresh_identity(&mut self, meta: &Arc<MetaCatalog>, snapshot: &TenantSnapshot) -> Result<()> {
        let settings = self.settings.clone();
        let acting = settings.acting();
        let as_before = |(m, c, a): &(Arc<MetaCatalog>, Arc<TenantCatalog>, Acting)| {
            Arc::ptr_eq(m, meta) && Arc::ptr_eq(c, &snapshot.catalog) && a == acting
        };
        if self.identity_as_of.as_ref().is_some_and(as_before) {
            return Ok(());
        }
        let session = acting.session.as_ref().map_or(self.registered.info.role, |actor| actor.id);
        let role = acting.role.as_ref().map_or(session, |actor| actor.id);
        let known = |role| {
            identity_of(meta, snapshot, role).map_err(|e| match e.code() {
                SqlState::UNDEFINED_OBJECT => {
                    let text = format!("role \"{}\" does not exist", self.identity.role_name);
                    Error::new(SqlState::INVALID_AUTHORIZATION, text)
                }
                _ => e,
            })
        };
        let mut identity = narrow_identity(known(role)?, &snapshot.catalog, &self.registered.login);
        if role != session {
            identity.session_user = known(session)?.role_name;
        }
        self.identity = identity;
        self.identity_as_of = Some((meta.clone(), snapshot.catalog.clone(), acting.clone()));
        Ok(())
    }
}
