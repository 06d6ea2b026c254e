//! Groups that have left a thread's table, sorted into buckets by the hash of their keys.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, UInt32Array};
use arrow::compute::take;
use arrow::datatypes::DataType;
use datafusion::common::Result;

use crate::keys::rows::KeyRows;

const BUCKET_BITS: u32 = 8;
pub(crate) const BUCKETS: usize = 1 << BUCKET_BITS;

/// A key may be in several chunks, and several times in one.
pub(crate) struct Chunk {
    pub(crate) keys: KeyRows,
    pub(crate) states: Vec<ArrayRef>,
    /// The first row of each bucket, and then the number of rows. Empty until the rows are sorted.
    starts: Vec<u32>,
}

impl Chunk {
    pub(crate) fn new(keys: KeyRows, states: Vec<ArrayRef>) -> Chunk {
        Chunk { keys, states, starts: Vec::new() }
    }

    /// A copy of some groups in the order of their buckets, given the hashes of their keys.
    pub(crate) fn sort(keys: &KeyRows, states: &[ArrayRef], hashes: &[u64]) -> Result<Chunk> {
        debug_assert_eq!(hashes.len(), keys.len(), "each key has a hash");
        // The hash index uses the low bits. Taking those here would crowd the keys of a bucket into few of its slots.
        let bucket = |hash: &u64| (hash >> (u64::BITS - BUCKET_BITS)) as usize;
        let (order, starts) = order_by_bucket(hashes.iter().map(bucket), BUCKETS);
        let keys = keys.permute(&order);
        let order = UInt32Array::from(order);
        Ok(Chunk { keys, states: copy_rows(states, &order)?, starts })
    }

    pub(crate) fn is_sorted(&self) -> bool {
        !self.starts.is_empty()
    }

    /// The rows of some buckets. An unsorted chunk can only be read whole.
    pub(crate) fn rows(&self, buckets: &Range<usize>) -> Range<usize> {
        assert!(self.is_sorted() || buckets.len() == BUCKETS, "several jobs would merge the same unsorted rows");
        match self.is_sorted() {
            true => self.starts[buckets.start] as usize..self.starts[buckets.end] as usize,
            false => 0..self.keys.len(),
        }
    }

    pub(crate) fn size(&self) -> usize {
        let states: usize = self.states.iter().map(|state| state.get_array_memory_size()).sum();
        self.keys.size() + states + self.starts.capacity() * size_of::<u32>()
    }
}

/// A stable counting sort. Returns the rows in the order of their buckets, and the first position of each bucket
/// followed by the number of rows.
#[inline]
pub(crate) fn order_by_bucket(buckets: impl Iterator<Item = usize> + Clone, count: usize) -> (Vec<u32>, Vec<u32>) {
    let mut next = vec![0_u32; count];
    buckets.clone().for_each(|bucket| next[bucket] += 1);
    let mut starts = vec![0];
    for (n, count) in next.iter_mut().enumerate() {
        starts.push(starts[n] + *count);
        *count = starts[n];
    }
    let mut order = vec![0; starts[count] as usize];
    for (bucket, row) in buckets.zip(0..) {
        let position = &mut next[bucket];
        order[*position as usize] = row;
        *position += 1;
    }
    (order, starts)
}

/// Copies some rows into new buffers, which do not keep the memory of other rows alive.
pub(crate) fn copy_rows(columns: &[ArrayRef], rows: &UInt32Array) -> Result<Vec<ArrayRef>> {
    columns.iter().map(|column| Ok(detach_text(take(column, rows, None)?))).collect()
}

/// Compacts a view array. After `take` or `slice`, it still holds the text buffers of all the original rows.
pub(crate) fn detach_text(values: ArrayRef) -> ArrayRef {
    match values.data_type() {
        DataType::Utf8View if !values.as_string_view().data_buffers().is_empty() => {
            Arc::new(values.as_string_view().gc())
        }
        DataType::BinaryView if !values.as_binary_view().data_buffers().is_empty() => {
            Arc::new(values.as_binary_view().gc())
        }
        _ => values,
    }
}
