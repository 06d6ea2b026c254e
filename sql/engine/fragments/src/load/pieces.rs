//! Deals the [pieces](sightline_session::exec::write::pieces) of a load to the nodes, each of which loads one at a time.
//!
//! A node that fails gets no further piece, and its own goes back to the queue. What is left at the end, the home loads.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use datafusion::common::runtime::SpawnedTask;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::future::join_all;
use futures::{FutureExt, StreamExt, stream};
use parking_lot::Mutex;
use prost::Message;
use sightline_context::database::Database;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::registry::entries;
use sightline_plan::destination::Destination;
use sightline_session::exec::write::pieces::{LoadedPiece, LoadedPieces, PieceJob, PieceReader, WrittenPiece};
use sightline_storage::cluster::NodeId;
use sightline_storage::failpoint;
use sightline_storage::table::PartMessage;
use sightline_types::error::{Error, Result, SqlState};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use super::{Load, LoadMessage};
use crate::Fragments;
use crate::holder::{Holder, hold_lease, report_refusal};
use crate::home::{is_alike, is_known};
use crate::protocol::{Request, Response, Statement, Warning, describe_version, invalid_message};
use crate::query_exec::is_fault_of_writer;
use crate::statement::{describe_statement, join_statement};
use crate::transport::Channel;

#[derive(Message)]
pub(crate) struct PieceRequest {
    #[prost(string, tag = "1")]
    version: String,
    #[prost(uint64, tag = "2")]
    home: u64,
    #[prost(message, required, tag = "3")]
    statement: Statement,
    #[prost(message, required, tag = "4")]
    load: LoadMessage,
    /// Of its [`PieceReader`].
    #[prost(string, tag = "5")]
    kind: String,
    #[prost(bytes = "bytes", tag = "6")]
    piece: Bytes,
}

#[derive(Message)]
struct PieceResult {
    #[prost(message, repeated, tag = "1")]
    parts: Vec<PartMessage>,
    #[prost(uint64, tag = "2")]
    bytes: u64,
    #[prost(bytes = "bytes", tag = "3")]
    report: Bytes,
    #[prost(message, repeated, tag = "4")]
    warnings: Vec<Warning>,
}

/// Implements [`Dealer::list_workers`](sightline_session::exec::write::pieces::Dealer::list_workers).
pub(crate) fn list_workers(ctx: &QueryContext, destination: &Destination, is_forced: bool) -> Vec<NodeId> {
    let (database, tenant, fragments) = (&ctx.database, ctx.identity.tenant, Fragments::of(&ctx.database));
    let committed = database.engine.snapshot(tenant);
    let can_share =
        committed.is_ok_and(|committed| is_alike(ctx, &committed) && is_known(ctx, &committed, destination));
    let mut workers = fragments.list_workers(database, tenant, is_forced).unwrap_or_default();
    workers.retain(|node| can_share && (is_forced || !fragments.has_paused_loads(*node, tenant)));
    workers
}

struct Waiting {
    piece: Bytes,
    result: oneshot::Sender<Result<(LoadedPiece, MemoryReservation)>>,
}

struct Round {
    job: PieceJob,
    waiting: Mutex<VecDeque<Waiting>>,
}

/// Implements [`Dealer::deal`](sightline_session::exec::write::pieces::Dealer::deal).
pub(crate) fn deal_pieces(job: PieceJob, workers: &[NodeId], pieces: Vec<Bytes>) -> LoadedPieces {
    let enqueue = |piece| {
        let (result, receiver) = oneshot::channel();
        (Waiting { piece, result }, receiver)
    };
    let (waiting, results): (VecDeque<_>, Vec<_>) = pieces.into_iter().map(enqueue).unzip();
    let round = Arc::new(Round { job, waiting: Mutex::new(waiting) });
    // Tasks of their own, so that the nodes go on while the caller is busy with a piece. The home always takes part.
    let first_pieces = Vec::from_iter(std::iter::from_fn(|| round.take_piece()).take(workers.len() + 1));
    let mut first_pieces = first_pieces.into_iter();
    let own = first_pieces.next_back();
    let employ = |(first, &node): (Waiting, &NodeId)| SpawnedTask::spawn(round.clone().work_on(node, first));
    let others = Vec::from_iter(first_pieces.zip(workers).map(employ));
    let home = SpawnedTask::spawn(async move {
        round.work_here(own).await;
        drop(join_all(others).await);
        round.work_here(round.take_piece()).await;
    });
    let results = stream::iter(results).then(move |result| {
        let _running = &home;
        result.map(|result| Ok(result.map_err(|_| Error::internal("the load of a piece ended early"))??.0))
    });
    results.boxed()
}

impl Round {
    fn take_piece(&self) -> Option<Waiting> {
        self.waiting.lock().pop_front()
    }

    /// The report counts as memory until the caller takes it.
    fn deliver(&self, waiting: Waiting, loaded: Result<LoadedPiece>) {
        let memory = MemoryConsumer::new("loaded piece").register(&self.job.ctx.memory.loads());
        let reserved = loaded.and_then(|piece| {
            memory.try_grow(piece.report.len()).map_err(from_datafusion)?;
            Ok((piece, memory))
        });
        drop(waiting.result.send(reserved));
    }

    async fn work_here(&self, mut next: Option<Waiting>) {
        while let Some(waiting) = next {
            let loaded = self.job.load_here(&waiting.piece).await;
            self.deliver(waiting, loaded);
            next = self.take_piece();
        }
    }

    async fn work_on(self: Arc<Self>, node: NodeId, first: Waiting) {
        let (fragments, tenant) = (Fragments::of(&self.job.ctx.database), self.job.ctx.identity.tenant);
        let mut next = Some(first);
        while let Some(waiting) = next {
            fragments.sent.fetch_add(1, Ordering::Relaxed);
            match Box::pin(self.load_on(node, waiting.piece.clone())).await {
                // A limit would be reached on any node.
                Err(error) if is_fault_of_writer(&error) && error.code() != SqlState::PROGRAM_LIMIT_EXCEEDED => {
                    fragments.retried.fetch_add(1, Ordering::Relaxed);
                    if error.code() != SqlState::INSUFFICIENT_RESOURCES {
                        // The message may quote values.
                        tracing::warn!(node = node.0, %tenant, code = %error.code(), "a node has failed a piece of a load");
                        fragments.pause_loads(node, tenant);
                    }
                    return self.waiting.lock().push_front(waiting);
                }
                loaded => self.deliver(waiting, loaded),
            }
            next = self.take_piece();
        }
    }

    async fn load_on(&self, node: NodeId, piece: Bytes) -> Result<LoadedPiece> {
        let PieceJob { ctx, destination, reader } = &self.job;
        let (holder, lease) = (Holder::connect(&ctx.database, node).await?, self.job.open_lease());
        // Checked for each piece, so that a long load survives a change to another table.
        let committed = ctx.database.engine.snapshot(ctx.identity.tenant)?;
        if !is_alike(ctx, &committed) || !is_known(ctx, &committed, destination) {
            lease.release();
            return Err(report_refusal("the catalog has changed"));
        }
        let request = PieceRequest {
            version: describe_version(&ctx.database),
            home: ctx.database.engine.node().0,
            statement: describe_statement(ctx, &committed, None)?,
            load: LoadMessage::new(&Load {
                ctx: ctx.clone(),
                mapping: destination.mapping.clone(),
                grant: lease.grant(),
            })?,
            kind: reader.kind.to_owned(),
            piece,
        };
        drop(committed);
        let result = holder.request(&Request::Piece(Box::new(request)).to_frame()).await?;
        let PieceResult { parts, bytes, report, warnings } =
            PieceResult::decode(result).map_err(|_| invalid_message())?;
        warnings.into_iter().filter_map(Warning::into_notice).for_each(|notice| ctx.limits.push_notice_once(notice));
        let parts = parts.into_iter().map(PartMessage::into_meta).collect::<Result<_>>()?;
        LoadedPiece::new(lease, WrittenPiece { parts, bytes, report })
    }
}

/// Loads a piece for another node.
pub(crate) async fn serve_piece(
    database: &Arc<Database>,
    request: &PieceRequest,
    channel: &mut dyn Channel,
) -> Response {
    let (steps, withdrawn) = (Arc::<AtomicU64>::default(), CancellationToken::new());
    let work = withdrawn.run_until_cancelled(Box::pin(write_piece(database, request, steps.clone())));
    let work =
        work.map(|result| result.unwrap_or_else(|| Err(Error::new(SqlState::QUERY_CANCELED, "the load has ended"))));
    hold_lease(database, &request.version, channel, work, || steps.load(Ordering::Relaxed), &withdrawn).await
}

async fn write_piece(database: &Arc<Database>, request: &PieceRequest, steps: Arc<AtomicU64>) -> Result<Bytes> {
    let fragments = Fragments::of(database);
    let joined = join_statement(database, &request.statement, NodeId(request.home), &[]).await;
    (if joined.is_ok() { &fragments.served } else { &fragments.declined }).fetch_add(1, Ordering::Relaxed);
    let Load { ctx, mapping, grant } =
        request.load.to_load(&joined.map_err(|error| report_refusal(error.message()))?)?;
    let reader =
        entries::<PieceReader>().iter().find(|reader| reader.kind == request.kind).ok_or_else(invalid_message)?;
    let WrittenPiece { parts, bytes, report } =
        reader.write_piece(&ctx, (mapping, grant), &request.piece, steps).await?;
    failpoint::pass("lease::loaded");
    fragments.loaded_rows.fetch_add(parts.iter().map(|part| part.rows).sum(), Ordering::Relaxed);
    let warnings = std::mem::take(&mut *ctx.limits.0.notices.lock()).into_iter().map(Warning::from).collect();
    let parts = parts.iter().map(PartMessage::new).collect::<Result<_>>()?;
    Ok(PieceResult { parts, bytes, report, warnings }.encode_to_vec().into())
}
