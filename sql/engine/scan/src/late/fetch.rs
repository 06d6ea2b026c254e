//! Reads the remaining columns of rows whose places are known: from hot chunks, from the column cache, or from the Parquet pages
//! that hold them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanBufferBuilder, RecordBatch};
use arrow::compute::{concat, concat_batches, interleave};
use arrow::datatypes::{Int64Type, SchemaRef};
use datafusion::common::runtime::SpawnedTask;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DataFusionError, Result, internal_datafusion_err, internal_err};
use datafusion::datasource::listing::PartitionedFile;
use datafusion::datasource::physical_plan::{FileScanConfig, FileSource, ParquetFileReaderFactory};
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::utils::{collect_columns, reassign_expr_columns};
use datafusion::physical_expr_adapter::PhysicalExprAdapterFactory;
use datafusion::physical_plan::metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties};
use futures::{StreamExt, TryStreamExt, stream};
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ArrowReaderOptions, RowSelection};
use parquet::arrow::async_reader::{AsyncFileReader, ParquetRecordBatchStreamBuilder};
use parquet::file::metadata::PageIndexPolicy;
use sightline_functions::error::to_datafusion;
use sightline_storage::column_cache::{Values, chunks};
use sightline_storage::parts::Part;
use sightline_storage::table::memory::compacted;

use super::Plan;
use crate::decoded::{DecodedParts, PartExtension};
use crate::extracted::ExtractedColumns;
use crate::filter::Expr;
use crate::filter::selection::Selection;
use crate::memory::{HotExtension, HotRun};
use crate::source::HybridSource;

/// A fetch from at most so many files counts as a use of their columns, so that a repeated query for the latest rows is served
/// from the cache. Scattered rows are not worth the memory of whole parts.
const CACHED_FILES_MAX: usize = 2;

/// Where a column of the output comes from.
#[derive(Clone, Copy, Debug)]
pub(super) enum Origin {
    Input(usize),
    Fetched(usize),
}

/// Adds columns to rows whose last two columns are the number of a file and a position in it. It preserves their order.
#[derive(Clone, Debug)]
pub(super) struct FetchColumnsExec {
    input: Plan,
    fetcher: Arc<Fetcher>,
    origins: Vec<Origin>,
    properties: Arc<PlanProperties>,
}

/// Reads some columns of a scan's files.
#[derive(Debug)]
pub(super) struct Fetcher {
    files: Vec<PartitionedFile>,
    /// The table's columns, and the positions of those to read.
    schema: SchemaRef,
    columns: Vec<usize>,
    extracted: ExtractedColumns,
    decoded: Option<DecodedParts>,
    readers: Arc<dyn ParquetFileReaderFactory>,
    adapters: Arc<dyn PhysicalExprAdapterFactory>,
    metrics: ExecutionPlanMetricsSet,
}

impl FetchColumnsExec {
    pub(super) fn new(input: Plan, fetcher: Fetcher, origins: Vec<Origin>, properties: Arc<PlanProperties>) -> Self {
        FetchColumnsExec { input, fetcher: Arc::new(fetcher), origins, properties }
    }

    async fn complete(&self, batch: &RecordBatch, context: &TaskContext) -> Result<RecordBatch> {
        let [.., files, positions] = batch.columns() else { return internal_err!("rows without places") };
        let (files, positions) = (files.as_primitive::<Int64Type>(), positions.as_primitive::<Int64Type>());
        let places = files.values().iter().zip(positions.values()).map(|(f, p)| (*f as usize, p.cast_unsigned()));
        let places = places.collect::<Vec<_>>();
        let mut wanted = BTreeMap::<usize, Vec<u64>>::new();
        for (file, position) in places.iter().collect::<BTreeSet<_>>() {
            wanted.entry(*file).or_default().push(*position);
        }
        let (fetcher, is_use) = (self.fetcher.clone(), wanted.len() <= CACHED_FILES_MAX);
        let tasks = stream::iter(wanted.clone()).map(move |(file, positions)| {
            let fetcher = fetcher.clone();
            SpawnedTask::spawn(async move { fetcher.fetch(file, &positions, is_use).await }).join_unwind()
        });
        let mut tasks = tasks.buffered(context.session_config().target_partitions());
        let reservation = MemoryConsumer::new("fetch").register(context.memory_pool());
        let mut fetched = Vec::with_capacity(wanted.len());
        while let Some(arrays) = tasks.next().await {
            let arrays = arrays.map_err(|e| DataFusionError::ExecutionJoin(Box::new(e)))??;
            reservation.try_grow(arrays.iter().map(Array::get_array_memory_size).sum())?;
            fetched.push(arrays);
        }
        let files = wanted.keys().copied().collect::<Vec<_>>();
        let locate = |(file, position): &(usize, u64)| {
            (files.partition_point(|other| other < file), wanted[file].partition_point(|other| other < position))
        };
        let order = places.iter().map(locate).collect::<Vec<_>>();
        let build = |origin: &Origin| match *origin {
            Origin::Input(column) => Ok(batch.column(column).clone()),
            Origin::Fetched(column) => {
                interleave(&fetched.iter().map(|f| f[column].as_ref()).collect::<Vec<_>>(), &order)
            }
        };
        Ok(RecordBatch::try_new(self.schema(), self.origins.iter().map(build).collect::<Result<_, _>>()?)?)
    }
}

impl DisplayAs for FetchColumnsExec {
    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Fetcher { schema, columns, .. } = self.fetcher.as_ref();
        let names = columns.iter().map(|column| schema.field(*column).name().as_str()).collect::<Vec<_>>().join(", ");
        match format {
            DisplayFormatType::TreeRender => writeln!(f, "columns={names}"),
            DisplayFormatType::Default | DisplayFormatType::Verbose => write!(f, "{}: columns=[{names}]", self.name()),
        }
    }
}

impl ExecutionPlan for FetchColumnsExec {
    fn name(&self) -> &'static str {
        "FetchColumnsExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.input]
    }

    fn apply_expressions(&self, _: &mut dyn FnMut(&Expr) -> Result<TreeNodeRecursion>) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Plan>) -> Result<Plan> {
        let Ok([input]) = <[Plan; 1]>::try_from(children) else { return internal_err!("a fetch has one input") };
        Ok(Arc::new(FetchColumnsExec { input, ..self.as_ref().clone() }))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.fetcher.metrics.clone_inner())
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let input = self.input.execute(partition, context.clone())?;
        let (plan, metrics) = (Arc::new(self.clone()), BaselineMetrics::new(&self.fetcher.metrics, partition));
        let rows = input.try_filter(|batch| std::future::ready(batch.num_rows() > 0)).and_then(move |batch| {
            let (plan, context) = (plan.clone(), context.clone());
            async move { plan.complete(&batch, &context).await }
        });
        let rows = rows.inspect_ok(move |batch| metrics.record_output(batch.num_rows()));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows)))
    }
}

impl Fetcher {
    pub(super) fn new(
        config: &FileScanConfig,
        source: &HybridSource,
        files: Vec<PartitionedFile>,
        columns: Vec<usize>,
    ) -> Option<Fetcher> {
        Some(Fetcher {
            files,
            schema: source.table_schema().table_schema().clone(),
            columns,
            extracted: source.extracted().clone(),
            decoded: source.decoded().cloned(),
            readers: source.readers()?.clone(),
            adapters: config.expr_adapter_factory.clone()?,
            metrics: ExecutionPlanMetricsSet::new(),
        })
    }

    /// An array for each column, with the rows of a file at these ascending positions.
    async fn fetch(&self, file: usize, positions: &[u64], is_use: bool) -> Result<Vec<ArrayRef>> {
        let file = &self.files[file];
        match (file.extension::<HotExtension>(), file.extension::<PartExtension>()) {
            (Some(hot), _) => self.fetch_hot(&hot.0, positions),
            (None, Some(part)) => self.fetch_part(file, &part.0, positions, is_use).await,
            (None, None) => internal_err!("a file that is neither hot nor a part"),
        }
    }

    fn fetch_hot(&self, run: &HotRun, positions: &[u64]) -> Result<Vec<ArrayRef>> {
        let places = positions.iter().map(|position| HotRun::split_position(*position)).collect::<Vec<_>>();
        let stored = self.columns.iter().map(|c| self.extracted.find(*c).map_or(*c, |path| path.source));
        let values =
            |chunk: usize| stored.clone().map(|c| Values::Plain(run.chunks[chunk].column(c).clone())).collect();
        let extract = |(array, column): (ArrayRef, &usize)| match self.extracted.find(*column) {
            Some(path) => path.evaluate(&array),
            None => Ok(array),
        };
        gather_rows(&places, values)?.into_iter().zip(&self.columns).map(extract).collect()
    }

    async fn fetch_part(
        &self,
        file: &PartitionedFile,
        part: &Arc<Part>,
        positions: &[u64],
        is_use: bool,
    ) -> Result<Vec<ArrayRef>> {
        if let Some(decoded) = self.decoded.as_ref().filter(|_| is_use) {
            decoded.count_use(part, &self.columns);
        }
        let cached = self.columns.iter().map(|c| self.decoded.as_ref()?.peek_column(part, *c)).collect::<Vec<_>>();
        let places = positions.iter().map(|position| chunks::place(&part.meta.row_groups, *position));
        let places =
            places.collect::<Option<Vec<_>>>().ok_or_else(|| internal_datafusion_err!("a row beyond its part"))?;
        let values = |chunk: usize| cached.iter().flatten().map(|column| column.chunks[chunk].clone()).collect();
        let mut from_cache = gather_rows(&places, values)?.into_iter();
        let missing = self.columns.iter().zip(&cached).filter(|(_, cached)| cached.is_none()).map(|(c, _)| *c);
        let missing = missing.collect::<Vec<_>>();
        let mut from_file = self.read_parquet(file, part, &missing, positions).await?.into_iter();
        Ok(cached.iter().filter_map(|c| if c.is_some() { from_cache.next() } else { from_file.next() }).collect())
    }

    async fn read_parquet(
        &self,
        file: &PartitionedFile,
        part: &Part,
        columns: &[usize],
        positions: &[u64],
    ) -> Result<Vec<ArrayRef>> {
        if columns.is_empty() {
            return Ok(Vec::new());
        }
        let reader: Box<dyn AsyncFileReader> = self.readers.create_reader(0, file.clone(), None, &self.metrics)?;
        let options = ArrowReaderOptions::new().with_page_index_policy(PageIndexPolicy::Optional);
        let builder = ParquetRecordBatchStreamBuilder::new_with_options(reader, options).await?;
        let adapter = self.adapters.create(self.schema.clone(), builder.schema().clone())?;
        let adapt = |column: &usize| adapter.rewrite(Arc::new(Column::new(self.schema.field(*column).name(), *column)));
        let exprs = columns.iter().map(adapt).collect::<Result<Vec<_>>>()?;
        let roots = exprs.iter().flat_map(collect_columns).map(|column| column.index());
        let mask = ProjectionMask::roots(builder.parquet_schema(), roots);
        let ranges = positions.iter().map(|position| *position as usize..*position as usize + 1);
        let selection = RowSelection::from_consecutive_ranges(ranges, part.meta.rows as usize);
        let mut batches = builder.with_projection(mask).with_row_selection(selection).build()?;
        let (schema, mut pieces) = (batches.schema().clone(), Vec::new());
        while let Some(batch) = batches.try_next().await? {
            // Its strings reference whole pages.
            pieces.push(compacted(batch).map_err(to_datafusion)?);
        }
        let rows = concat_batches(&schema, &pieces)?;
        let evaluate =
            |expr| reassign_expr_columns(expr, &schema)?.evaluate(&rows)?.into_array_of_size(positions.len());
        exprs.into_iter().map(evaluate).collect()
    }
}

/// The rows at these ascending places, each a chunk and a row in it. `values` returns the columns of a chunk.
fn gather_rows(places: &[(usize, usize)], values: impl Fn(usize) -> Vec<Values>) -> Result<Vec<ArrayRef>> {
    let mut pieces = Vec::new();
    for places in places.chunk_by(|a, b| a.0 == b.0) {
        let columns = values(places[0].0);
        let Some(rows) = columns.first().map(Values::len) else { return Ok(Vec::new()) };
        let mut mask = BooleanBufferBuilder::new(rows);
        mask.append_n(rows, false);
        places.iter().for_each(|(_, row)| mask.set_bit(*row, true));
        pieces.push(Selection::new(rows, Some(mask.finish())).gather(&columns, &Vec::from_iter(0..columns.len()))?);
    }
    let join = |column: usize| {
        let array = concat(&pieces.iter().map(|piece| piece[column].as_ref()).collect::<Vec<_>>())?;
        Ok(array.as_string_view_opt().map_or_else(|| array.clone(), |strings| Arc::new(strings.gc())))
    };
    (0..pieces.first().map_or(0, Vec::len)).map(join).collect()
}
