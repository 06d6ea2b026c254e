//! The inequalities of a join's filter that compare a value of one side with a value of the other.
//!
//! Each is turned into `build code <= probe code`, over 64-bit codes. The codes keep the order of the values, but values
//! that differ may share one. So a pair that passes the inequality passes its codes too, and the filter has the last word.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, NullArray, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Decimal128Type, Field, Float64Type, Schema};
use datafusion::common::{JoinSide, Result, internal_err};
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::expressions::BinaryExpr;
use datafusion::physical_expr::utils::{collect_columns, split_conjunction};
use datafusion::physical_expr_common::physical_expr::is_volatile;
use datafusion::physical_plan::joins::utils::JoinFilter;
use sightline_passes::lower::short_circuit::remove_guards;

use super::overlap::imply_inequalities;
use crate::keys::column::{Column, Form, Values, with_integers};
use crate::{Expression, build_batch, evaluate_in_pieces, to_selection};

const SIGN: u64 = 1 << 63;

/// `build <= probe`, or with `is_reversed` `build >= probe`.
#[derive(Clone, Debug)]
pub(super) struct Bound {
    build: Operand,
    probe: Operand,
    is_reversed: bool,
}

#[derive(Clone, Debug)]
struct Operand {
    /// Over the columns of the filter.
    value: Expression,
    /// Conditions on the same side with which a row passes anyway, as in `valid_to IS NULL OR t < valid_to`.
    exemptions: Vec<Expression>,
}

/// At most two bounds, and if possible those that enclose a value from both sides.
pub(super) fn find_bounds(filter: &JoinFilter) -> Result<Vec<Bound>> {
    if is_volatile(filter.expression()) {
        return Ok(Vec::new());
    }
    let condition = remove_guards(filter.expression())?;
    let conjuncts = split_conjunction(&condition).into_iter();
    let conjuncts =
        conjuncts.flat_map(|c| imply_inequalities(c, filter.schema()).map_or_else(|| vec![c.clone()], Vec::from));
    let mut bounds: Vec<Bound> = conjuncts.filter_map(|c| read_bound(&c, filter)).collect();
    if let Some((first, others)) = bounds.split_first_mut() {
        others.sort_by_key(|other| {
            let shares_operand = other.build.value.eq(&first.build.value) || other.probe.value.eq(&first.probe.value);
            (other.is_reversed == first.is_reversed, !shares_operand)
        });
    }
    bounds.truncate(2);
    Ok(bounds)
}

fn read_bound(condition: &Expression, filter: &JoinFilter) -> Option<Bound> {
    let binary = condition.downcast_ref::<BinaryExpr>()?;
    let (left, right) = (binary.left(), binary.right());
    let is_less = match binary.op() {
        Operator::Lt | Operator::LtEq => true,
        Operator::Gt | Operator::GtEq => false,
        Operator::Or => return read_open_bound(left, right, filter).or_else(|| read_open_bound(right, left, filter)),
        _ => return None,
    };
    let data_type = left.data_type(filter.schema()).ok().filter(has_codes)?;
    if right.data_type(filter.schema()).ok()? != data_type {
        return None;
    }
    let (build, probe, is_reversed) = match (find_side(left, filter)?, find_side(right, filter)?) {
        (JoinSide::Left, JoinSide::Right) => (left, right, !is_less),
        (JoinSide::Right, JoinSide::Left) => (right, left, is_less),
        _ => return None,
    };
    let [build, probe] = [build, probe].map(|value| Operand { value: value.clone(), exemptions: Vec::new() });
    Some(Bound { build, probe, is_reversed })
}

fn read_open_bound(exemption: &Expression, comparison: &Expression, filter: &JoinFilter) -> Option<Bound> {
    let (side, mut bound) = (find_side(exemption, filter)?, read_bound(comparison, filter)?);
    let operand = if side == JoinSide::Left { &mut bound.build } else { &mut bound.probe };
    operand.exemptions.push(exemption.clone());
    Some(bound)
}

/// The one side whose columns an expression reads.
fn find_side(value: &Expression, filter: &JoinFilter) -> Option<JoinSide> {
    let mut sides = collect_columns(value).into_iter().map(|column| filter.column_indices()[column.index()].side);
    let first = sides.next()?;
    sides.all(|side| side == first).then_some(first)
}

fn has_codes(data_type: &DataType) -> bool {
    match data_type {
        DataType::Float32 | DataType::Float64 | DataType::Decimal128(..) => true,
        DataType::Interval(_) => false,
        other => other.is_signed_integer() || other.is_temporal() || Form::of(other) == Some(Form::Text),
    }
}

/// A batch for the filter's expressions that read only one side.
pub(super) fn select_side(
    filter: &JoinFilter,
    side: JoinSide,
    rows: usize,
    read_column: impl Fn(usize) -> Option<ArrayRef>,
) -> Result<RecordBatch> {
    let (mut fields, mut columns) = (Vec::new(), Vec::new());
    for (origin, field) in filter.column_indices().iter().zip(filter.schema().fields()) {
        let column = (origin.side == side).then(|| read_column(origin.index)).flatten();
        let column = column.unwrap_or_else(|| Arc::new(NullArray::new(rows)));
        fields.push(Field::clone(field).with_data_type(column.data_type().clone()).with_nullable(true));
        columns.push(column);
    }
    build_batch(&Arc::new(Schema::new(fields)), columns, rows)
}

/// Computes the codes of one bound.
pub(super) struct Coder {
    bound: Bound,
    /// What all texts of the build side start with. The code of a text is its next eight bytes.
    prefix: Vec<u8>,
}

impl Coder {
    /// Also returns the codes of the build side.
    pub(super) fn new(bound: &Bound, build: &RecordBatch) -> Result<(Coder, Vec<u64>)> {
        let values = evaluate_in_pieces(&bound.build.value, std::slice::from_ref(build))?;
        let coder = Coder { bound: bound.clone(), prefix: find_prefix(&values)? };
        let codes = coder.encode(&values, &bound.build, build, u64::MIN)?;
        Ok((coder, codes))
    }

    pub(super) fn encode_probe(&self, probe: &RecordBatch) -> Result<Vec<u64>> {
        let values = evaluate_in_pieces(&self.bound.probe.value, std::slice::from_ref(probe))?;
        self.encode(&values, &self.bound.probe, probe, u64::MAX)
    }

    /// With the code `passing`, a row of this side passes with any row of the other.
    fn encode(&self, values: &ArrayRef, operand: &Operand, batch: &RecordBatch, passing: u64) -> Result<Vec<u64>> {
        let flip = if self.bound.is_reversed { u64::MAX } else { 0 };
        let encode_integer = |value: i64| value.cast_unsigned() ^ SIGN ^ flip;
        let mut codes: Vec<u64> = match values.data_type() {
            DataType::Float32 | DataType::Float64 => {
                let floats = cast(values, &DataType::Float64)?;
                let encode = |value: &f64| if value.is_nan() { passing } else { encode_float(*value) ^ flip };
                floats.as_primitive::<Float64Type>().values().iter().map(encode).collect()
            }
            DataType::Decimal128(..) => {
                let narrow = |value: &i128| (*value).clamp(i64::MIN.into(), i64::MAX.into()) as i64;
                values.as_primitive::<Decimal128Type>().values().iter().map(narrow).map(encode_integer).collect()
            }
            other => match Column::new(values)?.values {
                Values::Text(texts) => texts.iter().map(|text| self.encode_text(text.unwrap_or(&[])) ^ flip).collect(),
                numbers => with_integers!(
                    &numbers,
                    integers => encode_all(integers, encode_integer),
                    return internal_err!("{other} has no codes")
                ),
            },
        };
        if let Some(nulls) = values.nulls() {
            (!nulls.inner()).set_indices().for_each(|row| codes[row] = !passing);
        }
        for exemption in &operand.exemptions {
            let exempt = to_selection(&evaluate_in_pieces(exemption, std::slice::from_ref(batch))?);
            exempt.values().set_indices().for_each(|row| codes[row] = passing);
        }
        Ok(codes)
    }

    fn encode_text(&self, text: &[u8]) -> u64 {
        let Some(rest) = text.strip_prefix(self.prefix.as_slice()) else {
            return if text < self.prefix.as_slice() { u64::MIN } else { u64::MAX };
        };
        u64::from_be_bytes(std::array::from_fn(|n| rest.get(n).copied().unwrap_or(0)))
    }
}

fn encode_all<T: Copy + Into<i64>>(integers: &[T], encode: impl Fn(i64) -> u64) -> Vec<u64> {
    integers.iter().map(|value| encode((*value).into())).collect()
}

fn encode_float(value: f64) -> u64 {
    // Adding zero turns -0 into 0.
    let bits = (value + 0.0).to_bits();
    if bits & SIGN == 0 { bits | SIGN } else { !bits }
}

fn find_prefix(values: &ArrayRef) -> Result<Vec<u8>> {
    if Form::of(values.data_type()) != Some(Form::Text) {
        return Ok(Vec::new());
    }
    let Values::Text(texts) = Column::new(values)?.values else { return Ok(Vec::new()) };
    let shorten = |prefix: &'_ [u8], text: &[u8]| prefix.iter().zip(text).take_while(|(a, b)| a == b).count();
    Ok(texts.iter().flatten().reduce(|prefix, text| &prefix[..shorten(prefix, text)]).unwrap_or(&[]).to_vec())
}
