//! The size of an array's own rows. Arrow's measures count whole buffers for a slice of a list, and nothing for the text of views.

use arrow::array::{Array, ArrayRef, AsArray, ListArray};
use arrow::datatypes::DataType;

/// The heap size of an array that has no rows: its struct, its buffers' headers and the allocator's rounding.
pub const ARRAY_BYTES: usize = 160;

/// The bytes that `concat` or `take` allocates for these rows.
pub fn copied_bytes(array: &dyn Array) -> usize {
    match array.data_type() {
        DataType::Utf8View | DataType::BinaryView => array.len() * size_of::<u128>(),
        DataType::List(_) => array.len() * size_of::<i32>() + copied_bytes(&items(array.as_list())),
        DataType::Struct(_) => array.as_struct().columns().iter().map(|column| copied_bytes(column)).sum(),
        other => match other.primitive_width() {
            Some(width) => array.len() * width,
            None => array.to_data().get_slice_memory_size().unwrap_or_else(|_| array.get_array_memory_size()),
        },
    }
}

/// The bytes of the long values of views, which a copy shares with the original.
pub fn shared_bytes(array: &dyn Array) -> usize {
    match array.data_type() {
        DataType::Utf8View => array.as_string_view().total_buffer_bytes_used(),
        DataType::BinaryView => array.as_binary_view().total_buffer_bytes_used(),
        DataType::List(_) => shared_bytes(&items(array.as_list())),
        DataType::Struct(_) => array.as_struct().columns().iter().map(|column| shared_bytes(column)).sum(),
        _ => 0,
    }
}

/// The items of a list array, which may be a slice.
fn items(list: &ListArray) -> ArrayRef {
    let offsets = list.value_offsets();
    let (first, last) = (offsets[0] as usize, offsets[list.len()] as usize);
    list.values().slice(first, last - first)
}
