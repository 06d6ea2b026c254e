//! Runs a fragment for another node.

use sightline_context::meter::ReadMeter;
use sightline_context::supervision::supervise_plan;
use sightline_macros::boxed;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::logical_expr::LogicalPlan;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{SendableRecordBatchStream, execute_stream};
use futures::TryStreamExt;
use prost::Message;
use sightline_context::database::Database;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_passes::walk::Walk;
use sightline_plan::distribute::{choose_state, create_task};
use sightline_plan::interrupt::make_interruptible;
use sightline_storage::snapshot::TableSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use crate::Fragments;
use crate::fingerprint::{hash_fragment, hash_types};
use crate::fragment::{Finder, Fragment, Kind, runs_inputs_once};
use crate::physical::plan_share;
use crate::protocol::{Request, Response, TableRows, encode_batch, invalid_message};
use crate::statement::{catch_up, open_context, plan_on_worker};
use crate::tables::restore_table;
use crate::transport::{Channel, FRAME_BYTES_MAX};

/// A node that needs longer to apply the statement's snapshot declines.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// Responds to one request.
///
/// # Errors
/// 08006 if the home has closed the channel, which is how it cancels.
#[boxed]
pub async fn serve_request(database: &Arc<Database>, request: &[u8], channel: &mut dyn Channel) -> Result<()> {
    let fragments = Fragments::of(database);
    let last = match fragments.slots.try_acquire() {
        Ok(_slot) => Box::pin(run_request(database, request, channel)).await?,
        Err(_) => Response::Busy,
    };
    match last {
        Response::Done | Response::Failed(_) => fragments.served.fetch_add(1, Ordering::Relaxed),
        Response::Busy | Response::Declined(_) => fragments.declined.fetch_add(1, Ordering::Relaxed),
        Response::Batch(_) | Response::NeedsHotRows => 0,
    };
    channel.send(&last.encode()).await
}

/// Sends the batches, and returns the response that ends them.
async fn run_request(database: &Arc<Database>, request: &[u8], channel: &mut dyn Channel) -> Result<Response> {
    let mut rows = match run_while_open(channel, Box::pin(start_fragment(database, request))).await? {
        Ok(Some(rows)) => rows,
        Ok(None) => return Ok(Response::NeedsHotRows),
        Err(error) => return Ok(Response::Declined(error.message().to_owned())),
    };
    loop {
        let batch = match run_while_open(channel, rows.try_next()).await? {
            Ok(Some(batch)) if batch.num_rows() == 0 => continue,
            Ok(Some(batch)) => encode_batch(batch),
            Ok(None) => return Ok(Response::Done),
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
        () = channel.wait_closed() => Err(Error::new(SqlState::CONNECTION_FAILURE, "the home has ended the fragment")),
        output = work => Ok(output),
    }
}

/// Returns none if the request must be repeated with hot rows. An error is a reason to decline.
async fn start_fragment(database: &Arc<Database>, encoded: &[u8]) -> Result<Option<SendableRecordBatchStream>> {
    let request = Request::decode(encoded).map_err(|_| invalid_message())?;
    if request.version != database.options.version {
        return Err(decline("it runs another version"));
    }
    let caught_up = tokio::time::timeout(CATCH_UP_TIMEOUT, catch_up(database, &request.statement)).await;
    caught_up.map_err(|_| decline("it lags behind"))??;
    let ctx = open_context(database, &request.statement)?;
    ctx.limits.meter().renew_lease().await?;
    // The frame, the decoded request, and its hot rows.
    let reservation = MemoryConsumer::new("fragment").register(&ctx.memory.pool());
    reservation.try_grow(3 * encoded.len()).map_err(from_datafusion)?;
    let plan = plan_on_worker(&ctx, &request.statement).await?.ok_or_else(plan_differs)?;
    let fragment = find_fragment(&plan, request.fingerprint)?;
    let Some(tables) = restore_tables(&ctx, &fragment, &request)? else { return Ok(None) };
    let plan = fragment.replace_tables(tables).map_err(from_datafusion)?;
    let state = choose_state(&ctx, &plan);
    let plan = plan_share(&ctx, fragment.kind, plan, &state.state).await.map_err(from_datafusion)?.plan;
    if hash_types(&plan.schema()) != request.output_types {
        return Err(plan_differs());
    }
    let task = create_task(&ctx, &state)?;
    let rows = supervise_plan(|| execute_stream(make_interruptible(&ctx, plan)?, task)).map_err(from_datafusion)?;
    let schema = rows.schema();
    let rows = rows.inspect_ok(move |_| {
        let _held = &reservation;
    });
    Ok(Some(Box::pin(RecordBatchStreamAdapter::new(schema, rows))))
}

fn find_fragment(plan: &LogicalPlan, fingerprint: u64) -> Result<Fragment> {
    let (mut finder, mut matches) = (Finder::default(), Vec::new());
    let visited = plan.apply(|node| {
        matches.extend(finder.visit(node).filter(|fragment| hash_fragment(&fragment.plan) == fingerprint));
        Ok(if runs_inputs_once(node) { TreeNodeRecursion::Continue } else { TreeNodeRecursion::Jump })
    });
    visited.map_err(from_datafusion)?;
    // Matches of result rows differ only in column selections. Others could differ in what a display omits.
    let is_unique = matches.iter().all(|each| each.kind == Kind::Rows || each.plan == matches[0].plan);
    matches.into_iter().next().filter(|_| is_unique).ok_or_else(plan_differs)
}

fn restore_tables(
    ctx: &QueryContext,
    fragment: &Fragment,
    request: &Request,
) -> Result<Option<Vec<Arc<TableSnapshot>>>> {
    let restore =
        |rows: &TableRows| restore_table(ctx.snapshot.tables.get(&TableId(rows.table)).ok_or_else(plan_differs)?, rows);
    let whole = request.tables.iter().map(restore).collect::<Result<Option<Vec<_>>>>()?;
    let Some((whole, share)) = whole.zip(restore(&request.share)?) else { return Ok(None) };
    let split = fragment.scans.iter().position(|scan| scan.split_key == Some(request.split_key));
    let split = split.ok_or_else(plan_differs)?;
    let tables = fragment.scans.iter().enumerate().map(|(n, scan)| {
        let candidates = if n == split { std::slice::from_ref(&share) } else { &whole[..] };
        candidates.iter().find(|rows| rows.def.id == scan.table.snapshot().def.id).cloned().ok_or_else(plan_differs)
    });
    tables.collect::<Result<_>>().map(Some)
}

fn decline(reason: &str) -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, reason)
}

fn plan_differs() -> Error {
    decline("its plan differs")
}
