//! The type in which PostgreSQL compares two values, and the casts to it
//! (<https://www.postgresql.org/docs/15/typeconv-oper.html>).

use arrow::datatypes::DataType;
use datafusion::common::{DFSchema, Result, ScalarValue};
use datafusion::logical_expr::{Expr, ExprSchemable};
use sightline_functions::numeric::{NUMERIC, fits_one_decimal};
use sightline_types::sql_type::SqlType;

use crate::datatype::{datetime_casts, numeric};
use crate::overload::coerce::CITEXT;
use crate::overload::resolve::{convert, find_type, is_text, measure_cast, strip_modifier};

/// Integers up to this size are exact as a `real`.
const REAL_INTEGER_MAX: u64 = 1 << f32::MANTISSA_DIGITS;

/// One side of a comparison.
pub(super) struct Operand<'a> {
    expr: &'a mut Expr,
    /// Without its modifier.
    pub(super) ty: SqlType,
    data_type: DataType,
}

impl<'a> Operand<'a> {
    /// None if the expression has an error, which a later pass reports.
    pub(super) fn new(expr: &'a mut Expr, schema: &DFSchema) -> Option<Operand<'a>> {
        Some(Operand { ty: find_type(expr, schema)?, data_type: expr.get_type(schema).ok()?, expr })
    }

    pub(super) fn collect(
        exprs: impl IntoIterator<Item = &'a mut Expr>,
        schema: &DFSchema,
    ) -> Option<Vec<Operand<'a>>> {
        exprs.into_iter().map(|expr| Operand::new(expr, schema)).collect()
    }

    pub(super) fn assume_type(&mut self, data_type: DataType) {
        self.ty = strip_modifier(&SqlType::from_arrow(&data_type));
        self.data_type = data_type;
    }

    /// Returns whether it cast. It does not where DataFusion's own coercion loses nothing.
    fn convert(&mut self, to: &SqlType) -> Result<bool> {
        let is_string = matches!(self.expr, Expr::Literal(ScalarValue::Utf8(Some(_)), None));
        let is_needed = match (&self.ty, to) {
            // Some of DataFusion's functions return nanoseconds.
            (SqlType::Timestamp | SqlType::TimestampTz, to) => self.data_type != to.arrow(),
            (from, to) if from == to || are_exact(from, to) => false,
            (SqlType::Unknown, SqlType::Oid | SqlType::Reg(_) | SqlType::InternalChar) => false,
            (SqlType::Unknown, to) => is_string && !is_text(to),
            (SqlType::Char(_), _) | (_, SqlType::Char(_)) => true,
            (from, to) => !(is_text(from) && is_text(to)),
        };
        if !is_needed {
            return Ok(false);
        }
        let mut expr = std::mem::take(self.expr);
        let from = std::mem::replace(&mut self.data_type, to.arrow());
        *self.expr = match to {
            SqlType::Numeric(_) => {
                let number = numeric::read_literal(expr)?;
                self.data_type = number.get_type(&DFSchema::empty())?;
                number
            }
            SqlType::Real | SqlType::Double if !is_string => numeric::converted(expr, &from, &self.data_type)?,
            SqlType::Timestamp | SqlType::TimestampTz if !is_string => datetime_casts::compared(expr, &from, to),
            _ => {
                convert(&mut expr, &self.ty, to);
                expr
            }
        };
        self.ty = to.clone();
        Ok(true)
    }

    fn is_exact_as_real(&self) -> bool {
        matches!(self.ty, SqlType::Real | SqlType::SmallInt) || is_small_integer(self.expr)
    }
}

fn is_small_integer(expr: &Expr) -> bool {
    match expr {
        Expr::Cast(cast) => cast.field.data_type().is_integer() && is_small_integer(&cast.expr),
        Expr::Negative(inner) => is_small_integer(inner),
        Expr::Literal(ScalarValue::Int64(Some(number)), _) => number.unsigned_abs() <= REAL_INTEGER_MAX,
        _ => false,
    }
}

fn is_exact(ty: &SqlType) -> bool {
    matches!(ty, SqlType::SmallInt | SqlType::Integer | SqlType::BigInt | SqlType::Numeric(_))
}

pub(super) fn are_exact(left: &SqlType, right: &SqlType) -> bool {
    is_exact(left) && is_exact(right)
}

fn has_implicit_cast(from: &SqlType, to: &SqlType) -> bool {
    match (from, to) {
        (SqlType::Reg(_) | SqlType::Array(_), _) => from == to,
        (SqlType::Text | SqlType::Varchar(_) | SqlType::Char(_), to) if is_text(to) => true,
        (&CITEXT, SqlType::Varchar(_)) => true,
        (&CITEXT, SqlType::Char(_)) => false,
        _ => measure_cast(from, to).is_some(),
    }
}

/// The type of a list of values (<https://www.postgresql.org/docs/15/typeconv-union-case.html>).
pub(super) fn find_common_type<'a>(types: impl Iterator<Item = &'a SqlType> + Clone) -> Option<SqlType> {
    let mut known = types.filter(|ty| **ty != SqlType::Unknown);
    let widen = |common, next| {
        if has_implicit_cast(common, next) && !has_implicit_cast(next, common) { next } else { common }
    };
    let common = known.clone().reduce(widen).unwrap_or(&SqlType::Unknown);
    known.all(|ty| has_implicit_cast(ty, common)).then(|| common.clone())
}

/// The type in which `=` and `<` compare. None if there is no rule for the pair.
pub(super) fn find_compared_type(left: &SqlType, right: &SqlType) -> Option<SqlType> {
    let is_string = |ty: &SqlType| is_text(ty) || *ty == CITEXT;
    Some(match (left, right) {
        (SqlType::Unknown, ty) | (ty, SqlType::Unknown) => ty.clone(),
        _ if left == right => left.clone(),
        (SqlType::Char(_), SqlType::Varchar(_)) | (SqlType::Varchar(_), SqlType::Char(_)) => SqlType::Char(None),
        _ if is_string(left) && is_string(right) => SqlType::Text,
        (SqlType::Time, SqlType::Interval) | (SqlType::Interval, SqlType::Time) => SqlType::Interval,
        _ => match find_common_type([left, right].into_iter())? {
            SqlType::Real => SqlType::Double,
            common => common,
        },
    })
}

/// Casts operands to the type in which they are compared. Returns whether it cast any.
pub(super) fn convert_all(operands: &mut [Operand<'_>], to: &SqlType) -> Result<bool> {
    // A `real` column prunes only without a cast.
    let keeps_real = *to == SqlType::Double
        && operands.iter().any(|operand| operand.ty == SqlType::Real)
        && operands.iter().all(Operand::is_exact_as_real);
    let mut is_changed = false;
    for operand in operands.iter_mut() {
        is_changed |= operand.convert(if keeps_real { &SqlType::Real } else { to })?;
    }
    if matches!(to, SqlType::Numeric(_)) && !fits_one_decimal(operands.iter().map(|operand| &operand.data_type)) {
        for operand in operands.iter_mut().filter(|operand| operand.data_type != NUMERIC) {
            let from = std::mem::replace(&mut operand.data_type, NUMERIC);
            *operand.expr = numeric::as_numeric(std::mem::take(operand.expr), &from);
            is_changed = true;
        }
    }
    Ok(is_changed)
}

/// Casts the two sides of one comparison. Returns whether it cast any.
pub(crate) fn coerce_pair(left: &mut Expr, right: &mut Expr, schema: &DFSchema) -> Result<bool> {
    let Some(mut pair) = Operand::collect([left, right], schema) else { return Ok(false) };
    find_compared_type(&pair[0].ty, &pair[1].ty).map_or(Ok(false), |ty| convert_all(&mut pair, &ty))
}

/// Casts the strings among the arguments of `greatest` or `least` to the type of the others.
pub(crate) fn coerce_extreme(arguments: &mut [Expr], schema: &DFSchema) -> Result<()> {
    let Some(mut operands) = Operand::collect(arguments, schema) else { return Ok(()) };
    let Some(common) = find_common_type(operands.iter().map(|operand| &operand.ty)) else { return Ok(()) };
    match common {
        SqlType::Composite(_) | SqlType::Name | SqlType::Numeric(_) => {}
        // A date that is out of range must fail here, where a comparison would clamp it.
        SqlType::Timestamp | SqlType::TimestampTz => operands.retain(|operand| operand.ty == SqlType::Unknown),
        // For other types the functions do it themselves.
        _ => return Ok(()),
    }
    operands.iter_mut().try_for_each(|operand| operand.convert(&common).map(drop))
}
