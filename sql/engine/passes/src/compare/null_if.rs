//! `nullif(a, b)` compares as `a = b` does, and returns `a` in the type that this operator takes it in.

use std::sync::Arc;

use arrow::compute::kernels::cmp::eq;
use arrow::compute::nullif;
use arrow::datatypes::Field;
use datafusion::common::{DFSchema, Result, ScalarValue};
use datafusion::logical_expr::{Expr, ExprSchemable, cast, lit, when};
use sightline_functions::comparable::comparable;
use sightline_functions::numeric::{NUMERIC, cast_array};
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

use super::operands::{coerce_pair, find_compared_type};
use crate::coerce::unknown_literals::cast_to;
use crate::datatype::bpchar::is_char;
use crate::datatype::numeric;
use crate::inline_udf::{Body, Kernel};
use crate::overload::resolve::find_type;

/// Casts the arguments of a call of `nullif`.
pub(crate) fn lower_null_if(mut expr: Expr, schema: &DFSchema) -> Result<Expr> {
    let Expr::ScalarFunction(call) = &mut expr else { return Ok(expr) };
    let [value, other] = &mut call.args[..] else { return Ok(expr) };
    let Some((own_type, other_type)) = find_type(value, schema).zip(find_type(other, schema)) else { return Ok(expr) };
    let original = match find_compared_type(&own_type, &other_type) {
        // An integer may still turn out to be an enum.
        None | Some(SqlType::SmallInt | SqlType::Integer | SqlType::BigInt) => return Ok(expr),
        // A choice among aggregates of `character` still passes for text.
        Some(SqlType::Text) if is_char(value, schema) && is_char(other, schema) => return Ok(expr),
        // A local time that does not exist would not survive the cast back.
        Some(compared) if matches!(own_type, SqlType::Date | SqlType::Timestamp) && compared != own_type => {
            Some(value.clone())
        }
        Some(_) => None,
    };
    coerce_pair(value, other, schema)?;
    if let Some(original) = original.filter(|original| !original.is_volatile()) {
        return when(std::mem::take(value).eq(std::mem::take(other)), lit(ScalarValue::Null)).otherwise(original);
    }
    let types = [value.get_type(schema)?, other.get_type(schema)?];
    let has_keys = types[0].is_floating() || types.iter().any(numeric::is_exact);
    // The passes for these types would compute the value twice.
    if has_keys && value.is_volatile() {
        let ty = if types[0].is_floating() { types[0].clone() } else { NUMERIC };
        let arguments = call.args.drain(..).zip(&types).map(|(argument, from)| numeric::converted(argument, from, &ty));
        expr = call_kernel(arguments.collect::<Result<_>>()?, Field::new("", ty, true));
    }
    let result = match own_type {
        SqlType::Real | SqlType::Date | SqlType::Timestamp => own_type.arrow(),
        SqlType::SmallInt | SqlType::Integer | SqlType::BigInt if types[0].is_floating() => SqlType::Double.arrow(),
        SqlType::Extension(ExtensionType::Cidr, _) => return Ok(cast_to(expr, &ExtensionType::Inet.sql())),
        _ => return Ok(expr),
    };
    Ok(if result == types[0] { expr } else { cast(expr, result) })
}

pub(crate) fn mixes_char_and_text(arguments: &[Expr], schema: &DFSchema) -> bool {
    let [value, other] = arguments else { return false };
    matches!(
        find_type(value, schema).zip(find_type(other, schema)),
        Some((SqlType::Char(_), SqlType::Text) | (SqlType::Text, SqlType::Char(_)))
    )
}

fn call_kernel(arguments: Vec<Expr>, field: Field) -> Expr {
    let result = Arc::new(field.clone());
    let body: Body = Arc::new(move |arrays| {
        // A cast to `numeric` may have stayed a decimal.
        let [value, other] = [0, 1].map(|n| cast_array(&arrays[n], field.data_type()));
        let (value, other) = (value?, other?);
        Ok(nullif(&value, &eq(&comparable(&value, &field)?, &comparable(&other, &field)?)?)?)
    });
    Kernel::call("nullif by keys", result, arguments, body)
}
