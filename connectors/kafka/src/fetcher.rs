//! Fetches all partitions of a topic, with one request in flight per leader, and follows changes of leaders and partitions.
//!
//! A partition is *located* when its leader has told its range of offsets, and is fetched from then on. One that fails is tried
//! again after each refresh of the metadata, while the others go on. The reader decides when to report it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::error::ResponseError;
use sightline_connectors::failure::{Reaction, choose_reaction};
use sightline_connectors::stream::Start;
use sightline_types::error::{Error, Result, SqlState};
use tokio::task::{JoinError, JoinSet};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use crate::backlog::Entry;
use crate::cluster::Cluster;
use crate::messages::{self, EARLIEST, FetchedPartition, LATEST, Metadata, TRANSIENT, check_code};
use crate::partition::Partition;
use crate::position::{Offsets, Position, check_topic_id, report_gap, report_lost_position, report_missing_offset};
use crate::settings::Address;

/// How soon new partitions are found.
const METADATA_INTERVAL: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// How long a partition may fail before the error is reported. An election takes less.
const FAILURE_TOLERANCE: Duration = Duration::from_secs(10);
/// How long a query waits for a topic that the brokers do not know. Its name is probably wrong.
const PREVIEW_TOPIC_WAIT: Duration = Duration::from_secs(1);
/// Shared by the requests to all leaders, each of which gets at least [`FETCH_BYTES_MIN`].
const FETCH_BYTES: usize = 8 << 20;
const FETCH_BYTES_MIN: usize = 1 << 20;

pub(crate) struct Fetcher {
    cluster: Arc<Cluster>,
    pub(crate) topic_id: Option<String>,
    /// Those whose start is known.
    pub(crate) partitions: BTreeMap<i32, Partition>,
    pub(crate) unlocated: BTreeSet<i32>,
    /// Of the partitions that have not been fetched since they failed.
    failures: BTreeMap<i32, Failure>,
    /// What has arrived, in order.
    arrived: Vec<Entry>,
    /// Dropping the set cancels them.
    fetches: JoinSet<Fetch>,
    refresh_at: Instant,
    /// Whether a partition is fetched only up to the end that it had at first.
    stops_at_end: bool,
    round: usize,
}

struct Failure {
    since: Instant,
    /// Whether the last attempt came after the tolerance.
    is_lasting: bool,
    error: Error,
}

struct Fetch {
    /// What was requested.
    offsets: Vec<(i32, i64)>,
    response: Result<Vec<FetchedPartition>>,
}

impl Fetcher {
    pub(crate) async fn open(cluster: Arc<Cluster>, start: &Start, stops_at_end: bool) -> Result<Fetcher> {
        let (started, topic_wait) = (Instant::now(), if stops_at_end { PREVIEW_TOPIC_WAIT } else { FAILURE_TOLERANCE });
        let (cluster, was_read) = (&cluster, matches!(start, Start::After(_)));
        let attempt = move || async move {
            let mut fetcher = Fetcher::new(cluster.clone(), stops_at_end);
            let located = fetcher.locate_start(start).await;
            let may_appear = was_read || started.elapsed() < topic_wait;
            located.map(|()| fetcher).map_err(|error| if may_appear { excuse_unknown_topic(error) } else { error })
        };
        // A little longer, so that the last attempt reports a missing topic as such.
        retry_transient(FAILURE_TOLERANCE + RETRY_DELAY, attempt).await
    }

    fn new(cluster: Arc<Cluster>, stops_at_end: bool) -> Fetcher {
        Fetcher {
            cluster,
            topic_id: None,
            partitions: BTreeMap::new(),
            unlocated: BTreeSet::new(),
            failures: BTreeMap::new(),
            arrived: Vec::new(),
            fetches: JoinSet::new(),
            refresh_at: Instant::now() + METADATA_INTERVAL,
            stops_at_end,
            round: 0,
        }
    }

    /// Sends a request to each leader that has none.
    pub(crate) async fn start_fetches(&mut self) -> Result<()> {
        if Instant::now() >= self.refresh_at {
            self.refresh().await?;
        }
        let mut by_leader = BTreeMap::<Address, Vec<(i32, i64)>>::new();
        for (&index, partition) in &self.partitions {
            let is_done = self.stops_at_end && partition.fetch_offset >= partition.find_end();
            let is_due = !is_done && partition.fetching_from.is_none() && !self.unlocated.contains(&index);
            if let Some(leader) = partition.leader.as_ref().filter(|_| is_due) {
                by_leader
                    .entry(leader.clone())
                    .or_default()
                    .push((index, partition.fetch_offset - i64::from(partition.looks_back)));
            }
        }
        for busy in self.partitions.values().filter_map(|partition| partition.fetching_from.as_ref()) {
            by_leader.remove(busy);
        }
        let bytes_max = (FETCH_BYTES / (by_leader.len() + self.fetches.len()).max(1)).max(FETCH_BYTES_MIN);
        for (leader, mut offsets) in by_leader {
            // A broker fills its response in the order of the request, so a fixed order would starve the last partitions.
            self.round = self.round.wrapping_add(1);
            let shift = scramble(self.round) % offsets.len();
            offsets.rotate_left(shift);
            for (index, _) in &offsets {
                self.partitions.entry(*index).and_modify(|partition| partition.fetching_from = Some(leader.clone()));
            }
            self.fetches.spawn(run_fetch(self.cluster.clone(), leader, offsets, bytes_max as i32));
        }
        Ok(())
    }

    /// Returns what has arrived.
    pub(crate) fn collect(&mut self) -> Result<Vec<Entry>> {
        while let Some(fetch) = self.fetches.try_join_next() {
            self.accept(fetch)?;
        }
        Ok(std::mem::take(&mut self.arrived))
    }

    /// Waits until something may have arrived, but no longer than until the metadata is due.
    pub(crate) async fn wait(&mut self, deadline: Instant) -> Result<()> {
        let deadline = deadline.min(self.refresh_at);
        if self.arrived.is_empty() {
            match timeout_at(deadline, self.fetches.join_next()).await {
                Ok(Some(fetch)) => self.accept(fetch)?,
                Ok(None) => sleep_until(deadline).await,
                Err(_) => {}
            }
        }
        Ok(())
    }

    /// The partitions that cannot be read at present.
    pub(crate) fn list_failing(&self) -> BTreeSet<i32> {
        self.failures.keys().copied().collect()
    }

    /// Returns the error of a partition that has failed for longer than an election takes.
    pub(crate) fn check_failures(&self) -> Result<()> {
        let lasting = self.failures.values().find(|failure| failure.is_lasting);
        lasting.map_or(Ok(()), |failure| Err(failure.error.again()))
    }

    fn accept(&mut self, fetch: std::result::Result<Fetch, JoinError>) -> Result<()> {
        let Fetch { offsets, response } = fetch.map_err(|cause| Error::internal(cause.to_string()))?;
        let mut unanswered: Offsets = offsets.iter().copied().collect();
        for index in unanswered.keys() {
            self.partitions.entry(*index).and_modify(|partition| partition.fetching_from = None);
        }
        let response = match response {
            Ok(response) => response,
            Err(error) => return unanswered.keys().try_for_each(|index| self.record_failure(*index, &error)),
        };
        let filled: BTreeSet<i32> =
            response.iter().filter(|fetched| !fetched.records.is_empty()).map(|fetched| fetched.partition).collect();
        let first_filled = offsets.iter().position(|(index, _)| filled.contains(index));
        let cramped: BTreeSet<i32> =
            offsets[first_filled.map_or(offsets.len(), |at| at + 1)..].iter().map(|(index, _)| *index).collect();
        for fetched in response.into_iter().filter(|fetched| unanswered.remove(&fetched.partition).is_some()) {
            let had_room = !cramped.contains(&fetched.partition);
            self.accept_partition(fetched, had_room)?;
        }
        Ok(())
    }

    fn accept_partition(&mut self, fetched: FetchedPartition, had_room: bool) -> Result<()> {
        let (index, topic) = (fetched.partition, &self.cluster.settings.topic);
        let Some(partition) = self.partitions.get_mut(&index) else { return Ok(()) };
        if fetched.code == ResponseError::OffsetOutOfRange.code() {
            if partition.looks_back {
                // Retention has removed the message.
                partition.move_to(partition.fetch_offset);
                return Ok(());
            }
            if self.stops_at_end {
                return Err(report_missing_offset(topic, index, partition.fetch_offset));
            }
            // Its range tells a gap from a log that was cut back.
            let message = format!("partition {index} of topic \"{topic}\" refuses offset {}", partition.fetch_offset);
            self.unlocated.insert(index);
            return self.record_failure(index, &Error::new(TRANSIENT, message));
        }
        if fetched.code != 0
            && let Err(error) = check_code(fetched.code, &format!("partition {index} of topic \"{topic}\""))
        {
            return self.record_failure(index, &error);
        }
        self.failures.remove(&index);
        if !self.stops_at_end {
            partition.end = partition.end.max(fetched.stable_end);
        }
        self.arrived.extend(partition.accept(fetched, had_room, topic)?.into_iter().map(Entry::Batch));
        Ok(())
    }

    /// Suspends a partition until the next refresh, or returns the error if waiting does not help.
    fn record_failure(&mut self, index: i32, error: &Error) -> Result<()> {
        if choose_reaction(error) == Reaction::Pause {
            return Err(error.again());
        }
        let since = self.failures.get(&index).map_or_else(Instant::now, |failure| failure.since);
        let is_lasting = since.elapsed() > FAILURE_TOLERANCE;
        self.failures.insert(index, Failure { since, is_lasting, error: error.again() });
        self.partitions.entry(index).and_modify(Partition::note_failure);
        self.refresh_at = self.refresh_at.min(Instant::now() + RETRY_DELAY.max(since.elapsed() / 4));
        Ok(())
    }

    async fn refresh(&mut self) -> Result<()> {
        let fetched = self.cluster.fetch_metadata().await.map_err(excuse_unknown_topic);
        self.refresh_at = Instant::now() + METADATA_INTERVAL;
        match fetched {
            Ok(metadata) => self.update_partitions(&metadata).await,
            Err(error) if choose_reaction(&error) == Reaction::Pause => Err(error),
            Err(error) => self.list_failing().into_iter().try_for_each(|index| self.record_failure(index, &error)),
        }
    }

    async fn update_partitions(&mut self, metadata: &Metadata) -> Result<()> {
        check_topic_id(&self.cluster.settings.topic, self.topic_id.as_deref(), metadata.topic_id.as_deref())?;
        if !self.stops_at_end {
            self.unlocated
                .extend(metadata.leaders.keys().copied().filter(|index| !self.partitions.contains_key(index)));
        }
        for index in Vec::from_iter(self.partitions.keys().copied()) {
            match metadata.find_leader(index) {
                Ok(leader) => self.set_leader(index, leader),
                Err(error) => self.record_failure(index, &error)?,
            }
        }
        self.locate(metadata).await
    }

    fn set_leader(&mut self, index: i32, leader: &Address) {
        self.partitions.entry(index).and_modify(|partition| partition.leader = Some(leader.clone()));
    }

    /// Finds the offsets at which reading begins.
    async fn locate_start(&mut self, start: &Start) -> Result<()> {
        let cluster = self.cluster.clone();
        let (metadata, settings) = (cluster.fetch_metadata().await?, &cluster.settings);
        let all = Vec::from_iter(metadata.leaders.keys().copied());
        match start {
            Start::Initial if !settings.starts_at_latest => {}
            Start::After(position) => {
                let position = Position::parse(position)?;
                check_position(&settings.topic, &position, &metadata)?;
                for (index, offset) in position.offsets {
                    self.partitions.insert(index, Partition::new(offset, position.epochs.get(&index).copied()));
                }
            }
            // A position cannot say this of a partition that it lacks, so all must respond.
            Start::Initial | Start::At(_) => {
                let mut starts = cluster.list_all_offsets(&metadata, &all, LATEST).await?;
                if let Start::At(time_us) = start {
                    let time_ms = (*time_us).max(0).saturating_add(999) / 1000;
                    let found = cluster.list_all_offsets(&metadata, &all, time_ms).await?;
                    starts.extend(found.into_iter().filter(|(_, offset)| *offset >= 0));
                }
                self.partitions.extend(starts.into_iter().map(|(index, start)| (index, Partition::new(start, None))));
            }
        }
        self.topic_id.clone_from(&metadata.topic_id);
        self.unlocated.extend(&all);
        self.locate(&metadata).await?;
        let is_usable = self.unlocated.len() < all.len() && !self.stops_at_end;
        self.failures.values().next().filter(|_| !is_usable).map_or(Ok(()), |failure| Err(failure.error.again()))
    }

    /// Asks for the ranges of the unlocated partitions. One without a start begins with its first message.
    async fn locate(&mut self, metadata: &Metadata) -> Result<()> {
        let wanted = Vec::from_iter(self.unlocated.iter().copied());
        let mut ends = self.cluster.list_offsets(metadata, &wanted, LATEST).await;
        let reached = Vec::from_iter(ends.iter().filter(|(_, end)| end.is_ok()).map(|(index, _)| *index));
        let mut firsts = self.cluster.list_offsets(metadata, &reached, EARLIEST).await;
        while let Some((index, end)) = ends.pop_first() {
            let first = firsts.remove(&index).unwrap_or(Ok(0));
            match end.and_then(|end| first.map(|first| (first, end))) {
                Ok((first, end)) => {
                    self.set_range(index, first, end)?;
                    self.set_leader(index, metadata.find_leader(index)?);
                }
                Err(error) => self.record_failure(index, &error)?,
            }
        }
        Ok(())
    }

    fn set_range(&mut self, index: i32, first: i64, end: i64) -> Result<()> {
        let settings = &self.cluster.settings;
        let partition = self.partitions.entry(index).or_insert_with(|| Partition::new(first, None));
        let offset = partition.fetch_offset;
        // Retention may have passed the end between the two requests.
        partition.end = end.max(first);
        if offset > partition.end {
            return Err(report_missing_offset(&settings.topic, index, offset));
        }
        if offset < first {
            if !settings.skips_gaps || self.stops_at_end {
                return Err(report_gap(&settings.topic, index, offset));
            }
            partition.move_to(first);
            self.arrived.push(Entry::Gap { partition: index, offsets: offset..first });
        }
        self.unlocated.remove(&index);
        Ok(())
    }
}

/// A broker that has just started may not know the topic yet.
fn excuse_unknown_topic(error: Error) -> Error {
    if error.code() == SqlState::UNDEFINED_OBJECT { Error::new(TRANSIENT, error.message()) } else { error }
}

/// Fibonacci hashing. A plain counter would give a leader the same shift whenever leaders and partitions are equal in number.
fn scramble(counter: usize) -> usize {
    ((counter as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40) as usize
}

async fn run_fetch(cluster: Arc<Cluster>, leader: Address, offsets: Vec<(i32, i64)>, bytes_max: i32) -> Fetch {
    let started = Instant::now();
    let response =
        cluster.send(&leader, &messages::build_fetch_request(&cluster.settings.topic, &offsets, bytes_max)).await;
    // A broker that throttles responds at once with nothing.
    if response.as_ref().is_ok_and(|all| all.iter().all(|fetched| fetched.code == 0 && fetched.records.is_empty())) {
        sleep_until(started + RETRY_DELAY).await;
    }
    Fetch { offsets, response }
}

/// Repeats an attempt while the cluster reports a passing condition.
pub(crate) async fn retry_transient<T, F>(tolerance: Duration, attempt: impl Fn() -> F) -> Result<T>
where
    F: Future<Output = Result<T>>,
{
    let started = Instant::now();
    loop {
        match attempt().await {
            Err(error) if error.code() == TRANSIENT && started.elapsed() < tolerance => {}
            outcome => return outcome,
        }
        sleep(RETRY_DELAY.max(started.elapsed() / 4)).await;
    }
}

fn check_position(topic: &str, position: &Position, metadata: &Metadata) -> Result<()> {
    if position.topic != topic {
        return Err(report_lost_position(format!("the stored position is that of topic \"{}\"", position.topic)));
    }
    check_topic_id(topic, position.topic_id.as_deref(), metadata.topic_id.as_deref())?;
    match position.offsets.iter().find(|(index, _)| !metadata.leaders.contains_key(*index)) {
        Some((index, offset)) => Err(report_missing_offset(topic, *index, *offset)),
        None => Ok(()),
    }
}
