//! The operator that returns the results of all shares of a fragment.

use std::any::Any;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Result, Statistics, internal_datafusion_err};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::EquivalenceProperties;
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType};
use datafusion::physical_plan::metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet, RecordOutput};
use datafusion::physical_plan::statistics::StatisticsArgs;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, ExecutionPlanProperties, Partitioning, PhysicalExpr, PlanProperties,
    execute_stream,
};
use futures::{StreamExt, TryStreamExt, future, stream};
use sightline_passes::walk::Walk;

use crate::physical::Plan;
use crate::remote::{Batches, Remote};

/// How long the home's share waits for the requests to leave. Once it runs, it can occupy every thread.
const HEAD_START: Duration = Duration::from_millis(20);

/// Has a partition for each worker, followed by those of the home's share.
#[derive(Clone)]
pub(crate) struct GatherExec {
    /// The table and the home's share, for EXPLAIN.
    label: String,
    remotes: Vec<Arc<Remote>>,
    local: Plan,
    /// One partition returns the shares one after another instead.
    is_ordered: bool,
    /// `local` is no child until the plan around is optimised: a rule must not change one share alone.
    shows_local: bool,
    statistics: Arc<Statistics>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

impl GatherExec {
    pub(crate) fn new(
        label: String,
        remotes: Vec<Arc<Remote>>,
        local: Plan,
        is_ordered: bool,
        statistics: Statistics,
    ) -> GatherExec {
        let partitions = if is_ordered { 1 } else { remotes.len() + local.output_partitioning().partition_count() };
        let properties = Arc::new(PlanProperties::new(
            EquivalenceProperties::new(local.schema()),
            Partitioning::UnknownPartitioning(partitions),
            EmissionType::Both,
            Boundedness::Bounded,
        ));
        let (statistics, metrics) = (Arc::new(statistics), ExecutionPlanMetricsSet::new());
        GatherExec { label, remotes, local, is_ordered, shows_local: false, statistics, properties, metrics }
    }

    fn execute_in_order(&self, context: Arc<TaskContext>) -> Batches {
        let remote = self.remotes.iter().map(|remote| remote.clone().execute(context.clone())).collect::<Vec<_>>();
        let local = self.local.clone();
        let local = stream::once(async move { execute_stream(local, context) }).try_flatten();
        stream::iter(remote).flatten().chain(local).boxed()
    }

    fn execute_local(&self, partition: usize, context: Arc<TaskContext>) -> Batches {
        let sent = future::join_all(self.remotes.iter().map(|remote| remote.sent.clone().cancelled_owned()));
        let local = self.local.clone();
        let start = async move {
            tokio::time::timeout(HEAD_START, sent).await.ok();
            local.execute(partition, context)
        };
        stream::once(start).try_flatten().boxed()
    }
}

/// Makes the home's shares children of their operators in an optimised plan.
pub(crate) fn show_local_shares(plan: Plan) -> Result<Plan> {
    let shown = plan.transform_up(|node| {
        // Unlike a downcast, this keeps a wrapper around the operator.
        let shown = node.is::<GatherExec>().then(|| node.with_new_state(Arc::new(ShowLocal))).flatten();
        Ok(shown.map_or_else(|| Transformed::no(node), Transformed::yes))
    });
    Ok(shown?.data)
}

struct ShowLocal;

impl fmt::Debug for GatherExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fmt_as(DisplayFormatType::Default, f)
    }
}

impl DisplayAs for GatherExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let remotes = self.remotes.iter().map(ToString::to_string).collect::<Vec<_>>();
        write!(f, "GatherExec: {}, workers=[{}]", self.label, remotes.join("; "))
    }
}

impl ExecutionPlan for GatherExec {
    fn name(&self) -> &'static str {
        "GatherExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Plan> {
        if self.shows_local { vec![&self.local] } else { Vec::new() }
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Plan>) -> Result<Plan> {
        if !self.shows_local {
            return Ok(self);
        }
        let local = children.pop().ok_or_else(|| internal_datafusion_err!("a gather has one input"))?;
        Ok(Arc::new(GatherExec { local, ..GatherExec::clone(&self) }))
    }

    fn with_new_state(&self, state: Arc<dyn Any + Send + Sync>) -> Option<Plan> {
        state.is::<ShowLocal>().then(|| Arc::new(GatherExec { shows_local: true, ..self.clone() }) as Plan)
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let batches = match self.remotes.get(partition) {
            _ if self.is_ordered => self.execute_in_order(context),
            Some(remote) => remote.clone().execute(context),
            None => self.execute_local(partition - self.remotes.len(), context),
        };
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        let batches = batches.map_ok(move |batch| batch.record_output(&metrics));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), batches)))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    fn statistics_from_inputs(&self, _: &[Arc<Statistics>], args: &StatisticsArgs) -> Result<Arc<Statistics>> {
        Ok(match args.partition() {
            Some(_) => Arc::new(Statistics::new_unknown(&self.schema())),
            None => self.statistics.clone(),
        })
    }
}
