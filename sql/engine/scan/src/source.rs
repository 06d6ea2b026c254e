//! The `FileSource` of both tiers: decides for each file whether Parquet or memory answers, and leaves all else to
//! `ParquetSource`.

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Result, internal_datafusion_err, plan_err};
use datafusion::datasource::listing::PartitionedFile;
use datafusion::datasource::physical_plan::{
    FileGroupPartitioner, FileOpener, FileScanConfig, FileSource, ParquetFileReaderFactory, ParquetSource,
};
use datafusion::datasource::source::DataSourceExec;
use datafusion::datasource::table_schema::TableSchema;
use datafusion::physical_expr::expressions::{Column, DynamicFilterPhysicalExpr};
use datafusion::physical_expr::projection::ProjectionExprs;
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_expr::{EquivalenceProperties, LexOrdering, PhysicalExpr, PhysicalSortExpr};
use datafusion::physical_plan::filter_pushdown::FilterPushdownPropagation;
use datafusion::physical_plan::metrics::{ExecutionPlanMetricsSet, MetricBuilder};
use datafusion::physical_plan::{DisplayFormatType, ExecutionPlan, SortOrderPushdownResult};
use datafusion_datasource::morsel::{MorselPlan, MorselPlanner, Morselizer};
use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use object_store::ObjectStore;
use parking_lot::Mutex;

use crate::decoded::{DecodedPart, DecodedParts, Loading, Lookup, PartExtension};
use crate::demand::Demand;
use crate::extracted::ExtractedColumns;
use crate::filter::{needs_guard, split_conjuncts};
use crate::fused::{BatchFilter, MorselAdapter, OutputFilter, adapt_morsels};
use crate::memory::{First, HotExtension, MemoryScan, Rows};
use crate::meter::{LeaseRenewal, ParquetMeter, ReadMeter};
use crate::skipping::{SelectiveColumns, is_equality};
use crate::text_index::{TextConditions, skip_row_groups};
use crate::{Place, SPLIT_COST_MIN, choice, places};

/// A scan decodes a part into the cache only if at most one row in so many is deleted.
const DELETED_FRACTION: u64 = 4;
/// A scan of more columns does not decode them all for the rows of a join.
const NARROW_COLUMNS_MAX: usize = 16;

/// Reads hot chunks and parts with decoded columns from memory, other parts by Parquet.
#[derive(Clone, Debug)]
pub(crate) struct HybridSource {
    /// Holds projection, predicate and options for both.
    inner: ParquetSource,
    extracted: ExtractedColumns,
    contents: Contents,
    /// Finds parts whose columns are in memory; none without a cache of columns.
    decoded: Option<DecodedParts>,
    first: Option<First>,
    /// Set once the plan is final. Clones share it, so that no plan has to be rebuilt for it.
    demand: Arc<Mutex<Demand>>,
    output_filter: Option<Arc<OutputFilter>>,
    /// The output columns that may be dictionary codes.
    coded: Vec<usize>,
    batch_size: usize,
    meter: Option<Arc<dyn ReadMeter>>,
    searches: Option<Arc<TextConditions>>,
}

/// What EXPLAIN tells of a scan.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Contents {
    /// Parts left after pruning by the manifest.
    pub(crate) parts: usize,
    pub(crate) parts_all: usize,
    pub(crate) hot_chunks: usize,
}

impl HybridSource {
    pub(crate) fn new(
        inner: ParquetSource,
        extracted: ExtractedColumns,
        contents: Contents,
        decoded: Option<DecodedParts>,
        meter: Option<Arc<dyn ReadMeter>>,
    ) -> HybridSource {
        HybridSource {
            inner,
            extracted,
            contents,
            decoded,
            first: None,
            demand: Arc::default(),
            output_filter: None,
            coded: Vec::new(),
            batch_size: 0,
            meter,
            searches: None,
        }
    }

    /// This source with conditions for text search indexes.
    pub(crate) fn with_searches(self, searches: Option<Arc<TextConditions>>) -> HybridSource {
        HybridSource { searches, ..self }
    }

    /// The configuration and source of a plan that is the scan of a table, and not a wrapper around one.
    pub(crate) fn of_plan(plan: &Arc<dyn ExecutionPlan>) -> Option<(&FileScanConfig, &HybridSource)> {
        (plan.as_ref() as &dyn Any).downcast_ref::<DataSourceExec>()?.downcast_to_file_source()
    }

    pub(crate) fn demand(&self) -> Demand {
        *self.demand.lock()
    }

    pub(crate) fn set_demand(&self, demand: Demand) {
        *self.demand.lock() = demand;
    }

    pub(crate) fn extracted(&self) -> &ExtractedColumns {
        &self.extracted
    }

    pub(crate) fn decoded(&self) -> Option<&DecodedParts> {
        self.decoded.as_ref()
    }

    pub(crate) fn readers(&self) -> Option<&Arc<dyn ParquetFileReaderFactory>> {
        self.inner.parquet_file_reader_factory()
    }

    /// This source with a filter on its output.
    pub(crate) fn with_output_filter(&self, filter: OutputFilter) -> HybridSource {
        let decoded = self.decoded.as_ref().map(DecodedParts::undecided);
        HybridSource { output_filter: Some(Arc::new(filter)), decoded, ..self.clone() }
    }

    /// See [`request_codes`](crate::request_codes). None if there can be no codes.
    pub(crate) fn with_codes(&self, columns: &[usize]) -> Option<HybridSource> {
        let may_have_codes = self.decoded.is_some() && self.contents.parts > 0 && !columns.is_empty();
        may_have_codes.then(|| HybridSource { coded: columns.to_vec(), ..self.clone() })
    }

    /// Whether the table's columns are followed by the two of a [`Place`].
    pub(crate) fn has_places(&self) -> bool {
        !self.table_schema().virtual_columns().is_empty()
    }

    /// This source with places, and without its projection.
    pub(crate) fn with_places(&self) -> HybridSource {
        let schema = places::table_schema(&places::with_places(self.table_schema().table_schema()));
        let mut inner =
            ParquetSource::new(schema).with_table_parquet_options(self.inner.table_parquet_options().clone());
        if let Some(readers) = self.readers() {
            inner = inner.with_parquet_file_reader_factory(readers.clone());
        }
        if let Some(predicate) = self.filter() {
            inner = inner.with_predicate(predicate);
        }
        self.metrics().clone_inner().iter().for_each(|metric| inner.metrics().register(metric.clone()));
        let decoded = self.decoded.as_ref().map(DecodedParts::undecided);
        HybridSource::new(inner, self.extracted.clone(), self.contents, decoded, self.meter.clone())
            .with_searches(self.searches.clone())
    }

    /// Finds out whether the scan would decode all of a part's needed columns anyway, so that it may as well store them in the
    /// cache. None if the plan already tells that it would not.
    fn check_reads_whole(&self, file: &PartitionedFile) -> Option<BoxFuture<'static, bool>> {
        let PartExtension(part) = file.extension()?;
        if !self.demand().is_drained
            || part.rows() < self.batch_size as u64
            || part.deleted_rows() * DELETED_FRACTION > part.meta.rows
        {
            return None;
        }
        let Some(predicate) = self.filter() else { return Some(ready(true).boxed()) };
        if self.filters_early(&predicate) {
            return None;
        }
        let (def, schema) = (self.decoded.as_ref()?.def(), self.table_schema().table_schema());
        let columns = SelectiveColumns::find(predicate, def, schema, file.statistics.as_ref()?).ok()?;
        let mut reader = self.readers()?.create_reader(0, file.clone(), None, &ExecutionPlanMetricsSet::new()).ok()?;
        // Parquet's reader reports what is wrong with the part.
        Some(async move { matches!(columns.may_skip_most(reader.as_mut()).await, Ok(false)) }.boxed())
    }

    /// Whether filtering while decoding saves much. The rows that pass a join's filter usually lie in all pages, so a scan of few
    /// columns gains little from it.
    fn filters_early(&self, predicate: &Arc<dyn PhysicalExpr>) -> bool {
        let is_narrow = self.projection().is_some_and(|output| output.column_indices().len() <= NARROW_COLUMNS_MAX);
        let mut conjuncts = split_conjuncts(std::slice::from_ref(predicate));
        conjuncts.retain(|conjunct| !conjunct.is::<DynamicFilterPhysicalExpr>());
        self.inner.table_parquet_options().global.pushdown_filters
            && (!is_narrow
                || self.demand().is_ranked
                || choice::filters_while_decoding(&conjuncts, self.projection(), self.table_schema().table_schema()))
    }

    /// Whether paths are extracted from whole hot chunks and cached. After a lookup, extracting them from the rows that are
    /// left costs little.
    fn caches_hot_paths(&self) -> bool {
        let conjuncts = split_conjuncts(self.filter().as_slice());
        let is_stored = |column: &Column| self.extracted.find(column.index()).is_none();
        let is_lookup = |conjunct| is_equality(conjunct) && collect_columns(conjunct).iter().all(is_stored);
        self.decoded.as_ref().is_some_and(DecodedParts::keeps_hot) && !conjuncts.iter().any(is_lookup)
    }

    /// This source with another inner one, as one of its own methods made it, which may need other columns.
    fn with_inner(&self, inner: &Arc<dyn FileSource>) -> Result<HybridSource> {
        let decoded = self.decoded.as_ref().map(DecodedParts::undecided);
        Ok(HybridSource { inner: parquet(inner)?, decoded, ..self.clone() })
    }

    fn with_inner_shared(&self, inner: &Arc<dyn FileSource>) -> Result<Arc<dyn FileSource>> {
        Ok(Arc::new(self.with_inner(inner)?))
    }
}

fn parquet(source: &Arc<dyn FileSource>) -> Result<ParquetSource> {
    let source = source.downcast_ref::<ParquetSource>().cloned();
    source.ok_or_else(|| internal_datafusion_err!("a Parquet source became another kind of source"))
}

impl FileSource for HybridSource {
    fn create_file_opener(
        &self,
        object_store: Arc<dyn ObjectStore>,
        config: &FileScanConfig,
        partition: usize,
    ) -> Result<Arc<dyn FileOpener>> {
        self.inner.create_file_opener(object_store, config, partition)
    }

    fn create_morselizer(
        &self,
        object_store: Arc<dyn ObjectStore>,
        config: &FileScanConfig,
        partition: usize,
    ) -> Result<Box<dyn Morselizer>> {
        let asked = self.inner.table_schema().virtual_columns();
        if asked.iter().any(|field| field.name() != Place::POSITION) {
            return plan_err!("positions of rows in files cannot be asked for");
        }
        let parquet = self.inner.create_morselizer(object_store, config, partition)?;
        let filter = self.output_filter.as_deref();
        let meter = self.meter.clone();
        let build_scan = |computed: &ExtractedColumns| {
            MemoryScan::new(&self.inner, computed, filter, self.first.clone(), self.demand(), partition, meter.clone())
        };
        let memory = build_scan(&ExtractedColumns::default())?;
        let memory = memory.with_codes(&self.coded, MetricBuilder::new(self.metrics()), partition);
        let memory = Arc::new(memory.with_cache(self.decoded.clone()));
        let is_shared = self.extracted.list().is_empty() || self.caches_hot_paths();
        let hot = if is_shared { memory.clone() } else { Arc::new(build_scan(&self.extracted)?) };
        let batch_filter = self.output_filter.clone().map(|filter| BatchFilter::new(filter) as _);
        let renewal = meter.clone().filter(|meter| meter.is_leased()).map(|meter| Arc::new(LeaseRenewal(meter)) as _);
        let meter = meter.map(|meter| Arc::new(ParquetMeter::new(meter, &self.inner, memory.need(), partition)) as _);
        let readers = FileReaders { parquet, memory, hot, batch_filter, meter, renewal };
        Ok(Box::new(HybridMorselizer {
            source: self.clone(),
            is_limited: config.limit.is_some(),
            readers: Arc::new(readers),
            partition,
        }))
    }

    fn table_schema(&self) -> &TableSchema {
        self.inner.table_schema()
    }

    fn with_batch_size(&self, batch_size: usize) -> Arc<dyn FileSource> {
        // Each partition asks for it when it begins: they have to agree about the parts in memory.
        let inner = parquet(&self.inner.with_batch_size(batch_size));
        let inner = inner.expect("a Parquet source with another batch size is a Parquet source");
        Arc::new(HybridSource { inner, batch_size, ..self.clone() })
    }

    fn filter(&self) -> Option<Arc<dyn PhysicalExpr>> {
        self.inner.filter()
    }

    fn projection(&self) -> Option<&ProjectionExprs> {
        self.inner.projection()
    }

    fn metrics(&self) -> &ExecutionPlanMetricsSet {
        self.inner.metrics()
    }

    fn file_type(&self) -> &str {
        "hybrid"
    }

    fn fmt_extra(&self, t: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Contents { parts, parts_all, hot_chunks } = self.contents;
        match t {
            DisplayFormatType::Default | DisplayFormatType::Verbose => {
                write!(f, ", parts={parts}/{parts_all}, hot_chunks={hot_chunks}")?;
            }
            DisplayFormatType::TreeRender => {
                writeln!(f, "parts={parts}/{parts_all}")?;
                writeln!(f, "hot_chunks={hot_chunks}")?;
            }
        }
        self.inner.fmt_extra(t, f)
    }

    /// As usual, but already for files that decode in a few milliseconds: on two cores a scan in halves pays from there.
    fn repartitioned(
        &self,
        partitions: usize,
        size_min: usize,
        ordering: Option<LexOrdering>,
        config: &FileScanConfig,
    ) -> Result<Option<FileScanConfig>> {
        let groups = FileGroupPartitioner::new()
            .with_target_partitions(partitions)
            .with_repartition_file_min_size(size_min.min(SPLIT_COST_MIN))
            .with_preserve_order_within_groups(ordering.is_some())
            .repartition_file_groups(&config.file_groups);
        Ok(groups.map(|file_groups| {
            let mut split = config.clone();
            split.file_groups = file_groups;
            split
        }))
    }

    fn try_pushdown_filters(
        &self,
        filters: Vec<Arc<dyn PhysicalExpr>>,
        config: &ConfigOptions,
    ) -> Result<FilterPushdownPropagation<Arc<dyn FileSource>>> {
        // Once chosen for some filters it holds for all that come later.
        let schema = self.table_schema().table_schema();
        let all = || split_conjuncts(&filters.iter().cloned().chain(self.filter()).collect::<Vec<_>>());
        let now = choice::filters_while_decoding(&filters, self.projection(), schema)
            && !all().iter().any(|conjunct| needs_guard(conjunct, schema));
        let inner = if now { self.inner.clone().with_pushdown_filters(true) } else { self.inner.clone() };
        let pushed = inner.try_pushdown_filters(filters, config)?;
        let updated_node = pushed.updated_node.map(|n| self.with_inner_shared(&n)).transpose()?;
        Ok(FilterPushdownPropagation { filters: pushed.filters, updated_node })
    }

    fn try_pushdown_sort(
        &self,
        order: &[PhysicalSortExpr],
        properties: &EquivalenceProperties,
    ) -> Result<SortOrderPushdownResult<Arc<dyn FileSource>>> {
        let first = order.first().and_then(|first| {
            let column = first.expr.downcast_ref::<Column>()?.name().to_string();
            Some(First { column, descending: first.options.descending })
        });
        let sorted = |inner: Arc<dyn FileSource>| {
            Ok(Arc::new(HybridSource { first: first.clone(), ..self.with_inner(&inner)? }) as Arc<dyn FileSource>)
        };
        self.inner.try_pushdown_sort(order, properties)?.try_map(sorted)
    }

    fn reorder_files(&self, files: Vec<PartitionedFile>) -> Vec<PartitionedFile> {
        self.inner.reorder_files(files)
    }

    fn try_pushdown_projection(&self, projection: &ProjectionExprs) -> Result<Option<Arc<dyn FileSource>>> {
        self.inner.try_pushdown_projection(projection)?.map(|n| self.with_inner_shared(&n)).transpose()
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        self.inner.apply_expressions(f)
    }
}

#[derive(Clone, Debug)]
struct HybridMorselizer {
    source: HybridSource,
    is_limited: bool,
    readers: Arc<FileReaders>,
    partition: usize,
}

impl Morselizer for HybridMorselizer {
    fn plan_file(&self, file: PartitionedFile) -> Result<Box<dyn MorselPlanner>> {
        if let Some(hot) = file.extension::<HotExtension>() {
            return Ok(self.readers.plan_memory(Rows::Hot(hot.0.clone()), &file));
        }
        match &self.source.searches {
            Some(searches) => {
                Ok(Box::new(SearchPlanner { morselizer: self.clone(), searches: searches.clone(), file }))
            }
            None => self.plan_part(file),
        }
    }
}

impl HybridMorselizer {
    /// Plans a part without the row groups that a text search index rules out.
    async fn plan_search(&self, searches: &TextConditions, file: PartitionedFile) -> Result<Box<dyn MorselPlanner>> {
        let groups = file.extension::<PartExtension>().map_or(0, |part| part.0.meta.row_groups.len());
        let Some(readers) = self.source.readers().filter(|_| groups > 0) else { return self.plan_part(file) };
        let mut reader = readers.create_reader(self.partition, file.clone(), None, self.source.metrics())?;
        let skipped = searches.find_skippable(reader.as_mut()).await?;
        // With little to skip the column cache is faster. All shares of a part come to the same decision.
        if skipped.len() * 2 < groups {
            return self.plan_part(file);
        }
        if file.range.as_ref().is_none_or(|share| share.start == 0) {
            MetricBuilder::new(self.source.metrics()).global_counter("row_groups_pruned_gin").add(skipped.len());
        }
        self.readers.plan_part(None, skip_row_groups(file, groups, &skipped))
    }

    fn plan_part(&self, file: PartitionedFile) -> Result<Box<dyn MorselPlanner>> {
        let Some(decoded) = &self.source.decoded else { return self.readers.plan_part(None, file) };
        let check_load = || if self.is_limited { None } else { self.source.check_reads_whole(&file) };
        match decoded.find(&file, self.readers.memory.need(), &check_load) {
            Lookup::Ready(part) => self.readers.plan_part(part, file),
            Lookup::Loading(loading) => Ok(Box::new(LoadPlanner { loading, file, readers: self.readers.clone() })),
        }
    }
}

/// The two ways in which a partition reads a file.
#[derive(Debug)]
struct FileReaders {
    parquet: Box<dyn Morselizer>,
    memory: Arc<MemoryScan>,
    /// The same, unless it has to compute extracted columns.
    hot: Arc<MemoryScan>,
    batch_filter: Option<Arc<dyn MorselAdapter>>,
    /// Counts what comes from Parquet.
    meter: Option<Arc<dyn MorselAdapter>>,
    renewal: Option<Arc<dyn MorselAdapter>>,
}

impl FileReaders {
    fn plan_memory(&self, rows: Rows, file: &PartitionedFile) -> Box<dyn MorselPlanner> {
        let scan = if matches!(rows, Rows::Hot(_)) { &self.hot } else { &self.memory };
        let planner = adapt_morsels(self.renewal.as_ref(), scan.clone().planner(rows, file));
        if scan.applies_output_filter() { planner } else { self.add_filter(planner) }
    }

    fn plan_part(&self, decoded: Option<Arc<DecodedPart>>, file: PartitionedFile) -> Result<Box<dyn MorselPlanner>> {
        Ok(match decoded {
            Some(part) => self.plan_memory(Rows::Part(part), &file),
            None => {
                let planner = adapt_morsels(self.meter.as_ref(), self.parquet.plan_file(file)?);
                self.add_filter(adapt_morsels(self.renewal.as_ref(), planner))
            }
        })
    }

    fn add_filter(&self, planner: Box<dyn MorselPlanner>) -> Box<dyn MorselPlanner> {
        adapt_morsels(self.batch_filter.as_ref(), planner)
    }
}

/// Waits until a part's columns are in the cache, or turn out not to fit.
#[derive(Debug)]
struct LoadPlanner {
    loading: Loading,
    file: PartitionedFile,
    readers: Arc<FileReaders>,
}

impl MorselPlanner for LoadPlanner {
    fn plan(self: Box<Self>) -> Result<Option<MorselPlan>> {
        let LoadPlanner { loading, file, readers } = *self;
        Ok(Some(MorselPlan::new().with_pending_planner(async move { readers.plan_part(loading.await, file) })))
    }
}

/// Waits for a part's filters of lexemes.
#[derive(Debug)]
struct SearchPlanner {
    morselizer: HybridMorselizer,
    searches: Arc<TextConditions>,
    file: PartitionedFile,
}

impl MorselPlanner for SearchPlanner {
    fn plan(self: Box<Self>) -> Result<Option<MorselPlan>> {
        let SearchPlanner { morselizer, searches, file } = *self;
        Ok(Some(MorselPlan::new().with_pending_planner(async move { morselizer.plan_search(&searches, file).await })))
    }
}
