//! Runs one attempt at a query from its home.
//!
//! The home opens the query on every worker, and waits until all have planned their tasks. So a worker that declines costs
//! no work, and no node is asked for rows of a query that it does not know. The stream that has opened the query stays
//! open: it carries the library's plans, and closing it cancels the worker's tasks.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use datafusion::common::runtime::SpawnedTask;
use datafusion::execution::TaskContext;
use datafusion::physical_plan::execute_stream;
use futures::{StreamExt, TryStreamExt, future, stream};
use parking_lot::Mutex;
use prost::Message;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_storage::cluster::NodeId;
use sightline_storage::table::Lease;
use sightline_types::error::{Error, Result, SqlState};
use tokio::sync::mpsc;

use crate::protocol::{Report, Request, Response, Warning, invalid_message};
use crate::runtime::channel::Traffic;
use crate::runtime::execution::{Execution, ExecutionGuard};
use crate::runtime::link::Link;
use crate::task::Task;
use crate::transport::Channel;
use crate::{Batches, Fragments, Plan};

/// A query that is planned for some nodes.
pub(crate) struct Attempt {
    pub id: u64,
    /// The home is the last.
    pub nodes: Vec<NodeId>,
    pub is_ordered: bool,
    /// Whether a file is cut where a row may not begin.
    pub has_guesses: bool,
    pub links: Vec<Arc<Link>>,
    /// For each worker, the frame that opens the query.
    pub requests: Vec<Vec<u8>>,
    /// The workers that have declined or were lost.
    pub failed: Arc<Mutex<Vec<NodeId>>>,
    /// Set if its last stage writes, until it starts.
    pub lease: Mutex<Option<Lease>>,
}

impl Attempt {
    /// `plans` are the home's own plan, and then its task of each stage.
    pub(crate) async fn start(
        &self,
        ctx: &Arc<QueryContext>,
        plans: &[Plan],
        context: Arc<TaskContext>,
    ) -> Result<Batches> {
        let fragments = Fragments::of(&ctx.database);
        fragments.sent.fetch_add(self.requests.len() as u64, Ordering::Relaxed);
        let opens = self.nodes.iter().zip(&self.requests).map(|(&node, request)| async move {
            open_query(fragments, node, request).await.inspect_err(|_| self.failed.lock().push(node))
        });
        let channels = future::join_all(opens).await.into_iter().collect::<Result<Vec<_>>>()?;
        let (mut traffic, mut controls) = (Traffic::new(self.is_ordered), Vec::new());
        traffic.lost = self.failed.clone();
        for (&node, channel) in self.nodes.iter().zip(channels) {
            let (sender, receiver) = mpsc::unbounded_channel();
            traffic.controls.insert(node, sender);
            let failed = self.failed.clone();
            controls.push(SpawnedTask::spawn(async move {
                control_worker(channel, receiver).await.inspect_err(|_| failed.lock().push(node)).ok()
            }));
        }
        let tasks = self.links.iter().zip(&plans[1..]);
        let tasks = tasks.map(|(link, plan)| Task { link: link.clone(), plan: Some(plan.clone()) }).collect();
        let guard = Execution::start(self.id, ctx, self.nodes.clone(), tasks, context.clone(), traffic);
        guard.0.connect_gathers();
        let rows = execute_stream(plans[0].clone(), context).map_err(from_datafusion)?;
        let finish = stream::once(finish_query(guard, controls, self.links.clone()));
        Ok(rows.chain(finish.filter_map(|()| future::ready(None))).into_stream().boxed())
    }
}

/// A refusal is an error of class 53.
async fn open_query(fragments: &Fragments, node: NodeId, request: &[u8]) -> Result<Box<dyn Channel>> {
    let exchange = async {
        let mut channel = fragments.connect(node).await?;
        channel.send(request).await?;
        Result::<_>::Ok((Response::decode(channel.receive().await?)?, channel))
    };
    let (response, channel) = exchange.await.inspect_err(|_| fragments.pause_node(node))?;
    let reason = match response {
        Response::Done(_) => return Ok(channel),
        Response::Declined(reason) => reason,
        Response::Busy => {
            fragments.pause_node(node);
            "it is busy".to_owned()
        }
        Response::Batch(_) | Response::Progress | Response::Failed(_) => return Err(invalid_message()),
    };
    channel.release();
    Err(Error::new(SqlState::INSUFFICIENT_RESOURCES, format!("node {node} has declined: {reason}")))
}

/// Sends a worker its messages, up to the last one, which it answers.
async fn control_worker(
    mut channel: Box<dyn Channel>,
    mut requests: mpsc::UnboundedReceiver<Request>,
) -> Result<Report> {
    loop {
        let request = tokio::select! {
            request = requests.recv() => request,
            () = channel.wait_closed() => None,
        };
        let request = request.ok_or_else(|| Error::new(SqlState::CONNECTION_FAILURE, "a worker has left the query"))?;
        channel.send(&request.to_frame()).await?;
        if matches!(request, Request::Finish(())) {
            let Response::Done(report) = Response::decode(channel.receive().await?)? else {
                return Err(invalid_message());
            };
            channel.release();
            return Report::decode(report).map_err(|_| invalid_message());
        }
    }
}

/// All rows have arrived, so a worker that is lost now only lacks its figures.
async fn finish_query(guard: ExecutionGuard, controls: Vec<SpawnedTask<Option<Report>>>, links: Vec<Arc<Link>>) {
    let execution = &guard.0;
    execution.traffic.controls.values().for_each(|control| drop(control.send(Request::Finish(()))));
    let mut reports = Vec::from_iter(future::join_all(controls).await.into_iter().map(|report| report.ok().flatten()));
    let warnings = reports.iter_mut().flatten().flat_map(|report| report.warnings.drain(..));
    warnings.filter_map(Warning::into_notice).for_each(|notice| execution.ctx.limits.push_notice_once(notice));
    reports.push(Some(Report { tasks: execution.list_reports(), warnings: Vec::new() }));
    for link in links {
        for (task, report) in link.tasks.lock().iter_mut().rev().zip(reports.iter().rev()) {
            task.report = report.as_ref().and_then(|report| report.tasks.get(link.position).copied());
        }
    }
}
