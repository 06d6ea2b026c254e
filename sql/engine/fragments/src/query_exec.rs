//! The root of a distributed plan, which runs the query again if a node fails before rows have been returned.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Result, Statistics};
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet, RecordOutput};
use datafusion::physical_plan::statistics::{StatisticsArgs, StatisticsContext};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, PhysicalExpr, PlanProperties, execute_stream,
};
use futures::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use sightline_context::error::from_datafusion;
use sightline_functions::error::to_datafusion;
use sightline_plan::interrupt::make_interruptible;
use sightline_storage::table::memory::held_bytes;
use sightline_types::error::Error;

use crate::coordinator::Attempt;
use crate::home::Query;
use crate::runtime::build_properties;
use crate::{Batches, Fragments, Plan};

/// A result is held back up to this size. Once rows are passed on, the query cannot run again.
const HELD_BYTES_MAX: usize = 16 << 20;
/// SQLSTATE classes that blame a node rather than the query.
const NODE_ERRORS: [&str; 6] = ["08", "53", "54", "57", "58", "XX"];

#[derive(Clone)]
pub(crate) struct DistributedQueryExec {
    query: Arc<Query>,
    first: Arc<Attempt>,
    /// Of the first attempt: the home's own plan, and then its task of each stage.
    plans: Vec<Plan>,
    /// Why the query has run again, and where.
    retries: Arc<Mutex<Vec<String>>>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

impl DistributedQueryExec {
    pub(crate) fn new(query: Query, first: Attempt, plans: Vec<Plan>) -> DistributedQueryExec {
        let (query, first, properties) = (Arc::new(query), Arc::new(first), build_properties(plans[0].schema(), 1));
        DistributedQueryExec { query, first, plans, retries: Arc::default(), properties, metrics: Default::default() }
    }

    /// Each further attempt has fewer nodes, and the last has only the home.
    async fn run_attempts(self, context: Arc<TaskContext>) -> Result<Batches> {
        let (ctx, mut excluded) = (&self.query.ctx, Vec::new());
        let mut next = Some((self.first.clone(), self.plans.clone()));
        while let Some((attempt, plans)) = next.take() {
            let started = attempt.start(ctx, &plans, context.clone()).await;
            let cause = match hold_back(started, &context).await {
                Ok(rows) => return Ok(rows),
                Err(cause) => cause,
            };
            ctx.limits.check().map_err(to_datafusion)?;
            tracing::debug!(code = %cause.code(), "a distributed query runs again");
            Fragments::of(&ctx.database).retried.fetch_add(attempt.requests.len() as u64, Ordering::Relaxed);
            let failed = attempt.failed.lock().clone();
            excluded.extend(&failed);
            if !failed.is_empty()
                && let Some((attempt, plans)) = self.query.try_plan(&excluded).await
            {
                let plans = plans.into_iter().map(|plan| make_interruptible(ctx, plan)).collect::<Result<_>>()?;
                next = Some((Arc::new(attempt), plans));
            }
            let place = next.as_ref().map_or("the home alone".to_owned(), |(attempt, _)| {
                format!("nodes {}", attempt.nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "))
            });
            self.retries.lock().push(format!("{}; then on {place}", cause.message()));
        }
        let plan = self.query.plan_locally().await.map_err(to_datafusion)?;
        Ok(execute_stream(make_interruptible(ctx, plan)?, context)?.boxed())
    }
}

/// Reads the first rows ahead. Returns an error only if it is a node's, and all rows can still be taken back.
async fn hold_back(started: Result<Batches, Error>, context: &TaskContext) -> Result<Batches, Error> {
    let mut rows = started.unwrap_or_else(|error| stream::iter([Err(to_datafusion(error))]).boxed());
    let (reservation, mut held) =
        (MemoryConsumer::new("distributed result").register(context.memory_pool()), Vec::new());
    let rest = loop {
        match rows.try_next().await.map_err(from_datafusion) {
            Ok(Some(batch)) => {
                let has_room = reservation.try_grow(held_bytes(&batch) as usize).is_ok();
                held.push(batch);
                if !has_room || reservation.size() > HELD_BYTES_MAX {
                    break rows;
                }
            }
            Ok(None) => break stream::empty().boxed(),
            Err(error) if NODE_ERRORS.contains(&&error.code().as_str()[..2]) => return Err(error),
            Err(error) => break stream::iter([Err(to_datafusion(error))]).boxed(),
        }
    };
    let held = stream::iter(held).map(move |batch| {
        reservation.shrink((held_bytes(&batch) as usize).min(reservation.size()));
        Ok(batch)
    });
    Ok(held.chain(rest).boxed())
}

impl fmt::Debug for DistributedQueryExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fmt_as(DisplayFormatType::Default, f)
    }
}

impl DisplayAs for DistributedQueryExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "DistributedQueryExec: nodes={}, stages={}", self.first.nodes.len(), self.first.links.len())?;
        self.retries.lock().iter().try_for_each(|reason| write!(f, " (ran again: {reason})"))
    }
}

impl ExecutionPlan for DistributedQueryExec {
    fn name(&self) -> &'static str {
        "DistributedQueryExec"
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        let rows = stream::once(Box::pin(self.clone().run_attempts(context))).try_flatten();
        Ok(Box::pin(RecordBatchStreamAdapter::new(
            self.schema(),
            rows.map_ok(move |rows| rows.record_output(&metrics)),
        )))
    }

    fn children(&self) -> Vec<&Plan> {
        self.plans.iter().collect()
    }

    fn with_new_children(self: Arc<Self>, plans: Vec<Plan>) -> Result<Plan> {
        Ok(Arc::new(DistributedQueryExec { plans, ..DistributedQueryExec::clone(&self) }))
    }

    fn statistics_from_inputs(&self, _: &[Arc<Statistics>], _: &StatisticsArgs) -> Result<Arc<Statistics>> {
        StatisticsContext::new().compute(self.plans[0].as_ref(), &StatisticsArgs::new())
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }
}
