//! `pg_column_size(value)`: the bytes of a value as it is held here, before any compression; four more for a length, as in
//! PostgreSQL.

use std::sync::Arc;

use arrow::array::{Array, AsArray};
use arrow::datatypes::{DataType, Int32Type};

use crate::udf::{Form, Function, Type};

pub(super) const FUNCTION: Function = Function::new(
    "pg_column_size",
    "The bytes that a value takes, uncompressed.",
    &[Form::new(&[Type::Any], Type::Int4, |call| {
        let of = |row| Ok(size(&call.args[0], row).and_then(|bytes| i32::try_from(bytes).ok()));
        Ok(Arc::new(call.map::<Int32Type>(of)?))
    })],
);

const LENGTH_BYTES: usize = 4;

fn size(array: &dyn Array, row: usize) -> Option<usize> {
    let content = match array.data_type() {
        _ if array.is_null(row) => return None,
        DataType::Boolean => return Some(1),
        DataType::FixedSizeBinary(bytes) => return usize::try_from(*bytes).ok(),
        DataType::Utf8 => array.as_string::<i32>().value(row).len(),
        DataType::Utf8View => array.as_string_view().value(row).len(),
        DataType::Binary => array.as_binary::<i32>().value(row).len(),
        DataType::BinaryView => array.as_binary_view().value(row).len(),
        DataType::LargeBinary => array.as_binary::<i64>().value(row).len(),
        DataType::Struct(_) => array.as_struct().columns().iter().filter_map(|field| size(field, row)).sum(),
        DataType::List(_) => {
            let items = array.as_list::<i32>().value(row);
            (0..items.len()).filter_map(|n| size(&items, n)).sum()
        }
        other => return other.primitive_width(),
    };
    Some(LENGTH_BYTES + content)
}
