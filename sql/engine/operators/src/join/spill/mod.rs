//! Lets a hash join go on with temporary files when its build side does not fit into memory: a Grace hash join.
//!
//! # Phases
//!
//! 1. The join runs in memory, with our operator or DataFusion's. `recording` remembers the batches that it has read of
//!    the build side, until it starts to probe. So a join that fits pays nothing, and no estimate has to be right.
//! 2. If it is refused memory before that, it has returned no row and read none of the probe side. `buckets` then
//!    divides both sides among files by the hash of their keys.
//! 3. `passes` joins one pair of buckets at a time.
//!
//! # Threads
//!
//! Once the buckets are written, no thread waits for another, because the operator above may read the partitions in
//! any order.
//!
//! | Join | A thread joins |
//! |---|---|
//! | Partitioned | The buckets of its own partitions. Other threads may stay in memory. |
//! | With a shared build side | All buckets of that side with those of its own probe partition |
//! | The same, if it emits build rows at the end | Some buckets of both whole sides, since a build row must meet all its matches in one pass |
//!
//! So a row stays in the partition that the plan declares for it. Where its order may matter too, `order` restores it.

mod buckets;
mod order;
mod passes;
mod recording;

use std::any::Any;
use std::fmt;
use std::sync::{Arc, OnceLock};

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DataFusionError, JoinSide, Result};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::execution_plan::replace_children_if_necessary;
use datafusion::physical_plan::joins::HashJoinExec;
use datafusion::physical_plan::limit::LocalLimitExec;
use datafusion::physical_plan::metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet, RecordOutput};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties};
use futures::future::{BoxFuture, Shared, try_join_all};
use futures::{FutureExt, StreamExt, TryFutureExt, TryStreamExt};
use sightline_passes::optimize::cooperative::Replacement;

use self::buckets::Buckets;
use self::passes::Passes;
use self::recording::{Discard, Recording, tap_input};
use super::emits_build_rows_last;
use crate::fallback::create_leaf;
use crate::node::{Batches, defer, replay, spawn};
use crate::{Expression, Plan, count_partitions};

/// Has the name and properties of the join that it wraps.
#[derive(Clone)]
pub(crate) struct SpillingJoinExec {
    inner: Plan,
    attempt: OnceLock<Arc<Attempt>>,
}

/// The run in memory.
struct Attempt {
    /// The join, with taps on its inputs.
    plan: Plan,
    /// One for each partition of the build side.
    recordings: Arc<[Arc<Recording>]>,
    /// For a shared build side. It yields nothing if the rows were not recorded.
    dividing: OnceLock<Dividing>,
    /// Empty unless the join has spilled.
    metrics: ExecutionPlanMetricsSet,
}

/// The buckets of a build side, and those of the whole probe side if the threads share them.
type Divided = (Buckets, Option<Buckets>);
type Dividing = Shared<BoxFuture<'static, Result<Option<Divided>, Arc<DataFusionError>>>>;

impl SpillingJoinExec {
    /// Returns a node that is no hash join as it is.
    pub(crate) fn wrap(node: Plan) -> Plan {
        match node.is::<HashJoinExec>() {
            true => Arc::new(SpillingJoinExec { inner: node, attempt: OnceLock::new() }),
            false => node,
        }
    }

    fn start_attempt(&self) -> Result<Arc<Attempt>> {
        if let Some(attempt) = self.attempt.get() {
            return Ok(attempt.clone());
        }
        let inputs = self.inner.children();
        let recordings: Arc<[_]> = (0..count_partitions(inputs[0])).map(|_| Arc::default()).collect();
        let tap = |(input, side): (&Plan, JoinSide)| tap_input(input.clone(), side, recordings.clone());
        let taps = inputs.into_iter().zip([JoinSide::Left, JoinSide::Right]).map(tap).collect();
        let plan = replace_children_if_necessary(self.inner.clone(), taps)?;
        let (dividing, metrics) = Default::default();
        Ok(self.attempt.get_or_init(|| Arc::new(Attempt { plan, recordings, dividing, metrics })).clone())
    }

    /// The rows of one partition, by way of files. None if the refusal came from an input, or after probing had begun.
    async fn spill(&self, attempt: &Attempt, partition: usize, context: &Arc<TaskContext>) -> Result<Option<Batches>> {
        let create_passes = |partition| Passes::new(&self.inner, partition, context, &attempt.metrics);
        let threads = count_partitions(&self.inner);
        let divided = match &*attempt.recordings {
            [shared] if threads > 1 => {
                let start = || {
                    let threads = (0..threads).map(create_passes).collect();
                    divide_shared(shared.clone(), threads).map_err(Arc::new).boxed().shared()
                };
                attempt.dividing.get_or_init(start).clone().await.map_err(DataFusionError::Shared)?
            }
            recordings => match recordings[partition].resume() {
                Some(rows) => Some((create_passes(partition).divide_build(rows).await?, None)),
                None => None,
            },
        };
        let passes = create_passes(partition);
        let rows = match divided {
            Some((build, Some(probe))) => passes.join_share(build, probe, partition, threads),
            Some((build, None)) => {
                let probe = passes.divide_probe().await?;
                passes.join_share(build, probe, 0, 1)
            }
            None => return Ok(None),
        };
        let limited = LocalLimitExec::new(create_leaf(self.schema(), vec![rows]), self.fetch().unwrap_or(usize::MAX));
        let metrics = BaselineMetrics::new(&attempt.metrics, partition);
        Ok(Some(limited.execute(0, context.clone())?.map_ok(move |batch| batch.record_output(&metrics)).boxed()))
    }
}

fn downcast_join(plan: &Plan) -> &HashJoinExec {
    plan.downcast_ref().expect("only hash joins are wrapped")
}

/// `threads` has one entry for each partition of the probe side.
async fn divide_shared(recording: Arc<Recording>, threads: Vec<Arc<Passes>>) -> Result<Option<Divided>> {
    let Some(rows) = recording.resume() else { return Ok(None) };
    let build = threads[0].divide_build(rows).await?;
    if !emits_build_rows_last(threads[0].kind()) {
        return Ok(Some((build, None)));
    }
    let probes = try_join_all(threads.into_iter().map(|thread| spawn(async move { thread.divide_probe().await })));
    Ok(Some((build, probes.await?.into_iter().reduce(Buckets::merge))))
}

impl fmt::Debug for SpillingJoinExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.fmt(f)
    }
}

impl DisplayAs for SpillingJoinExec {
    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.fmt_as(format, f)
    }
}

impl ExecutionPlan for SpillingJoinExec {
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

    fn fetch(&self) -> Option<usize> {
        self.inner.fetch()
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
        Ok(SpillingJoinExec::wrap(replace_children_if_necessary(self.inner.clone(), children)?))
    }

    fn reset_state(self: Arc<Self>) -> Result<Plan> {
        Ok(SpillingJoinExec::wrap(self.inner.clone().reset_state()?))
    }

    fn with_new_state(&self, state: Arc<dyn Any + Send + Sync>) -> Option<Plan> {
        let replacement = state.downcast_ref::<Replacement>()?.0.clone();
        Some(SpillingJoinExec::wrap(self.inner.with_new_state(state).unwrap_or(replacement)))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        let Some(attempt) = self.attempt.get() else { return self.inner.metrics() };
        let mut metrics = attempt.plan.metrics()?;
        attempt.metrics.clone_inner().iter().for_each(|metric| metrics.push(metric.clone()));
        Some(metrics)
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let (attempt, node) = (self.start_attempt()?, self.clone());
        let mut rows = attempt.plan.execute(partition, context.clone())?;
        let discard = (attempt.recordings.len() == count_partitions(&self.inner))
            .then(|| Discard(attempt.recordings[partition].clone()));
        let rows = defer(async move {
            let _discard = discard;
            match rows.try_next().await {
                Ok(Some(first)) => Ok(replay(vec![first]).chain(rows).boxed()),
                Ok(None) => Ok(replay(Vec::new())),
                Err(error) if matches!(error.find_root(), DataFusionError::ResourcesExhausted(_)) => {
                    // The other threads of a partitioned join wait for this one's keys until its stream is gone.
                    drop(rows);
                    node.spill(&attempt, partition, &context).await?.ok_or(error)
                }
                Err(error) => Err(error),
            }
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows)))
    }
}

#[cfg(test)]
mod tests;
