//! A node's SQL with all features: the shared state, and the entry points of the crates above it.

use std::ops::Deref;
use std::sync::Arc;

use sightline_alerts::samples::{self, Sample};
use sightline_channels::outbox::{self, Delivery, Failure, Next};
use sightline_context::database::{Database as SharedState, DatabaseOptions};
use sightline_context::identity::Startup;
use sightline_context::login::Login;
use sightline_fragments::Channel;
use sightline_lifecycle::record::try_ops;
use sightline_lifecycle::work::{self, Work, Worked};
use sightline_macros::boxed;
use sightline_plan::PlannerRuntime;
use sightline_session::chart::{Request, token};
use sightline_session::session::{Session, temporary};
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::cluster::Tenure;
use sightline_storage::command::Op;
use sightline_storage::engine::{Engine, TenantSnapshot};
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TenantId};

/// A node's SQL. It dereferences to the state that all sessions share: the engine, the options, the register of sessions.
pub struct Database {
    state: Arc<SharedState>,
    /// What planning and execution share; its runtime owns the memory pool.
    pub plan: Arc<PlannerRuntime>,
}

impl Database {
    /// Sets up the memory pool, the caches and all features over the engine.
    ///
    /// # Errors
    /// XX000 if the options do not fit together.
    pub fn new(engine: Arc<Engine>, options: DatabaseOptions) -> Result<Arc<Database>> {
        crate::install_features();
        let state = SharedState::new(engine, options)?;
        sightline_fragments::share_maintenance(&state);
        Ok(Arc::new(Database { plan: state.share_extension(), state }))
    }

    /// Opens a session: finds the tenant and role, checks LOGIN and CONNECT, counts the connection.
    ///
    /// # Errors
    /// With PostgreSQL's texts, which clients match: 3D000, 28000, 42501 for CONNECT, 53300. 57P03 unless this node is the
    /// tenant's home and reaches a majority.
    #[boxed]
    pub async fn connect(self: &Arc<Self>, startup: Startup) -> Result<Session> {
        let name = if startup.database.is_empty() { &startup.user } else { &startup.database };
        self.pass_login_barrier(name, startup.wants_replica()).await?;
        Session::connect(&self.state, startup)
    }

    /// As [`connect`](Database::connect), for a client that has presented this credential.
    #[boxed]
    pub async fn connect_with(&self, startup: Startup, login: Arc<Login>) -> Result<Session> {
        let name = if startup.database.is_empty() { &startup.user } else { &startup.database };
        self.pass_login_barrier(name, startup.wants_replica()).await?;
        Session::connect_with(&self.state, startup, login)
    }

    /// Answers another node's request that belongs to a distributed query.
    ///
    /// # Errors
    /// 08006 if that node has closed the channel.
    #[boxed]
    pub async fn serve_fragment(&self, request: &[u8], channel: &mut dyn Channel) -> Result<()> {
        sightline_fragments::serve_request(&self.state, request, channel).await
    }

    /// Does for a group what a start does for a node without peers, before its first session.
    ///
    /// # Errors
    /// Those of the log.
    #[boxed]
    pub async fn open_tenure(&self, tenure: &Tenure) -> Result<()> {
        let meta = self.engine.meta();
        let tenants = meta.tenants.values().filter(|t| t.group == tenure.group).map(|t| t.id).collect::<Vec<_>>();
        self.reset_state(&tenants);
        for tenant in tenants {
            temporary::drop_all_schemas(&self.state, tenure, tenant).await?;
        }
        // Creating the table later would fail a client's transaction that defines something at that moment.
        match meta.tenants.get(DEFAULT_TENANT).filter(|tenant| tenant.group == tenure.group) {
            Some(tenant) => samples::create_metrics_table(&self.state, tenure, tenant.id).await,
            None => Ok(()),
        }
    }

    /// Makes every feature forget what a restart would forget of these tenants.
    pub fn reset_state(&self, tenants: &[TenantId]) {
        self.state.reset_tenants(tenants);
        sightline_alerts::reset_tenants(&self.state, tenants);
    }

    /// Drops the temporary relations of a tenant whose sessions have ended. After a failure its next home does.
    #[boxed]
    pub async fn drop_temporary_schemas(&self, tenure: &Tenure, tenant: TenantId) {
        drop(temporary::drop_all_schemas(&self.state, tenure, tenant).await);
    }

    /// Drops the temporary relations that sessions left behind before the last stop.
    #[boxed]
    pub async fn drop_leftovers(&self) {
        temporary::drop_leftovers(&self.state).await;
    }

    /// The name of the role that a token, or the signature of a request, stands for.
    ///
    /// # Errors
    /// 28000, without the reason.
    pub fn bearer_of(&self, tenant: &str, pass: &str, request: Option<&Request>) -> Result<String> {
        token::find_bearer(&self.state, tenant, pass, request)
    }

    /// Runs one attempt of a job. Dropping the future stops the work, and undoes it unless it is already durable.
    ///
    /// # Errors
    /// Those of its statements; 40001 if it kept losing races, or its lease is over.
    #[boxed]
    pub async fn work(self: &Arc<Self>, work: &Work) -> Result<Worked> {
        work::run_work(&self.state, work).await
    }

    /// What a channel does next. An attempt is recorded before it is returned.
    ///
    /// # Errors
    /// 3D000 or 42704 if the tenant or channel is gone; those of the disk.
    #[boxed]
    pub async fn next_delivery(self: &Arc<Self>, tenant: TenantId, channel: ObjectId) -> Result<Next> {
        outbox::next_delivery(&self.state, tenant, channel).await
    }

    /// Records the outcome of an attempt: the receiver's status, or a failure.
    ///
    /// # Errors
    /// As for [`next_delivery`](Database::next_delivery).
    #[boxed]
    pub async fn delivered(&self, delivery: &Delivery, result: &Result<Option<u16>, Failure>) -> Result<()> {
        outbox::record_delivery(&self.state, delivery, result).await
    }

    /// Proposes operations that were computed from a snapshot. Returns false if another writer was faster.
    ///
    /// # Errors
    /// Those of the log.
    #[boxed]
    pub async fn try_ops(&self, snapshot: &TenantSnapshot, ops: Vec<Op>) -> Result<bool> {
        try_ops(&self.state, None, snapshot, ops).await
    }

    /// As [`try_ops`](Database::try_ops), for a snapshot that was read in this tenure.
    ///
    /// # Errors
    /// Those of the log; 57P01 or 08007 if the tenure closes.
    #[boxed]
    pub async fn try_ops_within(&self, tenure: &Tenure, snapshot: &TenantSnapshot, ops: Vec<Op>) -> Result<bool> {
        try_ops(&self.state, Some(tenure), snapshot, ops).await
    }

    /// Appends rows to a tenant's `sys.metrics`.
    ///
    /// # Errors
    /// Those of the log.
    #[boxed]
    pub async fn note_samples(&self, tenant: TenantId, samples: Vec<Sample>) -> Result<()> {
        samples::record_samples(&self.state, tenant, samples).await
    }
}

impl Deref for Database {
    type Target = Arc<SharedState>;

    fn deref(&self) -> &Arc<SharedState> {
        &self.state
    }
}

impl std::fmt::Debug for Database {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.state.fmt(f)
    }
}
