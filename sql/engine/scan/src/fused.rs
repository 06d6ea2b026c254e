//! Runs a filter inside the scan below it, where columns are still encoded and deleted rows are only a mask.
//!
//! The plan keeps its shape: [`FusedFilter`] has the name, child and properties of the `FilterExec`, and changes how it runs.

use std::any::Any;
use std::fmt;
use std::sync::{Arc, OnceLock};

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::datatypes::SchemaRef;
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::common::{Result, Statistics, internal_err};
use datafusion::datasource::physical_plan::FileScanConfig;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::execution_plan::replace_children_if_necessary;
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet, SplitMetrics};
use datafusion::physical_plan::stream::{BatchSplitStream, RecordBatchStreamAdapter};
use datafusion::physical_plan::{
    ChildStats, DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties, StatisticsArgs,
};
use datafusion_datasource::morsel::{Morsel, MorselPlan, MorselPlanner};
use datafusion_datasource::source::{DataSource, OpenArgs};
use futures::stream::{BoxStream, iter, try_unfold};
use futures::{StreamExt, TryStreamExt};
use parking_lot::Mutex;
use sightline_functions::error::to_datafusion;
use sightline_storage::column_cache::CHUNK_ROWS;
use sightline_storage::table::memory::Coalescer;

use crate::coded::configure_codes;
use crate::demand::record_demands;
use crate::filter::selection::Block;
use crate::filter::{Expr, RowFilter};
use crate::source::HybridSource;

type Plan = Arc<dyn ExecutionPlan>;

/// Fuses filters with table scans, and tells the scans how their rows are used. It must be the last physical rule.
#[derive(Debug)]
pub struct FuseScans;

impl PhysicalOptimizerRule for FuseScans {
    fn optimize(&self, plan: Plan, _: &ConfigOptions) -> Result<Plan> {
        record_demands(&plan);
        let fused = plan.transform_up(|node| Ok(fuse(&node).map_or(Transformed::no(node), Transformed::yes)))?;
        Ok(fused.data)
    }

    fn name(&self) -> &'static str {
        "fuse_scans"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

/// The filter that a scan applies to its own output.
#[derive(Debug)]
pub(crate) struct OutputFilter {
    /// Over `input`.
    pub(crate) predicate: Expr,
    /// The columns of `input` that are emitted.
    pub(crate) columns: Vec<usize>,
    input: SchemaRef,
    output: SchemaRef,
}

#[derive(Debug)]
pub(crate) struct FusedFilter {
    filter: Plan,
    /// The scan with the filter inside.
    scan: FileScanConfig,
    is_ranked: bool,
    /// The queue of files that the partitions share.
    siblings: OnceLock<Option<Arc<dyn Any + Send + Sync>>>,
    metrics: ExecutionPlanMetricsSet,
}

fn fuse(node: &Plan) -> Option<Plan> {
    // Not through `downcast_delegate`: a wrapper around the filter has a job of its own.
    let filter = (node.as_ref() as &dyn Any).downcast_ref::<FilterExec>()?;
    let (config, source) = HybridSource::of_plan(filter.input()).filter(|(config, _)| config.limit.is_none())?;
    let input = filter.input().schema();
    let columns = filter.projection().as_ref().map_or_else(|| (0..input.fields().len()).collect(), |p| p.to_vec());
    let output = OutputFilter { predicate: filter.predicate().clone(), columns, input, output: filter.schema() };
    let mut scan = config.clone();
    scan.file_source = Arc::new(source.with_output_filter(output));
    let (is_ranked, metrics) = (source.demand().is_ranked, ExecutionPlanMetricsSet::new());
    Some(Arc::new(FusedFilter { filter: node.clone(), scan, is_ranked, siblings: OnceLock::new(), metrics }))
}

impl FusedFilter {
    /// See [`request_codes`](crate::request_codes).
    pub(crate) fn with_codes(&self, columns: &[usize]) -> Option<FusedFilter> {
        Some(FusedFilter {
            scan: configure_codes(&self.scan, columns)?,
            filter: self.filter.clone(),
            is_ranked: self.is_ranked,
            siblings: OnceLock::new(),
            metrics: self.metrics.clone(),
        })
    }
}

impl DisplayAs for FusedFilter {
    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.filter.fmt_as(format, f)
    }
}

impl ExecutionPlan for FusedFilter {
    fn name(&self) -> &str {
        self.filter.name()
    }

    fn downcast_delegate(&self) -> Option<&dyn ExecutionPlan> {
        Some(self.filter.as_ref())
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.filter.properties()
    }

    fn children(&self) -> Vec<&Plan> {
        self.filter.children()
    }

    fn apply_expressions(&self, f: &mut dyn FnMut(&Expr) -> Result<TreeNodeRecursion>) -> Result<TreeNodeRecursion> {
        self.filter.apply_expressions(f)
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Plan>) -> Result<Plan> {
        let filter = replace_children_if_necessary(self.filter.clone(), children)?;
        Ok(fuse(&filter).unwrap_or(filter))
    }

    fn reset_state(self: Arc<Self>) -> Result<Plan> {
        fuse(&self.filter).map_or_else(|| internal_err!("a filter can no longer be fused with its scan"), Ok)
    }

    fn fetch(&self) -> Option<usize> {
        self.filter.fetch()
    }

    fn child_stats_requests(&self, partition: Option<usize>) -> Vec<ChildStats> {
        self.filter.child_stats_requests(partition)
    }

    fn statistics_from_inputs(&self, inputs: &[Arc<Statistics>], args: &StatisticsArgs) -> Result<Arc<Statistics>> {
        self.filter.statistics_from_inputs(inputs, args)
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let config = context.session_config();
        let batch_size = config.batch_size();
        let siblings = self.siblings.get_or_init(|| self.scan.create_sibling_state(config.options())).clone();
        let rows = self.scan.open_with_args(OpenArgs::new(partition, context).with_shared_state(siblings))?;
        let rows = BatchSplitStream::new(rows, batch_size, SplitMetrics::new(&self.scan.metrics(), partition));
        let rows = rows.try_filter(|batch| std::future::ready(batch.num_rows() > 0)).boxed();
        let rows = match self.fetch() {
            Some(fetch) => take_rows(rows, fetch),
            None if self.is_ranked || batch_size < CHUNK_ROWS => rows,
            None => merge_small_batches(rows),
        };
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        let rows = rows.inspect_ok(move |batch| metrics.record_output(batch.num_rows()));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows)))
    }
}

pub(crate) type Batches = BoxStream<'static, Result<RecordBatch>>;

fn take_rows(rows: Batches, count: usize) -> Batches {
    let next = |(mut rows, left): (Batches, usize)| async move {
        let batch = if left == 0 { None } else { rows.try_next().await? };
        Ok(batch.map(|batch| {
            let taken = batch.num_rows().min(left);
            (batch.slice(0, taken), (rows, left - taken))
        }))
    };
    try_unfold((rows, count), next).boxed()
}

fn merge_small_batches(rows: Batches) -> Batches {
    let next = |state: Option<(Batches, Coalescer)>| async move {
        let Some((mut rows, mut coalescer)) = state else { return Result::<_>::Ok(None) };
        let (complete, state) = match rows.try_next().await? {
            Some(batch) => (coalescer.push(batch).map_err(to_datafusion)?, Some((rows, coalescer))),
            None => (Vec::from_iter(coalescer.flush().map_err(to_datafusion)?), None),
        };
        Ok(Some((iter(complete.into_iter().map(Ok)), state)))
    };
    try_unfold(Some((rows, Coalescer::default())), next).try_flatten().boxed()
}

/// Applies an [`OutputFilter`] to finished batches, such as those from Parquet. One for each partition.
#[derive(Debug)]
pub(crate) struct BatchFilter {
    definition: Arc<OutputFilter>,
    filter: Mutex<RowFilter>,
}

impl BatchFilter {
    pub(crate) fn new(definition: Arc<OutputFilter>) -> Arc<BatchFilter> {
        let filter = RowFilter::new(std::slice::from_ref(&definition.predicate), Vec::new(), definition.input.clone());
        Arc::new(BatchFilter { definition, filter: Mutex::new(filter) })
    }

    fn apply(&self, batch: &RecordBatch) -> Result<RecordBatch> {
        let block = Block::from_batch(batch);
        let selection = self.filter.lock().select(&block)?;
        let columns = selection.output(&block, &self.definition.columns, false)?;
        let options = RecordBatchOptions::new().with_row_count(Some(selection.count()));
        Ok(RecordBatch::try_new_with_options(self.definition.output.clone(), columns, &options)?)
    }
}

impl MorselAdapter for BatchFilter {
    fn adapt(self: Arc<Self>, rows: Batches) -> Batches {
        rows.map(move |batch| self.apply(&batch?)).boxed()
    }
}

/// Wraps the stream of each morsel of a file.
pub(crate) trait MorselAdapter: fmt::Debug + Send + Sync {
    fn adapt(self: Arc<Self>, rows: Batches) -> Batches;
}

/// A planner whose morsels pass through the adapter, if there is one.
pub(crate) fn adapt_morsels(
    adapter: Option<&Arc<dyn MorselAdapter>>,
    inner: Box<dyn MorselPlanner>,
) -> Box<dyn MorselPlanner> {
    match adapter {
        Some(adapter) => Box::new(Adapted { inner, adapter: adapter.clone() }),
        None => inner,
    }
}

#[derive(Debug)]
struct Adapted<T> {
    inner: T,
    adapter: Arc<dyn MorselAdapter>,
}

impl MorselPlanner for Adapted<Box<dyn MorselPlanner>> {
    fn plan(self: Box<Self>) -> Result<Option<MorselPlan>> {
        let Adapted { inner, adapter } = *self;
        let Some(mut plan) = inner.plan()? else { return Ok(None) };
        let morsels =
            plan.take_morsels().into_iter().map(|inner| Box::new(Adapted { inner, adapter: adapter.clone() }) as _);
        let planners = plan.take_ready_planners().into_iter().map(|planner| adapt_morsels(Some(&adapter), planner));
        let mut adapted = MorselPlan::new().with_morsels(morsels.collect()).with_planners(planners.collect());
        if let Some(pending) = plan.take_pending_planner() {
            adapted.set_pending_planner(async move { Ok(adapt_morsels(Some(&adapter), pending.await?)) });
        }
        Ok(Some(adapted))
    }
}

impl Morsel for Adapted<Box<dyn Morsel>> {
    fn into_stream(self: Box<Self>) -> Batches {
        let Adapted { inner, adapter } = *self;
        adapter.adapt(inner.into_stream())
    }
}
