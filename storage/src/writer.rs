//! The one thread that changes a data directory. It takes whatever was proposed while the last sync ran, makes one entry for
//! each group of it, writes all of them with one sync, applies them, shows the new snapshots and answers: group commit
//! without a timer. RocksDB is touched here and in blocking tasks only, never on a thread of the async runtime.
//!
//! In a cluster raft stands between making an entry and writing it: see [`replicated`].

pub(crate) mod intake;
pub(crate) mod replicated;

use crate::checkpoint::Checkpoints;
use crate::cluster::{
    ANALYSIS_LEVEL, API_LEVEL, CONCURRENT_DDL_LEVEL, CONSOLE_LEVEL, CONSTRAINTS_LEVEL, DEFINITIONS_LEVEL,
    DELIVERIES_LEVEL, ENCRYPTION_LEVEL, ERASURE_LEVEL, GATEWAYS_LEVEL, METRICS_LEVEL, MOVES_LEVEL, OUTPUTS_LEVEL,
    PRIVACY_LEVEL, SAFEGUARDS_LEVEL, SHREDDING_LEVEL, SOURCES_LEVEL, Task,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use self::replicated::Pipeline;
use crate::command::Outcome;
use crate::directory::{
    Directory, FORMAT_ANALYSIS, FORMAT_API, FORMAT_CONCURRENT_DDL, FORMAT_CONSOLE, FORMAT_CONSTRAINTS,
    FORMAT_DEFINITIONS, FORMAT_DELIVERIES, FORMAT_ENCRYPTION, FORMAT_ERASURE, FORMAT_GATEWAYS, FORMAT_METRICS,
    FORMAT_MOVES, FORMAT_OUTPUTS, FORMAT_PRIVACY, FORMAT_SAFEGUARDS, FORMAT_SHREDDING, FORMAT_SOURCES, disk_full,
    spare_bytes,
};
use crate::entry::{Draft, Entry, EntryBuilder};
use crate::error::{Error, Result, SqlState};
use crate::ids::{GroupId, Index, META_GROUP};
use crate::mirror::Mirror;
use crate::published::Published;
use crate::store::Store;

/// The most of one write: more would let the first of it wait for the last.
const BATCH_BYTES: usize = 1 << 20;
const BATCH_ROWS: usize = 8192;
const BATCH_COMMANDS: usize = 1024;
/// While the last write and the queue have so many commands together, the writer waits for more, as long as that write took
/// and at most this long: a sync and a new snapshot cost the CPU of several small commands. PostgreSQL's `commit_siblings` and
/// `commit_delay`. Few clients never wait.
const SIBLINGS: usize = 12;
const DELAY_MAX: Duration = Duration::from_millis(1);
/// So many commands, or rows of one, are worth a write at once.
const ENOUGH: usize = 32;
/// How long the end waits for others who still use the hot store, and how often it looks.
const CLOSING_MAX: Duration = Duration::from_secs(5);
const CLOSING_TICK: Duration = Duration::from_millis(5);
/// With more room than this nobody counts.
const PLENTY_BYTES: u64 = 512 << 20;

/// What is asked of the writer.
pub(crate) enum Request {
    Propose(Proposal),
    /// In a cluster: the [`intake`] has commands.
    Wake,
    /// In a cluster: work for raft.
    Task(Task),
    /// Runs between two writes.
    Call(Box<dyn FnOnce(&mut Writer) + Send>),
    Stop,
}

/// A command and who waits for it.
pub(crate) struct Proposal {
    pub(crate) group: GroupId,
    pub(crate) draft: Draft,
    pub(crate) reply: oneshot::Sender<Result<Outcome>>,
    /// Its place in the queue, free again when it was answered.
    pub(crate) permit: OwnedSemaphorePermit,
}

/// Owns the store. The fields are dropped in order: the lock of the directory goes last.
pub(crate) struct Writer {
    pub(crate) store: Store,
    pub(crate) mirror: Option<Mirror>,
    pub(crate) published: Arc<Published>,
    pub(crate) requests: UnboundedReceiver<Request>,
    /// Hot bytes of a table from which it is flushed, and of all tables.
    pub(crate) flush_bytes: u64,
    pub(crate) hot_bytes_max: u64,
    /// Set once an entry could not be applied: nothing is written after it.
    pub(crate) broken: bool,
    pub(crate) pipeline: Pipeline,
    pub(crate) checkpoints: Checkpoints,
    pub(crate) directory: Directory,
}

/// Says that nothing can be written any more if the writer panics.
struct Guard(Arc<Published>);

impl Drop for Guard {
    fn drop(&mut self) {
        self.0.intake.close();
        if std::thread::panicking() {
            tracing::error!("the writer of the log panicked: nothing can be written until a restart");
            self.0.read_only.store(true, Ordering::Relaxed);
        }
    }
}

type Waiter = (oneshot::Sender<Result<Outcome>>, OwnedSemaphorePermit);

impl Writer {
    /// Serves requests until it is told to stop or nobody is left to ask.
    #[expect(clippy::disallowed_methods, reason = "the writer's own thread, which has nothing else to do any more")]
    pub(crate) fn run(mut self) {
        let guard = Guard(self.published.clone());
        if self.published.identity.is_some() {
            self.serve_replicated()
        } else {
            self.serve()
        }
        drop(guard);
        // Tasks that were aborted may still read on blocking threads: who opens the directory next wants its stores closed.
        let end = Instant::now() + CLOSING_MAX;
        while Arc::strong_count(&self.store.hot) > 1 && Instant::now() < end {
            std::thread::sleep(CLOSING_TICK);
        }
    }

    #[expect(clippy::disallowed_methods, reason = "the writer's own thread")]
    fn serve(&mut self) {
        let (mut next, mut siblings, mut took) = (self.requests.blocking_recv(), 0, Duration::ZERO);
        while let Some(request) = next.take() {
            match request {
                Request::Stop => return,
                Request::Call(call) => call(self),
                Request::Wake | Request::Task(_) => unreachable!("only a cluster sends these"),
                Request::Propose(first) => {
                    let queued = self.requests.len() + 1;
                    if siblings + queued >= SIBLINGS && queued < ENOUGH && first.draft.row_count < ENOUGH {
                        std::thread::sleep(took.min(DELAY_MAX));
                    }
                    let (began, (batch, other)) = (Instant::now(), self.gather(first));
                    (siblings, next) = (batch.len(), other);
                    self.write(batch);
                    took = began.elapsed();
                }
            }
            next = next.or_else(|| self.requests.blocking_recv());
        }
    }

    /// What is queued already, up to the caps, and the first request that is not part of it.
    fn gather(&mut self, first: Proposal) -> (Vec<Proposal>, Option<Request>) {
        let (mut bytes, mut rows) = (first.draft.bytes, first.draft.row_count);
        let mut batch = vec![first];
        while bytes < BATCH_BYTES && rows < BATCH_ROWS && batch.len() < BATCH_COMMANDS {
            match self.requests.try_recv() {
                Ok(Request::Propose(p)) => {
                    bytes += p.draft.bytes;
                    rows += p.draft.row_count;
                    batch.push(p);
                }
                Ok(other) => return (batch, Some(other)),
                Err(_) => break,
            }
        }
        (batch, None)
    }

    fn write(&mut self, batch: Vec<Proposal>) {
        let mut builders: BTreeMap<GroupId, (EntryBuilder, Vec<Waiter>)> = BTreeMap::new();
        let full = self.disk_is_full();
        for Proposal { group, draft, reply, permit } in batch {
            if full && draft.grows() {
                answer((reply, permit), Err(disk_full()));
                continue;
            }
            let (builder, waiters) = builders.entry(group).or_default();
            builder.push(draft);
            waiters.push((reply, permit));
        }
        let (mut entries, mut waiters) = (Vec::new(), Vec::new());
        for (group, (builder, waiting)) in builders {
            let index = Index(self.store.group(group).applied.0 + 1);
            match builder.finish(group, index) {
                Ok(entry) => {
                    debug_assert_eq!(entry.commands.len(), waiting.len(), "each command has one waiter");
                    entries.push(entry);
                    waiters.push(waiting);
                }
                Err(e) => refuse(waiting, &e),
            }
        }
        if entries.is_empty() {
            return;
        }
        if let Err(e) = self.append(&entries) {
            self.published.read_only.store(self.broken || self.store.raft.has_failed(), Ordering::Relaxed);
            waiters.into_iter().for_each(|w| refuse(w, &e));
            return;
        }
        for (entry, waiting) in entries.iter().zip(waiters) {
            match self.apply(entry) {
                Ok(results) => waiting.into_iter().zip(results).for_each(|(waiter, result)| answer(waiter, result)),
                Err(e) => refuse(waiting, &e),
            }
        }
    }

    fn append(&mut self, entries: &[Entry]) -> Result<()> {
        if self.broken {
            return Err(Error::new(SqlState::DATA_CORRUPTED, "an entry of the log could not be applied earlier"));
        }
        let bytes = self.store.append(entries)?;
        self.count_write(entries.len(), bytes);
        Ok(())
    }

    fn count_write(&self, entries: usize, bytes: u64) {
        let counters = &self.published.counters;
        counters.log_entries.fetch_add(entries as u64, Ordering::Relaxed);
        counters.log_syncs.fetch_add(1, Ordering::Relaxed);
        counters.log_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Applies an entry that is in the log, shows the new state, and returns the result of each command.
    fn apply(&mut self, entry: &Entry) -> Result<Vec<Result<Outcome>>> {
        let applied = self.store.apply(entry).inspect_err(|e| self.break_at(entry.group, entry.index, e))?;
        self.raise_format();
        if let Some(mirror) = &mut self.mirror {
            mirror.follow(entry);
        }
        self.published.publish(self.store.group(entry.group), &applied);
        debug_assert!(
            self.published.applied(entry.group).is_ok_and(|shown| *shown.borrow() == entry.index),
            "readers see a command before it is acknowledged"
        );
        if applied.largest >= self.flush_bytes || self.published.needs_flush(self.hot_bytes_max) {
            self.published.flush_wanted.notify_one();
        }
        // Whatever applies this entry finds the same mistake.
        Ok(applied.results.into_iter().map(|result| result.map_err(Error::refusal)).collect())
    }

    /// Makes older servers refuse the directory by its version, once it may hold what they cannot read.
    fn raise_format(&mut self) {
        let level = self.store.group(META_GROUP).meta.cluster.level;
        let format = match level {
            _ if self.published.identity.is_none() => FORMAT_OUTPUTS,
            OUTPUTS_LEVEL.. => FORMAT_OUTPUTS,
            DELIVERIES_LEVEL => FORMAT_DELIVERIES,
            METRICS_LEVEL => FORMAT_METRICS,
            MOVES_LEVEL => FORMAT_MOVES,
            SHREDDING_LEVEL => FORMAT_SHREDDING,
            CONSTRAINTS_LEVEL => FORMAT_CONSTRAINTS,
            CONCURRENT_DDL_LEVEL => FORMAT_CONCURRENT_DDL,
            SAFEGUARDS_LEVEL => FORMAT_SAFEGUARDS,
            GATEWAYS_LEVEL => FORMAT_GATEWAYS,
            ERASURE_LEVEL => FORMAT_ERASURE,
            PRIVACY_LEVEL => FORMAT_PRIVACY,
            ENCRYPTION_LEVEL => FORMAT_ENCRYPTION,
            SOURCES_LEVEL => FORMAT_SOURCES,
            CONSOLE_LEVEL => FORMAT_CONSOLE,
            ANALYSIS_LEVEL => FORMAT_ANALYSIS,
            API_LEVEL => FORMAT_API,
            DEFINITIONS_LEVEL => FORMAT_DEFINITIONS,
            _ => return,
        };
        if self.directory.format < Some(format) {
            match self.directory.set_format(format) {
                Ok(()) => self.directory.format = Some(format),
                // The next entry tries again. Until then an older server reports new entries as damage.
                Err(e) => tracing::warn!(error = %e, "could not write the format version"),
            }
        }
    }

    fn break_at(&mut self, group: GroupId, index: Index, e: &Error) {
        tracing::error!(%group, %index, error = %e, "an entry could not be applied");
        self.broken = true;
        self.published.read_only.store(true, Ordering::Relaxed);
    }

    /// Returns if the log can be written and the disk has room for parts, as far as one can tell.
    ///
    /// # Errors
    /// 53100 on a full disk, 58030 after a failure of the log.
    pub(crate) fn ready(&mut self) -> Result<()> {
        self.store.raft.ready()?;
        if self.disk_is_full() { Err(self.describe_full_disk()) } else { Ok(()) }
    }

    fn describe_full_disk(&self) -> Error {
        match &self.published.identity {
            Some(identity) => disk_full().detail(format!("The disk of node {} is full.", identity.node)),
            None => disk_full(),
        }
    }

    pub(crate) fn disk_is_full(&self) -> bool {
        match spare_bytes(&self.directory.path) {
            Some(spare) if spare > PLENTY_BYTES => false,
            Some(spare) => spare < self.store.raft.pending_bytes() + self.store.hot.pending_bytes(),
            None => true,
        }
    }
}

fn answer((reply, permit): Waiter, result: Result<Outcome>) {
    drop(permit);
    // Who no longer waits (a cancelled statement) has its command applied all the same.
    drop(reply.send(result));
}

fn refuse(waiters: Vec<Waiter>, e: &Error) {
    for waiter in waiters {
        answer(waiter, Err(e.again()));
    }
}
