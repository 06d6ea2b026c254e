//! Chooses the overload that a call means, by PostgreSQL's rules (<https://www.postgresql.org/docs/15/typeconv-func.html>).

use arrow::datatypes::DataType;
use datafusion::common::{DFSchema, DataFusionError};
use datafusion::logical_expr::expr::Placeholder;
use datafusion::logical_expr::{Cast, Expr, ExprSchemable};
use datafusion::scalar::ScalarValue;
use sightline_functions::error::to_datafusion;
use sightline_types::error::{Error, SqlState};
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

use super::cast::find_cast;
use super::{CastContext, Kind, Overload, list_named};
use crate::coerce::element_types::item_field;

/// Each can be cast implicitly to those behind it.
const NUMBERS: [SqlType; 6] =
    [SqlType::SmallInt, SqlType::Integer, SqlType::BigInt, SqlType::Numeric(None), SqlType::Real, SqlType::Double];
const MOMENTS: [SqlType; 3] = [SqlType::Date, SqlType::Timestamp, SqlType::TimestampTz];

/// Any cast costs more than any choice of a type for a literal.
const CAST_COST: usize = 100;

/// A type without modifiers and domains.
pub(crate) fn strip_modifier(ty: &SqlType) -> SqlType {
    match ty.base() {
        SqlType::Numeric(_) => SqlType::Numeric(None),
        SqlType::Varchar(_) => SqlType::Varchar(None),
        SqlType::Char(_) => SqlType::Char(None),
        SqlType::Extension(ty, _) => ty.sql(),
        SqlType::Array(item) => SqlType::Array(Box::new(strip_modifier(item))),
        other => other.plain(),
    }
}

pub(crate) fn is_text(ty: &SqlType) -> bool {
    matches!(ty, SqlType::Text | SqlType::Varchar(_) | SqlType::Char(_) | SqlType::Name)
}

/// The type of an expression without its modifier; `unknown` for an untyped literal or parameter. None if it has an error.
pub(crate) fn find_type(expr: &Expr, schema: &DFSchema) -> Option<SqlType> {
    Some(match expr {
        Expr::Literal(ScalarValue::Utf8(_) | ScalarValue::Null, None)
        | Expr::Placeholder(Placeholder { field: None, .. }) => SqlType::Unknown,
        Expr::Cast(cast) => strip_modifier(&SqlType::of_field(&cast.field)),
        other => match other.to_field(schema).ok()?.1 {
            field if field.data_type().is_null() => SqlType::Unknown,
            field => strip_modifier(&SqlType::of_field(&field)),
        },
    })
}

/// Whether it is an extension type or an array of one.
pub(super) fn holds_extension(ty: &DataType) -> bool {
    ExtensionType::from_arrow(item_field(ty).as_ref().map_or(ty, |item| item.data_type())).is_some()
}

/// As [`holds_extension`]. It runs for most operands of every query, so it avoids deriving types where it can.
pub(super) fn has_extension(expr: &Expr, schema: &DFSchema) -> bool {
    match expr {
        // The operators of extension types are planned as functions.
        Expr::BinaryExpr(_) => false,
        Expr::Literal(value, _) if !matches!(value, ScalarValue::Struct(_) | ScalarValue::List(_)) => false,
        other => other.get_type(schema).is_ok_and(|ty| holds_extension(&ty)),
    }
}

/// The cost of an implicit cast, if there is one.
pub(crate) fn measure_cast(from: &SqlType, to: &SqlType) -> Option<usize> {
    let steps = |chain: &[SqlType]| {
        let [from, to] = [from, to].map(|ty| chain.iter().position(|known| known == ty));
        Some(CAST_COST + to?.checked_sub(from?)?)
    };
    match (from, to) {
        _ if from == to => Some(0),
        (SqlType::Array(from), SqlType::Array(to)) => measure_cast(from, to),
        (_, SqlType::Text) if is_text(from) || matches!(from, SqlType::Reg(_)) => Some(CAST_COST),
        _ => steps(&NUMBERS).or_else(|| steps(&MOMENTS)).or_else(|| {
            find_cast(from, to).filter(|cast| cast.kind == Kind::Cast(CastContext::Implicit)).map(|_| 2 * CAST_COST)
        }),
    }
}

/// The overload that needs the cheapest casts; the first among equals.
pub(super) fn choose(kind: Kind, name: &str, given: &[SqlType]) -> Option<&'static Overload> {
    let measure = |(from, to): (&SqlType, &SqlType)| match from {
        // A literal beside a value is most likely of that value's type. To a function it is as likely a text.
        SqlType::Unknown if to.extension().is_some() && given.contains(to) => Some(usize::from(kind == Kind::Function)),
        SqlType::Unknown => Some(if *to == SqlType::Text { 1 } else { 2 }),
        _ => measure_cast(from, to),
    };
    let forms = list_named(name).filter(|form| form.kind == kind && form.arguments.len() == given.len());
    let costs =
        forms.filter_map(|form| Some((given.iter().zip(&form.arguments).map(measure).sum::<Option<usize>>()?, form)));
    costs.min_by_key(|(cost, _)| *cost).map(|(_, form)| form)
}

/// Casts an expression in place. An untyped parameter takes the type.
pub(crate) fn convert(expr: &mut Expr, from: &SqlType, to: &SqlType) {
    // `numeric` has several Arrow forms, and the final one is not known yet.
    let is_numeric = |ty: &SqlType| matches!(ty, SqlType::Numeric(_));
    let needs_cast = from != to || is_numeric(to) || matches!(to, SqlType::Array(item) if is_numeric(item));
    match expr {
        Expr::Placeholder(Placeholder { field: field @ None, .. }) => *field = Some(to.field_ref("")),
        _ if needs_cast => {
            // A cast to a nameless field would keep the metadata of its input.
            let name = if *to == SqlType::Text || to.extension().is_some() { "value" } else { "" };
            *expr = Expr::Cast(Cast { expr: Box::new(std::mem::take(expr)), field: to.field_ref(name) });
        }
        _ => {}
    }
}

/// Casts the arguments of a call to the types of its overload.
pub(super) fn convert_arguments(arguments: &mut [Expr], given: &[SqlType], overload: &Overload) {
    for ((argument, from), to) in arguments.iter_mut().zip(given).zip(&overload.arguments) {
        convert(argument, from, to);
    }
}

pub(super) fn refuse_function(name: &str, given: &[SqlType]) -> DataFusionError {
    let types = Vec::from_iter(given.iter().map(SqlType::to_string)).join(", ");
    let hint = "No function matches the given name and argument types. You might need to add explicit type casts.";
    to_datafusion(
        Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {name}({types}) does not exist")).hint(hint),
    )
}

pub(super) fn refuse_operator(name: &str, [left, right]: &[SqlType; 2]) -> DataFusionError {
    let hint = "No operator matches the given name and argument types. You might need to add explicit type casts.";
    let message = format!("operator does not exist: {left} {name} {right}");
    to_datafusion(Error::new(SqlState::UNDEFINED_FUNCTION, message).hint(hint))
}
