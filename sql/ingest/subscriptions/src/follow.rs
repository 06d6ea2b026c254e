//! Follows the source: the first copy, then batches of whole transactions.

use std::time::Duration;

use sightline_connectors::database::{Capture, CaptureSpec, Cell, Event};
use sightline_connectors::failure::report_bad_response;
use sightline_connectors::memory::Reservation;
use sightline_context::derived::record_dropped_senders;
use sightline_foreign::server::{Remote, Server};
use sightline_lifecycle::runner::Task;
use sightline_storage::command::Op;
use sightline_types::error::Result;
use tokio::time::{Instant, timeout};

use crate::batch::{Batch, Loader};
use crate::changes::Changes;
use crate::subscription::{Extra, authorize_server, build_spec, find_position, list_remote_tables, show_remote_name};
use crate::tables::{self, Subscribed};

const READ_WAIT: Duration = Duration::from_secs(1);
const READ_WAIT_MIN: Duration = Duration::from_millis(10);
/// After a commit, changes gather for as long as it took, within these bounds. Batches thus grow with the load.
const GATHER_MIN: Duration = Duration::from_millis(100);
const GATHER_MAX: Duration = Duration::from_secs(1);
/// How often the source hears from a subscription that is busy writing.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// A larger transaction gets a batch of its own, and is written while it arrives.
const OPEN_BYTES_MAX: usize = 4 << 20;
/// Merged changes are written to the batch at this size.
const MERGED_BYTES_MAX: usize = 32 << 20;
/// What an event takes beside its values: its entries in lists and in the map of keys.
const EVENT_BYTES: usize = 256;

/// Returns without an error when it has to start again, because the tables have changed.
pub(crate) async fn run(task: &mut Task) -> Result<()> {
    let ctx = task.open_session().await?.context()?;
    let (server, spec) = (authorize_server(&ctx, &task.object)?, build_spec(&ctx.snapshot, &task.object)?);
    let (remote, tables) = (Remote::open(&ctx, &server)?, Subscribed::list(&ctx.snapshot.catalog, task.object.def.id)?);
    // Its snapshot would keep old parts on disk.
    drop(ctx);
    let position = find_position(&task.progress, &spec.slot).map(str::to_string);
    if position.is_none() && Box::pin(adapt_tables(task, &server, &remote, &spec)).await? {
        return Ok(());
    }
    let described = tables.iter().map(|table| table.remote.clone()).collect::<Vec<_>>();
    let start = remote.wrapper.start_capture(&remote.context, &remote.options, &spec, &described, position.as_deref());
    let mut capture = remote.call_unthrottled(start).await?;
    let mut follower = Follower {
        task,
        slot: spec.slot,
        changes: tables.iter().map(|_| Changes::default()).collect(),
        tables,
        memory: remote.context.memory.open_reservation(),
        batch: None,
        open: Vec::new(),
        open_bytes: 0,
        merged_bytes: 0,
        merged_count: 0,
        is_partial: false,
        end: None,
    };
    let followed = async {
        let rest = match position {
            Some(_) => Some(Vec::new()),
            None => Box::pin(follower.copy_tables(capture.as_mut())).await?,
        };
        match rest {
            Some(events) => Box::pin(follower.follow_changes(capture.as_mut(), events)).await,
            None => Ok(()),
        }
    };
    followed.await.map_err(|error| remote.options.redact(error))
}

/// Commits apart from the copy, which any other change of the catalog would otherwise abort. Returns whether anything changed.
async fn adapt_tables(task: &mut Task, server: &Server, remote: &Remote, spec: &CaptureSpec) -> Result<bool> {
    let remote_tables = list_remote_tables(remote, spec).await?;
    let (mut batch, progress) = (Batch::begin(task, None).await?, task.progress.clone());
    let dumped = Extra::read(&progress).dumped_tables;
    if !tables::adapt_tables(&mut batch.session, &task.object, remote_tables, &dumped).await? {
        return Ok(false);
    }
    let ctx = batch.session.context()?;
    let def = tables::note_dependencies(&ctx.snapshot.catalog, &task.object, server)?;
    if task.object.def.named.iter().any(|oid| !def.named.contains(oid)) {
        // The dead letters of a released table keep its protection, as if the subscription had been dropped.
        batch.session.transaction().push(record_dropped_senders(&ctx, &[Op::DropObject(def.id)]), 0, None)?;
    }
    drop(ctx);
    task.redefine(&mut batch.session, progress, def).await.map(|()| true)
}

struct Follower<'a> {
    task: &'a mut Task,
    slot: String,
    tables: Vec<Subscribed>,
    /// Counts the events that are in memory.
    memory: Box<dyn Reservation>,
    /// The events of the transaction that is arriving.
    open: Vec<Event>,
    open_bytes: usize,
    /// By table, what is not written to the batch yet.
    changes: Vec<Changes>,
    merged_bytes: usize,
    merged_count: u64,
    batch: Option<Batch>,
    /// Whether a part of the open transaction is merged, so that nothing may commit.
    is_partial: bool,
    /// The position and time of the last merged transaction.
    end: Option<(String, Option<i64>)>,
}

impl Follower<'_> {
    /// Replaces the rows of all tables in one commit. Returns the events after it, or none if the source has new columns.
    async fn copy_tables(&mut self, capture: &mut dyn Capture) -> Result<Option<Vec<Event>>> {
        let mut batch = Batch::begin(self.task, None).await?;
        self.tables.iter().try_for_each(|table| batch.truncate(table))?;
        let mut current: Option<(usize, Loader)> = None;
        loop {
            let mut events = capture.read(READ_WAIT).await?.into_iter();
            while let Some(event) = events.next() {
                let next = if let Event::Copy { table, .. } = &event { Some(*table) } else { None };
                if let Some((_, loader)) = current.take_if(|(table, _)| Some(*table) != next) {
                    batch.close_loader(loader).await?;
                }
                match event {
                    Event::Copy { table, chunk } => {
                        self.memory.resize(chunk.count_bytes())?;
                        let (_, loader) = match &mut current {
                            Some(current) => current,
                            empty => empty.insert((table, batch.open_loader(&self.tables[table])?)),
                        };
                        batch.rows += chunk.count_rows() as u64;
                        Box::pin(batch.load_chunk(loader, chunk)).await?;
                    }
                    Event::Commit { position, time } => {
                        batch.commit(self.task, &self.slot, (position, time), None).await?;
                        self.acknowledge(capture).await?;
                        return Ok(Some(events.collect()));
                    }
                    Event::AddColumns { .. } => return Ok(None),
                    _ => return Err(report_bad_response("a change precedes the end of the first copy")),
                }
            }
        }
    }

    /// Ends only with an error.
    async fn follow_changes(&mut self, capture: &mut dyn Capture, mut events: Vec<Event>) -> Result<()> {
        let mut next_commit = Instant::now();
        loop {
            let committed = self.task.progress.position.clone().unwrap_or_default();
            let (is_idle, held_bytes) = (events.is_empty() && self.batch.is_none(), capture.count_held_bytes());
            let work = async {
                for event in events {
                    self.receive(event).await?;
                }
                self.memory.resize(self.open_bytes + self.merged_bytes)?;
                let start = Instant::now();
                if self.can_commit() && (start >= next_commit || self.batch.is_some()) {
                    self.commit(held_bytes).await?;
                    next_commit = Instant::now() + start.elapsed().clamp(GATHER_MIN, GATHER_MAX);
                }
                Ok(())
            };
            keep_alive(capture, &committed, Box::pin(work)).await?;
            if is_idle && self.end.is_none() || self.task.progress.position.as_ref() != Some(&committed) {
                self.acknowledge(capture).await?;
            }
            let remaining = next_commit.saturating_duration_since(Instant::now()).max(READ_WAIT_MIN);
            events = match capture.read(if self.can_commit() { remaining } else { READ_WAIT }).await {
                Ok(events) => events,
                // The transactions before a pause are applied.
                Err(error) if self.can_commit() => return self.commit(held_bytes).await.and(Err(error)),
                Err(error) => return Err(error),
            };
        }
    }

    /// Confirms the committed position, and publishes how far the source is ahead of it.
    async fn acknowledge(&mut self, capture: &mut dyn Capture) -> Result<()> {
        if let Some(position) = &self.task.progress.position {
            capture.acknowledge(position).await?;
        }
        self.task.report_healthy(capture.count_held_bytes()).await
    }

    fn can_commit(&self) -> bool {
        self.end.is_some() && !self.is_partial
    }

    async fn receive(&mut self, event: Event) -> Result<()> {
        if let Event::Commit { position, time } = event {
            self.merge_open().await?;
            let time = time.or(self.end.as_ref().and_then(|(_, time)| *time));
            (self.end, self.is_partial) = (Some((position, time)), false);
            return Ok(());
        }
        self.open_bytes += measure_event(&event);
        self.open.push(event);
        if self.open_bytes > OPEN_BYTES_MAX {
            if self.can_commit() {
                self.commit(None).await?;
            }
            self.is_partial = true;
            self.merge_open().await?;
        }
        Ok(())
    }

    async fn merge_open(&mut self) -> Result<()> {
        self.merged_bytes += std::mem::take(&mut self.open_bytes);
        for event in std::mem::take(&mut self.open) {
            match event {
                Event::Upsert { table, old_key, row } => {
                    let remote = &self.tables[table].remote;
                    check_width(&row, remote.columns.len())?;
                    old_key.iter().try_for_each(|key| check_width(key, remote.key.len()))?;
                    self.changes[table].upsert(&remote.key, old_key, row);
                    self.merged_count += 1;
                }
                Event::Delete { table, key } => {
                    check_width(&key, self.tables[table].remote.key.len())?;
                    self.changes[table].delete(key);
                    self.merged_count += 1;
                }
                Event::Truncate { table } => self.changes[table].truncate(),
                Event::Reject { table, raw, error } => {
                    let (name, mut batch) =
                        (show_remote_name(&self.tables[table].remote.name), self.take_batch().await?);
                    batch.reject(&name, vec![(raw, error)]).await?;
                    self.batch = Some(batch);
                }
                Event::AddColumns { table, columns, defaults } => {
                    let (mut batch, id) = (self.write_merged().await?, self.task.object.def.id);
                    Box::pin(self.tables[table].add_columns(&mut batch.session, id, columns, &defaults)).await?;
                    self.batch = Some(batch);
                }
                Event::Copy { .. } | Event::Commit { .. } => {
                    return Err(report_bad_response("copied rows follow the end of the first copy"));
                }
            }
        }
        if self.merged_bytes > MERGED_BYTES_MAX {
            self.batch = Some(self.write_merged().await?);
        }
        Ok(())
    }

    async fn take_batch(&mut self) -> Result<Batch> {
        match self.batch.take() {
            Some(batch) => Ok(batch),
            None => Box::pin(Batch::begin(self.task, self.task.progress.position.as_deref())).await,
        }
    }

    /// Returns the batch with the merged changes written to it.
    async fn write_merged(&mut self) -> Result<Batch> {
        let mut batch = self.take_batch().await?;
        Box::pin(batch.apply_all(&self.tables, &mut self.changes)).await?;
        batch.rows += std::mem::take(&mut self.merged_count);
        self.merged_bytes = 0;
        Ok(batch)
    }

    async fn commit(&mut self, held_bytes: Option<u64>) -> Result<()> {
        let Some(end) = self.end.take() else { return Ok(()) };
        let batch = Box::pin(self.write_merged()).await?;
        Box::pin(batch.commit(self.task, &self.slot, end, held_bytes)).await
    }
}

/// Repeats the committed position during long work, or the source would close the connection.
async fn keep_alive(
    capture: &mut dyn Capture,
    position: &str,
    mut work: impl Future<Output = Result<()>> + Unpin,
) -> Result<()> {
    loop {
        match timeout(KEEPALIVE_INTERVAL, &mut work).await {
            Ok(outcome) => return outcome,
            // A broken connection shows at the next read. Until then the work may still commit.
            Err(_) => drop(capture.acknowledge(position).await),
        }
    }
}

fn check_width(cells: &[Cell], width: usize) -> Result<()> {
    match cells.len() {
        actual if actual == width => Ok(()),
        actual => Err(report_bad_response(format!("a change has {actual} values instead of {width}"))),
    }
}

fn measure_event(event: &Event) -> usize {
    let measure_cell = |cell: &Cell| size_of::<Cell>() + if let Cell::Text(text) = cell { text.len() } else { 0 };
    let values = match event {
        Event::Upsert { old_key, row, .. } => old_key.iter().flatten().chain(row).map(measure_cell).sum(),
        Event::Delete { key, .. } => key.iter().map(measure_cell).sum(),
        Event::Reject { raw, .. } => raw.len(),
        _ => 0,
    };
    EVENT_BYTES + values
}
