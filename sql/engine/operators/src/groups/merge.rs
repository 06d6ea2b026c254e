//! The second phase: threads take jobs, each of which has all the states of some groups, and emit their results.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, UInt32Array};
use datafusion::common::Result;
use datafusion::execution::SpillFile;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::physical_plan::metrics::Time;
use futures::TryStreamExt;
use parking_lot::Mutex;

use super::chunk::{BUCKETS, Chunk, copy_rows};
use super::collect::{Collector, FILES, derive_seed};
use super::exec::Run;
use super::table::Table;
use super::top::TopFilter;
use crate::build_batch;
use crate::keys::rows::KeyRows;

/// Small buckets are merged together until they have this many batches of rows.
const JOB_BATCHES: usize = 2;
/// A job's table starts with room for at most this many batches of groups, since its rows may be of few.
const RESERVED_BATCHES: usize = 32;

pub(crate) enum Job {
    /// Groups that are complete already.
    Table(Box<Table>, MemoryReservation),
    Buckets(Arc<Chunks>, Range<usize>),
    /// The files of all threads for one range of buckets, and how many times their rows have been spilled.
    Files(Vec<Arc<dyn SpillFile>>, u64),
    /// The input had no rows.
    Empty,
}

/// The chunks of all threads.
pub(crate) struct Chunks {
    chunks: Vec<Chunk>,
    depth: u64,
    _reservations: Vec<MemoryReservation>,
}

/// Divides what the threads have collected into jobs.
pub(crate) fn create_jobs(run: &Run, mut collectors: Vec<Collector>, depth: u64) -> Result<Vec<Job>> {
    if let [only] = collectors.as_mut_slice() {
        if only.is_whole() {
            let (table, reservation) = collectors.remove(0).into_table();
            return Ok(vec![if table.group_count() == 0 {
                Job::Empty
            } else {
                Job::Table(Box::new(table), reservation)
            }]);
        }
        only.flush()?;
    }
    if collectors.iter().any(Collector::has_spilled) {
        // A job must see all states of its groups, so the threads that still have theirs in memory spill too.
        let files = collectors.into_iter().map(Collector::into_files).collect::<Result<Vec<_>>>()?;
        let job = |n: usize| Job::Files(files.iter().filter_map(|own| own[n].clone()).collect(), depth + 1);
        return Ok((0..FILES).map(job).collect());
    }
    // Unsorted chunks cannot be divided among jobs. Either all are sorted, or one job takes them all.
    let is_sorted = collectors.iter().flat_map(Collector::chunks).any(Chunk::is_sorted);
    if is_sorted {
        collectors.iter_mut().try_for_each(Collector::sort_chunks)?;
    }
    let (chunks, reservations): (Vec<Vec<Chunk>>, _) = collectors.into_iter().map(Collector::into_chunks).unzip();
    let chunks: Vec<Chunk> = chunks.into_iter().flatten().collect();
    let rows: usize = chunks.iter().map(|chunk| chunk.keys.len()).sum();
    if rows == 0 {
        return Ok(vec![Job::Empty]);
    }
    let count = if is_sorted { rows.div_ceil(JOB_BATCHES * run.batch_rows).min(BUCKETS) } else { 1 };
    let chunks = Arc::new(Chunks { chunks, depth, _reservations: reservations });
    Ok((0..count).map(|n| Job::Buckets(chunks.clone(), n * BUCKETS / count..(n + 1) * BUCKETS / count)).collect())
}

/// The groups of a finished job.
struct Output {
    keys: KeyRows,
    values: Vec<ArrayRef>,
    /// The groups to emit, and how many of them have been.
    rows: Vec<u32>,
    emitted: usize,
    _reservation: MemoryReservation,
}

/// Produces one partition of the output.
pub(crate) struct Merger {
    run: Arc<Run>,
    shared_jobs: Arc<Mutex<Vec<Job>>>,
    /// The jobs of a file. They come first, so that a thread holds one file's groups at a time.
    own_jobs: Vec<Job>,
    top: Option<TopFilter>,
    output: Option<Output>,
    time: Time,
}

impl Merger {
    pub(crate) fn new(run: Arc<Run>, shared_jobs: Arc<Mutex<Vec<Job>>>, time: Time) -> Merger {
        Merger { top: run.wanted.top.map(TopFilter::new), run, shared_jobs, own_jobs: Vec::new(), output: None, time }
    }

    pub(crate) async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        loop {
            if let Some(batch) = self.emit()? {
                tokio::task::consume_budget().await;
                return Ok(Some(batch));
            }
            let Some(job) = self.own_jobs.pop().or_else(|| self.shared_jobs.lock().pop()) else { return Ok(None) };
            match job {
                Job::Table(table, reservation) => self.finish(*table, reservation)?,
                Job::Buckets(chunks, buckets) => {
                    self.merge_buckets(&chunks, &buckets)?;
                    if buckets.len() < BUCKETS {
                        // Lets the statement be cancelled.
                        tokio::task::yield_now().await;
                    }
                }
                Job::Files(files, _) if files.is_empty() => {}
                Job::Files(files, depth) => self.read_files(files, depth).await?,
                Job::Empty => {
                    let Some(plan) = &self.run.grouping.if_empty else { continue };
                    let batches: Vec<RecordBatch> = plan.execute(0, self.run.context.clone())?.try_collect().await?;
                    let all = arrow::compute::concat_batches(&plan.schema(), &batches)?;
                    return build_batch(&self.run.grouping.output_schema, all.columns().to_vec(), all.num_rows())
                        .map(Some);
                }
            }
        }
    }

    fn merge_buckets(&mut self, source: &Chunks, buckets: &Range<usize>) -> Result<()> {
        let timer = self.time.timer();
        let mut table = Table::new(&self.run.grouping, derive_seed(source.depth))?;
        let rows: usize = source.chunks.iter().map(|chunk| chunk.rows(buckets).len()).sum();
        let text_bytes: usize = source.chunks.iter().map(|chunk| chunk.keys.text_bytes(chunk.rows(buckets))).sum();
        let groups = rows.min(RESERVED_BATCHES * self.run.batch_rows);
        table.keys().reserve(groups, text_bytes.div_ceil(rows.max(1)) * groups);
        for chunk in &source.chunks {
            let rows = chunk.rows(buckets);
            if !rows.is_empty() {
                table.merge(chunk, rows)?;
            }
        }
        timer.done();
        // This may exceed the limit. The table is small beside the chunks, and only finishing the jobs releases those.
        let reservation = MemoryConsumer::new("GROUP BY").register(self.run.context.memory_pool());
        reservation.grow(table.size());
        self.finish(table, reservation)
    }

    async fn read_files(&mut self, files: Vec<Arc<dyn SpillFile>>, depth: u64) -> Result<()> {
        let mut collector = Collector::new(&self.run, depth)?;
        for file in files {
            let mut batches = self.run.spills.read_spill_as_stream_unbuffered(file, None)?;
            while let Some(batch) = batches.try_next().await? {
                let _timer = self.time.timer();
                collector.add_batch(&batch)?;
            }
        }
        let jobs = create_jobs(&self.run, vec![collector], depth)?;
        // `Job::Empty` stands for an empty input of the whole operator, not for an empty file.
        self.own_jobs.extend(jobs.into_iter().filter(|job| !matches!(job, Job::Empty)));
        Ok(())
    }

    fn finish(&mut self, table: Table, reservation: MemoryReservation) -> Result<()> {
        if table.group_count() == 0 {
            return Ok(());
        }
        let _timer = self.time.timer();
        let (keys, values) = table.finish(self.run.grouping.emits_states)?;
        let selected = match &mut self.top {
            Some(top) => top.select_rows(&values)?,
            None => self.run.chosen.get().map(|chosen| chosen.select_keys(&keys)),
        };
        let rows = selected.unwrap_or_else(|| (0..keys.len() as u32).collect());
        let size = keys.size() + values.iter().map(|column| column.get_array_memory_size()).sum::<usize>();
        reservation.resize(size.min(reservation.size()));
        self.output = Some(Output { keys, values, rows, emitted: 0, _reservation: reservation });
        Ok(())
    }

    fn emit(&mut self) -> Result<Option<RecordBatch>> {
        let Some(mut output) = self.output.take().filter(|output| !output.rows.is_empty()) else { return Ok(None) };
        let _timer = self.time.timer();
        let rows = &output.rows[output.emitted..output.rows.len().min(output.emitted + self.run.batch_rows)];
        let mut columns = self.run.grouping.layout.decode(&output.keys, rows)?;
        if rows.len() == output.keys.len() {
            // All groups fit into this batch, and in their original order.
            columns.append(&mut output.values);
        } else {
            // A slice would make later operators reserve the whole column for each batch.
            columns.extend(copy_rows(&output.values, &UInt32Array::from(rows.to_vec()))?);
        }
        let batch = build_batch(&self.run.grouping.output_schema, columns, rows.len())?;
        output.emitted += batch.num_rows();
        if output.emitted < output.rows.len() {
            self.output = Some(output);
        }
        Ok(Some(batch))
    }
}
