//! A sample sort into one total order.
//!
//! Splitters can only be chosen once all rows have been seen, so the input is collected first. Then one of three things
//! happens:
//!
//! - All rows have fitted into memory. They are divided into buckets, which are sorted in parallel a few ahead of the
//!   reader. Buckets before an OFFSET or after a LIMIT are never sorted.
//! - Some have not. They were sampled and written to disk as they came. All rows are now divided among files by range,
//!   so those are written twice. The files are sorted one after another, each in the same way.
//! - DataFusion's sort takes over: if a heap of the wanted rows is cheaper than files, if the rows have been divided
//!   too often, or if the buckets are too large to sort in memory.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{RecordBatch, UInt32Array};
use arrow::compute::concat_batches;
use datafusion::common::Result;
use datafusion::physical_expr::LexOrdering;
use datafusion::physical_plan::SpillManager;
use datafusion::physical_plan::limit::GlobalLimitExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::sorts::sort_preserving_merge::SortPreservingMergeExec;
use futures::future::{BoxFuture, try_join_all};
use futures::stream::iter;
use futures::{FutureExt, StreamExt, TryStreamExt};
use sightline_passes::optimize::tie_order;

use super::chunk::{Chunk, Job, Pending, copy_batch, measure_rows};
use super::files::{Spilled, Writers};
use super::sample::{Divider, Sample};
use crate::fallback::create_leaf;
use crate::node::{Allotment, Batches, Execution, Operator, defer, hold_memory, replay, spawn};
use crate::{Expression, Plan, count_partitions};

/// A bucket should have this many batches of rows.
const BUCKET_BATCHES: usize = 4;
const BUCKETS_MAX: usize = 512;
const SAMPLES_PER_BUCKET: usize = 16;
/// The rows may take this fraction of the memory limit, and the buckets that are being sorted half as much.
const LIMIT_FRACTION: usize = 2;
/// A heap of the wanted rows is better than files if memory has held this many times their number.
const HEAP_FACTOR: usize = 4;
/// A file should have this fraction of the rows that have fitted into memory.
const FILE_FRACTION: usize = 3;
const FILES_MAX: usize = 64;
/// How often rows may be divided among files.
const DEPTH_MAX: usize = 3;
/// One in this many of the rows that go to disk is sampled.
const SPILLED_STRIDE: usize = 256;

/// With one output it sorts all partitions of the input together, and otherwise each by itself.
pub(crate) struct RangeSort {
    pub(crate) order: LexOrdering,
    /// The positions of the rows to return. Without a limit they end at `usize::MAX`.
    pub(crate) wanted: Range<usize>,
}

impl Operator for RangeSort {
    fn name(&self) -> &'static str {
        "SortExec"
    }

    fn list_expressions(&self) -> Vec<Expression> {
        self.order.iter().map(|key| key.expr.clone()).collect()
    }

    fn create_streams(self: Arc<Self>, execution: &Arc<Execution>) -> Vec<Batches> {
        debug_assert!(count_partitions(&execution.input).is_multiple_of(execution.outputs), "all input is read");
        let inputs = count_partitions(&execution.input) / execution.outputs;
        let run = Arc::new(Run {
            order: self.order.clone(),
            execution: execution.clone(),
            spills: execution.create_spill_manager(),
            threads: (execution.context.session_config().target_partitions() / execution.outputs).max(1),
        });
        let sort = |n: usize| {
            let (run, wanted) = (run.clone(), self.wanted.clone());
            defer(async move {
                let inputs = (n * inputs..(n + 1) * inputs).map(|partition| run.execution.read_input(partition));
                let inputs = inputs.collect::<Result<_>>()?;
                run.sort(inputs, wanted, 0).await
            })
        };
        (0..execution.outputs).map(sort).collect()
    }
}

impl fmt::Display for RangeSort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "mode=Ranges, expr=[{}]", self.order)?;
        if self.wanted.start > 0 {
            write!(f, ", skip={}", self.wanted.start)?;
        }
        if self.wanted.end < usize::MAX {
            write!(f, ", fetch={}", self.wanted.len())?;
        }
        Ok(())
    }
}

/// What the threads of one execution share.
struct Run {
    order: LexOrdering,
    execution: Arc<Execution>,
    spills: SpillManager,
    threads: usize,
}

/// What has been read of one stream: first the rows in the file, and then the batches.
struct Collected {
    file: Option<Writers>,
    /// Of the rows in the file.
    sample: Sample,
    batches: Vec<RecordBatch>,
    rows: usize,
    /// The most rows that were in memory.
    fitting_rows: usize,
    memory: Allotment,
    /// The rows that are left to DataFusion's sort.
    rest: Option<Batches>,
}

impl Collected {
    async fn spill(&mut self, spills: &SpillManager) -> Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            none => none.insert(Writers::new(spills, 1)?),
        };
        for batch in std::mem::take(&mut self.batches) {
            self.sample.add(&batch, SPILLED_STRIDE, self.memory.limit / 8)?;
            file.append(0, &batch)?;
            tokio::task::yield_now().await;
        }
        self.memory.resize(self.sample.bytes);
        Ok(())
    }

    /// All rows of the stream. Their memory is no longer reserved.
    fn resume(self, spills: &SpillManager) -> Result<Batches> {
        let spilled: Vec<Batches> = Spilled::gather(self.file)?.into_iter().map(|file| file.read(spills)).collect();
        Ok(iter(spilled).chain(iter([replay(self.batches)])).chain(iter(self.rest)).flatten().boxed())
    }
}

/// Keeps those of some consecutive pieces that overlap `wanted`, each with the overlap relative to its own first row.
fn select_wanted<T>(pieces: Vec<T>, count: impl Fn(&T) -> usize, wanted: &Range<usize>) -> Vec<(T, Range<usize>)> {
    let mut end = 0;
    let locate = |piece: T| {
        let (start, rows) = (end, count(&piece));
        end += rows;
        (piece, wanted.start.saturating_sub(start).min(rows)..wanted.end.saturating_sub(start).min(rows))
    };
    pieces.into_iter().map(locate).filter(|(_, own)| !own.is_empty()).collect()
}

impl Run {
    /// `depth` is how many times the rows have been divided among files. The future is boxed because it recurses.
    fn sort(
        self: Arc<Self>,
        inputs: Vec<Batches>,
        wanted: Range<usize>,
        depth: usize,
    ) -> BoxFuture<'static, Result<Batches>> {
        let sort = async move {
            let (count, end) = (inputs.len(), wanted.end);
            let mut tasks = Vec::new();
            for input in inputs {
                let collect = self.clone().collect(input, count, end, depth);
                tasks.push(if count == 1 { collect.boxed() } else { spawn(collect).boxed() });
            }
            let inputs = try_join_all(tasks).await?;
            if inputs.iter().any(|input| input.rest.is_some()) {
                let uses_heap = inputs.iter().any(|input| end <= input.fitting_rows / HEAP_FACTOR);
                let inputs = inputs.into_iter().map(|input| input.resume(&self.spills)).collect::<Result<_>>()?;
                return self.fall_back(inputs, wanted, uses_heap);
            }
            let has_spilled = inputs.iter().any(|input| input.file.is_some());
            match has_spilled {
                true => self.sort_on_disk(inputs, wanted, depth).await,
                false => self.sort_in_memory(inputs, wanted).await,
            }
        };
        sort.boxed()
    }

    /// Reads one of `inputs` streams. Only the first `end` rows of the sorted result are wanted.
    async fn collect(
        self: Arc<Self>,
        mut input: Batches,
        inputs: usize,
        end: usize,
        depth: usize,
    ) -> Result<Collected> {
        let execution = &self.execution;
        let memory = execution.allot_memory("sort", LIMIT_FRACTION * inputs * execution.outputs);
        let (file, sample, batches, rest) = Default::default();
        let mut read = Collected { file, sample, batches, rows: 0, fitting_rows: 0, memory, rest };
        let (mut pending, mut held_rows, mut bytes) = (Pending::default(), 0, 0);
        while let Some(batch) = input.try_next().await? {
            let timer = execution.time.timer();
            (read.rows, held_rows) = (read.rows + batch.num_rows(), held_rows + batch.num_rows());
            read.fitting_rows = read.fitting_rows.max(held_rows);
            let is_full = pending.push(batch, execution, &read.memory);
            // Pending batches count twice, because they are about to be copied.
            let fits = read.memory.resize(read.sample.bytes + bytes + 2 * pending.bytes);
            if (is_full || !fits)
                && let Some(rows) = pending.take(execution)?
            {
                let rows = detach_batch(&rows)?;
                bytes += measure_rows(&rows);
                read.batches.push(rows);
            }
            timer.done();
            if !fits {
                if depth >= DEPTH_MAX || end <= held_rows / HEAP_FACTOR {
                    return Ok(Collected { rest: Some(input), ..read });
                }
                read.spill(&self.spills).await?;
                (held_rows, bytes) = (0, 0);
            }
        }
        read.batches.extend(pending.take(execution)?.as_ref().map(detach_batch).transpose()?);
        Ok(read)
    }

    async fn sort_on_disk(
        self: Arc<Self>,
        inputs: Vec<Collected>,
        wanted: Range<usize>,
        depth: usize,
    ) -> Result<Batches> {
        let rows: usize = inputs.iter().map(|input| input.rows).sum();
        let fitting_rows: usize = inputs.iter().map(|input| input.fitting_rows).sum();
        let count = (FILE_FRACTION * rows).div_ceil(fitting_rows).clamp(2, FILES_MAX);
        let (mut samples, mut streams) = (Vec::new(), Vec::new());
        for mut input in inputs {
            input
                .batches
                .iter()
                .try_for_each(|batch| input.sample.add(batch, SPILLED_STRIDE, input.memory.limit / 8))?;
            samples.push(std::mem::take(&mut input.sample));
            // `resume` would release the reservation, but the batches stay in memory until the stream has been read.
            let memory = std::mem::replace(&mut input.memory, self.execution.allot_memory("sort", 1));
            streams.push(hold_memory(input.resume(&self.spills)?, memory));
        }
        let divider = Divider::new(samples, &self.order, count, &self.execution).await?;
        let divide = |mut input: Batches| {
            let (run, divider) = (self.clone(), divider.clone());
            spawn(async move {
                let mut writers = Writers::new(&run.spills, count)?;
                while let Some(batch) = input.try_next().await? {
                    tokio::task::yield_now().await;
                    let _timer = run.execution.time.timer();
                    writers.append_chunk(&divider.divide(&batch)?)?;
                }
                Ok(writers)
            })
        };
        let files = Spilled::gather(try_join_all(streams.into_iter().map(divide)).await?)?;
        let sort = move |(files, wanted): (Spilled, Range<usize>)| {
            // Splitters cannot separate equal keys, so a file that got nearly all rows is not divided again.
            let depth = if files.rows > rows - rows / 8 { DEPTH_MAX } else { depth + 1 };
            self.clone().sort(files.read_each(&self.spills), wanted, depth)
        };
        Ok(iter(select_wanted(files, |files| files.rows, &wanted)).then(sort).try_flatten().boxed())
    }

    async fn sort_in_memory(self: Arc<Self>, inputs: Vec<Collected>, wanted: Range<usize>) -> Result<Batches> {
        let execution = self.execution.clone();
        let rows: usize = inputs.iter().map(|input| input.rows).sum();
        let (batches, mut held): (Vec<_>, Vec<_>) =
            inputs.into_iter().map(|input| (input.batches, input.memory)).unzip();
        let batches: Vec<RecordBatch> = batches.into_iter().flatten().collect();
        let memory = execution.allot_memory("sort", 2 * LIMIT_FRACTION * execution.outputs);
        // Small results show their ties in the order that PostgreSQL's quicksort leaves them in.
        let is_small =
            count_partitions(&execution.input) == 1 && wanted == (0..usize::MAX) && rows <= tie_order::ROWS_MAX;
        if is_small && memory.resize(2 * batches.iter().map(measure_rows).sum::<usize>()) {
            let sorted = tie_order::in_order(&concat_batches(&execution.input.schema(), &batches)?, &self.order)?;
            let cut = |start: usize| sorted.slice(start, execution.batch_rows.min(rows - start));
            return Ok(hold_memory(replay((0..rows).step_by(execution.batch_rows).map(cut).collect()), memory));
        }
        let jobs = Job::list(self.divide(batches, rows).await?, execution.batch_rows);
        let jobs = select_wanted(jobs, |job| job.rows, &wanted);
        let sizes = jobs.iter().map(|(job, _)| job.estimate_bytes(self.order.len())).collect::<Option<Vec<_>>>();
        // Some are sorted ahead of the one that is being read.
        let ahead = self.threads + 1;
        // The peak is the largest sum over the jobs that are in memory together: those ahead, and the one being read.
        let find_peak =
            |sizes: Vec<usize>| sizes.windows(sizes.len().clamp(1, ahead + 1)).map(|some| some.iter().sum()).max();
        if !sizes.is_some_and(|sizes| memory.resize(find_peak(sizes).unwrap_or(0))) {
            // Unwanted jobs are already gone, so the positions count from the first one that is left.
            let skip = jobs.first().map_or(0, |(_, own)| own.start);
            let count: usize = jobs.iter().map(|(_, own)| own.len()).sum();
            let unsorted = iter(jobs.into_iter().flat_map(|(job, _)| job.into_batches())).boxed();
            return self.fall_back(vec![hold_memory(unsorted, held)], skip..skip + count, false);
        }
        held.push(memory);
        let sort = move |(job, wanted): (Job, Range<usize>)| {
            let run = self.clone();
            spawn(async move { job.sort(&run.order, wanted, &run.execution).await })
        };
        Ok(hold_memory(iter(jobs).map(sort).buffered(ahead).map_ok(replay).try_flatten().boxed(), held))
    }

    /// Puts the rows into buckets.
    async fn divide(&self, batches: Vec<RecordBatch>, rows: usize) -> Result<Vec<Chunk>> {
        let count = (rows / (BUCKET_BATCHES * self.execution.batch_rows)).min(BUCKETS_MAX);
        if count < 2 {
            return Ok(batches.into_iter().map(Chunk::from_batch).collect());
        }
        let mut sample = Sample::default();
        batches
            .iter()
            .try_for_each(|batch| sample.add(batch, rows.div_ceil(count * SAMPLES_PER_BUCKET), usize::MAX))?;
        let divider = Divider::new(vec![sample], &self.order, count, &self.execution).await?;
        let time = self.execution.time.clone();
        let divide = move |batch: RecordBatch| {
            let (divider, time) = (divider.clone(), time.clone());
            spawn(async move {
                let _timer = time.timer();
                divider.divide(&batch)
            })
        };
        iter(batches).map(divide).buffered(self.threads + 1).try_collect().await
    }

    fn fall_back(&self, inputs: Vec<Batches>, wanted: Range<usize>, uses_heap: bool) -> Result<Batches> {
        let end = Some(wanted.end).filter(|end| *end < usize::MAX);
        let sort = SortExec::new(self.order.clone(), create_leaf(self.execution.input.schema(), inputs));
        let sort: Plan = Arc::new(sort.with_preserve_partitioning(true).with_fetch(end.filter(|_| uses_heap)));
        let merge = Arc::new(SortPreservingMergeExec::new(self.order.clone(), sort).with_fetch(end));
        self.execution.run_fallback(Arc::new(GlobalLimitExec::new(merge, wanted.start, end.map(|_| wanted.len()))), 0)
    }
}

/// A copy that does not keep the buffers of other rows alive.
fn detach_batch(batch: &RecordBatch) -> Result<RecordBatch> {
    copy_batch(batch, &UInt32Array::from_iter_values(0..batch.num_rows() as u32))
}
