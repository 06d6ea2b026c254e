//! The root of a distributed plan, which runs the query again if a node fails.

use std::fmt;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use arrow::array::RecordBatch;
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
use sightline_storage::cluster::NodeId;
use sightline_storage::table::memory::held_bytes;
use sightline_storage::table::partition::is_too_scattered;
use sightline_types::error::{Error, SqlState};

use crate::coordinator::Attempt;
use crate::home::Query;
use crate::load::collect_parts;
use crate::resume::ReturnedRows;
use crate::runtime::build_properties;
use crate::{Batches, Fragments, Plan};

/// A result is held back up to this size, so that running it again needs no comparison of rows.
const HELD_BYTES_MAX: usize = 16 << 20;
/// SQLSTATE classes that blame a node rather than the query.
const NODE_ERRORS: [&str; 6] = ["08", "53", "54", "57", "58", "XX"];
/// In a load, so do those of a node's own access to a bucket.
const ACCESS_ERRORS: [&str; 3] = ["28", "42", "55"];
const QUOTA_EXCEEDED: SqlState = SqlState::new("53400");

#[derive(Clone)]
pub(crate) struct DistributedQueryExec {
    query: Arc<Query>,
    first: Planned,
    /// The attempt that has ended the query, unless that was the first.
    last: Arc<OnceLock<Planned>>,
    /// Why the query has run again, and where.
    retries: Arc<Mutex<Vec<String>>>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

#[derive(Clone)]
struct Planned {
    /// None for the home alone.
    attempt: Option<Arc<Attempt>>,
    /// The home's own plan, and then its task of each stage.
    plans: Vec<Plan>,
    is_load: bool,
}

impl Planned {
    fn new(attempt: Attempt, plans: Vec<Plan>) -> Planned {
        let is_load = attempt.lease.lock().is_some();
        Planned { attempt: Some(Arc::new(attempt)), plans, is_load }
    }

    /// Whether another attempt might not have this error.
    fn may_avoid(&self, error: &Error) -> bool {
        match self.is_load {
            true if self.attempt.as_ref().is_some_and(|attempt| attempt.has_guesses) => error.code() != QUOTA_EXCEEDED,
            true => is_fault_of_writer(error),
            false => self.attempt.is_some() && NODE_ERRORS.contains(&&error.code().as_str()[..2]),
        }
    }
}

/// Whether another node might write the same rows without this error.
pub(crate) fn is_fault_of_writer(error: &Error) -> bool {
    let code = error.code();
    let is_of_node = [&NODE_ERRORS[..], &ACCESS_ERRORS].concat().contains(&&code.as_str()[..2]);
    is_of_node && code != QUOTA_EXCEEDED && !is_too_scattered(error)
}

impl DistributedQueryExec {
    pub(crate) fn new(query: Query, first: Attempt, plans: Vec<Plan>) -> DistributedQueryExec {
        let first = Planned::new(first, plans);
        let properties = build_properties(if first.is_load { query.schema() } else { first.plans[0].schema() }, 1);
        let (query, last, retries) = (Arc::new(query), Arc::default(), Arc::default());
        DistributedQueryExec { query, first, last, retries, properties, metrics: Default::default() }
    }

    fn find_shown(&self) -> &Planned {
        self.last.get().unwrap_or(&self.first)
    }
}

/// One execution of the query. Each further attempt has fewer nodes, and the last has only the home.
struct Run {
    exec: DistributedQueryExec,
    context: Arc<TaskContext>,
    current: Planned,
    excluded: Vec<NodeId>,
    /// Those of the current attempt, once it has started.
    rows: Option<Batches>,
    returned: Returned,
}

/// What the client has got.
enum Returned {
    Nothing,
    Known(Box<ReturnedRows>),
    /// The query cannot run again, or will not have to.
    Unknown,
}

impl Run {
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>, Error> {
        loop {
            let next = match &mut self.rows {
                Some(rows) => rows.try_next().await.map_err(from_datafusion),
                None => match Box::pin(self.start_attempt()).await {
                    Ok(Some(rows)) => {
                        self.rows = Some(rows);
                        continue;
                    }
                    Ok(None) => return Err(report_other_rows()),
                    Err(error) => Err(error),
                },
            };
            match next {
                Ok(Some(batch)) => {
                    if let Returned::Known(returned) = &mut self.returned
                        && (self.current.attempt.is_none() || returned.add(&batch).is_err())
                    {
                        self.returned = Returned::Unknown;
                    }
                    return Ok(Some(batch));
                }
                Ok(None) => {
                    if !self.exec.retries.lock().is_empty() {
                        self.exec.last.get_or_init(|| self.current.clone());
                    }
                    if let Some(plans) = &mut *self.exec.query.ctx.limits.0.load_plans.lock() {
                        plans.extend(
                            (self.exec.first.is_load || self.current.is_load)
                                .then(|| Arc::new(self.exec.clone()) as Plan),
                        );
                    }
                    return Ok(None);
                }
                Err(error) if self.current.may_avoid(&error) && !matches!(self.returned, Returned::Unknown) => {
                    self.rows = None;
                    Box::pin(self.plan_again(&error)).await?;
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Returns the rows that the client has yet to get; none if this attempt lacks some that it has got.
    async fn start_attempt(&mut self) -> Result<Option<Batches>, Error> {
        let (Query { ctx, source, .. }, plans) = (&*self.exec.query, &self.current.plans);
        let rows = match &self.current.attempt {
            None => execute_stream(plans[0].clone(), self.context.clone()).map_err(from_datafusion)?.boxed(),
            Some(attempt) => {
                let lease = attempt.lease.lock().take();
                let rows = attempt.start(ctx, plans, self.context.clone()).await?;
                if let Some((lease, destination)) = lease.zip(source.destination.as_ref()) {
                    collect_parts(ctx, destination, attempt, lease, rows).await?;
                    return Ok(Some(stream::empty().boxed()));
                }
                rows
            }
        };
        match &mut self.returned {
            Returned::Known(returned) => returned.skip_returned(rows).await.map_err(from_datafusion),
            _ if self.current.attempt.is_none() => Ok(Some(rows)),
            _ => self.hold_back(rows).await.map(Some),
        }
    }

    /// Reads the first rows ahead. Returns an error only if it is a node's.
    async fn hold_back(&mut self, mut rows: Batches) -> Result<Batches, Error> {
        let (reservation, mut held) =
            (MemoryConsumer::new("distributed result").register(self.context.memory_pool()), Vec::new());
        let (rest, returned) = loop {
            match rows.try_next().await.map_err(from_datafusion) {
                Ok(Some(batch)) => {
                    let has_room = reservation.try_grow(held_bytes(&batch) as usize).is_ok();
                    held.push(batch);
                    if !has_room || reservation.size() > HELD_BYTES_MAX {
                        break (rows, Returned::Known(Box::new(ReturnedRows::new(&self.context))));
                    }
                }
                Ok(None) => break (stream::empty().boxed(), Returned::Unknown),
                Err(error) if self.current.may_avoid(&error) => return Err(error),
                Err(error) => break (stream::iter([Err(to_datafusion(error))]).boxed(), Returned::Unknown),
            }
        };
        self.returned = returned;
        let held = stream::iter(held).map(move |batch| {
            reservation.shrink((held_bytes(&batch) as usize).min(reservation.size()));
            Ok(batch)
        });
        Ok(held.chain(rest).boxed())
    }

    async fn plan_again(&mut self, cause: &Error) -> Result<(), Error> {
        let (query, attempt) = (&self.exec.query, self.current.attempt.take().expect("the home alone does not retry"));
        query.ctx.limits.check()?;
        tracing::debug!(code = %cause.code(), "a distributed query runs again");
        Fragments::of(&query.ctx.database).retried.fetch_add(attempt.requests.len() as u64, Ordering::Relaxed);
        let failed = attempt.failed.lock().clone();
        self.excluded.extend(&failed);
        // Nodes would write the rows that have been returned a second time.
        let may_load = matches!(self.returned, Returned::Nothing);
        let next = if failed.is_empty() { None } else { query.try_plan(&self.excluded, may_load).await };
        self.current = match next {
            Some((attempt, plans)) => Planned::new(attempt, plans),
            None => Planned { attempt: None, plans: vec![query.plan_locally().await?], is_load: false },
        };
        for plan in &mut self.current.plans {
            *plan = make_interruptible(&query.ctx, plan.clone()).map_err(from_datafusion)?;
        }
        let place = self.current.attempt.as_ref().map_or("the home alone".to_owned(), |attempt| {
            format!("nodes {}", attempt.nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "))
        });
        self.exec.retries.lock().push(format!("{}; then on {place}", cause.message()));
        Ok(())
    }
}

fn report_other_rows() -> Error {
    Error::new(SqlState::CONNECTION_FAILURE, "a node was lost, and the query returned other rows when it ran again")
        .hint("Run the query again.")
}

impl fmt::Debug for DistributedQueryExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fmt_as(DisplayFormatType::Default, f)
    }
}

impl DisplayAs for DistributedQueryExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let attempt = self.find_shown().attempt.as_ref();
        let (nodes, stages) = attempt.map_or((1, 0), |attempt| (attempt.nodes.len(), attempt.links.len()));
        write!(f, "DistributedQueryExec: nodes={nodes}, stages={stages}")?;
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
        let (exec, current, returned) = (self.clone(), self.first.clone(), Returned::Nothing);
        let run = Box::new(Run { exec, context, current, excluded: Vec::new(), rows: None, returned });
        let rows = stream::try_unfold(run, |mut run| async move {
            Ok(run.next_batch().await.map_err(to_datafusion)?.map(|batch| (batch, run)))
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(
            self.schema(),
            rows.map_ok(move |rows| rows.record_output(&metrics)),
        )))
    }

    fn children(&self) -> Vec<&Plan> {
        self.find_shown().plans.iter().collect()
    }

    fn with_new_children(self: Arc<Self>, plans: Vec<Plan>) -> Result<Plan> {
        let first = Planned { plans, ..self.first.clone() };
        Ok(Arc::new(DistributedQueryExec { first, ..DistributedQueryExec::clone(&self) }))
    }

    fn statistics_from_inputs(&self, _: &[Arc<Statistics>], _: &StatisticsArgs) -> Result<Arc<Statistics>> {
        match self.first.is_load {
            true => Ok(Arc::new(Statistics::new_unknown(&self.schema()))),
            false => StatisticsContext::new().compute(self.first.plans[0].as_ref(), &StatisticsArgs::new()),
        }
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }
}
