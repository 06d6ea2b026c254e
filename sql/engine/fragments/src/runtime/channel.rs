//! Carries the library's calls to other nodes over peer streams, in place of its gRPC.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use datafusion::common::{Result, internal_datafusion_err, not_impl_err};
use datafusion::execution::TaskContext;
use datafusion::physical_plan::metrics::ExecutionPlanMetricsSet;
use datafusion_distributed::{
    ChannelResolver, CoordinatorToWorkerMsg, ExecuteTaskRequest, GetWorkerInfoRequest, GetWorkerInfoResponse,
    SetPlanRequest, TaskKey, WorkerChannel, WorkerToCoordinatorMsg,
};
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use http::HeaderMap;
use parking_lot::Mutex;
use sightline_functions::error::to_datafusion;
use sightline_storage::cluster::NodeId;
use sightline_types::error::{Error, SqlState};
use tokio::sync::{mpsc, watch};
use url::Url;

use super::execution::{Execution, find_execution};
use crate::protocol::{Fetch, Request, Response, SetPlan, invalid_message, read_batch};
use crate::transport::Channel;
use crate::{Batches, Fragments};

/// How long a node's own task waits for the requests to other nodes to leave. Once it runs, it can occupy every thread.
const HEAD_START: Duration = Duration::from_millis(20);

/// What an execution knows of its messages.
#[derive(Default)]
pub(crate) struct Traffic {
    /// Each reader takes the rows of its senders one after another.
    pub is_ordered: bool,
    /// At the home: what is to be sent to each worker on the stream that has opened the query.
    pub controls: HashMap<NodeId, mpsc::UnboundedSender<Request>>,
    /// The nodes that could not be reached.
    pub lost: Arc<Mutex<Vec<NodeId>>>,
    /// The number of requests for rows that are being sent.
    unsent: watch::Sender<usize>,
    /// For each stage, under the key of its first task: the task whose rows are read now.
    turns: Mutex<HashMap<TaskKey, watch::Sender<usize>>>,
}

impl Traffic {
    pub(crate) fn new(is_ordered: bool) -> Traffic {
        Traffic { is_ordered, ..Traffic::default() }
    }

    /// Delays rows until those of the tasks before have ended.
    fn await_turn(&self, key: TaskKey, rows: Batches) -> Batches {
        let turn = self.turns.lock().entry(TaskKey { task_number: 0, ..key }).or_default().clone();
        let mut current = turn.subscribe();
        let wait = async move {
            drop(current.wait_for(|current| *current == key.task_number).await);
            rows
        };
        let pass_on = stream::once(async move { turn.send_modify(|current| *current += 1) });
        stream::once(wait).flatten().chain(pass_on.filter_map(|()| std::future::ready(None))).boxed()
    }
}

pub(super) fn format_url(node: NodeId) -> Url {
    Url::parse(&format!("node:{}", node.0)).expect("a number is a valid path")
}

pub(super) struct Resolver(pub Weak<Execution>);

#[async_trait]
impl ChannelResolver for Resolver {
    async fn get_worker_client_for_url(&self, url: &Url) -> Result<Box<dyn WorkerChannel>> {
        let node = url.path().parse().map_err(|_| internal_datafusion_err!("{url} names no node"))?;
        Ok(Box::new(Peer { execution: find_execution(&self.0)?, node: NodeId(node) }))
    }
}

/// It may be this node.
struct Peer {
    execution: Arc<Execution>,
    node: NodeId,
}

impl Peer {
    fn is_local(&self) -> bool {
        self.node == self.execution.ctx.database.engine.node()
    }

    fn read_local(&self, fetch: Fetch) -> Batches {
        let (execution, mut unsent) = (Arc::downgrade(&self.execution), self.execution.traffic.unsent.subscribe());
        let open = async move {
            tokio::task::yield_now().await;
            drop(tokio::time::timeout(HEAD_START, unsent.wait_for(|count| *count == 0)).await);
            find_execution(&execution)?.open_output(&fetch).await
        };
        stream::once(open).try_flatten().boxed()
    }

    async fn read_remote(&self, fetch: Fetch) -> Batches {
        let (node, traffic) = (self.node, &self.execution.traffic);
        let send = async {
            let mut channel = Fragments::of(&self.execution.ctx.database).connect(node).await?;
            channel.send(&Request::Fetch(fetch).to_frame()).await.map(|()| channel)
        };
        traffic.unsent.send_modify(|count| *count += 1);
        let channel = send.await;
        traffic.unsent.send_modify(|count| *count -= 1);
        let lost = traffic.lost.clone();
        let report_loss = move |error: Error| {
            lost.lock().push(node);
            let message = format!("node {node} was lost while it ran part of the query");
            to_datafusion(Error::new(SqlState::CONNECTION_FAILURE, message).hint("Run the query again.").source(error))
        };
        let receive = |channel: sightline_types::error::Result<Box<dyn Channel>>| async move {
            let mut channel = channel?;
            let response = Response::decode(channel.receive().await?)?;
            Ok((response, channel))
        };
        let rows = stream::try_unfold((channel, report_loss), move |(channel, report_loss)| async move {
            let (response, channel) = receive(channel).await.map_err(&report_loss)?;
            let end = match response {
                Response::Batch(batch) => {
                    return Ok(Some((read_batch(&batch).map_err(to_datafusion)?, (Ok(channel), report_loss))));
                }
                Response::Done(_) => Ok(None),
                Response::Failed(error) => Err(error),
                Response::Busy | Response::Progress | Response::Declined(_) => Err(invalid_message()),
            };
            channel.release();
            end.map_err(to_datafusion)
        });
        rows.boxed()
    }
}

#[async_trait]
impl WorkerChannel for Peer {
    /// Nothing comes back: a worker that lacks the plan fails its readers.
    async fn coordinator_channel(
        &mut self,
        _: HeaderMap,
        request: SetPlanRequest,
        _: BoxStream<'static, CoordinatorToWorkerMsg>,
        _: ExecutionPlanMetricsSet,
        context: &Arc<TaskContext>,
    ) -> Result<BoxStream<'static, Result<WorkerToCoordinatorMsg>>> {
        let (task, task_count) = (request.task_key.into(), request.task_count as u64);
        let message = SetPlan { task, task_count, plan: request.plan.encode(context)? };
        match self.execution.traffic.controls.get(&self.node) {
            Some(control) => drop(control.send(Request::SetPlan(message))),
            None => self.execution.set_plan(message).await?,
        }
        Ok(stream::empty().boxed())
    }

    async fn execute_task(
        &mut self,
        _: HeaderMap,
        request: ExecuteTaskRequest,
        _: ExecutionPlanMetricsSet,
        context: &Arc<TaskContext>,
    ) -> Result<Vec<Batches>> {
        assert_eq!(request.target_partition_end - request.target_partition_start, 1, "a task reads one partition");
        let (key, traffic) = (request.task_key, &self.execution.traffic);
        let fetch = Fetch::new(self.execution.id, request, context)?;
        let rows = if self.is_local() { self.read_local(fetch) } else { self.read_remote(fetch).await };
        Ok(vec![if traffic.is_ordered { traffic.await_turn(key, rows) } else { rows }])
    }

    async fn get_worker_info(&mut self, _: GetWorkerInfoRequest) -> Result<GetWorkerInfoResponse> {
        not_impl_err!("versions are compared when a query is opened")
    }
}
