//! Reads the files of a source in rounds: it lists them, reads those that are due, and waits for the next poll.
//!
//! All work on files runs on a blocking thread, and stops soon after the reader is dropped.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use sightline_connectors::Context;
use sightline_connectors::chunk::ChunkBuilder;
use sightline_connectors::failure::{POSITION_LOST, is_row_error};
use sightline_connectors::options::Options;
use sightline_connectors::stream::{Backlog, Batch, Reader, Start};
use sightline_context::database::{Database, identity_of};
use sightline_context::query::QueryContext;
use sightline_context::s3_files::SCHEME;
use sightline_files::Root;
use sightline_files::feed::{Cancellation, FileStatus, is_missing};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, TenantId};
use tokio::time::Instant;

use super::authorize_reading;
use super::logs::Logs;
use super::piece::{Outcomes, divide_files, parse_json, weigh_file};
use super::records::{Format, OpenFile};
use super::settings::Settings;
use super::tracker::{Cursor, DueFile, Files, Outcome, Tracker, encode_position};
use super::whole::WholeFiles;

/// The first round waits this long for files to settle, so that a run finds the file that was written just before it.
const SETTLE_WAIT_MAX: Duration = Duration::from_secs(2);
/// The pause between two listings is at least so many times the duration of one.
const IDLE_FACTOR: u32 = 10;
/// Unless `poll_interval` is longer.
const IDLE_MAX: Duration = Duration::from_secs(60);
/// How often in a row a round may start again because files were renamed or changed under it.
const RESTARTS_MAX: u32 = 5;

pub(super) struct FileReader {
    /// None while a thread has it.
    worker: Option<Box<Worker>>,
    cancellation: Cancellation,
}

struct Worker {
    files: Files,
    context: Context,
    database: Arc<Database>,
    tenant: TenantId,
    role: RoleId,
    format: Format,
    tracker: Box<dyn Tracker>,
    chunk: ChunkBuilder,
    /// The rest of the round, which starts with the open file.
    due: VecDeque<DueFile>,
    open: Option<OpenFile>,
    /// Whether a file of this round has ended, so that the next one starts at its beginning.
    is_between_files: bool,
    unsettled: Vec<Duration>,
    /// None before the first listing.
    next_poll: Option<Instant>,
    /// Of the last listing.
    listing_time: Duration,
    source_time: Option<i64>,
}

impl FileReader {
    pub(super) fn new(
        ctx: &QueryContext,
        context: &Context,
        settings: Settings,
        format: Format,
        width: usize,
        tracker: Box<dyn Tracker>,
    ) -> FileReader {
        let cancellation = Cancellation::default();
        let root = Root::for_reader(ctx, cancellation.clone());
        let worker = Worker {
            files: Files { root, settings, cancellation: cancellation.clone() },
            context: context.clone(),
            database: ctx.database.clone(),
            tenant: ctx.identity.tenant,
            role: ctx.identity.role,
            format,
            tracker,
            chunk: ChunkBuilder::new(width),
            due: VecDeque::new(),
            open: None,
            is_between_files: false,
            unsettled: Vec::new(),
            next_poll: None,
            listing_time: Duration::ZERO,
            source_time: None,
        };
        FileReader { worker: Some(Box::new(worker)), cancellation }
    }

    /// Starts with these files, in place of a listing.
    pub(super) fn with_round(mut self, due: VecDeque<DueFile>) -> FileReader {
        if let Some(worker) = &mut self.worker {
            (worker.due, worker.next_poll) = (due, Some(Instant::now()));
        }
        self
    }

    async fn run<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut Worker) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let mut worker = self.worker.take().ok_or_else(report_interrupted)?;
        let thread = tokio::task::spawn_blocking(move || (work(&mut worker), worker));
        let (result, worker) = thread.await.map_err(|cause| report_interrupted().source(cause))?;
        self.worker = Some(worker);
        result
    }

    fn get_worker(&self) -> Result<&Worker> {
        self.worker.as_deref().ok_or_else(report_interrupted)
    }
}

#[async_trait]
impl Reader for FileReader {
    async fn read(&mut self, wait: Duration) -> Result<Batch> {
        let worker = self.get_worker()?;
        let (is_idle, next_poll) = (worker.due.is_empty(), worker.next_poll);
        match next_poll {
            None => {
                self.run(Worker::start_round).await?;
                let waits = self.get_worker()?.unsettled.iter().copied();
                let longest = waits.filter(|wait| *wait <= SETTLE_WAIT_MAX).max();
                if let Some(longest) = longest {
                    tokio::time::sleep(longest).await;
                    self.run(Worker::start_round).await?;
                }
            }
            Some(next_poll) if is_idle => {
                let remaining = next_poll.saturating_duration_since(Instant::now());
                tokio::time::sleep(remaining.min(wait)).await;
                if remaining <= wait {
                    self.run(Worker::start_round).await?;
                }
            }
            Some(_) => {}
        }
        self.run(Worker::read_batch).await
    }

    fn measure_backlog(&self) -> Option<Backlog> {
        let worker = self.worker.as_ref().filter(|worker| worker.files.settings.path.starts_with(SCHEME))?;
        Some(Backlog::Bytes(worker.due.iter().map(weigh_file).sum()))
    }

    fn divide_backlog(&self, count: usize, size: u64) -> Vec<String> {
        let Some(worker) = &self.worker else { return Vec::new() };
        // At the start of a round, only the tracker knows where the first file continues.
        let Some(start) =
            worker.open.as_ref().map(OpenFile::get_cursor).or(worker.is_between_files.then(Cursor::default))
        else {
            return Vec::new();
        };
        divide_files(worker.due.iter(), start, count, size)
            .iter()
            .map_while(|piece| encode_position(piece).ok())
            .collect()
    }

    async fn pass_pieces(&mut self, positions: &[String]) -> Result<Batch> {
        let outcomes = positions.iter().map(|position| parse_json(position)).collect::<Result<Vec<Outcomes>>>()?;
        self.run(move |worker| worker.pass_files(outcomes.concat())).await
    }
}

impl Drop for FileReader {
    fn drop(&mut self) {
        self.cancellation.cancel();
    }
}

impl Worker {
    fn start_round(&mut self) -> Result<()> {
        // A reader may live for months, so the privilege is checked again.
        let engine = &self.database.engine;
        authorize_reading(&identity_of(&engine.meta(), &*engine.snapshot(self.tenant)?, self.role)?)?;
        let (settings, mut restarts) = (&self.files.settings, 0);
        let plan = loop {
            let started = Instant::now();
            let listed = self.files.root.list_statuses(&settings.path)?;
            // The faster of the last two, because one listing may have waited for a bucket that was away.
            let usual = std::mem::replace(&mut self.listing_time, started.elapsed()).min(self.listing_time);
            self.next_poll = Some(Instant::now() + settings.poll_interval.max((usual * IDLE_FACTOR).min(IDLE_MAX)));
            match self.tracker.plan(&self.files, listed, (self.context.clock)(), &mut self.chunk) {
                Err(error) if is_missing(&error) && restarts < RESTARTS_MAX => restarts += 1,
                plan => break plan?,
            }
        };
        (self.due, self.unsettled, self.is_between_files) = (plan.due.into(), plan.unsettled, false);
        Ok(())
    }

    fn read_batch(&mut self) -> Result<Batch> {
        let mut restarts = 0;
        while !self.due.is_empty() && !self.chunk.is_full() {
            self.files.cancellation.check()?;
            match self.read_file() {
                Err(error) if is_missing(&error) && restarts < RESTARTS_MAX && !self.files.settings.is_preview => {
                    restarts += 1;
                    self.start_round()?;
                }
                read => read?,
            }
        }
        self.finish_batch()
    }

    /// Records the first files of the round as read.
    fn pass_files(&mut self, outcomes: Outcomes) -> Result<Batch> {
        (self.open, self.is_between_files) = (None, true);
        for (cursor, outcome) in outcomes {
            let file = self.due.pop_front().expect("a piece has only files that are due").status;
            self.tracker.begin(&self.files, &file)?;
            self.tracker.advance(&file, cursor, outcome);
            self.source_time = Some(file.modified_us);
        }
        self.finish_batch()
    }

    fn finish_batch(&mut self) -> Result<Batch> {
        Ok(Batch {
            chunk: self.chunk.finish(),
            position: self.tracker.write_position()?,
            is_at_end: self.due.is_empty(),
            lag: Some((self.due.len() + self.unsettled.len()) as u64),
            source_time: self.source_time,
            rotated_secrets: Options::default(),
        })
    }

    /// Reads the first file of the round until it ends or the chunk is full.
    fn read_file(&mut self) -> Result<()> {
        let Some(due) = self.due.front() else { return Ok(()) };
        let (file, mut cursor) = (&due.status, Cursor::default());
        let opened = match self.open.take() {
            Some(open) => Ok(open),
            None => {
                self.files.check_unchanged(file)?;
                cursor = self.tracker.begin(&self.files, file)?;
                let opened = check_size(&self.files.settings, file, cursor)
                    .and_then(|()| OpenFile::new(&self.files, &self.context, &mut self.format, due, cursor));
                self.files.check_opened(file)?;
                opened
            }
        };
        let read = opened.and_then(|mut open| {
            let outcome = open.read_rows(&mut self.format, &mut self.chunk);
            cursor = open.get_cursor();
            self.open = matches!(outcome, Ok(Outcome::ChunkFull)).then_some(open);
            outcome
        });
        let outcome = match read {
            Err(error) if is_row_error(&error) && error.code() != SqlState::INVALID_PARAMETER_VALUE => {
                let origin = format!("file \"{}\", from line {} to the end", file.path, cursor.line + 1);
                self.chunk.reject(&origin, b"", error);
                Outcome::Damaged
            }
            outcome => outcome?,
        };
        self.tracker.advance(file, cursor, outcome);
        self.source_time = Some(file.modified_us);
        if outcome != Outcome::ChunkFull {
            self.due.pop_front();
            self.is_between_files = true;
        }
        Ok(())
    }
}

/// A file that has been read in part is finished, even if the limit has been lowered since.
fn check_size(settings: &Settings, file: &FileStatus, cursor: Cursor) -> Result<()> {
    match settings.max_bytes.filter(|limit| file.size > *limit && cursor == Cursor::default()) {
        Some(limit) => {
            let message = format!("the file has {} bytes, and max_bytes is {limit}", file.size);
            Err(Error::new(SqlState::BAD_COPY_FILE_FORMAT, message))
        }
        None => Ok(()),
    }
}

pub(super) fn restore_tracker(is_tail: bool, start: Start) -> Result<Box<dyn Tracker>> {
    let refuse = || {
        Error::new(POSITION_LOST, "the stored position is not valid for this source")
            .hint("After a change of the option tail, use ALTER PIPELINE ... RESTART, which reads all files again.")
    };
    Ok(match (is_tail, start) {
        (true, Start::Initial) => Box::new(Logs::default()),
        (true, Start::After(position)) => Box::new(Logs::parse(&position).ok_or_else(refuse)?),
        (true, Start::At(_)) => return Err(Error::unsupported("a source with tail = true cannot start at a time")),
        (false, Start::Initial) => Box::new(WholeFiles::new(None)),
        (false, Start::After(position)) => Box::new(WholeFiles::parse(&position).ok_or_else(refuse)?),
        (false, Start::At(time_us)) => Box::new(WholeFiles::new(Some(time_us))),
    })
}

fn report_interrupted() -> Error {
    Error::internal("a read of files was interrupted")
}
