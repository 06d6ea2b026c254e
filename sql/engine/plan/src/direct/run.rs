//! The state and the limits of one run of a pipeline.

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use datafusion::common::{Result, ScalarValue, resources_err};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use sightline_context::query::QueryContext;
use sightline_functions::aggregate::size::{copied_bytes, shared_bytes};
use sightline_storage::column_cache::CHUNK_ROWS;

/// A run that has made more bytes gives up: the ordinary plan streams and spills.
const BYTES_MAX: usize = 32 << 20;
/// Memory is reserved in steps of so many bytes, since all sessions update the same counters.
const STEP_BYTES: usize = 16 << 10;
/// After so many rows a run yields, so that it can be cancelled and other sessions go on.
const YIELD_ROWS: usize = 4 * CHUNK_ROWS;

pub(super) struct Run<'a> {
    pub(super) ctx: &'a QueryContext,
    pub(super) parameters: &'a [ScalarValue],
    pub(super) memory: MemoryReservation,
    /// Everything that it has made, including what is freed again.
    bytes: usize,
    /// Rows since it last yielded.
    rows: usize,
    /// Attempts to read a table.
    pub(super) scans: usize,
    pub(super) read_rows: usize,
    pub(super) read_bytes: u64,
    /// An index has found rows that may be hidden. Their size would tell how many have a value, so the result is charged instead.
    pub(super) has_unmetered_rows: bool,
}

impl<'a> Run<'a> {
    pub(super) fn new(ctx: &'a QueryContext, parameters: &'a [ScalarValue]) -> Run<'a> {
        let memory = MemoryConsumer::new("small query").register(&ctx.memory.pool());
        Run {
            ctx,
            parameters,
            memory,
            bytes: 0,
            rows: 0,
            scans: 0,
            read_rows: 0,
            read_bytes: 0,
            has_unmetered_rows: false,
        }
    }

    pub(super) fn reserve(&mut self, bytes: usize) -> Result<()> {
        self.bytes = self.bytes.saturating_add(bytes);
        if self.bytes > BYTES_MAX {
            return resources_err!("not a small query");
        }
        self.memory.try_resize(self.bytes / STEP_BYTES * STEP_BYTES)
    }

    pub(super) async fn count_rows(&mut self, rows: usize) {
        self.rows += rows;
        if self.rows > YIELD_ROWS {
            self.rows = rows;
            tokio::task::yield_now().await;
        }
    }

    /// Applies a function to each batch until the results have `wanted` rows, and drops empty results.
    pub(super) async fn map(
        &mut self,
        batches: Vec<RecordBatch>,
        mut wanted: usize,
        function: impl Fn(RecordBatch) -> Result<RecordBatch>,
    ) -> Result<Vec<RecordBatch>> {
        let mut results = Vec::with_capacity(batches.len());
        for batch in batches {
            self.count_rows(batch.num_rows()).await;
            let result = function(batch)?;
            if result.num_rows() > 0 {
                self.reserve(count_used_bytes(&result))?;
                wanted = wanted.saturating_sub(result.num_rows());
                results.push(result);
            }
            if wanted == 0 {
                break;
            }
        }
        Ok(results)
    }

    /// All rows in one batch; none if there are no batches.
    pub(super) fn concatenate(&mut self, mut batches: Vec<RecordBatch>) -> Result<Option<RecordBatch>> {
        if batches.len() <= 1 {
            return Ok(batches.pop());
        }
        self.reserve(batches.iter().map(count_used_bytes).sum())?;
        Ok(Some(concat_batches(batches[0].schema_ref(), &batches)?))
    }
}

pub(super) fn count_used_bytes(batch: &RecordBatch) -> usize {
    batch.columns().iter().map(|column| copied_bytes(column) + shared_bytes(column)).sum()
}
