//! Divides rows among files: a side of a join by the hash of its keys, and the output by the numbers of its rows.

use std::sync::Arc;

use arrow::array::{Array, RecordBatch, UInt32Array};
use arrow::buffer::NullBuffer;
use arrow::compute::{concat_batches, take_arrays};
use datafusion::common::Result;
use datafusion::common::hash_utils::{RandomState, create_hashes};
use datafusion::execution::SpillFile;
use datafusion::physical_plan::SpillManager;
use datafusion::physical_plan::metrics::Time;
use futures::stream::iter;
use futures::{StreamExt, TryStreamExt};

use super::order::read_numbers;
use crate::groups::chunk::order_by_bucket;
use crate::groups::collect::{FileWriter, create_writer};
use crate::node::Batches;
use crate::sort::measure_rows;
use crate::{Expression, build_batch, evaluate_in_pieces};

/// What a row of a build side takes at most in the indexes of either operator, beside the copy of its key.
const INDEX_ROW_BYTES: usize = 96;
/// A build side is held as it is read, as one array for each column, and again for the columns that are keys.
const BUILD_COPIES: usize = 3;
/// Small batches may keep far more memory alive than their rows need.
const CHUNK_BATCHES_MAX: usize = 64;
pub(super) const WRITTEN_ROWS_MAX: usize = 8192;
/// Each bucket is an open file.
pub(super) const BUCKETS_MAX: usize = 32;

/// One side of a join, or its output.
pub(super) struct Side {
    pub(super) keys: Vec<Expression>,
    pub(super) nulls_match: bool,
    pub(super) spills: SpillManager,
    pub(super) time: Time,
}

#[derive(Clone, Copy)]
pub(super) enum Division {
    /// Equal keys of both sides get the same bucket if they are divided alike. `depth` counts the earlier divisions of
    /// these rows, and selects the hash function.
    ByHash { count: usize, depth: u64 },
    /// Each bucket gets `step` consecutive numbers.
    ByNumber { first: u64, step: u64 },
}

#[derive(Clone)]
pub(super) struct Buckets {
    pub(super) keyed: Vec<Bucket>,
    /// The rows that can have no match. They often are many, and no hash would spread them.
    pub(super) null_keys: Bucket,
}

#[derive(Clone, Default)]
pub(super) struct Bucket {
    files: Vec<Arc<dyn SpillFile>>,
    pub(super) rows: usize,
    /// What a join takes that has these rows as its build side.
    pub(super) join_bytes: usize,
}

impl Buckets {
    pub(super) fn merge(self, other: Buckets) -> Buckets {
        assert_eq!(self.keyed.len(), other.keyed.len(), "both were divided alike");
        let keyed = self.keyed.into_iter().zip(other.keyed).map(|(own, other)| own.merge(other)).collect();
        Buckets { keyed, null_keys: self.null_keys.merge(other.null_keys) }
    }
}

impl Bucket {
    fn merge(mut self, other: Bucket) -> Bucket {
        self.files.extend(other.files);
        Bucket { files: self.files, rows: self.rows + other.rows, join_bytes: self.join_bytes + other.join_bytes }
    }
}

/// What a join takes for a batch of its build side.
pub(super) fn estimate_join_bytes(batch: &RecordBatch) -> usize {
    BUILD_COPIES * measure_rows(batch) + INDEX_ROW_BYTES * batch.num_rows()
}

/// A bucket that is being written. It has no file until it has a row.
#[derive(Default)]
struct Writer {
    file: Option<FileWriter>,
    bucket: Bucket,
}

impl Writer {
    fn append(&mut self, batch: &RecordBatch, spills: &SpillManager) -> Result<()> {
        let write = match &mut self.file {
            Some(write) => write,
            None => self.file.insert(create_writer(spills, "hash join")?),
        };
        self.bucket.rows += batch.num_rows();
        self.bucket.join_bytes += estimate_join_bytes(batch);
        write(Some(batch)).map(drop)
    }

    fn finish(mut self) -> Result<Bucket> {
        if let Some(mut write) = self.file {
            self.bucket.files.extend(write(None)?);
        }
        Ok(self.bucket)
    }
}

impl Side {
    pub(super) fn read(&self, bucket: Bucket) -> Batches {
        let spills = self.spills.clone();
        iter(bucket.files).map(move |file| spills.read_spill_as_stream_unbuffered(file, None)).try_flatten().boxed()
    }

    /// Holds about `room` bytes.
    pub(super) async fn divide(&self, mut rows: Batches, division: Division, room: usize) -> Result<Buckets> {
        let count = if let Division::ByHash { count, .. } = division { count } else { BUCKETS_MAX };
        let mut writers: Vec<Writer> = (0..=count).map(|_| Writer::default()).collect();
        let (mut chunk, mut bytes) = (Vec::new(), 0);
        while let Some(batch) = rows.try_next().await? {
            bytes += measure_rows(&batch);
            chunk.push(batch);
            if 2 * bytes >= room || chunk.len() >= CHUNK_BATCHES_MAX {
                self.write_chunk(&chunk, division, room, &mut writers)?;
                (chunk, bytes) = (Vec::new(), 0);
                tokio::task::yield_now().await;
            }
        }
        drop(rows);
        self.write_chunk(&chunk, division, room, &mut writers)?;
        let mut keyed = writers.into_iter().map(Writer::finish).collect::<Result<Vec<_>>>()?;
        Ok(Buckets { null_keys: keyed.pop().unwrap_or_default(), keyed })
    }

    fn write_chunk(
        &self,
        chunk: &[RecordBatch],
        division: Division,
        room: usize,
        writers: &mut [Writer],
    ) -> Result<()> {
        let _timer = self.time.timer();
        let batch = concat_batches(self.spills.schema(), chunk)?;
        if batch.num_rows() == 0 {
            return Ok(());
        }
        let buckets = match division {
            Division::ByHash { count, depth } => self.hash_keys(chunk, count, depth)?,
            Division::ByNumber { first, step } => {
                read_numbers(&batch).iter().map(|n| ((n - first) / step) as usize).collect()
            }
        };
        let (order, starts) = order_by_bucket(buckets.iter().copied(), writers.len());
        // A pass cannot take less than one written batch.
        let step = (room / estimate_join_bytes(&batch).div_ceil(batch.num_rows())).clamp(1, WRITTEN_ROWS_MAX);
        for (writer, span) in writers.iter_mut().zip(starts.windows(2)) {
            for rows in order[span[0] as usize..span[1] as usize].chunks(step) {
                let columns = take_arrays(batch.columns(), &UInt32Array::from(rows.to_vec()), None)?;
                writer.append(&build_batch(batch.schema_ref(), columns, rows.len())?, &self.spills)?;
            }
        }
        Ok(())
    }

    /// The bucket of each row. One that can have no match gets the bucket after the last.
    fn hash_keys(&self, chunk: &[RecordBatch], count: usize, depth: u64) -> Result<Vec<usize>> {
        let keys = self.keys.iter().map(|key| evaluate_in_pieces(key, chunk)).collect::<Result<Vec<_>>>()?;
        let mut hashes = vec![0; chunk.iter().map(RecordBatch::num_rows).sum()];
        create_hashes(&keys, &RandomState::with_seed(0), &mut hashes)?;
        let mut buckets: Vec<usize> =
            hashes.into_iter().map(|hash| ((remix(hash, depth) * count as u64) >> 32) as usize).collect();
        let valid =
            keys.iter().fold(None, |valid, key| NullBuffer::union(valid.as_ref(), key.logical_nulls().as_ref()));
        if let Some(valid) = valid.filter(|_| !self.nulls_match) {
            (!valid.inner()).set_indices().for_each(|row| buckets[row] = count);
        }
        Ok(buckets)
    }
}

/// 32 bits that are independent of those for another depth, and of those by which exchanges and indexes place a row.
fn remix(hash: u64, depth: u64) -> u64 {
    const ODD: u64 = 0x9e37_79b9_7f4a_7c15;
    let mixed = (hash ^ (depth + 1).wrapping_mul(ODD)).wrapping_mul(ODD);
    (mixed ^ (mixed >> 32)).wrapping_mul(ODD) >> 32
}
