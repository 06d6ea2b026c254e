//! The operations on `hstore` that no overload can declare: the conversion of any row, and assignment to a key.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BinaryBuilder};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use datafusion::common::Result;
use datafusion::logical_expr::Expr;
use sightline_functions::check_batch;
use sightline_functions::error::to_datafusion;
use sightline_types::codec::{Cells, Format, Style};
use sightline_types::error::{Error, SqlState};
use sightline_types::extension::ExtensionType::Hstore;
use sightline_types::extension::hstore::{read_pairs, write_pairs};
use sightline_types::extension::stored_bytes;
use sightline_types::sql_type::SqlType;

use crate::inline_udf::Kernel;

/// Plans `hstore(record)`.
pub(super) fn plan_row_conversion(arguments: Vec<Expr>, format: &Format) -> Expr {
    let style = Style::new(format);
    let body = Arc::new(move |arrays: &[ArrayRef]| convert_rows(&arrays[0], &style));
    Kernel::call("hstore(record)", Hstore.sql().field_ref("hstore"), arguments, body)
}

/// A NULL row has all of its keys, without values.
fn convert_rows(rows: &ArrayRef, style: &Style) -> Result<ArrayRef> {
    let rows = rows.as_struct();
    let columns = rows.columns().iter().zip(rows.fields());
    let columns = columns.map(|(column, field)| Cells::new(column, &SqlType::of_field(field)).map_err(to_datafusion));
    let columns = columns.collect::<Result<Vec<_>>>()?;
    build_column(rows.len(), |row, out| {
        let values =
            Vec::from_iter(columns.iter().map(|cells| cells.format_text(row, style).filter(|_| rows.is_valid(row))));
        write_pairs(rows.column_names().into_iter().zip(values.iter().map(Option::as_deref)), out);
    })
}

/// Computes `old[key] = value`. NULL counts as an empty `hstore`.
///
/// # Errors
/// 22004 for a NULL key, 53200.
pub fn assign_key(old: &ArrayRef, keys: &ArrayRef, values: &ArrayRef) -> Result<ArrayRef> {
    let (old, keys, values) = (stored_bytes(old), cast(keys, &DataType::Utf8View)?, cast(values, &DataType::Utf8View)?);
    if keys.null_count() > 0 {
        let message = "hstore subscript in assignment must not be null";
        return Err(to_datafusion(Error::new(SqlState::new("22004"), message)));
    }
    build_column(old.len(), |row, out| {
        let value = values.is_valid(row).then(|| values.as_string_view().value(row));
        let others = read_pairs(if old.is_valid(row) { old.value(row) } else { &[] });
        write_pairs(std::iter::once((keys.as_string_view().value(row), value)).chain(others), out);
    })
}

fn build_column(rows: usize, write: impl Fn(usize, &mut Vec<u8>)) -> Result<ArrayRef> {
    let (mut column, mut value) = (BinaryBuilder::with_capacity(rows, 0), Vec::new());
    for row in 0..rows {
        value.clear();
        write(row, &mut value);
        check_batch(column.values_slice().len() + value.len())?;
        column.append_value(&value);
    }
    Ok(Hstore.wrap(column.finish()))
}
