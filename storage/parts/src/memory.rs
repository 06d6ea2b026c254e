//! How much memory arrays really hold: slices and string views share buffers, and a small slice may keep a large buffer.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use arrow::array::{
    Array, ArrayData, ArrayRef, AsArray, GenericByteViewArray, ListArray, RecordBatch, RecordBatchOptions, UInt32Array,
};
use arrow::buffer::{Buffer, OffsetBuffer};
use arrow::compute::{concat_batches, take};
use arrow::datatypes::{BinaryViewType, ByteViewType, DataType, StringViewType};
use sightline_types::error::Result;

/// Rows are copied together if they keep more than this many times their own size in memory …
const WASTE_FACTOR: u64 = 2;
/// … and this much more (bytes): below it a copy is not worth its time.
const WASTE_MIN: u64 = 4096;

/// Merges runs of small batches, in order. A batch of one row costs kilobytes in headers and spare capacity, so code that retains
/// batches passes them through this first.
#[derive(Debug, Default)]
pub struct Coalescer {
    small: Vec<RecordBatch>,
    rows: usize,
    bytes: u64,
}

impl Coalescer {
    /// A batch with this many rows or bytes is passed on without a copy.
    pub const LARGE_ROWS: usize = 512;
    const LARGE_BYTES: u64 = 256 << 10;
    /// Small batches are merged when they reach one of these limits.
    const BATCHES_MAX: usize = 256;
    const ROWS_MAX: usize = 4096;
    const BYTES_MAX: u64 = 1 << 20;

    /// Adds a batch, and returns the batches that are complete.
    ///
    /// # Errors
    /// XX000 if batches cannot be concatenated.
    pub fn push(&mut self, batch: RecordBatch) -> Result<Vec<RecordBatch>> {
        let rows = batch.num_rows();
        if rows == 0 {
            return Ok(Vec::new());
        }
        let bytes = if rows < Coalescer::LARGE_ROWS { used_by_rows(&batch) } else { Coalescer::LARGE_BYTES };
        if bytes >= Coalescer::LARGE_BYTES {
            return Ok(self.flush()?.into_iter().chain([batch]).collect());
        }
        let is_full = self.small.len() >= Coalescer::BATCHES_MAX
            || self.rows >= Coalescer::ROWS_MAX
            || self.bytes >= Coalescer::BYTES_MAX;
        // The batches of one stream may disagree on which columns are nullable.
        let differs = self.small.first().is_some_and(|first| first.schema_ref() != batch.schema_ref());
        let complete = if is_full || differs { self.flush()? } else { None };
        self.small.push(batch);
        self.rows += rows;
        self.bytes += bytes;
        Ok(complete.into_iter().collect())
    }

    /// Returns the rows that are still buffered.
    ///
    /// # Errors
    /// XX000 if batches cannot be concatenated.
    pub fn flush(&mut self) -> Result<Option<RecordBatch>> {
        let mut small = std::mem::take(self).small;
        if small.len() <= 1 {
            return Ok(small.pop());
        }
        with_joined_views(&concat_batches(small[0].schema_ref(), &small)?).map(Some)
    }
}

/// Bytes of all buffers that the batch keeps in memory, each counted once.
pub fn held_bytes(batch: &RecordBatch) -> u64 {
    held_by(batch.columns())
}

/// Bytes of all buffers that the arrays keep in memory, each counted once.
pub fn held_by(arrays: &[ArrayRef]) -> u64 {
    let mut seen = HashSet::new();
    let mut bytes = 0;
    for array in arrays {
        add_held(&array.to_data(), &mut seen, &mut bytes);
    }
    bytes
}

fn add_held(data: &ArrayData, seen: &mut HashSet<usize>, bytes: &mut u64) {
    let mut add = |b: &Buffer| {
        if seen.insert(b.data_ptr().as_ptr() as usize) {
            *bytes += b.capacity().max(b.len()) as u64;
        }
    };
    data.buffers().iter().for_each(&mut add);
    if let Some(nulls) = data.nulls() {
        add(nulls.buffer());
    }
    for child in data.child_data() {
        add_held(child, seen, bytes);
    }
}

/// Bytes the rows would hold if copied.
pub fn used_bytes(array: &dyn Array) -> u64 {
    let views = array.len() as u64 * 16;
    match array.data_type() {
        DataType::Utf8View => views + array.as_string_view().total_buffer_bytes_used() as u64,
        DataType::BinaryView => views + array.as_binary_view().total_buffer_bytes_used() as u64,
        DataType::List(_) => views / 4 + used_bytes(&list_values(array.as_list::<i32>())),
        _ => array.to_data().get_slice_memory_size().unwrap_or_default() as u64,
    }
}

/// Bytes that the rows of the batch would hold if copied.
pub fn used_by_rows(batch: &RecordBatch) -> u64 {
    batch.columns().iter().map(|c| used_bytes(c)).sum()
}

/// The batch itself, or a copy of its rows if it keeps much more in memory than they need.
///
/// # Errors
/// XX000 if a batch cannot be copied.
pub fn compacted(batch: RecordBatch) -> Result<RecordBatch> {
    if held_bytes(&batch) <= used_by_rows(&batch) * WASTE_FACTOR + WASTE_MIN {
        return Ok(batch);
    }
    let all = UInt32Array::from_iter_values(0..u32::try_from(batch.num_rows()).unwrap_or(u32::MAX));
    let copy = |c: &ArrayRef| Ok(with_own_views(&take(c, &all, None)?));
    rebuilt(&batch, copy)
}

/// The batch with its strings copied together, for one that was made by concatenating batches with buffers of their own.
pub fn with_joined_views(batch: &RecordBatch) -> Result<RecordBatch> {
    rebuilt(batch, |c| Ok(with_own_views(c)))
}

fn rebuilt(batch: &RecordBatch, f: impl Fn(&ArrayRef) -> Result<ArrayRef>) -> Result<RecordBatch> {
    let columns = batch.columns().iter().map(f).collect::<Result<Vec<_>>>()?;
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    Ok(RecordBatch::try_new_with_options(batch.schema(), columns, &options)?)
}

fn with_own_views(array: &ArrayRef) -> ArrayRef {
    match array.data_type() {
        DataType::Utf8View if !array.as_string_view().data_buffers().is_empty() => {
            Arc::new(array.as_string_view().gc())
        }
        DataType::BinaryView if !array.as_binary_view().data_buffers().is_empty() => {
            Arc::new(array.as_binary_view().gc())
        }
        DataType::List(field) if field.data_type().is_nested() || *field.data_type() == DataType::Utf8View => {
            let list = array.as_list::<i32>();
            let values = with_own_views(&list_values(list));
            let offsets = OffsetBuffer::from_lengths(list.offsets().lengths());
            Arc::new(ListArray::new(field.clone(), offsets, values, list.nulls().cloned()))
        }
        _ => array.clone(),
    }
}

/// Arrays of one column that a reader of Parquet made, in buffers of their own and without room to spare: strings would keep
/// whole pages in memory.
pub fn detached(arrays: Vec<ArrayRef>) -> Vec<ArrayRef> {
    match arrays.first().map(|a| a.data_type().clone()) {
        Some(DataType::Utf8View) => detached_views::<StringViewType>(&arrays),
        Some(DataType::BinaryView) => detached_views::<BinaryViewType>(&arrays),
        _ => arrays.into_iter().map(shrunk).collect(),
    }
}

fn shrunk(array: ArrayRef) -> ArrayRef {
    let mut own = with_own_views(&array);
    // Who else has it would keep it from shrinking.
    drop(array);
    own.shrink_to_fit();
    own
}

/// Where many rows have few long values they keep sharing them, in copies of the buffers; else each array gets its own.
fn detached_views<T: ByteViewType>(arrays: &[ArrayRef]) -> Vec<ArrayRef> {
    let place = |b: &Buffer| (b.as_ptr() as usize, b.len());
    let views = || arrays.iter().map(|a| a.as_byte_view::<T>());
    let used = views().map(|v| v.total_buffer_bytes_used()).sum::<usize>();
    let shared = views().flat_map(|v| v.data_buffers()).map(|b| (place(b), b)).collect::<HashMap<_, _>>();
    if shared.values().map(|b| b.len()).sum::<usize>() > used {
        return views().map(|v| Arc::new(v.gc()) as ArrayRef).collect();
    }
    let copies =
        shared.into_iter().map(|(at, b)| (at, Buffer::from_slice_ref(b.as_slice()))).collect::<HashMap<_, _>>();
    let copied = |v: &GenericByteViewArray<T>| {
        let buffers = v.data_buffers().iter().map(|b| copies[&place(b)].clone()).collect::<Vec<_>>();
        let views = v.views().to_vec().into();
        Arc::new(GenericByteViewArray::<T>::new(views, buffers, v.nulls().cloned())) as ArrayRef
    };
    views().map(copied).collect()
}

/// The values between the first and the last offset of a list array, which may be a slice.
fn list_values(list: &ListArray) -> ArrayRef {
    let (first, last) = (list.value_offsets()[0], list.value_offsets()[list.len()]);
    list.values().slice(first as usize, (last - first) as usize)
}
