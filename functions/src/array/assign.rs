//! Arrays with an element or a slice replaced: what `SET a[2] = …` and `SET a[1:2] = …` make of a column
//! (<https://www.postgresql.org/docs/15/arrays.html#ARRAYS-MODIFYING>). They grow at their end, with NULLs in the gap.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, ListArray, UInt64Array, new_null_array};
use arrow::buffer::OffsetBuffer;
use arrow::compute::{interleave, take};
use arrow::datatypes::Int32Type;
use datafusion_common::Result;

use crate::error::refuse;
use crate::udf::check_batch;

/// The most elements an array has, as PostgreSQL counts.
const ELEMENTS_MAX: i64 = 134_217_727;

/// The arrays with what `new` makes of the elements at these subscripts.
///
/// # Errors
/// 22004 for a NULL subscript, 54000 for a huge one, 0A000 if an array would not start at 1.
pub fn with_element(old: &ListArray, at: &ArrayRef, new: &dyn Fn(&ArrayRef) -> Result<ArrayRef>) -> Result<ArrayRef> {
    let place = |row| {
        let (at, mut own) = (subscript(at, row)?, elements(old, row));
        Ok(usize::try_from(at - 1).ok().and_then(|n| own.nth(n)).map(|n| n as u64))
    };
    let places = (0..old.len()).map(place).collect::<Result<UInt64Array>>()?;
    let values = new(&take(old.values(), &places, None)?)?;
    spliced(old, &values, |row| {
        let at = subscript(at, row)?;
        Ok((span(at, at, elements(old, row).len())?, row))
    })
}

/// The arrays with the first elements of `new` between two bounds, which are their own where there is none.
///
/// # Errors
/// As [`with_element`]; 2202E if the bounds are none, or `new` is too short for them.
pub fn with_slice(
    old: &ListArray,
    lower: Option<&ArrayRef>,
    upper: Option<&ArrayRef>,
    new: &ListArray,
) -> Result<ArrayRef> {
    spliced(old, new.values(), |row| {
        let (length, source) = (elements(old, row).len(), elements(new, row));
        let first = lower.map_or(Ok(1), |bounds| subscript(bounds, row))?;
        let last = upper.map_or(Ok(length as i64), |bounds| subscript(bounds, row))?;
        if new.is_null(row) {
            return Ok((0..0, 0));
        }
        if length == 0 && (lower.is_none() || upper.is_none()) {
            return refuse("2202E", "array slice subscript must provide both boundaries");
        }
        if last < first {
            return refuse("2202E", "upper bound cannot be less than lower bound");
        }
        let span = span(first, last, length)?;
        if source.len() < span.len() {
            return refuse("2202E", "source array too small");
        }
        Ok((span, source.start))
    })
}

fn subscript(subscripts: &ArrayRef, row: usize) -> Result<i64> {
    match subscripts.as_primitive_opt::<Int32Type>().filter(|all| all.is_valid(row)) {
        Some(all) => Ok(all.value(row).into()),
        None => refuse("22004", "array subscript in assignment must not be null"),
    }
}

/// Where a row's elements are; NULL has none.
fn elements(lists: &ListArray, row: usize) -> Range<usize> {
    let offsets = lists.value_offsets();
    if lists.is_null(row) { 0..0 } else { offsets[row] as usize..offsets[row + 1] as usize }
}

/// The places between two subscripts of an array of this length.
fn span(first: i64, last: i64, length: usize) -> Result<Range<usize>> {
    let start = if length == 0 { first } else { first.min(1) };
    if last.max(length as i64) - start >= ELEMENTS_MAX {
        return refuse("54000", format!("array size exceeds the maximum allowed ({ELEMENTS_MAX})"));
    }
    if start != 1 {
        return refuse("0A000", "arrays whose subscripts do not start at 1 are not supported");
    }
    Ok(first as usize - 1..last as usize)
}

/// `change` tells of a row which places get new values, and where those begin.
fn spliced(
    old: &ListArray,
    new: &ArrayRef,
    change: impl Fn(usize) -> Result<(Range<usize>, usize)>,
) -> Result<ArrayRef> {
    let (mut picks, mut lengths) = (Vec::new(), Vec::with_capacity(old.len()));
    for row in 0..old.len() {
        let (own, (span, from)) = (elements(old, row), change(row)?);
        let length = own.len().max(span.end);
        check_batch((picks.len() + length) * size_of::<(usize, usize)>())?;
        picks.extend((0..length).map(|n| match n {
            _ if span.contains(&n) => (1, from + n - span.start),
            _ if n < own.len() => (0, own.start + n),
            _ => (2, 0),
        }));
        lengths.push(length);
    }
    let (field, _, values, _) = old.clone().into_parts();
    let gap = new_null_array(values.data_type(), 1);
    let values = interleave(&[values.as_ref(), new.as_ref(), gap.as_ref()], &picks)?;
    Ok(Arc::new(ListArray::try_new(field, OffsetBuffer::from_lengths(lengths), values, None)?))
}
