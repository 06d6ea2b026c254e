//! Reads rows that are in memory, hot ones and decoded parts: skips chunks of which no row can pass the filter, and gives the
//! others in the scan's projection.

use sightline_functions::error::to_datafusion;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::compute::{SortOptions, sort_to_indices};
use arrow::datatypes::SchemaRef;
use datafusion::common::pruning::PruningStatistics;
use datafusion::common::{Column, HashSet, Result, ScalarValue, internal_datafusion_err};
use datafusion::datasource::listing::PartitionedFile;
use datafusion::datasource::physical_plan::{FileSource, ParquetSource};
use datafusion::physical_expr::expressions::DynamicFilterTracking;
use datafusion::physical_expr::projection::{ProjectionExprs, Projector};
use datafusion::physical_expr::utils::{collect_columns, reassign_expr_columns, split_conjunction};
use datafusion::physical_plan::metrics::{Count, MetricBuilder};
use datafusion_datasource::morsel::{Morsel, MorselPlan, MorselPlanner};
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use parking_lot::Mutex;
use sightline_storage::column_cache::{CHUNK_ROWS, Values};
use sightline_storage::table::memory::Coalescer;

use crate::coded::CodedOutput;
use crate::decoded::{DecodedPart, DecodedParts, DecodedZones};
use crate::demand::Demand;
use crate::extracted::ExtractedColumns;
use crate::filter::selection::Block;
use crate::filter::{Expr, RowFilter, split_conjuncts};
use crate::fused::OutputFilter;
use crate::late::find_plain_columns;
use crate::meter::{ReadMeter, estimate_values_bytes};
use crate::places::{Place, count_positions};
use crate::zones::{Pruner, RunZones, ZoneCache};

/// The most rows of a batch: larger chunks are cut, so that operators above keep to their memory.
const BATCH_ROWS_MAX: usize = CHUNK_ROWS;
/// After so many chunks a dynamic filter (join, TopK) is looked at again.
const RECHECK_CHUNKS: usize = 8;
/// After so many chunks without a row that passes there is an empty batch: else nobody could stop the scan of a whole part, and the
/// other tasks of its thread would wait. A fused filter drops empty batches, so it gets one for each chunk.
const EMPTY_CHUNKS_MAX: usize = 8;
/// A position in a [`HotRun`] has the row in so many low bits, and the chunk above them.
const ROW_BITS: u32 = 32;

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

    /// The chunk and row of a position that a scan has generated.
    pub(crate) fn split_position(position: u64) -> (usize, usize) {
        ((position >> ROW_BITS) as usize, (position & ((1 << ROW_BITS) - 1)) as usize)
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
    /// Over `need_schema`.
    filter: Mutex<RowFilter>,
    applies_output_filter: bool,
    /// Positions in `need` of the columns that the projection reads.
    projected: Vec<usize>,
    projected_schema: SchemaRef,
    /// Over `projected_schema`.
    projector: Projector,
    coded: Option<CodedOutput>,
    /// Supplies the extracted columns of hot chunks.
    cache: Option<DecodedParts>,
    demand: Demand,
    /// Decides which chunks to skip.
    pruner: Option<Pruner>,
    first: Option<First>,
    hot_pruned: Count,
    decoded_pruned: Count,
    decoded_rows: Count,
    meter: Option<Arc<dyn ReadMeter>>,
}

impl MemoryScan {
    /// Reads what `source` would read from Parquet, and applies `output_filter` unless that reads a computed column.
    /// The rows lack the columns in `computed`, which are then extracted only from those that are left.
    pub(crate) fn new(
        source: &ParquetSource,
        computed: &ExtractedColumns,
        output_filter: Option<&OutputFilter>,
        first: Option<First>,
        demand: Demand,
        partition: usize,
        meter: Option<Arc<dyn ReadMeter>>,
    ) -> Result<MemoryScan> {
        let schema = source.table_schema().table_schema().clone();
        let projection =
            source.projection().ok_or_else(|| internal_datafusion_err!("a Parquet scan without projection"))?;
        let output_filter = output_filter.filter(|_| find_plain_columns(projection).is_some());
        let mut projection = projection.clone().try_map_exprs(|expr| computed.inline(expr, &schema))?;
        let predicate = source.filter();
        let parts = predicate.iter().flat_map(split_conjunction).cloned();
        let moves = |part: &Expr| DynamicFilterTracking::classify(part).contains_dynamic_filter();
        let (moving, fixed): (Vec<_>, Vec<_>) = parts.partition(moves);
        let mut need = projection.column_indices();
        let mut filters = Vec::new();
        if let Some(OutputFilter { predicate, columns, .. }) = output_filter {
            filters.push(projection.unproject_expr(predicate)?);
            projection = ProjectionExprs::new(columns.iter().map(|column| projection.as_ref()[*column].clone()));
        }
        // Without push-down the operator above applies the filter.
        if source.table_parquet_options().global.pushdown_filters {
            let fixed = fixed.into_iter().map(|filter| computed.inline(filter, &schema)).collect::<Result<Vec<_>>>()?;
            need.extend(fixed.iter().flat_map(collect_columns).map(|c| c.index()));
            let known = split_conjuncts(&filters);
            let known = known.iter().collect::<HashSet<_>>();
            filters.extend(fixed.into_iter().filter(|filter| !known.contains(filter)));
        }
        need.sort_unstable();
        need.dedup();
        let need_schema = Arc::new(schema.project(&need)?);
        let reassign = |expr| reassign_expr_columns(expr, &need_schema);
        let hints = moving.into_iter().filter(|f| collect_columns(f).iter().all(|c| need.contains(&c.index())));
        let hints = hints.map(reassign).collect::<Result<_>>()?;
        let filters = filters.into_iter().map(reassign).collect::<Result<Vec<_>>>()?;
        let filter = Mutex::new(RowFilter::new(&filters, hints, need_schema.clone()));
        let projected = projection.column_indices().into_iter().map(|c| need.partition_point(|n| *n < c));
        let projected = projected.collect::<Vec<_>>();
        let projected_schema = Arc::new(need_schema.project(&projected)?);
        let projection = projection.try_map_exprs(|e| reassign_expr_columns(e, &projected_schema))?;
        let projector = projection.make_projector(&projected_schema)?;
        let count = |name: &'static str| MetricBuilder::new(source.metrics()).counter(name, partition);
        Ok(MemoryScan {
            pruner: predicate.map(|predicate| Pruner::new(predicate, schema.clone())),
            schema,
            need,
            need_schema,
            filter,
            applies_output_filter: output_filter.is_some(),
            projected,
            projected_schema,
            projector,
            coded: None,
            cache: None,
            demand,
            first,
            hot_pruned: count("hot_chunks_pruned"),
            decoded_pruned: count("decoded_chunks_pruned"),
            decoded_rows: count("decoded_rows"),
            meter,
        })
    }

    /// Lets these output columns be dictionary codes, unless the scan computes columns.
    pub(crate) fn with_codes(mut self, columns: &[usize], metrics: MetricBuilder<'_>, partition: usize) -> MemoryScan {
        if !columns.is_empty()
            && let Some(plain) = find_plain_columns(self.projector.projection())
        {
            let positions = plain.into_iter().map(|column| self.projected[column]).collect();
            self.coded = Some(CodedOutput {
                positions,
                wanted: columns.to_vec(),
                schema: self.projector.output_schema().clone(),
                rows: metrics.counter("coded_rows", partition),
            });
        }
        self
    }

    pub(crate) fn with_cache(self, cache: Option<DecodedParts>) -> MemoryScan {
        MemoryScan { cache, ..self }
    }

    /// The positions in the table of the columns that it reads.
    pub(crate) fn need(&self) -> &[usize] {
        &self.need
    }

    pub(crate) fn applies_output_filter(&self) -> bool {
        self.applies_output_filter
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
        Box::new(MemoryMorsel { scan: self, rows, range, file_number: file.partition_values.first().cloned() })
    }

    /// The rows of a chunk's block that pass, in the scan's projection; none if there are none.
    fn read_block(&self, block: &Block, rows: &Rows, chunk: usize) -> Result<Option<RecordBatch>> {
        if let Some(meter) = &self.meter {
            meter.charge_read(block.columns.iter().map(estimate_values_bytes).sum()).map_err(to_datafusion)?;
        }
        let selection = self.filter.lock().select(block)?;
        if selection.count() == 0 {
            return Ok(None);
        }
        // Smaller batches are merged, which would copy their dictionaries.
        if let (Some(coded), Rows::Part(part)) = (&self.coded, rows)
            && selection.count() >= Coalescer::LARGE_ROWS
        {
            return coded.build_batch(block, &selection, |column| part.find_codes(column, chunk)).map(Some);
        }
        let columns = selection.output(block, &self.projected, self.demand.is_aggregated)?;
        let options = RecordBatchOptions::new().with_row_count(Some(selection.count()));
        let batch = RecordBatch::try_new_with_options(self.projected_schema.clone(), columns, &options)?;
        self.projector.project_batch(&batch).map(Some)
    }
}

/// The first chunk of a share that begins at a byte: shares that meet at a byte meet at a chunk.
fn share(byte: i64, size: u64, chunks: usize) -> usize {
    let byte = u128::try_from(byte).unwrap_or(0).min(u128::from(size));
    (byte * chunks as u128).div_ceil(u128::from(size.max(1))) as usize
}

/// Some chunks of a file.
#[derive(Debug)]
struct MemoryMorsel {
    scan: Arc<MemoryScan>,
    rows: Rows,
    range: Range<usize>,
    /// The first hidden column, if places are asked for.
    file_number: Option<ScalarValue>,
}

impl MorselPlanner for MemoryMorsel {
    fn plan(self: Box<Self>) -> Result<Option<MorselPlan>> {
        Ok((!self.range.is_empty()).then(|| MorselPlan::new().with_morsels(vec![self])))
    }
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
    chunk: usize,
    /// The numbers of the current chunk's blocks that are still to be read.
    pending: Range<usize>,
    /// Made when it is first needed.
    empty: Option<RecordBatch>,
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
        let mut cursor = Cursor { morsel, chunk: 0, pending: 0..0, empty: None, tracking, keep: None, order, done: 0 };
        cursor.prune();
        cursor
    }

    fn next(&mut self) -> Result<Option<RecordBatch>> {
        let empty_chunks_max = if self.morsel.scan.applies_output_filter { 1 } else { EMPTY_CHUNKS_MAX };
        let mut chunks = 0;
        loop {
            for number in self.pending.by_ref() {
                let Some(block) = self.morsel.build_block(self.chunk, number)? else { continue };
                if let Some(batch) = self.morsel.scan.read_block(&block, &self.morsel.rows, self.chunk)? {
                    return Ok(Some(batch));
                }
            }
            if chunks >= empty_chunks_max {
                let schema = self.morsel.scan.projector.output_schema();
                return Ok(Some(self.empty.get_or_insert_with(|| RecordBatch::new_empty(schema.clone())).clone()));
            }
            chunks += 1;
            let Some(chunk) = self.next_chunk() else { return Ok(None) };
            self.chunk = chunk;
            self.pending = match &self.morsel.rows {
                Rows::Hot(run) => 0..run.chunks[chunk].num_rows().div_ceil(BATCH_ROWS_MAX),
                Rows::Part(_) => 0..1,
            };
        }
    }

    fn next_chunk(&mut self) -> Option<usize> {
        let range = self.morsel.range.clone();
        while self.done < range.len() {
            let chunk = self.order.as_ref().map_or(range.start + self.done, |order| order[self.done]);
            // In the order of a TopK, the first few chunks decide.
            let is_due =
                self.done.is_multiple_of(RECHECK_CHUNKS) || (self.order.is_some() && self.done < RECHECK_CHUNKS);
            if self.done > 0 && is_due && self.filter_moved() {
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
        let MemoryMorsel { scan, rows, range, .. } = &self.morsel;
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
    /// One block of a chunk in the columns of `need_schema`; none if all its rows are deleted.
    fn build_block(&self, chunk: usize, number: usize) -> Result<Option<Block>> {
        let batch = match &self.rows {
            Rows::Hot(run) => &run.chunks[chunk],
            Rows::Part(part) => {
                let Some(block) = part.block(chunk)? else { return Ok(None) };
                self.scan.decoded_rows.add(block.live.as_ref().map_or(block.rows, |live| live.count_set_bits()));
                return Ok(Some(block));
            }
        };
        let from = number * BATCH_ROWS_MAX;
        let rows = BATCH_ROWS_MAX.min(batch.num_rows() - from);
        // Hidden columns that the chunk lacks are generated.
        let column = |position: usize| match (batch.columns().get(position), &self.file_number) {
            (Some(column), _) if rows == column.len() => Ok(column.clone()),
            (Some(column), _) => Ok(column.slice(from, rows)),
            (None, Some(number)) if self.scan.schema.field(position).name() == Place::PART => {
                number.to_array_of_size(rows)
            }
            (None, _) => Ok(count_positions(((chunk as u64) << ROW_BITS) + from as u64, rows)),
        };
        let extract = |position: usize| self.scan.cache.as_ref()?.extract_hot(position, batch, from);
        let columns = self.scan.need.iter().map(|at| extract(*at).unwrap_or_else(|| column(*at).map(Values::Plain)));
        Ok(Some(Block { columns: columns.collect::<Result<_>>()?, rows, live: None }))
    }

    /// The chunks of the range, those first that begin the order of a column.
    fn order(&self) -> Option<Vec<usize>> {
        let MemoryMorsel { scan, rows, range, .. } = self;
        let &First { ref column, descending } = scan.first.as_ref()?;
        let column = Column::new_unqualified(column);
        let find_bounds = |zones: &dyn PruningStatistics| {
            if descending { zones.max_values(&column) } else { zones.min_values(&column) }
        };
        let bounds = match rows {
            // Rows of a small table that tie come in the order in which they were written.
            Rows::Hot(run) if !scan.demand.is_ranked || run.rows() <= BATCH_ROWS_MAX => None,
            Rows::Hot(run) => {
                find_bounds(&RunZones { chunks: &run.chunks[range.clone()], cache: &run.zones, schema: &scan.schema })
            }
            Rows::Part(part) => find_bounds(&DecodedZones { part, range, schema: &scan.need_schema }),
        };
        let order = sort_to_indices(&bounds?, Some(SortOptions { descending, nulls_first: false }), None).ok()?;
        Some(order.values().iter().map(|n| range.start + *n as usize).collect())
    }
}
