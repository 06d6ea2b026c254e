//! Rows on their way into buckets, and the sort of a bucket.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{RecordBatch, UInt32Array};
use arrow::compute::concat_batches;
use datafusion::common::Result;
use datafusion::physical_expr::PhysicalSortExpr;
use sightline_functions::aggregate::size::{ARRAY_BYTES, copied_bytes, shared_bytes};

use super::keys::SortKeys;
use super::radix::Sorter;
use crate::build_batch;
use crate::groups::chunk::{copy_rows, order_by_bucket};
use crate::node::{Allotment, Execution};

/// A chunk has about this many batches of rows, or bytes: it is rearranged within the CPU's cache.
const CHUNK_BATCHES: usize = 8;
const CHUNK_BYTES: usize = 4 << 20;
/// Small buckets are sorted together until they have this many batches of rows.
const JOB_BATCHES: usize = 2;
/// Arrays have 32-bit offsets, and rows 32-bit numbers.
const JOB_BYTES_MAX: usize = i32::MAX as usize;
/// The codes of a sort key, and the values that they are made from.
const KEY_BYTES: usize = 24;
/// A sort yields after about this many rows, so that the statement can be cancelled.
const STEP_ROWS: usize = 1 << 20;

/// The bytes of a copy of a batch.
pub(crate) fn measure_rows(batch: &RecordBatch) -> usize {
    batch.columns().iter().map(|column| ARRAY_BYTES + copied_bytes(column) + shared_bytes(column)).sum()
}

pub(super) fn copy_batch(batch: &RecordBatch, rows: &UInt32Array) -> Result<RecordBatch> {
    build_batch(batch.schema_ref(), copy_rows(batch.columns(), rows)?, rows.len())
}

/// Batches that are not yet enough for a chunk.
#[derive(Default)]
pub(super) struct Pending {
    pub(super) batches: Vec<RecordBatch>,
    rows: usize,
    pub(super) bytes: usize,
}

impl Pending {
    /// Returns whether they are enough now.
    pub(super) fn push(&mut self, batch: RecordBatch, execution: &Execution, memory: &Allotment) -> bool {
        self.rows += batch.num_rows();
        self.bytes += measure_rows(&batch);
        self.batches.push(batch);
        // The batches may keep far more memory alive than their rows need.
        self.rows >= CHUNK_BATCHES * execution.batch_rows
            || self.batches.len() >= 8 * CHUNK_BATCHES
            || self.bytes >= CHUNK_BYTES.min(memory.limit / 8)
    }

    /// None without rows.
    pub(super) fn take(&mut self, execution: &Execution) -> Result<Option<RecordBatch>> {
        let Pending { batches, rows, .. } = std::mem::take(self);
        Ok((rows > 0).then(|| concat_batches(&execution.input.schema(), &batches)).transpose()?)
    }
}

/// Rows in the order of their buckets.
pub(super) struct Chunk {
    pub(super) batch: RecordBatch,
    pub(super) bytes: usize,
    /// The first row of each bucket, and then the number of rows.
    starts: Vec<u32>,
}

impl Chunk {
    /// Copies the rows, given the bucket of each.
    pub(super) fn new(batch: &RecordBatch, buckets: &[u16], count: usize) -> Result<Chunk> {
        debug_assert_eq!(buckets.len(), batch.num_rows(), "each row has a bucket");
        let (order, starts) = order_by_bucket(buckets.iter().map(|bucket| usize::from(*bucket)), count);
        let batch = copy_batch(batch, &UInt32Array::from(order))?;
        Ok(Chunk { bytes: measure_rows(&batch) + size_of_val(starts.as_slice()), batch, starts })
    }

    /// With one bucket.
    pub(super) fn from_batch(batch: RecordBatch) -> Chunk {
        Chunk { bytes: measure_rows(&batch), starts: vec![0, batch.num_rows() as u32], batch }
    }

    pub(super) fn count_buckets(&self) -> usize {
        self.starts.len() - 1
    }

    pub(super) fn find_rows(&self, buckets: &Range<usize>) -> Range<u32> {
        self.starts[buckets.start]..self.starts[buckets.end]
    }
}

/// Some neighbouring buckets of all chunks.
pub(super) struct Job {
    chunks: Arc<[Chunk]>,
    buckets: Range<usize>,
    pub(super) rows: usize,
}

impl Job {
    /// Jobs for all rows, in the order of the buckets.
    pub(super) fn list(chunks: Vec<Chunk>, batch_rows: usize) -> Vec<Job> {
        let count = chunks.first().map_or(0, Chunk::count_buckets);
        assert!(chunks.iter().all(|chunk| chunk.count_buckets() == count), "all chunks have the same buckets");
        let (chunks, mut jobs) = (Arc::<[Chunk]>::from(chunks), Vec::<Job>::new());
        for bucket in 0..count {
            let rows = chunks.iter().map(|chunk| chunk.find_rows(&(bucket..bucket + 1)).len()).sum();
            match jobs.last_mut() {
                Some(last) if last.rows + rows <= JOB_BATCHES * batch_rows || rows == 0 => {
                    (last.buckets.end, last.rows) = (bucket + 1, last.rows + rows);
                }
                _ => jobs.push(Job { chunks: chunks.clone(), buckets: bucket..bucket + 1, rows }),
            }
        }
        jobs.retain(|job| job.rows > 0);
        jobs
    }

    fn list_slices(&self) -> impl Iterator<Item = RecordBatch> {
        self.chunks.iter().filter_map(|chunk| {
            let rows = Some(chunk.find_rows(&self.buckets)).filter(|rows| !rows.is_empty())?;
            Some(chunk.batch.slice(rows.start as usize, rows.len()))
        })
    }

    /// The memory that [`Job::sort`] needs. None if the rows are too many for it.
    pub(super) fn estimate_bytes(&self, keys: usize) -> Option<usize> {
        let share = |chunk: &Chunk| chunk.bytes * chunk.find_rows(&self.buckets).len() / chunk.batch.num_rows();
        let bytes = Some(self.chunks.iter().map(share).sum::<usize>()).filter(|bytes| *bytes < JOB_BYTES_MAX)?;
        (self.rows < JOB_BYTES_MAX).then_some(2 * bytes + self.rows * (Sorter::ROW_BYTES + keys * KEY_BYTES))
    }

    /// The unsorted rows, copied so that a batch does not keep its whole chunk alive.
    pub(super) fn into_batches(self) -> impl Iterator<Item = Result<RecordBatch>> {
        (0..self.chunks.len()).filter_map(move |n| {
            let rows = Some(self.chunks[n].find_rows(&self.buckets)).filter(|rows| !rows.is_empty())?;
            Some(copy_batch(&self.chunks[n].batch, &UInt32Array::from_iter_values(rows)))
        })
    }

    /// Sorts the rows, and returns those at the `wanted` positions.
    pub(super) async fn sort(
        self,
        order: &[PhysicalSortExpr],
        wanted: Range<usize>,
        execution: &Execution,
    ) -> Result<Vec<RecordBatch>> {
        debug_assert!(wanted.end <= self.rows, "positions are relative to the job");
        let batch = {
            let _timer = execution.time.timer();
            concat_batches(&execution.input.schema(), &self.list_slices().collect::<Vec<_>>())?
        };
        // The last job to get here frees the chunks, before its own sort needs more memory.
        drop(self);
        let rows = sort_rows(&batch, order, execution).await?;
        let mut batches = Vec::new();
        for start in wanted.clone().step_by(execution.batch_rows) {
            tokio::task::consume_budget().await;
            let _timer = execution.time.timer();
            batches.push(copy_batch(&batch, &rows.slice(start, execution.batch_rows.min(wanted.end - start)))?);
        }
        Ok(batches)
    }
}

/// The numbers of the rows, in order.
pub(super) async fn sort_rows(
    batch: &RecordBatch,
    order: &[PhysicalSortExpr],
    execution: &Execution,
) -> Result<UInt32Array> {
    let mut timer = execution.time.timer();
    let mut sorter = Sorter::new(SortKeys::new(order, batch)?, batch.num_rows() as u32);
    while sorter.advance(STEP_ROWS) {
        timer.stop();
        tokio::task::yield_now().await;
        timer.restart();
    }
    Ok(sorter.into_order().into())
}
