//! Loads the backlog of a source on all nodes of a cluster with a bucket.
//!
//! The source's reader cuts the start of its backlog into pieces: files, or ranges of offsets. Each node runs the query over a
//! piece at a time, writes parts, and reports its dead letters. The home commits the pieces up to the first that has failed as one
//! batch, with the position after them. The ordinary batches that follow deal with whatever has made a piece fail.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use arrow::array::RecordBatch;
use bytes::Bytes;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::StreamExt;
use prost::Message;
use sightline_connectors::stream::Backlog;
use sightline_context::error::from_datafusion;
use sightline_context::external::build_schema;
use sightline_context::object::Object;
use sightline_context::query::{PlanScope, QueryContext, run_blocking};
use sightline_lifecycle::erasure::links;
use sightline_plan::effects::plan_acts;
use sightline_plan::plan_query;
use sightline_session::dead_letters::DeadLetter;
use sightline_session::exec::write::TableWriter;
use sightline_session::exec::write::pieces::{PieceLoad, PieceReader, PieceWriter};
use sightline_types::error::{Error, Result, SqlState};
use tokio::time::{Instant, sleep};

use super::batch::{Batch, Converter, Fetched};
use super::definition::Pipeline;
use super::query::reads_other_rows;
use super::reader::{IDLE_WAIT, find_batch_bytes_max, report_changed_input};
use super::write::{Sink, substitute_input, write_to};
use crate::source::connection::Connection;

pub(super) const READER: PieceReader =
    PieceReader { kind: "pipeline", read: |piece, writer| Box::pin(read_piece(piece, writer)) };

/// A piece takes a few seconds.
const PIECE_BYTES_MAX: u64 = 64 << 20;
/// One batch has so many pieces for each node. With fewer, nodes would idle for longer while the last one ends.
const PIECES_PER_NODE: u64 = 4;
/// A node plans the query once for so many rows.
const EVALUATED_ROWS: usize = 65_536;
/// After so many rounds have failed, the home loads 256 batches before it tries again.
const FAILURES_MAX: u32 = 5;

#[derive(Message)]
struct Assignment {
    #[prost(uint32, tag = "1")]
    pipeline: u32,
    /// A node must see the definitions that the home has seen.
    #[prost(uint64, tag = "2")]
    catalog_version: u64,
    #[prost(string, tag = "3")]
    piece: String,
}

#[derive(Message)]
struct Report {
    /// Of the piece's reader, at its end.
    #[prost(string, tag = "1")]
    position: String,
    #[prost(message, repeated, tag = "2")]
    letters: Vec<LetterMessage>,
    #[prost(int64, optional, tag = "3")]
    source_time: Option<i64>,
}

#[derive(Message)]
struct LetterMessage {
    #[prost(string, tag = "1")]
    position: String,
    #[prost(bytes = "vec", tag = "2")]
    raw: Vec<u8>,
    #[prost(string, tag = "3")]
    code: String,
    #[prost(string, tag = "4")]
    message: String,
}

impl From<DeadLetter> for LetterMessage {
    fn from(DeadLetter { position, raw, error }: DeadLetter) -> LetterMessage {
        LetterMessage { position, raw, code: error.code().to_string(), message: error.message().to_owned() }
    }
}

impl LetterMessage {
    fn into_letter(self) -> Result<DeadLetter> {
        let LetterMessage { position, raw, code, message } = self;
        let code = Some(code).filter(|code| code.len() == 5).ok_or_else(report_invalid)?;
        Ok(DeadLetter { position, raw, error: Error::new(SqlState::new(&code), message) })
    }
}

fn report_invalid() -> Error {
    Error::new(SqlState::PROTOCOL_VIOLATION, "invalid piece of a pipeline")
}

/// When a pipeline tries to share its backlog.
#[derive(Default)]
pub(super) struct Sharing {
    has_backlog: bool,
    /// In memory, on average in the last batch of the home's own.
    pub(super) message_bytes: u64,
    /// How many of those must come before the next try.
    delay: u32,
    /// Rounds that have failed in a row.
    failures: u32,
}

impl Sharing {
    pub(super) fn is_due(&self) -> bool {
        self.has_backlog && self.delay == 0
    }

    pub(super) fn note_batch(&mut self, batch: &Batch) {
        self.has_backlog = !batch.summary.is_at_end;
        if let Some(bytes) = batch.bytes.checked_div(batch.entries) {
            (self.message_bytes, self.delay) = (bytes as u64, self.delay.saturating_sub(1));
        }
    }

    /// The delay grows, so that little work is wasted on an input in which every round fails.
    pub(super) fn note_round(&mut self, round: Round) {
        self.failures = match round {
            Round::Whole => 0,
            Round::Cut(0 | 1) => (self.failures + 1).min(FAILURES_MAX),
            Round::Cut(_) => 1,
        };
        self.delay = 4_u32.pow(self.failures) / 4;
    }
}

/// How the pieces of one batch have fared.
#[derive(Clone, Copy)]
pub(super) enum Round {
    Whole,
    /// Only so many were stored.
    Cut(usize),
}

/// The start of a backlog, ready to be dealt.
pub(super) struct Division {
    load: PieceLoad,
    pieces: Vec<Bytes>,
}

/// The pieces that the nodes have loaded, up to the first that has failed.
pub(super) struct Loaded {
    pub(super) load: PieceLoad,
    pub(super) positions: Vec<String>,
    pub(super) letters: Vec<DeadLetter>,
    pub(super) source_time: Option<i64>,
    pub(super) has_failed: bool,
    pub(super) memory: MemoryReservation,
}

/// Whether an erasure can concern the rows, which only the home can check.
pub(super) fn has_erasures(ctx: &QueryContext, pipeline: &Pipeline) -> Result<bool> {
    let snapshot = ctx.database.engine.snapshot(ctx.identity.tenant)?;
    (links::get().has_erasures)(&snapshot, snapshot.catalog.find_root(pipeline.target.id))
}

/// Whether a node that has neither the session nor any table's rows can run the query.
fn is_portable(ctx: &QueryContext, pipeline: &Pipeline) -> Result<bool> {
    let ctx = substitute_input(ctx, &pipeline.input, &RecordBatch::new_empty(build_schema(&pipeline.input)))?;
    let tracker = ctx.track_plan();
    let planned = plan_query(&ctx, &pipeline.query, &[])?;
    let acts = plan_acts(&planned.plan).map_err(from_datafusion)?;
    Ok(!acts && !reads_other_rows(&planned.plan) && tracker.find_scope() != PlanScope::Session)
}

impl Division {
    /// None if the home is to load the next batch alone. A message of the source has about `message_bytes`.
    pub(super) fn plan(
        ctx: &Arc<QueryContext>,
        (oid, pipeline): (u32, &Pipeline),
        connection: &Connection,
        message_bytes: u64,
    ) -> Result<Option<Division>> {
        let (amount, unit_bytes) = match connection.get_reader().measure_backlog() {
            Some(Backlog::Bytes(bytes)) => (bytes, 1),
            Some(Backlog::Messages(count)) => (count, message_bytes.max(1)),
            None => return Ok(None),
        };
        let mut writer = TableWriter::new(ctx, &pipeline.target, pipeline.targets.clone())?;
        let Some(load) = PieceLoad::open(&mut writer, READER, &pipeline.planned_columns, &pipeline.columns)? else {
            return Ok(None);
        };
        let bytes =
            amount.saturating_mul(unit_bytes).min(load.count_nodes() as u64 * PIECES_PER_NODE * PIECE_BYTES_MAX);
        let count = load.count_pieces(bytes, PIECE_BYTES_MAX);
        if count < 2
            || pipeline.is_restricted
            || has_erasures(ctx, pipeline)?
            || !is_portable(ctx, pipeline)?
            || !connection.is_current(ctx, &pipeline.input)?
        {
            return Ok(None);
        }
        let size = bytes.div_ceil(unit_bytes * count as u64);
        let catalog_version = ctx.snapshot.catalog.version;
        let assign = |piece| Bytes::from(Assignment { pipeline: oid, catalog_version, piece }.encode_to_vec());
        let pieces = Vec::from_iter(connection.get_reader().divide_backlog(count, size).into_iter().map(assign));
        Ok((pieces.len() > 1).then_some(Division { load, pieces }))
    }

    /// The errors of pieces are left for the home to meet.
    pub(super) async fn load(self) -> Result<Loaded> {
        let Division { load, pieces } = self;
        let (count, ctx) = (pieces.len(), &load.job.ctx);
        let memory = MemoryConsumer::new("dead letters").register(&ctx.memory.loads());
        // A `statement_timeout` that suits the ordinary batches must not fail this one.
        let time_left = ctx.limits.0.running.lock().deadline.map(|end| end.saturating_duration_since(Instant::now()));
        let mut dealt = pin!(load.deal(pieces).take_until(sleep(time_left.map_or(Duration::MAX, |left| left / 2))));
        let mut loaded =
            Loaded { load, positions: Vec::new(), letters: Vec::new(), source_time: None, has_failed: false, memory };
        while let Some(Ok(piece)) = dealt.next().await {
            let Report { position, letters, source_time } =
                Report::decode(piece.report.clone()).map_err(|_| report_invalid())?;
            // Storing the letters copies them.
            if loaded.memory.try_grow(3 * piece.report.len()).is_err() || loaded.load.accept(piece).is_err() {
                break;
            }
            loaded.positions.push(position);
            loaded.source_time = source_time.or(loaded.source_time);
            for letter in letters {
                loaded.letters.push(letter.into_letter()?);
            }
        }
        Ok(Loaded { has_failed: loaded.positions.len() < count, ..loaded })
    }
}

async fn read_piece(assignment: &[u8], writer: &mut PieceWriter) -> Result<Vec<u8>> {
    let (assignment, ctx) = (Assignment::decode(assignment).map_err(|_| report_invalid())?, writer.ctx.clone());
    if ctx.snapshot.catalog.version != assignment.catalog_version {
        return Err(report_changed_input());
    }
    let object = Object::by_oid(&ctx.snapshot.catalog, assignment.pipeline)?;
    let pipeline = run_blocking(true, || Pipeline::resolve(&ctx, &object))?;
    let mut connection = Box::pin(Connection::open_piece(&ctx, &pipeline.input, &assignment.piece)).await?;
    let converter = Converter::new(&pipeline.input, &connection.columns, connection.style.clone());
    let (mut report, bytes_max) = (Report::default(), find_batch_bytes_max(&ctx.database));
    loop {
        let mut batch = Batch::new(MemoryConsumer::new("pipeline batch").register(&ctx.memory.loads()));
        while batch.entries < EVALUATED_ROWS && (batch.bytes as u64) < bytes_max && !batch.summary.is_at_end {
            let read = connection.read(IDLE_WAIT).await?;
            if read.position != report.position || read.chunk.count_rows() > 0 {
                report.position.clone_from(&read.position);
                writer.note_progress().await;
            }
            batch.add(Fetched::of_batch(read, &converter)?)?;
        }
        let (part, rejects) = (run_blocking(true, || batch.take_rows())?, std::mem::take(&mut batch.summary.rejects));
        for letter in Box::pin(write_to(Sink::Piece(writer), &pipeline, part, rejects)).await?.1 {
            let letter = LetterMessage::from(letter);
            writer.count_rejected(letter.encoded_len())?;
            report.letters.push(letter);
        }
        report.source_time = batch.summary.source_time.or(report.source_time);
        if batch.summary.is_at_end {
            return Ok(report.encode_to_vec());
        }
    }
}
