//! Answers the requests of other nodes: to take part in a query, for the rows of a task, to load a piece, and to merge parts.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use datafusion::common::Result as PlanResult;
use datafusion::execution::memory_pool::MemoryConsumer;
use futures::TryStreamExt;
use prost::Message;
use sightline_context::database::Database;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_macros::boxed;
use sightline_plan::PlannerRuntime;
use sightline_plan::distribute::create_task;
use sightline_plan::interrupt::{await_planning, make_interruptible};
use sightline_plan::refine::attach_key_expressions;
use sightline_plan::runtime::CachedSessionState;
use sightline_storage::cluster::NodeId;
use sightline_types::error::{Error, Result, SqlState};

use crate::Fragments;
use crate::codec::functions::Functions;
use crate::codec::plan::PlanDecoder;
use crate::load::serve_piece;
use crate::maintenance::serve_compaction;
use crate::protocol::{Fetch, Open, Request, Response, TableRows, describe_version, encode_batch, invalid_message};
use crate::runtime::channel::Traffic;
use crate::runtime::execution::{Execution, ExecutionGuard, report_end};
use crate::statement::{OpenedFiles, join_statement, plan_on_worker};
use crate::tables::restore_table;
use crate::task::{Task, plan_task};
use crate::transport::{Channel, FRAME_BYTES_MAX};

/// Responds to one request.
///
/// # Errors
/// 08006 if the other node has closed the channel, which is how it cancels; 08P01.
#[boxed]
pub async fn serve_request(database: &Arc<Database>, request: &[u8], channel: &mut dyn Channel) -> Result<()> {
    let last = match Request::from_frame(request)? {
        Request::Open(open) => Box::pin(serve_query(database, &open, request.len(), channel)).await?,
        Request::Fetch(fetch) => serve_rows(Fragments::of(database), &fetch, channel).await?,
        Request::Compact(compact) => Box::pin(serve_compaction(database, &compact, channel)).await,
        Request::Piece(piece) => Box::pin(serve_piece(database, &piece, channel)).await,
        Request::SetPlan(_) | Request::Finish(()) => return Err(invalid_message()),
    };
    channel.send(&last.encode()).await
}

/// Runs this node's tasks until the home has all rows, and returns the last response.
async fn serve_query(
    database: &Arc<Database>,
    open: &Open,
    bytes: usize,
    channel: &mut dyn Channel,
) -> Result<Response> {
    let fragments = Fragments::of(database);
    let decline = |response| {
        fragments.declined.fetch_add(1, Ordering::Relaxed);
        Ok(response)
    };
    let Ok(_slot) = fragments.slots.try_acquire() else { return decline(Response::Busy) };
    let (guard, _request) = match run_while_open(channel, Box::pin(start_execution(database, open, bytes))).await? {
        Ok(started) => started,
        Err(error) => return decline(Response::Declined(error.message().to_owned())),
    };
    fragments.served.fetch_add(1, Ordering::Relaxed);
    channel.send(&Response::Done(Default::default()).encode()).await?;
    loop {
        match Request::from_frame(&channel.receive().await?)? {
            // The task's readers get its error.
            Request::SetPlan(message) => drop(guard.0.set_plan(message).await),
            Request::Finish(()) => {
                return Ok(Response::Done(guard.0.build_report().encode_to_vec().into()));
            }
            Request::Open(_) | Request::Fetch(_) | Request::Compact(_) | Request::Piece(_) => {
                return Err(invalid_message());
            }
        }
    }
}

/// Sends the batches, and returns the response that ends them.
async fn serve_rows(fragments: &Fragments, fetch: &Fetch, channel: &mut dyn Channel) -> Result<Response> {
    let execution = fragments.executions.lock().get(&fetch.query).cloned();
    let open = async { execution.ok_or_else(report_end)?.open_output(fetch).await };
    let mut rows = match run_while_open(channel, open).await? {
        Ok(rows) => rows,
        Err(error) => return Ok(Response::Failed(from_datafusion(error))),
    };
    loop {
        let batch = match run_while_open(channel, rows.try_next()).await? {
            Ok(Some(batch)) => encode_batch(batch),
            Ok(None) => return Ok(Response::Done(Default::default())),
            Err(error) => Err(from_datafusion(error)),
        };
        match batch {
            Ok(batch) if batch.len() < FRAME_BYTES_MAX => channel.send(&Response::Batch(batch).encode()).await?,
            Ok(_) => {
                let error = Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "rows are too large to send to another node");
                return Ok(Response::Failed(error.hint("Set distributed_queries to off for this query.")));
            }
            Err(error) => return Ok(Response::Failed(error)),
        }
    }
}

async fn run_while_open<T>(channel: &mut dyn Channel, work: impl Future<Output = T>) -> Result<T> {
    tokio::select! {
        // The work comes last, because it uses up the task's budget.
        biased;
        () = channel.wait_closed() => Err(Error::new(SqlState::CONNECTION_FAILURE, "the other node has ended the request")),
        output = work => Ok(output),
    }
}

/// Also returns the memory that is reserved for the request. An error is a reason to decline.
async fn start_execution(
    database: &Arc<Database>,
    open: &Open,
    bytes: usize,
) -> Result<(ExecutionGuard, impl Send + use<>)> {
    if open.version != describe_version(database) {
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "it runs another version"));
    }
    let home = NodeId(*open.nodes.last().ok_or_else(invalid_message)?);
    let ctx = join_statement(database, &open.statement, home, &open.scans).await?;
    // The frame, the decoded request, and its hot rows.
    let reservation = MemoryConsumer::new("distributed request").register(&ctx.memory.pool());
    reservation.try_grow(3 * bytes).map_err(from_datafusion)?;
    let files = open.files.iter().map(|share| Ok((share.name.clone(), share.open(&ctx)?)));
    let files = files.collect::<Result<Vec<_>>>()?;
    let planned = plan_on_worker(&ctx, &open.statement, files.clone()).await?;
    // The home has sent those of planning itself.
    ctx.limits.0.notices.lock().clear();
    let functions = Functions::new(&ctx, planned.as_ref()).map_err(from_datafusion)?;
    let state = PlannerRuntime::of(database).ready(&ctx.settings, open.parallelism().into());
    let planning = async { plan_tasks(&ctx, open, files, &functions, &state).await.map_err(from_datafusion) };
    let tasks = await_planning(&ctx, Box::pin(planning)).await?;
    let (nodes, context) = (open.nodes.iter().copied().map(NodeId).collect(), create_task(&ctx, &state)?);
    Ok((Execution::start(open.id, &ctx, nodes, tasks, context, Traffic::new(open.is_ordered)), reservation))
}

async fn plan_tasks(
    ctx: &Arc<QueryContext>,
    open: &Open,
    files: OpenedFiles,
    functions: &Functions,
    state: &CachedSessionState,
) -> PlanResult<Vec<Task>> {
    let restore = |rows: &TableRows| {
        Ok((ctx.database.table(restore_table(&ctx.snapshot, rows)?, ctx.identity.tenant, &ctx.memory), rows.slice))
    };
    let mut tables = open.scans.iter().map(restore).collect::<Result<Vec<_>>>().map_err(to_datafusion)?.into_iter();
    let (mut stages, mut tasks, mut files) = (Vec::new(), Vec::new(), files.into_iter().map(|(_, files)| files));
    let load = open.load.as_ref().map(|load| load.to_load(ctx).map(Arc::new)).transpose().map_err(to_datafusion)?;
    for message in &open.stages {
        let (stage, schema) = message.to_stage(&mut PlanDecoder {
            functions,
            stages: &stages,
            tables: &mut tables,
            files: &mut files,
        })?;
        let plan = stage.is_spread.then(|| attach_key_expressions(ctx, stage.plan.clone())).transpose()?;
        let load = load.as_ref().filter(|_| stages.len() + 1 == open.stages.len());
        let mut task = plan_task(&stage, &stages, plan, Some(schema), load, &state.state).await?;
        task.plan = task.plan.map(|plan| make_interruptible(ctx, plan)).transpose()?;
        tasks.push(task);
        stages.push(Arc::new(stage));
    }
    Ok(tasks)
}
