//! Reads rows that are in memory, hot ones and decoded parts: skips chunks of which no row can pass the filter, and gives the
//! others in the scan's projection.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch, RecordBatchOptions};
use arrow::compute::filter_record_batch;
use arrow::datatypes::SchemaRef;
use datafusion::common::{Result, internal_datafusion_err};
use datafusion::datasource::listing::PartitionedFile;
use datafusion::datasource::physical_plan::{FileSource, ParquetSource};
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::DynamicFilterTracking;
use datafusion::physical_expr::projection::Projector;
use datafusion::physical_expr::utils::{collect_columns, conjunction_opt, reassign_expr_columns, split_conjunction};
use datafusion::physical_plan::metrics::{Count, MetricBuilder};
use datafusion_datasource::morsel::{Morsel, MorselPlan, MorselPlanner};
use futures::StreamExt;
use futures::stream::{self, BoxStream};

use crate::decoded::{DecodedPart, DecodedParts, DecodedZones};
use crate::hints::Hint;
use crate::zones::{Pruner, RunZones, ZoneCache};

/// The most rows of a batch: larger chunks are cut, so that operators above keep to their memory.
const BATCH_ROWS_MAX: usize = 8192;
/// After so many chunks a dynamic filter (join, TopK) is looked at again.
const RECHECK_CHUNKS: usize = 8;
/// After so many chunks without a row that passes there is an empty batch: else nobody could stop the scan of a whole part, and the
/// other tasks of its thread would wait.
const EMPTY_CHUNKS_MAX: usize = 8;

/// Consecutive hot chunks, in the columns of the table.
#[derive(Debug)]
pub(crate) struct HotRun {
    pub(crate) chunks: Vec<RecordBatch>,
    pub(crate) zones: Arc<ZoneCache>,
}

impl HotRun {
    pub(crate) fn rows(&self) -> usize {
        self.chunks.iter().map(RecordBatch::num_rows).sum()
    }
}

/// Marks a file of a plan as hot chunks.
pub(crate) struct HotExtension(pub(super) Arc<HotRun>);

/// Rows in memory, in chunks.
#[derive(Clone, Debug)]
pub(crate) enum Rows {
    Hot(Arc<HotRun>),
    Part(Arc<DecodedPart>),
}

/// The column whose order is asked for: chunks that begin it are read first, so that a TopK soon knows what it need not read.
#[derive(Clone, Debug)]
pub(crate) struct First {
    pub(crate) column: String,
    pub(crate) descending: bool,
}

/// What all files in memory of a partition's scan have in common.
#[derive(Debug)]
pub(crate) struct MemoryScan {
    /// The table's columns.
    schema: SchemaRef,
    /// Positions of the columns that projection and filter need.
    need: Vec<usize>,
    need_schema: SchemaRef,
    projector: Projector,
    /// The filter this scan alone applies, over `need_schema`.
    filter: Option<Arc<dyn PhysicalExpr>>,
    /// Filters that others apply as well, over `need_schema`.
    hints: Vec<Hint>,
    /// Decides which chunks to skip.
    pruner: Option<Pruner>,
    first: Option<First>,
    hot_pruned: Count,
    decoded_pruned: Count,
    decoded_rows: Count,
}

impl MemoryScan {
    /// Reads what `source` would read from Parquet.
    pub(crate) fn new(source: &ParquetSource, first: Option<First>, partition: usize) -> Result<MemoryScan> {
        let schema = source.table_schema().table_schema().clone();
        let projection = source.projection();
        let projection =
            projection.ok_or_else(|| internal_datafusion_err!("a Parquet scan without projection"))?.clone();
        let predicate = source.filter();
        let parts = predicate.iter().flat_map(split_conjunction).cloned();
        let moves = |part: &Arc<dyn PhysicalExpr>| DynamicFilterTracking::classify(part).contains_dynamic_filter();
        let (moving, fixed): (Vec<_>, Vec<_>) = parts.partition(moves);
        // Without push-down the operator above applies the filter.
        let exact = source.table_parquet_options().global.pushdown_filters;
        let filter = if exact { conjunction_opt(fixed) } else { None };
        let mut need = projection.column_indices();
        need.extend(filter.iter().flat_map(collect_columns).map(|c| c.index()));
        need.sort_unstable();
        need.dedup();
        let need_schema = Arc::new(schema.project(&need)?);
        let hints = moving.into_iter().filter(|f| collect_columns(f).iter().all(|c| need.contains(&c.index())));
        let hints = hints.map(|f| reassign_expr_columns(f, &need_schema).map(Hint::new)).collect::<Result<_>>()?;
        let projection = projection.try_map_exprs(|e| reassign_expr_columns(e, &need_schema))?;
        let projector = projection.make_projector(&need_schema)?;
        let filter = filter.map(|f| reassign_expr_columns(f, &need_schema)).transpose()?;
        let count = |name: &'static str| MetricBuilder::new(source.metrics()).counter(name, partition);
        Ok(MemoryScan {
            pruner: predicate.map(|predicate| Pruner::new(predicate, schema.clone())),
            schema,
            need,
            need_schema,
            projector,
            filter,
            hints,
            first,
            hot_pruned: count("hot_chunks_pruned"),
            decoded_pruned: count("decoded_chunks_pruned"),
            decoded_rows: count("decoded_rows"),
        })
    }

    /// The part behind a file if all that this scan needs of it is in memory.
    pub(crate) fn find(&self, parts: &DecodedParts, file: &PartitionedFile) -> Option<Rows> {
        parts.find(file, &self.need).map(Rows::Part)
    }

    /// Plans one file: all of its chunks, or its share of them by the file's byte range.
    pub(crate) fn planner(self: Arc<Self>, rows: Rows, file: &PartitionedFile) -> Box<dyn MorselPlanner> {
        let chunks = match &rows {
            Rows::Hot(run) => run.chunks.len(),
            Rows::Part(part) => part.chunks(),
        };
        let range = match &file.range {
            None => 0..chunks,
            Some(bytes) => {
                share(bytes.start, file.object_meta.size, chunks)..share(bytes.end, file.object_meta.size, chunks)
            }
        };
        Box::new(MemoryPlanner { scan: self, rows, range })
    }

    /// One chunk in the columns of `need_schema`, cut into batches.
    fn batches(&self, rows: &Rows, chunk: usize) -> Result<Vec<RecordBatch>> {
        let chunk = match rows {
            Rows::Hot(run) => &run.chunks[chunk],
            Rows::Part(part) => {
                let batch = part.batch(chunk, &self.need_schema)?;
                self.decoded_rows.add(batch.num_rows());
                return Ok(vec![batch]);
            }
        };
        let columns = self.need.iter().map(|i| chunk.column(*i).clone()).collect();
        let options = RecordBatchOptions::new().with_row_count(Some(chunk.num_rows()));
        let whole = RecordBatch::try_new_with_options(self.need_schema.clone(), columns, &options)?;
        let starts = (0..whole.num_rows()).step_by(BATCH_ROWS_MAX);
        Ok(starts.map(|s| whole.slice(s, BATCH_ROWS_MAX.min(whole.num_rows() - s))).collect())
    }

    fn filtered(&self, mut batch: RecordBatch) -> Result<RecordBatch> {
        for hint in &self.hints {
            batch = hint.applied(batch)?;
        }
        let Some(filter) = &self.filter else { return Ok(batch) };
        let mask = filter.evaluate(&batch)?.into_array(batch.num_rows())?;
        Ok(filter_record_batch(&batch, mask.as_boolean())?)
    }
}

/// The first chunk of a share that begins at a byte: shares that meet at a byte meet at a chunk.
fn share(byte: i64, size: u64, chunks: usize) -> usize {
    let byte = u128::try_from(byte).unwrap_or(0).min(u128::from(size));
    (byte * chunks as u128).div_ceil(u128::from(size.max(1))) as usize
}

#[derive(Debug)]
struct MemoryPlanner {
    scan: Arc<MemoryScan>,
    rows: Rows,
    range: Range<usize>,
}

impl MorselPlanner for MemoryPlanner {
    fn plan(self: Box<Self>) -> Result<Option<MorselPlan>> {
        if self.range.is_empty() {
            return Ok(None);
        }
        let morsel = MemoryMorsel { scan: self.scan, rows: self.rows, range: self.range };
        Ok(Some(MorselPlan::new().with_morsels(vec![Box::new(morsel)])))
    }
}

#[derive(Debug)]
struct MemoryMorsel {
    scan: Arc<MemoryScan>,
    rows: Rows,
    range: Range<usize>,
}

impl Morsel for MemoryMorsel {
    fn into_stream(self: Box<Self>) -> BoxStream<'static, Result<RecordBatch>> {
        let mut cursor = Cursor::new(*self);
        stream::iter(std::iter::from_fn(move || cursor.next().transpose())).boxed()
    }
}

/// Walks the chunks of a morsel.
struct Cursor {
    morsel: MemoryMorsel,
    /// Batches of the current chunk, last one first.
    pending: Vec<RecordBatch>,
    tracking: Option<DynamicFilterTracking>,
    /// Which chunks of the morsel's range may have rows; none as long as nothing is known.
    keep: Option<Vec<bool>>,
    /// The chunks in the order to read them in; none for that of the range.
    order: Option<Vec<usize>>,
    /// How many chunks are done.
    done: usize,
}

impl Cursor {
    fn new(morsel: MemoryMorsel) -> Cursor {
        let tracking = morsel.scan.pruner.as_ref().map(|p| DynamicFilterTracking::classify(p.predicate()));
        let order = morsel.order();
        let mut cursor = Cursor { morsel, pending: Vec::new(), tracking, keep: None, order, done: 0 };
        cursor.prune();
        cursor
    }

    fn next(&mut self) -> Result<Option<RecordBatch>> {
        let mut chunks = 0;
        loop {
            while let Some(batch) = self.pending.pop() {
                let batch = self.morsel.scan.filtered(batch)?;
                let gives_way = self.pending.is_empty() && chunks >= EMPTY_CHUNKS_MAX;
                if batch.num_rows() > 0 || gives_way {
                    return self.morsel.scan.projector.project_batch(&batch).map(Some);
                }
            }
            chunks += 1;
            let Some(chunk) = self.next_chunk() else { return Ok(None) };
            self.pending = self.morsel.scan.batches(&self.morsel.rows, chunk)?;
            self.pending.reverse();
        }
    }

    fn next_chunk(&mut self) -> Option<usize> {
        let range = self.morsel.range.clone();
        while self.done < range.len() {
            let chunk = self.order.as_ref().map_or(range.start + self.done, |order| order[self.done]);
            if self.done > 0 && self.done.is_multiple_of(RECHECK_CHUNKS) && self.filter_moved() {
                self.prune();
            }
            self.done += 1;
            if self.keep.as_ref().is_none_or(|keep| keep[chunk - range.start]) {
                return Some(chunk);
            }
            match self.morsel.rows {
                Rows::Hot(_) => self.morsel.scan.hot_pruned.add(1),
                Rows::Part(_) => self.morsel.scan.decoded_pruned.add(1),
            }
        }
        None
    }

    fn filter_moved(&mut self) -> bool {
        self.tracking.as_mut().and_then(DynamicFilterTracking::watcher).is_some_and(|w| w.changed())
    }

    fn prune(&mut self) {
        let MemoryMorsel { scan, rows, range } = &self.morsel;
        let Some(pruner) = &scan.pruner else { return };
        self.keep = match rows {
            Rows::Hot(run) => {
                pruner.prune(&RunZones { chunks: &run.chunks[range.clone()], cache: &run.zones, schema: &scan.schema })
            }
            Rows::Part(part) => pruner.prune(&DecodedZones { part, range, schema: &scan.need_schema }),
        };
    }
}

impl MemoryMorsel {
    fn order(&self) -> Option<Vec<usize>> {
        let (Some(first), Rows::Part(part)) = (&self.scan.first, &self.rows) else { return None };
        let (column, _) = self.scan.need_schema.column_with_name(&first.column)?;
        part.ordered(column, first.descending, &self.range)
    }
}
