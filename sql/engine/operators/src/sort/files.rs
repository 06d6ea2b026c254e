//! Buckets on disk.

use std::sync::Arc;

use arrow::array::{RecordBatch, UInt32Array};
use datafusion::common::Result;
use datafusion::execution::SpillFile;
use datafusion::physical_plan::SpillManager;
use futures::stream::iter;
use futures::{StreamExt, TryStreamExt};

use super::chunk::{Chunk, copy_batch};
use crate::groups::collect::{FileWriter, create_writer};
use crate::node::Batches;

/// The files that one thread writes, each with the number of its rows.
pub(super) struct Writers(Vec<(FileWriter, usize)>);

impl Writers {
    pub(super) fn new(spills: &SpillManager, count: usize) -> Result<Writers> {
        (0..count).map(|_| Ok((create_writer(spills, "sort")?, 0))).collect::<Result<_>>().map(Writers)
    }

    pub(super) fn append(&mut self, file: usize, batch: &RecordBatch) -> Result<()> {
        let (write, rows) = &mut self.0[file];
        *rows += batch.num_rows();
        write(Some(batch)).map(drop)
    }

    /// Divides the buckets evenly among the files.
    pub(super) fn append_chunk(&mut self, chunk: &Chunk) -> Result<()> {
        assert!(chunk.count_buckets().is_multiple_of(self.0.len()), "the last buckets would be lost");
        let step = chunk.count_buckets() / self.0.len();
        for file in 0..self.0.len() {
            let rows = chunk.find_rows(&(file * step..(file + 1) * step));
            if !rows.is_empty() {
                self.append(file, &copy_batch(&chunk.batch, &UInt32Array::from_iter_values(rows))?)?;
            }
        }
        Ok(())
    }
}

/// The files of all threads for one range of buckets.
#[derive(Clone, Default)]
pub(super) struct Spilled {
    files: Vec<Arc<dyn SpillFile>>,
    pub(super) rows: usize,
}

impl Spilled {
    /// Finishes the files. The result is in the order of the buckets.
    pub(super) fn gather(threads: impl IntoIterator<Item = Writers>) -> Result<Vec<Spilled>> {
        let mut all = Vec::new();
        for Writers(writers) in threads {
            all.resize(writers.len(), Spilled::default());
            for (spilled, (mut write, rows)) in all.iter_mut().zip(writers) {
                spilled.files.extend(write(None)?);
                spilled.rows += rows;
            }
        }
        all.retain(|spilled| spilled.rows > 0);
        Ok(all)
    }

    /// A stream for each file.
    pub(super) fn read_each(self, spills: &SpillManager) -> Vec<Batches> {
        let read = |file: Arc<dyn SpillFile>| {
            let spills = spills.clone();
            iter([file]).map(move |file| spills.read_spill_as_stream_unbuffered(file, None)).try_flatten().boxed()
        };
        self.files.into_iter().map(read).collect()
    }

    pub(super) fn read(self, spills: &SpillManager) -> Batches {
        iter(self.read_each(spills)).flatten().boxed()
    }
}
