//! How a statement gets the locks of the rows that it changes: it runs, locks what it has found, and runs again on a new
//! snapshot if another transaction was in the way.

use std::sync::Arc;
use std::time::Duration;

use sightline_context::advisory::rows::{Obstacle, Priority, RowRequest, RowSet};
use sightline_context::query::{QueryContext, acquire_lock};
use sightline_integrity::locks::{list_removed, read_locks};
use sightline_storage::command::Op;
use sightline_storage::snapshot::{TableSnapshot, TenantSnapshot};
use sightline_storage::table::Deletes;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use tokio::time::Instant;

use super::Session;
use super::transaction::serialization_failure;
use crate::exec::write::Written;

/// A statement with more new keys than this does not lock them. They are checked at commit.
const KEYS_MAX: usize = 1024;
/// After so many lost attempts, new writers of the table let the statement go first.
const LOSSES_MAX: usize = 3;
/// How long they do so, beyond twice the time of its last attempt.
const PRIORITY_MARGIN: Duration = Duration::from_millis(200);

/// What stopped an attempt, and at which table.
pub(crate) type Conflict = (TableId, Obstacle);

/// One run of a statement.
pub(crate) struct Attempt {
    pub(crate) ctx: Arc<QueryContext>,
    /// The committed state below the context's snapshot.
    base: Arc<TenantSnapshot>,
    request: RowRequest<'static>,
    started: Instant,
}

impl Attempt {
    /// Locks rows of the context's snapshot.
    ///
    /// # Errors
    /// Those of reading parts.
    pub(crate) async fn lock_rows(&self, table: TableId, rows: &Deletes, shared: bool) -> Result<Option<Conflict>> {
        self.lock(RowRequest { table, shared, ..self.request }, RowSet::new(&self.base, table, rows)).await
    }

    /// Locks rows exclusively, and against new references to them.
    ///
    /// # Errors
    /// Those of reading parts.
    pub(crate) async fn lock_with_keys(&self, stored: &TableSnapshot, rows: &Deletes) -> Result<Option<Conflict>> {
        let (table, keys) = (stored.def.id, read_locks(&self.ctx, stored, rows).await?);
        self.lock(
            RowRequest { table, keys: &keys, can_retry: false, ..self.request },
            RowSet::new(&self.base, table, rows),
        )
        .await
    }

    /// Locks the rows that a write deletes, and the keys that it adds or takes from under a foreign key.
    ///
    /// # Errors
    /// Those of reading parts.
    pub(crate) async fn lock_changes(&self, written: &Written) -> Result<Option<Conflict>> {
        for op in &written.arrived.ops {
            let conflict = match op {
                Op::Delete { table, rows } => self.lock_rows(*table, rows, false).await?,
                Op::NewKeys { table, keys: Some(keys), .. } if keys.len() <= KEYS_MAX => {
                    self.lock(RowRequest { table: *table, keys, ..self.request }, None).await?
                }
                _ => None,
            };
            if conflict.is_some() {
                return Ok(conflict);
            }
        }
        for (table, keys) in list_removed(&self.ctx, &written.keys) {
            // References are looked for in a later snapshot, so a lock that was just released is no reason to run again.
            let conflict = self.lock(RowRequest { table, keys: &keys, can_retry: false, ..self.request }, None).await?;
            if conflict.is_some() {
                return Ok(conflict);
            }
        }
        Ok(None)
    }

    /// From now on it only looks for the locks of others, and takes none.
    pub(crate) fn hold_nothing(&mut self) {
        self.request.holds = false;
    }

    /// From now on it does not let a statement with priority go first.
    pub(crate) fn never_yield(&mut self) {
        self.request.yields = false;
    }

    /// Whether another attempt would see later commits.
    pub(crate) fn can_retry(&self) -> bool {
        self.request.can_retry
    }

    async fn lock(&self, request: RowRequest<'_>, rows: Option<RowSet>) -> Result<Option<Conflict>> {
        if rows.is_none() && request.keys.is_empty() {
            return Ok(None);
        }
        let database = &self.ctx.database;
        let obstacle = database.advisory.lock_rows(&database.engine, request, rows).await?;
        Ok(obstacle.map(|obstacle| (request.table, obstacle)))
    }
}

/// The attempts of one statement.
#[derive(Default)]
pub(crate) struct Attempts {
    /// The mark of the first. Later locks include the statement's place in the queue of a row.
    first_mark: Option<u64>,
    losses: usize,
    priority: Option<Priority>,
}

impl Attempts {
    /// Starts an attempt, on a new snapshot if the transaction takes one for each statement.
    ///
    /// # Errors
    /// Those of taking a snapshot; 57014.
    pub(crate) async fn begin(&mut self, session: &mut Session) -> Result<Attempt> {
        session.limits().check()?;
        let mark = session.database.advisory.mark();
        self.first_mark.get_or_insert(mark);
        Box::pin(session.settle()).await?;
        let ctx = session.context()?;
        let keeps_snapshot = session.keeps_snapshot();
        let transaction = session.transaction();
        let request = RowRequest {
            pid: ctx.pid,
            tenant: ctx.identity.tenant,
            table: TableId(0),
            shared: false,
            keys: &[],
            holds: true,
            savepoint: transaction.locks_mark(),
            attempt: mark,
            can_retry: !keeps_snapshot && !transaction.keeps_catalog(),
            yields: self.losses == 0,
        };
        let base = transaction.last_base().unwrap_or(&ctx.snapshot).clone();
        Ok(Attempt { ctx, base, request, started: Instant::now() })
    }

    /// Gives up an attempt, and waits until the next one may succeed.
    ///
    /// # Errors
    /// 40001 if a row was changed and the transaction cannot see that; 40P01, 55P03.
    pub(crate) async fn wait(&mut self, session: &mut Session, attempt: Attempt, conflict: Conflict) -> Result<()> {
        let (Attempt { ctx, base, request, started }, (table, obstacle)) = (attempt, conflict);
        drop((ctx, base));
        let (database, handle, elapsed) = (session.database.clone(), session.limits(), started.elapsed());
        database.advisory.end_transaction(request.pid, request.attempt);
        let locks = match obstacle {
            Obstacle::Changed if !request.can_retry => return Err(serialization_failure()),
            Obstacle::Changed => None,
            Obstacle::Locked { holder, queue } => Some((holder, queue)),
            Obstacle::Preceded(done, until) => {
                session.turn = None;
                // Priority that has expired is as good as priority that has ended.
                let _expired = tokio::time::timeout_at(until, done.cancelled()).await;
                return Ok(());
            }
        };
        self.losses += 1;
        let mut insist = || {
            let until = Instant::now() + 2 * elapsed + PRIORITY_MARGIN;
            if self.losses >= LOSSES_MAX && !self.priority.as_ref().is_some_and(|priority| priority.extend(until)) {
                self.priority = None;
                self.priority = Priority::take(&database, (request.tenant, table), request.pid, until);
            }
        };
        insist();
        let Some((holder, queue)) = locks else { return Ok(()) };
        // Deadlock detection does not see turns, and a waiting statement must not block others with its place at another row.
        session.turn = None;
        database.advisory.end_transaction(request.pid, self.first_mark.unwrap_or(request.attempt));
        for lock in queue.into_iter().chain([holder]) {
            acquire_lock(&database, &handle, lock, session.settings.lock_timeout()).await?;
        }
        database.advisory.unlock(&holder);
        insist();
        Ok(())
    }
}
