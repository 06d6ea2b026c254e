//! What all sessions of a node share: storage, memory, plans, the register of sessions.

pub mod calls;
pub mod home;
pub mod tenants;

use std::any::{Any, TypeId};
use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
pub use sightline_activity::session::SessionInfo;
use sightline_scan::table::{Table, TableOptions};
pub use sightline_settings::system::QueueOptions;
use sightline_storage::catalog::access::Acl;
use sightline_storage::catalog::{MetaCatalog, RoleDef, TenantCatalog, TenantDef};
use sightline_storage::cluster::{Tenure, all_groups};
use sightline_storage::engine::Engine;
use sightline_storage::records::RecordKey;
use sightline_storage::snapshot::{TableSnapshot, TenantSnapshot};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{READ_SERVER_FILES, RoleId, TenantId, WRITE_SERVER_FILES};
use sightline_types::password::Verifier;
use sightline_types::privileges::{Grantable, Privileges};
use tokio::sync::Notify;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::home::BackgroundWork;
use crate::advisory::Locks;
use crate::answer::Notice;
use crate::audit::StatementNotes;
use crate::audit::queue::AuditQueue;
use crate::authorize::members::{MANAGE_TENANT, roles_of};
use crate::catalog::row_cache::CatalogRowCache;
use crate::catalog::vacuum_stats::VacuumStats;
use crate::conflict_queue::ConflictQueue;
use crate::exported_snapshot::ExportedSnapshots;
use crate::identity::{Identity, Startup};
use crate::latency::Latencies;
use crate::live::InputRecorder;
use crate::login::{Login, Scope};
use crate::memory::{Memory, StatementMemory};
use crate::meter::Meter;
use crate::notify::{Notifier, NotifyState};
use crate::progress::Progress;
use crate::registry::{self, NodeState};
use crate::s3_files::S3Files;
use crate::secret_key::SecretKey;
use crate::sequence::Sequences;
use crate::session_handle::{CursorInfo, PreparedStatementInfo};
use crate::settings::Acting;
use crate::settings::system::Configuration;
use crate::slow_queries::SlowQueries;
use crate::statement_stats::{Measured, StatementStats};
use crate::trace::{Origin, SessionTrace, Tracer};
use crate::transaction_id::{CurrentTransaction, TransactionIds};
use crate::user::narrow_identity;

/// Connections kept for superusers, so that they can look into a full server.
const RESERVED_CONNECTIONS: usize = 3;
/// What tools connect to before they know a database; it stands for the default tenant.
pub const ALIAS: &str = "postgres";

/// How to set up a node's SQL.
#[derive(Clone, Debug)]
pub struct DatabaseOptions {
    /// Partitions of a plan; 0 is the number of cores.
    pub threads: usize,
    /// The most client connections of all tenants.
    pub max_connections: usize,
    pub queue: QueueOptions,
    /// e.g. `0.1.0`.
    pub version: String,
    /// The most bytes of results that are kept for queries that come again; 0 for none.
    pub result_cache_bytes: u64,
    /// The folder that files of the server are read from and written to; none for no files.
    pub file_root: Option<PathBuf>,
    /// The buckets that files are read from and written to.
    pub s3_files: Arc<S3Files>,
    /// What secrets are sealed by.
    pub secret_key: SecretKey,
}

/// A node's SQL. A feature adds no field here: it registers a [`NodeState`].
pub struct Database {
    pub engine: Arc<Engine>,
    pub options: DatabaseOptions,
    /// The settings and limits that can change while the node runs.
    pub configuration: Configuration,
    /// The state of the layers and features above, one value for each [`NodeState`].
    extensions: Vec<(TypeId, Arc<dyn Any + Send + Sync>)>,
    /// What every scan of a table starts from.
    tables: TableOptions,
    pub(crate) catalog_rows: CatalogRowCache,
    /// Who may hold how much memory.
    pub memory: Arc<Memory>,
    /// When it was opened, microseconds since 1970.
    pub started_us: i64,
    /// The numbers of sequences that are reserved.
    pub sequences: Sequences,
    pub(crate) transaction_ids: TransactionIds,
    sessions: Mutex<HashMap<i32, Arc<Registered>>>,
    next_pid: AtomicI32,
    background: Arc<BackgroundWork>,
    /// Who changes which table in turn.
    pub turns: Arc<ConflictQueue>,
    /// Who commits to which table in turn, while a load is held against the rows that came to it last.
    pub loads: Arc<ConflictQueue>,
    /// What sessions lock for each other.
    pub advisory: Locks,
    /// Wakes the scheduler when a schedule or run changes. Only a shortcut: the scheduler also polls.
    pub jobs_changed: Notify,
    /// The same for the worker that delivers notifications.
    pub outbox_changed: Notify,
    /// What sessions tell each other.
    pub notifier: Notifier,
    /// When tables were vacuumed and analyzed.
    pub tended: VacuumStats,
    /// What statements have cost.
    pub tally: StatementStats,
    pub latencies: Latencies,
    pub slow_queries: SlowQueries,
    pub tracer: Arc<Tracer>,
    /// The events that wait for the audit log.
    pub audit: AuditQueue,
}

/// A session that is in the register and about to be opened.
pub struct Admission {
    pub identity: Identity,
    pub registered: Arc<Registered>,
    /// The settings of the node, the tenant and the role.
    pub defaults: Vec<(String, String)>,
    /// The settings that the caller asked for.
    pub settings: Vec<(String, String)>,
}

/// What is known of a role's password.
#[derive(Clone, Debug)]
pub struct Credential {
    /// None if the role has none, or does not exist.
    pub verifier: Option<Verifier>,
    /// `VALID UNTIL` is over.
    pub expired: bool,
    /// A superuser has a password: from then on nobody comes in without one.
    pub asked: bool,
}

/// A session in the register.
#[derive(Debug)]
pub struct Registered {
    /// What `alert_rows()` answers, while the DO of an alert runs.
    pub alert_rows: Mutex<Option<Arc<crate::transient_relation::TransientRelation>>>,
    /// Set during EXPLAIN ANALYZE of a write. It gets the plans whose nodes have written their own rows.
    pub load_plans: Mutex<Option<Vec<Arc<dyn datafusion::physical_plan::ExecutionPlan>>>>,
    pub transaction: Mutex<CurrentTransaction>,
    pub snapshots: Mutex<ExportedSnapshots>,
    pub pid: i32,
    pub secret: [u8; 32],
    pub info: SessionInfo,
    pub login: Arc<Login>,
    /// The running statement. Its `cancel` is a child of `end`.
    pub running: Mutex<Running>,
    /// What `set_config` asked for.
    pub settings: Mutex<Vec<Requested>>,
    /// What the session keeps under names.
    pub shown: Mutex<Shown>,
    /// How far its COPY is.
    pub progress: Mutex<Option<Arc<Progress>>>,
    /// What functions have to say beside their answers.
    pub notices: Mutex<Vec<Notice>>,
    pub voice: NotifyState,
    pub trace: Mutex<SessionTrace>,
    /// What the running live query has read.
    pub inputs: InputRecorder,
    /// Charges what it uses to the role that logged in.
    pub meter: Arc<Meter>,
    /// Cancelled when the session is terminated or its tenure closes.
    pub end: CancellationToken,
    /// The tenure in which it was admitted. It reads and commits in no other.
    pub tenure: Tenure,
}

/// A change of a setting that `set_config` asked for.
#[derive(Debug)]
pub struct Requested {
    pub name: String,
    /// None for the default.
    pub value: Option<String>,
    /// For the transaction only.
    pub local: bool,
    /// For the setting `role`: whose rights the session takes.
    pub acting: Option<Acting>,
}

/// What a session keeps under names, for `pg_cursors` and `pg_prepared_statements`.
#[derive(Debug, Default)]
pub struct Shown {
    pub cursors: BTreeMap<String, CursorInfo>,
    pub prepared: BTreeMap<String, PreparedStatementInfo>,
}

/// What a session does now.
#[derive(Clone, Debug, Default)]
pub struct Running {
    pub cancel: CancellationToken,
    /// When `statement_timeout` is over.
    pub deadline: Option<Instant>,
    pub query: String,
    /// `queryid` of its statement.
    pub query_id: i64,
    /// The statement, until it is counted.
    pub measured: Option<Measured>,
    pub started_us: i64,
    pub active: bool,
    /// Its rows are on their way.
    pub streams: bool,
    /// Between statements: the status of the transaction, as in ReadyForQuery, and since when.
    pub resting: u8,
    pub changed_us: i64,
    /// When the transaction block began; 0 without one.
    pub block_us: i64,
    pub application_name: Arc<str>,
    /// The session waits for its client, outside any transaction.
    pub is_idle: bool,
    pub pending_commit: PendingCommit,
    /// One bit for each group whose barrier the statement has passed in order to read other tenants.
    pub current_groups: u64,
    pub audit: StatementNotes,
}

/// A commit that is made in the middle of a statement, where an interrupt could hide its outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PendingCommit {
    #[default]
    None,
    /// A function runs a statement in a session of its own.
    Nested,
    /// The statement has proposed a command itself.
    Own,
}

/// A session and what it does, for `pg_stat_activity`.
#[derive(Clone, Debug)]
pub struct Activity {
    pub pid: i32,
    pub info: SessionInfo,
    /// The last statement's text, and its `queryid`.
    pub query: String,
    pub query_id: i64,
    /// When it began, microseconds since 1970; 0 before the first.
    pub started_us: i64,
    /// As PostgreSQL calls what it does: `active`, `idle`, `idle in transaction` …
    pub state: &'static str,
    /// Since when it does that, and its transaction began; 0 for never. Microseconds since 1970.
    pub changed_us: i64,
    pub transaction_us: i64,
    pub application_name: Arc<str>,
    /// How far its COPY is.
    pub progress: Option<Arc<Progress>>,
}

impl Database {
    /// Sets up the memory pool, the caches and the state of each feature. The registry must be installed.
    ///
    /// # Errors
    /// XX000 if the options do not fit together.
    pub fn new(engine: Arc<Engine>, options: DatabaseOptions) -> Result<Arc<Database>> {
        let memory = Memory::new(&engine);
        sightline_functions::share_memory(memory.budget().limit());
        let columns = Some(engine.columns().clone());
        let tables = TableOptions { columns, engine: Some(engine.clone()), ..TableOptions::default() };
        let sessions = Mutex::new(HashMap::new());
        let started_us = engine.clock().now_us();
        let mut database = Database {
            engine,
            configuration: Configuration::new(options.max_connections, options.queue),
            options,
            extensions: Vec::new(),
            tables,
            catalog_rows: CatalogRowCache::default(),
            memory,
            started_us,
            sequences: Sequences::default(),
            transaction_ids: TransactionIds::default(),
            sessions,
            next_pid: AtomicI32::new(1),
            background: Arc::default(),
            turns: Arc::default(),
            loads: Arc::default(),
            advisory: Locks::default(),
            jobs_changed: Notify::new(),
            outbox_changed: Notify::new(),
            notifier: Notifier::default(),
            tended: VacuumStats::default(),
            tally: StatementStats::default(),
            latencies: Latencies::default(),
            slow_queries: SlowQueries::default(),
            tracer: Arc::default(),
            audit: AuditQueue::default(),
        };
        let create = |state: &NodeState| Ok((state.type_id, (state.create)(&database)?));
        database.extensions = registry::entries().iter().map(create).collect::<Result<_>>()?;
        Ok(Arc::new(database))
    }

    /// How many statements of clients have ended since the start, and how long they took together.
    pub fn statements_ended(&self) -> (u64, Duration) {
        self.tally.read_totals()
    }

    /// The node's state of type `T`.
    ///
    /// # Panics
    /// If no feature has registered a [`NodeState`] of that type.
    pub fn extension<T: Any>(&self) -> &T {
        self.find_extension::<T>().downcast_ref().expect("it is stored under its type")
    }

    /// As [`extension`](Database::extension), for an owner that outlives the borrow.
    pub fn share_extension<T: Any + Send + Sync>(&self) -> Arc<T> {
        self.find_extension::<T>().clone().downcast().expect("it is stored under its type")
    }

    fn find_extension<T: Any>(&self) -> &Arc<dyn Any + Send + Sync> {
        let found = self.extensions.iter().find(|(type_id, _)| *type_id == TypeId::of::<T>());
        &found.expect("the feature has registered its state").1
    }

    /// A table as the plans of a statement see it.
    pub fn table(&self, snapshot: Arc<TableSnapshot>, tenant: TenantId, memory: &StatementMemory) -> Arc<Table> {
        let options = TableOptions { memory: Some(memory.pool()), meter: memory.meter(), ..self.tables.clone() };
        Table::new(snapshot, tenant, self.engine.objects(), options)
    }

    /// The caches that all scans share.
    pub fn table_options(&self) -> &TableOptions {
        &self.tables
    }

    /// Admits a client: finds tenant and role, checks LOGIN and CONNECT, counts the connection.
    ///
    /// # Errors
    /// With PostgreSQL's texts, which clients match: 3D000 `database "x" does not exist`, 28000
    /// `role "x" does not exist`, 42501 for CONNECT, 53300 `sorry, too many clients already`. 57P03 unless
    /// this node is the tenant's home.
    pub fn admit_client(&self, startup: Startup) -> Result<Admission> {
        let login = Login { address: startup.peer.map(|peer| peer.ip()), ..Login::default() };
        self.admit_login(startup, Arc::new(login))
    }

    /// As [`admit_client`](Database::admit_client), for a client that has presented this credential.
    pub fn admit_login(&self, startup: Startup, login: Arc<Login>) -> Result<Admission> {
        let meta = self.engine.meta();
        let name = if startup.database.is_empty() { &startup.user } else { &startup.database };
        let tenant = find_tenant(&meta, name);
        // Before the snapshot, which must be read within the tenure.
        let tenure = tenant.map(|t| self.choose_tenure(t, startup.wants_replica())).transpose()?;
        // The role is looked up first, as in PostgreSQL; without a tenant only operators are known.
        let snapshot = tenant.map(|t| self.engine.snapshot(t.id)).transpose()?;
        let role = find_role(&meta, snapshot.as_ref().map(|s| &*s.catalog), &startup.user)?;
        let missing = || Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"));
        let ((tenant, snapshot), tenure) = tenant.zip(snapshot).zip(tenure).ok_or_else(missing)?;
        let identity = narrow_identity(identify(&meta, tenant, &snapshot.catalog, &role), &snapshot.catalog, &login);
        may_connect(tenant, &role, &identity, &login)?;
        if !identity.superuser && snapshot.records.get(&RecordKey::of_restored_erasures()).is_some() {
            let message = format!("database \"{}\" is not currently accepting connections", tenant.name);
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .detail("It was restored, and later erasures are being repeated in it."));
        }
        if let Some(peer) = startup.peer {
            let mut checks = registry::entries::<registry::AddressCheck>().iter();
            checks.try_for_each(|check| (check.0)(self, &tenant.name, Some(&role.name), peer.ip()))?;
        }
        let registered = self.register(&identity, tenant, &role, &startup, login, tenure)?;
        let mut defaults = startup.defaults;
        defaults.extend(tenant.settings.iter().chain(&role.settings).cloned());
        Ok(Admission { identity, registered, defaults, settings: startup.parameters })
    }

    /// What is known of the password of the role that a client says it is, before anything else is told.
    ///
    /// # Errors
    /// XX001 for a stored verifier that is none.
    pub fn credential(&self, startup: &Startup) -> Result<Credential> {
        let meta = self.engine.meta();
        let name = if startup.database.is_empty() { &startup.user } else { &startup.database };
        let catalog = find_tenant(&meta, name).map(|t| self.engine.snapshot(t.id)).transpose()?;
        let role = find_role(&meta, catalog.as_ref().map(|c| &*c.catalog), &startup.user).ok();
        let stored = role.as_ref().and_then(|r| r.verifier.as_ref());
        let damaged = || Error::new(SqlState::DATA_CORRUPTED, "a stored password is damaged");
        let verifier = stored.map(|v| Verifier::parse(v.reveal()).ok_or_else(damaged)).transpose()?;
        let expired = role.as_ref().and_then(|r| r.valid_until).is_some_and(|t| t <= self.engine.clock().now_us());
        let superusers = meta.roles.values().filter(|r| r.superuser);
        let asked = superusers.into_iter().any(|r| r.verifier.is_some());
        Ok(Credential { verifier, expired, asked })
    }

    fn register(
        &self,
        identity: &Identity,
        tenant: &TenantDef,
        role: &RoleDef,
        startup: &Startup,
        login: Arc<Login>,
        tenure: Tenure,
    ) -> Result<Arc<Registered>> {
        let mut sessions = self.sessions.lock();
        let max_connections = self.configuration.limits.max_connections();
        let free = max_connections.saturating_sub(sessions.len());
        let too_many = |text: String| Err(Error::new(SqlState::TOO_MANY_CONNECTIONS, text));
        if free == 0 {
            return too_many("sorry, too many clients already".to_string());
        }
        if !role.superuser && free <= RESERVED_CONNECTIONS.min(max_connections / 2) {
            return too_many(
                "remaining connection slots are reserved for non-replication superuser connections".to_string(),
            );
        }
        let of_tenant = sessions.values().filter(|s| s.info.tenant == identity.tenant && !s.info.superuser).count();
        if !role.superuser && usize::try_from(tenant.connection_limit).is_ok_and(|limit| of_tenant >= limit) {
            return too_many(format!("too many connections for database \"{}\"", tenant.name));
        }
        let of_role = sessions.values().filter(|s| s.info.is(identity.tenant, role.id)).count();
        if !role.superuser && usize::try_from(role.connection_limit).is_ok_and(|limit| of_role >= limit) {
            return too_many(format!("too many connections for role \"{}\"", role.name));
        }
        Ok(self.enter(&mut sessions, identity, startup.peer, login, tenure))
    }

    /// Admits the node's own work in the name of a role, which need not have LOGIN. No connection limit applies.
    ///
    /// # Errors
    /// 42704 if there is no such role, 3D000 if the tenant is gone, 57P03 unless this node is its home.
    pub fn admit_internal(&self, tenant: TenantId, role: RoleId, settings: Vec<(String, String)>) -> Result<Admission> {
        self.admit_nested(tenant, role, settings, Arc::default())
    }

    /// As [`admit_internal`](Database::admit_internal), for work on behalf of a client, whose scope and claims apply.
    pub fn admit_nested(
        &self,
        tenant: TenantId,
        role: RoleId,
        settings: Vec<(String, String)>,
        login: Arc<Login>,
    ) -> Result<Admission> {
        let tenure = self.find_tenure(tenant)?;
        let (meta, snapshot) = (self.engine.meta(), self.engine.snapshot(tenant)?);
        let identity = narrow_identity(identity_of(&meta, &snapshot, role)?, &snapshot.catalog, &login);
        let defaults = meta.tenant(tenant).map(|t| t.settings.clone()).unwrap_or_default();
        let registered = self.enter(&mut self.sessions.lock(), &identity, None, login, tenure);
        Ok(Admission { identity, registered, defaults, settings })
    }

    /// Puts a session into the register, under a number of its own.
    fn enter(
        &self,
        sessions: &mut HashMap<i32, Arc<Registered>>,
        identity: &Identity,
        peer: Option<std::net::SocketAddr>,
        login: Arc<Login>,
        tenure: Tenure,
    ) -> Arc<Registered> {
        let pid = loop {
            let pid = self.make_pid(self.next_pid.fetch_add(1, Ordering::Relaxed));
            if pid != 0 && !sessions.contains_key(&pid) {
                break pid;
            }
        };
        let info = SessionInfo {
            tenant: identity.tenant,
            tenant_name: identity.tenant_name.clone(),
            role: identity.role,
            role_name: identity.role_name.clone(),
            user: login.identify_user(),
            superuser: identity.superuser,
            peer,
            connected_us: self.engine.clock().now_us(),
        };
        let end = tenure.closed.child_token();
        let registered = Arc::new(Registered {
            alert_rows: Mutex::default(),
            load_plans: Mutex::default(),
            transaction: Mutex::default(),
            snapshots: Mutex::default(),
            pid,
            secret: secret(),
            info,
            login,
            running: Mutex::new(Running { cancel: end.child_token(), ..Running::default() }),
            settings: Mutex::default(),
            shown: Mutex::default(),
            progress: Mutex::default(),
            notices: Mutex::default(),
            voice: NotifyState::default(),
            trace: Mutex::new(SessionTrace { origin: Origin::current(), executing: None }),
            inputs: InputRecorder::default(),
            meter: Arc::default(),
            end,
            tenure,
        });
        sessions.insert(pid, registered.clone());
        registered
    }

    /// The sessions of this node.
    pub fn list_sessions(&self) -> Vec<Arc<Registered>> {
        self.sessions.lock().values().cloned().collect()
    }

    /// Whether a session has not ended.
    pub fn has_session(&self, pid: i32) -> bool {
        self.sessions.lock().contains_key(&pid)
    }

    pub fn unregister(&self, pid: i32) {
        self.sessions.lock().remove(&pid);
    }

    /// CancelRequest: stops the running statement of the session with this process id and secret. Answers nothing.
    pub fn cancel(&self, pid: i32, secret: &[u8]) {
        let sessions = self.sessions.lock();
        // An older client sends the first 4 bytes only, as much as protocol 3.0 has room for.
        let matches = |s: &Registered| s.secret == *secret || (secret.len() == 4 && s.secret.starts_with(secret));
        if let Some(session) = sessions.get(&pid).filter(|s| matches(s)) {
            session.running.lock().cancel.cancel();
        }
    }

    /// Stops the running statement of a session, for `pg_cancel_backend`. False if there is no such session.
    pub fn cancel_backend(&self, pid: i32) -> bool {
        let sessions = self.sessions.lock();
        let found = sessions.get(&pid);
        if let Some(session) = found {
            session.running.lock().cancel.cancel();
        }
        found.is_some()
    }

    /// Ends a session, for `pg_terminate_backend`. False if there is no such session.
    pub fn terminate_backend(&self, pid: i32) -> bool {
        let sessions = self.sessions.lock();
        let found = sessions.get(&pid);
        if let Some(session) = found {
            session.end.cancel();
        }
        found.is_some()
    }

    /// Has the session change a setting before its next statement, for `set_config`.
    pub fn request_setting(&self, pid: i32, name: &str, value: Option<String>, local: bool) {
        if let Some(session) = self.sessions.lock().get(&pid) {
            session.settings.lock().push(Requested { name: name.to_string(), value, local, acting: None });
        }
    }

    /// All sessions and what they do.
    pub fn activity(&self) -> Vec<Activity> {
        let sessions = self.sessions.lock();
        let mut all = sessions
            .values()
            .map(|s| {
                let running = s.running.lock();
                Activity {
                    pid: s.pid,
                    info: s.info.clone(),
                    query: running.query.clone(),
                    query_id: running.query_id,
                    started_us: running.started_us,
                    state: match (running.active || running.streams, running.resting) {
                        (true, _) => "active",
                        (false, b'T') => "idle in transaction",
                        (false, b'E') => "idle in transaction (aborted)",
                        _ => "idle",
                    },
                    changed_us: running.changed_us,
                    transaction_us: if running.block_us != 0 || !(running.active || running.streams) {
                        running.block_us
                    } else {
                        running.started_us
                    },
                    application_name: running.application_name.clone(),
                    progress: s.progress.lock().clone(),
                }
            })
            .collect::<Vec<_>>();
        all.sort_by_key(|a| a.pid);
        all
    }

    /// To be called when no session is left: gives back the numbers of sequences that were reserved and not drawn, so that the
    /// next start goes on without a gap.
    pub fn settle_sequences(&self) {
        all_groups()
            .filter_map(|group| self.engine.homes().tenure(group))
            .for_each(|tenure| self.sequences.settle_group(&self.engine, &tenure, None));
    }

    /// Bytes of the temporary files of all statements.
    pub fn spilled_bytes(&self) -> u64 {
        self.memory.spilled()
    }

    /// How many sessions are in the tenant, apart from those on a replica.
    pub fn sessions_in(&self, tenant: TenantId) -> usize {
        self.sessions.lock().values().filter(|s| s.info.tenant == tenant && !s.tenure.is_replica()).count()
    }
}

impl std::fmt::Debug for Database {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Database").field("options", &self.options).finish_non_exhaustive()
    }
}

/// 32 random bytes.
fn secret() -> [u8; 32] {
    let (a, b) = (uuid::Uuid::new_v4(), uuid::Uuid::new_v4());
    let mut secret = [0; 32];
    secret[..16].copy_from_slice(a.as_bytes());
    secret[16..].copy_from_slice(b.as_bytes());
    secret
}

/// The tenant that a client calls by this name.
pub fn find_tenant<'a>(meta: &'a MetaCatalog, name: &str) -> Option<&'a Arc<TenantDef>> {
    let default = || meta.tenants.get(sightline_storage::catalog::tenant::DEFAULT_TENANT);
    meta.tenants.get(name).or_else(|| if name == ALIAS { default() } else { None })
}

/// The role with this name: the tenant's own, or else an operator's.
pub fn find_role(meta: &MetaCatalog, catalog: Option<&TenantCatalog>, name: &str) -> Result<Arc<RoleDef>> {
    let own = catalog.and_then(|c| c.roles.get(name));
    own.or_else(|| meta.roles.get(name))
        .cloned()
        .ok_or_else(|| Error::new(SqlState::INVALID_AUTHORIZATION, format!("role \"{name}\" does not exist")))
}

/// Who a role is in a tenant.
pub(crate) fn identify(meta: &MetaCatalog, tenant: &TenantDef, catalog: &TenantCatalog, role: &RoleDef) -> Identity {
    let roles = roles_of(meta, catalog, role, true);
    let owner = roles.contains(&tenant.owner) || roles.contains(&MANAGE_TENANT);
    Identity {
        tenant: tenant.id,
        tenant_name: tenant.name.clone(),
        role: role.id,
        role_name: role.name.clone(),
        session_user: role.name.clone(),
        access: catalog.access.clone(),
        database: of_tenant(tenant, role.superuser || owner, &roles),
        superuser: role.superuser,
        owner,
        create_db: role.create_db,
        create_role: role.create_role,
        read_files: role.superuser || roles.contains(&READ_SERVER_FILES),
        write_files: role.superuser || roles.contains(&WRITE_SERVER_FILES),
        refreshes: false,
        scope: Scope::All,
        user: None,
        roles,
    }
}

/// What somebody with these roles may do with the tenant itself.
pub fn of_tenant(tenant: &TenantDef, all: bool, roles: &[RoleId]) -> Privileges {
    if all {
        return Grantable::Database.all();
    }
    let usual = || Acl::usual(Grantable::Database, tenant.owner);
    let (held, _) = tenant.acl.clone().unwrap_or_else(usual).held(tenant.owner, |role| roles.contains(&role));
    let barred = roles.first().is_some_and(|own| tenant.no_connect.contains(own));
    if barred { held.without(Privileges::CONNECT) } else { held }
}

/// Who a role is, by its number, in the tenant of a snapshot.
///
/// # Errors
/// 42704 if there is no such role, 3D000 if the tenant is gone.
pub fn identity_of(meta: &MetaCatalog, snapshot: &TenantSnapshot, role: RoleId) -> Result<Identity> {
    let gone = || Error::new(SqlState::INVALID_CATALOG_NAME, "the database was dropped");
    let tenant = meta.tenant(snapshot.tenant).ok_or_else(gone)?;
    let roles = if role.is_operator() { &meta.roles } else { &snapshot.catalog.roles };
    let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("role with OID {role} does not exist"));
    let role = roles.values().find(|r| r.id == role).ok_or_else(missing)?;
    Ok(identify(meta, tenant, &snapshot.catalog, role))
}

/// LOGIN, and CONNECT on the tenant.
pub fn may_connect(tenant: &TenantDef, role: &RoleDef, identity: &Identity, login: &Login) -> Result<()> {
    if !role.login && login.needs_login_attribute() {
        let text = format!("role \"{}\" is not permitted to log in", role.name);
        return Err(Error::new(SqlState::INVALID_AUTHORIZATION, text));
    }
    if !identity.database.has(Privileges::CONNECT) {
        let text = format!("permission denied for database \"{}\"", tenant.name);
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, text).detail("User does not have CONNECT privilege."));
    }
    Ok(())
}
