//! A transaction: what it has done so far, as operations not yet proposed, and what it sees.
//!
//! Nothing is durable before COMMIT, which proposes all operations as one command. Until then the
//! transaction looks at a snapshot with its own operations laid over it. READ COMMITTED takes a fresh snapshot for each
//! statement, the other levels keep the first one.

mod definitions;
pub mod joined;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use datafusion::execution::memory_pool::MemoryReservation;
use sightline_context::database::Database;
use sightline_context::notify::Mark;
use sightline_context::query::QueryContext;
use sightline_context::settings::Settings;
use sightline_integrity::ledger::{self, Ledger};
use sightline_storage::catalog::{TableKind, TenantCatalog};
use sightline_storage::cluster::{CONSTRAINTS_LEVEL, Tenure};
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::engine::Engine;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TableId, TenantId};

use self::definitions::DdlState;
use self::joined::join;
use super::ddl::footprint::{Claim, list_claims};
use super::speculation::Speculation;
use crate::exec::write::unique::overtaken::renewed;

/// The most bytes of rows that a transaction keeps until COMMIT, which writes them to the log at once. Loads into parts do not
/// count.
const BUFFER_BYTES_MAX: u64 = 100 << 20;
/// With more operations than this they are joined when others have committed.
const STEPS_MAX: usize = 32;
/// How often a COMMIT is proposed, if maintenance moves its rows or others outdate its checks.
const PROPOSALS_MAX: usize = 16;
/// Stands for the catalog in the queue of commits.
const CATALOG_TURN: TableId = TableId(0);

/// A running transaction: a block, an implicit one, or that of one statement.
#[derive(Debug)]
pub struct Transaction {
    /// `now()`: when it began, microseconds since 1970.
    pub started_us: i64,
    /// Begun by BEGIN.
    pub explicit: bool,
    /// Failed: only ROLLBACK gets out.
    pub failed: bool,
    /// A statement has run: the isolation level is fixed.
    pub used: bool,
    /// A statement goes another way if somebody else has brought its keys: a lost race means to do it again.
    pub goes_around: bool,
    /// It keeps its snapshot from now on, whatever its isolation level.
    pub holds_rows: bool,
    /// It applies the changes of a subscription, and may write its tables.
    pub applies_subscription: bool,
    /// The root and the constraint of each partition that the running statement has dropped, until their rows are deleted.
    pub(crate) dropped_partitions: Vec<(TableId, String)>,
    /// A read barrier has confirmed that `base` was current when it was taken.
    pub(super) is_confirmed: bool,
    /// Set if its only statement ran ahead of its read barrier.
    pub(super) speculation: Option<Speculation>,
    /// The dump catalog, once it has been built.
    pub(super) dump: Option<super::context::CachedDump>,
    pub ops: Vec<Op>,
    pub(crate) ledger: Ledger,
    /// By how many operations joining has shortened `ops`.
    joined: usize,
    /// For operations that delete rows, by their position in `ops`, the state in which the rows were found.
    found_in: BTreeMap<usize, Arc<TenantSnapshot>>,
    /// `base` is what the statement at hand is to see.
    settled: bool,
    bytes: u64,
    /// Memory held by `ops`.
    reservations: Vec<MemoryReservation>,
    ddl: DdlState,
    /// What its changes to the catalog write and rely on.
    footprint: Vec<Claim>,
    /// Where the running DDL statement began.
    attempt: Option<Position>,
    /// Where it reserves OIDs; none outside a session.
    pub(super) home: Option<(Arc<Engine>, TenantId)>,
    base: Option<Arc<TenantSnapshot>>,
    /// `base` with the first so many operations.
    overlay: Option<(usize, Arc<TenantSnapshot>)>,
    savepoints: Vec<Savepoint>,
    /// What ROLLBACK goes back to.
    pub settings_before: Arc<Settings>,
    /// What COMMIT leaves: all but SET LOCAL.
    pub settings_kept: Arc<Settings>,
}

/// How far a transaction had come.
#[derive(Clone, Copy, Debug)]
struct Position {
    ops: usize,
    bytes: u64,
    reservations: usize,
    ddl: DdlState,
    footprint: usize,
    ledger: ledger::Mark,
}

#[derive(Debug)]
struct Savepoint {
    name: String,
    position: Position,
    settings: Arc<Settings>,
    settings_kept: Arc<Settings>,
    /// Where it stands among the advisory locks.
    locks: u64,
    /// And in what the transaction has said by NOTIFY and LISTEN.
    said: Mark,
}

/// What became of a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Committed {
    Yes,
    /// Somebody else changed what it was worked out for: nothing happened.
    Lost,
}

impl Transaction {
    pub fn new(started_us: i64, explicit: bool, settings: &Arc<Settings>) -> Transaction {
        Transaction {
            started_us,
            explicit,
            failed: false,
            used: false,
            goes_around: false,
            holds_rows: false,
            applies_subscription: false,
            dropped_partitions: Vec::new(),
            is_confirmed: false,
            speculation: None,
            dump: None,
            ops: Vec::new(),
            ledger: Ledger::default(),
            joined: 0,
            found_in: BTreeMap::new(),
            settled: false,
            bytes: 0,
            reservations: Vec::new(),
            ddl: DdlState::default(),
            footprint: Vec::new(),
            attempt: None,
            home: None,
            base: None,
            overlay: None,
            savepoints: Vec::new(),
            settings_before: settings.clone(),
            settings_kept: settings.clone(),
        }
    }

    /// What it sees now, its own operations included.
    ///
    /// # Errors
    /// 40001 if its operations no longer hold in the state that others made meanwhile; what an operation itself does
    /// wrong, e.g. 42P07.
    pub fn view(&mut self, engine: &Engine, tenant: TenantId, keep: bool) -> Result<Arc<TenantSnapshot>> {
        let base = self.base(engine, tenant, keep)?;
        if self.ops.is_empty() {
            return Ok(base);
        }
        let (done, from) = match &self.overlay {
            Some((done, overlay)) if *done <= self.ops.len() => (*done, overlay.clone()),
            _ => (0, base),
        };
        if done == self.ops.len() {
            return Ok(from);
        }
        let is_progress = |op: &Op| matches!(op, Op::PutRecord(r) if r.key == RecordKey::of_progress(r.key.object));
        let mut ops = list_visible(&self.ops[done..]);
        // The copy of one table commits with the progress of its subscription, which is newer than its snapshot.
        ops.retain(|op| !(self.applies_subscription && is_progress(op)));
        let (overlay, _) = from.with_ops(&ops, self.started_us)?;
        if std::mem::take(&mut self.ddl.is_untraced) {
            self.footprint.extend(list_claims(&from.catalog, &overlay.catalog));
        }
        let overlay = Arc::new(overlay);
        self.overlay = Some((self.ops.len(), overlay.clone()));
        Ok(overlay)
    }

    /// The catalog it sees; rows of its own may be missing in the snapshot, which makes it cheap.
    pub(crate) fn catalog_view(
        &mut self,
        engine: &Engine,
        tenant: TenantId,
        keep: bool,
    ) -> Result<Arc<TenantSnapshot>> {
        if self.ddl.is_active { self.view(engine, tenant, keep) } else { self.base(engine, tenant, keep) }
    }

    fn base(&mut self, engine: &Engine, tenant: TenantId, keep: bool) -> Result<Arc<TenantSnapshot>> {
        if let Some(base) = self.base.as_ref().filter(|_| keep || self.ddl.is_active || self.settled) {
            return Ok(base.clone());
        }
        let fresh = engine.snapshot(tenant)?;
        match &self.base {
            Some(base) if base.index == fresh.index => Ok(base.clone()),
            _ => {
                self.see(fresh.clone());
                Ok(fresh)
            }
        }
    }

    /// Before a statement of a block: takes a fresh state if it is to see one, and finds rows that it has deleted and that a flush
    /// or a compaction has moved since. A state taken later could have moved them again.
    ///
    /// # Errors
    /// Those of reading parts; 3D000 if the tenant is gone.
    pub(crate) async fn settle(&mut self, engine: &Engine, tenant: TenantId, keep: bool) -> Result<()> {
        self.settled = false;
        // A failed block may end in an operation that cannot be applied, which must not fail its ROLLBACK.
        if keep || self.failed || self.ddl.is_pinned || (!self.ddl.is_active && self.found_in.is_empty()) {
            return Ok(());
        }
        let fresh = engine.snapshot(tenant)?;
        self.settled = true;
        if self.base.as_ref().is_some_and(|base| base.index == fresh.index) {
            return Ok(());
        }
        if self.ddl.is_active && !self.can_rebase(engine, &fresh)? {
            self.keep_catalog();
            return Ok(());
        }
        self.find_again(engine, &fresh).await?;
        self.see(fresh);
        Ok(())
    }

    /// Looks at another state, in which the rows that it deletes have been found, and over which all that it did has to be laid.
    pub(super) fn see(&mut self, base: Arc<TenantSnapshot>) {
        // Definitions cannot be joined, and a long migration must not apply them all again for each row that others commit.
        let overlay = self.overlay.take().filter(|_| self.ddl.is_active && self.ops.len() > STEPS_MAX);
        self.overlay =
            overlay.and_then(|(done, view)| Some((done, Arc::new(view.rebase(self.base.as_ref()?, &base)?))));
        self.is_confirmed = false;
        if self.ops.len() > STEPS_MAX && self.overlay.is_none() && self.attempt.is_none() {
            let walls = self.savepoints.iter().map(|s| s.position.ops).collect::<Vec<_>>();
            let count = self.ops.len();
            let (ops, walls) = join(std::mem::take(&mut self.ops), &walls);
            self.joined += count.saturating_sub(ops.len());
            self.savepoints.iter_mut().zip(walls).for_each(|(savepoint, ops)| savepoint.position.ops = ops);
            if !self.found_in.is_empty() {
                let deletes = ops.iter().enumerate().filter(|(_, op)| matches!(op, Op::Delete { .. }));
                self.found_in = deletes.map(|(n, _)| (n, base.clone())).collect();
            }
            self.ops = ops;
        }
        self.base = Some(base);
    }

    /// Names deleted rows by where they are now.
    async fn find_again(&mut self, engine: &Engine, now: &Arc<TenantSnapshot>) -> Result<()> {
        for (position, before) in &mut self.found_in {
            let Some(Op::Delete { table, rows }) = self.ops.get_mut(*position) else { continue };
            if let Some(moved) = engine.find_again(before, now, *table, rows).await? {
                *rows = moved;
            }
            *before = now.clone();
        }
        Ok(())
    }

    /// Adds operations.
    ///
    /// # Errors
    /// 53400 if it would keep too many bytes of rows; 42809 for a write to a table of a subscription.
    pub fn push(&mut self, mut ops: Vec<Op>, bytes: u64, reservation: Option<MemoryReservation>) -> Result<()> {
        if self.bytes + bytes > BUFFER_BYTES_MAX {
            let text = format!("transaction is larger than {} MB", BUFFER_BYTES_MAX >> 20);
            return Err(Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, text)
                .hint("Load large amounts with one COPY or INSERT … SELECT, which may have any size."));
        }
        self.check_subscribed(&ops)?;
        if ops.iter().any(is_definition) {
            self.admit_definitions(&mut ops)?;
        }
        self.bytes += bytes;
        if let Some(base) = &self.base {
            let deletes = ops.iter().enumerate().filter(|(_, op)| matches!(op, Op::Delete { .. }));
            self.found_in.extend(deletes.map(|(n, _)| (self.ops.len() + n, base.clone())));
            self.ledger.note_deletes(base, &ops);
        }
        self.ops.extend(ops);
        self.reservations.extend(reservation);
        Ok(())
    }

    /// How many operations were added, also if some have been joined since.
    pub(super) fn count_added(&self) -> usize {
        self.ops.len() + self.joined
    }

    /// The catalog with its own changes, if it has made any.
    pub(super) fn find_own_catalog(&mut self, engine: &Engine, tenant: TenantId) -> Result<Option<Arc<TenantCatalog>>> {
        self.ddl.is_active.then(|| Ok(self.view(engine, tenant, true)?.catalog.clone())).transpose()
    }

    /// Refuses changes to the tables of subscriptions, unless it has dropped the subscription or applies its changes.
    fn check_subscribed(&self, ops: &[Op]) -> Result<()> {
        match self.overlay.as_ref().map(|(_, overlay)| overlay).or(self.base.as_ref()) {
            Some(seen) if !self.applies_subscription => super::subscribed::check_writes(&seen.catalog, ops),
            _ => Ok(()),
        }
    }

    /// Bytes of rows that it can still keep.
    pub fn room(&self) -> u64 {
        BUFFER_BYTES_MAX.saturating_sub(self.bytes)
    }

    /// True if COMMIT brings rows to the hot tier.
    pub(crate) fn has_rows(&self) -> bool {
        self.ops.iter().any(|op| matches!(op, Op::Append { .. }))
    }

    /// True if COMMIT adds rows, and apply checks everything in the tenant that this depends on.
    pub(super) fn only_appends(&self) -> bool {
        let is_checked = |op: &Op| matches!(op, Op::Append { .. } | Op::NewKeys { keys: Some(_), .. });
        self.has_rows() && self.ops.iter().all(is_checked) && !self.changes_static_segments()
    }

    /// True if COMMIT changes what runs by itself, or its runs.
    pub(crate) fn has_jobs(&self) -> bool {
        let about = |op: &Op| {
            matches!(op, Op::CreateObject(_) | Op::PutObject(_) | Op::DropObject(_))
                || matches!(op, Op::DecideRuns(_) | Op::EndRun(_))
        };
        self.ops.iter().any(about)
    }

    /// The committed state that it has seen last.
    pub(super) fn last_base(&self) -> Option<&Arc<TenantSnapshot>> {
        self.base.as_ref()
    }

    /// True if COMMIT gives a channel something to deliver.
    pub(crate) fn has_notifications(&self) -> bool {
        self.ops.iter().any(|op| matches!(op, Op::PutRecord(change) if change.key.kind == RecordKind::Notification))
    }

    /// The static segments of a state whose rows COMMIT changes.
    pub fn static_segments(&self, state: &TenantSnapshot) -> BTreeSet<TableId> {
        let changed = self.ops.iter().filter_map(|op| match op {
            Op::Append { table, .. } | Op::AddParts { table, .. } | Op::Delete { table, .. } | Op::Truncate(table) => {
                Some(*table)
            }
            _ => None,
        });
        changed.filter(|id| state.tables.get(id).is_some_and(|t| t.def.kind == TableKind::StaticSegment)).collect()
    }

    /// True if there are such, in what it has seen last.
    pub(crate) fn changes_static_segments(&self) -> bool {
        let seen = self.overlay.as_ref().map(|(_, overlay)| overlay).or(self.base.as_ref());
        seen.is_some_and(|seen| !seen.catalog.objects.is_empty() && !self.static_segments(seen).is_empty())
    }

    /// The state that it has seen last, without its operations and with them.
    ///
    /// # Errors
    /// As for [`view`](Transaction::view).
    pub fn before_and_after(
        &mut self,
        engine: &Engine,
        tenant: TenantId,
    ) -> Result<(Arc<TenantSnapshot>, Arc<TenantSnapshot>)> {
        Ok((self.base(engine, tenant, true)?, self.view(engine, tenant, true)?))
    }

    /// True if COMMIT drops this schedule.
    pub fn drops(&self, id: ObjectId) -> bool {
        self.ops.iter().any(|op| matches!(op, Op::DropObject(dropped) if *dropped == id))
    }

    /// True if COMMIT brings rows to this table.
    pub(crate) fn writes(&self, id: TableId) -> bool {
        let adds = |op: &Op| matches!(op, Op::Append { table, .. } | Op::AddParts { table, .. } if *table == id);
        self.ops.iter().any(adds)
    }

    /// The rows that it brings to tables with keys of which it changes nothing else: a lost race may be about them. None if the
    /// client has said what to do about keys that are there.
    pub(crate) fn brought(&self) -> Vec<Op> {
        if self.goes_around || self.ddl.is_active {
            return Vec::new();
        }
        let (mut keyed, mut changed) = (BTreeSet::new(), BTreeSet::new());
        for op in &self.ops {
            if let Op::NewKeys { table, .. } = op {
                keyed.insert(*table);
            } else if let Op::Delete { table, .. } | Op::Truncate(table) = op {
                changed.insert(*table);
            }
        }
        let wanted = |table: &TableId| keyed.contains(table) && !changed.contains(table);
        let rows = self.ops.iter().filter(|op| matches!(op, Op::Append { table, .. } if wanted(table)));
        rows.cloned().collect()
    }

    /// Lets go what it sees, if it has done nothing: a statement that waits for long must not keep old parts.
    pub(crate) fn unpin(&mut self) {
        if self.ops.is_empty() {
            (self.base, self.overlay, self.is_confirmed) = (None, None, false);
        }
    }

    /// Records that the statement which just ran has passed a read barrier.
    pub(super) fn confirm_snapshot(&mut self) {
        self.is_confirmed = self.base.is_some();
    }

    /// True if COMMIT has something to do.
    pub(crate) fn has_ops(&self) -> bool {
        !self.ops.is_empty()
    }

    /// The last savepoint among the advisory locks: those that came later go when the transaction fails.
    pub(crate) fn locks_mark(&self) -> u64 {
        self.savepoints.last().map_or(0, |s| s.locks)
    }

    /// What NOTIFY and LISTEN had said at the last savepoint.
    pub(crate) fn said_mark(&self) -> Mark {
        self.savepoints.last().map_or_else(Mark::default, |s| s.said)
    }

    pub(crate) fn savepoint(&mut self, name: String, settings: &Arc<Settings>, locks: u64, said: Mark) {
        self.savepoints.push(Savepoint {
            name,
            position: self.mark_position(),
            settings: settings.clone(),
            settings_kept: self.settings_kept.clone(),
            locks,
            said,
        });
    }

    /// How many savepoints there are.
    pub(crate) fn depth(&self) -> usize {
        self.savepoints.len()
    }

    pub(crate) fn release(&mut self, name: &str) -> Result<()> {
        let at = self.find(name)?;
        self.savepoints.truncate(at);
        Ok(())
    }

    /// Forgets what was done since, and answers the settings of then.
    pub(crate) async fn rollback_to(&mut self, engine: &Engine, name: &str) -> Result<Arc<Settings>> {
        let at = self.find(name)?;
        self.savepoints.truncate(at + 1);
        let savepoint = &self.savepoints[at];
        let (position, settings) = (savepoint.position, savepoint.settings.clone());
        self.settings_kept = savepoint.settings_kept.clone();
        self.failed = false;
        self.return_to(engine, position).await;
        Ok(settings)
    }

    fn mark_position(&self) -> Position {
        Position {
            ops: self.ops.len(),
            bytes: self.bytes,
            reservations: self.reservations.len(),
            ddl: self.ddl,
            footprint: self.footprint.len(),
            ledger: self.ledger.mark(),
        }
    }

    async fn return_to(&mut self, engine: &Engine, position: Position) {
        let undone = self.ops.split_off(position.ops);
        drop(self.found_in.split_off(&position.ops));
        (self.bytes, self.ddl, self.overlay) = (position.bytes, position.ddl, None);
        self.reservations.truncate(position.reservations);
        self.footprint.truncate(position.footprint);
        self.ledger.return_to(position.ledger);
        self.dropped_partitions.clear();
        discard_parts(engine, &undone).await;
    }

    fn find(&self, name: &str) -> Result<usize> {
        self.savepoints
            .iter()
            .rposition(|s| s.name == name)
            .ok_or_else(|| Error::new(SqlState::new("3B001"), format!("savepoint \"{name}\" does not exist")))
    }

    /// Whether COMMIT needs a context for queries, should others commit first.
    pub(crate) fn may_check_again(&self) -> bool {
        self.ledger.is_guarded() || self.is_counted()
    }

    /// True if rows were held against all rows of their table, and hold only as long as no other comes to it.
    fn is_counted(&self) -> bool {
        self.ops.iter().any(|op| matches!(op, Op::NewKeys { keys: None, .. }))
    }

    /// The tables that COMMIT brings rows to.
    fn tables(&self) -> BTreeSet<TableId> {
        let table = |op: &Op| match op {
            Op::Append { table, .. } | Op::AddParts { table, .. } => Some(*table),
            _ => None,
        };
        self.ops.iter().filter_map(table).collect()
    }

    /// Proposes all of it as one command. Given a context, it repeats the checks that others have outdated, and proposes again.
    ///
    /// # Errors
    /// 23503 or 23505 from such a check; what an operation does wrong, and errors of the disk; 57P01 or 08007
    /// if the tenure closes. Losing a race is no error.
    pub(crate) async fn commit(
        mut self,
        database: &Database,
        tenure: &Tenure,
        tenant: TenantId,
        asking: Option<&Arc<QueryContext>>,
    ) -> Result<Committed> {
        if self.ops.is_empty() {
            return Ok(Committed::Yes);
        }
        let engine = &database.engine;
        let base = match &self.base {
            Some(base) => base.clone(),
            None => engine.snapshot(tenant)?,
        };
        // Kept only to be deleted if nothing comes of it: parts are few, rows are shared.
        let parts = self.ops.iter().filter(|op| matches!(op, Op::AddParts { .. })).cloned().collect::<Vec<_>>();
        let mut tables = self.tables();
        tables.append(&mut self.ledger.list_tables());
        // A command with definitions is for one version of the catalog, so of two at once one would be in vain.
        let has_ddl = self.ddl.is_active;
        let _catalog_turn = if has_ddl { database.loads.take(tenant, CATALOG_TURN, true).await } else { None };
        // It waits for a commit that is checking again. Keeping the turn would make all later commits queue too.
        drop(database.loads.take_all(tenant, &tables, false).await);
        let mut turns = Vec::new();
        let mut outcome = Ok(Outcome::Moved);
        let needs_catalog = self.speculation.is_some();
        for proposals in 0..PROPOSALS_MAX {
            let speculation = self.speculation.take();
            let mut ops = match self.found_in.is_empty() && asking.is_none() && speculation.is_none() && !has_ddl {
                true => std::mem::take(&mut self.ops),
                false => self.ops.clone(),
            };
            let guards = self.ledger.list_guards();
            if !guards.is_empty() && engine.meta().supports(CONSTRAINTS_LEVEL) {
                ops.splice(..0, guards);
            }
            let mut command = Command::new(Some(tenant), engine.clock().now_us(), base.index, ops).within(Some(tenure));
            command.catalog_version = needs_catalog.then_some(base.catalog.version);
            command.premise = speculation.as_ref().map(Speculation::premise);
            outcome = match has_ddl {
                true => Box::pin(self.propose_definitions(engine, tenant, command)).await,
                false => engine.propose(command).await,
            };
            // Running the statement again would skip the numbers that it has drawn from sequences.
            if let Some(speculation) = speculation.filter(|_| matches!(outcome, Ok(Outcome::Conflict)))
                && Box::pin(speculation.confirm(engine, tenant)).await?
            {
                continue;
            }
            match (&outcome, asking) {
                // Maintenance moved rows: that is nobody's fault.
                (Ok(Outcome::Moved), _) if !self.found_in.is_empty() => {
                    let now = engine.snapshot(tenant)?;
                    self.find_again(engine, &now).await?;
                }
                (Ok(Outcome::Stale), Some(ctx)) if !needs_catalog => {
                    // A removed key outdates all open writers of the referencing table, and they need not wait for each other.
                    if turns.is_empty() && (proposals > 0 || self.is_counted() || !self.found_in.is_empty()) {
                        turns = database.loads.take_all(tenant, &tables, true).await;
                    }
                    match Box::pin(self.check_again(ctx)).await {
                        Ok(true) => {}
                        Ok(false) => break,
                        Err(e) => {
                            outcome = Err(e.refusal());
                            break;
                        }
                    }
                }
                _ => break,
            }
        }
        drop(turns);
        match outcome {
            Ok(Outcome::Applied(_)) => Ok(Committed::Yes),
            Ok(Outcome::Conflict | Outcome::Moved | Outcome::Stale) => {
                discard_parts(engine, &parts).await;
                Ok(Committed::Lost)
            }
            Err(e) => {
                // After any other error the command may still be in the log when it is opened again.
                if e.is_refusal() {
                    discard_parts(engine, &parts).await;
                }
                Err(e)
            }
        }
    }

    /// Repeats its checks on the latest state. Returns false if it has lost anyway.
    async fn check_again(&mut self, ctx: &Arc<QueryContext>) -> Result<bool> {
        if self.ledger.is_guarded() {
            let engine = &ctx.database.engine;
            let now = engine.snapshot(ctx.identity.tenant)?;
            self.find_again(engine, &now).await?;
            let ops = Vec::from_iter(self.ledger.list_versions().chain(list_visible(&self.ops)));
            let Ok((view, _)) = now.with_ops(&ops, self.started_us) else { return Ok(false) };
            let ctx = ctx.with_snapshot(Arc::new(view), None);
            if !ctx.limits.race(Box::pin(self.ledger.renew(&ctx, &now))).await?? {
                return Ok(false);
            }
        }
        renewed(ctx, &mut self.ops).await
    }

    /// Forgets all of it.
    pub(crate) async fn rollback(self, engine: &Engine) {
        discard_parts(engine, &self.ops).await;
    }
}

/// PostgreSQL's error for a lost race.
pub(crate) fn serialization_failure() -> Error {
    Error::new(SqlState::SERIALIZATION_FAILURE, "could not serialize access due to concurrent update")
        .hint("The transaction might succeed if retried.")
}

/// The operations without those that matter only at COMMIT: others may have brought rows meanwhile.
fn list_visible(ops: &[Op]) -> Vec<Op> {
    ops.iter().filter(|op| !matches!(op, Op::NewKeys { .. } | Op::NoNewRows { .. } | Op::Audit(_))).cloned().collect()
}

fn is_definition(op: &Op) -> bool {
    // A guard stands beside rows as well as beside definitions.
    !matches!(
        op,
        Op::NoNewRows { .. }
            | Op::NewKeys { .. }
            | Op::SameRows { .. }
            | Op::Append { .. }
            | Op::AddParts { .. }
            | Op::Delete { .. }
            | Op::Truncate(_)
            | Op::DecideRuns(_)
            | Op::EndRun(_)
            | Op::PutRecord(_)
            | Op::Audit(_)
    )
}

/// Deletes parts that no manifest will ever name. What fails here is left to the sweep at the next start.
pub(crate) async fn discard_parts(engine: &Engine, ops: &[Op]) {
    for op in ops {
        if let Op::AddParts { parts, .. } = op {
            engine.discard(parts.clone()).await;
        }
    }
}
