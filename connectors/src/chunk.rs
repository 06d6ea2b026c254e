//! Rows as connectors return them: columns of text, with the origin of each row.

use arrow::array::{
    Array, ArrayBuilder, BinaryArray, BinaryBuilder, BooleanArray, BooleanBuilder, StringArray, StringBuilder,
};
use sightline_types::error::Error;

/// A connector returns a chunk when it has this many rows or bytes, or earlier if it would have to wait.
pub const CHUNK_ROWS: usize = 8192;
pub const CHUNK_BYTES: usize = 4 << 20;

/// Some rows. The receiver counts them against the memory pool.
#[derive(Debug)]
pub struct Chunk {
    /// Values in PostgreSQL's input syntax. A `timestamptz` has its offset unless the source has none.
    pub columns: Vec<StringArray>,
    /// Where each row is in the source, for people: `partition 3, offset 17`. NULL for the rows of a query.
    pub origins: StringArray,
    /// The bytes that each row was decoded from. NULL for the rows of a query.
    pub raw: BinaryArray,
    /// Marks tombstones, of which only the key's columns are set.
    pub deleted: BooleanArray,
    /// The input that could not become a row.
    pub rejects: Vec<Reject>,
}

/// Input that becomes a dead letter.
#[derive(Debug)]
pub struct Reject {
    pub origin: String,
    pub raw: Vec<u8>,
    /// Of class 22 or 23.
    pub error: Error,
}

impl Chunk {
    pub fn count_rows(&self) -> usize {
        self.origins.len()
    }

    pub fn count_bytes(&self) -> usize {
        let columns = self.columns.iter().chain([&self.origins]).map(Array::get_buffer_memory_size).sum::<usize>();
        let rejects = self.rejects.iter().map(|reject| reject.raw.len() + reject.origin.len()).sum::<usize>();
        columns + self.raw.get_buffer_memory_size() + rejects
    }
}

/// Builds chunks row by row: one [`push_value`](Self::push_value) for each column, then an `end_…` call.
/// A row cannot be taken back, so validate it first.
#[derive(Debug)]
pub struct ChunkBuilder {
    columns: Vec<StringBuilder>,
    next_column: usize,
    origins: StringBuilder,
    raw: BinaryBuilder,
    deleted: BooleanBuilder,
    rejects: Vec<Reject>,
    bytes: usize,
}

impl ChunkBuilder {
    pub fn new(width: usize) -> ChunkBuilder {
        ChunkBuilder {
            columns: (0..width).map(|_| StringBuilder::with_capacity(0, 0)).collect(),
            next_column: 0,
            origins: StringBuilder::with_capacity(0, 0),
            raw: BinaryBuilder::with_capacity(0, 0),
            deleted: BooleanBuilder::with_capacity(0),
            rejects: Vec::new(),
            bytes: 0,
        }
    }

    /// Sets the next column of the current row.
    pub fn push_value(&mut self, value: Option<&str>) {
        self.bytes += size_of::<i32>() + value.map_or(0, str::len);
        self.columns[self.next_column].append_option(value);
        self.next_column += 1;
    }

    /// Ends a row of a query.
    pub fn end_row(&mut self) {
        self.end(None, None, false);
    }

    /// Ends a row that was decoded from a message or a line.
    pub fn end_message(&mut self, origin: &str, raw: &[u8]) {
        self.end(Some(origin), Some(raw), false);
    }

    /// Ends a row that deletes its key.
    pub fn end_tombstone(&mut self, origin: &str, raw: &[u8]) {
        self.end(Some(origin), Some(raw), true);
    }

    fn end(&mut self, origin: Option<&str>, raw: Option<&[u8]>, is_deleted: bool) {
        assert_eq!(self.next_column, self.columns.len(), "a row has a value for each column");
        self.next_column = 0;
        self.bytes += origin.map_or(0, str::len) + raw.map_or(0, <[u8]>::len);
        self.origins.append_option(origin);
        self.raw.append_option(raw);
        self.deleted.append_value(is_deleted);
    }

    pub fn reject(&mut self, origin: &str, raw: &[u8], error: Error) {
        self.bytes += origin.len() + raw.len();
        self.rejects.push(Reject { origin: origin.to_string(), raw: raw.to_vec(), error });
    }

    /// Rows and rejects.
    pub fn count_entries(&self) -> usize {
        self.origins.len() + self.rejects.len()
    }

    pub fn is_empty(&self) -> bool {
        self.count_entries() == 0
    }

    pub fn is_full(&self) -> bool {
        self.count_entries() >= CHUNK_ROWS || self.bytes >= CHUNK_BYTES
    }

    /// Returns the rows so far, and leaves the builder empty.
    pub fn finish(&mut self) -> Chunk {
        self.bytes = 0;
        Chunk {
            columns: self.columns.iter_mut().map(StringBuilder::finish).collect(),
            origins: self.origins.finish(),
            raw: self.raw.finish(),
            deleted: self.deleted.finish(),
            rejects: std::mem::take(&mut self.rejects),
        }
    }
}
