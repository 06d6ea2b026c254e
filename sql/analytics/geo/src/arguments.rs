//! Reads shapes from the arguments of a call, and writes them to its result.

use std::borrow::Cow;

use arrow::array::{Array, ArrayRef};
use sightline_passes::overload::Call;
use sightline_types::error::Result;
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

use crate::format::wkb::{read_wkb, write_wkb};
use crate::shape::{Shape, refuse_value};

pub(crate) const GEOMETRY: SqlType = ExtensionType::Geometry.sql();
pub(crate) const GEOGRAPHY: SqlType = ExtensionType::Geography.sql();

/// Computes a value from the shape in the first argument.
pub(crate) fn map_shape<A, T>(call: &Call, compute: impl Fn(Shape, usize) -> Result<Option<T>>) -> Result<ArrayRef>
where
    A: Array + FromIterator<Option<T>> + 'static,
{
    call.map::<A, T>(|row| compute(read_wkb(call.bytes(0, row))?, row))
}

/// Computes a value from the shapes in the first two arguments. A constant one is decoded only once.
pub(crate) fn map_pair<A, T>(
    call: &Call,
    compute: impl Fn(&Shape, &Shape, usize) -> Result<Option<T>>,
) -> Result<ArrayRef>
where
    A: Array + FromIterator<Option<T>> + 'static,
{
    let decode_constant = |n: usize| (call.is_constant(n) && !call.is_null(n, 0)).then(|| read_wkb(call.bytes(n, 0)));
    let constants = [decode_constant(0).transpose()?, decode_constant(1).transpose()?];
    let read = |n: usize, row: usize| match &constants[n] {
        Some(shape) => Ok(Cow::Borrowed(shape)),
        None => read_wkb(call.bytes(n, row)).map(Cow::Owned),
    };
    call.map::<A, T>(|row| {
        let (left, right) = (read(0, row)?, read(1, row)?);
        check_same_srid(&left, &right)?;
        compute(&left, &right, row)
    })
}

pub(crate) fn check_same_srid(left: &Shape, right: &Shape) -> Result<()> {
    if left.srid != right.srid {
        let error = refuse_value(format!("operation on mixed SRID geometries ({} and {})", left.srid, right.srid));
        return Err(error.hint("Use st_setsrid or st_transform."));
    }
    Ok(())
}

/// Appends the stored bytes of a `geometry` or a `geography`.
pub(crate) fn store_shape(shape: Shape, ty: ExtensionType, out: &mut Vec<u8>) -> Result<()> {
    let shape = if ty == ExtensionType::Geography { shape.into_geography()? } else { shape };
    write_wkb(&shape.geometry, shape.srid, out);
    Ok(())
}

/// Computes a column of shapes.
pub(crate) fn build_shapes(
    call: &Call,
    ty: ExtensionType,
    compute: impl Fn(usize) -> Result<Shape>,
) -> Result<ArrayRef> {
    call.map_values(ty, |row, out| store_shape(compute(row)?, ty, out).map(|()| true))
}
