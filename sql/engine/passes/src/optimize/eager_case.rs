//! Computes a CASE of simple comparisons, columns and constants for all rows at once. DataFusion copies the remaining rows for each
//! branch and merges the results, which is only needed where a branch can fail or is costly.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, ArrowPrimitiveType, AsArray, BooleanArray, DictionaryArray, PrimitiveArray, UInt8Array,
    UInt16Array, downcast_primitive_array,
};
use arrow::buffer::{BooleanBuffer, NullBuffer};
use arrow::compute::{cast, take};
use arrow::datatypes::{DataType, Field, Float64Type};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, Result, ScalarValue, internal_err};
use datafusion::logical_expr::{BinaryExpr, Case, Expr, ExprSchemable, Operator};
use sightline_functions::scalars::collect_scalars;
use sightline_functions::simd::{map_values, vectorized};

use crate::datatype::datetime_operators::compares;
use crate::inline_udf::{Body, Kernel};

/// With more branches it pays to stop at the first that holds.
const BRANCHES_MAX: usize = 16;

/// Replaces such a CASE, whose types have been coerced, by a kernel.
pub(crate) fn rewrite_case(expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let replacement = match &expr {
        Expr::Case(case @ Case { expr: None, when_then_expr: branches, .. })
            if branches.len() <= BRANCHES_MAX && branches.iter().all(|(condition, _)| is_cheap(condition)) =>
        {
            let field = Field::new("", expr.get_type(schema)?, expr.nullable(schema)?);
            choose_constant(case, &field, schema).or_else(|| choose_value(case, field, schema))
        }
        _ => None,
    };
    Ok(replacement.map_or(Transformed::no(expr), Transformed::yes))
}

fn is_cheap(condition: &Expr) -> bool {
    match condition {
        Expr::Column(_) | Expr::Literal(..) => true,
        Expr::Not(inner) | Expr::IsNull(inner) | Expr::IsNotNull(inner) => is_cheap(inner),
        Expr::BinaryExpr(binary) => {
            (binary.op.is_logic_operator() || compares(binary.op)) && is_cheap(&binary.left) && is_cheap(&binary.right)
        }
        _ => false,
    }
}

/// A CASE whose results are all constants.
fn choose_constant(case: &Case, field: &Field, schema: &DFSchema) -> Option<Expr> {
    let read_constant = |result: &Expr| match result {
        Expr::Literal(value, None) if value.data_type() == *field.data_type() => Some(value.clone()),
        _ => None,
    };
    let mut constants =
        case.when_then_expr.iter().map(|(_, result)| read_constant(result)).collect::<Option<Vec<_>>>()?;
    constants
        .push(case.else_expr.as_deref().map_or_else(|| ScalarValue::try_from(field.data_type()).ok(), read_constant)?);
    let results = collect_scalars(constants.clone()).ok()?;
    // The name of a kernel identifies it, and only these values are printed in full.
    if !(field.data_type().is_numeric() || field.data_type().is_string()) {
        return None;
    }
    // GROUP BY reads the numbers of the branches as dictionary codes, without the cast to text.
    let is_text = field.data_type().is_string() && field.metadata().is_empty();
    let results = if is_text { cast(&results, &DataType::Utf8View).ok()? } else { results };
    let coded = DataType::Dictionary(DataType::UInt16.into(), DataType::Utf8View.into());
    let picked = Arc::new(if is_text { field.clone().with_data_type(coded) } else { field.clone() });
    let body: Body = Arc::new(move |conditions| {
        let mut branches = vec![conditions.len() as u8; conditions[0].len()];
        for (branch, condition) in conditions.iter().enumerate().rev() {
            overwrite_bytes(&mut branches, &find_true(condition), branch as u8);
        }
        if is_text {
            let codes = UInt16Array::from(map_values(&branches, u16::from));
            return Ok(Arc::new(DictionaryArray::try_new(codes, results.clone())?));
        }
        Ok(take(&results, &UInt8Array::from(branches), None)?)
    });
    let conditions = case.when_then_expr.iter().map(|(condition, _)| compare_doubles(condition, schema)).collect();
    let printed = constants.iter().map(|value| (!value.is_null()).then(|| value.to_string())).collect::<Vec<_>>();
    let call = Kernel::call(&format!("case {printed:?}"), picked, conditions, body);
    Some(if is_text { datafusion::logical_expr::cast(call, field.data_type().clone()) } else { call })
}

/// The condition, as a kernel if it compares a double with a constant. DataFusion copies the column for each comparison.
fn compare_doubles(condition: &Expr, schema: &DFSchema) -> Expr {
    let Expr::BinaryExpr(BinaryExpr { left, op, right }) = condition else { return condition.clone() };
    let (Some(&ScalarValue::Float64(Some(bound))), Ok(DataType::Float64)) = (right.as_literal(), left.get_type(schema))
    else {
        return condition.clone();
    };
    // NaN is greater than every number, so the others are the negations of these two.
    let (includes_bound, is_negated) = match op {
        _ if bound.is_nan() => return condition.clone(),
        Operator::Lt | Operator::GtEq => (false, *op == Operator::GtEq),
        Operator::LtEq | Operator::Gt => (true, *op == Operator::Gt),
        _ => return condition.clone(),
    };
    let body: Body = Arc::new(move |arrays| {
        let values = arrays[0].as_primitive::<Float64Type>().values();
        let is_below = |value: f64| (value < bound) | (includes_bound & (value == bound));
        let pack = |block: &[f64]| block.iter().enumerate().fold(0, |bits, (n, v)| bits | u64::from(is_below(*v)) << n);
        let (blocks, rest) = values.as_chunks::<64>();
        let mut words = vec![pack(rest); blocks.len() + 1];
        vectorized(
            #[inline(always)]
            || words.iter_mut().zip(blocks).for_each(|(word, block)| *word = pack(block)),
        );
        let below = BooleanBuffer::new(words.into(), 0, values.len());
        Ok(Arc::new(BooleanArray::new(if is_negated { !&below } else { below }, arrays[0].nulls().cloned())))
    });
    let field = Arc::new(Field::new("", DataType::Boolean, false));
    Kernel::call(&format!("{op} {bound:?}"), field, vec![left.as_ref().clone()], body)
}

/// A CASE that chooses between two columns or constants of a fixed width.
fn choose_value(case: &Case, field: Field, schema: &DFSchema) -> Option<Expr> {
    let ([(condition, then)], Some(otherwise)) = (&case.when_then_expr[..], &case.else_expr) else { return None };
    let is_at_hand = |result: &Expr| {
        matches!(result, Expr::Column(_) | Expr::Literal(..))
            && result.get_type(schema).is_ok_and(|ty| ty == *field.data_type())
    };
    if !field.data_type().is_numeric() || !is_at_hand(then) || !is_at_hand(otherwise) {
        return None;
    }
    let body: Body = Arc::new(|arrays| {
        let (holds, then) = (find_true(&arrays[0]), arrays[1].as_ref());
        downcast_primitive_array!(
            then => Ok(select(&holds, then, &arrays[2])),
            other => internal_err!("CASE of {other}")
        )
    });
    let args = [condition, then, otherwise].map(|part| part.as_ref().clone());
    Some(Kernel::call("case", Arc::new(field), args.to_vec(), body))
}

fn find_true(condition: &ArrayRef) -> BooleanBuffer {
    let values = condition.as_boolean().values();
    condition.nulls().map_or_else(|| values.clone(), |known| values & known.inner())
}

fn select<T: ArrowPrimitiveType>(holds: &BooleanBuffer, then: &PrimitiveArray<T>, otherwise: &ArrayRef) -> ArrayRef {
    let (mut values, chosen) = (otherwise.as_primitive::<T>().values().to_vec(), then.values().as_ref());
    overwrite(&mut values, holds, |row| chosen[row]);
    let find_valid = |nulls: Option<&NullBuffer>, rows: BooleanBuffer| match nulls {
        Some(nulls) => &rows & nulls.inner(),
        None => rows,
    };
    let valid = &find_valid(then.nulls(), holds.clone()) | &find_valid(otherwise.nulls(), !holds);
    let nulls = Some(NullBuffer::new(valid)).filter(|nulls| nulls.null_count() > 0);
    Arc::new(PrimitiveArray::<T>::new(values.into(), nulls).with_data_type(then.data_type().clone()))
}

/// As [`overwrite`] with a constant, eight rows at a time.
fn overwrite_bytes(values: &mut Vec<u8>, rows: &BooleanBuffer, value: u8) {
    const ONES: u64 = 0x0101_0101_0101_0101;
    values.resize(rows.len().next_multiple_of(8), 0);
    for (word, bits) in values.as_chunks_mut::<8>().0.iter_mut().zip(rows.sliced().iter()) {
        // Byte n keeps bit n, which the addition carries into its highest bit.
        let spread = (u64::from(*bits) * ONES) & 0x8040_2010_0804_0201;
        let mask = ((spread + 0x7f * ONES) >> 7 & ONES) * 0xff;
        *word = (u64::from_le_bytes(*word) & !mask | (u64::from(value) * ONES) & mask).to_le_bytes();
    }
    values.truncate(rows.len());
}

/// Replaces the values of the rows whose bit is set, without a branch that depends on the data.
fn overwrite<T: Copy>(values: &mut [T], rows: &BooleanBuffer, value_of: impl Fn(usize) -> T) {
    vectorized(
        #[inline(always)]
        || {
            for (index, (chunk, bits)) in values.chunks_mut(64).zip(rows.bit_chunks().iter_padded()).enumerate() {
                for (bit, value) in chunk.iter_mut().enumerate() {
                    *value = std::hint::select_unpredictable(bits >> bit & 1 == 1, value_of(index * 64 + bit), *value);
                }
            }
        },
    );
}
