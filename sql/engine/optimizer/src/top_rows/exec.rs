//! The operator of the prefilter. Each partition is filtered by itself.

use std::fmt;
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::compute::SortOptions;
use datafusion::common::Result;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::execution_plan::EmissionType;
use datafusion::physical_plan::metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet, RecordOutput};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PhysicalExpr, PlanProperties};
use futures::stream::{iter, once};
use futures::{StreamExt, TryStreamExt};

use super::leaders::Leaders;

#[derive(Clone, Debug)]
pub(crate) struct TopRowsExec {
    pub(super) keys: Vec<Arc<dyn PhysicalExpr>>,
    pub(super) order: Arc<dyn PhysicalExpr>,
    pub(super) options: SortOptions,
    pub(super) count: usize,
    input: Arc<dyn ExecutionPlan>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

impl TopRowsExec {
    pub(crate) fn new(
        input: Arc<dyn ExecutionPlan>,
        keys: Vec<Arc<dyn PhysicalExpr>>,
        order: Arc<dyn PhysicalExpr>,
        options: SortOptions,
        count: usize,
    ) -> TopRowsExec {
        // Without a known order, sorts are planned above the prefilter.
        let mut equivalences = input.properties().eq_properties.clone();
        equivalences.clear_orderings();
        let properties = PlanProperties::clone(input.properties()).with_eq_properties(equivalences);
        let properties = Arc::new(properties.with_emission_type(EmissionType::Final));
        TopRowsExec { keys, order, options, count, input, properties, metrics: ExecutionPlanMetricsSet::new() }
    }

    /// Reads until the input ends or the candidates outgrow their limits. Returns those that remain.
    async fn collect_leaders(
        &self,
        input: &mut SendableRecordBatchStream,
        context: &TaskContext,
        metrics: &BaselineMetrics,
    ) -> Result<(Leaders, bool)> {
        let reservation = MemoryConsumer::new("top rows").with_can_spill(true).register(context.memory_pool());
        let mut leaders = Leaders::new(self, reservation)?;
        while let Some(batch) = input.try_next().await? {
            let _timer = metrics.elapsed_compute().timer();
            if !leaders.add_batch(self, batch)? {
                return Ok((leaders, false));
            }
        }
        Ok((leaders, true))
    }
}

impl DisplayAs for TopRowsExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = self.keys.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        write!(f, "TopRowsExec: count={}, keys=[{keys}], order={} {}", self.count, self.order, self.options)
    }
}

impl ExecutionPlan for TopRowsExec {
    fn name(&self) -> &'static str {
        "TopRowsExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.input]
    }

    /// Dealing batches out would part neighbouring rows, which eliminate each other.
    fn benefits_from_input_partitioning(&self) -> Vec<bool> {
        vec![false]
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        for expr in self.keys.iter().chain([&self.order]) {
            if f(expr)? == TreeNodeRecursion::Stop {
                return Ok(TreeNodeRecursion::Stop);
            }
        }
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Arc<dyn ExecutionPlan>>) -> Result<Arc<dyn ExecutionPlan>> {
        let input = children.swap_remove(0);
        Ok(Arc::new(TopRowsExec::new(input, self.keys.clone(), self.order.clone(), self.options, self.count)))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let mut input = self.input.execute(partition, context.clone())?;
        let (exec, metrics) = (self.clone(), BaselineMetrics::new(&self.metrics, partition));
        let rows = once(async move {
            let (leaders, is_done) = exec.collect_leaders(&mut input, &context, &metrics).await?;
            let rest = iter((!is_done).then_some(input)).flatten();
            let rows = iter(leaders.into_batches(exec.schema(), context.session_config().batch_size())).chain(rest);
            Result::<_>::Ok(rows.map_ok(move |batch: RecordBatch| batch.record_output(&metrics)))
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows.try_flatten())))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }
}
