//! The chart in a plan. Its input is one row: the sketch of each layer, then the options that were no literals.

use sightline_context::memory::find_pool_tenant;
use sightline_macros::async_impl;
use std::cell::LazyCell;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};

use arrow::array::{Array, ArrayRef, AsArray, BinaryArray, RecordBatch, StringViewArray, new_null_array};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Schema};
use base64::prelude::{BASE64_STANDARD, Engine};
use datafusion::catalog::Session;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DFSchema, DFSchemaRef, Result, internal_datafusion_err};
use datafusion::execution::context::QueryPlanner;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryPool};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{
    Expr, Extension, LogicalPlan, LogicalPlanBuilder, UserDefinedLogicalNode, UserDefinedLogicalNodeCore,
};
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_expr::{EquivalenceProperties, PhysicalExpr};
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType};
use datafusion::physical_plan::metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet, RecordOutput};
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, Partitioning, PlanProperties, collect};
use datafusion::physical_planner::{DefaultPhysicalPlanner, ExtensionPlanner, PhysicalPlanner};
use sightline_chart::options::Owner;
use sightline_chart::spec::{Format, Spec};
use sightline_chart::{Chart, Sketch};
use sightline_context::catalog::object_view::chart_columns;
use sightline_context::catalog::rows::{Value, batch};
use sightline_context::chart_call::LINES;
use sightline_context::digest::digest;
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::WalkNested;
use sightline_types::sql_type::SqlType;

use crate::fair_queue::{Capacity, FairQueue};

/// Rows, shapes, scene and SVG of a value take so many times its bytes in a sketch.
const LAYOUT_FACTOR: usize = 16;

static DRAWINGS: AtomicU64 = AtomicU64::new(0);

/// How many charts this process has drawn. A cached result does not count.
pub fn count_drawings() -> u64 {
    DRAWINGS.load(Ordering::Relaxed)
}

/// The specification of the outermost chart in a plan.
pub fn find_spec(plan: &LogicalPlan) -> Option<Arc<Spec>> {
    let mut found = None;
    let walked = plan.apply_nested(|node| {
        if let LogicalPlan::Extension(Extension { node }) = node {
            found = node.as_any().downcast_ref::<Node>().map(|chart| Arc::clone(&chart.drawing.spec));
        }
        Ok(if found.is_some() { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    });
    walked.ok().and(found)
}

/// Draws on a thread that may block, with so many bytes of a pool. At most one drawing runs for each core, and tenants take
/// turns. A drawing keeps its slot until it ends, even if the caller has given up.
///
/// # Errors
/// 53200, and those of the work.
pub async fn drawing<T: Send + 'static>(
    pool: &Arc<dyn MemoryPool>,
    bytes: usize,
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    static SLOTS: LazyLock<Arc<FairQueue>> = LazyLock::new(|| {
        let cores = std::thread::available_parallelism().map_or(2, NonZeroUsize::get);
        FairQueue::new(Capacity { total: cores, per_tenant: cores, guaranteed: 0 })
    });
    let place = SLOTS.acquire(find_pool_tenant(pool.as_ref())).await;
    let memory = MemoryConsumer::new("chart").register(pool);
    memory.try_grow(bytes)?;
    let done = tokio::task::spawn_blocking(move || {
        let _held = (place, memory);
        work()
    });
    done.await.map_err(|e| internal_datafusion_err!("drawing a chart ended early: {e}"))?
}

/// The chart over its input. The projection is where the optimizer notes which columns are needed.
pub(super) fn over(
    input: LogicalPlan,
    spec: Arc<Spec>,
    late: Vec<(Owner, String)>,
    lines: bool,
) -> Result<LogicalPlan> {
    let fields = Vec::from_iter(chart_columns(lines).iter().map(|(name, ty)| ty.field(name, true)));
    let schema = Arc::new(DFSchema::try_from(Schema::new(fields))?);
    let (all, node) = (schema.columns(), Node { input, drawing: Arc::new(Drawing { spec, late, lines, schema }) });
    LogicalPlanBuilder::from(LogicalPlan::Extension(Extension { node: Arc::new(node) }))
        .project(all.into_iter().map(Expr::Column))?
        .build()
}

#[derive(Debug, PartialEq)]
struct Drawing {
    spec: Arc<Spec>,
    late: Vec<(Owner, String)>,
    lines: bool,
    schema: DFSchemaRef,
}

impl Drawing {
    /// With the options that the input has.
    fn spec(&self, input: &RecordBatch) -> Result<Spec> {
        let mut spec = Spec::clone(&self.spec);
        for ((owner, name), value) in self.late.iter().zip(&input.columns()[self.spec.layers.len()..]) {
            cast(value, &DataType::Utf8View)?
                .as_string_view()
                .iter()
                .flatten()
                .try_for_each(|text| spec.set(*owner, name, text))?;
        }
        spec.format = if self.lines { Format::Text } else { spec.format };
        Ok(spec.check_size().map(|()| spec)?)
    }

    /// Columns that are not wanted are NULL.
    fn rows(&self, spec: &Spec, input: &RecordBatch, wanted: u32) -> Result<RecordBatch> {
        let mut sketches = Vec::from_iter((0..spec.layers.len()).map(|n| Sketch::new(&self.spec, n)));
        sketches
            .iter_mut()
            .zip(input.columns())
            .try_for_each(|(sketch, bytes)| sketch.merge(bytes.as_binary::<i32>().value(0)))?;
        let chart = Chart::new(spec.clone(), sketches)?;
        DRAWINGS.fetch_add(1, Ordering::Relaxed);
        let image = LazyCell::new(|| chart.image());
        let image = || image.as_ref().map_err(Clone::clone);
        let column = |(n, (name, ty)): (usize, (&str, SqlType))| -> Result<ArrayRef> {
            let value: Value = match name {
                LINES => return Ok(Arc::new(StringViewArray::from_iter_values(chart.text().lines()))),
                _ if wanted & 1 << n == 0 => return Ok(new_null_array(&ty.arrow(), 1)),
                "image" => return Ok(cast(&BinaryArray::from_iter_values([image()?]), &ty.arrow())?),
                "format" => spec.format.name().into(),
                "mime" => spec.format.mime().into(),
                "width" => (spec.width as u32).into(),
                "height" => (spec.height as u32).into(),
                "rows" => chart.counts().0.cast_signed().into(),
                "points" => chart.counts().1.cast_signed().into(),
                "svg" => chart.svg().to_string().into(),
                "text" => chart.text().into(),
                "data_uri" => format!("data:{};base64,{}", spec.format.mime(), BASE64_STANDARD.encode(image()?)).into(),
                "alt_text" => chart.alt_text().to_string().into(),
                "warnings" => chart.warnings().into(),
                "spec" => chart.spec().json().to_string().into(),
                _ => digest(image()?).into(),
            };
            Ok(batch([(name, &ty)].into_iter(), vec![vec![value]]).map_err(to_datafusion)?.column(0).clone())
        };
        Ok(RecordBatch::try_new(
            self.schema.inner().clone(),
            chart_columns(self.lines).into_iter().enumerate().map(column).collect::<Result<_>>()?,
        )?)
    }
}

#[derive(Debug, PartialEq)]
struct Node {
    input: LogicalPlan,
    drawing: Arc<Drawing>,
}

impl Eq for Node {}

impl Hash for Node {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.input.hash(state);
    }
}

impl PartialOrd for Node {
    fn partial_cmp(&self, other: &Node) -> Option<std::cmp::Ordering> {
        (self == other).then_some(std::cmp::Ordering::Equal)
    }
}

impl UserDefinedLogicalNodeCore for Node {
    fn name(&self) -> &'static str {
        "Chart"
    }

    fn inputs(&self) -> Vec<&LogicalPlan> {
        vec![&self.input]
    }

    fn schema(&self) -> &DFSchemaRef {
        &self.drawing.schema
    }

    fn expressions(&self) -> Vec<Expr> {
        Vec::new()
    }

    fn fmt_for_explain(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Chart: {}", self.drawing.spec)
    }

    fn with_exprs_and_inputs(&self, _: Vec<Expr>, mut inputs: Vec<LogicalPlan>) -> Result<Node> {
        Ok(Node { input: inputs.swap_remove(0), drawing: self.drawing.clone() })
    }

    /// Without an answer no column would be pruned below it.
    fn necessary_children_exprs(&self, _: &[usize]) -> Option<Vec<Vec<usize>>> {
        Some(vec![(0..self.input.schema().fields().len()).collect()])
    }
}

/// DataFusion's physical planner, which knows charts too.
#[derive(Debug)]
pub(crate) struct Planner;

#[async_impl]
impl QueryPlanner for Planner {
    async fn create_physical_plan(&self, plan: &LogicalPlan, session: &dyn Session) -> Result<Arc<dyn ExecutionPlan>> {
        let planners = crate::refine::list_node_planners().chain([Arc::new(Planner) as _]);
        DefaultPhysicalPlanner::with_extension_planners(planners.collect())
            .create_physical_plan(
                &crate::refine::prepare_for_execution(plan.clone(), session.execution_props())?,
                session,
            )
            .await
    }
}

#[async_impl]
impl ExtensionPlanner for Planner {
    async fn plan_extension(
        &self,
        _: &dyn PhysicalPlanner,
        node: &dyn UserDefinedLogicalNode,
        _: &[&LogicalPlan],
        inputs: &[Arc<dyn ExecutionPlan>],
        _: &dyn Session,
        _: &PhysicalPlanningContext,
    ) -> Result<Option<Arc<dyn ExecutionPlan>>> {
        Ok(node.as_any().downcast_ref::<Node>().map(|Node { drawing, input: _ }| {
            let known = EquivalenceProperties::new(drawing.schema.inner().clone());
            let properties = Arc::new(PlanProperties::new(
                known,
                Partitioning::UnknownPartitioning(1),
                EmissionType::Final,
                Boundedness::Bounded,
            ));
            let metrics = ExecutionPlanMetricsSet::new();
            Arc::new(ChartExec {
                input: inputs[0].clone(),
                drawing: drawing.clone(),
                wanted: u32::MAX,
                properties,
                metrics,
            }) as _
        }))
    }
}

#[derive(Clone, Debug)]
struct ChartExec {
    input: Arc<dyn ExecutionPlan>,
    drawing: Arc<Drawing>,
    /// A bit for each column that is read.
    wanted: u32,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

impl DisplayAs for ChartExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let wanted =
            chart_columns(self.drawing.lines).into_iter().enumerate().filter(|(n, _)| self.wanted & 1 << n != 0);
        write!(
            f,
            "ChartExec: {}, columns=[{}]",
            self.drawing.spec,
            Vec::from_iter(wanted.map(|(_, (name, _))| name)).join(", ")
        )
    }
}

impl ExecutionPlan for ChartExec {
    fn name(&self) -> &'static str {
        "ChartExec"
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.input]
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Arc<dyn ExecutionPlan>>) -> Result<Arc<dyn ExecutionPlan>> {
        Ok(Arc::new(ChartExec { input: children.swap_remove(0), ..ChartExec::clone(&self) }))
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn benefits_from_input_partitioning(&self) -> Vec<bool> {
        vec![false]
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    /// The projection stays, and tells what need not be made: `SELECT alt_text` draws no pixel.
    fn try_swapping_with_projection(&self, projection: &ProjectionExec) -> Result<Option<Arc<dyn ExecutionPlan>>> {
        let read = projection.expr().iter().flat_map(|each| collect_columns(&each.expr));
        let wanted = read.fold(0, |wanted, column| wanted | 1 << column.index());
        let narrowed =
            || ProjectionExec::try_new(projection.expr().to_vec(), Arc::new(ChartExec { wanted, ..self.clone() }));
        (wanted != self.wanted).then(|| Ok(Arc::new(narrowed()?) as _)).transpose()
    }

    fn execute(&self, partition: usize, task: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let (chart, metrics) = (self.clone(), BaselineMetrics::new(&self.metrics, partition));
        let rows = async move {
            let input = collect(chart.input, task.clone()).await?.into_iter().find(|batch| batch.num_rows() > 0);
            let input = input.ok_or_else(|| internal_datafusion_err!("an aggregate has no row"))?;
            let spec = chart.drawing.spec(&input)?;
            let bytes = spec.pixel_bytes()
                + LAYOUT_FACTOR * input.columns().iter().map(Array::get_buffer_memory_size).sum::<usize>();
            let work = move || {
                let _timed = metrics.elapsed_compute().timer();
                chart.drawing.rows(&spec, &input, chart.wanted).record_output(&metrics)
            };
            drawing(task.memory_pool(), bytes, work).await
        };
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), futures::stream::once(rows))))
    }
}
