//! Binds JSON values and texts to the parameters of a statement. Each is read by its type's input function, as on the wire.

use std::borrow::Cow;

use sightline_server_core::parameters::{padded, unlimited};
use sightline_sql::codec::input::ScalarValue;
use sightline_sql::codec::{Style, input};
use sightline_sql::parser::Body;
use sightline_sql::session::Prepared;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::types::SqlType;

use crate::envelope::Failure;
use crate::json::Json;

/// The value of a parameter.
#[derive(Clone, Debug)]
pub enum Argument {
    Json(Json),
    /// In the text format of the parameter's type, as it stands in a URL.
    Text(String),
}

/// Binds the list `params` of a request.
///
/// # Errors
/// 08P01 for a wrong number of values; those of the parameters' types.
pub fn bind_json(prepared: &Prepared, values: &[Json], style: &Style) -> Result<Vec<ScalarValue>, Failure> {
    check_count(prepared, values.len())?;
    let bind = |(n, (ty, value)): (usize, (&SqlType, &Json))| {
        let bound = format_value(value, ty).and_then(|text| bind_parameter(prepared, ty, text.as_deref(), style));
        bound.map_err(|e| Failure::from(e).with_field(format!("params[{n}]")))
    };
    prepared.parameters.iter().zip(values).enumerate().map(bind).collect()
}

/// As [`bind_json`], for values that each come with the name of their field.
pub(crate) fn bind_named(
    prepared: &Prepared,
    values: &[(String, Argument)],
    style: &Style,
) -> Result<Vec<ScalarValue>, Failure> {
    check_count(prepared, values.len())?;
    let bind = |(ty, (field, value)): (&SqlType, &(String, Argument))| {
        let text = match value {
            Argument::Json(value) => format_value(value, ty),
            Argument::Text(text) => Ok(Some(Cow::from(text))),
        };
        let bound = text.and_then(|text| bind_parameter(prepared, ty, text.as_deref(), style));
        bound.map_err(|e| Failure::from(e).with_field(field))
    };
    prepared.parameters.iter().zip(values).map(bind).collect()
}

fn check_count(prepared: &Prepared, given: usize) -> Result<(), Failure> {
    let needed = prepared.parameters.len();
    if given == needed {
        return Ok(());
    }
    let message = format!("the request supplies {given} parameters, but the statement requires {needed}");
    Err(Failure::from(Error::new(SqlState::PROTOCOL_VIOLATION, message)).with_field("params"))
}

fn bind_parameter(prepared: &Prepared, found: &SqlType, text: Option<&str>, style: &Style) -> Result<ScalarValue> {
    // In an INSERT, only the input function checks a value's length.
    let is_exact =
        matches!(prepared.statement.body, Body::Insert(_)) && !matches!(found, SqlType::Unknown | SqlType::Void);
    let ty = if is_exact { found.clone() } else { unlimited(found) };
    text.map_or_else(|| input::null(&ty), |text| bind_text(&ty, text, style).map(|value| padded(value, found)))
}

/// A value of a type from its text.
///
/// # Errors
/// 22021 for a NUL; those of the type.
pub(crate) fn bind_text(ty: &SqlType, text: &str, style: &Style) -> Result<ScalarValue> {
    check_text(text)?;
    if matches!(ty, SqlType::Reg(_)) && text.parse::<u32>().is_err() {
        // The cast that gave the parameter its type looks the name up.
        return Ok(ScalarValue::Utf8View(Some(text.to_string())));
    }
    input::parse_text_styled(ty, text, style)
}

/// # Errors
/// 22021 for a NUL, which no text of SQL can hold.
pub fn check_text(text: &str) -> Result<()> {
    if text.contains('\0') {
        return Err(Error::new(
            SqlState::CHARACTER_NOT_IN_REPERTOIRE,
            "invalid byte sequence for encoding \"UTF8\": 0x00",
        ));
    }
    Ok(())
}

/// The text that a type reads as this value; none for NULL. It is the inverse of `to_json`.
///
/// # Errors
/// 42703 for a member that a composite type lacks.
pub fn format_value<'a>(value: &'a Json, ty: &SqlType) -> Result<Option<Cow<'a, str>>> {
    let mut out = String::new();
    match (value, ty.base()) {
        (Json::Null, _) => return Ok(None),
        (_, SqlType::Json | SqlType::Jsonb) => value.write(&mut out),
        (Json::Number(text), SqlType::SmallInt | SqlType::Integer | SqlType::BigInt)
            if text.contains(['.', 'e', 'E']) =>
        {
            out = parse_whole(text).map_or_else(|| text.clone(), |number| number.to_string());
        }
        (Json::Text(text) | Json::Number(text), _) => return Ok(Some(text.into())),
        (Json::Array(items), SqlType::Array(item)) => write_array(items, item, &mut out)?,
        (Json::Object(members), SqlType::Composite(composite)) => write_row(members, &composite.fields, &mut out)?,
        _ => value.write(&mut out),
    }
    Ok(Some(out.into()))
}

/// Reads a JSON number such as `1.0` or `1e3`, if it is whole.
fn parse_whole(text: &str) -> Option<i64> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let fraction = fraction.trim_end_matches('0');
    let digits = format!("{whole}{fraction}").parse::<i64>().ok()?;
    let shift = exponent.parse::<i32>().ok()?.checked_sub(i32::try_from(fraction.len()).ok()?)?;
    let power = 10_i64.checked_pow(shift.unsigned_abs())?;
    if shift >= 0 { digits.checked_mul(power) } else { (digits % power == 0).then_some(digits / power) }
}

fn write_array(items: &[Json], ty: &SqlType, out: &mut String) -> Result<()> {
    let ty = if let SqlType::Array(inner) = ty.base() { inner.as_ref() } else { ty };
    out.push('{');
    for (n, item) in items.iter().enumerate() {
        out.push_str(if n > 0 { "," } else { "" });
        match item {
            Json::Array(inner) if !matches!(ty.base(), SqlType::Json | SqlType::Jsonb) => write_array(inner, ty, out)?,
            _ => match format_value(item, ty)? {
                Some(text) => write_quoted(&text, out),
                None => out.push_str("NULL"),
            },
        }
    }
    out.push('}');
    Ok(())
}

fn write_row(members: &[(String, Json)], fields: &[(String, SqlType)], out: &mut String) -> Result<()> {
    if let Some((key, _)) = members.iter().find(|(key, _)| fields.iter().all(|(name, _)| name != key)) {
        return Err(Error::new(SqlState::UNDEFINED_COLUMN, format!("the composite type has no attribute \"{key}\"")));
    }
    out.push('(');
    for (n, (name, ty)) in fields.iter().enumerate() {
        out.push_str(if n > 0 { "," } else { "" });
        let value = members.iter().find(|(key, _)| key == name).map_or(&Json::Null, |(_, value)| value);
        if let Some(text) = format_value(value, ty)? {
            write_quoted(&text, out);
        }
    }
    out.push(')');
    Ok(())
}

fn write_quoted(text: &str, out: &mut String) {
    out.push('"');
    for character in text.chars() {
        if matches!(character, '"' | '\\') {
            out.push('\\');
        }
        out.push(character);
    }
    out.push('"');
}
