//! Encodes the rows of `COPY … TO` as Parquet or JSON, in chunks that COPY passes on unchanged.

mod parquet;

use std::sync::Arc;

use arrow::array::{ArrayRef, BinaryArray, RecordBatch, UInt64Array};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::TryStreamExt;
use sightline_context::answer::RowStream;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_types::codec::{Cells, Style};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::json::value::write_text;

use self::parquet::ParquetEncoder;

/// The size of the chunks.
const CHUNK_BYTES: usize = 256 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExportFormat {
    Parquet,
    /// One object on each line.
    JsonLines,
    JsonArray,
}

trait Encoder: Send {
    /// Encodes some rows from the start of a batch, at least one, and returns their number.
    fn write(&mut self, batch: &RecordBatch, out: &mut Vec<u8>) -> Result<usize>;

    fn finish(&mut self, out: &mut Vec<u8>) -> Result<()>;

    /// The bytes that it holds back.
    fn memory_size(&self) -> usize {
        0
    }
}

/// Returns batches in the form of `CopyFormat::Raw`: a chunk of the file, and the number of rows to count for it.
///
/// # Errors
/// 42701 if two columns have the same name.
pub fn export(ctx: &QueryContext, format: ExportFormat, columns: Arc<[Column]>, rows: RowStream) -> Result<RowStream> {
    let mut names = std::collections::HashSet::new();
    if let Some(repeated) = columns.iter().find(|column| !names.insert(&column.name)) {
        let message = format!("column \"{}\" specified more than once", repeated.name);
        return Err(Error::new(SqlState::DUPLICATE_COLUMN, message).hint("Give each column its own name with AS."));
    }
    let encoder: Box<dyn Encoder> = match format {
        ExportFormat::Parquet => Box::new(ParquetEncoder::new(ctx, columns)?),
        _ => {
            let style = Style { zone: ctx.settings.style().zone, ..Style::default() };
            Box::new(JsonEncoder { columns, style, array: format == ExportFormat::JsonArray, started: false })
        }
    };
    let memory = MemoryConsumer::new("COPY TO").register(&ctx.memory.pool());
    let state = Export { rows: Some(rows), rest: None, encoder, out: Vec::new(), sent: 0, uncounted: 0, memory };
    Ok(Box::pin(futures::stream::try_unfold(state, |mut state| async move {
        Ok(state.next_chunk().await?.map(|chunk| (chunk, state)))
    })))
}

struct Export {
    /// `None` after the last batch.
    rows: Option<RowStream>,
    /// The part of a batch that is not encoded yet.
    rest: Option<RecordBatch>,
    encoder: Box<dyn Encoder>,
    out: Vec<u8>,
    /// The bytes of `out` that were returned.
    sent: usize,
    uncounted: u64,
    memory: MemoryReservation,
}

impl Export {
    async fn next_chunk(&mut self) -> Result<Option<RecordBatch>> {
        while self.sent == self.out.len() {
            (self.out, self.sent) = (Vec::new(), 0);
            let Some(rows) = &mut self.rows else { return Ok(None) };
            let batch = if self.rest.is_some() { self.rest.take() } else { rows.try_next().await? };
            match batch {
                Some(batch) if batch.num_rows() == 0 => {}
                Some(batch) => {
                    let written = self.encoder.write(&batch, &mut self.out)?;
                    self.uncounted += written as u64;
                    self.rest = (written < batch.num_rows()).then(|| batch.slice(written, batch.num_rows() - written));
                }
                None => {
                    self.rows = None;
                    self.encoder.finish(&mut self.out)?;
                }
            }
            self.memory.try_resize(self.encoder.memory_size() + self.out.capacity()).map_err(from_datafusion)?;
            // Encoding is CPU work, and the input may always be ready.
            tokio::task::yield_now().await;
        }
        let chunk = &self.out[self.sent..self.out.len().min(self.sent + CHUNK_BYTES)];
        self.sent += chunk.len();
        let chunk = Arc::new(BinaryArray::from_iter_values([chunk])) as ArrayRef;
        let count = Arc::new(UInt64Array::from(vec![std::mem::take(&mut self.uncounted)])) as ArrayRef;
        Ok(Some(RecordBatch::try_from_iter([("chunk", chunk), ("rows", count)])?))
    }
}

/// Writes each row as `row_to_json` does.
struct JsonEncoder {
    columns: Arc<[Column]>,
    style: Style,
    array: bool,
    started: bool,
}

impl Encoder for JsonEncoder {
    fn write(&mut self, batch: &RecordBatch, out: &mut Vec<u8>) -> Result<usize> {
        let mut members = Vec::new();
        for (array, column) in batch.columns().iter().zip(self.columns.iter()) {
            let mut key = String::from(if members.is_empty() { "" } else { "," });
            write_text(&mut key, &column.name);
            key.push(':');
            members.push((key, Cells::new(array, &column.ty)?));
        }
        let mut row = 0;
        while row < batch.num_rows() && out.len() < 4 * CHUNK_BYTES {
            if self.array {
                out.extend_from_slice(if self.started { b",\n" } else { b"[\n" });
            }
            self.started = true;
            let start = out.len();
            out.push(b'{');
            for (key, cells) in &members {
                out.extend_from_slice(key.as_bytes());
                cells.write_json(row, &self.style, out);
            }
            // A `json` value keeps its white space, but a row must stay on one line.
            out[start..].iter_mut().filter(|b| matches!(**b, b'\n' | b'\r')).for_each(|b| *b = b' ');
            out.extend_from_slice(if self.array { b"}" } else { b"}\n" });
            row += 1;
        }
        Ok(row)
    }

    fn finish(&mut self, out: &mut Vec<u8>) -> Result<()> {
        if self.array {
            out.extend_from_slice(if self.started { b"\n]\n" } else { b"[]\n" });
        }
        Ok(())
    }
}
