//! Reads the record batches that a client sends. A small message can describe a huge batch, so each is measured first.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::buffer::Buffer;
use arrow::compute::cast;
use arrow::compute::kernels::length::length;
use arrow::datatypes::{DataType, Int64Type, Schema, SchemaRef};
use arrow::error::ArrowError;
use arrow::ipc;
use arrow::ipc::reader::{read_dictionary, read_record_batch};
use arrow::ipc::root_as_message;
use arrow::util::display::{ArrayFormatter, FormatOptions};
use arrow_flight::FlightData;
use sightline_server_http::body::STALL_TIMEOUT;
use sightline_server_http::json::Json;
use sightline_sql::live::RetainedMemory;
use sightline_sql::meter::{Meter, Size};
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use tokio_util::sync::CancellationToken;
use tonic::{Code, Status, Streaming};

use crate::MESSAGE_BYTES_MAX;

pub(crate) const UUID_EXTENSION: &str = "arrow.uuid";
/// The most values in one batch, list items included.
const VALUES_MAX: u64 = 1 << 24;
/// The most bytes in one batch once its dictionaries are expanded.
const EXPANDED_BYTES_MAX: usize = 256 << 20;
/// What a value takes beside its bytes while it is converted.
const VALUE_BYTES: usize = 8;
/// What a value takes beside its bytes as a parameter.
const PARAMETER_BYTES: usize = 128;

/// The rest of a DoPut stream.
pub(crate) struct BatchReader {
    /// Counts the batch that was read last, and those that are retained.
    pub memory: Arc<RetainedMemory>,
    first: Option<FlightData>,
    messages: Streaming<FlightData>,
    decoder: Decoder,
    meter: Arc<Meter>,
    end: CancellationToken,
    received: u64,
    retained: usize,
}

#[derive(Default)]
struct Decoder {
    schema: Option<SchemaRef>,
    dictionaries: HashMap<i64, ArrayRef>,
    last: Extent,
}

/// The size of a batch.
#[derive(Clone, Copy, Default)]
struct Extent {
    values: usize,
    bytes: usize,
}

impl BatchReader {
    pub(crate) fn new(session: &Session, first: FlightData, messages: Streaming<FlightData>) -> BatchReader {
        BatchReader {
            memory: Arc::new(session.retain_memory()),
            first: Some(first),
            messages,
            decoder: Decoder::default(),
            meter: session.meter().clone(),
            end: session.end_token().clone(),
            received: 0,
            retained: 0,
        }
    }

    /// Known after the first [`read_batch`](BatchReader::read_batch), unless the client has sent none.
    pub(crate) fn schema(&self) -> Option<SchemaRef> {
        self.decoder.schema.clone()
    }

    /// # Errors
    /// 22P03 for what is not Arrow, 0A000 for an unsupported type or compression, 54000, 53200.
    pub(crate) async fn read_batch(&mut self) -> Result<Option<RecordBatch>> {
        loop {
            let message = match self.first.take() {
                Some(first) => Some(first),
                None => receive_message(&mut self.messages, &self.end).await?,
            };
            let Some(message) = message else { return Ok(None) };
            self.received += (message.data_header.len() + message.data_body.len()) as u64;
            self.meter.check_size(Size::Request, &|| self.received)?;
            if message.data_header.is_empty() {
                continue;
            }
            let mut decoder = std::mem::take(&mut self.decoder);
            let decoding = tokio::task::spawn_blocking(move || (decoder.decode(&message), decoder));
            // Arrow panics on some malformed messages.
            let (batch, decoder) = decoding.await.map_err(|_| refuse_data("it is malformed"))?;
            self.decoder = decoder;
            let (batch, Extent { values, bytes }) = (batch?, self.decoder.last);
            let dictionaries: usize = self.decoder.dictionaries.values().map(Array::get_array_memory_size).sum();
            // The batch, and what it is converted to.
            self.memory.resize(self.retained + dictionaries + 2 * (bytes + VALUE_BYTES * values))?;
            if batch.is_some() {
                return Ok(batch);
            }
        }
    }

    /// Goes on counting the last batch, as rows of parameters.
    pub(crate) fn retain_batch(&mut self) -> Result<()> {
        self.retained += 3 * self.decoder.last.bytes + PARAMETER_BYTES * self.decoder.last.values;
        self.memory.resize(self.retained)
    }
}

/// The next message of a client's stream.
pub(crate) async fn receive_message(
    messages: &mut Streaming<FlightData>,
    end: &CancellationToken,
) -> Result<Option<FlightData>> {
    let received = end.run_until_cancelled(tokio::time::timeout(STALL_TIMEOUT, messages.message())).await;
    let ended = || Error::new(SqlState::ADMIN_SHUTDOWN, "the session ended before the data arrived");
    let stalled = |_| Error::new(SqlState::QUERY_CANCELED, "the data did not arrive in time");
    received.ok_or_else(ended)?.map_err(stalled)?.map_err(|status: Status| match status.code() {
        Code::OutOfRange | Code::ResourceExhausted => refuse_size(&format!("{MESSAGE_BYTES_MAX} bytes")),
        _ => Error::new(SqlState::PROTOCOL_VIOLATION, format!("the stream broke off: {}", status.message())),
    })
}

impl Decoder {
    fn decode(&mut self, data: &FlightData) -> Result<Option<RecordBatch>> {
        let message = root_as_message(&data.data_header).map_err(refuse_data)?;
        // A copy is aligned.
        let (body, version) = (Buffer::from(data.data_body.as_ref()), message.version());
        let Some(schema) = self.schema.clone() else {
            let schema = Schema::try_from(data).map_err(refuse_data)?;
            schema.fields().iter().try_for_each(|field| check_type(field.name(), field.data_type()))?;
            self.schema = Some(Arc::new(schema));
            return Ok(None);
        };
        if let Some(dictionary) = message.header_as_dictionary_batch() {
            check_header(dictionary.data().ok_or_else(|| refuse_data("a dictionary has no values"))?)?;
            read_dictionary(&body, dictionary, &schema, &mut self.dictionaries, &version).map_err(refuse_data)?;
            return Ok(None);
        }
        let header = message.header_as_record_batch().ok_or_else(|| refuse_data("a record batch was expected"))?;
        let values = check_header(header)?;
        let batch =
            read_record_batch(&body, header, schema, &self.dictionaries, None, &version).map_err(refuse_data)?;
        let bytes = batch.columns().iter().map(measure_bytes).sum::<Result<usize, _>>().map_err(refuse_data)?;
        if bytes > EXPANDED_BYTES_MAX {
            return Err(refuse_size(&format!("{EXPANDED_BYTES_MAX} bytes of values")));
        }
        self.last = Extent { values, bytes };
        Ok(Some(batch))
    }
}

/// Returns the number of values.
fn check_header(header: ipc::RecordBatch) -> Result<usize> {
    if header.compression().is_some() {
        return Err(Error::unsupported("compressed record batches are not supported"));
    }
    let lengths = header.nodes().into_iter().flatten().map(|node| node.length().cast_unsigned());
    let values = lengths.fold(0, u64::saturating_add).max(header.length().cast_unsigned());
    if values > VALUES_MAX {
        return Err(refuse_size(&format!("{VALUES_MAX} values")));
    }
    Ok(values as usize)
}

fn is_bytes(ty: &DataType) -> bool {
    ty.is_string() || is_binary(ty)
}

fn is_binary(ty: &DataType) -> bool {
    matches!(ty, DataType::Binary | DataType::LargeBinary | DataType::BinaryView | DataType::FixedSizeBinary(_))
}

fn check_type(column: &str, ty: &DataType) -> Result<()> {
    let is_flat = |ty: &DataType| ty.is_primitive() || is_bytes(ty) || matches!(ty, DataType::Null | DataType::Boolean);
    match ty {
        DataType::List(item) | DataType::LargeList(item) | DataType::FixedSizeList(item, _) => {
            check_type(column, item.data_type())
        }
        DataType::Dictionary(_, values) if is_flat(values) => Ok(()),
        flat if is_flat(flat) => Ok(()),
        _ => Err(Error::unsupported(format!("column \"{column}\" has the unsupported Arrow type {ty}"))
            .hint("Send a nested value as JSON text.")),
    }
}

fn find_items(array: &dyn Array) -> Option<&ArrayRef> {
    match array.data_type() {
        DataType::List(_) => Some(array.as_list::<i32>().values()),
        DataType::LargeList(_) => Some(array.as_list::<i64>().values()),
        DataType::FixedSizeList(..) => Some(array.as_fixed_size_list().values()),
        _ => None,
    }
}

/// The bytes of all values, each counted as often as it occurs.
fn measure_bytes(array: &ArrayRef) -> Result<usize, ArrowError> {
    if let Some(items) = find_items(array) {
        return measure_bytes(items);
    }
    let ty = if let DataType::Dictionary(_, values) = array.data_type() { values } else { array.data_type() };
    if !is_bytes(ty) {
        return Ok(array.len() * ty.primitive_width().unwrap_or(1));
    }
    let lengths = cast(&length(array)?, &DataType::Int64)?;
    Ok(lengths.as_primitive::<Int64Type>().iter().flatten().map(|length| length as usize).sum())
}

/// The values of each row, as texts that the input functions of our types read.
pub(crate) fn convert_rows(batch: &RecordBatch) -> Result<Vec<Vec<Json>>> {
    let mut rows = vec![Vec::with_capacity(batch.num_columns()); batch.num_rows()];
    for (column, field) in batch.columns().iter().zip(batch.schema_ref().fields()) {
        let is_uuid = field.extension_type_name() == Some(UUID_EXTENSION);
        for (row, value) in rows.iter_mut().zip(convert_array(column).map_err(refuse_data)?) {
            row.push(match value {
                Json::Text(hex) if is_uuid => Json::Text(hex.trim_start_matches("\\x").to_string()),
                value => value,
            });
        }
    }
    Ok(rows)
}

fn convert_array(array: &ArrayRef) -> Result<Vec<Json>, ArrowError> {
    let ty = if let DataType::Dictionary(_, values) = array.data_type() { values } else { array.data_type() };
    let (options, nulls) = (FormatOptions::new().with_display_error(false), array.logical_nulls());
    let formatter = ArrayFormatter::try_new(array, &options)?;
    let convert = |row: usize| {
        Ok(match ty {
            _ if nulls.as_ref().is_some_and(|nulls| nulls.is_null(row)) => Json::Null,
            DataType::List(_) => Json::Array(convert_array(&array.as_list::<i32>().value(row))?),
            DataType::LargeList(_) => Json::Array(convert_array(&array.as_list::<i64>().value(row))?),
            DataType::FixedSizeList(..) => Json::Array(convert_array(&array.as_fixed_size_list().value(row))?),
            // An interval has its sign on the number.
            DataType::Duration(_) => Json::Text(formatter.value(row).try_to_string()?.replace("-PT", "PT-")),
            _ if is_binary(ty) => Json::Text(format!("\\x{}", formatter.value(row).try_to_string()?)),
            _ if ty.is_numeric() => Json::Number(formatter.value(row).try_to_string()?),
            _ => Json::Text(formatter.value(row).try_to_string()?),
        })
    };
    (0..array.len()).map(convert).collect()
}

pub(crate) fn refuse_data(problem: impl std::fmt::Display) -> Error {
    Error::new(SqlState::INVALID_BINARY_REPRESENTATION, format!("invalid Arrow data: {problem}"))
}

fn refuse_size(limit: &str) -> Error {
    let message = format!("a record batch can have at most {limit}");
    Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint("Send smaller batches.")
}
