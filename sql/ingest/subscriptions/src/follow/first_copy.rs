//! Copies all tables in one snapshot and one commit, for a new subscription and after RESTART.

use sightline_connectors::database::{Capture, Event, RemoteIds, RemoteTable};
use sightline_connectors::failure::report_bad_response;
use sightline_lifecycle::runner::describe_error;
use sightline_types::error::{Error, Result};

use super::{Follower, READ_WAIT};
use crate::batch::{Batch, Loader};
use crate::stopped::State;
use crate::subscription::{Extra, list_remote_tables};
use crate::survey::{list_known, update_definition};
use crate::tables::{Subscribed, adapt_tables};

type Started = (Box<dyn Capture>, Vec<Event>);

impl Follower<'_> {
    /// Returns the capture with the events after the copy, or none if the task has to start again.
    pub(super) async fn copy_all(&mut self) -> Result<Option<Started>> {
        let remote_tables = list_remote_tables(&self.remote, &self.task.object, &self.spec, false).await?;
        if Box::pin(self.choose_tables(&remote_tables)).await? {
            return Ok(None);
        }
        let mut batch = Batch::begin(self.task, None).await?;
        for old in list_known(self.task)? {
            let found = remote_tables.iter().find(|(remote, _)| remote.name == old.remote.name).cloned();
            let (remote, ids) = found.ok_or_else(|| Error::internal("a table is missing from its survey"))?;
            let mut new = Subscribed::new(old.id, remote, ids);
            Box::pin(new.replace(&mut batch.session, &self.task.object, &old)).await?;
            batch.truncate(&new)?;
            self.follow_table(new);
        }
        let (remote, described) = (&self.remote, Vec::from_iter(self.tables.iter().map(|table| table.remote.clone())));
        let start = remote.wrapper.start_capture(&remote.context, &remote.options, &self.spec, &described, None);
        let mut capture = remote.call_unthrottled(start).await?;
        Ok(Box::pin(self.load_rows(capture.as_mut(), batch)).await?.map(|events| (capture, events)))
    }

    /// Creates and releases tables. That commits apart from the copy, since it changes the definition. Returns whether it has.
    async fn choose_tables(&mut self, remote_tables: &[(RemoteTable, RemoteIds)]) -> Result<bool> {
        let (mut batch, mut extra) = (Batch::begin(self.task, None).await?, Extra::read(&self.task.progress));
        let has_changes = adapt_tables(&mut batch.session, &self.task.object, remote_tables, &mut extra).await?;
        let progress = extra.write(self.task.progress.clone());
        update_definition(self.task, &mut batch.session, &self.server, progress, has_changes).await
    }

    /// Returns the events after the copy, or none if the task has to start again.
    async fn load_rows(&mut self, capture: &mut dyn Capture, mut batch: Batch) -> Result<Option<Vec<Event>>> {
        let (mut current, mut failure): (Option<(usize, Loader)>, _) = (None, None);
        loop {
            let mut events = capture.read(READ_WAIT).await?.into_iter();
            while let Some(event) = events.next() {
                let next = if let Event::Copy { table, .. } = &event { Some(*table) } else { None };
                if let Some((_, loader)) = current.take_if(|(table, _)| Some(*table) != next) {
                    batch.close_loader(loader).await?;
                }
                match event {
                    Event::Copy { .. } if failure.is_some() => {}
                    Event::Copy { table, chunk } => {
                        self.memory.resize(chunk.count_bytes())?;
                        let (_, loader) = match &mut current {
                            Some(current) => current,
                            empty => empty.insert((table, batch.open_loader(&self.tables[table])?)),
                        };
                        batch.rows += chunk.count_rows() as u64;
                        Box::pin(batch.load_chunk(loader, chunk)).await?;
                    }
                    Event::Detach { error, .. } => failure = Some(error),
                    Event::Commit { position, time } => {
                        let released = Extra::read(&self.task.progress).released;
                        let extra = Extra { released, ..Extra::default() };
                        if let Some(error) = failure {
                            return self.postpone_copies((position, time), extra, &error).await.map(|()| None);
                        }
                        let mut progress = self.build_progress((position, time), None, extra);
                        progress.copied_at = Some(self.task.database.engine.clock().now_us());
                        progress.tables_copied_at.clear();
                        batch.commit(self.task, progress).await?;
                        self.acknowledge(capture).await?;
                        return Ok(Some(events.collect()));
                    }
                    Event::AddColumns { .. } => return Ok(None),
                    _ => return Err(report_bad_response("a change precedes the end of the first copy")),
                }
            }
        }
    }

    /// Stores only the position of a snapshot that could not be read whole. The tables are then copied one by one.
    async fn postpone_copies(&mut self, end: (String, Option<i64>), mut extra: Extra, error: &Error) -> Result<()> {
        let (now_us, reason) = (self.task.database.engine.clock().now_us(), describe_error(error));
        for table in &self.tables {
            extra.stop_table(&table.remote.name, State::Requested, Some(reason.clone()), now_us);
        }
        let progress = self.build_progress(end, None, extra);
        self.task.note_progress(progress, Some(&reason)).await
    }
}
