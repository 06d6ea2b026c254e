//! Copies one table while the others go on, and stops the tables that need it.
//!
//! The steps are those that [`Capture`] describes. The new rows, and any change of the table's columns, wait in a transaction of their
//! own, which commits right after the batch that reaches the second fence. So a query sees the old rows until then, and afterwards
//! the table at the same position as the others. Nothing of an interrupted copy is stored, and the table stays due.

use std::collections::VecDeque;
use std::time::Duration;

use futures::TryStreamExt;
use sightline_connectors::database::{Capture, CaptureSpec, Event, RemoteName, RemoteTable, Surveyed, Visibility};
use sightline_connectors::failure::{SCHEMA_CHANGED, is_row_error};
use sightline_connectors::network::CONNECT_TIMEOUT;
use sightline_foreign::server::Remote;
use sightline_types::error::{Error, Result, SqlState};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::{Follower, interrupt_task, is_confinable, keep_alive, needs_person};
use crate::batch::Batch;
use crate::changes::Changes;
use crate::options::RemovedPartitions;
use crate::protection::check_newcomer;
use crate::stopped::{State, Stopped};
use crate::subscription::{Extra, show_remote_name, survey_tables};
use crate::survey::{advise_restart, apply_survey, list_known, stop_table};
use crate::tables::Subscribed;

const SURVEY_INTERVAL: Duration = Duration::from_secs(30);
/// The least time between surveys that events ask for.
const SURVEY_PAUSE: Duration = Duration::from_secs(1);
/// After a copy or a survey has failed for a passing reason.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// Once this much is held back for a table whose rows are still being read, the other tables wait too.
const HELD_BYTES_MAX: usize = 64 << 20;

/// What the last survey has found, and when the next is due.
pub(super) struct Agenda {
    surveyed: Vec<Surveyed>,
    /// The stopped tables that have not been tried since.
    queue: VecDeque<RemoteName>,
    /// The tables that were copied lately, and until when they rest.
    resting: Vec<(RemoteName, Instant)>,
    earliest_survey: Instant,
    next_survey: Instant,
}

impl Agenda {
    pub(super) fn new() -> Agenda {
        let now = Instant::now();
        Agenda {
            surveyed: Vec::new(),
            queue: VecDeque::new(),
            resting: Vec::new(),
            earliest_survey: now,
            next_survey: now,
        }
    }

    pub(super) fn request_survey(&mut self) {
        self.next_survey = self.next_survey.min(self.earliest_survey);
    }

    fn request_retry(&mut self) {
        self.next_survey = self.next_survey.min(Instant::now() + RETRY_PAUSE);
    }

    /// A table rests for as long as its copy took, so one that stops again and again is read at most half of the time.
    fn rest_table(&mut self, name: &RemoteName, copy: Duration) {
        self.resting.push((name.clone(), Instant::now() + copy));
    }

    fn fill_queue(&mut self, stopped: &[Stopped]) {
        self.resting.retain(|(_, until)| *until > Instant::now());
        for stopped in stopped.iter().filter(|stopped| !matches!(stopped.state, State::Paused | State::Held)) {
            match self.resting.iter().find(|(name, _)| stopped.is_of(name)) {
                Some((_, until)) => self.next_survey = self.next_survey.min(*until),
                None => self.queue.push_back(stopped.to_remote_name()),
            }
        }
    }

    fn find_table(&self, name: &RemoteName) -> Option<&Surveyed> {
        self.surveyed.iter().find(|table| table.name == *name)
    }
}

/// The copy of one table.
pub(super) struct Recopy {
    pub(super) number: usize,
    /// The table's changes since the first fence, as far as they are not written.
    changes: Changes,
    /// The same for a table without a key, each with its transaction. Only the snapshot tells which of them it lacks.
    unsorted: Vec<(u64, Event)>,
    visibility: Option<Visibility>,
    pub(super) held_bytes: usize,
    phase: Phase,
    started_at: Instant,
}

impl Recopy {
    fn new(number: usize, batch: Box<Batch>) -> Recopy {
        Recopy {
            number,
            changes: Changes::default(),
            unsorted: Vec::new(),
            visibility: None,
            held_bytes: 0,
            phase: Phase::Attaching(batch),
            started_at: Instant::now(),
        }
    }

    pub(super) fn hold_change(&mut self, table: &RemoteTable, transaction: u64, event: Event) -> Result<()> {
        if !table.key.is_empty() {
            return self.changes.merge(table, event);
        }
        self.unsorted.push((transaction, event));
        Ok(())
    }

    /// Applies the held changes to the rows, which have been read.
    async fn apply_held(&mut self, table: &Subscribed) -> Result<()> {
        let Phase::CatchingUp(batch) = &mut self.phase else { return Err(Error::internal("a copy has no rows yet")) };
        let mut changes = std::mem::take(&mut self.changes);
        for (transaction, event) in std::mem::take(&mut self.unsorted) {
            let is_seen = self.visibility.as_ref().and_then(|has_seen| has_seen(transaction));
            if !is_seen.ok_or_else(|| report_unclear_snapshot(&table.remote.name))? {
                changes.merge(&table.remote, event)?;
            }
        }
        self.held_bytes = 0;
        Box::pin(batch.apply_changes(table, changes)).await
    }
}

/// The transaction with the copied rows, and for a table without a key what their snapshot has seen.
type Copied = (Box<Batch>, Option<Visibility>);

enum Phase {
    /// Before the first fence.
    Attaching(Box<Batch>),
    /// Dropping the set cancels its one task.
    Reading(JoinSet<Result<Copied>>),
    /// Before the second fence.
    CatchingUp(Box<Batch>),
}

impl Follower<'_> {
    /// Does the next step that does not depend on an event. It runs between reads.
    pub(super) async fn advance_copies(&mut self, capture: &mut dyn Capture) -> Result<()> {
        let position = self.task.progress.position.clone().unwrap_or_default();
        let is_due = self.recopy.is_none() && Instant::now() >= self.agenda.next_survey;
        if is_due && !self.is_partial && self.agenda.queue.is_empty() {
            keep_alive(capture, &position, Box::pin(self.survey_source())).await?;
        }
        self.detached.drain(..).for_each(|number| capture.detach(number));
        while let Some(name) = self.agenda.queue.pop_front_if(|_| self.recopy.is_none() && !self.is_partial) {
            if keep_alive(capture, &position, Box::pin(self.prepare_copy(&name))).await? {
                let number = self.tables.len() - 1;
                capture.attach(number, &self.tables[number].remote).await?;
            }
        }
        if keep_alive(capture, &position, Box::pin(self.continue_copy())).await? {
            capture.set_fence().await?;
        }
        Ok(())
    }

    async fn survey_source(&mut self) -> Result<()> {
        self.commit(None).await?;
        let meta = self.task.database.engine.meta();
        let outcome = timeout(CONNECT_TIMEOUT, survey_tables(&self.remote, &meta, &self.spec)).await;
        let now = Instant::now();
        (self.agenda.earliest_survey, self.agenda.next_survey) = (now + SURVEY_PAUSE, now + SURVEY_INTERVAL);
        let surveyed = match outcome {
            Ok(Ok(surveyed)) => surveyed,
            // A server that refuses a new connection, even for its login, can still stream.
            Ok(Err(error)) if needs_person(&error) && !error.code().as_str().starts_with("28") => return Err(error),
            Ok(Err(_)) | Err(_) => {
                self.agenda.request_retry();
                return Ok(());
            }
        };
        if apply_survey(self.task, &self.server, &self.spec, &surveyed).await? {
            return Err(interrupt_task());
        }
        let (known, extra) = (list_known(self.task)?, Extra::read(&self.task.progress));
        for number in 0..self.tables.len() {
            let now = known.iter().find(|now| now.id == self.tables[number].id);
            match now.filter(|now| extra.find_stopped(&now.remote.name).is_none()) {
                Some(now) if self.is_followed[number] => self.tables[number] = now.clone(),
                _ => self.unfollow_table(number),
            }
        }
        self.agenda.fill_queue(&extra.stopped);
        self.agenda.surveyed = surveyed;
        Ok(())
    }

    /// Begins the transaction of a copy, and adds the table under a new number. Returns whether it has.
    async fn prepare_copy(&mut self, name: &RemoteName) -> Result<bool> {
        let (known, extra) = (list_known(self.task)?, Extra::read(&self.task.progress));
        let old = known.iter().find(|old| old.remote.name == *name);
        let (Some(old), Some(now)) = (old, self.agenda.find_table(name)) else { return Ok(false) };
        let mut batch = Box::new(Batch::begin(self.task, None).await?);
        let state = extra.find_stopped(name).map(|stopped| stopped.state);
        if (old.keeps_rows || now.keeps_removed_rows) && state != Some(State::Requested) && batch.has_rows(old)? {
            let message = format!("remote table \"{}\" has to be copied again", show_remote_name(name));
            let error = Error::new(SCHEMA_CHANGED, message).detail("The copy would lose the rows that only it has.");
            return stop_table(self.task, name, State::Held, &advise_restart(self.task, name, error))
                .await
                .map(|()| false);
        }
        let prepared = async {
            let mut new = Subscribed::new(old.id, now.table.as_ref().map_err(Error::again)?.clone(), now.ids.clone());
            check_newcomer(&batch.session.context()?.snapshot.catalog, old, &new, &known, &extra.released)?;
            Box::pin(new.replace(&mut batch.session, &self.task.object, old)).await?;
            batch.truncate(&new).map(|()| new)
        };
        match prepared.await {
            Ok(new) => self.follow_table(new),
            Err(error) if needs_person(&error) => {
                return stop_table(self.task, name, State::Blocked, &error).await.map(|()| false);
            }
            Err(error) => return Err(error),
        }
        self.recopy = Some(Recopy::new(self.tables.len() - 1, batch));
        Ok(true)
    }

    /// Starts to read the rows at the first fence, and commits them at the second.
    pub(super) async fn pass_fence(&mut self) -> Result<()> {
        let Some(mut recopy) = self.recopy.take() else { return Ok(()) };
        let table = self.tables[recopy.number].clone();
        match recopy.phase {
            Phase::Attaching(batch) => {
                let mut tasks = JoinSet::new();
                tasks.spawn(Box::pin(read_rows(batch, self.remote.clone(), self.spec.clone(), table)));
                recopy.phase = Phase::Reading(tasks);
                self.recopy = Some(recopy);
                Ok(())
            }
            Phase::Reading(_) => Err(Error::internal("a fence was reached that nobody had set")),
            Phase::CatchingUp(_) => {
                debug_assert!(!self.is_partial && self.open.is_empty(), "a fence follows a commit");
                self.agenda.rest_table(&table.remote.name, recopy.started_at.elapsed());
                self.commit(None).await?;
                let mut extra = Extra::read(&self.task.progress);
                extra.stopped.retain(|stopped| !stopped.is_of(&table.remote.name));
                let mut progress = extra.write(self.task.progress.clone());
                progress.tables_copied_at.insert(table.id.0, self.task.database.engine.clock().now_us());
                let number = recopy.number;
                let swap = async {
                    recopy.apply_held(&table).await?;
                    let Phase::CatchingUp(batch) = recopy.phase else { unreachable!("the phase was just matched") };
                    batch.commit(self.task, progress).await
                };
                match swap.await {
                    // After other errors the commit may have happened.
                    Err(error) if needs_person(&error) || error.code() == SqlState::SERIALIZATION_FAILURE => {
                        self.fail_copy(number, error).await
                    }
                    outcome => outcome,
                }
            }
        }
    }

    /// Bounds the changes that are held back. Returns whether the rows have just been read.
    async fn continue_copy(&mut self) -> Result<bool> {
        let Some(recopy) = &mut self.recopy else { return Ok(false) };
        let (number, is_full) = (recopy.number, recopy.held_bytes > HELD_BYTES_MAX);
        let outcome = match &mut recopy.phase {
            Phase::Reading(tasks) => match if is_full { tasks.join_next().await } else { tasks.try_join_next() } {
                Some(joined) => {
                    let read = joined.map_err(|_| Error::internal("the copy of a table has panicked"))?;
                    read.map(|(batch, visibility)| {
                        (recopy.phase, recopy.visibility) = (Phase::CatchingUp(batch), visibility);
                        true
                    })
                }
                None => Ok(false),
            },
            Phase::CatchingUp(_) if is_full => recopy.apply_held(&self.tables[number]).await.map(|()| false),
            Phase::Attaching(_) | Phase::CatchingUp(_) => Ok(false),
        };
        match outcome {
            Err(error) => self.fail_copy(number, error).await.map(|()| false),
            outcome => outcome,
        }
    }

    /// Gives up the copy of a table, and decides when to try again.
    pub(super) async fn fail_copy(&mut self, number: usize, error: Error) -> Result<()> {
        let (name, error) = (self.tables[number].remote.name.clone(), self.remote.options.redact(error));
        if let Some(recopy) = self.recopy.take() {
            self.agenda.rest_table(&name, recopy.started_at.elapsed());
        }
        self.unfollow_table(number);
        let old = Extra::read(&self.task.progress).find_stopped(&name).map(|stopped| stopped.state);
        let due = old.filter(|old| *old == State::Requested).unwrap_or(State::Due);
        let state = if [SCHEMA_CHANGED, SqlState::UNDEFINED_TABLE, SqlState::UNDEFINED_COLUMN].contains(&error.code()) {
            self.agenda.request_survey();
            due
        } else if is_row_error(&error) || error.code().as_str().starts_with("54") {
            State::Paused
        } else if needs_person(&error) {
            State::Blocked
        } else {
            self.agenda.request_retry();
            due
        };
        stop_table(self.task, &name, state, &error).await
    }

    /// Stops a table that the capture cannot follow.
    pub(super) async fn detach_table(&mut self, number: usize, error: Error, has_lost_partition: bool) -> Result<()> {
        if self.is_copying(number) {
            return self.fail_copy(number, error).await;
        }
        let needs_consent =
            !self.options.recopies || has_lost_partition && self.options.removed_partitions != RemovedPartitions::Drop;
        let state = match error.code() == SCHEMA_CHANGED {
            true if needs_consent => State::Held,
            true => State::Due,
            false => State::Paused,
        };
        if self.is_partial {
            // Some of its void changes are in the batch.
            return self.stop_running_table(number, state, error).await.and(Err(interrupt_task()));
        }
        self.commit(None).await?;
        self.stop_running_table(number, state, error).await
    }

    /// Confines an error of a batch to the table that has caused it, if it can. The task starts again either way.
    pub(super) async fn confine_error(&mut self, error: Error) -> Error {
        let due = if self.options.recopies { State::Due } else { State::Held };
        let (number, state) = match (self.altered.take(), self.written.take()) {
            (Some(number), _) if is_confinable(&error) => (number, due),
            (_, Some(number)) if error.code() == SCHEMA_CHANGED => (number, due),
            (_, Some(number)) if is_row_error(&error) => (number, State::Paused),
            _ => return error,
        };
        self.stop_running_table(number, state, error).await.err().unwrap_or_else(interrupt_task)
    }

    /// # Errors
    /// `error` itself, which pauses the subscription and so retains its position, if no other table would go on, or if the new copy
    /// after a pause would lose rows.
    async fn stop_running_table(&mut self, number: usize, state: State, error: Error) -> Result<()> {
        let name = self.tables[number].remote.name.clone();
        let error = self.remote.options.redact(error);
        let error = if state == State::Held { advise_restart(self.task, &name, error) } else { error };
        let stopped = Extra::read(&self.task.progress).stopped;
        let is_alone = self.is_followed.iter().filter(|is_followed| **is_followed).count() == 1
            && stopped.iter().all(|stopped| stopped.state.is_paused());
        if state.is_paused() && is_alone || state == State::Paused && self.tables[number].keeps_rows {
            return Err(error);
        }
        self.unfollow_table(number);
        self.agenda.request_survey();
        stop_table(self.task, &name, state, &error).await
    }

    pub(super) fn is_copying(&self, number: usize) -> bool {
        self.recopy.as_ref().is_some_and(|recopy| recopy.number == number)
    }
}

async fn read_rows(mut batch: Box<Batch>, remote: Remote, spec: CaptureSpec, table: Subscribed) -> Result<Copied> {
    let (wrapper, context, options) = (&remote.wrapper, &remote.context, &remote.options);
    let (mut chunks, visibility) = if table.remote.key.is_empty() {
        let (chunks, visibility) = wrapper.snapshot_table(context, options, &spec, &table.remote).await?;
        (chunks, Some(visibility))
    } else {
        (wrapper.copy_table(context, options, &spec, &table.remote).await?, None)
    };
    let (mut loader, mut memory) = (batch.open_loader(&table)?, remote.context.memory.open_reservation());
    while let Some(chunk) = chunks.try_next().await? {
        memory.resize(chunk.count_bytes())?;
        batch.rows += chunk.count_rows() as u64;
        Box::pin(batch.load_chunk(&mut loader, chunk)).await?;
    }
    batch.close_loader(loader).await?;
    Ok((batch, visibility))
}

fn report_unclear_snapshot(name: &RemoteName) -> Error {
    let name = show_remote_name(name);
    let message = format!("remote table \"{name}\" has no key, and was written just as its copy began");
    Error::new(SCHEMA_CHANGED, message).hint(
        "The copy starts again. If this repeats, give the table a primary key; \
         or in MySQL grant LOCK TABLES to the user, and in PostgreSQL subscribe to the primary.",
    )
}
