//! Change capture by logical replication.
//!
//! One replication session creates the slot, copies the tables in the slot's snapshot, and then streams the changes
//! after that snapshot. Short extra sessions read what the stream omits: the defaults of new columns, tables
//! that were dropped or left the publication, and changes of rows that are not logged (`baseline`).

mod baseline;
mod columns;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod inspection;
mod pgoutput;
mod publication;
mod slot;
mod stream;

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;
use sightline_connectors::Context;
use sightline_connectors::chunk::{CHUNK_BYTES, CHUNK_ROWS};
use sightline_connectors::database::{Capture, CaptureSpec, Cell, Event, RemoteColumn, RemoteName, RemoteTable};
use sightline_connectors::failure::{SCHEMA_CHANGED, report_bad_response};
use sightline_connectors::options::Options;
use sightline_types::error::{Error, Result};
use tokio::time::Instant;

use self::baseline::Baseline;
use self::pgoutput::{Record, Relation};
pub(crate) use self::publication::list_published;
use self::publication::{Published, compute_checksum, is_same_table, match_tables};
use self::slot::Lsn;
pub(crate) use self::slot::drop_slot;
use self::stream::{Frame, Stream};
use crate::catalog::get_schema;
use crate::connection::Connection;
use crate::rows::ResultReader;
use crate::types::Domains;

const RESTART_HINT: &str = "Copy the tables again with ALTER SUBSCRIPTION … RESTART.";
/// Each move of an idle slot costs the receiver a commit.
const IDLE_COMMIT_INTERVAL: Duration = Duration::from_secs(3);
const INSPECTION_INTERVAL: Duration = Duration::from_secs(30);
/// The stream repeats a table's definition after ALTER TABLE, which brings the next inspection this close.
const INSPECTION_DELAY: Duration = Duration::from_secs(1);

pub(crate) struct SlotCapture {
    context: Context,
    server: Options,
    spec: CaptureSpec,
    stream: Stream,
    /// The receiver's tables, with the columns added so far.
    tables: Vec<RemoteTable>,
    /// The entry of each table at the last inspection.
    published: Vec<Published>,
    baseline: Baseline,
    /// What follows the LSN in a position: the checksum of `published`, and on a second line the baseline.
    position_suffix: Option<String>,
    /// Tables and partitions that seem to have lost rows, and the end of the log at that time. The log up to there may explain it.
    suspects: Option<(Vec<(usize, u32)>, Lsn)>,
    /// The table whose definition came last, if it is partitioned. That of a changed partition follows it.
    announced_root: Option<usize>,
    domains: Domains,
    copy: Option<FirstCopy>,
    /// Definitions that are checked when a change needs them. Those of partitions may never be needed.
    announced: HashMap<u32, Relation>,
    /// Positions in `tables`, by OID.
    bound: HashMap<u32, usize>,
    /// The position of the last `Commit` event.
    position: Lsn,
    /// The position of the last keepalive between transactions.
    idle_position: Lsn,
    is_in_transaction: bool,
    next_idle_commit: Instant,
    next_inspection: Instant,
    events: Vec<Event>,
    /// Is reported after the events that preceded it.
    failure: Option<Error>,
}

struct FirstCopy {
    table: usize,
    reader: Option<ResultReader>,
}

impl SlotCapture {
    pub(crate) async fn start(
        context: &Context,
        server: &Options,
        spec: &CaptureSpec,
        tables: &[RemoteTable],
        stored: Option<&str>,
    ) -> Result<SlotCapture> {
        let mut connection = Connection::open_replication(context, server).await?;
        let position = match stored {
            Some(stored) => {
                let position: Lsn = stored.parse()?;
                slot::claim_slot(&mut connection, &spec.slot, position).await?;
                position
            }
            None => slot::create_slot(&mut connection, &spec.slot).await?,
        };
        let published = match_tables(list_published(&mut connection, spec).await?, tables)?;
        let mut lines = stored.unwrap_or_default().lines();
        let checksum = lines.next().and_then(|line| line.split_once(' ')).map(|(_, checksum)| checksum);
        if checksum.is_some_and(|checksum| checksum != compute_checksum(&published).to_string()) {
            let message = "a published table was replaced, or has a different row filter";
            return Err(Error::new(SCHEMA_CHANGED, message).hint(RESTART_HINT));
        }
        let (baseline, first_inspection) = match lines.next().and_then(|text| Baseline::decode(text, tables.len())) {
            Some(baseline) => (baseline, Duration::ZERO),
            None => (Baseline::load(&mut connection, spec, &published).await?, INSPECTION_INTERVAL),
        };
        let domains = Domains::load(&mut connection).await?;
        let log_end = slot::find_log_end(&mut connection).await?;
        let mut capture = SlotCapture {
            context: context.clone(),
            server: server.clone(),
            spec: spec.clone(),
            stream: Stream::new(connection, context, position, log_end),
            tables: tables.to_vec(),
            published,
            baseline,
            position_suffix: None,
            suspects: None,
            announced_root: None,
            domains,
            copy: None,
            announced: HashMap::new(),
            bound: HashMap::new(),
            position,
            idle_position: position,
            is_in_transaction: false,
            next_idle_commit: Instant::now(),
            next_inspection: Instant::now() + first_inspection,
            events: Vec::new(),
            failure: None,
        };
        if stored.is_none() {
            capture.prepare_copy().await?;
        }
        Ok(capture)
    }

    async fn prepare_copy(&mut self) -> Result<()> {
        for table in 0..self.tables.len() {
            // Locks the table now: after a rewrite it would look empty to the snapshot.
            self.stream.connection.query(&format!("{} LIMIT 0", self.published[table].write_select())).await?;
            let actual = &self.published[table].table;
            columns::check_columns(&self.tables[table], &actual.columns)?;
            columns::check_key(&self.tables[table], &actual.key)?;
            let added = actual.columns[self.tables[table].columns.len()..].to_vec();
            let defaults = vec![Cell::Null; added.len()];
            self.add_columns(table, added, defaults);
        }
        self.copy = Some(FirstCopy { table: 0, reader: None });
        Ok(())
    }

    fn add_columns(&mut self, table: usize, columns: Vec<RemoteColumn>, defaults: Vec<Cell>) {
        if !columns.is_empty() {
            self.tables[table].columns.extend(columns.iter().cloned());
            self.events.push(Event::AddColumns { table, columns, defaults });
        }
    }

    async fn continue_copy(&mut self, mut copy: FirstCopy, wait: Duration) -> Result<()> {
        let connection = &mut self.stream.connection;
        while let Some(published) = self.published.get(copy.table) {
            if copy.reader.is_none() {
                connection.start_query(&published.write_select()).await?;
            }
            let reader = copy.reader.get_or_insert_with(|| ResultReader::new(published.table.columns.len()));
            let chunk = reader.read_chunk(connection, wait).await?;
            self.events.extend(chunk.map(|chunk| Event::Copy { table: copy.table, chunk }));
            let is_finished = reader.is_finished;
            if is_finished {
                copy = FirstCopy { table: copy.table + 1, reader: None };
            }
            if !is_finished || !self.events.is_empty() {
                self.copy = Some(copy);
                return Ok(());
            }
        }
        connection.query("COMMIT").await?;
        self.push_commit(self.position, None);
        Ok(())
    }

    async fn read_changes(&mut self, wait: Duration) -> Result<()> {
        if !self.stream.is_started {
            self.stream.start(&self.spec, self.position).await?;
        }
        let is_due = match &self.suspects {
            Some((_, log_end)) => self.position.max(self.idle_position) >= *log_end,
            None => Instant::now() >= self.next_inspection,
        };
        if is_due && !self.is_in_transaction {
            self.inspect_source().await?;
        }
        let (start, mut bytes) = (Instant::now(), 0);
        while bytes < CHUNK_BYTES && self.events.len() < CHUNK_ROWS {
            let deadline = if self.events.is_empty() { start + wait } else { start };
            match self.stream.receive(deadline).await? {
                Some(Frame::Record(record)) => {
                    bytes += record.len();
                    self.apply_record(pgoutput::decode_record(&record)?).await?;
                    if let Some(Event::Commit { position, .. }) = self.events.last() {
                        bytes += position.len();
                    }
                }
                Some(Frame::Keepalive { end, is_urgent }) if !self.is_in_transaction => {
                    self.idle_position = end;
                    self.commit_idle_position(is_urgent);
                }
                Some(Frame::Keepalive { .. }) => {}
                None => break,
            }
        }
        self.commit_idle_position(false);
        Ok(())
    }

    /// Lets the slot move while only other tables change.
    fn commit_idle_position(&mut self, is_urgent: bool) {
        let is_due = is_urgent || Instant::now() >= self.next_idle_commit;
        if is_due && !self.is_in_transaction && self.idle_position > self.position {
            self.push_commit(self.idle_position, None);
        }
    }

    fn push_commit(&mut self, position: Lsn, time: Option<i64>) {
        self.position = position;
        self.next_idle_commit = Instant::now() + IDLE_COMMIT_INTERVAL;
        let write_suffix = || format!("{}\n{}", compute_checksum(&self.published), self.baseline.encode());
        let suffix = self.position_suffix.get_or_insert_with(write_suffix);
        self.events.push(Event::Commit { position: format!("{position} {suffix}"), time });
    }

    fn edit_baseline(&mut self) -> &mut Baseline {
        self.position_suffix = None;
        &mut self.baseline
    }

    async fn apply_record(&mut self, record: Record<'_>) -> Result<()> {
        match record {
            Record::Begin => self.is_in_transaction = true,
            Record::Commit { end, time } => {
                self.is_in_transaction = false;
                self.stream.log_end = self.stream.log_end.max(end);
                self.push_commit(end, Some(time));
            }
            Record::Relation(relation) => {
                self.next_inspection = self.next_inspection.min(Instant::now() + INSPECTION_DELAY);
                let table = self.published.iter().position(|entry| entry.oid == relation.oid);
                if let (None, Some(root)) = (table, self.announced_root) {
                    self.edit_baseline().mark_used(root, relation.oid);
                }
                self.announced_root = table.filter(|table| self.published[*table].is_partitioned);
                self.bound.remove(&relation.oid);
                self.announced.insert(relation.oid, relation);
            }
            Record::Change(change) => {
                let table = self.bind_relation(change.relation).await?;
                self.events.push(change.into_event(table, &self.tables[table])?);
            }
            Record::Truncate(relations) => {
                for relation in relations {
                    let table = self.bind_relation(relation).await?;
                    self.edit_baseline().mark_truncated(table);
                    self.events.push(Event::Truncate { table });
                }
            }
            Record::Ignored => {}
        }
        Ok(())
    }

    /// Returns the receiver's table for a remote one, after adding any new columns.
    async fn bind_relation(&mut self, oid: u32) -> Result<usize> {
        if let Some(table) = self.bound.get(&oid) {
            return Ok(*table);
        }
        let relation = self.announced.remove(&oid).ok_or_else(|| report_bad_response("a change has no table"))?;
        let table = self.tables.iter().position(|table| is_same_table(&table.name, &relation.name));
        let table = table.ok_or_else(|| report_schema_change(&relation.name, "is new in the publication"))?;
        if self.published[table].oid != oid {
            return Err(report_schema_change(&relation.name, "was replaced by another table"));
        }
        columns::check_columns(&self.tables[table], &describe_columns(&relation, &self.domains))?;
        if let Some(key) = &relation.key {
            columns::check_key(&self.tables[table], key)?;
        }
        if relation.columns.len() > self.tables[table].columns.len() {
            self.follow_new_columns(table, &relation).await?;
        }
        self.bound.insert(oid, table);
        Ok(table)
    }

    async fn follow_new_columns(&mut self, table: usize, relation: &Relation) -> Result<()> {
        let known = self.tables[table].columns.len();
        let (context, server, spec, published) = (&self.context, &self.server, &self.spec, &self.published[table]);
        let lookup = async move {
            let mut connection = Connection::open_reader(context, server).await?;
            let mut defaults = Vec::new();
            for (name, _) in &relation.columns[known..] {
                defaults.push(columns::find_default(&mut connection, published, &spec.publications, name).await?);
            }
            Ok::<_, Error>((Domains::load(&mut connection).await?, defaults))
        };
        let (domains, defaults) = self.stream.keep_alive_during(lookup).await??;
        self.add_columns(table, describe_columns(relation, &domains).split_off(known), defaults);
        self.domains = domains;
        Ok(())
    }
}

#[async_trait]
impl Capture for SlotCapture {
    async fn read(&mut self, wait: Duration) -> Result<Vec<Event>> {
        if let Some(error) = self.failure.take() {
            return Err(error);
        }
        let outcome = match self.copy.take() {
            Some(copy) => self.continue_copy(copy, wait).await,
            None => self.read_changes(wait).await,
        };
        match outcome {
            Err(error) if self.events.is_empty() => return Err(error),
            outcome => self.failure = outcome.err(),
        }
        Ok(std::mem::take(&mut self.events))
    }

    async fn acknowledge(&mut self, position: &str) -> Result<()> {
        self.stream.acknowledged = self.stream.acknowledged.max(position.parse()?);
        if self.stream.is_started && self.failure.is_none() {
            self.stream.send_status(false).await?;
        }
        Ok(())
    }

    fn count_held_bytes(&self) -> Option<u64> {
        Some(self.stream.log_end.0.saturating_sub(self.stream.acknowledged.0))
    }
}

/// The stream does not report NOT NULL.
fn describe_columns(relation: &Relation, domains: &Domains) -> Vec<RemoteColumn> {
    let columns = relation.columns.iter().map(|(name, ty)| RemoteColumn {
        name: name.clone(),
        ty: domains.resolve(*ty).map_to_local(),
        is_nullable: true,
    });
    columns.collect()
}

/// `problem` completes a sentence about the table.
fn report_schema_change(table: &RemoteName, problem: &str) -> Error {
    let message = format!("remote table \"{}.{}\" {problem}", get_schema(table), table.name);
    Error::new(SCHEMA_CHANGED, message).hint(RESTART_HINT)
}
