//! One attempt at a query on one node. It ends when its [`ExecutionGuard`] is dropped, and then all its streams fail.
//!
//! The library's state outlives a query until its cache is swept, so it refers to the execution only weakly.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use datafusion::catalog::Session;
use datafusion::common::{DataFusionError, Result, internal_datafusion_err};
use datafusion::execution::context::QueryPlanner;
use datafusion::execution::{SendableRecordBatchStream, SessionState, SessionStateBuilder, TaskContext};
use datafusion::logical_expr::LogicalPlan;
use datafusion_distributed::{
    DistributedExt, DistributedTaskContext, ExecuteTaskRequest, MaybeEncoded, RouteTasksEvent, RouteTasksEventResponse,
    SessionStateBuilderExt, SetPlanRequest, TaskKey, Worker, WorkerQueryContext,
};
use futures::{FutureExt, StreamExt, TryStreamExt, stream};
use http::HeaderMap;
use parking_lot::Mutex;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_storage::cluster::NodeId;
use sightline_types::error::{Error, SqlState};
use tokio::sync::OnceCell;
use tokio_util::sync::CancellationToken;

use super::channel::{Resolver, Traffic, format_url};
use super::task_exec::{TaskCodec, build_exchange};
use crate::protocol::{Fetch, Report, SetPlan, TaskReport, Warning};
use crate::stage::Exchange;
use crate::task::Task;
use crate::{Batches, Fragments, Plan};

/// For each reader of a task, its rows, until it asks for them.
type Outputs = Arc<Mutex<Vec<Option<SendableRecordBatchStream>>>>;

pub(crate) struct Execution {
    pub id: u64,
    pub ctx: Arc<QueryContext>,
    /// Task `n` of a spread stage runs on node `n`. The home is the last.
    pub nodes: Vec<NodeId>,
    pub(super) tasks: Vec<Task>,
    /// In which our operators run.
    pub(super) context: Arc<TaskContext>,
    pub traffic: Traffic,
    pub(super) ended: CancellationToken,
    worker: Worker,
    outputs: Mutex<HashMap<TaskKey, Arc<OnceCell<Outputs>>>>,
}

pub(crate) struct ExecutionGuard(pub Arc<Execution>);

impl Drop for ExecutionGuard {
    fn drop(&mut self) {
        Fragments::of(&self.0.ctx.database).executions.lock().remove(&self.0.id);
        self.0.ended.cancel();
    }
}

impl Execution {
    /// From now on, other nodes can ask for its rows.
    pub(crate) fn start(
        id: u64,
        ctx: &Arc<QueryContext>,
        nodes: Vec<NodeId>,
        tasks: Vec<Task>,
        context: Arc<TaskContext>,
        traffic: Traffic,
    ) -> ExecutionGuard {
        let execution = Arc::new_cyclic(|own: &Weak<Execution>| {
            let own = own.clone();
            let build_session = move |mut query: WorkerQueryContext| {
                let task =
                    query.builder.config().as_ref().and_then(|given| given.get_extension::<DistributedTaskContext>());
                std::future::ready(find_execution(&own).map(|own| own.configure_session(task).build()))
            };
            let (worker, ended) = (Worker::from_session_builder(build_session), CancellationToken::new());
            Execution { id, ctx: ctx.clone(), nodes, tasks, context, traffic, ended, worker, outputs: Mutex::default() }
        });
        Fragments::of(&ctx.database).executions.lock().insert(id, execution.clone());
        ExecutionGuard(execution)
    }

    /// The library's operators get our settings and the statement's memory pool.
    fn configure_session(self: &Arc<Self>, task: Option<Arc<DistributedTaskContext>>) -> SessionStateBuilder {
        let mut config = self.context.session_config().clone();
        task.into_iter().for_each(|task| config.set_extension(task));
        config.set_distributed_user_codec(TaskCodec(Arc::downgrade(self)));
        config.set_distributed_channel_resolver(Resolver(Arc::downgrade(self)));
        SessionStateBuilder::new().with_config(config).with_runtime_env(self.context.runtime_env())
    }

    /// At the home: lets its operators read the gathered stages. Each starts, with all that it reads, when it is first read.
    pub(crate) fn connect_gathers(self: &Arc<Self>) {
        for task in self.tasks.iter().filter(|task| matches!(task.link.exchange, Exchange::Gather)) {
            let (own, position) = (Arc::downgrade(self), task.link.position);
            let start = async move {
                let session = find_execution(&own)?.plan_gather(position)?;
                let plan = session.query_planner().create_physical_plan(&LogicalPlan::default(), &session).await?;
                plan.execute(0, session.task_ctx())
            };
            task.link.connect(|| stream::once(start).try_flatten().boxed());
        }
    }

    /// The library numbers stages only in its query planner, so this returns a session that plans any query as the gather.
    fn plan_gather(self: &Arc<Self>, position: usize) -> Result<SessionState> {
        let urls = self.nodes.iter().copied().map(format_url).collect::<Vec<_>>();
        // A stage of one task runs at the home.
        let route = move |stage: RouteTasksEvent<'_>| {
            Some(Ok(RouteTasksEventResponse::new(urls[urls.len() - stage.task_count..].to_vec())))
        };
        let planner = Arc::new(FixedPlan(build_exchange(self, position)?));
        let session = self.configure_session(None).with_query_planner(planner).with_distributed_planner();
        Ok(session.with_distributed_route_tasks_handler(route).with_distributed_metrics_collection(false)?.build())
    }

    /// Gives the library the plan of one of this node's tasks.
    pub(crate) async fn set_plan(&self, message: SetPlan) -> Result<()> {
        let request = SetPlanRequest {
            task_key: message.task.to_key(),
            task_count: message.task_count as usize,
            plan: MaybeEncoded::Encoded(message.plan),
            work_unit_feed_declarations: Vec::new(),
            target_worker_url: format_url(self.ctx.database.engine.node()),
            query_start_time_ns: 0,
        };
        let until_end = stream::pending().take_until(self.ended.clone().cancelled_owned());
        self.worker.coordinator_channel(HeaderMap::new(), request, until_end.boxed()).await.map(drop)
    }

    /// The rows of one of this node's tasks for one reader.
    pub(crate) async fn open_output(&self, fetch: &Fetch) -> Result<Batches> {
        let cell = self.outputs.lock().entry(fetch.task.to_key()).or_default().clone();
        let started = self.ended.run_until_cancelled(cell.get_or_try_init(|| self.start_task(fetch))).await;
        let rows = started.ok_or_else(report_end)??.lock().get_mut(fetch.reader as usize).and_then(Option::take);
        let rows = rows.ok_or_else(|| internal_datafusion_err!("the rows of a task were asked for twice"))?;
        Ok(stop_at_end(rows.boxed(), self.ended.clone()))
    }

    /// Opens the outputs for all readers at once, so that those which nobody reads can be freed at the end.
    async fn start_task(&self, fetch: &Fetch) -> Result<Outputs> {
        let request = ExecuteTaskRequest {
            task_key: fetch.task.to_key(),
            target_partition_start: 0,
            target_partition_end: if fetch.head.is_some() { self.nodes.len() } else { 1 },
            producer_head: fetch.to_head(),
        };
        let (outputs, _) = self.worker.execute_task(request).await?;
        let outputs: Outputs = Arc::new(Mutex::new(outputs.into_iter().map(Some).collect()));
        let (unread, ended) = (outputs.clone(), self.ended.clone());
        tokio::spawn(async move {
            ended.cancelled().await;
            // An exchange hands its buffered rows to a stream when that is first polled.
            let unread = std::mem::take(&mut *unread.lock());
            unread.into_iter().flatten().for_each(|mut rows| drop(rows.next().now_or_never()));
        });
        Ok(outputs)
    }

    /// On a worker: its last message.
    pub(crate) fn build_report(&self) -> Report {
        let warnings = std::mem::take(&mut *self.ctx.limits.0.notices.lock());
        Report { tasks: self.list_reports(), warnings: warnings.into_iter().map(Warning::from).collect() }
    }

    /// What this node's tasks have returned, by the positions of their stages.
    pub(crate) fn list_reports(&self) -> Vec<TaskReport> {
        self.tasks.iter().map(|task| *task.link.own.lock()).collect()
    }
}

pub(super) fn find_execution(execution: &Weak<Execution>) -> Result<Arc<Execution>> {
    execution.upgrade().ok_or_else(report_end)
}

pub(crate) fn report_end() -> DataFusionError {
    to_datafusion(Error::new(SqlState::CONNECTION_FAILURE, "a node has lost the query's home"))
}

/// Rows that are cut off end with an error, so that no reader takes them for complete.
pub(super) fn stop_at_end(rows: Batches, ended: CancellationToken) -> Batches {
    let rows = rows.take_until(ended.clone().cancelled_owned());
    let last = stream::once(async move { ended.is_cancelled().then(|| Err(report_end())) });
    rows.chain(last.filter_map(std::future::ready)).boxed()
}

#[derive(Debug)]
struct FixedPlan(Plan);

#[async_impl]
impl QueryPlanner for FixedPlan {
    async fn create_physical_plan(&self, _: &LogicalPlan, _: &dyn Session) -> Result<Plan> {
        Ok(self.0.clone())
    }
}
