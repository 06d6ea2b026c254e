//! The messages between a query's home and a worker. Both run the same version, so the format may change with any release.

use std::sync::Arc;
use std::time::Duration;

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::datatypes::{Schema, SchemaRef};
use arrow::ipc::writer::StreamWriter;
use bytes::Bytes;
use datafusion::common::Result as PlanResult;
use datafusion::execution::TaskContext;
use datafusion::scalar::ScalarValue;
use datafusion_distributed::{ExecuteTaskRequest, MaybeEncoded, ProducerHead, TaskKey};
use datafusion_proto::protobuf;
use prost::Message;
use sightline_context::answer::Notice;
use sightline_context::database::Database;
use sightline_files::FileShare;
use sightline_plan::runtime::Parallelism;
use sightline_storage::table::memory::compacted;
use sightline_types::error::{Error, Object, Result, SqlState};
use uuid::Uuid;

use crate::codec::expr::Expression;
use crate::codec::functions::Functions;
use crate::codec::plan::{Columns, Node, PlanDecoder, encode_plan};
use crate::load::{LoadMessage, PieceRequest};
use crate::slices::Slice;
use crate::stage::{Exchange, Stage, StageInput};

/// Tells apart builds of one version whose messages differ.
const REVISION: u32 = 5;

#[derive(prost::Oneof)]
pub(crate) enum Request {
    /// Answered when the worker has planned its tasks. The next two follow on the same stream.
    #[prost(message, tag = "1")]
    Open(Box<Open>),
    /// Not answered.
    #[prost(message, tag = "2")]
    SetPlan(SetPlan),
    /// Answered with a [`Report`].
    #[prost(message, tag = "3")]
    Finish(()),
    /// Answered with batches, on a stream of its own.
    #[prost(message, tag = "4")]
    Fetch(Fetch),
    /// Answered when the parts are written. It belongs to no query.
    #[prost(message, tag = "5")]
    Compact(Compact),
    /// The same for a piece of a load.
    #[prost(message, tag = "6")]
    Piece(Box<PieceRequest>),
}

#[derive(Message)]
struct Frame {
    #[prost(oneof = "Request", tags = "1, 2, 3, 4, 5, 6")]
    request: Option<Request>,
}

impl Request {
    pub(crate) fn to_frame(&self) -> Vec<u8> {
        let mut frame = Vec::with_capacity(self.encoded_len());
        self.encode(&mut frame);
        frame
    }

    pub(crate) fn from_frame(frame: &[u8]) -> Result<Request> {
        Frame::decode(frame).ok().and_then(|frame| frame.request).ok_or_else(invalid_message)
    }
}

/// Asks a worker to take part in a query.
#[derive(Clone, Message)]
pub(crate) struct Open {
    /// Has the same tag in every version.
    #[prost(string, tag = "1")]
    pub version: String,
    #[prost(fixed64, tag = "2")]
    pub id: u64,
    #[prost(message, required, tag = "3")]
    pub statement: Statement,
    /// The home is the last.
    #[prost(uint64, repeated, tag = "4")]
    pub nodes: Vec<u64>,
    #[prost(enumeration = "Threads", tag = "5")]
    pub parallelism: i32,
    #[prost(bool, tag = "6")]
    pub is_ordered: bool,
    /// Each after those that it reads.
    #[prost(message, repeated, tag = "7")]
    pub stages: Vec<StageMessage>,
    /// The worker's share for each scan of those stages, from left to right.
    #[prost(message, repeated, tag = "8")]
    pub scans: Vec<TableRows>,
    /// The same for their scans of files.
    #[prost(message, repeated, tag = "9")]
    pub files: Vec<FileShare>,
    /// Set if the last stage writes its rows.
    #[prost(message, optional, tag = "10")]
    pub load: Option<LoadMessage>,
}

/// Asks a node to merge parts.
#[derive(Message)]
pub(crate) struct Compact {
    #[prost(string, tag = "1")]
    pub version: String,
    #[prost(bytes = "bytes", tag = "2")]
    pub request: Bytes,
}

/// All nodes of a query must hash keys alike, which depends on the processor too.
pub(crate) fn describe_version(database: &Database) -> String {
    format!("{} {REVISION} {}", database.options.version, std::env::consts::ARCH)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
pub(crate) enum Threads {
    Serial = 0,
    Parallel = 1,
    Regress = 2,
}

impl From<Parallelism> for Threads {
    fn from(parallelism: Parallelism) -> Threads {
        match parallelism {
            Parallelism::Serial => Threads::Serial,
            Parallelism::Parallel => Threads::Parallel,
            Parallelism::Regress => Threads::Regress,
        }
    }
}

impl From<Threads> for Parallelism {
    fn from(threads: Threads) -> Parallelism {
        match threads {
            Threads::Serial => Parallelism::Serial,
            Threads::Parallel => Parallelism::Parallel,
            Threads::Regress => Parallelism::Regress,
        }
    }
}

#[derive(Clone, Message)]
pub(crate) struct StageMessage {
    /// Empty if it runs at the home.
    #[prost(message, repeated, tag = "1")]
    nodes: Vec<Node>,
    /// Of its logical plan.
    #[prost(message, required, tag = "2")]
    columns: Columns,
    /// Of the rows that it sends.
    #[prost(message, required, tag = "3")]
    schema: protobuf::Schema,
    /// Not empty if it is shuffled.
    #[prost(message, repeated, tag = "4")]
    keys: Vec<Expression>,
    #[prost(bool, tag = "5")]
    is_broadcast: bool,
    #[prost(bool, tag = "6")]
    is_partial: bool,
    #[prost(uint64, tag = "7")]
    rows: u64,
}

impl StageMessage {
    pub(crate) fn new(
        stage: &Stage,
        all: &[Arc<Stage>],
        schema: &Schema,
        functions: &Functions,
    ) -> PlanResult<StageMessage> {
        let keys = if let Exchange::Shuffle(keys) = &stage.exchange { &keys[..] } else { &[] };
        let keys = keys.iter().map(|key| Expression::encode_from(key, stage.plan.schema(), functions));
        Ok(StageMessage {
            nodes: if stage.is_spread { encode_plan(&stage.plan, all, functions)? } else { Vec::new() },
            columns: Columns::encode_from(stage.plan.schema())?,
            schema: schema.try_into()?,
            keys: keys.collect::<PlanResult<_>>()?,
            is_broadcast: matches!(stage.exchange, Exchange::Broadcast),
            is_partial: stage.is_partial,
            rows: stage.rows as u64,
        })
    }

    /// Also returns the schema of the rows that it sends.
    pub(crate) fn to_stage(&self, decoder: &mut PlanDecoder<'_>) -> PlanResult<(Stage, SchemaRef)> {
        let (output, is_spread) = (StageInput::new(self.columns.decode_into()?), !self.nodes.is_empty());
        let plan = if is_spread { decoder.decode_plan(&self.nodes)? } else { Default::default() };
        let keys = self.keys.iter().map(|key| key.decode_into(decoder.functions, &mut std::iter::empty()));
        let keys = keys.collect::<PlanResult<Vec<_>>>()?;
        let exchange = match keys.is_empty() {
            false => Exchange::Shuffle(keys),
            true if self.is_broadcast => Exchange::Broadcast,
            true => Exchange::Gather,
        };
        let (is_partial, rows) = (self.is_partial, self.rows as usize);
        let stage = Stage { plan, exchange, is_spread, readings: Vec::new(), is_partial, rows, output };
        Ok((stage, Arc::new(Schema::try_from(&self.schema)?)))
    }

    /// Whether the worker must plan the query's text to have its functions.
    pub(crate) fn needs_text(&self) -> bool {
        self.nodes.iter().any(Node::needs_text)
    }
}

/// The library's name for a task.
#[derive(Clone, Copy, Message)]
pub(crate) struct TaskName {
    #[prost(fixed64, tag = "1")]
    query_high: u64,
    #[prost(fixed64, tag = "2")]
    query_low: u64,
    #[prost(uint64, tag = "3")]
    stage: u64,
    #[prost(uint64, tag = "4")]
    task: u64,
}

impl From<TaskKey> for TaskName {
    fn from(key: TaskKey) -> TaskName {
        let (query_high, query_low) = key.query_id.as_u64_pair();
        TaskName { query_high, query_low, stage: key.stage_id as u64, task: key.task_number as u64 }
    }
}

impl TaskName {
    pub(crate) fn to_key(self) -> TaskKey {
        let query_id = Uuid::from_u64_pair(self.query_high, self.query_low);
        TaskKey { query_id, stage_id: self.stage as usize, task_number: self.task as usize }
    }
}

/// The library's plan of a task.
#[derive(Message)]
pub(crate) struct SetPlan {
    #[prost(message, required, tag = "1")]
    pub task: TaskName,
    #[prost(uint64, tag = "2")]
    pub task_count: u64,
    #[prost(bytes = "vec", tag = "3")]
    pub plan: Vec<u8>,
}

/// Asks for the rows that a task has for one reader.
#[derive(Message)]
pub(crate) struct Fetch {
    /// The id of the [`Open`].
    #[prost(fixed64, tag = "1")]
    pub query: u64,
    #[prost(message, required, tag = "2")]
    pub task: TaskName,
    #[prost(uint64, tag = "3")]
    pub reader: u64,
    /// None if the home is the only reader.
    #[prost(oneof = "Head", tags = "4, 5")]
    pub head: Option<Head>,
}

#[derive(prost::Oneof)]
pub(crate) enum Head {
    /// To this many readers.
    #[prost(uint64, tag = "4")]
    Broadcast(u64),
    /// By a partitioning that the library has encoded.
    #[prost(bytes = "vec", tag = "5")]
    Shuffle(Vec<u8>),
}

impl Fetch {
    pub(crate) fn new(query: u64, request: ExecuteTaskRequest, context: &Arc<TaskContext>) -> PlanResult<Fetch> {
        let head = match request.producer_head {
            ProducerHead::None => None,
            ProducerHead::BroadcastExec { output_partitions } => Some(Head::Broadcast(output_partitions as u64)),
            ProducerHead::RepartitionExec { partitioning } => Some(Head::Shuffle(partitioning.encode(context)?)),
        };
        Ok(Fetch { query, task: request.task_key.into(), reader: request.target_partition_start as u64, head })
    }

    pub(crate) fn to_head(&self) -> ProducerHead {
        match &self.head {
            None => ProducerHead::None,
            Some(Head::Broadcast(readers)) => ProducerHead::BroadcastExec { output_partitions: *readers as usize },
            Some(Head::Shuffle(bytes)) => {
                ProducerHead::RepartitionExec { partitioning: MaybeEncoded::Encoded(bytes.clone()) }
            }
        }
    }
}

/// What a node's tasks have returned, by the positions of their stages.
#[derive(Message)]
pub(crate) struct Report {
    #[prost(message, repeated, tag = "1")]
    pub tasks: Vec<TaskReport>,
    /// What it has noticed in its files.
    #[prost(message, repeated, tag = "2")]
    pub warnings: Vec<Warning>,
}

#[derive(Message)]
pub(crate) struct Warning {
    #[prost(string, tag = "1")]
    code: String,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(string, optional, tag = "3")]
    detail: Option<String>,
    #[prost(string, optional, tag = "4")]
    hint: Option<String>,
}

impl From<Notice> for Warning {
    fn from(Notice { severity: _, code, message, detail, hint }: Notice) -> Warning {
        Warning { code: code.to_string(), message, detail, hint }
    }
}

impl Warning {
    pub(crate) fn into_notice(self) -> Option<Notice> {
        let Warning { code, message, detail, hint } = self;
        (code.len() == 5).then(|| Notice { detail, hint, ..Notice::warning(SqlState::new(&code), message) })
    }
}

#[derive(Clone, Copy, Message)]
pub(crate) struct TaskReport {
    #[prost(uint64, tag = "1")]
    pub rows: u64,
    #[prost(uint64, tag = "2")]
    pub bytes: u64,
    /// From its start to its last batch, with the time that it has waited for its inputs and readers.
    #[prost(uint64, tag = "3")]
    pub elapsed_us: u64,
}

impl TaskReport {
    pub(crate) fn add(&mut self, rows: u64, bytes: u64, elapsed: Duration) {
        self.rows += rows;
        self.bytes += bytes;
        self.elapsed_us = self.elapsed_us.max(elapsed.as_micros() as u64);
    }
}

/// All that planning depends on.
#[derive(Clone, Message)]
pub(crate) struct Statement {
    /// Empty if the worker needs no function from its plan.
    #[prost(string, tag = "1")]
    pub text: String,
    #[prost(string, repeated, tag = "2")]
    pub parameter_types: Vec<String>,
    /// One row in Arrow IPC; empty without parameters.
    #[prost(bytes = "bytes", tag = "3")]
    pub parameters: Bytes,
    #[prost(uint32, tag = "4")]
    pub tenant: u32,
    #[prost(uint32, tag = "5")]
    pub role: u32,
    /// Names the session's temporary schema.
    #[prost(int32, tag = "6")]
    pub pid: i32,
    #[prost(int64, tag = "7")]
    pub now_us: i64,
    /// Those that differ from their defaults.
    #[prost(message, repeated, tag = "8")]
    pub settings: Vec<Setting>,
    /// The last log entry that the statement sees.
    #[prost(uint64, tag = "9")]
    pub log_index: u64,
    #[prost(uint64, tag = "10")]
    pub meta_version: u64,
    #[prost(uint64, tag = "11")]
    pub catalog_version: u64,
    /// This and the next two are what row policies may read of the session.
    #[prost(string, tag = "20")]
    pub session_user: String,
    #[prost(message, repeated, tag = "21")]
    pub custom_settings: Vec<Setting>,
    #[prost(message, repeated, tag = "22")]
    pub claims: Vec<Setting>,
    /// The role that is charged.
    #[prost(uint32, tag = "30")]
    pub login_role: u32,
    /// The id and name of the API key that is charged.
    #[prost(string, optional, tag = "31")]
    pub key: Option<String>,
    #[prost(string, optional, tag = "32")]
    pub key_name: Option<String>,
}

#[derive(Clone, Message)]
pub(crate) struct Setting {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, tag = "2")]
    pub value: String,
}

/// The rows of a table, exactly as the home sees them.
#[derive(Clone, Message)]
pub(crate) struct TableRows {
    #[prost(uint32, tag = "1")]
    pub table: u32,
    #[prost(message, repeated, tag = "2")]
    pub parts: Vec<PartRows>,
    /// Batches in Arrow IPC.
    #[prost(bytes = "bytes", repeated, tag = "3")]
    pub hot: Vec<Bytes>,
    /// Set if only some of these rows are read.
    #[prost(message, optional, tag = "4")]
    pub slice: Option<Slice>,
}

#[derive(Clone, Message)]
pub(crate) struct PartRows {
    #[prost(string, tag = "1")]
    pub path: String,
    /// Positions that are not read, as a Roaring bitmap; empty if there are none.
    #[prost(bytes = "bytes", tag = "2")]
    pub hidden: Bytes,
}

#[derive(Message)]
struct Failure {
    #[prost(string, tag = "1")]
    code: String,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(string, optional, tag = "3")]
    detail: Option<String>,
    #[prost(string, optional, tag = "4")]
    hint: Option<String>,
    #[prost(string, optional, tag = "5")]
    context: Option<String>,
    #[prost(string, optional, tag = "6")]
    schema: Option<String>,
    #[prost(string, optional, tag = "7")]
    table: Option<String>,
    #[prost(string, optional, tag = "8")]
    column: Option<String>,
    #[prost(string, optional, tag = "9")]
    constraint: Option<String>,
    #[prost(string, optional, tag = "10")]
    data_type: Option<String>,
}

/// A node sends any number of batches, and then one of the other responses.
pub(crate) enum Response {
    /// In Arrow IPC.
    Batch(Bytes),
    /// With a [`Report`], if that was asked for.
    Done(Bytes),
    /// The worker has run nothing, for this reason.
    Declined(String),
    /// It already runs as many queries as it may.
    Busy,
    /// The holder of a lease has made progress, and will send more.
    Progress,
    Failed(Error),
}

impl Response {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let frame = |tag: u8, body: &[u8]| [body, &[tag]].concat();
        match self {
            Response::Batch(batch) => frame(b'B', batch),
            Response::Done(report) => frame(b'Z', report),
            Response::Declined(reason) => frame(b'D', reason.as_bytes()),
            Response::Busy => frame(b'W', &[]),
            Response::Progress => frame(b'P', &[]),
            Response::Failed(error) => frame(b'E', &encode_error(error)),
        }
    }

    pub(crate) fn decode(mut frame: Bytes) -> Result<Response> {
        let body = frame.split_to(frame.len().saturating_sub(1));
        Ok(match *frame {
            [b'B'] => Response::Batch(body),
            [b'Z'] => Response::Done(body),
            [b'D'] => Response::Declined(String::from_utf8_lossy(&body).into_owned()),
            [b'W'] => Response::Busy,
            [b'P'] => Response::Progress,
            [b'E'] => Response::Failed(decode_error(body)?),
            _ => return Err(invalid_message()),
        })
    }
}

pub(crate) fn invalid_message() -> Error {
    Error::new(SqlState::PROTOCOL_VIOLATION, "invalid message from another node")
}

fn encode_error(error: &Error) -> Vec<u8> {
    let Object { schema, table, column, constraint, data_type } = error.get_object().cloned().unwrap_or_default();
    let failure = Failure {
        code: error.code().to_string(),
        message: error.message().to_owned(),
        detail: error.get_detail().map(str::to_owned),
        hint: error.get_hint().map(str::to_owned),
        context: error.get_context().map(str::to_owned),
        schema,
        table,
        column,
        constraint,
        data_type,
    };
    failure.encode_to_vec()
}

fn decode_error(body: Bytes) -> Result<Error> {
    let Failure { code, message, detail, hint, context, schema, table, column, constraint, data_type } =
        Failure::decode(body).ok().filter(|failure| failure.code.len() == 5).ok_or_else(invalid_message)?;
    let object = Some(Object { schema, table, column, constraint, data_type }).filter(|o| *o != Object::default());
    let error = Error::new(SqlState::new(&code), message);
    let error = detail.into_iter().fold(error, Error::detail);
    let error = hint.into_iter().fold(error, Error::hint);
    let error = context.into_iter().fold(error, Error::context);
    Ok(object.into_iter().fold(error, Error::object))
}

pub(crate) fn encode_batch(batch: RecordBatch) -> Result<Bytes> {
    // IPC writes every buffer that a string view refers to.
    let batch = compacted(batch)?;
    let mut writer = StreamWriter::try_new(Vec::new(), batch.schema_ref())?;
    writer.write(&batch)?;
    Ok(writer.into_inner()?.into())
}

pub(crate) fn read_batch(bytes: &[u8]) -> Result<RecordBatch> {
    sightline_types::ipc::read_stream(bytes).map_err(|e| invalid_message().source(e))
}

/// Fails unless the batch has the types of `schema`.
pub(crate) fn decode_batch(bytes: &[u8], schema: &SchemaRef) -> Result<RecordBatch> {
    let (_, columns, rows) = read_batch(bytes)?.into_parts();
    let options = RecordBatchOptions::new().with_row_count(Some(rows));
    Ok(RecordBatch::try_new_with_options(schema.clone(), columns, &options)?)
}

pub(crate) fn encode_values(values: &[ScalarValue]) -> Result<Bytes> {
    if values.is_empty() {
        return Ok(Bytes::new());
    }
    let columns = values.iter().map(|value| Ok(("", value.to_array()?, true)));
    let columns = columns.collect::<Result<Vec<_>, _>>().map_err(sightline_context::error::from_datafusion)?;
    encode_batch(RecordBatch::try_from_iter_with_nullable(columns)?)
}

pub(crate) fn decode_values(bytes: &[u8]) -> Result<Vec<ScalarValue>> {
    if bytes.is_empty() {
        return Ok(Vec::new());
    }
    let row = Some(read_batch(bytes)?).filter(|batch| batch.num_rows() == 1).ok_or_else(invalid_message)?;
    let values = row.columns().iter().map(|column| ScalarValue::try_from_array(column, 0));
    values.collect::<Result<_, _>>().map_err(sightline_context::error::from_datafusion)
}

#[cfg(test)]
mod tests {
    use super::{Error, Object, Response, SqlState};

    #[test]
    fn an_error_keeps_its_fields() {
        let object = Object { constraint: Some("c".into()), data_type: Some("d".into()), ..Object::default() };
        let sent = Error::new(SqlState::CHECK_VIOLATION, "m").detail("x").hint("y").context("z").object(object.clone());
        let Ok(Response::Failed(error)) = Response::decode(Response::Failed(sent).encode().into()) else {
            panic!("the response is not an error");
        };
        assert_eq!((error.code(), error.message()), (SqlState::CHECK_VIOLATION, "m"));
        assert_eq!([error.get_detail(), error.get_hint(), error.get_context()], [Some("x"), Some("y"), Some("z")]);
        assert_eq!(error.get_object(), Some(&object));
    }

    #[test]
    fn a_damaged_response_is_refused() {
        for frame in [&b""[..], b"?", b"\xffE", b"E"] {
            let code = Response::decode(frame.into()).err().map(|error| error.code());
            assert_eq!(code, Some(SqlState::PROTOCOL_VIOLATION));
        }
    }
}
