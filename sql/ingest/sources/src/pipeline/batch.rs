//! Typed rows of an input with their origins, and the batches that they are gathered into.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, BinaryArray, BooleanArray, RecordBatch, StringArray, UInt32Array, new_null_array,
};
use arrow::compute::{concat, concat_batches, filter, filter_record_batch, take};
use arrow::datatypes::{Schema, SchemaRef};
use datafusion::execution::memory_pool::MemoryReservation;
use sightline_connectors::chunk::Chunk;
use sightline_connectors::stream;
use sightline_context::error::from_datafusion;
use sightline_context::external::build_schema;
use sightline_context::query::run_blocking;
use sightline_foreign::convert::convert_chunk;
use sightline_session::dead_letters::DeadLetter;
use sightline_storage::catalog::TableDef;
use sightline_types::codec::{Cells, Style};
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

/// Rows in the columns of the input.
#[derive(Clone)]
pub(crate) struct Part {
    pub(crate) rows: RecordBatch,
    /// The origins, the raw bytes and the marks of tombstones, as in a chunk.
    notes: [ArrayRef; 3],
}

impl Part {
    /// Wraps rows that were not decoded from messages.
    pub(super) fn of_rows(rows: RecordBatch) -> Part {
        let count = rows.num_rows();
        let (origins, raw) = (StringArray::new_null(count), BinaryArray::new_null(count));
        Part { rows, notes: [Arc::new(origins), Arc::new(raw), Arc::new(BooleanArray::from(vec![false; count]))] }
    }

    pub(super) fn count_rows(&self) -> usize {
        self.rows.num_rows()
    }

    pub(super) fn get_tombstones(&self) -> &BooleanArray {
        self.notes[2].as_boolean()
    }

    pub(super) fn slice(&self, start: usize, count: usize) -> Part {
        Part { rows: self.rows.slice(start, count), notes: self.notes.each_ref().map(|note| note.slice(start, count)) }
    }

    pub(super) fn filter(&self, wanted: &BooleanArray) -> Result<Part> {
        let [origins, raw, deleted] = self.notes.each_ref().map(|note| filter(note, wanted));
        Ok(Part { rows: filter_record_batch(&self.rows, wanted)?, notes: [origins?, raw?, deleted?] })
    }

    /// Returns the first row as a dead letter. Without raw bytes it is a JSON object of texts.
    pub(super) fn reject_first(&self, input: &TableDef, error: Error) -> Result<DeadLetter> {
        let (origins, raw) = (self.notes[0].as_string::<i32>(), self.notes[1].as_binary::<i32>());
        let position = if origins.is_valid(0) { origins.value(0).to_string() } else { String::new() };
        if raw.is_valid(0) {
            return Ok(DeadLetter { position, raw: raw.value(0).to_vec(), error });
        }
        let mut object = serde_json::Map::new();
        for (column, values) in input.columns.iter().zip(self.rows.columns()) {
            object.insert(column.name.clone(), format_value(values, &column.ty, 0)?.into());
        }
        Ok(DeadLetter { position, raw: serde_json::Value::from(object).to_string().into_bytes(), error })
    }
}

/// Returns a value as text, with times in ISO style and UTC.
pub(super) fn format_value(values: &ArrayRef, ty: &SqlType, row: usize) -> Result<Option<String>> {
    let (cells, mut text) = (Cells::new(&values.slice(row, 1), ty)?, Vec::new());
    if cells.is_null(0) {
        return Ok(None);
    }
    cells.write_text(0, &Style::default(), &mut text);
    Ok(Some(String::from_utf8_lossy(&text).into_owned()))
}

/// Converts the chunks of a source or foreign table.
pub(crate) struct Converter {
    chunk_schema: SchemaRef,
    types: Vec<SqlType>,
    table_schema: SchemaRef,
    style: Style,
}

impl Converter {
    /// `columns` are those of the chunks.
    pub(crate) fn new(table: &TableDef, columns: &[(String, SqlType)], style: Style) -> Converter {
        let fields = columns.iter().map(|(name, ty)| ty.field(name, true)).collect::<Vec<_>>();
        Converter {
            chunk_schema: Arc::new(Schema::new(fields)),
            types: columns.iter().map(|(_, ty)| ty.clone()).collect(),
            table_schema: build_schema(table),
            style,
        }
    }

    pub(crate) fn convert(&self, mut chunk: Chunk) -> Result<(Part, Vec<DeadLetter>)> {
        let converted = convert_chunk(&mut chunk, &self.chunk_schema, &self.types, &self.style)?;
        let mut notes: [ArrayRef; 3] = [Arc::new(chunk.origins), Arc::new(chunk.raw), Arc::new(chunk.deleted)];
        if let Some(rows) = converted.rows.map(UInt32Array::from) {
            for note in &mut notes {
                *note = take(note.as_ref(), &rows, None)?;
            }
        }
        let columns = self.table_schema.fields().iter().map(|field| {
            let found = converted.batch.column_by_name(field.name()).cloned();
            found.unwrap_or_else(|| new_null_array(field.data_type(), converted.batch.num_rows()))
        });
        let rows = RecordBatch::try_new(self.table_schema.clone(), columns.collect())?;
        let rejects = converted.rejects.into_iter();
        let rejects =
            rejects.map(|reject| DeadLetter { position: reject.origin, raw: reject.raw, error: reject.error });
        Ok((Part { rows, notes }, rejects.collect()))
    }
}

/// What one read returns.
#[derive(Default)]
pub(super) struct Fetched {
    pub(super) part: Option<Part>,
    pub(super) rejects: Vec<DeadLetter>,
    /// Where reading resumes after it, if it can.
    pub(super) position: Option<String>,
    pub(super) is_at_end: bool,
    pub(super) lag: Option<u64>,
    pub(super) source_time: Option<i64>,
}

impl Fetched {
    pub(super) fn of_batch(read: stream::Batch, converter: &Converter) -> Result<Fetched> {
        let stream::Batch { chunk, position, is_at_end, lag, source_time, rotated_secrets: _ } = read;
        let (part, rejects) = run_blocking(chunk.count_rows() > 0, || converter.convert(chunk))?;
        Ok(Fetched { part: Some(part), rejects, position: Some(position), is_at_end, lag, source_time })
    }
}

/// Consecutive reads.
pub(super) struct Batch {
    parts: Vec<Part>,
    /// The rejects of all reads, and the progress after the last.
    pub(super) summary: Fetched,
    /// Rows and rejects.
    pub(super) entries: usize,
    pub(super) bytes: usize,
    memory: MemoryReservation,
}

impl Batch {
    pub(super) fn new(memory: MemoryReservation) -> Batch {
        Batch { parts: Vec::new(), summary: Fetched::default(), entries: 0, bytes: 0, memory }
    }

    /// Leaves the batch unchanged if there is no memory for the rows.
    pub(super) fn add(&mut self, fetched: Fetched) -> Result<()> {
        let part = fetched.part.filter(|part| part.count_rows() > 0);
        let arrays = part.iter().flat_map(|part| part.rows.columns().iter().chain(&part.notes));
        let rejected = fetched.rejects.iter().map(|letter| letter.raw.len() + letter.position.len() + LETTER_BYTES);
        let bytes = arrays.map(|array| array.get_array_memory_size()).chain(rejected).sum::<usize>();
        // Joining the parts copies them.
        self.memory.try_grow(2 * bytes).map_err(from_datafusion)?;
        self.bytes += bytes;
        self.entries += part.as_ref().map_or(0, Part::count_rows) + fetched.rejects.len();
        self.parts.extend(part);
        let summary = &mut self.summary;
        summary.rejects.extend(fetched.rejects);
        summary.position = fetched.position.or(summary.position.take());
        summary.source_time = fetched.source_time.or(summary.source_time);
        (summary.is_at_end, summary.lag) = (fetched.is_at_end, fetched.lag);
        Ok(())
    }

    /// Moves all rows out, as one part.
    pub(super) fn take_rows(&mut self) -> Result<Option<Part>> {
        let parts = std::mem::take(&mut self.parts);
        let Some(first) = parts.first() else { return Ok(None) };
        let rows = concat_batches(&first.rows.schema(), parts.iter().map(|part| &part.rows))?;
        let join = |at: usize| concat(&parts.iter().map(|part| part.notes[at].as_ref()).collect::<Vec<_>>());
        Ok(Some(Part { rows, notes: [join(0)?, join(1)?, join(2)?] }))
    }
}

/// About what the error of a reject takes.
const LETTER_BYTES: usize = 512;
