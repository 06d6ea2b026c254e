//! The context of one statement, and what a name in FROM can refer to.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::Duration;

use arrow::datatypes::SchemaRef;
use datafusion::catalog::TableProvider;
use serde::de::DeserializeOwned;
pub use sightline_authorization::relation::Relation;
use sightline_macros::boxed;
pub use sightline_passes::interrupt::run_blocking;
use sightline_storage::catalog::{MetaCatalog, TableDef, TenantDef, ViewDef};
use sightline_storage::command::Op;
use sightline_storage::snapshot::{TableSnapshot, TenantSnapshot};
use sightline_syntax::words::{self, given_name};
use sightline_types::error::Result;
use sightline_types::ids::RoleId;

use crate::advisory::{LockScope, Request};
use crate::catalog::by_oid::ByOid;
use crate::database::tenants::Question;
use crate::database::{Database, PendingCommit, calls, identity_of};
use crate::identity::Identity;
use crate::memory::StatementMemory;
use crate::resolve::TEMPORARY;
use crate::sequence::SessionSequences;
use crate::session_handle::SessionHandle;
use crate::settings::Settings;
use crate::transient_relation::{ALERT_ROWS, TransientRelation};

/// All that a statement sees while it is planned and run: one snapshot, one identity, the settings as of its start.
pub struct QueryContext {
    pub database: Arc<Database>,
    /// The tenant's state, a transaction's own writes included.
    pub snapshot: Arc<TenantSnapshot>,
    pub meta: Arc<MetaCatalog>,
    pub identity: Identity,
    pub settings: Arc<Settings>,
    /// The session's process id.
    pub pid: i32,
    /// `now()`: the start of the transaction, microseconds since 1970.
    pub now_us: i64,
    /// Stop the statement.
    pub limits: SessionHandle,
    /// What it holds.
    pub memory: Arc<StatementMemory>,
    /// Bytes of rows that its transaction can keep beside those it has.
    pub write_budget_bytes: u64,
    /// What the session has drawn from sequences.
    pub drawn: Arc<SessionSequences>,
    /// The statement is long, so planning it may take a while.
    pub long: bool,
    /// The length of the texts of all views that were planned for it.
    pub view_bytes: Arc<AtomicUsize>,
    /// Rows that the statement is writing, while they are held against the keys of their table.
    pub written: Option<Arc<TableSnapshot>>,
    /// Rows that the statement has at hand, which a query may name.
    pub given: Vec<Arc<TransientRelation>>,
    /// Relations of files by their names, for a statement that is planned again, so that they are not sampled again.
    pub opened_files: Vec<(String, Arc<dyn TableProvider>)>,
    /// What earlier parts of the statement have done, and the state with it: rows that are written are held against its keys,
    /// but nobody reads it.
    pub done: Option<Arc<(Vec<Op>, Arc<TenantSnapshot>)>>,
    /// Set by [`mark_uncacheable`](QueryContext::mark_uncacheable).
    pub timed: AtomicBool,
    /// What the catalog's functions look up again and again.
    pub by_oid: ByOid,
}

impl QueryContext {
    /// NOTIFY by a function.
    ///
    /// # Errors
    /// 22023 for what is no channel or payload; 54000 if the queue is full, which a COMMIT would find only later, and nobody if
    /// the statement has committed already.
    pub fn notify(&self, channel: &str, payload: &str) -> Result<()> {
        self.limits.notify(channel, payload)?;
        self.database.notifier.check_full(self.identity.tenant)
    }

    /// Waits for asynchronous work in a synchronous function, until the statement is interrupted.
    ///
    /// # Errors
    /// Those of the work; 57014, 57P01.
    pub fn wait_for<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        run_blocking(true, || block_on(Box::pin(self.limits.race(work))))?
    }

    /// Answers a question about the current state of any tenant, which this node need not hold.
    ///
    /// # Errors
    /// 3D000 if it is gone; 57P03 if its group has no majority.
    pub fn ask_tenant<T: DeserializeOwned>(&self, tenant: &TenantDef, question: &Question) -> Result<T> {
        let (engine, running, bit) = (&self.database.engine, &self.limits.0.running, 1 << tenant.group.0);
        let answer_here = || {
            if engine.is_clustered() && running.lock().current_groups & bit == 0 {
                self.wait_for(engine.barrier(&[tenant.group]))?;
                running.lock().current_groups |= bit;
            }
            self.database.answer_question(tenant.id, question)
        };
        match engine.holds_group(tenant.group).then(answer_here) {
            // The group may have left this node meanwhile.
            Some(answer) if answer.is_ok() || engine.holds_group(tenant.group) => calls::decode(&answer?),
            _ => self.wait_for(self.database.ask_home(tenant, question)),
        }
    }

    /// In a cluster, records a commit in progress until the end of the statement or the next call.
    pub fn set_pending_commit(&self, pending: PendingCommit) {
        if self.database.engine.is_clustered() {
            self.limits.0.running.lock().pending_commit = pending;
        }
    }

    /// Whether there is a table with a primary key.
    pub fn has_keys(&self) -> bool {
        self.snapshot.catalog.tables.values().any(|t| t.primary_key().is_some())
    }

    /// The schemas that names without one are looked up in, in order; `"$user"` is put in.
    pub fn search_path(&self) -> Vec<String> {
        let user = &self.identity.role_name;
        self.settings.search_path().into_iter().map(|s| if s == "$user" { user.clone() } else { s }).collect()
    }

    /// Where relations without a schema are looked up: [`search_path`](QueryContext::search_path), and in front of it the
    /// session's temporary relations, if it has any and the path doesn't name them itself.
    pub fn relation_path(&self) -> Vec<String> {
        let mut path = self.search_path();
        let has_any = self.snapshot.catalog.schemas.contains_key(&self.temporary_name());
        if has_any && !path.iter().any(|s| s == TEMPORARY) {
            path.insert(0, TEMPORARY.to_string());
        }
        path
    }

    /// The schema of the session's temporary relations, which may not exist.
    pub fn temporary_name(&self) -> String {
        format!("{TEMPORARY}_{}", self.pid)
    }

    /// Who a role of the tenant is, or an operator.
    ///
    /// # Errors
    /// 42704 if there is no such role, 3D000 if the tenant is gone.
    pub fn identity_of(&self, role: RoleId) -> Result<Identity> {
        identity_of(&self.meta, &self.snapshot, role)
    }

    /// For a look at whether a view still plans, nothing more: with its `search_path`, and without regard to rights.
    ///
    /// # Errors
    /// 22023 for a `search_path` that can't be set.
    pub fn of_view(&self, view: &ViewDef) -> Result<QueryContext> {
        let mut settings = (*self.settings).clone();
        settings.set("search_path", Some(&view.search_path))?;
        Ok(QueryContext {
            database: self.database.clone(),
            snapshot: self.snapshot.clone(),
            meta: self.meta.clone(),
            identity: Identity { superuser: true, read_files: true, ..self.identity.clone() },
            settings: Arc::new(settings),
            pid: self.pid,
            now_us: self.now_us,
            limits: self.limits.clone(),
            memory: self.memory.clone(),
            write_budget_bytes: self.write_budget_bytes,
            drawn: self.drawn.clone(),
            long: self.long,
            view_bytes: self.view_bytes.clone(),
            written: None,
            given: Vec::new(),
            opened_files: Vec::new(),
            done: None,
            timed: AtomicBool::new(false),
            by_oid: ByOid::default(),
        })
    }

    /// The columns of a table as queries see them.
    pub fn schema_of(&self, table: &Arc<TableDef>) -> SchemaRef {
        let seen = self.snapshot.tables.get(&table.id).filter(|seen| Arc::ptr_eq(&seen.def, table));
        seen.map_or_else(|| table.arrow_schema(), |seen| seen.schema())
    }

    /// The same statement, looking at another state and at rows that it is writing.
    pub fn with_snapshot(&self, snapshot: Arc<TenantSnapshot>, written: Option<Arc<TableSnapshot>>) -> QueryContext {
        QueryContext {
            database: self.database.clone(),
            snapshot,
            meta: self.meta.clone(),
            identity: self.identity.clone(),
            settings: self.settings.clone(),
            pid: self.pid,
            now_us: self.now_us,
            limits: self.limits.clone(),
            memory: self.memory.clone(),
            write_budget_bytes: self.write_budget_bytes,
            long: self.long,
            view_bytes: self.view_bytes.clone(),
            drawn: self.drawn.clone(),
            written,
            given: self.given.clone(),
            opened_files: self.opened_files.clone(),
            done: self.done.clone(),
            timed: AtomicBool::new(false),
            by_oid: ByOid::default(),
        }
    }

    /// The same statement after a part of it has made these operations.
    ///
    /// # Errors
    /// Those of applying them.
    pub fn with_pending_ops(&self, ops: &[Op]) -> Result<QueryContext> {
        let mut ctx = self.with_snapshot(self.snapshot.clone(), self.written.clone());
        let (mut all, before) = match &self.done {
            Some(done) => (done.0.clone(), done.1.clone()),
            None => (Vec::new(), self.snapshot.clone()),
        };
        all.extend_from_slice(ops);
        ctx.done = Some(Arc::new((all, Arc::new(before.with_ops(ops, self.now_us)?.0))));
        Ok(ctx)
    }

    /// The same statement, looking at what it has done so far.
    pub fn with_pending_snapshot(self: &Arc<QueryContext>) -> Arc<QueryContext> {
        match &self.done {
            Some(done) => Arc::new(self.with_snapshot(done.1.clone(), None)),
            None => self.clone(),
        }
    }

    /// The rows at hand that go by this name.
    pub fn given_named(&self, name: &str) -> Option<Arc<TransientRelation>> {
        if name == ALERT_ROWS { self.limits.alert_rows() } else { self.given.get(words::given_place(name)?).cloned() }
    }

    /// The same statement with rows at hand, and the name that they go by.
    pub fn with_given(&self, given: Arc<TransientRelation>) -> (Arc<QueryContext>, String) {
        let mut ctx = self.with_snapshot(self.snapshot.clone(), self.written.clone());
        ctx.given.push(given);
        let name = given_name(ctx.given.len() - 1);
        (Arc::new(ctx), name)
    }

    /// An OID for a new definition that others must refer to before it is applied.
    ///
    /// # Errors
    /// 54000 if none are left.
    pub fn reserve_oid(&self) -> Result<u32> {
        self.database.engine.reserve_oids(&self.snapshot, 1)
    }
}

/// Where a plan is valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlanScope {
    /// In other statements too, so it may be cached.
    Shared,
    /// In this statement only, but on any node.
    Statement,
    /// In this statement and on this node only, because it reads the session or the system catalog through the context.
    Session,
}

/// Finds the [`PlanScope`] of what has been planned since [`QueryContext::track_plan`].
///
/// A plan can reach its session only through a clone of the `Arc`, so the tracker counts clones. Unlike a flag, the count cannot
/// be forgotten, and it falls again when a call such as `current_user` in a policy is folded into a constant. It does not see a
/// derived context: a caller that plans in one must track that, and mark its own.
pub struct PlanTracker<'a> {
    ctx: &'a Arc<QueryContext>,
    holders: usize,
}

impl QueryContext {
    /// Keeps the statement's plan out of the cache. Call it when planning depends on anything outside the cache's key, such as the
    /// time, the rows of a table or a failure that may be transient.
    pub fn mark_uncacheable(&self) {
        self.timed.store(true, Ordering::Relaxed);
    }

    /// Call it before planning.
    pub fn track_plan(self: &Arc<QueryContext>) -> PlanTracker<'_> {
        PlanTracker { ctx: self, holders: Arc::strong_count(self) }
    }
}

impl PlanTracker<'_> {
    /// The plan must still exist.
    pub fn find_scope(&self) -> PlanScope {
        if Arc::strong_count(self.ctx) != self.holders {
            PlanScope::Session
        } else if self.ctx.timed.load(Ordering::Relaxed) {
            PlanScope::Statement
        } else {
            PlanScope::Shared
        }
    }
}

/// Takes a lock for a session, waiting if necessary.
///
/// # Errors
/// 40P01, 55P03 after `timeout`, 53200; those of the barrier.
#[boxed]
pub async fn acquire_lock(
    database: &Database,
    session: &SessionHandle,
    request: Request,
    timeout: Option<Duration>,
) -> Result<()> {
    /// Releases a session-level lock whose statement fails. Other locks end with the transaction.
    struct Unconfirmed<'a>(&'a Database, Option<Request>);

    impl Drop for Unconfirmed<'_> {
        fn drop(&mut self) {
            if let Some(request) = self.1.filter(|request| request.lasts == LockScope::Session) {
                self.0.advisory.unlock(&request);
            }
        }
    }

    if database.advisory.try_lock(request)? {
        return Ok(());
    }
    session.meter().release_slot();
    let _paused = session.meter().pause_timing();
    database.advisory.lock(request, timeout, database.engine.clock().now_us()).await?;
    // The previous holder may have left because another node leads the group now.
    let mut unconfirmed = Unconfirmed(database, Some(request));
    database.engine.tenure_barrier(session.tenure()).await?;
    unconfirmed.1 = None;
    Ok(())
}

impl std::fmt::Debug for QueryContext {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("QueryContext").field("identity", &self.identity).field("pid", &self.pid).finish_non_exhaustive()
    }
}

/// A statement with a longer text is planned off the async threads, which costs more than planning a short one.
pub const LONG_BYTES: usize = 512;

impl QueryContext {
    /// Whether planning takes a while: the statement's text is long, or those of its views are.
    pub fn is_long(&self) -> bool {
        self.long || self.view_bytes.load(Ordering::Relaxed) > LONG_BYTES
    }
}

/// Polls a future on this thread until it is ready. Unlike `futures::executor::block_on` it can be nested, which a query
/// inside a function needs: its planning waits for table samples.
pub fn block_on<T>(mut work: Pin<Box<impl Future<Output = T>>>) -> T {
    /// Each call has its own flag, because a nested call may consume the thread's unpark token.
    struct Wakeup(Thread, AtomicBool);

    impl Wake for Wakeup {
        fn wake(self: Arc<Self>) {
            self.1.store(true, Ordering::Release);
            self.0.unpark();
        }
    }

    let wakeup = Arc::new(Wakeup(thread::current(), AtomicBool::new(false)));
    let waker = Waker::from(wakeup.clone());
    loop {
        if let Poll::Ready(output) = work.as_mut().poll(&mut Context::from_waker(&waker)) {
            return output;
        }
        while !wakeup.1.swap(false, Ordering::Acquire) {
            thread::park();
        }
    }
}
