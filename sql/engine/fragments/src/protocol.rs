//! The messages between a query's home and a worker. Both run the same version, so the format may change with any release.

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::datatypes::SchemaRef;
use arrow::ipc::writer::StreamWriter;
use bytes::Bytes;
use datafusion::scalar::ScalarValue;
use prost::Message;
use sightline_storage::table::memory::compacted;
use sightline_types::error::{Error, Object, Result, SqlState};

/// A statement, one of its fragments, and the rows that the worker is to run it on.
#[derive(Clone, Message)]
pub(crate) struct Request {
    /// Has the same tag in every version.
    #[prost(string, tag = "1")]
    pub version: String,
    #[prost(message, required, tag = "2")]
    pub statement: Statement,
    #[prost(uint64, tag = "3")]
    pub fingerprint: u64,
    /// The key of the scan that reads `share`.
    #[prost(uint64, tag = "4")]
    pub split_key: u64,
    /// A hash of the types that the home expects.
    #[prost(uint64, tag = "5")]
    pub output_types: u64,
    #[prost(message, required, tag = "6")]
    pub share: TableRows,
    /// What the other scans read.
    #[prost(message, repeated, tag = "7")]
    pub tables: Vec<TableRows>,
}

/// All that planning depends on.
#[derive(Clone, Message)]
pub(crate) struct Statement {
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
    /// Instead of `hot`: the worker's own hot rows are right if its table is in this state.
    #[prost(message, optional, tag = "4")]
    pub hot_state: Option<HotState>,
}

#[derive(Clone, Message)]
pub(crate) struct PartRows {
    #[prost(string, tag = "1")]
    pub path: String,
    /// Positions that are not read, as a Roaring bitmap; empty if there are none.
    #[prost(bytes = "bytes", tag = "2")]
    pub hidden: Bytes,
}

/// With the list of parts, identifies the committed hot rows of a table.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct HotState {
    #[prost(uint64, tag = "1")]
    pub next_row: u64,
    #[prost(uint64, tag = "2")]
    pub changes: u64,
    #[prost(uint64, tag = "3")]
    pub rows: u64,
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

/// A worker sends any number of batches, and then one of the other responses.
pub(crate) enum Response {
    /// In Arrow IPC.
    Batch(Bytes),
    Done,
    /// The worker has run nothing, for this reason.
    Declined(String),
    /// It already runs as many fragments as it may.
    Busy,
    /// Its hot rows are not those of a [`HotState`].
    NeedsHotRows,
    Failed(Error),
}

impl Response {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let frame = |tag: u8, body: &[u8]| [body, &[tag]].concat();
        match self {
            Response::Batch(batch) => frame(b'B', batch),
            Response::Done => frame(b'Z', &[]),
            Response::Declined(reason) => frame(b'D', reason.as_bytes()),
            Response::Busy => frame(b'W', &[]),
            Response::NeedsHotRows => frame(b'H', &[]),
            Response::Failed(error) => frame(b'E', &encode_error(error)),
        }
    }

    pub(crate) fn decode(mut frame: Bytes) -> Result<Response> {
        let body = frame.split_to(frame.len().saturating_sub(1));
        Ok(match *frame {
            [b'B'] => Response::Batch(body),
            [b'Z'] => Response::Done,
            [b'D'] => Response::Declined(String::from_utf8_lossy(&body).into_owned()),
            [b'W'] => Response::Busy,
            [b'H'] => Response::NeedsHotRows,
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

fn read_batch(bytes: &[u8]) -> Result<RecordBatch> {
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
