//! A node of a physical plan that runs an [`Operator`].
//!
//! DataFusion executes each output partition separately, but these operators share work among partitions. So the first
//! call of `execute` creates the streams of all partitions, and each call takes its own.
//!
//! An operator reserves memory through an [`Allotment`]. A refusal is not an error: the operator spills or falls back.

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::common::runtime::SpawnedTask;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DataFusionError, Result, internal_err};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryLimit, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::coop::make_cooperative;
use datafusion::physical_plan::metrics::{
    BaselineMetrics, ExecutionPlanMetricsSet, MetricBuilder, MetricsSet, RecordOutput, SpillMetrics, Time,
};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties, SpillManager};
use futures::stream::{BoxStream, iter, once};
use futures::{FutureExt, StreamExt, TryFutureExt, TryStreamExt};
use parking_lot::Mutex;
use sightline_context::registry::PhysicalRule;

use crate::{Expression, Plan};

pub(crate) type Batches = BoxStream<'static, Result<RecordBatch>>;

/// A thread may hold this much even if the pool refuses, as it may hold a batch.
pub(crate) const WORKING_BYTES: usize = 1 << 20;

/// An algorithm with one input. Its `Display` is the details in EXPLAIN.
pub(crate) trait Operator: Any + fmt::Display + Send + Sync {
    fn name(&self) -> &'static str;

    fn list_expressions(&self) -> Vec<Expression>;

    /// A stream for each partition of the output. No work may happen before one is polled.
    fn create_streams(self: Arc<Self>, execution: &Arc<Execution>) -> Vec<Batches>;
}

/// One execution of an operator.
pub(crate) struct Execution {
    pub(crate) input: Plan,
    pub(crate) outputs: usize,
    pub(crate) context: Arc<TaskContext>,
    /// Other sizes are multiples of it, so that tests with tiny batches reach every phase.
    pub(crate) batch_rows: usize,
    pub(crate) metrics: ExecutionPlanMetricsSet,
    pub(crate) time: Time,
    /// The rule that keeps DataFusion's operators within the memory limit, for plans that are made during the
    /// execution.
    pub(crate) bound_memory: PhysicalRule,
}

impl Execution {
    pub(crate) fn read_input(&self, partition: usize) -> Result<Batches> {
        Ok(self.input.execute(partition, self.context.clone())?.boxed())
    }

    pub(crate) fn create_spill_manager(&self) -> SpillManager {
        SpillManager::new(self.context.runtime_env(), SpillMetrics::new(&self.metrics, 0), self.input.schema())
    }

    /// An empty reservation that may grow to the memory limit divided by `parts`.
    pub(crate) fn allot_memory(&self, name: &str, parts: usize) -> Allotment {
        let reservation = MemoryConsumer::new(name).with_can_spill(true).register(self.context.memory_pool());
        Allotment { reservation, limit: read_memory_limit(&self.context) / parts }
    }
}

pub(crate) fn read_memory_limit(context: &TaskContext) -> usize {
    match context.memory_pool().memory_limit() {
        MemoryLimit::Finite(bytes) => bytes,
        MemoryLimit::Infinite | MemoryLimit::Unknown => usize::MAX,
    }
}

/// A capped reservation, for an operator that can spill or fall back when it is refused.
pub(crate) struct Allotment {
    reservation: MemoryReservation,
    pub(crate) limit: usize,
}

impl Allotment {
    /// Returns whether the operator may hold `bytes`. After a refusal the reservation keeps its previous size.
    pub(crate) fn resize(&self, bytes: usize) -> bool {
        (bytes <= self.limit && self.reservation.try_resize(bytes).is_ok()) || bytes <= WORKING_BYTES.min(self.limit)
    }
}

/// Runs `work` in a task of its own, which stops when the returned future is dropped.
pub(crate) fn spawn<T: Send + 'static>(
    work: impl Future<Output = Result<T>> + Send + 'static,
) -> impl Future<Output = Result<T>> + Send {
    let task = SpawnedTask::spawn(work);
    async { task.join_unwind().await.map_err(|error| DataFusionError::ExecutionJoin(Box::new(error)))? }
}

/// The batches of a stream that has to be prepared first.
pub(crate) fn defer(prepare: impl Future<Output = Result<Batches>> + Send + 'static) -> Batches {
    once(prepare).try_flatten().boxed()
}

/// Returns `count` streams that share one preparation. It starts when the first of them is polled.
pub(crate) fn defer_all(
    count: usize,
    prepare: impl Future<Output = Result<Vec<Batches>>> + Send + 'static,
) -> Vec<Batches> {
    let share = |streams: Vec<Batches>| Arc::new(Mutex::new(streams.into_iter().map(Some).collect::<Vec<_>>()));
    let streams = prepare.map_ok(share).map_err(Arc::new).boxed().shared();
    let create_stream = |n: usize| {
        let streams = streams.clone().map_err(DataFusionError::Shared);
        defer(streams.map_ok(move |streams| iter(streams.lock()[n].take()).flatten().boxed()))
    };
    (0..count).map(create_stream).collect()
}

pub(crate) fn replay(batches: Vec<RecordBatch>) -> Batches {
    iter(batches).map(Ok).boxed()
}

/// Keeps memory reserved until the last batch has been read.
pub(crate) fn hold_memory(batches: Batches, memory: impl Send + 'static) -> Batches {
    let release = async move {
        drop(memory);
        Ok(replay(Vec::new()))
    };
    batches.chain(defer(release)).boxed()
}

pub(crate) struct OperatorExec {
    input: Plan,
    operator: Arc<dyn Operator>,
    properties: Arc<PlanProperties>,
    bound_memory: PhysicalRule,
    metrics: ExecutionPlanMetricsSet,
    /// The streams of the latest execution that no one has asked for yet.
    streams: Mutex<Vec<Option<Batches>>>,
}

impl OperatorExec {
    pub(crate) fn create(
        input: Plan,
        operator: Arc<dyn Operator>,
        properties: Arc<PlanProperties>,
        bound_memory: PhysicalRule,
    ) -> Plan {
        let (metrics, streams) = Default::default();
        Arc::new(OperatorExec { input, operator, properties, bound_memory, metrics, streams })
    }

    pub(crate) fn runs<T: Operator>(&self) -> bool {
        (self.operator.as_ref() as &dyn Any).is::<T>()
    }

    fn copy_with_input(&self, input: Plan) -> Plan {
        OperatorExec::create(input, self.operator.clone(), self.properties.clone(), self.bound_memory.clone())
    }
}

impl fmt::Debug for OperatorExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fmt_as(DisplayFormatType::Default, f)
    }
}

impl DisplayAs for OperatorExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.operator.name(), self.operator)
    }
}

impl ExecutionPlan for OperatorExec {
    fn name(&self) -> &'static str {
        self.operator.name()
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.input]
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Expression) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        datafusion::physical_plan::apply_expression_roots(self.operator.list_expressions(), f)
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Plan>) -> Result<Plan> {
        let Some(input) = children.pop() else { return internal_err!("{} has one input", self.name()) };
        Ok(self.copy_with_input(input))
    }

    fn reset_state(self: Arc<Self>) -> Result<Plan> {
        Ok(self.copy_with_input(self.input.clone()))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let mut streams = self.streams.lock();
        // A partition that is executed again starts a new execution.
        if streams.get(partition).is_none_or(Option::is_none) {
            let execution = Arc::new(Execution {
                input: self.input.clone(),
                outputs: self.properties.output_partitioning().partition_count(),
                batch_rows: context.session_config().batch_size(),
                context,
                metrics: self.metrics.clone(),
                time: MetricBuilder::new(&self.metrics).elapsed_compute(0),
                bound_memory: self.bound_memory.clone(),
            });
            *streams = self.operator.clone().create_streams(&execution).into_iter().map(Some).collect();
        }
        let Some(batches) = streams.get_mut(partition).and_then(Option::take) else {
            return internal_err!("{} has no partition {partition}", self.name());
        };
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        let batches = batches.map_ok(move |batch| batch.record_output(&metrics));
        // A stream whose batches are always ready would never yield, so the statement could not be cancelled.
        Ok(make_cooperative(Box::pin(RecordBatchStreamAdapter::new(self.schema(), batches))))
    }
}
