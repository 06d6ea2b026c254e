//! The leaf of every plan: hot rows and cold parts of one table behind one `DataSourceExec`.
//!
//! [`HybridSource`] is a `FileSource` that wraps DataFusion's `ParquetSource` inside the stock `FileScanConfig`. A part
//! travels as an ordinary file; hot chunks travel as a file with an extension ([`HotExtension`]) that no object
//! store ever sees. So projection with expressions, static and dynamic filters, limits, byte-range splits, work stealing,
//! statistics and metrics are DataFusion's own code for both tiers, and a join sees one leaf.
//!
//! 1. [`plan`] prunes parts by the manifest's zone maps ([`PartZones`]) and by hash [`buckets`] before anything is opened.
//!    Where an index finds few rows of a part, its other rows count as deleted ([`index`]).
//! 2. What is left becomes files with statistics, split into partitions by the cost of decoding them.
//! 3. DataFusion pushes projection and filters into [`HybridSource`].
//! 4. Parquet is read through [`StoredColumns`], which knows stored names, younger columns and older types.
//! 5. Hot chunks are read by [`memory`], which skips chunks by zone maps computed once a chunk ([`ZoneCache`]).
//! 6. So are parts of which all columns that are needed are decoded already, or are worth decoding now ([`decoded`], [`demand`],
//!    [`skipping`]).
//! 7. The filter above a scan runs inside it ([`fused`], [`filter`]), and wide rows under a LIMIT are read last ([`late`]).
//! 8. Paths of `jsonb` documents can be columns of the scan ([`extracted`]), and of a part ([`shredded`]).

mod adapter;
mod bounds;
mod buckets;
mod choice;
mod coded;
mod decoded;
mod demand;
pub mod direct;
mod extracted;
mod filter;
mod fused;
mod index;
mod index_conditions;
mod late;
mod memory;
pub mod meter;
mod places;
mod ranked;
mod reader;
mod shredded;
mod skipping;
mod source;
mod statistics;
pub mod table;
mod text_index;
pub mod zones;

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::SchemaRef;
use datafusion::catalog::Session;
use datafusion::common::{DataFusionError, Result};
use datafusion::config::TableParquetOptions;
use datafusion::datasource::listing::PartitionedFile;
use datafusion::datasource::physical_plan::parquet::{ParquetAccessPlan, RowGroupAccess};
use datafusion::datasource::physical_plan::{
    FileGroup, FileGroupPartitioner, FileScanConfigBuilder, FileSource, ParquetFileReaderFactory, ParquetSource,
};
use datafusion::datasource::source::DataSourceExec;
use datafusion::datasource::table_schema::TableSchema;
use datafusion::execution::memory_pool::MemoryPool;
use datafusion::execution::object_store::ObjectStoreUrl;
use datafusion::execution::runtime_env::RuntimeEnv;
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::empty::EmptyExec;
use datafusion::physical_plan::metrics::MetricBuilder;
use object_store::ObjectStore;
use parquet::arrow::arrow_reader::RowSelection;
use sightline_storage::column_cache::ColumnCache;
use sightline_storage::keys::index::Indexes;
use sightline_storage::parts::{Part, PartTotals};
use sightline_storage::snapshot::TableSnapshot;
use sightline_storage::table::PartMeta;
use sightline_storage::table::{LiveMasks, PartStore};

use self::adapter::StoredColumns;
pub use self::coded::request_codes;
use self::decoded::DecodedParts;
pub use self::extracted::ExtractedColumn;
use self::extracted::ExtractedColumns;
pub use self::fused::FuseScans;
use self::index_conditions::IndexConditions;
pub use self::index_conditions::KeyExpression;
pub use self::late::LateColumns;
use self::memory::{HotExtension, HotRun};
use self::meter::ReadMeter;
use self::places::with_places;
pub use self::places::{Place, Places};
pub use self::ranked::OrderFilteredScans;
use self::reader::CountedReaders;
pub use self::reader::{PartReaders, describe_file};
use self::source::{Contents, HybridSource};
use self::statistics::{PartZones, RowWidth, Summaries};
use self::text_index::TextConditions;
use self::zones::{Pruner, ZoneCache};

/// Decode cost (see [`hot_cost`]) from which a scan is worth more than one partition.
const SPLIT_COST_MIN: usize = 1 << 20;
/// And from so many rows, however few bytes they have: a column of rising keys takes next to none.
const SPLIT_ROWS_MIN: u64 = 500_000;
/// Rows of hot chunks that travel as one file: small enough to be shared out, large enough to make opening free.
const RUN_ROWS: usize = 128 * 1024;
/// Reading a hot row costs about a quarter of decoding it from Parquet.
const HOT_SPEEDUP: u64 = 4;
/// Rows in memory are about so many times larger than in Parquet: used while a table has no parts to learn from.
const COMPRESSION: u64 = 3;

/// The store of parts under its name in plans: never a local path, so that a plan means the same on every node.
fn objects_url() -> ObjectStoreUrl {
    ObjectStoreUrl::parse("cold://parts").expect("a constant without a path")
}

/// Makes the parts in `objects` readable for plans that run in `env`.
pub fn register_objects(env: &RuntimeEnv, objects: Arc<dyn ObjectStore>) {
    env.register_object_store(objects_url().as_ref(), objects);
}

/// What a scan is asked for.
pub(crate) struct Request<'a> {
    pub(crate) snapshot: &'a TableSnapshot,
    /// `snapshot.def.arrow_schema()`; [`with_places`](crate::places::with_places) of it where rows are to be changed.
    pub(crate) schema: &'a SchemaRef,
    /// The last columns of `schema`, if it has no places.
    pub(crate) extracted: &'a ExtractedColumns,
    pub(crate) store: PartStore,
    pub(crate) zones: &'a Arc<ZoneCache>,
    /// Decoded columns of parts, if they are kept.
    pub(crate) columns: Option<&'a Arc<ColumnCache>>,
    pub(crate) indexes: Option<&'a Indexes>,
    pub(crate) index_conditions: IndexConditions<'a>,
    /// Counts what is read; none for a scan that nobody runs in a statement.
    pub(crate) memory: Option<&'a Arc<dyn MemoryPool>>,
    pub(crate) meter: Option<&'a Arc<dyn ReadMeter>>,
    /// Positions of columns in `schema`; none means all.
    pub(crate) projection: Option<&'a [usize]>,
    /// Over `schema`; used to leave out parts, never to leave out rows.
    pub(crate) predicate: Option<Arc<dyn PhysicalExpr>>,
    pub(crate) limit: Option<usize>,
}

impl Request<'_> {
    fn pruner(&self) -> Option<Pruner> {
        self.predicate.clone().map(|predicate| Pruner::new(predicate, self.schema.clone()))
    }

    /// Whether the places of the rows are asked for, too.
    fn has_places(&self) -> bool {
        self.schema.fields().len() > self.snapshot.def.columns.len() + self.extracted.list().len()
    }
}

/// Plans the scan.
pub(crate) fn plan(request: Request<'_>, state: &dyn Session) -> Result<Arc<dyn ExecutionPlan>> {
    let columns = StoredColumns::new(&request.snapshot.def)?;
    let wanted = wanted_columns(&request);
    let parts = kept_parts(&request, &columns, request.pruner().as_ref());
    let hot = request.snapshot.hot().map_err(|e| DataFusionError::External(Box::new(e)))?;
    let hot = match request.has_places() {
        true => Arc::new(places::of_hot(request.snapshot, &hot, request.schema)?),
        false => hot,
    };
    let pruned = request.snapshot.parts.len() - parts.len();
    let mut scan = Scan::new(&request, &columns, &wanted);
    let found = index::search_parts(&request, &parts)?;
    for (part, positions) in parts.iter().zip(&found) {
        match positions.as_deref() {
            None => scan.add_part(part),
            Some([]) => {}
            Some(positions) => scan.add_part(&Arc::new(part.with_only(positions))),
        }
    }
    scan.add_hot(&hot)?;
    if scan.files.is_empty() {
        let schema = match request.projection {
            Some(projection) => Arc::new(request.schema.project(projection)?),
            None => request.schema.clone(),
        };
        return Ok(Arc::new(EmptyExec::new(schema)));
    }
    let contents = Contents { parts: parts.len(), parts_all: request.snapshot.parts.len(), hot_chunks: hot.len() };
    let nan = has_nan(&request, &wanted, &parts);
    let source = source(&request, contents, nan, state);
    let count = |name: &'static str, n: u64| {
        MetricBuilder::new(source.metrics()).global_counter(name).add(usize::try_from(n).unwrap_or(usize::MAX));
    };
    count("parts_pruned", pruned as u64);
    count("cold_rows", parts.iter().map(|p| p.rows()).sum());
    count("deleted_rows", parts.iter().map(|p| p.deleted_rows()).sum());
    count("hot_rows", hot.iter().map(|c| c.num_rows() as u64).sum());
    if found.iter().any(Option::is_some) {
        count("index_rows", found.iter().flatten().map(|positions| positions.len() as u64).sum());
    }
    let rows =
        parts.iter().zip(&found).map(|(part, found)| found.as_ref().map_or(part.rows(), |rows| rows.len() as u64));
    let groups = grouped(scan.files, rows.sum(), state.config().target_partitions());
    let statistics = scan.summaries.into_statistics(&scan.width);
    let config = FileScanConfigBuilder::new(objects_url(), source)
        .with_file_groups(groups)
        .with_statistics(statistics)
        .with_expr_adapter(Some(Arc::new(columns.with_nan(nan).with_extracted(request.extracted.clone()))))
        .with_projection_indices(request.projection.map(<[usize]>::to_vec))?
        .with_limit(request.limit)
        .build();
    Ok(DataSourceExec::from_data_source(config))
}

/// How many rows the scan will look at, as far as zone maps and indexes tell: a guess of its size before it is planned.
pub(crate) fn rows_left(request: &Request<'_>) -> Result<u64> {
    let Some(pruner) = request.pruner() else { return Ok(request.snapshot.rows()) };
    let def = &request.snapshot.def;
    let parts = kept_parts(request, &StoredColumns::new(def)?, Some(&pruner));
    let rows = |(part, found): (&Arc<Part>, Option<Vec<u32>>)| match (found, request.columns) {
        (Some(positions), _) => positions.len() as u64,
        (None, Some(cache)) => decoded::rows_left(cache, def, part, request.schema, &pruner),
        (None, None) => part.rows(),
    };
    Ok(request.snapshot.hot_rows() + parts.iter().zip(index::search_parts(request, &parts)?).map(rows).sum::<u64>())
}

/// Whether a column that is read has a NaN in one of these parts.
fn has_nan(request: &Request<'_>, wanted: &[bool], parts: &[Arc<Part>]) -> bool {
    let columns = request.snapshot.def.columns.iter().zip(request.schema.fields()).zip(wanted);
    columns.filter(|((_, field), wanted)| **wanted && field.data_type().is_floating()).any(|((column, _), _)| {
        let has = |part: &Arc<Part>| {
            part.meta.columns.iter().any(|c| c.column == column.id && c.bounds.is_none() && c.nulls < part.meta.rows)
        };
        parts.iter().any(has)
    })
}

fn source(request: &Request<'_>, contents: Contents, nan: bool, state: &dyn Session) -> Arc<dyn FileSource> {
    let mut options = TableParquetOptions {
        global: state.config_options().execution.parquet.clone(),
        ..TableParquetOptions::default()
    };
    // Parquet's bounds leave NaN out, which is greater than all.
    options.global.pruning &= !nan;
    options.global.enable_page_index &= !nan;
    let cache = state.runtime_env().cache_manager.get_file_metadata_cache();
    let reader = PartReaders::new(request.store.clone(), cache);
    let reader: Arc<dyn ParquetFileReaderFactory> = match request.memory {
        Some(memory) => Arc::new(CountedReaders { inner: reader, memory: memory.clone() }),
        None => Arc::new(reader),
    };
    let schema = match request.has_places() {
        true => places::table_schema(request.schema),
        false => TableSchema::from(request.schema.clone()),
    };
    let parquet =
        ParquetSource::new(schema).with_table_parquet_options(options).with_parquet_file_reader_factory(reader);
    let def = &request.snapshot.def;
    let decoded = request.columns.map(|cache| DecodedParts::new(def.clone(), request.extracted.clone(), cache.clone()));
    let searches = request.predicate.as_ref().and_then(|predicate| TextConditions::extract(def, predicate));
    Arc::new(
        HybridSource::new(parquet, request.extracted.clone(), contents, decoded, request.meter.cloned())
            .with_searches(searches.map(Arc::new)),
    )
}

/// For each column whether the query may want its statistics: those of the others are not worth computing.
fn wanted_columns(request: &Request<'_>) -> Vec<bool> {
    let Some(projection) = request.projection else { return vec![true; request.schema.fields().len()] };
    let mut wanted = vec![false; request.schema.fields().len()];
    projection.iter().for_each(|i| wanted[*i] = true);
    wanted
}

/// Parts that may hold rows for which the predicate is true, or without one the first that fill the limit. Some have no rows left, and are
/// kept for the table's history only.
fn kept_parts(request: &Request<'_>, columns: &StoredColumns, pruner: Option<&Pruner>) -> Vec<Arc<Part>> {
    let prune = |metas: Vec<&PartMeta>| pruner?.prune(&PartZones::new(&request.snapshot.def, columns, metas));
    let mut blocks = Vec::from_iter(request.snapshot.parts.blocks());
    if blocks.len() > 1 && pruner.is_some() {
        let keep = prune(blocks.iter().map(|block| block.summarize()).collect());
        retain_marked(&mut blocks, keep);
    }
    let mut needed = request.limit.filter(|_| request.predicate.is_none()).map_or(u64::MAX, |limit| limit as u64);
    let is_needed = |part: &&Arc<Part>| {
        let is_short = needed > 0;
        needed = needed.saturating_sub(part.rows());
        is_short
    };
    let filled = blocks.iter().flat_map(|block| block.parts()).filter(|part| part.rows() > 0);
    let mut parts = filled.take_while(is_needed).cloned().collect::<Vec<_>>();
    buckets::retain_matching(request, &mut parts);
    if !parts.is_empty() && pruner.is_some() {
        let keep = prune(parts.iter().map(|part| &*part.meta).collect());
        retain_marked(&mut parts, keep);
    }
    parts
}

/// Without marks it retains all.
fn retain_marked<T>(items: &mut Vec<T>, marks: Option<Vec<bool>>) {
    let mut marks = marks.into_iter().flatten();
    items.retain(|_| marks.next().unwrap_or(true));
}

/// Files of a scan and what is known of their rows.
struct Scan<'a> {
    request: &'a Request<'a>,
    columns: &'a StoredColumns,
    wanted: &'a [bool],
    width: RowWidth,
    files: Vec<PartitionedFile>,
    summaries: Summaries,
}

impl<'a> Scan<'a> {
    fn new(request: &'a Request<'a>, columns: &'a StoredColumns, wanted: &'a [bool]) -> Scan<'a> {
        let summaries = Summaries::none(wanted.len());
        let width = RowWidth::new(request.schema);
        Scan { request, columns, wanted, width, files: Vec::new(), summaries }
    }

    fn add_part(&mut self, part: &Arc<Part>) {
        let summaries = Summaries::of_part(&self.request.snapshot.def, self.columns, part, self.wanted);
        let statistics = summaries.clone().into_statistics(&self.width);
        self.summaries.merge(&summaries);
        let mut file = describe_file(part).with_statistics(Arc::new(statistics));
        if let Some(deletion) = &part.deletion {
            file = file.with_extension(access_plan(&deletion.live(&part.meta.row_groups)));
        }
        if self.request.has_places() {
            file.partition_values = places::of_part(self.request.snapshot, part);
        }
        self.files.push(file);
    }

    fn add_hot(&mut self, hot: &[RecordBatch]) -> Result<()> {
        let texts = hot.iter().map(|c| c.num_rows()).sum::<usize>() <= zones::TEXT_ROWS_MAX;
        let mut run = self.run();
        for chunk in hot {
            run.chunks.push(chunk.clone());
            if run.rows() >= RUN_ROWS {
                self.add_run(std::mem::replace(&mut run, self.run()), texts)?;
            }
        }
        self.add_run(run, texts)
    }

    fn run(&self) -> HotRun {
        HotRun { chunks: Vec::new(), zones: self.request.zones.clone() }
    }

    fn add_run(&mut self, run: HotRun, texts: bool) -> Result<()> {
        if run.rows() == 0 {
            return Ok(());
        }
        let summaries = Summaries::of_run(&run, self.wanted, texts)?;
        let statistics = summaries.clone().into_statistics(&self.width);
        self.summaries.merge(&summaries);
        let cost = hot_cost(run.rows() as u64, self.request.snapshot.parts.totals(), &self.width);
        let table = &self.request.snapshot.def.id;
        let file = PartitionedFile::new(format!("hot/{table}/{}", self.files.len()), cost)
            .with_statistics(Arc::new(statistics))
            .with_extension(HotExtension(Arc::new(run)));
        let file = match self.request.has_places() {
            true => places::hot_file(file),
            false => file,
        };
        self.files.push(file);
        Ok(())
    }
}

/// What of a part is to be read: row groups where nothing is deleted as they are, of others the rows that are left. A
/// selection over the whole file would be cut anew for each row group at each open.
fn access_plan(live: &LiveMasks) -> ParquetAccessPlan {
    let access = |mask: &Option<BooleanBuffer>| match mask {
        None => RowGroupAccess::Scan,
        Some(live) if live.count_set_bits() == 0 => RowGroupAccess::Skip,
        Some(live) => RowGroupAccess::Selection(RowSelection::from_boolean_buffer(live.clone())),
    };
    ParquetAccessPlan::new(live.iter().map(access).collect())
}

/// What reading hot rows costs, in bytes of Parquet that could be decoded meanwhile. Files are dealt out to partitions by
/// size: with bytes in memory one partition would get all the Parquet. Never 0, as an empty file would be left out.
fn hot_cost(rows: u64, cold: PartTotals, width: &RowWidth) -> u64 {
    let bytes = match cold.stored_rows {
        0 => rows * width.bytes() / COMPRESSION,
        _ => (u128::from(rows) * u128::from(cold.bytes) / u128::from(cold.stored_rows)) as u64,
    };
    (bytes / HOT_SPEEDUP).max(1)
}

/// One partition for little work, so that small tables come in the order they were written; otherwise equal shares.
fn grouped(files: Vec<PartitionedFile>, rows: u64, partitions: usize) -> Vec<FileGroup> {
    let all = vec![FileGroup::new(files)];
    if partitions < 2 {
        return all;
    }
    let split = FileGroupPartitioner::new()
        .with_target_partitions(partitions)
        .with_repartition_file_min_size(if rows >= SPLIT_ROWS_MIN { 0 } else { SPLIT_COST_MIN })
        .repartition_file_groups(&all);
    split.unwrap_or(all)
}

#[cfg(test)]
mod tests;
