//! SELECT … FOR UPDATE and LOCK TABLE: what sessions lock for each other until their transactions end.
//!
//! The query returns the places of its rows behind its own columns, and takes the same [locks](crate::session::row_locks) on them
//! as an UPDATE would. If another transaction is in the way, it waits and runs again, so it returns the rows as they are while
//! it holds them. A plain query never waits.

mod inner;
mod rows;
mod window;

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast::{self, NonBlock};
use futures::TryStreamExt;
use sightline_context::advisory::rows::Obstacle;
use sightline_context::advisory::{Key, LockScope, Request};
use sightline_context::answer::RowStream;
use sightline_context::authorize::{Action, authorize};
use sightline_context::error::from_datafusion;
use sightline_context::query::{QueryContext, Relation, acquire_lock};
use sightline_context::resolve::resolve_relation;
use sightline_plan::relation::cursor_positions;
use sightline_plan::run as run_plan;
use sightline_scan::Places;
use sightline_storage::catalog::TableDef;
use sightline_storage::snapshot::TableSnapshot;
use sightline_storage::table::Deletes;
use sightline_storage::table::memory::{compacted, held_bytes};
use sightline_syntax::parser::Body;
use sightline_syntax::parser::lock::{Lock, says_no_key};
use sightline_syntax::words::fold;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};

pub(super) use self::inner::{at_hand, resolved, without_inner_locks};
use self::rows::Locked;
pub(crate) use self::rows::{check, without_locks};
use self::window::Window;
use super::{done, query};
use crate::answer::{Answer, RowsTag};
use crate::session::portal::Origin;
use crate::session::row_locks::{Attempt, Attempts, Conflict};
use crate::session::{Prepared, Session};

/// A query that locks the rows that it answers.
pub(super) async fn select(
    session: &mut Session,
    prepared: &Prepared,
    query: &ast::Query,
    parameters: Vec<ScalarValue>,
) -> Result<Answer> {
    let (columns, rows, _) = read(session, prepared, query, parameters).await?;
    Ok(Answer::Rows { columns, rows, tag: RowsTag::Counted("SELECT") })
}

/// Columns and rows; those of a cursor have their places behind the columns.
pub(super) type Read = (Arc<[Column]>, RowStream, Option<Origin>);

/// Locks the rows of a statement's query, and reads them.
pub(super) async fn read(
    session: &mut Session,
    prepared: &Prepared,
    query: &ast::Query,
    parameters: Vec<ScalarValue>,
) -> Result<Read> {
    session.writable()?;
    let (mut attempts, mut spare) = (Attempts::default(), 0_usize);
    loop {
        let mut attempt = attempts.begin(session).await?;
        let locked = rows::locked(&attempt.ctx, query)?;
        if locked.iter().any(|table| table.wait.is_some()) {
            attempt.never_yield();
        }
        spare = spare.max(rows::count_locked(&attempt.ctx, &locked));
        match lock_query(&attempt, prepared, (query, &locked), &parameters, spare).await? {
            Outcome::Done(read) => return Ok(read),
            Outcome::Short => spare = spare.saturating_mul(2).saturating_add(8),
            Outcome::Stopped(conflict) => attempts.wait(session, attempt, conflict).await?,
        }
    }
}

enum Outcome {
    Done(Read),
    /// There may be more rows in place of those that were skipped.
    Short,
    Stopped(Conflict),
}

/// A table whose rows are locked.
struct Source<'a> {
    locked: &'a Locked,
    stored: Arc<TableSnapshot>,
    /// The first of the two columns with the places. Without them the whole table is locked.
    places: Option<usize>,
    locks_keys: bool,
}

/// Runs the query once. Under SKIP LOCKED it reads up to `spare` more rows than its LIMIT.
async fn lock_query(
    attempt: &Attempt,
    prepared: &Prepared,
    (query, locked): (&ast::Query, &[Locked]),
    parameters: &[ScalarValue],
    spare: usize,
) -> Result<Outcome> {
    let ctx = &attempt.ctx;
    let mut query = rows::with_policies(ctx, query, locked);
    let skips = locked.iter().any(|table| table.wait == Some(NonBlock::SkipLocked));
    let mut window = if skips { Window::of(ctx, &mut query, parameters, spare)? } else { Window::default() };
    let mut planned = query::plan(ctx, &query, &prepared.parameters)?;
    let (columns, mut sources) = (planned.columns.clone(), Vec::new());
    for locked in locked {
        let stored = ctx.snapshot.tables.get(&ctx.snapshot.catalog.find_root(locked.table.id));
        let (Some(stored), first) = (stored, planned.columns.len()) else { continue };
        let places = cursor_positions::add(&mut planned, Some(&fold(&locked.name))).map(|_| first);
        let locks_keys = !locked.shared && !says_no_key(&prepared.statement.text);
        sources.push(Source { locked, stored: stored.clone(), places, locks_keys });
    }
    let origin = matches!(prepared.statement.body, Body::Declare(_)).then(|| {
        let tables = sources.iter().filter(|source| source.places.is_some()).map(|source| source.stored.def.id);
        Origin::new(ctx.snapshot.clone(), tables.collect(), true)
    });
    let returned = Vec::from_iter(0..if origin.is_some() { planned.columns.len() } else { columns.len() });
    let mut stream = run_plan(ctx, planned, parameters.to_vec()).await?;
    // No row is returned before all are locked, because a conflict runs the query again.
    let memory = MemoryConsumer::new("locked rows").register(&ctx.memory.pool());
    let (mut rows, mut has_missed) = (Vec::new(), false);
    while let Some(batch) = stream.try_next().await? {
        let (mut kept, mut next, mut step) = (vec![false; batch.num_rows()], 0, usize::MAX);
        while next < batch.num_rows() && !window.is_full() {
            let range = next..next + step.min(window.count_missing()).min(batch.num_rows() - next);
            let conflict = lock_range(attempt, &sources, &batch, range.clone()).await?;
            let is_locked = conflict.is_none();
            match conflict {
                None => {}
                Some((locked, (_, Obstacle::Locked { .. }))) if locked.wait == Some(NonBlock::Nowait) => {
                    let text = format!("could not obtain lock on row in relation \"{}\"", locked.table.name);
                    return Err(Error::new(SqlState::LOCK_NOT_AVAILABLE, text));
                }
                Some((locked, conflict)) if locked.wait != Some(NonBlock::SkipLocked) => {
                    return Ok(Outcome::Stopped(conflict));
                }
                Some((_, conflict @ (_, Obstacle::Changed))) if !attempt.can_retry() => {
                    return Ok(Outcome::Stopped(conflict));
                }
                // It is not known which of the rows to skip.
                Some(_) if range.len() > 1 => {
                    step = 1;
                    continue;
                }
                Some((_, (_, obstacle))) => has_missed |= matches!(obstacle, Obstacle::Changed),
            }
            next = range.end;
            for kept in &mut kept[range] {
                window.read();
                *kept = is_locked && window.takes();
            }
        }
        let batch = compacted(filter_record_batch(&batch.project(&returned)?, &BooleanArray::from(kept))?)?;
        let reservation = memory.new_empty();
        reservation.try_grow(held_bytes(&batch) as usize).map_err(from_datafusion)?;
        rows.push((batch, reservation));
    }
    // The new version of a row that was changed meanwhile may be free and wanted.
    let is_empty = rows.iter().all(|(batch, _)| batch.num_rows() == 0);
    if window.is_short() || (has_missed && is_empty) {
        return Ok(Outcome::Short);
    }
    Ok(Outcome::Done((columns, Box::pin(futures::stream::iter(rows.into_iter().map(|(batch, _)| Ok(batch)))), origin)))
}

/// Locks some rows of a batch in all their tables, until one is in the way.
async fn lock_range<'a>(
    attempt: &Attempt,
    sources: &[Source<'a>],
    batch: &RecordBatch,
    range: Range<usize>,
) -> Result<Option<(&'a Locked, Conflict)>> {
    let batch = batch.slice(range.start, range.len());
    for Source { locked, stored, places, locks_keys } in sources {
        let rows = match places {
            Some(first) => {
                let mut places = Places::new(stored.clone(), std::iter::empty());
                places.take(batch.column(*first), batch.column(first + 1)).map_err(from_datafusion)?;
                places.finish().map_err(from_datafusion)?
            }
            None => list_all_rows(stored),
        };
        let conflict = match locks_keys {
            true => attempt.lock_with_keys(stored, &rows).await?,
            false => attempt.lock_rows(stored.def.id, &rows, locked.shared).await?,
        };
        if let Some(conflict) = conflict {
            return Ok(Some((*locked, conflict)));
        }
    }
    Ok(None)
}

fn list_all_rows(table: &TableSnapshot) -> Deletes {
    let mut rows = Deletes::default();
    rows.hot.extend(table.hot_numbers().into_iter().filter(|row| *row < table.first_own_row()));
    for part in table.parts.iter() {
        let positions = rows.parts.entry(part.meta.path.clone()).or_default();
        positions.insert_range(0..u32::try_from(part.meta.rows).unwrap_or(u32::MAX));
        if let Some(deleted) = &part.deletion {
            *positions -= deleted.positions();
        }
    }
    rows
}

/// LOCK TABLE.
pub(super) async fn table(session: &mut Session, lock: &Lock) -> Result<Answer> {
    if !session.shares_transaction() {
        let text = "LOCK TABLE can only be used in transaction blocks";
        return Err(Error::new(SqlState::NO_ACTIVE_SQL_TRANSACTION, text));
    }
    let looked = session.transaction().used;
    for name in &lock.tables {
        // After a wait, the name may lead to another table.
        while take_table_lock(session, name, lock).await? {
            if !looked {
                session.unpin();
            }
            session.settle().await?;
        }
    }
    if !looked {
        // The first query is to see what was committed while it waited.
        session.unpin();
    }
    Ok(done("LOCK TABLE"))
}

/// Returns false if there was nothing left to lock.
async fn take_table_lock(session: &mut Session, name: &ast::ObjectName, lock: &Lock) -> Result<bool> {
    let ctx = session.write_context()?;
    let Some(table) = lockable(&ctx, name, lock.shared)? else { return Ok(false) };
    // Locks are held at the home. A dump takes weak ones only to protect what it reads, which its snapshot does here.
    if ctx.limits.tenure().is_replica() || (lock.shared && ctx.settings.takes_dump()) {
        return Ok(false);
    }
    let (pid, tenant, key) = (ctx.pid, ctx.identity.tenant, Key::Table(ctx.snapshot.catalog.find_root(table.id).0));
    let request = Request { pid, tenant, key, shared: lock.shared, lasts: LockScope::Transaction };
    let locks = &ctx.database.advisory;
    if locks.holds(&request) {
        return Ok(false);
    }
    if !lock.nowait {
        acquire_lock(&ctx.database, &ctx.limits, request, ctx.settings.lock_timeout()).await?;
    } else if !locks.try_lock(request)? {
        let text = format!("could not obtain lock on relation \"{}\"", table.name);
        return Err(Error::new(SqlState::LOCK_NOT_AVAILABLE, text));
    }
    Ok(true)
}

/// The table of this name; none for what nobody changes.
fn lockable(ctx: &QueryContext, name: &ast::ObjectName, shared: bool) -> Result<Option<Arc<TableDef>>> {
    match resolve_relation(ctx, name)? {
        Relation::Table(table) => {
            let relation = Relation::Table(table.clone());
            // One of these is enough; the last only for a lock that lets others write.
            let actions = [
                Action::UpdateColumns(&table, &[]),
                Action::Delete(&table),
                Action::Truncate(&table),
                Action::Read(&relation),
            ];
            let enough = if shared { &actions[..] } else { &actions[..3] };
            if !enough.iter().any(|action| authorize(&ctx.identity, *action).is_ok()) {
                authorize(&ctx.identity, actions[0])?;
            }
            Ok(Some(table))
        }
        Relation::System(..) => Ok(None),
        Relation::View(view) => {
            let text = format!("LOCK TABLE of the view \"{}\" is not supported", view.name);
            Err(Error::unsupported(text).hint("Lock the tables that it reads."))
        }
        Relation::Sequence(sequence) => {
            let text = format!("\"{}\" is not a table or view", sequence.name);
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text))
        }
    }
}
