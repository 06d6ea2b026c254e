//! The operator as a node of a physical plan.

use std::fmt;
use std::sync::{Arc, OnceLock};

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DataFusionError, Result, internal_err};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::metrics::{
    BaselineMetrics, Count, ExecutionPlanMetricsSet, MetricBuilder, MetricsSet, RecordOutput, SpillMetrics, Time,
};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties, SpillManager};
use futures::future::{BoxFuture, Shared, try_join_all};
use futures::stream::{once, try_unfold};
use futures::{FutureExt, TryFutureExt, TryStreamExt};
use parking_lot::Mutex;
use sightline_scan::request_codes;

use super::chosen::ChosenGroups;
use super::collect::Collector;
use super::grouping::{Grouping, Source};
use super::merge::{Job, Merger, create_jobs};
use super::top::Top;
use crate::node::{read_memory_limit, spawn};
use crate::{Expression, Plan, count_partitions};

/// The threads together spill at this fraction of the memory limit, which leaves room for the operators around them.
const LIMIT_FRACTION: usize = 2;

type Jobs = Shared<BoxFuture<'static, Result<Arc<Mutex<Vec<Job>>>, Arc<DataFusionError>>>>;

/// Which of the groups the operators above keep.
#[derive(Clone, Copy)]
pub(crate) struct Wanted {
    pub(crate) top: Option<Top>,
    /// Any this many.
    pub(crate) limit: Option<usize>,
}

/// What the threads of one execution share.
pub(crate) struct Run {
    pub(crate) grouping: Arc<Grouping>,
    pub(crate) wanted: Wanted,
    pub(crate) chosen: OnceLock<ChosenGroups>,
    pub(crate) context: Arc<TaskContext>,
    /// Other sizes are multiples of it, so that tests with tiny batches reach every phase.
    pub(crate) batch_rows: usize,
    /// The bytes at which one thread spills.
    pub(crate) share: usize,
    pub(crate) spills: SpillManager,
    pub(crate) flushed_rows: Count,
}

/// An execution that not all partitions have joined yet.
struct Execution {
    run: Arc<Run>,
    jobs: Jobs,
    has_joined: Vec<bool>,
}

/// Any partition of the output may emit any group.
pub(crate) struct GroupsExec {
    input: Plan,
    grouping: Arc<Grouping>,
    wanted: Wanted,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
    execution: Mutex<Option<Execution>>,
}

impl GroupsExec {
    pub(crate) fn create(
        input: Plan,
        grouping: Arc<Grouping>,
        wanted: Wanted,
        properties: Arc<PlanProperties>,
    ) -> Plan {
        let (metrics, execution) = Default::default();
        Arc::new(GroupsExec { input, grouping, wanted, properties, metrics, execution })
    }

    fn start(&self, context: Arc<TaskContext>) -> Execution {
        let (inputs, outputs) =
            (count_partitions(&self.input), self.properties.output_partitioning().partition_count());
        let spill_metrics = SpillMetrics::new(&self.metrics, 0);
        let run = Arc::new(Run {
            grouping: self.grouping.clone(),
            wanted: self.wanted,
            chosen: OnceLock::new(),
            batch_rows: context.session_config().batch_size(),
            share: read_memory_limit(&context) / LIMIT_FRACTION / inputs.max(outputs),
            spills: SpillManager::new(context.runtime_env(), spill_metrics, self.grouping.state_schema.clone()),
            flushed_rows: MetricBuilder::new(&self.metrics).global_counter("flushed_rows"),
            context,
        });
        let time = MetricBuilder::new(&self.metrics).elapsed_compute(0);
        // Dictionary codes do not match the scan's declared schema, so only this private copy of the scan emits them.
        let texts = self.grouping.list_text_keys(&self.input.schema());
        let input = request_codes(&self.input, &texts).unwrap_or_else(|| self.input.clone());
        let jobs = collect_all(run.clone(), input, time).map_err(Arc::new).boxed().shared();
        Execution { run, jobs, has_joined: vec![false; outputs] }
    }
}

async fn collect_all(run: Arc<Run>, input: Plan, time: Time) -> Result<Arc<Mutex<Vec<Job>>>> {
    let collectors = match count_partitions(&input) {
        1 => vec![collect(run.clone(), input, 0, time.clone()).await?],
        partitions => {
            let tasks =
                (0..partitions).map(|partition| spawn(collect(run.clone(), input.clone(), partition, time.clone())));
            try_join_all(tasks).await?
        }
    };
    let _timer = time.timer();
    Ok(Arc::new(Mutex::new(create_jobs(&run, collectors, 0)?)))
}

async fn collect(run: Arc<Run>, input: Plan, partition: usize, time: Time) -> Result<Collector> {
    let mut collector = Collector::new(&run, 0)?;
    let mut batches = input.execute(partition, run.context.clone())?;
    while let Some(batch) = batches.try_next().await? {
        let _timer = time.timer();
        collector.add_batch(&batch)?;
    }
    drop(batches);
    // Flushing here runs in parallel. A single thread keeps its table, which may already be the result.
    if count_partitions(&input) > 1 {
        let _timer = time.timer();
        collector.flush()?;
    }
    Ok(collector)
}

impl fmt::Debug for GroupsExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fmt_as(DisplayFormatType::Default, f)
    }
}

impl DisplayAs for GroupsExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Grouping { group_by, distinct, aggregates, emits_states, .. } = self.grouping.as_ref();
        let mode = match (emits_states, aggregates.iter().any(|a| matches!(a.source, Source::States(_)))) {
            (true, _) => "Partial",
            (false, true) => "Final",
            (false, false) if count_partitions(&self.input) > 1 => "Parallel",
            (false, false) => "Single",
        };
        let keys = group_by.expr().iter().map(|(key, name)| format!("{key} as {name}"));
        let keys: Vec<String> = keys.chain(distinct.iter().map(|key| key.value.to_string())).collect();
        let calls: Vec<&str> =
            aggregates.iter().map(|a| a.function.human_display().unwrap_or(a.function.name())).collect();
        write!(f, "AggregateExec: mode={mode}, gby=[{}], aggr=[{}]", keys.join(", "), calls.join(", "))?;
        if group_by.has_grouping_set() {
            write!(f, ", sets={}", group_by.groups().len())?;
        }
        self.wanted.limit.map_or(Ok(()), |rows| write!(f, ", limit={rows}"))?;
        self.wanted.top.map_or(Ok(()), |top| write!(f, ", top={}", top.rows))
    }
}

impl ExecutionPlan for GroupsExec {
    fn name(&self) -> &'static str {
        "AggregateExec"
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
        datafusion::physical_plan::apply_expression_roots(self.grouping.expressions(), f)
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Plan>) -> Result<Plan> {
        let Some(input) = children.pop() else { return internal_err!("GROUP BY has one input") };
        Ok(GroupsExec::create(input, self.grouping.clone(), self.wanted, self.properties.clone()))
    }

    fn reset_state(self: Arc<Self>) -> Result<Plan> {
        Ok(GroupsExec::create(self.input.clone(), self.grouping.clone(), self.wanted, self.properties.clone()))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let mut slot = self.execution.lock();
        // A partition that is executed again starts a new execution.
        let mut execution = slot.take().filter(|e| !e.has_joined[partition]).unwrap_or_else(|| self.start(context));
        execution.has_joined[partition] = true;
        let (run, jobs) = (execution.run.clone(), execution.jobs.clone());
        // Once all have joined, only the streams own the work, so that dropping them stops it.
        *slot = execution.has_joined.contains(&false).then_some(execution);
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        let time = metrics.elapsed_compute().clone();
        let batches = jobs.map_err(DataFusionError::Shared).map_ok(|jobs| {
            try_unfold(Merger::new(run, jobs, time), |mut merger| async move {
                Result::<_>::Ok(merger.next_batch().await?.map(|batch| (batch, merger)))
            })
        });
        let batches = once(batches).try_flatten().map_ok(move |batch| batch.record_output(&metrics));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), batches)))
    }
}
