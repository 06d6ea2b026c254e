//! A sort that keeps rows with equal keys together and in order, and emits such clusters in any order and partition. It
//! replaces both the hash exchange and the sort below a window or a sorted aggregate.
//!
//! A row's bucket is a hash of its keys, so each thread can build chunks while it reads. Once all input is read, the
//! output partitions take jobs from a shared list. A cluster lies within one job, and a job's rows are emitted without
//! a break.
//!
//! If any thread runs out of memory, all buckets go to 16 files. One thread then divides each file again, with another
//! seed. DataFusion's sort takes a file that is dominated by one cluster, and a job that is too large to sort in
//! memory. It uses all memory that is free, so a second one could not start. While a thread runs one, the others pass
//! theirs on to it.

use std::fmt;
use std::sync::Arc;

use datafusion::common::hash_utils::{RandomState, create_hashes};
use datafusion::common::{DataFusionError, Result};
use datafusion::physical_expr::LexOrdering;
use datafusion::physical_plan::SpillManager;
use datafusion::physical_plan::sorts::sort::SortExec;
use futures::future::try_join_all;
use futures::stream::{iter, try_unfold};
use futures::{FutureExt, StreamExt, TryFutureExt, TryStreamExt};
use parking_lot::Mutex;

use super::chunk::{Chunk, Job, Pending};
use super::files::{Spilled, Writers};
use crate::fallback::create_leaf;
use crate::groups::chunk::BUCKETS;
use crate::groups::collect::{FILES, derive_seed};
use crate::keys::hashed::hash_words;
use crate::node::{Allotment, Batches, Execution, Operator, defer, hold_memory, replay, spawn};
use crate::{Expression, count_partitions, evaluate_in_pieces, format_list};

/// The rows may take this fraction of the memory limit, and the buckets that are being sorted half as much.
const LIMIT_FRACTION: usize = 2;
/// How often the rows of a file may be divided again.
const DEPTH_MAX: u64 = 4;

pub(crate) struct ClusterSort {
    /// Rows that are equal in these have to be in the same bucket.
    pub(crate) keys: Vec<Expression>,
    pub(crate) order: LexOrdering,
}

/// What the threads of one execution share.
struct Run {
    sort: Arc<ClusterSort>,
    execution: Arc<Execution>,
    spills: SpillManager,
    /// The inputs that wait for DataFusion's sort. None while no thread is running one.
    fallbacks: Mutex<Option<Vec<Batches>>>,
}

enum Task {
    /// With the reservations of all chunks, which are released with the last task.
    Sort(Job, Arc<[Allotment]>),
    /// With how many times the rows have been divided.
    Divide(Spilled, u64),
    SortFiles(Spilled),
}

impl Operator for ClusterSort {
    fn name(&self) -> &'static str {
        "SortExec"
    }

    fn list_expressions(&self) -> Vec<Expression> {
        self.order.iter().map(|key| &key.expr).chain(&self.keys).cloned().collect()
    }

    fn create_streams(self: Arc<Self>, execution: &Arc<Execution>) -> Vec<Batches> {
        let spills = execution.create_spill_manager();
        let run = Arc::new(Run { sort: self, execution: execution.clone(), spills, fallbacks: Mutex::default() });
        let tasks = collect_input(run.clone()).map_ok(|tasks| Arc::new(Mutex::new(tasks))).map_err(Arc::new);
        let tasks = tasks.boxed().shared();
        let create_stream = |_| {
            let (run, tasks) = (run.clone(), tasks.clone());
            defer(async move {
                let shared = tasks.await.map_err(DataFusionError::Shared)?;
                let memory = run.execution.allot_memory("sort", 2 * LIMIT_FRACTION * run.execution.outputs);
                let worker = Worker { run, shared, own: Vec::new(), memory, runs_fallbacks: false };
                let streams = try_unfold(worker, |mut worker| async move {
                    Result::<_>::Ok(worker.sort_next().await?.map(|batches| (batches, worker)))
                });
                Ok(streams.try_flatten().boxed())
            })
        };
        (0..execution.outputs).map(create_stream).collect()
    }
}

impl fmt::Display for ClusterSort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "mode=Clusters, by=[{}], expr=[{}]", format_list(&self.keys), self.order)
    }
}

async fn collect_input(run: Arc<Run>) -> Result<Vec<Task>> {
    let collect = |partition: usize| {
        let run = run.clone();
        spawn(async move {
            let input = run.execution.read_input(partition)?;
            Collector::read(run, input, 0).await
        })
    };
    create_tasks(try_join_all((0..count_partitions(&run.execution.input)).map(collect)).await?).await
}

/// Puts the rows of one thread into buckets.
struct Collector {
    run: Arc<Run>,
    depth: u64,
    chunks: Vec<Chunk>,
    bytes: usize,
    memory: Allotment,
    writers: Option<Writers>,
}

impl Collector {
    async fn read(run: Arc<Run>, mut input: Batches, depth: u64) -> Result<Collector> {
        let execution = run.execution.clone();
        let threads = count_partitions(&execution.input).max(execution.outputs);
        let memory = execution.allot_memory("sort", LIMIT_FRACTION * threads);
        let mut collector = Collector { run, depth, chunks: Vec::new(), bytes: 0, memory, writers: None };
        let mut pending = Pending::default();
        while let Some(batch) = input.try_next().await? {
            let is_full = pending.push(batch, &execution, &collector.memory);
            let fits = collector.memory.resize(collector.bytes + 2 * pending.bytes);
            if is_full || !fits {
                collector.add_chunk(&mut pending)?;
            }
            if !fits {
                collector.spill().await?;
            }
        }
        collector.add_chunk(&mut pending)?;
        Ok(collector)
    }

    fn add_chunk(&mut self, pending: &mut Pending) -> Result<()> {
        let _timer = self.run.execution.time.timer();
        let Some(batch) = pending.take(&self.run.execution)? else { return Ok(()) };
        let keys = self.run.sort.keys.iter().map(|key| evaluate_in_pieces(key, std::slice::from_ref(&batch)));
        let mut hashes = vec![0; batch.num_rows()];
        create_hashes(&keys.collect::<Result<Vec<_>>>()?, &RandomState::with_seed(0), &mut hashes)?;
        // The rows of a file share a few buckets of the previous depth, so the hash is mixed with a new seed.
        let seed = derive_seed(self.depth);
        let buckets: Vec<u16> =
            hashes.iter().map(|hash| (hash_words(&[*hash], seed) % BUCKETS as u64) as u16).collect();
        let chunk = Chunk::new(&batch, &buckets, BUCKETS)?;
        self.bytes += chunk.bytes;
        self.chunks.push(chunk);
        Ok(())
    }

    async fn spill(&mut self) -> Result<()> {
        let writers = match &mut self.writers {
            Some(writers) => writers,
            none => none.insert(Writers::new(&self.run.spills, FILES)?),
        };
        for chunk in std::mem::take(&mut self.chunks) {
            writers.append_chunk(&chunk)?;
            tokio::task::yield_now().await;
        }
        self.bytes = 0;
        self.memory.resize(0);
        Ok(())
    }
}

async fn create_tasks(mut collectors: Vec<Collector>) -> Result<Vec<Task>> {
    let Some((run, depth)) = collectors.first().map(|first| (first.run.clone(), first.depth)) else {
        return Ok(Vec::new());
    };
    if collectors.iter().all(|collector| collector.writers.is_none()) {
        let (chunks, memory): (Vec<_>, Vec<_>) = collectors.into_iter().map(|c| (c.chunks, c.memory)).unzip();
        let mut jobs = Job::list(chunks.into_iter().flatten().collect(), run.execution.batch_rows);
        // The largest is taken first, so that the threads finish together.
        jobs.sort_by_key(|job| job.rows);
        let memory = Arc::<[Allotment]>::from(memory);
        return Ok(jobs.into_iter().map(|job| Task::Sort(job, memory.clone())).collect());
    }
    // A cluster may have rows in every thread, so the threads that still have theirs in memory spill too.
    for collector in &mut collectors {
        collector.spill().await?;
    }
    let all = Spilled::gather(collectors.into_iter().filter_map(|collector| collector.writers))?;
    let total: usize = all.iter().map(|files| files.rows).sum();
    // A file with most of the rows probably has one large cluster, which no seed would divide.
    let create_task = |files: Spilled| match depth < DEPTH_MAX && files.rows <= total / 2 {
        true => Task::Divide(files, depth + 1),
        false => Task::SortFiles(files),
    };
    Ok(all.into_iter().map(create_task).collect())
}

/// Produces one partition of the output.
struct Worker {
    run: Arc<Run>,
    shared: Arc<Mutex<Vec<Task>>>,
    /// The tasks of a file. They come first, so that a thread holds one file's rows at a time.
    own: Vec<Task>,
    /// For the bucket that is being sorted or read.
    memory: Allotment,
    runs_fallbacks: bool,
}

impl Worker {
    async fn sort_next(&mut self) -> Result<Option<Batches>> {
        let run = self.run.clone();
        loop {
            self.memory.resize(0);
            tokio::task::yield_now().await;
            if let Some(unsorted) = self.take_fallback() {
                let sort =
                    SortExec::new(run.sort.order.clone(), create_leaf(run.execution.input.schema(), vec![unsorted]));
                return run.execution.run_fallback(Arc::new(sort), 0).map(Some);
            }
            let Some(task) = self.own.pop().or_else(|| self.shared.lock().pop()) else { return Ok(None) };
            let unsorted = match task {
                Task::Sort(job, held) => {
                    if job.estimate_bytes(run.sort.order.len()).is_some_and(|bytes| self.memory.resize(bytes)) {
                        let all = 0..job.rows;
                        return Ok(Some(replay(job.sort(&run.sort.order, all, &run.execution).await?)));
                    }
                    hold_memory(iter(job.into_batches()).boxed(), held)
                }
                Task::Divide(files, depth) => {
                    let collector = Collector::read(run.clone(), files.read(&run.spills), depth).await?;
                    self.own.extend(create_tasks(vec![collector]).await?);
                    continue;
                }
                Task::SortFiles(files) => files.read(&run.spills),
            };
            let mut fallbacks = run.fallbacks.lock();
            self.runs_fallbacks = fallbacks.is_none();
            fallbacks.get_or_insert_default().push(unsorted);
        }
    }

    /// The next input for DataFusion's sort, if this thread runs them. With none left, it gives up that role.
    fn take_fallback(&mut self) -> Option<Batches> {
        let mut fallbacks = self.runs_fallbacks.then(|| self.run.fallbacks.lock())?;
        let next = fallbacks.as_mut().and_then(Vec::pop);
        if next.is_none() {
            (*fallbacks, self.runs_fallbacks) = (None, false);
        }
        next
    }
}
