//! Numerics that are always whole, such as `extract(year from t)`, are grouped, compared and cast as integers, which is much
//! faster. The ends of `bigint` stand for the infinities.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Int64Array};
use arrow::buffer::NullBuffer;
use arrow::compute::cast;
use arrow::datatypes::{DataType, FieldRef, Int64Type};
use datafusion::common::{Column, DFSchema, Result, ScalarValue};
use datafusion::logical_expr::logical_plan::{Projection, SubqueryAlias};
use datafusion::logical_expr::{BinaryExpr, Expr, ExprSchemable, LogicalPlan, binary_expr, lit};
use sightline_functions::numeric::{NUMERIC, Rounding, drop_digits, from_numeric};
use sightline_functions::scalar;
use sightline_functions::simd::find_bounds;
use sightline_functions::time::bulk::BIN_US_MAX;
use sightline_functions::time::date_part;
use sightline_numeric::{Numeric, bytes};

use super::operator::unaliased;
use super::{call, field};
use crate::datatype::datetime_operators::compares;
use crate::inline_udf::{Body, Kernel};

/// The name and the arguments of a call.
fn split_call(expr: &Expr) -> Option<(&str, &[Expr])> {
    match expr {
        Expr::Alias(alias) => split_call(&alias.expr),
        Expr::ScalarFunction(call) => Some((call.func.name(), &call.args)),
        _ => None,
    }
}

fn read_integer(expr: &Expr) -> Option<i64> {
    match unaliased(expr).as_literal()? {
        ScalarValue::Int32(number) => number.map(i64::from),
        ScalarValue::Int64(number) => *number,
        _ => None,
    }
}

/// The unit of a call of `extract`, and the type of what it is extracted from.
pub(super) fn read_extract<'a>(expr: &'a Expr, schema: &DFSchema) -> Option<(&'a str, DataType)> {
    let ("extract", [unit, time]) = split_call(expr)? else { return None };
    // Type coercion casts the literal.
    let unit = if let Expr::Cast(cast) = unit { &cast.expr } else { unit };
    Some((unit.as_literal()?.try_as_str()??, time.get_type(schema).ok()?))
}

/// The expression as an integer, if it is such a numeric.
pub(super) fn whole(expr: &Expr, schema: &DFSchema) -> Option<Expr> {
    whole_field(expr, schema)
        .or_else(|| whole_epoch_bucket(expr, schema))
        .or_else(|| whole_decimal(expr, schema))
        .or_else(|| whole_sum(expr, schema))
}

/// A sum of multiples of fields, such as `extract(year from t) * 100 + extract(month from t)`.
fn whole_sum(expr: &Expr, schema: &DFSchema) -> Option<Expr> {
    let ("numeric_add" | "numeric_sub" | "numeric_mul", _) = split_call(expr)? else { return None };
    let mut sum = FieldSum::default();
    sum.add_term(expr, 1, schema)?;
    let FieldSum { fields, factors, constant, .. } = sum;
    let name = format!("sum of fields {factors:?} {constant}");
    let body: Body = Arc::new(move |arrays| {
        let (mut sums, mut nulls) = (vec![constant; arrays[0].len()], None);
        for (array, factor) in arrays.iter().zip(&factors) {
            for (sum, field) in sums.iter_mut().zip(array.as_primitive::<Int64Type>().values()) {
                *sum = match (*sum, *field) {
                    (infinite @ (i64::MIN | i64::MAX), _) | (_, infinite @ (i64::MIN | i64::MAX)) => infinite,
                    (sum, field) => sum.wrapping_add(field.wrapping_mul(*factor)),
                };
            }
            nulls = NullBuffer::union(nulls.as_ref(), array.nulls());
        }
        Ok(Arc::new(Int64Array::new(sums.into(), nulls)))
    });
    (!fields.is_empty()).then(|| Kernel::call(&name, field(DataType::Int64), fields, body))
}

/// Fields are below 2^23 and factors below 2^31, so a few terms cannot overflow.
#[derive(Default)]
struct FieldSum {
    fields: Vec<Expr>,
    factors: Vec<i64>,
    constant: i64,
    terms: usize,
    /// Only one field may be infinite, and only with a positive factor, so that no sum is NaN or changes its sign.
    may_be_infinite: bool,
}

impl FieldSum {
    const TERMS_MAX: usize = 24;

    fn add_term(&mut self, expr: &Expr, factor: i64, schema: &DFSchema) -> Option<()> {
        let multiply = |other: &Expr| i32::try_from(read_integer(other)?.checked_mul(factor)?).ok().map(i64::from);
        self.terms = Some(self.terms + 1).filter(|terms| *terms <= FieldSum::TERMS_MAX)?;
        if read_integer(expr).is_some() {
            self.constant += multiply(expr)?;
            return Some(());
        }
        match split_call(expr)? {
            (name @ ("numeric_add" | "numeric_sub"), [left, right]) => {
                self.add_term(left, factor, schema)?;
                self.add_term(right, if name == "numeric_add" { factor } else { -factor }, schema)
            }
            ("numeric_mul", [term, other] | [other, term]) if let Some(factor) = multiply(other) => {
                self.add_term(term, Some(factor).filter(|factor| *factor != 0)?, schema)
            }
            _ => {
                if !date_part::is_cyclic(read_extract(expr, schema)?.0) {
                    (factor > 0 && !std::mem::replace(&mut self.may_be_infinite, true)).then_some(())?;
                }
                self.fields.push(whole_field(expr, schema)?);
                self.factors.push(factor);
                Some(())
            }
        }
    }
}

fn whole_field(expr: &Expr, schema: &DFSchema) -> Option<Expr> {
    let (unit, DataType::Timestamp(..) | DataType::Date32) = read_extract(expr, schema)? else { return None };
    let whole = date_part::is_whole(unit).then(|| scalar(date_part::WHOLE))??;
    Some(whole.call(split_call(expr)?.1.to_vec()))
}

/// `floor(extract(epoch from t) / 60) * 60`, as dashboards write their time axis.
fn whole_epoch_bucket(expr: &Expr, schema: &DFSchema) -> Option<Expr> {
    let (floored, factor) = match split_call(expr)? {
        ("numeric_mul", [floored, factor]) => (floored, read_integer(factor)?),
        _ => (expr, 1),
    };
    let ("floor", [quotient]) = split_call(floored)? else { return None };
    let ("numeric /", [epoch, width]) = split_call(quotient)? else { return None };
    let ("epoch", DataType::Timestamp(..)) = read_extract(epoch, schema)? else { return None };
    let width = read_integer(width).filter(|width| (1..=BIN_US_MAX / 1_000_000).contains(width))?;
    let time = split_call(epoch)?.1[1].clone();
    let body: Body = Arc::new(move |arrays| date_part::bucket_epochs(&arrays[0], width, factor));
    let name = format!("epoch bucket {width} {factor}");
    (1..=1000 * width).contains(&factor).then(|| Kernel::call(&name, field(DataType::Int64), vec![time], body))
}

/// A decimal column that is rounded to a whole number. Only a column is sure to have no more digits than its type.
fn whole_decimal(expr: &Expr, schema: &DFSchema) -> Option<Expr> {
    let (name, [column @ Expr::Column(_)]) = split_call(expr)? else { return None };
    let rounding = Rounding::from_function_name(name)?;
    let DataType::Decimal128(..=18, scale @ 0..) = column.get_type(schema).ok()? else { return None };
    let body: Body = Arc::new(move |arrays| {
        let round = |decimals: &ArrayRef| drop_digits(decimals, scale as u32, rounding);
        // The places of NULLs may hold anything.
        let cleared = || {
            let decimals = arrays[0].as_primitive::<arrow::datatypes::Decimal128Type>();
            round(&(Arc::new(decimals.iter().collect::<arrow::array::Decimal128Array>()) as ArrayRef))
        };
        match round(&arrays[0]).or_else(cleared) {
            Some(wholes) => Ok(Arc::new(wholes)),
            None => datafusion::common::internal_err!("a decimal has more digits than its type"),
        }
    });
    Some(Kernel::call(&format!("whole {name}"), field(DataType::Int64), vec![column.clone()], body))
}

/// A comparison of such a numeric with an `integer` constant, as one of integers.
pub(crate) fn compare_whole(comparison: &BinaryExpr, schema: &DFSchema) -> Option<Expr> {
    let Expr::Literal(ScalarValue::Binary(Some(key)), _) = comparison.right.as_ref() else { return None };
    let ("numeric_key", [value]) = split_call(&comparison.left).filter(|_| compares(comparison.op))? else {
        return None;
    };
    // A key is a numeric without its scale. Read with scale 0 it loses any fraction, and then has another key.
    let encoded = [key.as_slice(), &[0; bytes::SCALE_BYTES]].concat();
    let number = bytes::decode(&encoded).to_integer(i32::MIN.into(), i32::MAX.into(), "integer").ok()?;
    let mut again = Vec::new();
    bytes::encode(&Numeric::new(number.into(), 0), &mut again);
    Some(binary_expr(whole(value, schema).filter(|_| again == encoded)?, comparison.op, lit(number)))
}

/// A cast of such a numeric to `integer` or `bigint`.
pub(crate) fn cast_whole(expr: &Expr, to: &FieldRef, schema: &DFSchema) -> Option<Expr> {
    let (least, greatest) = match to.data_type() {
        DataType::Int32 => (i32::MIN.into(), i32::MAX.into()),
        DataType::Int64 => (i64::MIN + 1, i64::MAX - 1),
        _ => return None,
    };
    let (whole, ty) = (whole(expr, schema)?, to.data_type().clone());
    let body: Body = Arc::new(move |arrays| match find_bounds(arrays[0].as_primitive::<Int64Type>().values()) {
        Some((low, high)) if least <= low && high <= greatest => Ok(cast(&arrays[0], &ty)?),
        // The cast of numerics has the errors.
        _ => from_numeric(&date_part::numerics_of_wholes(&arrays[0])?, &ty),
    });
    Some(Kernel::call(&format!("whole to {}", to.data_type()), to.clone(), vec![whole], body))
}

/// The numeric that such an integer stands for.
pub(super) fn numeric(whole: Expr) -> Expr {
    call("numeric_of_field", NUMERIC, vec![whole], Arc::new(|arrays| date_part::numerics_of_wholes(&arrays[0])))
}

/// A subquery that computes a field as one of its columns, with the integer behind them all.
///
/// # Errors
/// Those of DataFusion for a plan that is none.
pub(super) fn beside(plan: &LogicalPlan, column: &Column, name: &str) -> Result<Option<LogicalPlan>> {
    let at = plan.schema().index_of_column(column)?;
    match plan {
        LogicalPlan::SubqueryAlias(alias) => {
            let inner = Column::from(alias.input.schema().qualified_field(at));
            let Some(found) = beside(&alias.input, &inner, name)? else { return Ok(None) };
            let named = SubqueryAlias::try_new(Arc::new(found), alias.alias.clone())?;
            Ok(Some(LogicalPlan::SubqueryAlias(named)))
        }
        LogicalPlan::Projection(projection) => {
            let Some(given) = projection.expr.get(at) else { return Ok(None) };
            let (field, input) = match given.clone().unalias() {
                Expr::Column(inner) => match beside(&projection.input, &inner, name)? {
                    Some(found) => (Expr::Column(last(&found)), Arc::new(found)),
                    None => return Ok(None),
                },
                other => match whole(&other, projection.input.schema()) {
                    Some(field) => (field.alias(name), projection.input.clone()),
                    None => return Ok(None),
                },
            };
            let exprs = projection.expr.iter().cloned().chain([field]).collect();
            Ok(Some(LogicalPlan::Projection(Projection::try_new(exprs, input)?)))
        }
        _ => Ok(None),
    }
}

/// The last column of a plan that has one.
pub(super) fn last(plan: &LogicalPlan) -> Column {
    let schema = plan.schema();
    Column::from(schema.qualified_field(schema.fields().len() - 1))
}
