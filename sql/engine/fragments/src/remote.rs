//! Fetches the result of one share from its worker, or computes it at home if the worker fails.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use bytes::Bytes;
use datafusion::common::Result as PlanResult;
use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::physical_plan::execute_stream;
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use parking_lot::Mutex;
use prost::Message;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_plan::interrupt::make_interruptible;
use sightline_plan::runtime::CachedSessionState;
use sightline_storage::cluster::NodeId;
use sightline_storage::snapshot::TableSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use tokio_util::sync::CancellationToken;

use crate::Fragments;
use crate::fragment::Fragment;
use crate::physical::plan_share;
use crate::protocol::{Request, Response, decode_batch, invalid_message};
use crate::shares::Share;
use crate::tables::{assemble_table, describe_rows, describe_table};
use crate::transport::{Channel, FRAME_BYTES_MAX};

/// A result is held back up to this size. Once rows are passed on, the share cannot be run again.
const HELD_BYTES_MAX: usize = 16 << 20;
/// A result is too large if it has more rows than its share divided by this, or more bytes than its share times this.
pub(crate) const REDUCTION_MIN: u64 = 4;
/// SQLSTATE classes that blame the worker rather than the query.
const NODE_ERRORS: [&str; 6] = ["08", "53", "54", "57", "58", "XX"];

pub(crate) type Batches = BoxStream<'static, PlanResult<RecordBatch>>;

/// What the shares of one fragment have in common.
pub(crate) struct Job {
    pub ctx: Arc<QueryContext>,
    pub fragments: Arc<Fragments>,
    pub fragment: Fragment,
    /// The position of the split scan.
    pub split: usize,
    pub state: Arc<CachedSessionState>,
    pub schema: SchemaRef,
    /// Without tables.
    pub request: Request,
}

impl Job {
    pub(crate) fn split_table(&self) -> &Arc<TableSnapshot> {
        self.fragment.scans[self.split].table.snapshot()
    }
}

/// The tables of a fragment's scans, with `share` in place of one.
pub(crate) fn list_tables(fragment: &Fragment, split: usize, share: Arc<TableSnapshot>) -> Vec<Arc<TableSnapshot>> {
    let mut tables = fragment.scans.iter().map(|scan| scan.table.snapshot().clone()).collect::<Vec<_>>();
    tables[split] = share;
    tables
}

/// A share that is meant for a worker.
pub(crate) struct Remote {
    job: Arc<Job>,
    node: NodeId,
    share: Share,
    /// Cancelled once the request has left, or cannot leave.
    pub sent: CancellationToken,
    outcome: Mutex<Outcome>,
}

#[derive(Default)]
struct Outcome {
    rows: u64,
    bytes: u64,
    elapsed: Option<Duration>,
    /// Why the home has run the share.
    retry_reason: Option<String>,
}

/// A running request.
struct Exchange {
    remote: Arc<Remote>,
    channel: Option<Box<dyn Channel>>,
    started: Instant,
}

impl Remote {
    pub(crate) fn new(job: Arc<Job>, node: NodeId, share: Share) -> Arc<Remote> {
        Arc::new(Remote { job, node, share, sent: CancellationToken::new(), outcome: Mutex::default() })
    }

    pub(crate) fn execute(self: Arc<Self>, context: Arc<TaskContext>) -> Batches {
        let start = async move {
            let fetched = self.fetch(&context).await;
            self.sent.cancel();
            match fetched {
                Err(error) if NODE_ERRORS.contains(&&error.code().as_str()[..2]) => self.retry(&error, context).await,
                other => other,
            }
        };
        stream::once(start).map_err(to_datafusion).try_flatten().boxed()
    }

    async fn fetch(self: &Arc<Self>, context: &TaskContext) -> Result<Batches> {
        *self.outcome.lock() = Outcome::default();
        self.job.fragments.sent.fetch_add(1, Ordering::Relaxed);
        let started = Instant::now();
        let channel = self.job.fragments.connect(self.node).await?;
        let mut exchange = Exchange { remote: self.clone(), channel: Some(channel), started };
        exchange.send_request(true).await?;
        self.sent.cancel();
        let reservation = MemoryConsumer::new("fragment").register(context.memory_pool());
        let mut held = Vec::new();
        while let Some(batch) = exchange.receive_batch().await? {
            let has_room = reservation.try_grow(batch.len()).is_ok() && reservation.size() <= HELD_BYTES_MAX;
            held.push(batch);
            if !has_room {
                break;
            }
        }
        let held = stream::iter(held).map(move |batch| {
            reservation.shrink(batch.len().min(reservation.size()));
            Ok(batch)
        });
        let rest = stream::try_unfold(exchange, |mut exchange| async move {
            let batch = exchange.receive_batch().await.map_err(|error| exchange.remote.report_loss(error))?;
            Result::<_>::Ok(batch.map(|batch| (batch, exchange)))
        });
        let remote = self.clone();
        let decode = move |batch: Result<Bytes>| {
            let batch = decode_batch(&batch?, &remote.job.schema)?;
            remote.count_rows(batch.num_rows() as u64);
            Ok(batch)
        };
        Ok(held.chain(rest).map(decode).map_err(to_datafusion).boxed())
    }

    async fn retry(&self, cause: &Error, context: Arc<TaskContext>) -> Result<Batches> {
        let Job { ctx, fragments, fragment, split, state, .. } = &*self.job;
        tracing::debug!(node = %self.node, code = %cause.code(), "a share of a query runs at home instead");
        fragments.retried.fetch_add(1, Ordering::Relaxed);
        if cause.code() == SqlState::CONNECTION_FAILURE {
            fragments.pause_node(self.node);
        }
        *self.outcome.lock() = Outcome { retry_reason: Some(cause.message().to_owned()), ..Outcome::default() };
        let share = assemble_table(self.job.split_table(), self.share.parts.clone(), self.share.hot.clone())?;
        let run = async {
            let plan = fragment.replace_tables(list_tables(fragment, *split, share))?;
            execute_stream(
                make_interruptible(ctx, plan_share(ctx, fragment.kind, plan, &state.state).await?.plan)?,
                context,
            )
        };
        Ok(Box::pin(run).await.map_err(from_datafusion)?.boxed())
    }

    fn report_loss(&self, error: Error) -> Error {
        if error.code() != SqlState::CONNECTION_FAILURE {
            return error;
        }
        Error::new(SqlState::CONNECTION_FAILURE, format!("node {} was lost while it ran part of the query", self.node))
            .detail("Some of its rows had already been used, so its share could not be run again.")
            .hint("Run the query again.")
            .source(error)
    }

    fn count_rows(&self, rows: u64) {
        let (mut outcome, input) = (self.outcome.lock(), self.share.count_rows());
        outcome.rows += rows;
        if outcome.rows > input / REDUCTION_MIN || outcome.bytes > input * REDUCTION_MIN {
            self.job.fragments.mark_unprofitable(self.job.request.fingerprint);
        }
    }

    /// With `refers`, the worker is asked to use its own hot rows of the tables that it reads whole.
    fn encode_request(&self, refers: bool) -> Result<Vec<u8>> {
        let mut request = self.job.request.clone();
        request.share = describe_rows(self.job.split_table(), &self.share.parts, &self.share.hot)?;
        for (n, scan) in self.job.fragment.scans.iter().enumerate() {
            let table = scan.table.snapshot();
            if n != self.job.split && request.tables.iter().all(|known| known.table != table.def.id.0) {
                request.tables.push(describe_table(table, refers)?);
            }
        }
        if request.encoded_len() > FRAME_BYTES_MAX {
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "the request is too large"));
        }
        Ok(request.encode_to_vec())
    }
}

impl Exchange {
    async fn send_request(&mut self, refers: bool) -> Result<()> {
        let request = self.remote.encode_request(refers)?;
        self.channel.as_mut().ok_or_else(invalid_message)?.send(&request).await
    }

    /// Returns none after the last batch. A refusal is an error of class 53.
    async fn receive_batch(&mut self) -> Result<Option<Bytes>> {
        let decline = |reason: &str| Err(Error::new(SqlState::INSUFFICIENT_RESOURCES, reason));
        while let Some(channel) = &mut self.channel {
            let end = match Response::decode(channel.receive().await?)? {
                Response::Batch(batch) => {
                    self.remote.outcome.lock().bytes += batch.len() as u64;
                    return Ok(Some(batch));
                }
                Response::NeedsHotRows => {
                    self.send_request(false).await?;
                    continue;
                }
                Response::Done => Ok(None),
                Response::Busy => {
                    self.remote.job.fragments.pause_node(self.remote.node);
                    decline("it is busy")
                }
                Response::Declined(reason) => decline(&reason),
                Response::Failed(error) => Err(error),
            };
            self.remote.outcome.lock().elapsed = Some(self.started.elapsed());
            self.channel.take().expect("the loop runs while there is a channel").release();
            return end;
        }
        Ok(None)
    }
}

/// For EXPLAIN.
impl fmt::Display for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {}: {} rows", self.node, self.share.count_rows())?;
        match &*self.outcome.lock() {
            Outcome { retry_reason: Some(reason), .. } => write!(f, " (ran at home: {reason})"),
            Outcome { rows, bytes, elapsed: Some(elapsed), .. } => {
                write!(f, " (returned {rows} rows, {bytes} bytes in {:.1} ms)", elapsed.as_secs_f64() * 1e3)
            }
            Outcome { .. } => Ok(()),
        }
    }
}
