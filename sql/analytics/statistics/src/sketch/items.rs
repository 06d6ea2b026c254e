//! Values as the items of a distinct-count sketch.

use std::hash::{Hash, Hasher};

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::{DataType, Field, Float64Type, Int64Type};
use arrow::row::{RowConverter, SortField};
use datafusion::common::Result;
use datasketches::hash::value::{canonical_float, raw_bytes};
use sightline_functions::comparable::comparable;
use sightline_functions::numeric::{NUMERIC, cast_array};

/// Hashes as the DataSketches libraries of other languages do. Stored sketches depend on this never changing.
pub(super) enum Item<'a> {
    Integer(i64),
    Float(f64),
    Bytes(&'a [u8]),
}

impl Hash for Item<'_> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self {
            Item::Integer(value) => state.write(&value.to_le_bytes()),
            Item::Float(value) => canonical_float::from_f64(*value).hash(state),
            Item::Bytes(value) => raw_bytes::from_slice(value).hash(state),
        }
    }
}

fn is_integral(ty: &DataType) -> bool {
    ty.is_integer()
        || matches!(ty, DataType::Boolean | DataType::Date32 | DataType::Timestamp(..) | DataType::Time64(_))
}

/// Whether the items of this type are the same in every release.
pub(super) fn is_storable(ty: &DataType) -> bool {
    is_integral(ty) || ty.is_numeric() || ty.is_string() || ty.is_binary() || ty.is_null()
}

/// Passes each value but NULL to `visit`. Equal values give equal items.
pub(super) fn visit_items(values: &ArrayRef, field: &Field, mut visit: impl FnMut(Item<'_>)) -> Result<()> {
    let ty = values.data_type();
    if is_integral(ty) {
        let integers = cast_array(values, &DataType::Int64)?;
        integers.as_primitive::<Int64Type>().iter().flatten().for_each(|value| visit(Item::Integer(value)));
        return Ok(());
    }
    if ty.is_floating() {
        let floats = cast_array(values, &DataType::Float64)?;
        floats.as_primitive::<Float64Type>().iter().flatten().for_each(|value| visit(Item::Float(value)));
        return Ok(());
    }
    // The items of a numeric must not depend on the scale of its column.
    let keys = match ty.is_decimal() {
        true => comparable(&cast_array(values, &NUMERIC)?, &Field::new("", NUMERIC, true))?,
        false => comparable(values, field)?,
    };
    let visit_bytes = |bytes: &[u8]| visit(Item::Bytes(bytes));
    match keys.data_type() {
        DataType::Utf8View => keys.as_string_view().iter().flatten().map(str::as_bytes).for_each(visit_bytes),
        DataType::Utf8 => keys.as_string::<i32>().iter().flatten().map(str::as_bytes).for_each(visit_bytes),
        DataType::Binary => keys.as_binary::<i32>().iter().flatten().for_each(visit_bytes),
        DataType::LargeBinary => keys.as_binary::<i64>().iter().flatten().for_each(visit_bytes),
        DataType::BinaryView => keys.as_binary_view().iter().flatten().for_each(visit_bytes),
        DataType::FixedSizeBinary(_) => keys.as_fixed_size_binary().iter().flatten().for_each(visit_bytes),
        other => visit_rows(&RowConverter::new(vec![SortField::new(other.clone())])?, &keys, visit_bytes)?,
    }
    Ok(())
}

/// Passes each value but NULL to `visit`, in Arrow's row format.
pub(super) fn visit_rows(converter: &RowConverter, values: &ArrayRef, mut visit: impl FnMut(&[u8])) -> Result<()> {
    let (rows, nulls) = (converter.convert_columns(std::slice::from_ref(values))?, values.logical_nulls());
    for (position, row) in rows.iter().enumerate() {
        if nulls.as_ref().is_none_or(|nulls| nulls.is_valid(position)) {
            visit(row.data());
        }
    }
    Ok(())
}
