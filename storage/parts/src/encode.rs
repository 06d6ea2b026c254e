//! Encodes one part as Parquet on a blocking thread while its bytes stream to the object store.
//!
//! What Parquet cannot hold is written in another physical form: an `interval` as text (`3 mons -2 days 5 nanoseconds`),
//! which Arrow's own cast reads back exactly, so that any reader with the table's types gets intervals.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arrow::array::{Array, ArrayRef, AsArray, ListArray, RecordBatch, RecordBatchOptions, StringArray};
use arrow::datatypes::{DataType, Field, IntervalMonthDayNanoType, Schema, SchemaRef};
use bytes::Bytes;
use parquet::arrow::ArrowWriter;
use sightline_budget::pace::Pace;
use sightline_budget::{Budget, Holder, Sizes};
use sightline_catalog::TableDef;
use sightline_objects::upload::{IN_FLIGHT_MAX, PIECE_BYTES, Upload};
use sightline_types::error::{Error, Result, SqlState};
use tokio::sync::mpsc;

use crate::ColumnStats;
use crate::encryption::{PartKey, PartOutput};
use crate::integrity::checksums::ChecksumWriter;
use crate::lexeme_filter::{FilterWriter, indexed_columns};
use crate::memory::used_by_rows;
use crate::properties::{choose_compression, choose_properties};
use crate::shredding::Shredder;
use crate::sort::Run;
use crate::stats::StatsBuilder;
use crate::store::PartStore;
use crate::stored::{ROW_COLUMN, stored_schema};

/// Bytes after which a row group of wide rows ends early, if memory allows them: a writer holds one encoded row group.
const ROW_GROUP_BYTES: u64 = 128 << 20;
/// What a writer holds may be so many times as large as its row group, with values that are not encoded yet.
const ROW_GROUP_SLACK: u64 = 2;
/// Rows that maintenance encodes before it gives way: a fraction of a millisecond.
const PACED_ROWS: usize = 1024;
/// Rows looked at to tell whether a column repeats itself.
const SAMPLE_ROWS: usize = 8192;

/// Set to stop an encoding whose result nobody wants any more.
pub type Cancel = Arc<AtomicBool>;

/// What is known of a part after it was written.
#[derive(Debug)]
pub(super) struct Encoded {
    pub(super) size: u64,
    pub(super) crc32: u32,
    pub(super) row_groups: Vec<u64>,
    pub(super) columns: Vec<ColumnStats>,
    /// Of the rows in memory.
    pub(super) raw_bytes: u64,
}

enum Message {
    Chunk(Bytes),
    /// All bytes were sent. Without it the file is cut short and must not be kept.
    End,
}

/// What an encoder works on.
pub(super) struct Encoder {
    pub(super) run: Run,
    pub(super) cancel: Cancel,
    /// Counts what it holds.
    pub(super) counted: Option<Arc<Budget>>,
    /// How fast it may be; as fast as it can for a write that somebody waits for.
    pub(super) pace: Option<Arc<Pace>>,
    /// Whether to take more time for fewer bytes.
    pub(super) dense: bool,
    pub(super) is_shredded: bool,
    pub(super) key: Option<PartKey>,
}

/// Writes the rows of a run as the object `path`. It is not synced yet.
///
/// # Errors
/// 58030 or 53100 from the store; nothing is left at `path` then, except after a crash.
pub(super) async fn write_run(store: &PartStore, path: &str, def: Arc<TableDef>, encoder: Encoder) -> Result<Encoded> {
    let (sender, receiver) = mpsc::channel(1);
    let row_group = store.memory().map_or(ROW_GROUP_BYTES, |m| Sizes::new(m.limit()).row_group);
    let encode = tokio::task::spawn_blocking(move || encode(&def, &encoder, row_group, sender));
    let upload = upload(store, path, receiver);
    let (encoded, uploaded) = tokio::join!(encode, upload);
    // An upload that failed is why the encoder could not go on.
    uploaded?;
    encoded.map_err(|e| Error::internal("encoding of a part failed").source(e))?
}

fn encode(def: &TableDef, encoder: &Encoder, row_group: u64, sender: mpsc::Sender<Message>) -> Result<Encoded> {
    let Encoder { run, cancel, counted, pace, dense, is_shredded, key } = encoder;
    let mut hold = counted.as_ref().map(|memory| memory.hold(Holder::Flush, 0));
    let sample = run.sample(SAMPLE_ROWS)?;
    let with_row = sample.schema_ref().column_with_name(ROW_COLUMN).is_some();
    let schema = part_schema(def, with_row);
    let compression = choose_compression(*dense)?;
    let shredder = if *is_shredded {
        Shredder::choose(def, &schema, &sample, run.rows(), compression)?
    } else {
        Shredder::none(&schema)
    };
    let properties = choose_properties(def, &sample, &shredder, run.rows(), row_group, compression)?;
    let mut writer = ArrowWriter::try_new(Sink::new(sender, key.as_ref()), shredder.schema(), Some(properties))?;
    let mut stats = StatsBuilder::new(def);
    let mut filters = indexed_columns(def).map(FilterWriter::new).collect::<Vec<_>>();
    let mut raw_bytes = 0;
    for batch in run.batches() {
        if cancel.load(Ordering::Relaxed) {
            return Err(Error::new(SqlState::QUERY_CANCELED, "writing of a part was canceled"));
        }
        let batch = batch?;
        let bytes = used_by_rows(&batch);
        raw_bytes += bytes;
        stats.update(&batch)?;
        let (batch, rows) = (physical_rows(&batch, &schema)?, batch.num_rows());
        let step = if pace.is_some() { PACED_ROWS } else { usize::MAX };
        let step = step.min(shredder.count_step_rows(bytes / rows.max(1) as u64));
        for first in (0..rows).step_by(step) {
            pace.iter().for_each(|pace| pace.spend(bytes / rows.div_ceil(step) as u64));
            let slice = batch.slice(first, step.min(rows - first));
            writer.write(&shredder.split(&slice)?)?;
            filters.iter_mut().try_for_each(|filter| filter.add(&slice, &mut writer))?;
        }
        let held = writer.memory_size() as u64;
        if let Some(hold) = &mut hold {
            let scratch = filters.iter().map(FilterWriter::memory_size).sum::<usize>() as u64 + shredder.memory_size();
            hold.resize(held + scratch + PIECE_BYTES as u64 * (IN_FLIGHT_MAX as u64 + 2 + u64::from(key.is_some())));
        }
        if held > row_group * ROW_GROUP_SLACK {
            writer.flush()?;
        }
    }
    filters.into_iter().try_for_each(|filter| filter.finish(&mut writer))?;
    writer.flush()?;
    writer.inner_mut().is_ending = true;
    let metadata = writer.finish()?;
    let (size, crc32) = writer.inner_mut().end()?;
    let row_groups = metadata.row_groups().iter().map(|g| g.num_rows().unsigned_abs()).collect();
    Ok(Encoded { size, crc32, row_groups, columns: stats.finish(), raw_bytes })
}

/// Passes what the encoder sends on to the store.
async fn upload(store: &PartStore, path: &str, mut messages: mpsc::Receiver<Message>) -> Result<()> {
    let mut upload = store.upload(path);
    match forward(&mut upload, &mut messages).await {
        Ok(true) => upload.finish().await,
        // The encoder knows why.
        Ok(false) => {
            store.abort(upload).await;
            Ok(())
        }
        Err(e) => {
            store.abort(upload).await;
            Err(e)
        }
    }
}

/// Passes chunks on; false if they stopped before the end.
async fn forward(upload: &mut Upload, messages: &mut mpsc::Receiver<Message>) -> Result<bool> {
    while let Some(message) = messages.recv().await {
        match message {
            Message::Chunk(bytes) => upload.write(bytes).await?,
            Message::End => return Ok(true),
        }
    }
    Ok(false)
}

/// Where the encoder writes: counts and sums bytes, and sends them on in large pieces.
struct Sink {
    buffer: Vec<u8>,
    sender: mpsc::Sender<Message>,
    /// Of the plain bytes that were sent. An encrypted part has the table too, for a restore without encryption.
    checksums: ChecksumWriter,
    encrypted: Option<PartOutput>,
    /// The footer is held back, because the checksums go before it.
    is_ending: bool,
}

impl Sink {
    fn new(sender: mpsc::Sender<Message>, key: Option<&PartKey>) -> Sink {
        let encrypted = key.is_some().then(|| PartOutput::new(key));
        Sink { buffer: Vec::new(), sender, checksums: ChecksumWriter::default(), encrypted, is_ending: false }
    }

    fn send(&mut self) -> std::io::Result<()> {
        self.checksums.update(&self.buffer);
        let mut chunk = Bytes::from(std::mem::take(&mut self.buffer));
        if let Some(output) = &mut self.encrypted {
            chunk = output.convert(chunk, self.is_ending);
        }
        self.sender.blocking_send(Message::Chunk(chunk)).map_err(|_| std::io::ErrorKind::BrokenPipe.into())
    }

    /// Sends what is left; returns the size and the CRC-32 of everything.
    fn end(&mut self) -> Result<(u64, u32)> {
        self.checksums.insert_table(&mut self.buffer);
        self.send()?;
        self.sender.blocking_send(Message::End).map_err(|_| std::io::Error::from(std::io::ErrorKind::BrokenPipe))?;
        let plain = (self.checksums.size(), self.checksums.crc32());
        Ok(self.encrypted.as_ref().map_or(plain, |output| (output.size, output.crc32)))
    }
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() >= PIECE_BYTES && !self.is_ending {
            self.send()?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// [`stored_schema`] with the physical types of a part's columns.
pub(super) fn part_schema(def: &TableDef, with_row: bool) -> SchemaRef {
    let stored = stored_schema(def, with_row);
    Arc::new(Schema::new(stored.fields().iter().map(|f| physical_field(f)).collect::<Vec<_>>()))
}

fn physical_field(field: &Field) -> Field {
    field.clone().with_data_type(physical_type(field.data_type()))
}

fn physical_type(logical: &DataType) -> DataType {
    match logical {
        DataType::Interval(_) => DataType::Utf8,
        DataType::List(item) => DataType::List(Arc::new(physical_field(item))),
        other => other.clone(),
    }
}

fn physical_rows(rows: &RecordBatch, schema: &SchemaRef) -> Result<RecordBatch> {
    let columns = rows.columns().iter().zip(schema.fields()).map(|(c, f)| physical(c, f.data_type()));
    let options = RecordBatchOptions::new().with_row_count(Some(rows.num_rows()));
    Ok(RecordBatch::try_new_with_options(schema.clone(), columns.collect::<Result<_>>()?, &options)?)
}

fn physical(array: &ArrayRef, to: &DataType) -> Result<ArrayRef> {
    match (array.data_type(), to) {
        (from, to) if from == to => Ok(array.clone()),
        (DataType::Interval(_), DataType::Utf8) => {
            let print = |v: arrow::datatypes::IntervalMonthDayNano| {
                format!("{} mons {} days {} nanoseconds", v.months, v.days, v.nanoseconds)
            };
            let values = array.as_primitive::<IntervalMonthDayNanoType>().iter().map(|v| v.map(print));
            Ok(Arc::new(values.collect::<StringArray>()))
        }
        (DataType::List(_), DataType::List(item)) => {
            let list = array.as_list::<i32>();
            let values = physical(list.values(), item.data_type())?;
            Ok(Arc::new(ListArray::try_new(item.clone(), list.offsets().clone(), values, list.nulls().cloned())?))
        }
        (from, to) => Err(Error::internal(format!("a part cannot hold Arrow type {from} as {to}"))),
    }
}
