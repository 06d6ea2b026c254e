//! `locf` and `interpolate` as window functions over one group. They take the call's three arguments, whether the row is a gap,
//! and its bucket.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, Float64Array, UInt64Array};
use arrow::compute::kernels::zip::zip;
use arrow::compute::{cast, concat, take};
use arrow::datatypes::{DataType, FieldRef, Float64Type, Int64Type};
use datafusion::common::{Result, internal_err};
use datafusion::logical_expr::function::{PartitionEvaluatorArgs, WindowUDFFieldArgs};
use datafusion::logical_expr::{PartitionEvaluator, Signature, Volatility, WindowUDF, WindowUDFImpl};
use sightline_functions::error::to_datafusion;
use sightline_functions::numeric::cast_array;
use sightline_types::error::{Error, SqlState};

use super::marker::Marker;

pub(super) fn build_function(marker: Marker) -> WindowUDF {
    WindowUDF::new_from_impl(Fill { marker, signature: Signature::any(5, Volatility::Immutable) })
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Fill {
    marker: Marker,
    signature: Signature,
}

impl WindowUDFImpl for Fill {
    fn name(&self) -> &str {
        self.marker.name()
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn partition_evaluator(&self, _: PartitionEvaluatorArgs) -> Result<Box<dyn PartitionEvaluator>> {
        Ok(Box::new(self.clone()))
    }

    fn field(&self, args: WindowUDFFieldArgs) -> Result<FieldRef> {
        Ok(Arc::new(self.marker.build_fill_field(&args.input_fields()[0])?.with_name(args.name())))
    }
}

impl PartitionEvaluator for Fill {
    fn evaluate_all(&mut self, args: &[ArrayRef], _: usize) -> Result<ArrayRef> {
        let [values, prev, third, is_gap, buckets] = args else { return internal_err!("a fill takes five arguments") };
        match self.marker {
            Marker::Locf => {
                carry_forward(values, prev, cast(third, &DataType::Boolean)?.as_boolean(), is_gap.as_boolean())
            }
            _ => interpolate_gaps(values, [prev, third], is_gap.as_boolean(), buckets),
        }
    }
}

fn carry_forward(
    values: &ArrayRef,
    prev: &ArrayRef,
    skips_nulls: &BooleanArray,
    is_gap: &BooleanArray,
) -> Result<ArrayRef> {
    let seed = cast_array(&prev.slice(0, prev.len().min(1)), values.data_type()).map_err(|_| {
        to_datafusion(Error::new(SqlState::DATATYPE_MISMATCH, "prev of locf must have the type of the value"))
    })?;
    // The seed follows the values in the array that is read.
    let mut source = values.len();
    let sources = UInt64Array::from_iter_values((0..values.len()).map(|row| {
        let is_skipped = values.is_null(row) && skips_nulls.is_valid(row) && skips_nulls.value(row);
        if !is_gap.value(row) && !is_skipped {
            source = row;
        }
        source as u64
    }));
    Ok(take(&concat(&[values.as_ref(), seed.as_ref()])?, &sources, None)?)
}

/// A time and a value.
type Point = (i64, f64);

fn interpolate_gaps(
    values: &ArrayRef,
    ends: [&ArrayRef; 2],
    is_gap: &BooleanArray,
    buckets: &ArrayRef,
) -> Result<ArrayRef> {
    let (numbers, times) = (cast_array(values, &DataType::Float64)?, cast(buckets, &DataType::Int64)?);
    let (floats, times) = (numbers.as_primitive::<Float64Type>(), times.as_primitive::<Int64Type>());
    let get_point =
        |row: usize| (floats.is_valid(row) && times.is_valid(row)).then(|| (times.value(row), floats.value(row)));
    let is_integer = values.data_type().is_integer();
    let (mut before, last) = (read_point(ends[0], buckets.data_type())?, read_point(ends[1], buckets.data_type())?);
    let mut filled: Vec<Option<f64>> = Vec::with_capacity(values.len());
    for row in (0..=values.len()).filter(|row| *row == values.len() || !is_gap.value(*row)) {
        let after = if row < values.len() && times.is_valid(row) { get_point(row) } else { last };
        for gap in filled.len()..row {
            let value = before.zip(after).and_then(|(before, after)| interpolate_at(times.value(gap), before, after));
            filled.push(value.map(|value| if is_integer { value.round() } else { value }));
        }
        if row < values.len() {
            filled.push(None);
        }
        before = after;
    }
    // Real rows keep their own values, which a double might round.
    let original = if is_integer || values.data_type().is_floating() { values } else { &numbers };
    let filled = cast_array(&(Arc::new(Float64Array::from(filled)) as ArrayRef), original.data_type())?;
    Ok(zip(is_gap, &filled, original)?)
}

/// None unless the time lies between the points.
fn interpolate_at(time: i64, (start, from): Point, (end, to): Point) -> Option<f64> {
    let (elapsed, span) = (time.abs_diff(start) as f64, end.abs_diff(start) as f64);
    (start < end && (start..=end).contains(&time)).then(|| from + (to - from) * elapsed / span)
}

/// Reads `prev` or `next`, a row of a time and a value.
fn read_point(rows: &ArrayRef, time_type: &DataType) -> Result<Option<Point>> {
    let Some(row) = rows.as_struct_opt().filter(|rows| !rows.is_empty() && rows.is_valid(0)) else { return Ok(None) };
    let (time, value) = (row.column(0).slice(0, 1), row.column(1).slice(0, 1));
    if time.is_null(0) || value.is_null(0) {
        return Ok(None);
    }
    let mismatch = || {
        let message = "prev and next of interpolate must be rows of a time of the buckets' type and a number";
        to_datafusion(Error::new(SqlState::DATATYPE_MISMATCH, message))
    };
    if time.data_type() != time_type && !(time.data_type().is_integer() && time_type.is_integer()) {
        return Err(mismatch());
    }
    let (time, value) =
        (cast(&time, &DataType::Int64)?, cast_array(&value, &DataType::Float64).map_err(|_| mismatch())?);
    Ok(Some((time.as_primitive::<Int64Type>().value(0), value.as_primitive::<Float64Type>().value(0))))
}
