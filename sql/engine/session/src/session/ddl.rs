//! Concurrent DDL: how a statement that changes the catalog waits for the transactions that use the same objects.
//!
//! 1. It locks the relations that it is about to scan, so that it sees their latest state and does not scan them in vain.
//! 2. It runs. Comparing the catalogs before and after gives its [`footprint`].
//! 3. It locks the footprint until the transaction ends.
//! 4. If it had to wait, or a conflicting change was committed before it had the locks, it is undone and runs again.
//!
//! Locks only avoid failures. Correctness rests on COMMIT, which checks the footprint against the latest catalog, and proposes
//! its command for exactly that version.

mod entry;
pub(super) mod footprint;

use datafusion::scalar::ScalarValue;
use sightline_context::advisory::{Key, Request};
use sightline_context::authorize::{Action, authorize};
use sightline_context::dependencies::named_relations;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::resolve_relation;
use sightline_macros::boxed;
use sightline_storage::catalog::TenantCatalog;
use sightline_storage::cluster::CONCURRENT_DDL_LEVEL;
use sightline_storage::command::{Command, Op};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::Body;
use sightline_syntax::parser::feature::Audit;
use sightline_syntax::parser::index::IndexStatement;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sqlparser::ast::{ObjectName, Query};

use self::footprint::{Claim, Resource, has_conflict, list_claims};
use super::audit::Runner;
use super::class::classify_statement;
use super::transaction::{Transaction, serialization_failure};
use super::{Prepared, Session, TRIES_MAX};
use crate::answer::Answer;
use crate::statement::index::spares_writers;
use crate::statement::table::only_validates;

/// A transaction that holds this many locks takes no more for DDL, so that a large migration cannot fill the lock table.
const LOCKS_MAX: usize = 4096;

impl Session {
    /// Whether a statement may change the catalog, and is not part of another that does.
    pub(crate) fn starts_ddl(&self, body: &Body) -> bool {
        matches!(classify_statement(body).audit, Audit::Change(_) | Audit::Always(_))
            && !matches!(body, Body::Copy(_))
            && !self.transaction.as_ref().is_some_and(Transaction::is_in_attempt)
    }

    /// Runs a statement for which [`starts_ddl`](Session::starts_ddl) holds.
    ///
    /// # Errors
    /// Those of the statement; 40001, 40P01, 55P03.
    pub(crate) async fn run_ddl(
        &mut self,
        prepared: &Prepared,
        parameters: Vec<ScalarValue>,
        run: Runner,
    ) -> Result<Answer> {
        let (engine, tenant) = (self.database.engine.clone(), self.identity.tenant);
        let (mark, notices) = (self.database.advisory.mark(), self.notices.len());
        let said = self.registered.voice.said.lock().mark();
        for _ in 0..TRIES_MAX {
            self.lock_targets(&prepared.statement.body, mark).await?;
            let keep = self.keeps_snapshot();
            let can_retry = !keep && !self.transaction().keeps_catalog();
            let seen = self.transaction().begin_attempt(&engine, tenant, keep)?;
            let result = match run(self, prepared, parameters.clone()).await {
                Ok(answer) if can_retry => self.confirm_attempt(&seen, mark).await.map(|holds| holds.then_some(answer)),
                Ok(answer) => self.lock_definitions().await.map(|()| Some(answer)),
                Err(error) => Err(error),
            };
            if let Some(result) = result.transpose() {
                self.transaction.iter_mut().for_each(Transaction::end_attempt);
                return result;
            }
            self.transaction().undo_attempt(&engine).await;
            self.notices.truncate(notices);
            self.registered.voice.said.lock().undo(said);
            self.sequences_after_rollback()?;
            self.limits().check()?;
            self.settle().await?;
        }
        Err(serialization_failure())
    }

    /// Tries to commit the creation of hidden tables at once, so that others who need them do not wait for this block. The
    /// statement still has to create those that are missing afterwards.
    ///
    /// # Errors
    /// 25006; those of taking a snapshot.
    #[boxed]
    pub async fn create_shared_tables(&mut self, ops: Vec<Op>) -> Result<()> {
        let (engine, tenant) = (self.database.engine.clone(), self.identity.tenant);
        let is_pinned = self.keeps_snapshot() || self.transaction().keeps_catalog();
        if ops.is_empty() || is_pinned || !self.shares_transaction() || !engine.meta().supports(CONCURRENT_DDL_LEVEL) {
            return Ok(());
        }
        self.writable()?;
        let (now, at) = (engine.snapshot(tenant)?, engine.clock().now_us());
        if let Ok((after, _)) = now.with_ops(&ops, at) {
            let requests = self.list_requests(&list_claims(&now.catalog, &after.catalog));
            if !requests.iter().any(|request| self.database.advisory.is_taken(request)) {
                // It fails if another block was faster.
                drop(engine.propose(Command::new(Some(tenant), at, now.index, ops).within(Some(self.tenure()))).await);
            }
        }
        self.settle().await
    }

    /// Locks the footprint of changes that cannot be made again. If they are outdated by then, COMMIT fails.
    ///
    /// # Errors
    /// 40P01, 55P03; what an operation does wrong.
    pub(super) async fn lock_definitions(&mut self) -> Result<()> {
        let claims = self.take_new_claims()?.unwrap_or_default();
        let requests = self.list_requests(&claims);
        self.acquire_locks(&requests, self.database.advisory.mark()).await.map(drop)
    }

    pub(super) fn has_new_claims(&self) -> bool {
        self.transaction.as_ref().is_some_and(Transaction::has_new_claims)
    }

    async fn lock_targets(&mut self, body: &Body, mark: u64) -> Result<()> {
        // A job that replaces a table's rows may load for hours.
        let is_reload = matches!(body, Body::Truncate(_)) && !self.is_client();
        let Some(targets) = Targets::find(body).filter(|_| !is_reload && self.writable().is_ok()) else {
            return Ok(());
        };
        let mut locked = Vec::new();
        // After a wait, the names may lead to other relations.
        loop {
            let claims = targets.list_claims(&*self.write_context()?);
            let requests = self.list_requests(&claims);
            if requests == locked {
                return Ok(());
            }
            self.acquire_locks(&requests, mark).await?;
            self.settle().await?;
            locked = requests;
        }
    }

    /// Locks the footprint of the statement that has just run on the catalog `seen`. Returns false if it must run again.
    async fn confirm_attempt(&mut self, seen: &TenantCatalog, mark: u64) -> Result<bool> {
        if !self.has_new_claims() {
            return Ok(true);
        }
        let Some(claims) = self.take_new_claims()? else { return Ok(false) };
        let requests = self.list_requests(&claims);
        let missing = requests.iter().filter(|request| !self.database.advisory.holds(request));
        let tables = missing.filter_map(|request| request.key.table()).map(TableId).collect::<Vec<_>>();
        if self.acquire_locks(&requests, mark).await? {
            return Ok(false);
        }
        let now = self.database.engine.snapshot(self.identity.tenant)?;
        let is_overtaken = |base: &TenantSnapshot| {
            let count_changes = |state: &TenantSnapshot, id| state.tables.get(&id).map(|table| table.changes());
            tables.iter().any(|id| count_changes(base, *id) != count_changes(&now, *id))
        };
        let has_missed_rows = self.transaction().last_base().is_some_and(|base| is_overtaken(base));
        Ok(!has_missed_rows && !has_conflict(&claims, seen, &now.catalog))
    }

    fn take_new_claims(&mut self) -> Result<Option<Vec<Claim>>> {
        let Some(transaction) = &mut self.transaction else { return Ok(None) };
        transaction.take_new_claims(&self.database.engine, self.identity.tenant)
    }

    /// The locks for these claims, those of tables first. What the transaction has created itself needs none.
    fn list_requests(&self, claims: &[Claim]) -> Vec<Request> {
        let base = self.transaction.as_ref().and_then(Transaction::last_base);
        let public = claims.iter().filter(|claim| base.is_none_or(|base| claim.resource.oid() < base.catalog.next_oid));
        let mut requests =
            Vec::from_iter(public.map(|claim| self.build_request(claim.resource.to_key(), claim.is_shared)));
        requests.sort_by_key(|request| (request.key.table().is_none(), request.shared));
        requests
    }

    /// Returns whether it had to wait. The locks since `mark` may have been released then.
    async fn acquire_locks(&mut self, requests: &[Request], mark: u64) -> Result<bool> {
        let (database, pid) = (self.database.clone(), self.registered.pid);
        let (locks, mut next, mut has_waited) = (&database.advisory, 0, false);
        while let Some(request) = requests.get(next).filter(|_| locks.count_held(pid) < LOCKS_MAX) {
            next += 1;
            if locks.holds(request) || locks.try_lock(*request)? {
                continue;
            }
            // Users cannot choose the order of these locks, so waiting with some of them would cause deadlocks. A wait for
            // writers keeps its locks, since several busy tables might never be free at once.
            if matches!(request.key, Key::Catalog(_)) {
                locks.end_transaction(pid, mark);
                next = 0;
            }
            self.wait_for_lock(*request).await?;
            if next == 0 && requests.iter().any(|other| other.key.table().is_some() && locks.is_taken(other)) {
                locks.end_transaction(pid, mark);
            }
            has_waited = true;
        }
        Ok(has_waited)
    }
}

/// The relations that a statement locks before it runs.
enum Targets<'a> {
    Altered(&'a ObjectName),
    /// A table whose definition changes in a way that its writers need not know.
    Annotated(&'a ObjectName),
    Truncated(&'a [ObjectName]),
    /// Those that a query names, and what of them must not change.
    Read(&'a Query, fn(u32) -> Resource),
}

impl Targets<'_> {
    fn find(body: &Body) -> Option<Targets<'_>> {
        match body {
            Body::AlterTable(alter) if only_validates(alter) => Some(Targets::Annotated(&alter.name)),
            Body::AlterTable(alter) => Some(Targets::Altered(&alter.name)),
            Body::Index(statement) if let IndexStatement::Create(create) = &**statement => {
                Some(if spares_writers(create) {
                    Targets::Annotated(&create.table)
                } else {
                    Targets::Altered(&create.table)
                })
            }
            Body::Truncate(truncate) => Some(Targets::Truncated(&truncate.names)),
            Body::CreateView(view) => Some(Targets::Read(&view.query, Resource::Content)),
            // A copy does not keep pushed data from adding columns to the original.
            Body::CreateTable(table) if !table.temporary => {
                Some(Targets::Read(table.query.as_ref()?, Resource::Identity))
            }
            _ => None,
        }
    }

    /// Leaves out what is missing or forbidden, which the statement itself reports.
    fn list_claims(&self, ctx: &QueryContext) -> Vec<Claim> {
        let find_table = |name: &ObjectName| match resolve_relation(ctx, name) {
            Ok(Relation::Table(table)) => Some(table),
            _ => None,
        };
        let claim_rows = |table| Resource::Rows(ctx.snapshot.catalog.find_root(table).0).write();
        let find_owned =
            |name| find_table(name).filter(|table| authorize(&ctx.identity, Action::ChangeTable(table)).is_ok());
        match self {
            Targets::Altered(name) => find_owned(name)
                .map_or_else(Vec::new, |table| vec![claim_rows(table.id), Resource::Content(table.id.0).write()]),
            Targets::Annotated(name) => {
                Vec::from_iter(find_owned(name).map(|table| Resource::Content(table.id.0).write()))
            }
            Targets::Truncated(names) => {
                let tables = names.iter().filter_map(find_table);
                let allowed = tables.filter(|table| authorize(&ctx.identity, Action::Truncate(table)).is_ok());
                allowed.map(|table| claim_rows(table.id)).collect()
            }
            Targets::Read(query, wrap) => {
                named_relations(ctx, query).into_iter().map(|(_, oid)| wrap(oid).read()).collect()
            }
        }
    }
}
