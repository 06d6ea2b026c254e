//! A join by keys, by ranges or by both, whose threads share one build side.
//!
//! # Phases
//!
//! 1. `build`: one future reads the whole build side, and all partitions wait for it.
//! 2. `index` numbers the distinct keys and lists the rows of each. `membership` then gives the scans of the probe side
//!    a filter that uses the same structures. The probe side is started only after that.
//! 3. `probe`: each thread joins its partition of the probe side, a batch of candidate pairs at a time.
//! 4. A left, full, left semi or left anti join emits build rows according to whether they have matched. Each thread
//!    records its own matches, and the last one to finish combines them and emits those rows.
//!
//! # Layout
//!
//! Each build column that is needed is concatenated into one array, so a row is a 32-bit number. A single integer key
//! in a small range is looked up in a bitmap, and other keys in a hash index. The rows of a key are adjacent in one
//! list, so there are no chains to follow.
//!
//! # Ranges
//!
//! If the filter has inequalities between the sides (`bounds`), `ranges` finds those rows of a key that can pass them. A
//! nested loop join with two such inequalities runs here too, with one key for all rows.
//!
//! # Memory
//!
//! One reservation, owned by the build side, covers its rows, the index and each thread's match flags. It is complete
//! before any thread probes. If the pool refuses, `spill` takes over, or a nested loop for a join without keys.
//!
//! # Limits
//!
//! DataFusion's operator stays for partitioned joins, mark joins, null-aware anti joins, joins with a limit, and keys
//! that cannot be packed. This node has the name and properties of that operator, and only runs differently.

mod bounds;
mod build;
mod index;
mod membership;
mod overlap;
mod probe;
mod ranges;
pub(crate) mod spill;

use std::any::Any;
use std::fmt;
use std::sync::{Arc, OnceLock};

use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DataFusionError, JoinSide, JoinType, NullEquality, Result, internal_err};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::expressions::lit;
use datafusion::physical_plan::execution_plan::replace_children_if_necessary;
use datafusion::physical_plan::joins::utils::{ColumnIndex, JoinFilter, build_join_schema};
use datafusion::physical_plan::joins::{HashJoinExec, NestedLoopJoinExec, PartitionMode};
use datafusion::physical_plan::metrics::{
    BaselineMetrics, ExecutionPlanMetricsSet, MetricBuilder, MetricsSet, RecordOutput,
};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties};
use futures::future::{BoxFuture, Shared};
use futures::stream::{once, try_unfold};
use futures::{FutureExt, StreamExt, TryFutureExt, TryStreamExt};
use sightline_passes::optimize::cooperative::Replacement;

use self::bounds::{Bound, find_bounds};
use self::build::{BuildSide, build};
use self::probe::Prober;
use crate::keys::rows::Layout;
use crate::{Expression, Plan, count_partitions};

type Building = Shared<BoxFuture<'static, Result<Arc<BuildSide>, Arc<DataFusionError>>>>;

/// What a join computes. DataFusion calls the build side left and the probe side right.
struct Join {
    build: Plan,
    probe: Plan,
    kind: JoinType,
    on: Vec<(Expression, Expression)>,
    /// Otherwise `on` is one constant.
    has_keys: bool,
    layout: Arc<Layout>,
    bounds: Vec<Bound>,
    nulls_match: bool,
    filter: Option<JoinFilter>,
    dynamic_filter: Option<Expression>,
    schema: SchemaRef,
    output: Vec<ColumnIndex>,
    /// The columns of the build side that the output or the filter reads.
    build_columns: Vec<usize>,
}

impl Join {
    fn new(node: &JoinExec) -> Result<Join> {
        let (inner, hashed) = (&node.inner, node.inner.downcast_ref::<HashJoinExec>());
        let (kind, filter, projection) = match (hashed, inner.downcast_ref::<NestedLoopJoinExec>()) {
            (Some(join), _) => (*join.join_type(), join.filter(), &join.projection),
            (_, Some(join)) => (*join.join_type(), join.filter(), join.projection()),
            _ => return internal_err!("{} is not a join", inner.name()),
        };
        let [build, probe] = [0, 1].map(|side| inner.children()[side].clone());
        let output = list_output(&build.schema(), &probe.schema(), kind, projection.as_deref());
        let read = output.iter().chain(filter.into_iter().flat_map(JoinFilter::column_indices));
        let mut build_columns: Vec<usize> = read.filter(|c| c.side == JoinSide::Left).map(|c| c.index).collect();
        build_columns.sort_unstable();
        build_columns.dedup();
        Ok(Join {
            build,
            probe,
            kind,
            on: hashed.map_or_else(|| vec![(lit(0_i8), lit(0_i8))], |join| join.on().to_vec()),
            has_keys: hashed.is_some(),
            layout: node.layout.clone(),
            bounds: node.bounds.clone(),
            nulls_match: hashed.is_some_and(|join| join.null_equality() == NullEquality::NullEqualsNull),
            filter: filter.cloned(),
            dynamic_filter: inner.dynamic_expressions_produced().pop(),
            schema: inner.schema(),
            output,
            build_columns,
        })
    }

    fn emits_unmatched_probe_rows(&self) -> bool {
        matches!(self.kind, JoinType::Right | JoinType::Full | JoinType::RightAnti)
    }

    fn emits_build_rows_last(&self) -> bool {
        emits_build_rows_last(self.kind)
    }
}

pub(crate) struct JoinExec {
    inner: Plan,
    layout: Arc<Layout>,
    /// Read from the filter before later rules wrap it.
    bounds: Vec<Bound>,
    metrics: ExecutionPlanMetricsSet,
    started: OnceLock<(Arc<Join>, Building)>,
}

impl JoinExec {
    /// Returns any other node, and a join that is not supported, as it is.
    pub(crate) fn wrap(node: Plan) -> Result<Plan> {
        let Some(join) = node.downcast_ref::<HashJoinExec>() else { return JoinExec::wrap_loop(node) };
        let is_shared = *join.partition_mode() == PartitionMode::CollectLeft || count_partitions(join.right()) == 1;
        let is_mark = is_mark(*join.join_type());
        if !is_shared || count_partitions(join.left()) != 1 || is_mark || join.null_aware || join.fetch().is_some() {
            return Ok(node);
        }
        let (left, right, mut keys) = (join.left().schema(), join.right().schema(), Vec::new());
        for (build, probe) in join.on() {
            let data_type = build.data_type(&left)?;
            if data_type != probe.data_type(&right)? {
                return Ok(node);
            }
            // Keys need a NULL flag only if NULLs match. Otherwise the index leaves such rows out.
            keys.push(Arc::new(Field::new("key", data_type, join.null_equality() == NullEquality::NullEqualsNull)));
        }
        let bounds = join.filter().map(find_bounds).transpose()?.unwrap_or_default();
        Ok(match Layout::new(&keys) {
            Some(layout) => JoinExec::create(node, Arc::new(layout), bounds),
            None => node,
        })
    }

    fn wrap_loop(node: Plan) -> Result<Plan> {
        let Some(join) = node.downcast_ref::<NestedLoopJoinExec>() else { return Ok(node) };
        let bounds = join.filter().map(find_bounds).transpose()?.unwrap_or_default();
        // One bound leaves half of the pairs, and a nested loop tests a pair faster.
        let is_supported = bounds.len() == 2 && count_partitions(join.left()) == 1 && !is_mark(*join.join_type());
        Ok(match Layout::new(&[Arc::new(Field::new("key", DataType::Int8, false))]) {
            Some(layout) if is_supported => JoinExec::create(node, Arc::new(layout), bounds),
            _ => node,
        })
    }

    fn create(inner: Plan, layout: Arc<Layout>, bounds: Vec<Bound>) -> Plan {
        let (metrics, started) = Default::default();
        Arc::new(JoinExec { inner, layout, bounds, metrics, started })
    }

    fn with_inner(&self, inner: Plan) -> Plan {
        JoinExec::create(inner, self.layout.clone(), self.bounds.clone())
    }
}

/// The column of a side that each column of a join's output comes from.
fn list_output(build: &Schema, probe: &Schema, kind: JoinType, projection: Option<&[usize]>) -> Vec<ColumnIndex> {
    let (_, all) = build_join_schema(build, probe, &kind);
    match projection {
        Some(projection) => projection.iter().map(|n| all[*n].clone()).collect(),
        None => all,
    }
}

fn emits_build_rows_last(kind: JoinType) -> bool {
    matches!(kind, JoinType::Left | JoinType::Full | JoinType::LeftSemi | JoinType::LeftAnti | JoinType::LeftMark)
}

fn is_mark(kind: JoinType) -> bool {
    matches!(kind, JoinType::LeftMark | JoinType::RightMark)
}

impl fmt::Debug for JoinExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.fmt(f)
    }
}

impl DisplayAs for JoinExec {
    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.fmt_as(format, f)?;
        match (self.bounds.len(), format) {
            (0, _) | (_, DisplayFormatType::TreeRender) => Ok(()),
            (count, _) => write!(f, ", range_bounds={count}"),
        }
    }
}

impl ExecutionPlan for JoinExec {
    fn name(&self) -> &str {
        self.inner.name()
    }

    fn downcast_delegate(&self) -> Option<&dyn ExecutionPlan> {
        Some(self.inner.as_ref())
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.inner.properties()
    }

    fn children(&self) -> Vec<&Plan> {
        self.inner.children()
    }

    fn dynamic_expressions_produced(&self) -> Vec<Expression> {
        self.inner.dynamic_expressions_produced()
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Expression) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        self.inner.apply_expressions(f)
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Plan>) -> Result<Plan> {
        Ok(self.with_inner(replace_children_if_necessary(self.inner.clone(), children)?))
    }

    fn reset_state(self: Arc<Self>) -> Result<Plan> {
        Ok(self.with_inner(self.inner.clone().reset_state()?))
    }

    fn with_new_state(&self, state: Arc<dyn Any + Send + Sync>) -> Option<Plan> {
        state.downcast_ref::<Replacement>().map(|replacement| self.with_inner(replacement.0.clone()))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        let time = metrics.elapsed_compute().clone();
        let tested_pairs = MetricBuilder::new(&self.metrics).counter("tested_pairs", partition);
        let join = Arc::new(Join::new(self)?);
        let start = || (join.clone(), build(join, context.clone(), time.clone()).map_err(Arc::new).boxed().shared());
        let ((join, building), inner) = (self.started.get_or_init(start).clone(), self.inner.clone());
        let batches = once(async move {
            let side = match building.await {
                Err(error) if !join.has_keys && matches!(error.find_root(), DataFusionError::ResourcesExhausted(_)) => {
                    return Ok(inner.execute(partition, context)?.boxed());
                }
                built => built.map_err(DataFusionError::Shared)?,
            };
            let prober = Prober::new(join, side, partition, context, (time, tested_pairs))?;
            let batches = try_unfold(prober, |mut prober| async move {
                Result::<_>::Ok(prober.next_batch().await?.map(|batch| (batch, prober)))
            });
            Result::<_>::Ok(batches.boxed())
        });
        let batches = batches.try_flatten().map_ok(move |batch| batch.record_output(&metrics));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), batches)))
    }
}
