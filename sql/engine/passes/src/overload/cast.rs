//! Casts from and to extension types, and their modifiers.

use std::sync::Arc;

use arrow::array::{Array, BinaryBuilder};
use arrow::datatypes::FieldRef;
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::{Expr, ExprSchemable};
use datafusion::scalar::ScalarValue;
use sightline_functions::error::to_datafusion;
use sightline_types::codec::Format;
use sightline_types::error::{Error, SqlState};
use sightline_types::extension::{ExtensionType, stored_bytes};
use sightline_types::sql_type::SqlType;

use super::call::Bound;
use super::resolve::{is_text, strip_modifier};
use super::{CAST, CastContext, Kind, Overload, list_named};
use crate::inline_udf::{Body, Kernel};

/// The registered cast between two types. All kinds of strings count as `text`.
pub(super) fn find_cast(from: &SqlType, to: &SqlType) -> Option<&'static Overload> {
    from.extension().or_else(|| to.extension())?;
    let [from, to] = [from, to].map(|ty| if is_text(ty.base()) { SqlType::Text } else { strip_modifier(ty) });
    list_named(CAST).find(|cast| cast.arguments[0] == from && cast.result() == Some(&to))
}

/// Whether an assignment casts between two types, of which one is an extension type.
pub fn can_assign(from: &SqlType, to: &SqlType) -> bool {
    (from.extension().is_some() && from.extension() == to.extension())
        || find_cast(from, to).is_some_and(|cast| cast.kind != Kind::Cast(CastContext::Explicit))
}

/// Plans a cast from or to an extension type. It hands the expression back if the codec's text format does the cast.
/// `plan_cast` plans the other casts that are needed on the way.
///
/// # Errors
/// 42846.
pub(crate) fn plan_extension_cast(
    expr: Expr,
    field: &FieldRef,
    schema: &DFSchema,
    format: &Format,
    plan_cast: &dyn Fn(Expr, FieldRef) -> Result<Expr>,
) -> Result<Result<Expr, Expr>> {
    let (_, source) = expr.to_field(schema)?;
    let (from, to) = (SqlType::of_field(&source), SqlType::of_field(field));
    match &expr {
        Expr::Literal(value, _) if value.is_null() => {
            let metadata = Some(field.metadata()).filter(|metadata| !metadata.is_empty());
            return Ok(Ok(Expr::Literal(ScalarValue::try_from(field.data_type())?, metadata.cloned().map(Into::into))));
        }
        Expr::Literal(ScalarValue::Utf8(_), None) => return Ok(Err(expr)),
        _ => {}
    }
    if source.data_type().is_null() {
        let ty = field.data_type().clone();
        let body: Body = Arc::new(move |arrays| Ok(arrow::array::new_null_array(&ty, arrays[0].len())));
        return Ok(Ok(Kernel::call(&format!("null {to}"), field.clone(), vec![expr], body)));
    }
    if let SqlType::Extension(ty, modifier) = to
        && from.extension() == Some(ty)
    {
        return Ok(Ok(match modifier {
            Some(_) => Kernel::call(&to.to_string(), field.clone(), vec![expr], apply_modifier(ty, modifier)),
            None if source.metadata().is_empty() => expr,
            None => Kernel::same(field.clone(), expr),
        }));
    }
    if let Some(cast) = find_cast(&from, &to)
        && let Some(function) = Bound::new(cast, format)
    {
        let declared = &cast.arguments[0];
        let is_ready = *source.data_type() == declared.arrow() && !matches!(from, SqlType::Char(_));
        let converted =
            function.call(vec![if is_ready { expr } else { plan_cast(expr, declared.field_ref("value"))? }]);
        let is_done = cast.result().is_some_and(|result| *result == to && result.arrow() == *field.data_type());
        return Ok(Ok(if is_done { converted } else { plan_cast(converted, field.clone())? }));
    }
    // A bare string that is assigned to a column arrives as `unknown`.
    if is_text(&from) || from == SqlType::Unknown || is_text(&to) {
        return Ok(Err(expr));
    }
    let message = format!("cannot cast type {} to {}", strip_modifier(&from), strip_modifier(&to));
    Err(to_datafusion(Error::new(SqlState::CANNOT_COERCE, message)))
}

fn apply_modifier(ty: ExtensionType, modifier: Option<i32>) -> Body {
    Arc::new(move |arrays| {
        let (mut values, mut value) = (BinaryBuilder::new(), Vec::new());
        for stored in &stored_bytes(&arrays[0]) {
            if let Some(stored) = stored {
                stored.clone_into(&mut value);
                ty.apply_modifier(&mut value, modifier).map_err(to_datafusion)?;
            }
            values.append_option(stored.map(|_| &value));
        }
        Ok(ty.wrap(values.finish()))
    })
}
