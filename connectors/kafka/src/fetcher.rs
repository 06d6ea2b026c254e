//! Fetches all partitions of a topic, with one request in flight per leader, and follows changes of leaders and partitions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::error::ResponseError;
use sightline_connectors::failure::{Reaction, choose_reaction};
use sightline_connectors::stream::Start;
use sightline_types::error::{Error, Result, SqlState};
use tokio::task::{JoinError, JoinSet};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use crate::cluster::Cluster;
use crate::messages::{self, EARLIEST, FetchedPartition, LATEST, Metadata, TRANSIENT, check_code};
use crate::position::{
    Epochs, Offsets, Position, check_topic_id, report_lost_position, report_missing_offset, report_truncation,
};
use crate::records::{RecordBatch, split_batches};
use crate::settings::Address;

/// How soon new partitions are found.
const METADATA_INTERVAL: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// How long a partition may fail before the error is reported. An election takes less.
const FAILURE_TOLERANCE: Duration = Duration::from_secs(10);
/// Shared by the requests to all leaders, each of which gets at least [`FETCH_BYTES_MIN`].
const FETCH_BYTES: usize = 8 << 20;
const FETCH_BYTES_MIN: usize = 1 << 20;

pub(crate) struct Fetcher {
    cluster: Arc<Cluster>,
    pub(crate) topic_id: Option<String>,
    pub(crate) partitions: BTreeMap<i32, Partition>,
    /// Dropping the set cancels them.
    fetches: JoinSet<Fetch>,
    refresh_at: Instant,
    /// Whether a partition is fetched only up to the end that it had at first.
    stops_at_end: bool,
    round: usize,
}

pub(crate) struct Partition {
    /// Where this reader began.
    pub(crate) start: i64,
    /// The epoch of the message before `start`, if it is known.
    pub(crate) start_epoch: Option<i32>,
    /// The last known end of the committed messages.
    pub(crate) end: i64,
    fetch_offset: i64,
    /// The epoch of the message before `fetch_offset`; none if it is unknown, or has just been checked.
    epoch: Option<i32>,
    /// Whether the next fetch includes that message, to see whether a new leader still has it.
    looks_back: bool,
    /// None after a failure, until the metadata is refreshed.
    leader: Option<Address>,
    /// The broker that has a request for it.
    fetching_from: Option<Address>,
    failing_since: Option<Instant>,
}

struct Fetch {
    /// What was requested.
    offsets: Vec<(i32, i64)>,
    response: Result<Vec<FetchedPartition>>,
}

impl Fetcher {
    pub(crate) async fn open(cluster: Arc<Cluster>, start: &Start, stops_at_end: bool) -> Result<Fetcher> {
        let (topic_id, partitions) = retry_transient(FAILURE_TOLERANCE, || locate_start(&cluster, start)).await?;
        let refresh_at = Instant::now() + METADATA_INTERVAL;
        Ok(Fetcher { cluster, topic_id, partitions, fetches: JoinSet::new(), refresh_at, stops_at_end, round: 0 })
    }

    /// Sends a request to each leader that has none.
    pub(crate) async fn start_fetches(&mut self) -> Result<()> {
        if Instant::now() >= self.refresh_at {
            self.refresh().await?;
        }
        let mut by_leader = BTreeMap::<Address, Vec<(i32, i64)>>::new();
        for (&index, partition) in &self.partitions {
            let is_done = self.stops_at_end && partition.fetch_offset >= partition.end;
            if let Some(leader) = partition.leader.as_ref().filter(|_| !is_done && partition.fetching_from.is_none()) {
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

    /// Returns the batches of the responses that have arrived.
    pub(crate) fn collect(&mut self) -> Result<Vec<RecordBatch>> {
        let mut batches = Vec::new();
        while let Some(fetch) = self.fetches.try_join_next() {
            batches.append(&mut self.accept(fetch)?);
        }
        Ok(batches)
    }

    /// Waits for one response, but no longer than until the metadata is due.
    pub(crate) async fn receive(&mut self, deadline: Instant) -> Result<Vec<RecordBatch>> {
        let deadline = deadline.min(self.refresh_at);
        match timeout_at(deadline, self.fetches.join_next()).await {
            Ok(Some(fetch)) => return self.accept(fetch),
            Ok(None) => sleep_until(deadline).await,
            Err(_) => {}
        }
        Ok(Vec::new())
    }

    fn accept(&mut self, fetch: std::result::Result<Fetch, JoinError>) -> Result<Vec<RecordBatch>> {
        let Fetch { offsets, response } = fetch.map_err(|cause| Error::internal(cause.to_string()))?;
        let mut unanswered: Offsets = offsets.into_iter().collect();
        for index in unanswered.keys() {
            self.partitions.entry(*index).and_modify(|partition| partition.fetching_from = None);
        }
        let mut batches = Vec::new();
        match response {
            Ok(response) => {
                for fetched in response.into_iter().filter(|fetched| unanswered.remove(&fetched.partition).is_some()) {
                    batches.append(&mut self.accept_partition(fetched)?);
                }
            }
            Err(error) => unanswered.keys().try_for_each(|index| self.record_failure(*index, &error))?,
        }
        Ok(batches)
    }

    fn accept_partition(&mut self, fetched: FetchedPartition) -> Result<Vec<RecordBatch>> {
        let (index, topic) = (fetched.partition, &self.cluster.settings.topic);
        let Some(partition) = self.partitions.get_mut(&index) else { return Ok(Vec::new()) };
        if fetched.code == ResponseError::OffsetOutOfRange.code() {
            if partition.looks_back {
                // Retention has removed the message.
                (partition.looks_back, partition.epoch) = (false, None);
                return Ok(Vec::new());
            }
            return Err(report_missing_offset(topic, index, partition.fetch_offset));
        }
        if fetched.code != 0
            && let Err(error) = check_code(fetched.code, &format!("partition {index} of topic \"{topic}\""))
        {
            return self.record_failure(index, &error).map(|()| Vec::new());
        }
        partition.failing_since = None;
        if !self.stops_at_end {
            partition.end = partition.end.max(fetched.stable_end);
        }
        let mut batches = split_batches(fetched)?;
        let Some(first) = batches.first() else { return Ok(batches) };
        // A log is only cut back by a new leader, whose messages then begin before the position.
        let is_newer = |batch: &RecordBatch| partition.epoch.is_some_and(|known| batch.epoch > Some(known));
        if batches.iter().any(|batch| is_newer(batch) && batch.base_offset < partition.fetch_offset) {
            return Err(report_truncation(topic, index, partition.fetch_offset));
        }
        if is_newer(first) && !partition.looks_back {
            partition.looks_back = true;
            return Ok(Vec::new());
        }
        batches.retain(|batch| batch.next_offset > partition.fetch_offset);
        (partition.looks_back, partition.epoch) = (false, batches.last().and_then(|batch| batch.epoch));
        partition.fetch_offset = batches.last().map_or(partition.fetch_offset, |batch| batch.next_offset);
        Ok(batches)
    }

    /// Suspends a partition until the next refresh, or returns the error if waiting does not help.
    fn record_failure(&mut self, index: i32, error: &Error) -> Result<()> {
        let Some(partition) = self.partitions.get_mut(&index) else { return Ok(()) };
        let since = *partition.failing_since.get_or_insert_with(Instant::now);
        if is_permanent(error) || since.elapsed() > FAILURE_TOLERANCE {
            return Err(error.again());
        }
        partition.leader = None;
        self.refresh_at = self.refresh_at.min(Instant::now() + RETRY_DELAY.max(since.elapsed() / 4));
        Ok(())
    }

    async fn refresh(&mut self) -> Result<()> {
        let outcome = self.update_partitions().await;
        self.refresh_at = Instant::now() + METADATA_INTERVAL;
        let error = match outcome {
            Err(error) if is_permanent(&error) => return Err(error),
            Err(error) => error,
            Ok(()) => {
                Error::new(TRANSIENT, format!("a partition of topic \"{}\" has no leader", self.cluster.settings.topic))
            }
        };
        let leaderless = self.partitions.iter().filter(|(_, partition)| partition.leader.is_none());
        let leaderless: Vec<i32> = leaderless.map(|(index, _)| *index).collect();
        leaderless.into_iter().try_for_each(|index| self.record_failure(index, &error))
    }

    async fn update_partitions(&mut self) -> Result<()> {
        let metadata = self.cluster.fetch_metadata().await?;
        check_topic_id(&self.cluster.settings.topic, self.topic_id.as_deref(), metadata.topic_id.as_deref())?;
        for (index, partition) in &mut self.partitions {
            partition.leader = metadata.find_leader(*index).ok().cloned();
        }
        let added: Vec<i32> =
            metadata.leaders.keys().copied().filter(|index| !self.partitions.contains_key(index)).collect();
        if !self.stops_at_end {
            let starts = self.cluster.list_offsets(&metadata, &added, EARLIEST).await?;
            let ends = self.cluster.list_offsets(&metadata, &added, LATEST).await?;
            self.partitions.append(&mut build_partitions(&metadata, &starts, &ends, &Epochs::new()));
        }
        Ok(())
    }
}

/// A broker that has just started may not know the topic yet, so that error is tolerated for a while too.
fn is_permanent(error: &Error) -> bool {
    choose_reaction(error) == Reaction::Pause && error.code() != SqlState::UNDEFINED_OBJECT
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

/// Returns the topic's id, and its partitions with the offsets at which reading begins.
async fn locate_start(cluster: &Cluster, start: &Start) -> Result<(Option<String>, BTreeMap<i32, Partition>)> {
    let metadata = cluster.fetch_metadata().await?;
    let all: Vec<i32> = metadata.leaders.keys().copied().collect();
    let ends = cluster.list_offsets(&metadata, &all, LATEST).await?;
    let mut epochs = Epochs::new();
    let starts = match start {
        Start::Initial if cluster.settings.starts_at_latest => ends.clone(),
        Start::Initial => cluster.list_offsets(&metadata, &all, EARLIEST).await?,
        Start::At(time_us) => {
            let time_ms = (*time_us).max(0).saturating_add(999) / 1000;
            let found = cluster.list_offsets(&metadata, &all, time_ms).await?;
            found.into_iter().map(|(index, offset)| (index, if offset < 0 { ends[&index] } else { offset })).collect()
        }
        Start::After(position) => {
            let position = Position::parse(position)?;
            let mut starts = cluster.list_offsets(&metadata, &all, EARLIEST).await?;
            check_position(&cluster.settings.topic, &position, &metadata, &starts, &ends)?;
            starts.extend(position.offsets);
            epochs = position.epochs;
            starts
        }
    };
    let partitions = build_partitions(&metadata, &starts, &ends, &epochs);
    Ok((metadata.topic_id, partitions))
}

fn check_position(
    topic: &str,
    position: &Position,
    metadata: &Metadata,
    firsts: &Offsets,
    ends: &Offsets,
) -> Result<()> {
    if position.topic != topic {
        return Err(report_lost_position(format!("the stored position is that of topic \"{}\"", position.topic)));
    }
    check_topic_id(topic, position.topic_id.as_deref(), metadata.topic_id.as_deref())?;
    for (&index, &offset) in &position.offsets {
        let range = firsts.get(&index).zip(ends.get(&index));
        if !range.is_some_and(|(first, end)| (*first..=*end).contains(&offset)) {
            return Err(report_missing_offset(topic, index, offset));
        }
    }
    Ok(())
}

fn build_partitions(
    metadata: &Metadata,
    starts: &Offsets,
    ends: &Offsets,
    epochs: &Epochs,
) -> BTreeMap<i32, Partition> {
    let build = |(&index, &start): (&i32, &i64)| {
        let leader = metadata.find_leader(index).ok().cloned();
        let end = ends.get(&index).copied().unwrap_or(start);
        let epoch = epochs.get(&index).copied();
        (
            index,
            Partition {
                start,
                start_epoch: epoch,
                end,
                fetch_offset: start,
                epoch,
                looks_back: false,
                leader,
                fetching_from: None,
                failing_since: None,
            },
        )
    };
    starts.iter().map(build).collect()
}
