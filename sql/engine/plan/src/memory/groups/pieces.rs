//! Splits a batch into pieces of bounded size, and copies rows into buffers of their own.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, ListArray, RecordBatch, StructArray, UInt32Array};
use arrow::buffer::OffsetBuffer;
use arrow::compute::take;
use arrow::datatypes::DataType;
use datafusion::common::Result;

use crate::memory::used_bytes;

/// The most bytes of a piece that has more than one row.
pub(super) const PIECE_BYTES: usize = 1 << 20;

/// Slices of a batch, in order.
#[derive(Default)]
pub(super) struct Pieces {
    /// The rows that are left, last ones first.
    rest: Vec<RecordBatch>,
    rows_max: usize,
    is_split: bool,
}

impl Pieces {
    pub(super) fn new(batch: RecordBatch, rows_max: usize) -> Pieces {
        let rest = if batch.num_rows() == 0 { Vec::new() } else { vec![batch] };
        Pieces { rest, rows_max, is_split: false }
    }

    /// Whether the pieces share their buffers. Known after the first piece.
    pub(super) fn is_split(&self) -> bool {
        self.is_split
    }

    pub(super) fn is_done(&self) -> bool {
        self.rest.is_empty()
    }
}

impl Iterator for Pieces {
    type Item = RecordBatch;

    fn next(&mut self) -> Option<RecordBatch> {
        let mut piece = self.rest.pop()?;
        loop {
            let rows = piece.num_rows();
            let first = if rows > self.rows_max {
                self.rows_max
            } else if rows > 1 && used_bytes(&piece) > PIECE_BYTES {
                rows / 2
            } else {
                return Some(piece);
            };
            self.rest.push(piece.slice(first, rows - first));
            self.is_split = true;
            piece = piece.slice(0, first);
        }
    }
}

pub(super) fn detach_batch(batch: &RecordBatch) -> Result<RecordBatch> {
    let columns = batch.columns().iter().map(detach).collect::<Result<Vec<_>>>()?;
    Ok(RecordBatch::try_new(batch.schema(), columns)?)
}

/// A copy that retains no other rows.
pub(super) fn detach(array: &ArrayRef) -> Result<ArrayRef> {
    Ok(match array.data_type() {
        DataType::Utf8View if !array.as_string_view().data_buffers().is_empty() => {
            Arc::new(array.as_string_view().gc())
        }
        DataType::BinaryView if !array.as_binary_view().data_buffers().is_empty() => {
            Arc::new(array.as_binary_view().gc())
        }
        DataType::List(item) => {
            let lists = array.as_list::<i32>();
            let offsets = OffsetBuffer::from_lengths(lists.offsets().lengths());
            Arc::new(ListArray::try_new(item.clone(), offsets, detach(&list_items(lists))?, lists.nulls().cloned())?)
        }
        DataType::Struct(fields) => {
            let columns = array.as_struct().columns().iter().map(detach).collect::<Result<Vec<_>>>()?;
            Arc::new(StructArray::try_new_with_length(fields.clone(), columns, array.nulls().cloned(), array.len())?)
        }
        _ => take(array, &UInt32Array::from_iter_values(0..array.len() as u32), None)?,
    })
}

/// The items of a list array, which may be a slice.
pub(super) fn list_items(lists: &ListArray) -> ArrayRef {
    let offsets = lists.value_offsets();
    let (first, last) = (offsets[0] as usize, offsets[lists.len()] as usize);
    lists.values().slice(first, last - first)
}
