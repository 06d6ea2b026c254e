//! One connection's user, tenant, settings and transaction.
//!
//! The life of a statement:
//!
//! 1. [`Session::parse`] makes statements of a query string ([`parser`](sightline_syntax::parser)).
//! 2. [`Session::prepare`] finds the types of its parameters and columns, planning it in a snapshot.
//! 3. [`Session::execute`] takes the transaction it belongs to, or makes one for it alone, and what that transaction sees:
//!    an immutable snapshot with the transaction's own operations laid over it.
//! 4. [`statement`](crate::statement) runs it: names are resolved, [`authorize`](sightline_context::authorize) gives its leave, a query becomes a
//!    stream, a change becomes operations kept in the [`transaction`]. Cancel and `statement_timeout` stop it until here.
//! 5. A transaction of one statement ends at once: its operations are proposed as one command, and when that returns they
//!    are durable. If somebody else changed what they were worked out for, the statement runs again from step 3.
//! 6. In a block, they wait for COMMIT, while [`row_locks`] and [`ddl`] keep others from the same rows and objects. A race
//!    lost anyway is 40001.
//! 7. The answer goes to the wire layer: rows still to be computed as they are read, or a command tag.

pub(crate) mod audit;
mod barrier;
mod block;
mod class;
mod commit;
mod configuration;
mod connect;
mod constraints;
mod context;
mod ddl;
mod end;
pub mod live;
pub(crate) mod locks;
mod metering;
mod narrowed;
mod notices;
mod notify;
pub mod portal;
mod prepare;
mod replica;
pub(crate) mod row_locks;
pub(crate) mod scan;
mod sequences;
pub(crate) mod spans;
mod speculation;
pub mod subscribed;
mod tally;
pub mod temporary;
pub mod transaction;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use datafusion::execution::memory_pool::{MemoryPool, MemoryReservation};
use datafusion::scalar::ScalarValue;
use parking_lot::Mutex;
use sightline_context::advisory::Request;
use sightline_context::answer::Notice;
use sightline_context::authorize::Allowed;
use sightline_context::conflict_queue::Turn;
use sightline_context::database::{Database, PendingCommit, Registered, Requested, Running};
use sightline_context::identity::Identity;
use sightline_context::memory;
use sightline_context::query::QueryContext;
use sightline_context::sequence::SessionSequences;
use sightline_context::session_handle::SessionHandle;
use sightline_context::settings::{self, Acting, Actor, Settings};
use sightline_context::statement_stats::Measured;
use sightline_macros::boxed;
use sightline_plan::{Planned, PlannerRuntime};
use sightline_storage::catalog::{MetaCatalog, TenantCatalog};
use sightline_storage::cluster::Tenure;
use sightline_storage::command::Op;
use sightline_syntax::parser::{Body, Statement, cut_name, mark_escape_strings, utility};
use sightline_syntax::statement_cache::SharedText;
use sightline_system::Lookup;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::portal::Portal;
pub(crate) use self::portal::{Declared, Opened};
pub(crate) use self::prepare::{Described, check_unchanged};
use self::transaction::{Committed, Transaction, serialization_failure};
use crate::answer::Answer;
use crate::exec::point::{self, Known};

/// How often a statement that lost a race runs again.
const TRIES_MAX: usize = 100;

/// How long the plan of `prepare` may be run, microseconds: `now()` in it is that of its making.
const FIRST_PLAN_US: i64 = 1_000_000;

/// Characters of a statement that others see.
const SHOWN_CHARS: usize = 1024;

/// A statement with its parameters' and columns' types known.
#[derive(Clone, Debug)]
pub struct Prepared {
    pub statement: Arc<Statement>,
    /// One a parameter, `$1` first.
    pub parameters: Vec<SqlType>,
    /// None if the statement answers no rows (NoData).
    pub columns: Option<Arc<[Column]>>,
    /// Whether it asks for one row by its key.
    pub(crate) point: Known,
    /// If it is a plain query of the system catalog.
    pub(crate) lookup: Option<Arc<Lookup>>,
    /// The client's text, if `statement` is only its template.
    pub(crate) shared: Option<Arc<SharedText>>,
}

impl Prepared {
    /// A text that may run as its template. Its columns are not known yet.
    pub(crate) fn of_shared(text: Arc<SharedText>) -> Prepared {
        let (statement, point) = (text.template.statement.clone(), Known::default());
        Prepared { statement, parameters: Vec::new(), columns: None, point, lookup: None, shared: Some(text) }
    }

    /// The query string that the client sent.
    fn source(&self) -> Arc<str> {
        self.shared.as_ref().map_or_else(|| self.statement.source.clone(), |text| text.sql.trim_start().into())
    }
}

/// The plan that `prepare` made to find out a statement's types, good for its execution if that comes next and nothing has
/// changed since.
#[derive(Debug)]
struct FirstPlan {
    statement: Arc<Statement>,
    ctx: Arc<QueryContext>,
    planned: Planned,
    /// When planning ended: a plan that took long must not be made twice.
    finished_us: i64,
}

impl FirstPlan {
    fn new(statement: &Arc<Statement>, ctx: Arc<QueryContext>, planned: Planned) -> FirstPlan {
        FirstPlan { statement: statement.clone(), finished_us: ctx.database.engine.clock().now_us(), ctx, planned }
    }
}

/// One connection.
pub struct Session {
    pub database: Arc<Database>,
    pub identity: Identity,
    /// The catalogs that `identity` was looked up in, and who it was to be.
    identity_as_of: Option<(Arc<MetaCatalog>, Arc<TenantCatalog>, Acting)>,
    registered: Arc<Registered>,
    pub settings: Arc<Settings>,
    transaction: Option<Transaction>,
    input: barrier::Input,
    /// Statements run now belong together until `end_implicit`.
    implicit: bool,
    /// The running statement is made of others.
    pub(crate) nested: bool,
    /// The running statement loads the members of a segment from a dump.
    pub(crate) loads_members: bool,
    /// The session has set `default_transaction_read_only`, as a dump of a whole server does before its roles.
    pub(crate) restores_roles: bool,
    /// The only statement of the implicit transaction so far, to run again if its commit loses a race.
    repeatable: Repeatable,
    /// Operations of a COPY that ended since the last statement.
    inbox: Arc<Inbox>,
    portals: BTreeMap<String, Portal>,
    /// For each kept statement whose columns DDL can change, the version of the catalog in which they last held.
    validated: BTreeMap<String, u64>,
    /// The turn of the running statement at the table that it changes.
    turn: Option<Turn>,
    /// How often the running statement lost a race.
    losses: usize,
    /// The lock on a table or object for which the running statement would have deadlocked.
    refused_lock: Option<Request>,
    /// The process id of the session whose statement has opened this one, and waits for it.
    pub caller: Option<i32>,
    temporary: temporary::Temporary,
    /// What it has drawn from sequences.
    pub(crate) drawn: Arc<SessionSequences>,
    first_plan: Option<FirstPlan>,
    /// The memory of the statement that began last, while it holds any.
    running_pool: Weak<dyn MemoryPool>,
    /// The length of the statement at hand.
    text_bytes: usize,
    notices: Vec<Notice>,
    /// The kind of the running statement, for messages.
    command: &'static str,
    reported: Vec<(&'static str, String)>,
    /// The settings that these are of.
    reported_of: Arc<Settings>,
    observer: Option<tally::Observer>,
}

enum Repeatable {
    Nothing,
    One(Prepared, Vec<ScalarValue>),
    Many,
}

/// What a COPY hands over to the block that it ran in.
#[derive(Debug, Default)]
pub(crate) struct Inbox {
    arrived: Mutex<Vec<PendingWrite>>,
}

/// Written rows that their transaction has yet to take.
#[derive(Debug, Default)]
pub struct PendingWrite {
    pub ops: Vec<Op>,
    /// What the operations count against the transaction's write budget.
    pub bytes: u64,
    /// The memory that holds their rows.
    pub reservation: Option<MemoryReservation>,
}

impl Inbox {
    pub(crate) fn put(&self, arrived: PendingWrite) {
        self.arrived.lock().push(arrived);
    }
}

impl Session {
    pub fn open(
        database: Arc<Database>,
        identity: Identity,
        registered: Arc<Registered>,
        defaults: Vec<(String, String)>,
        parameters: Vec<(String, String)>,
    ) -> Result<Session> {
        registered.meter.open_client_account(&database, identity.tenant, registered.info.role, &registered.login);
        let mut settings = Settings::default();
        settings.force("server_version", format!("15.18 (Sightline {})", database.options.version));
        settings.force("max_connections", database.options.max_connections.to_string());
        settings.force("memory_limit", settings::in_kilobytes(database.memory.budget().limit()));
        // What the node, the tenant and the role say was checked when it was said.
        settings.force("is_superuser", "on");
        settings.force("session_authorization", identity.role_name.clone());
        settings.set_scope(registered.login.scope);
        let none = Arc::new(Settings::default());
        let mut session = Session {
            database,
            identity,
            identity_as_of: None,
            registered,
            settings: none.clone(),
            transaction: None,
            input: barrier::Input::default(),
            implicit: false,
            nested: false,
            loads_members: false,
            observer: None,
            restores_roles: false,
            repeatable: Repeatable::Nothing,
            inbox: Arc::default(),
            portals: BTreeMap::new(),
            validated: BTreeMap::new(),
            turn: None,
            losses: 0,
            refused_lock: None,
            caller: None,
            temporary: temporary::Temporary::default(),
            drawn: Arc::default(),
            first_plan: None,
            running_pool: memory::none(),
            text_bytes: 0,
            notices: Vec::new(),
            command: "",
            reported: Vec::new(),
            reported_of: none,
        };
        // From here on a failure drops the session, which takes it out of the register.
        session.input.lag = replica::apply_replica_lag(&mut settings, &parameters)?;
        settings.adopt_system(session.database.configuration.get(), session.is_client());
        for (name, value) in defaults {
            // A value that is wrong by now keeps nobody out.
            if let Err(e) = settings::at_startup(&mut settings, &name, &value) {
                session.notice(Notice::warning(e.code(), e.message()));
            }
        }
        settings.force("is_superuser", if session.identity.superuser { "on" } else { "off" });
        for (name, value) in parameters {
            settings::at_startup(&mut settings, &name, &value)?;
        }
        settings.keep_as_initial();
        session.reported = settings.reported();
        session.settings = Arc::new(settings);
        session.reported_of = session.settings.clone();
        Ok(session)
    }

    /// What CancelRequest must present: process id and secret.
    pub fn cancel_key(&self) -> (i32, [u8; 32]) {
        (self.registered.pid, self.registered.secret)
    }

    /// Who connected, whatever SET ROLE says.
    pub(crate) fn login(&self) -> Actor {
        let info = &self.registered.info;
        Actor { id: info.role, name: info.role_name.as_str().into(), superuser: info.superuser }
    }

    /// Cancelled when somebody ends the session.
    pub fn end_token(&self) -> &CancellationToken {
        &self.registered.end
    }

    /// 57P01: what to report when [`end_token`](Session::end_token) is cancelled.
    pub fn end_error(&self) -> Error {
        self.limits().end_error()
    }

    /// The tenure in which the session runs.
    pub fn tenure(&self) -> &Tenure {
        &self.registered.tenure
    }

    /// Who speaks.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// The settings as of now.
    pub fn settings(&self) -> &Arc<Settings> {
        &self.settings
    }

    /// The wire layer calls it when it waits for the client: what only the next statement could use is let go, as an idle
    /// session must not pin a snapshot.
    pub fn rest(&mut self) {
        self.end_statement();
        self.first_plan = None;
        // A cancelled FETCH leaves its cursor in the middle of a batch.
        self.meter().stop_timing();
        self.end_locks();
        self.send_late();
        self.registered.running.lock().is_idle = self.transaction.is_none();
    }

    /// Releases what a transaction has locked that is no more. A statement by itself takes its locks while its rows are read, when its
    /// transaction has ended.
    fn end_locks(&self) {
        if self.transaction.is_none() {
            self.database.advisory.end_transaction(self.registered.pid, 0);
        }
    }

    /// `I` idle, `T` in a transaction block, `E` in a failed one.
    pub fn transaction_status(&self) -> u8 {
        match &self.transaction {
            Some(t) if t.failed => b'E',
            Some(t) if t.explicit => b'T',
            _ => b'I',
        }
    }

    /// Splits and parses a query string. An empty list is an empty query. A syntax error of any statement fails it all,
    /// as in PostgreSQL.
    ///
    /// # Errors
    /// 42601, 54001.
    pub fn parse(&self, sql: &str) -> Result<Vec<Arc<Statement>>> {
        PlannerRuntime::of(&self.database).texts.parse(sql)
    }

    /// A query string that need not be parsed, since others that differ only in literals were. It can be executed as it is;
    /// [`prepare_shared`](Session::prepare_shared) finds its columns.
    pub fn share(&self, sql: &str) -> Option<Prepared> {
        if self.has_escapes(sql) {
            return None;
        }
        let text = PlannerRuntime::of(&self.database).texts.share(sql)?;
        Some(Prepared::of_shared(Arc::new(text)))
    }

    /// A client's text as standard SQL. What the server has written or stored is that already.
    pub(crate) fn standardize<'a>(&self, sql: &'a str) -> Cow<'a, str> {
        if self.has_escapes(sql) { mark_escape_strings(sql).into() } else { sql.into() }
    }

    fn has_escapes(&self, sql: &str) -> bool {
        sql.contains('\\') && !self.settings.is_on("standard_conforming_strings")
    }

    /// The wire layer calls it when it takes a statement, before it is planned: a cancel from then on finds it.
    pub fn begin_statement(&self, statement: &Statement) {
        self.begin_text(statement, &statement.text);
    }

    /// As [`begin_statement`](Session::begin_statement), for one that is prepared or shared.
    pub fn begin_prepared(&self, prepared: &Prepared) {
        let Prepared { statement, shared, .. } = prepared;
        self.begin_text(statement, shared.as_ref().map_or(statement.text.as_str(), |shared| shared.text()));
    }

    fn begin_text(&self, statement: &Statement, text: &str) {
        let now_us = self.database.engine.clock().now_us();
        let measured = Measured::new(statement);
        let mut running = self.registered.running.lock();
        *running = Running {
            cancel: self.registered.end.child_token(),
            deadline: self.deadline(),
            query: beginning(text).to_string(),
            query_id: measured.id(),
            measured: Some(measured),
            started_us: now_us,
            active: true,
            changed_us: now_us,
            is_idle: false,
            pending_commit: PendingCommit::None,
            current_groups: 0,
            audit: sightline_context::audit::StatementNotes::new(statement.body.command()),
            ..std::mem::take(&mut *running)
        };
    }

    /// A statement is over: what the session does until the next.
    pub(crate) fn end_statement(&self) {
        let now_us = self.database.engine.clock().now_us();
        let name = self.settings.get("application_name").unwrap_or_default();
        let mut running = self.registered.running.lock();
        (running.active, running.streams) = (false, false);
        running.resting = self.transaction_status();
        running.changed_us = now_us;
        running.block_us = self.transaction.as_ref().filter(|t| t.explicit).map_or(0, |t| t.started_us);
        if *running.application_name != *name {
            running.application_name = name.into();
        }
    }

    /// The wire layer calls it when a portal goes on: a new cancel and a new time hold from now on.
    pub fn resume_statement(&self) {
        let mut running = self.registered.running.lock();
        (running.cancel, running.deadline) = (self.registered.end.child_token(), self.deadline());
        (running.pending_commit, running.current_groups) = (PendingCommit::None, 0);
    }

    fn deadline(&self) -> Option<Instant> {
        self.settings.statement_timeout().map(|t| Instant::now() + t)
    }

    fn is_active(&self) -> bool {
        self.registered.running.lock().active
    }

    /// Runs it. With an error the transaction block, if any, has failed (status `E`).
    ///
    /// # Errors
    /// Whatever the statement finds wrong; 25P02 in a failed block; 57014 if it was cancelled or took too long.
    #[boxed]
    pub async fn execute(&mut self, prepared: &Prepared, parameters: Vec<ScalarValue>) -> Result<Answer> {
        self.text_bytes = prepared.statement.text.len();
        self.adopt_configuration();
        if !self.is_active() {
            self.begin_prepared(prepared);
        }
        for name in &prepared.statement.long_names {
            let text = format!("identifier \"{name}\" will be truncated to \"{}\"", cut_name(name));
            self.notice(Notice::new(SqlState::new("42622"), text));
        }
        let answer = match self.start_span("execute", &prepared.statement) {
            span if span.is_recorded() => Box::pin(self.run_traced(span, prepared, parameters)).await,
            _ => self.run_metered(prepared, parameters).await,
        };
        if answer.is_err() {
            self.fail_transaction();
        }
        self.end_statement();
        // It goes on until its rows are sent: the wire layer says when it waits for the next.
        self.registered.running.lock().streams = matches!(
            answer,
            Ok(Answer::Rows { .. } | Answer::Fetched { .. } | Answer::CopyIn(_) | Answer::CopyOut { .. })
        );
        answer.map_err(|e| sightline_plan::attach_position(e, &prepared.statement).moved(prepared.statement.offset))
    }

    /// The wire layer calls it before the first of several statements of one message or pipeline: they are one implicit
    /// transaction unless they control it themselves.
    /// With `several` it is known that there is more than one.
    pub fn begin_implicit(&mut self, several: bool) {
        if !self.implicit {
            self.implicit = true;
            self.repeatable = if several { Repeatable::Many } else { Repeatable::Nothing };
        }
    }

    /// Ends the implicit transaction: commits it, or with `failed` rolls it back.
    ///
    /// # Errors
    /// Those of a commit, 40001 among them.
    #[boxed]
    pub async fn end_implicit(&mut self, failed: bool) -> Result<()> {
        self.end_pipeline(failed, false).await.map(drop)
    }

    /// As [`end_implicit`](Session::end_implicit). If it lost a race and had one statement only, that is run again, and its new
    /// answer is told. One that answers rows may be run again only as long as they are `unsent`.
    ///
    /// # Errors
    /// As for [`end_implicit`](Session::end_implicit).
    #[boxed]
    pub async fn end_pipeline(&mut self, failed: bool, unsent: bool) -> Result<Option<Answer>> {
        self.implicit = false;
        let repeatable = std::mem::replace(&mut self.repeatable, Repeatable::Nothing);
        if self.transaction.as_ref().is_none_or(|t| t.explicit) {
            return Ok(None);
        }
        if failed {
            self.roll_back().await;
            return Ok(None);
        }
        match (self.commit().await?, repeatable) {
            (Committed::Yes, _) => Ok(None),
            (Committed::Lost, Repeatable::One(prepared, parameters))
                if unsent || !returns(&prepared.statement.body) =>
            {
                self.losses = 1;
                self.execute(&prepared, parameters).await.map(Some)
            }
            (Committed::Lost, _) => Err(serialization_failure()),
        }
    }

    /// Releases the advisory locks of the session.
    pub(crate) fn unlock_all(&self) {
        self.database.advisory.unlock_all(self.registered.pid);
    }

    /// A fault found by the wire layer or in a row stream: fails the transaction block.
    pub fn fail_transaction(&mut self) {
        if let Some(t) = &mut self.transaction {
            t.failed = t.explicit;
            self.database.advisory.end_transaction(self.registered.pid, t.locks_mark());
        } else {
            drop(self.take_said());
        }
    }

    /// The type that a user has made with this OID, or the array of it.
    ///
    /// # Errors
    /// 3D000 if the tenant is gone.
    pub fn user_type(&mut self, oid: u32) -> Result<Option<SqlType>> {
        let snapshot = match &self.transaction {
            Some(_) => self.write_context()?.snapshot.clone(),
            None => self.database.engine.snapshot(self.identity.tenant)?,
        };
        Ok(snapshot.catalog.type_by_oid(oid))
    }

    /// Chooses the transaction and ends it if it is that of one statement.
    async fn run(&mut self, prepared: &Prepared, parameters: Vec<ScalarValue>) -> Result<Answer> {
        self.collect_arrived().await?;
        self.take_requested();
        self.end_locks();
        self.send_late();
        let body = &prepared.statement.body;
        (self.command, self.refused_lock) = (body.command(), None);
        self.refuse_in_failed_block(body)?;
        if let Body::Transaction(control) = body {
            return self.control(control).await;
        }
        let needs_barrier = self.needs_barrier(body);
        if needs_barrier {
            if self.may_speculate(&prepared.statement)
                && let Some(answer) = Box::pin(self.speculate(prepared, parameters.clone())).await?
            {
                return Ok(answer);
            }
            self.pass_barrier().await?;
        }
        if self.implicit {
            self.repeatable = match std::mem::replace(&mut self.repeatable, Repeatable::Many) {
                Repeatable::Nothing if self.transaction.is_none() && !answers_rows(body) => {
                    Repeatable::One(prepared.clone(), parameters.clone())
                }
                _ => Repeatable::Many,
            };
        }
        if self.transaction.is_some() || self.implicit {
            Box::pin(self.settle()).await?;
            let answer = self.limited(prepared, parameters).await;
            if let Some(transaction) = self.transaction.as_mut().filter(|_| needs_barrier) {
                transaction.confirm_snapshot();
            }
            return answer;
        }
        if let Some(answer) = point::answer_alone(self, prepared, &parameters).await? {
            return Ok(answer);
        }
        let notices = self.notices.len();
        let before = std::mem::take(&mut self.losses);
        for losses in before..TRIES_MAX {
            self.losses = losses;
            self.transaction();
            let answer = match self.limited(prepared, parameters.clone()).await {
                Ok(answer) => answer,
                Err(e) => {
                    self.losses = 0;
                    Box::pin(self.roll_back()).await;
                    if self.refused_lock.is_none() || e.code() != SqlState::DEADLOCK_DETECTED {
                        return Err(e);
                    }
                    self.notices.truncate(notices);
                    continue;
                }
            };
            let committed = Box::pin(self.commit()).await;
            self.losses = 0;
            if committed? == Committed::Yes {
                return Ok(answer);
            }
            self.notices.truncate(notices);
        }
        Err(serialization_failure())
    }

    /// The roots and constraints of the partitions that the running statement has dropped.
    pub(crate) fn take_dropped_partitions(&mut self) -> Vec<(TableId, String)> {
        self.transaction.as_mut().map(|t| std::mem::take(&mut t.dropped_partitions)).unwrap_or_default()
    }

    /// Lets go the snapshot of a statement that has no more use for it.
    pub(crate) fn unpin(&mut self) {
        if let Some(transaction) = &mut self.transaction {
            transaction.unpin();
        }
    }

    /// Takes what a statement of the running transaction is to see.
    pub(crate) async fn settle(&mut self) -> Result<()> {
        let keep = self.keeps_snapshot();
        let (database, tenant) = (self.database.clone(), self.identity.tenant);
        self.transaction().settle(&database.engine, tenant, keep).await
    }

    /// Runs the statement under cancel and `statement_timeout`.
    async fn limited(&mut self, prepared: &Prepared, parameters: Vec<ScalarValue>) -> Result<Answer> {
        let limits = self.limits();
        let (kept_catalog, was_in_attempt) = (self.transaction().keeps_catalog(), self.transaction().is_in_attempt());
        let done = limits.race(Box::pin(self.run_with_locks(prepared, parameters))).await;
        if let Some(transaction) = &mut self.transaction {
            transaction.end_statement(kept_catalog, was_in_attempt);
        }
        (self.nested, self.loads_members) = (false, false);
        done?
    }

    /// In a failed block everything but its end is refused.
    fn refuse_in_failed_block(&self, body: &Body) -> Result<()> {
        let failed = self.transaction.as_ref().is_some_and(|t| t.failed);
        let ends = matches!(
            body,
            Body::Transaction(
                utility::Transaction::Commit { .. }
                    | utility::Transaction::Rollback { .. }
                    | utility::Transaction::RollbackTo(_)
            )
        );
        if failed && !ends {
            let text = "current transaction is aborted, commands ignored until end of transaction block";
            return Err(Error::new(SqlState::IN_FAILED_SQL_TRANSACTION, text));
        }
        Ok(())
    }

    /// What stops the running statement.
    pub(crate) fn limits(&self) -> SessionHandle {
        SessionHandle(self.registered.clone())
    }

    /// The running transaction, begun if there is none.
    pub fn transaction(&mut self) -> &mut Transaction {
        if self.transaction.is_none() {
            self.take_defaults();
        }
        self.transaction.get_or_insert_with(|| {
            let mut transaction = Transaction::new(self.database.engine.clock().now_us(), false, &self.settings);
            transaction.home = Some((self.database.engine.clone(), self.identity.tenant));
            transaction
        })
    }

    /// A transaction begins with the modes that `default_transaction_*` say.
    fn take_defaults(&mut self) {
        let defaulted = &DEFAULTED[usize::from(self.tenure().is_replica())..];
        if defaulted.iter().all(|(current, default)| self.settings.get(current) == self.settings.get(default)) {
            return;
        }
        let mut settings = (*self.settings).clone();
        for (current, default) in defaulted {
            if let Some(value) = settings.get(default).map(str::to_string) {
                settings.force(current, value);
            }
        }
        self.settings = Arc::new(settings);
    }

    /// True inside BEGIN … COMMIT, and between statements of one message.
    pub(crate) fn in_block(&self) -> bool {
        self.implicit || self.nested || self.transaction.as_ref().is_some_and(|t| t.explicit)
    }

    /// True if other statements share its transaction: what changes more than the tenant is refused then.
    pub(crate) fn shares_transaction(&self) -> bool {
        self.nested || self.in_explicit_block() || (self.implicit && matches!(self.repeatable, Repeatable::Many))
    }

    /// True inside BEGIN … COMMIT.
    pub(crate) fn in_explicit_block(&self) -> bool {
        self.transaction.as_ref().is_some_and(|t| t.explicit)
    }

    /// Where a COPY of this block leaves its operations.
    pub(crate) fn inbox(&self) -> Arc<Inbox> {
        self.inbox.clone()
    }

    /// Makes the changes that `set_config` asked for; it has checked them.
    fn take_requested(&mut self) {
        let requested = std::mem::take(&mut *self.registered.settings.lock());
        for Requested { name, value, local, acting } in requested {
            if local && self.transaction.is_none() {
                continue;
            }
            let login = self.login();
            let change = |settings: &mut Settings| {
                let Some(acting) = &acting else { return settings.set_text(&name, value.as_ref()) };
                settings.act_as(acting.clone(), &login);
                Ok(())
            };
            if let Err(e) = self.change_settings(local, change) {
                self.notice(Notice::warning(e.code(), e.message()));
            }
        }
    }

    /// Takes the operations of a statement into its transaction.
    ///
    /// # Errors
    /// 25006 in a read-only transaction; 53400.
    pub fn apply(&mut self, allowed: Allowed, ops: Vec<Op>) -> Result<()> {
        self.apply_rows(allowed, PendingWrite { ops, ..PendingWrite::default() })
    }

    /// As [`apply`](Session::apply), with the memory that the operations hold.
    pub(crate) fn apply_rows(
        &mut self,
        _allowed: Allowed,
        PendingWrite { ops, bytes, reservation }: PendingWrite,
    ) -> Result<()> {
        if !ops.is_empty() {
            self.writable()?;
        }
        if ops.iter().any(changes_rows) && self.settings.get("transaction_isolation") == Some("serializable") {
            let text = "SERIALIZABLE transactions that write are not supported";
            return Err(Error::unsupported(text)
                .hint("Use REPEATABLE READ: of two transactions that change a row the first to commit wins."));
        }
        self.transaction().push(ops, bytes, reservation)
    }

    /// Refuses to write in a read-only transaction.
    ///
    /// # Errors
    /// 25006.
    pub fn writable(&self) -> Result<()> {
        if self.identity.scope.is_read_only() {
            return Err(self.identity.scope.refuse(self.command));
        }
        if self.settings.is_on("transaction_read_only") { Err(read_only(self.command)) } else { Ok(()) }
    }

    /// Changes settings: for the session, or with `local` until the end of the transaction.
    pub(crate) fn change_settings(&mut self, local: bool, change: impl Fn(&mut Settings) -> Result<()>) -> Result<()> {
        let mut settings = (*self.settings).clone();
        change(&mut settings)?;
        self.settings = Arc::new(settings);
        if let Some(transaction) = self.transaction.as_mut().filter(|_| !local) {
            let mut kept = (*transaction.settings_kept).clone();
            change(&mut kept)?;
            transaction.settings_kept = Arc::new(kept);
        }
        Ok(())
    }

    /// The plan made by `prepare`, if it still holds.
    pub(crate) fn first_plan(&mut self, prepared: &Prepared, ctx: &QueryContext) -> Option<Planned> {
        let first = self.first_plan.take()?;
        // Two prepared statements of one text share it, and may have parameters of other types.
        let same = Arc::ptr_eq(&first.statement, &prepared.statement)
            && first.planned.parameters == prepared.parameters
            && Arc::ptr_eq(&first.ctx.snapshot, &ctx.snapshot)
            && Arc::ptr_eq(&first.ctx.settings, &ctx.settings)
            && Arc::ptr_eq(&first.ctx.meta, &ctx.meta)
            && first.ctx.identity.role == ctx.identity.role
            && ctx.now_us - first.finished_us < FIRST_PLAN_US;
        same.then_some(first.planned)
    }
}

/// Settings of a transaction, and the setting that a new transaction takes each from. The first is fixed on a replica.
const DEFAULTED: [(&str, &str); 3] = [
    ("transaction_read_only", "default_transaction_read_only"),
    ("transaction_isolation", "default_transaction_isolation"),
    ("transaction_deferrable", "default_transaction_deferrable"),
];

impl std::fmt::Debug for Session {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Session")
            .field("pid", &self.registered.pid)
            .field("identity", &self.identity)
            .finish_non_exhaustive()
    }
}

/// What others see of a statement's text.
fn beginning(text: &str) -> &str {
    if text.len() <= SHOWN_CHARS {
        return text;
    }
    let end = text.char_indices().nth(SHOWN_CHARS).map_or(text.len(), |(at, _)| at);
    &text[..end]
}

/// True for what can't be run again because its rows are on their way.
fn answers_rows(body: &Body) -> bool {
    matches!(
        body,
        Body::Query(_) | Body::Copy(_) | Body::Execute { .. } | Body::Explain(_) | Body::Show(_) | Body::Fetch(_)
    ) || matches!(body, Body::Object(statement) if statement.answers_rows())
}

/// True for a change that answers rows: they are worked out before anything is committed.
fn returns(body: &Body) -> bool {
    match body {
        Body::Insert(insert) => insert.head().returning.is_some(),
        Body::Change(change) => change.returning.is_some(),
        Body::Merge(merge) => merge.returning.is_some(),
        Body::Feature(statement) => crate::hooks::FeatureStatements::find(statement.as_ref())
            .is_ok_and(|handler| (handler.columns)(statement.as_ref()).is_some()),
        Body::Chain(chain) => returns(&chain.last) || matches!(chain.last, Body::Query(_)),
        Body::Function(statement) => {
            matches!(statement, sightline_syntax::parser::function::FunctionStatement::Call { .. })
        }
        _ => false,
    }
}

/// Whether two snapshots could let each other's changes pass: what SERIALIZABLE promises not to happen.
fn changes_rows(op: &Op) -> bool {
    matches!(op, Op::Append { .. } | Op::AddParts { .. } | Op::Delete { .. })
}

fn read_only(command: &str) -> Error {
    Error::new(SqlState::new("25006"), format!("cannot execute {command} in a read-only transaction"))
}
