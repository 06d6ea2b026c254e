//! Reads the column chunks of a Parquet object in blocks.
//!
//! The decoder asks for each page and each page header separately, and alternates between the columns. A request for each would
//! be slow, and reading ahead from each would fetch the object many times.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use parquet::arrow::ProjectionMask;
use parquet::errors::Result as ParquetResult;
use parquet::file::metadata::{ColumnChunkMetaData, RowGroupMetaData};
use parquet::file::reader::{ChunkReader, Length};

use super::{Object, PIECE_BYTES, Pending};
use crate::Opened;

/// What one reader holds, unless it has so many columns that its blocks would be smaller than the least size.
const HELD_BYTES: u64 = 32 << 20;
const BLOCK_BYTES_MIN: u64 = 64 << 10;
/// Fetching so many bytes that are not needed is faster than another request.
const GAP_BYTES_MAX: u64 = 64 << 10;

/// A Parquet file of which some columns and row groups are to be read.
pub(crate) enum ColumnChunks {
    Local(Opened),
    Remote(Arc<Blocks>),
}

impl ColumnChunks {
    pub(crate) fn new(file: Opened, row_groups: &[RowGroupMetaData], columns: &ProjectionMask) -> ColumnChunks {
        let Opened::Remote(object) = file else { return ColumnChunks::Local(file) };
        let leaves = 0..row_groups.first().map_or(0, RowGroupMetaData::num_columns);
        let leaves = leaves.filter(|leaf| columns.leaf_included(*leaf)).collect::<Vec<_>>();
        let chunks = row_groups.iter().flat_map(|group| leaves.iter().filter_map(|leaf| group.columns().get(*leaf)));
        // Each column may be in a block of its own, with the next one on its way.
        let capacity = 2 * leaves.len() + 2;
        let block_bytes = (HELD_BYTES / capacity as u64).clamp(BLOCK_BYTES_MIN, PIECE_BYTES);
        let list = plan_blocks(chunks.filter_map(|chunk| locate_chunk(chunk, object.size)).collect(), block_bytes);
        ColumnChunks::Remote(Arc::new(Blocks { object, list, capacity, held: Mutex::default() }))
    }
}

impl Length for ColumnChunks {
    fn len(&self) -> u64 {
        match self {
            ColumnChunks::Local(file) => file.len(),
            ColumnChunks::Remote(blocks) => blocks.object.size,
        }
    }
}

impl ChunkReader for ColumnChunks {
    type T = Box<dyn Read>;

    fn get_read(&self, start: u64) -> ParquetResult<Box<dyn Read>> {
        match self {
            ColumnChunks::Local(file) => file.get_read(start),
            ColumnChunks::Remote(blocks) => {
                Ok(Box::new(Cursor { blocks: blocks.clone(), at: start, rest: Bytes::new() }))
            }
        }
    }

    fn get_bytes(&self, start: u64, length: usize) -> ParquetResult<Bytes> {
        let blocks = match self {
            ColumnChunks::Local(file) => return file.get_bytes(start, length),
            ColumnChunks::Remote(blocks) => blocks.clone(),
        };
        let rest = blocks.read_from(start)?;
        if rest.len() >= length {
            return Ok(rest.slice(..length));
        }
        let mut bytes = Vec::new();
        Cursor { blocks, at: start, rest }.take(length as u64).read_to_end(&mut bytes)?;
        Ok(bytes.into())
    }
}

/// What one request fetches: a piece of a large chunk, or small chunks that are close to each other.
struct Block {
    range: Range<u64>,
    /// The block before it is of the same chunk, so no other column needs that one.
    is_continuation: bool,
}

enum Content {
    Requested(Pending<object_store::Result<Bytes>>),
    Fetched(Bytes),
}

pub(crate) struct Blocks {
    object: Object,
    /// Ascending and disjoint.
    list: Vec<Block>,
    capacity: usize,
    /// By their positions in the list. The last was used last.
    held: Mutex<VecDeque<(usize, Content)>>,
}

impl Blocks {
    /// The bytes from an offset to the end of its block; empty at the end of the object.
    fn read_from(&self, offset: u64) -> io::Result<Bytes> {
        let number = self.list.partition_point(|block| block.range.end <= offset);
        // Some writers understate the size of a chunk.
        let Some(block) = self.list.get(number).filter(|block| block.range.start <= offset) else {
            return Object::bytes(&self.object, offset.min(self.object.size), BLOCK_BYTES_MIN as usize);
        };
        let request = |block: &Block| Content::Requested(self.object.fetch(block.range.start, block.range.end));
        let mut held = self.held.lock();
        let found = held.iter().position(|(own, _)| *own == number).and_then(|at| held.remove(at));
        let bytes = match found.map_or_else(|| request(block), |(_, content)| content) {
            Content::Fetched(bytes) => bytes,
            Content::Requested(pending) => {
                held.retain(|(own, _)| !(block.is_continuation && own + 1 == number));
                // After the end of a large chunk comes the start of one that is being read already.
                let next = self.list.get(number + 1).filter(|next| next.is_continuation || !block.is_continuation);
                let next = next.filter(|_| held.iter().all(|(own, _)| *own != number + 1));
                held.extend(next.map(|next| (number + 1, request(next))));
                self.object.taken(&pending)?
            }
        };
        held.push_back((number, Content::Fetched(bytes.clone())));
        let excess = held.len().saturating_sub(self.capacity);
        held.drain(..excess);
        Ok(bytes.slice(bytes.len().min((offset - block.range.start) as usize)..))
    }
}

struct Cursor {
    blocks: Arc<Blocks>,
    at: u64,
    rest: Bytes,
}

impl Read for Cursor {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.rest.is_empty() && !buffer.is_empty() {
            self.rest = self.blocks.read_from(self.at)?;
        }
        let count = self.rest.len().min(buffer.len());
        buffer[..count].copy_from_slice(&self.rest.split_to(count));
        self.at += count as u64;
        Ok(count)
    }
}

/// None if a damaged footer gives it a negative offset or size.
fn locate_chunk(chunk: &ColumnChunkMetaData, object_bytes: u64) -> Option<Range<u64>> {
    let start = u64::try_from(chunk.dictionary_page_offset().unwrap_or(chunk.data_page_offset())).ok()?;
    Some(start..object_bytes.min(start + u64::try_from(chunk.compressed_size()).ok()?))
}

fn plan_blocks(mut chunks: Vec<Range<u64>>, block_bytes: u64) -> Vec<Block> {
    chunks.sort_unstable_by_key(|chunk| chunk.start);
    let (mut blocks, mut may_grow) = (Vec::<Block>::new(), false);
    for Range { start, end } in chunks {
        let start = start.max(blocks.last().map_or(0, |last| last.range.end));
        if start >= end {
            continue;
        }
        let has_room = |last: &Range<u64>| start - last.end <= GAP_BYTES_MAX && end - last.start <= block_bytes;
        if let Some(last) = blocks.last_mut().filter(|last| may_grow && has_room(&last.range)) {
            last.range.end = end;
            continue;
        }
        let cut = |from: u64| Block { range: from..end.min(from + block_bytes), is_continuation: from > start };
        blocks.extend((start..end).step_by(block_bytes as usize).map(cut));
        may_grow = end - start <= block_bytes;
    }
    blocks
}
