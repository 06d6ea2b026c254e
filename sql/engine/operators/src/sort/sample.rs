//! A sample of the rows, and the splitters that are chosen from it.

use std::sync::Arc;

use arrow::array::{RecordBatch, UInt32Array};
use arrow::compute::concat_batches;
use datafusion::common::Result;
use datafusion::physical_expr::LexOrdering;

use super::chunk::{Chunk, copy_batch, measure_rows, sort_rows};
use super::keys::SortKeys;
use super::splitters::Splitters;
use crate::keys::hashed::hash_words;
use crate::node::Execution;

#[derive(Default)]
pub(super) struct Sample {
    pieces: Vec<RecordBatch>,
    pub(super) bytes: usize,
    batches_seen: u64,
    /// One batch in 2 to the power of this is sampled.
    halvings: u32,
}

impl Sample {
    /// Adds one random row for every `stride` rows. Beyond `bytes_max`, it drops every second batch from the sample and
    /// halves the rate for later batches, so that early and late rows stay equally represented.
    pub(super) fn add(&mut self, batch: &RecordBatch, stride: usize, bytes_max: usize) -> Result<()> {
        self.batches_seen += 1;
        if (self.batches_seen - 1).trailing_zeros() < self.halvings {
            return Ok(());
        }
        let count = batch.num_rows().div_ceil(stride) as u64;
        let rows = (0..count).map(|n| (hash_words(&[n], self.batches_seen) % batch.num_rows() as u64) as u32);
        let piece = copy_batch(batch, &UInt32Array::from_iter_values(rows))?;
        self.bytes += measure_rows(&piece);
        self.pieces.push(piece);
        if self.bytes > bytes_max && self.pieces.len() > 1 {
            self.pieces = self.pieces.iter().step_by(2).cloned().collect();
            (self.bytes, self.halvings) = (self.pieces.iter().map(measure_rows).sum(), self.halvings + 1);
        }
        Ok(())
    }
}

/// Puts rows into buckets whose concatenation is sorted.
pub(super) struct Divider {
    order: LexOrdering,
    splitters: Splitters,
    count: usize,
}

impl Divider {
    /// For `count` buckets. The samples must have a row.
    pub(super) async fn new(
        samples: Vec<Sample>,
        order: &LexOrdering,
        count: usize,
        execution: &Execution,
    ) -> Result<Arc<Divider>> {
        let sample = concat_batches(&execution.input.schema(), samples.iter().flat_map(|sample| &sample.pieces))?;
        let sorted = sort_rows(&sample, order, execution).await?;
        let chosen: Vec<u32> = (1..count).map(|n| sorted.value(n * sorted.len() / count)).collect();
        let splitters = Splitters::new(&SortKeys::new(order, &sample)?, &chosen);
        Ok(Arc::new(Divider { order: order.clone(), splitters, count }))
    }

    pub(super) fn divide(&self, batch: &RecordBatch) -> Result<Chunk> {
        let keys = SortKeys::new(&self.order, batch)?;
        Chunk::new(batch, &self.splitters.find_buckets(&keys, batch.num_rows()), self.count)
    }
}
